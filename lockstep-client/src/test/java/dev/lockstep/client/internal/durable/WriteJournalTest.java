package dev.lockstep.client.internal.durable;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.LostWrites;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Position;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What the journal remembers, lets go, forgets, and calls lost. */
class WriteJournalTest {

    private static final String OLD = "old";
    private static final String NEW = "new";

    private final HistoryGraph graph = new HistoryGraph();
    private final WriteJournal journal = new WriteJournal(10_000);
    private long moment;

    private static EncodedRequest write(CommandType type, String... arguments) {
        List<ByteBuffer> encoded = Stream.of(arguments)
                .map(text -> ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)))
                .toList();
        return EncodedRequest.of(type, encoded);
    }

    private PositionMark at(String replicationId, long offset) {
        PositionMark mark = new PositionMark(1, ++moment);
        mark.resolve(new Position(replicationId, offset));
        return mark;
    }

    private void set(PositionMark mark, String key) {
        journal.add(mark, write(CommandType.SET, key, "value"), KeySpec.FIRST, false);
    }

    private Lineage promotedAt(long cut) {
        graph.continues(NEW, OLD, cut);
        return new Lineage(new Position(NEW, 0), graph);
    }

    private static List<String> keys(LostWrites lost) {
        return lost.writes().stream().map(LostWrites.Write::keyText).toList();
    }

    @Test
    void whatLiesBeyondTheCutIsLostAndTheRestIsRemembered() {
        set(at(OLD, 100), "a");
        PositionMark shared = at(OLD, 200);
        set(shared, "b");
        set(shared, "c");
        Lineage lineage = promotedAt(150);

        LostWrites lost = journal.removeLost("s", lineage);

        assertThat(keys(lost)).containsExactly("b", "c");
        assertThat(lost.writes()).allMatch(LostWrites.Write::certain);
        assertThat(lost.forgotten()).isZero();
        assertThat(lost.replicationId()).isEqualTo(NEW);
        assertThat(journal.isEmpty()).isFalse();
        assertThat(journal.removeLost("s", lineage)).as("told twice").isNull();
        assertThat(journal.removeConfirmed(100, lineage)).isFalse();
        assertThat(journal.isEmpty()).isTrue();
        assertThat(journal.bytes()).isZero();
    }

    @Test
    void aCutWithinABatchLosesAllOfIt() {
        PositionMark batch = at(OLD, 200);
        set(batch, "perhaps alive");
        assertThat(keys(journal.removeLost("s", promotedAt(199)))).containsExactly("perhaps alive");
    }

    @Test
    void whatCannotBeDecidedIsLostButNotForCertain() {
        PositionMark never = new PositionMark(1, ++moment);
        never.resolve(null);
        set(never, "untold");
        set(at("another history", 1), "elsewhere");
        set(at(OLD, 100), "alive");
        LostWrites lost = journal.removeLost("s", promotedAt(150));
        assertThat(keys(lost)).containsExactly("untold", "elsewhere");
        assertThat(lost.writes()).noneMatch(LostWrites.Write::certain);
    }

    @Test
    void whatIsNotToldYetWaits() {
        PositionMark open = new PositionMark(2, 1);
        set(open, "new");
        Lineage lineage = promotedAt(150);
        assertThat(journal.removeLost("s", lineage)).isNull();
        assertThat(journal.removeConfirmed(Long.MAX_VALUE, lineage))
                .as("still remembered")
                .isTrue();
        open.resolve(new Position(NEW, 300));
        assertThat(journal.removeConfirmed(299, lineage)).isTrue();
        assertThat(journal.removeConfirmed(300, lineage)).isFalse();
    }

    @Test
    void everyKeyOfACommandIsToldAndACommandWithoutKeysToo() {
        PositionMark mark = at(OLD, 200);
        journal.add(mark, write(CommandType.MSET, "a", "1", "b", "2"), KeySpec.EVERY_OTHER, true);
        journal.add(mark, write(CommandType.FLUSHALL), KeySpec.NONE, true);
        LostWrites lost = journal.removeLost("s", promotedAt(150));
        assertThat(keys(lost)).containsExactly("a", "b", "");
        assertThat(lost.writes()).extracting(LostWrites.Write::repaired).containsExactly(true, true, false);
    }

    @Test
    void whatHasNoRoomIsCountedAndToldOnlyIfItMayBeLost() {
        int writes = 1_000;
        long forgotten = 0;
        for (int i = 1; i <= writes; i++) {
            forgotten +=
                    journal.add(at(OLD, i * 100L), write(CommandType.SET, "key-" + i, "value"), KeySpec.FIRST, false);
            assertThat(journal.bytes()).isLessThanOrEqualTo(10_000);
        }
        assertThat(forgotten).isPositive();
        Lineage lineage = promotedAt(writes * 100L - 100);
        LostWrites last = journal.removeLost("s", lineage);
        assertThat(keys(last)).containsExactly("key-" + writes);
        assertThat(last.forgotten()).as("older than what survived").isZero();

        Lineage earlier = new Lineage(new Position("third", 0), graph);
        graph.continues("third", NEW, 50);
        LostWrites all = journal.removeLost("s", earlier);
        assertThat(all.writes().size() + all.forgotten()).isEqualTo(writes - 1L);
        assertThat(all.forgotten()).isEqualTo(forgotten);
    }

    @Test
    void whatEveryReplicaHeldIsToldWithoutItsNameIfAServerComesBackWithLess() {
        set(at(OLD, 100), "a");
        assertThat(journal.removeConfirmed(100, new Lineage(new Position(OLD, 0), graph)))
                .isFalse();
        assertThat(journal.removeLost("s", promotedAt(100)))
                .as("all of it is there")
                .isNull();

        graph.continues("old snapshot", NEW, 99);
        LostWrites less = journal.removeLost("s", new Lineage(new Position("old snapshot", 0), graph));
        assertThat(less.confirmedToo()).isTrue();
        assertThat(less.writes()).isEmpty();
        assertThat(less.toString()).startsWith("Shard s may have lost earlier writes");
        assertThat(journal.removeLost("s", new Lineage(new Position("old snapshot", 0), graph)))
                .as("told twice")
                .isNull();

        set(at("old snapshot", 120), "b");
        assertThat(journal.removeConfirmed(120, new Lineage(new Position("old snapshot", 0), graph)))
                .isFalse();
        assertThat(journal.removeLost("s", new Lineage(new Position("empty", 0), graph))
                        .confirmedToo())
                .isTrue();
    }
}
