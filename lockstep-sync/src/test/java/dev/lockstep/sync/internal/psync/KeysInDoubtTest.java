package dev.lockstep.sync.internal.psync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ExpectedReply;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.MemoryBudget;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.DivergenceException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class KeysInDoubtTest {

    private final KeysInDoubt doubts = new KeysInDoubt(Selection.ALL, () -> Long.MAX_VALUE);

    private static DatabaseKey key(int database, String name) {
        return DatabaseKey.of(database, name.getBytes(StandardCharsets.UTF_8));
    }

    private boolean follow(String command) {
        return doubts.follow(0, CommandWords.of(command.split(" ")));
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
        assertThat(doubts.follow(1, CommandWords.of("RENAME", "a", "b"))).isFalse();
    }

    @Test
    void databasesThatChangePlacesTakeTheirDoubtsAlong() {
        doubts.add(key(0, "a"));
        follow("SWAPDB 0 2");
        assertThat(doubts.contains(key(2, "a"))).isTrue();
    }

    @Test
    void whatTheCopyKeepsForItselfIsNeverInDoubt() {
        doubts.report(
                new TargetCommand(
                        0,
                        CommandWords.of("SUNIONSTORE", "d", OwnKeys.UNNAMED.checkpoints(0) + ":copy:2"),
                        ExpectedReply.ANY),
                new TargetCommand.Mismatch("why"));
        doubts.addReported();
        assertThat(doubts.first(10)).containsExactly(key(0, "d"));
    }

    @Test
    void onlyAFieldMayBeInDoubt() {
        TargetCommand expiry = new TargetCommand(
                0, CommandWords.of("HPEXPIREAT h 7 FIELDS 2 f g".split(" ")), ExpectedReply.ALL_POSITIVE);
        Reply answer = new Reply.Many(List.of(new Reply.Count(-2), new Reply.Count(1)));
        TargetCommand.Mismatch why = Objects.requireNonNull(expiry.mismatch(answer));
        doubts.report(expiry, why);
        doubts.addReported();
        assertThat(doubts.fields(key(0, "h"))).hasSize(2);
        doubts.report(expiry, new TargetCommand.Mismatch("WRONGTYPE"));
        doubts.addReported();
        assertThat(doubts.fields(key(0, "h"))).as("all of it").isNull();
        doubts.report(expiry, why);
        doubts.addReported();
        assertThat(doubts.fields(key(0, "h"))).as("still all of it").isNull();
        doubts.repaired(key(0, "h"));
        assertThat(doubts.isEmpty()).isTrue();
    }

    @Test
    void eachIsToBeWrittenOnce() {
        doubts.begin(List.of(key(0, "stored")), true);
        doubts.add(key(0, "new"));
        doubts.add(key(0, "stored"));
        assertThat(doubts.unwritten()).containsExactly(key(0, "new"));
        assertThat(doubts.unwritten()).isEmpty();
        doubts.repaired(key(0, "new"));
        doubts.repaired(key(0, "stored"));
        assertThat(doubts.isEmpty()).isTrue();
    }

    @Test
    void aSmallShareOfTheHeapHoldsFewer() {
        KeysInDoubt few = new KeysInDoubt(Selection.ALL, () -> MemoryBudget.LISTED_KEY_BYTES);
        few.add(key(0, "first"));
        assertThatThrownBy(() -> few.add(key(0, "second")))
                .isInstanceOf(DivergenceException.class)
                .hasMessageContaining("-Xmx");
    }

    @Test
    void tooManyAreNotCopiedOneByOne() {
        for (int i = 0; i < KeysInDoubt.MOST; i++) {
            doubts.add(key(0, "k" + i));
        }
        assertThatThrownBy(() -> doubts.add(key(0, "one more"))).isInstanceOf(DivergenceException.class);
    }
}
