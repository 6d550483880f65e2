package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.command.ExpectedReply;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class SuspectKeysTest {

    private final SuspectKeys doubts = new SuspectKeys(KeySelection.ALL, () -> Long.MAX_VALUE);

    private static DatabaseKey key(int database, String name) {
        return DatabaseKey.of(database, name.getBytes(StandardCharsets.UTF_8));
    }

    private boolean follow(String command) {
        return doubts.propagate(0, RespCommand.of(command.split(" ")));
    }

    @Test
    void whatIsMadeOfAKeyInDoubtIsInDoubt() {
        doubts.add(key(0, "a"));
        assertThat(follow("SUNIONSTORE d x y")).isFalse();
        assertThat(follow("SUNIONSTORE d x a")).isTrue();
        assertThat(follow("RENAME d e")).isTrue();
        assertThat(follow("COPY e f DB 3 REPLACE")).isTrue();
        assertThat(doubts.contains(key(0, "e"))).isTrue();
        assertThat(doubts.contains(key(3, "f"))).isTrue();
        assertThat(doubts.contains(key(0, "x"))).isFalse();
        assertThat(doubts.propagate(1, RespCommand.of("RENAME", "a", "b"))).isFalse();
    }

    @Test
    void databasesThatChangePlacesTakeTheirDoubtsAlong() {
        doubts.add(key(0, "a"));
        follow("SWAPDB 0 2");
        assertThat(doubts.contains(key(2, "a"))).isTrue();
    }

    @Test
    void whatTheCopyKeepsForItselfIsNeverInDoubt() {
        doubts.reportMismatch(
                new TargetCommand(
                        0,
                        RespCommand.of("SUNIONSTORE", "d", MetadataKeys.UNNAMED.checkpointKey(0) + ":copy:2"),
                        ExpectedReply.ANY),
                new TargetCommand.Mismatch("why"));
        doubts.addReported();
        assertThat(doubts.oldest(10)).containsExactly(key(0, "d"));
    }

    @Test
    void onlyAFieldMayBeInDoubt() {
        TargetCommand expiry = new TargetCommand(
                0, RespCommand.of("HPEXPIREAT h 7 FIELDS 2 f g".split(" ")), ExpectedReply.ALL_POSITIVE);
        Reply answer = new Reply.Many(List.of(new Reply.Count(-2), new Reply.Count(1)));
        TargetCommand.Mismatch why = Objects.requireNonNull(expiry.checkReply(answer));
        doubts.reportMismatch(expiry, why);
        doubts.addReported();
        assertThat(doubts.fields(key(0, "h"))).hasSize(2);
        doubts.reportMismatch(expiry, new TargetCommand.Mismatch("WRONGTYPE"));
        doubts.addReported();
        assertThat(doubts.fields(key(0, "h"))).as("all of it").isNull();
        doubts.reportMismatch(expiry, why);
        doubts.addReported();
        assertThat(doubts.fields(key(0, "h"))).as("still all of it").isNull();
        doubts.markRepaired(key(0, "h"));
        assertThat(doubts.isEmpty()).isTrue();
    }

    @Test
    void eachIsToBeWrittenOnce() {
        doubts.restore(List.of(key(0, "stored")), true);
        doubts.add(key(0, "new"));
        doubts.add(key(0, "stored"));
        assertThat(doubts.takeUnpersisted()).containsExactly(key(0, "new"));
        assertThat(doubts.takeUnpersisted()).isEmpty();
        doubts.markRepaired(key(0, "new"));
        doubts.markRepaired(key(0, "stored"));
        assertThat(doubts.isEmpty()).isTrue();
    }

    @Test
    void aSmallShareOfTheHeapHoldsFewer() {
        SuspectKeys few = new SuspectKeys(KeySelection.ALL, () -> MemoryBudget.LISTED_KEY_BYTES);
        few.add(key(0, "first"));
        assertThatThrownBy(() -> few.add(key(0, "second")))
                .isInstanceOf(DivergenceException.class)
                .hasMessageContaining("-Xmx");
    }

    @Test
    void tooManyAreNotCopiedOneByOne() {
        for (int i = 0; i < SuspectKeys.MAX_KEYS; i++) {
            doubts.add(key(0, "k" + i));
        }
        assertThatThrownBy(() -> doubts.add(key(0, "one more"))).isInstanceOf(DivergenceException.class);
    }

    @Test
    void anUpstreamValueIsRecognisedUnderAMappingUntilItIsRepaired() {
        doubts.add(key(0, "b:rank"));
        ReplicationUnit mapped = rename(MetadataKeys.PREFIX + "left-out", "b:rank");
        doubts.noteUpstreamValues(mapped, rename("excluded", "a:rank"));
        assertThat(doubts.hasUpstreamValue()).isFalse();

        doubts.noteUpstreamValues(mapped, rename(MetadataKeys.UNNAMED.largeValueTempKey(7), "a:rank"));
        assertThat(doubts.hasUpstreamValue()).isTrue();

        doubts.markRepaired(key(0, "b:rank"));
        assertThat(doubts.hasUpstreamValue()).isFalse();
    }

    private static ReplicationUnit rename(String from, String to) {
        return new ReplicationUnit(0, 1, new RespCommand[] {RespCommand.of("RENAME", from, to)}, new int[1], 0, false);
    }
}
