package dev.lockstep.watch.internal.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Loss;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DataHistoryTest {

    private static final long NOW = 1_800_000_000_000L;

    private static Shard shard(String name, int first, int last) {
        Node primary = new Node(new NodeAddress("10.0.0.1", first + 1), "id", null, true, null, null, true);
        return new Shard(name, List.of(new SlotRange(first, last)), 0, primary, List.of());
    }

    private static Loss answer(DataHistory history, Shard shard, long keys, long flushes, long now) {
        String info = "run_id:id\r\nused_memory:2048\r\nmaxmemory:0\r\ncmdstat_flushall:calls=" + flushes
                + "\r\n# Keyspace\r\ndb0:keys=" + keys;
        history.matchShards(List.of(shard), now);
        Loss loss = history.addSample(DataSample.of("a:1", info, now), shard);
        history.recordCurrentStats(shard, now, now);
        return loss;
    }

    @Test
    void aShardKeepsItsPastUnderAnotherNameAndItsLossForADay() {
        DataHistory history = new DataHistory(DataHistory.Saved.EMPTY);
        answer(history, shard("0123abcd", 0, 99), 50, 0, NOW);
        answer(history, shard("0123abcd", 0, 99), 0, 1, NOW + 3_000);

        history = new DataHistory(
                Json.MAPPER.readValue(Json.MAPPER.writeValueAsString(history.saved(NOW)), DataHistory.Saved.class));
        List<Shard> present = List.of(shard("99990000", 100, 199), shard("4567ef01", 0, 90));

        assertThat(history.matchShards(present, NOW + 4_000)).isEqualTo(Map.of("0123abcd", "4567ef01"));
        Series.Columns columns = history.columns(Range.MINUTES, NOW + 4_000).get(0);
        assertThat(columns.shard()).isEqualTo("4567ef01");
        assertThat(columns.at()).containsExactly(NOW + 1_000, NOW + 4_000);
        assertThat(columns.keys()).containsExactly(50, 0);
        assertThat(columns.usedBytes()).containsExactly(2_048, 2_048);
        assertThat(history.columns(Range.MINUTES, NOW + 400_000)).isEmpty();
        assertThat(history.losses().get(0).finding("shop").where()).isEqualTo("slots 0-99, 2027-01-15T08:00:03Z");
        history.matchShards(present, NOW + Loss.RETENTION.toMillis());
        assertThat(history.losses()).extracting(Loss::shard).containsExactly("4567ef01");
        history.matchShards(present, NOW + Loss.RETENTION.toMillis() + 3_000);
        assertThat(history.losses()).isEmpty();
    }

    @Test
    void theFlushOfAClusterIsOneEventAndTheLargestLossesStay() {
        DataHistory history = new DataHistory(DataHistory.Saved.EMPTY);
        Shard one = shard("one", 0, 99);
        Shard other = shard("other", 100, 199);
        answer(history, one, 9_000, 0, NOW);
        answer(history, other, 50, 0, NOW);

        assertThat(answer(history, one, 1, 1, NOW + 1_000).at())
                .isEqualTo(answer(history, other, 0, 1, NOW + 4_000).at());
        for (int flush = 2; flush < 50; flush++) {
            answer(history, one, 1, flush, NOW + flush * 1_000);
        }
        assertThat(history.losses())
                .hasSize(DataHistory.MAX_LOSSES_PER_SHARD + 1)
                .anyMatch(loss -> loss.keysBefore() == 9_000);
    }

    @Test
    void aClockThatIsSetBackShowsNoFuture() {
        DataHistory history = new DataHistory(DataHistory.Saved.EMPTY);
        Shard shard = shard("one", 0, 99);
        answer(history, shard, 1, 0, NOW);
        answer(history, shard, 2, 0, NOW + 9_000);
        answer(history, shard, 3, 0, NOW + 2_000);

        assertThat(history.columns(Range.MINUTES, NOW + 9_000).get(0).keys()).containsExactly(1, 3);
    }

    @ParameterizedTest
    @CsvSource({"4000, 0", "3000, 1"})
    void slotsMustTakeTheirKeysAlong(long keysOfHeir, int losses) {
        DataHistory history = new DataHistory(DataHistory.Saved.EMPTY);
        List<Shard> before = List.of(shard("one", 0, 299), shard("other", 300, 599));
        List<Shard> after = List.of(shard("one", 0, 199), shard("other", 200, 599));
        before.forEach(shard -> answer(history, shard, 3_000, 0, NOW));
        history.checkSlotMoves(before, NOW);
        answer(history, before.get(0), 2_000, 0, NOW + 1_000);
        answer(history, after.get(1), keysOfHeir, 0, NOW + 2_000);

        assertThat(history.checkSlotMoves(after, NOW + 2_000)).isEmpty();
        assertThat(history.checkSlotMoves(after, NOW + 2_000 + SlotMoveLossDetector.SETTLE_MILLIS))
                .hasSize(losses)
                .allMatch(loss -> loss.keysBefore() == 3_000 && loss.keysAfter() == 2_000);
    }

    @Test
    void keysThatWereDeletedBeforeTheirSlotsLeftAreNotLost() {
        DataHistory history = new DataHistory(DataHistory.Saved.EMPTY);
        List<Shard> before = List.of(shard("one", 0, 299), shard("other", 300, 599));
        List<Shard> after = List.of(shard("other", 0, 599));
        before.forEach(shard -> answer(history, shard, 3_000, 0, NOW));
        history.checkSlotMoves(before, NOW);
        history.addSample(
                DataSample.of("a:1", "run_id:id\r\ncmdstat_del:calls=3\r\n# Keyspace\r\n", NOW + 1_000), before.get(0));

        history.checkSlotMoves(after, NOW + 4_000);

        assertThat(history.checkSlotMoves(after, NOW + 4_000 + SlotMoveLossDetector.SETTLE_MILLIS))
                .isEmpty();
    }

    @Test
    void aRestartFromASmallerAppendOnlyFileIsADoubt() {
        DataHistory history = new DataHistory(DataHistory.Saved.EMPTY);
        Shard shard = shard("one", 0, 99);
        String info =
                "run_id:%s\r\nmaster_replid:%<s\r\nuptime_in_seconds:0\r\naof_current_size:%d\r\n# Keyspace\r\ndb0:keys=5";
        history.matchShards(List.of(shard), NOW);
        history.addSample(DataSample.of("a:1", info.formatted("a", 900), NOW), shard);
        history.addSample(DataSample.of("a:1", info.formatted("b", 900), NOW + 1_000), shard);
        assertThat(history.unverifiedRestartAtMillis(shard)).isZero();

        assertThat(history.addSample(DataSample.of("a:1", info.formatted("c", 100), NOW + 2_000), shard))
                .isNull();
        assertThat(history.unverifiedRestartAtMillis(shard)).isEqualTo(NOW + 2_000);
    }
}
