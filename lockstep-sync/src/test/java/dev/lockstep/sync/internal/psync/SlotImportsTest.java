package dev.lockstep.sync.internal.psync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.internal.command.CommandText;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import java.util.BitSet;
import org.junit.jupiter.api.Test;

/** The events are in the forms of Valkey 9.1 and Redis 8.8. The key "b" is in slot 3300. */
class SlotImportsTest implements SlotImports.ImportCallbacks {

    private static final String ESTABLISH = "CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME job SLOTSRANGE 7 7 3300 3301";

    private final SlotImports imports = new SlotImports(this);
    private final BitSet own = new BitSet();
    private boolean succeeds = true;
    private boolean delaysExpiry = true;
    private long offset;

    @Override
    public SlotImports.Outcome awaitOutcome(String name, ReplicationUnit beginning) {
        assertThat(name).isEqualTo("job");
        return new SlotImports.Outcome(succeeds, beginning.endOffset() + 30);
    }

    @Override
    public void takeOver(BitSet slots) {
        own.or(slots);
    }

    @Override
    public boolean coversSlot(int slot) {
        return own.get(slot);
    }

    @Override
    public boolean delaysExpiry() {
        return delaysExpiry;
    }

    private String follow(String command) throws Exception {
        return follow(CommandText.words(command));
    }

    private String follow(RespCommand command) throws Exception {
        offset += 10;
        ReplicationUnit unit =
                new ReplicationUnit(offset - 10, offset, new RespCommand[] {command}, new int[] {0}, 0, false);
        return CommandText.text(imports.rewrite(unit).command(0));
    }

    private static RespCommand task(String operationAndState) {
        return RespCommand.of(
                "CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", "job:a:b:" + operationAndState + ":7-7 3300-3301");
    }

    @Test
    void aMoveThatSucceedsReplacesItsSlots() throws Exception {
        assertThat(follow(task("import:connecting"))).isEqualTo("SFLUSH 7 7 3300 3301");
        assertThat(own.stream()).containsExactly(7, 3300, 3301);
        assertThat(follow("CLUSTER SYNCSLOTS CONF SLOT-INFO 3300:6:1")).isEqualTo("PING");
        assertThat(follow("RPUSH b x")).isEqualTo("RPUSH b x");
        assertThat(follow(task("import:completed"))).isEqualTo("PING");
    }

    @Test
    void aMoveThatFailsIsSkippedWithItsCleanUp() throws Exception {
        succeeds = false;
        assertThat(follow(ESTABLISH)).isEqualTo("PING");
        assertThat(follow("RPUSH b x")).isEqualTo("PING");
        assertThat(follow("RPUSH a x")).isEqualTo("RPUSH a x");
        follow("CLUSTER SYNCSLOTS FINISH STATE FAILED NAME job MESSAGE why");
        assertThat(follow("UNLINK b")).isEqualTo("PING");
        assertThat(own.isEmpty()).isTrue();

        assertThat(follow("RESTORE-ASKING b 0 x")).isEqualTo("RESTORE-ASKING b 0 x");
        assertThat(follow("UNLINK b")).isEqualTo("UNLINK b");
    }

    @Test
    void aLaterSessionReadsTheBeginningAgainUntilTheEndIsApplied() throws Exception {
        follow("SET a 1");
        follow(ESTABLISH);

        assertThat(imports.resumeOffset(30)).isEqualTo(10);
        assertThat(imports.resumeOffset(50)).isEqualTo(50);
    }

    @Test
    void theFormerOwnerRemovesNothing() throws Exception {
        assertThat(follow(task("migrate:completed"))).isEqualTo("PING");
        assertThat(follow("TRIMSLOTS RANGES 1 3300 3301")).isEqualTo("PING");
    }

    @Test
    void aMoveWhoseBeginningIsInTheSnapshotCannotBeFollowed() {
        assertThatThrownBy(() -> follow("CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME job"))
                .isInstanceOf(SlotsMovedException.class);
    }

    @Test
    void aLiveCopyFallsBehindBeforeItWaits() {
        delaysExpiry = false;
        assertThatThrownBy(() -> follow(ESTABLISH)).isInstanceOf(RetryLaterException.class);
    }
}
