package dev.lockstep.watch.internal.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Loss;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which changes of a primary's answers are lost data, and which are ordinary use. */
class ShardLossDetectorTest {

    private static final Shard SHARD = new Shard("shop", List.of(SlotRange.ALL), 0, null, List.of());

    private ShardLossDetector check = new ShardLossDetector(null, 0);
    private final Map<String, Object> info = new LinkedHashMap<>(Map.of(
            "run_id",
            "first",
            "uptime_in_seconds",
            500,
            "master_replid",
            "a",
            "master_repl_offset",
            0,
            "rdb_changes_since_last_save",
            0,
            "cmdstat_set",
            "calls=1"));
    private long now = 1_000_000;

    private DataSample census(long keys, Object... fields) {
        for (int i = 0; i < fields.length; i += 2) {
            info.put((String) fields[i], fields[i + 1]);
        }
        now += 1_000;
        StringBuilder text = new StringBuilder("# Server\r\n");
        info.forEach((name, value) -> text.append(name + ":" + value + "\r\n"));
        text.append("# Keyspace\r\n");
        if (keys > 0) {
            text.append("db0:keys=" + keys + "," + info.getOrDefault("ttl", "expires=0,avg_ttl=0") + "\r\n");
        }
        return DataSample.of("10.0.0.1:6379", text.toString(), now);
    }

    private Loss answer(long keys, Object... fields) {
        return check.addSample(census(keys, fields), SHARD);
    }

    private Loss restart(long keys) {
        return answer(keys, "run_id", "second", "uptime_in_seconds", 0, "master_replid", "b");
    }

    private Loss takeOver(long keys, long cut) {
        return answer(
                keys, "run_id", "second", "master_replid", "b", "master_replid2", "a", "second_repl_offset", cut + 1);
    }

    private void write(long keys, long offset, long changes) {
        assertThat(answer(keys, "master_repl_offset", offset, "rdb_changes_since_last_save", changes))
                .isNull();
    }

    @Test
    void deletingEveryKeyIsOrdinaryUse() {
        answer(10_000);

        assertThat(answer(0)).isNull();
    }

    @Test
    void aFlushIsALossAlsoIfTheKeysWereWrittenAgain() {
        answer(10_000);

        assertThat(answer(10_000, "cmdstat_flushall", "calls=1,usec=9,failed_calls=0")
                        .cause())
                .isEqualTo("flush");
        assertThat(answer(10_000, "cmdstat_flushdb", "calls=1", "rdb_changes_since_last_save", 20_000)
                        .cause())
                .isEqualTo("flush");
    }

    @Test
    void aFlushThatFailedOrFoundNothingIsNone() {
        answer(10_000);

        assertThat(answer(10_000, "cmdstat_flushall", "calls=1,usec=9,rejected_calls=2,failed_calls=1"))
                .isNull();
        assertThat(answer(6_000, "cmdstat_flushdb", "calls=1", "rdb_changes_since_last_save", 4_000))
                .isNull();
        assertThat(answer(0)).isNull();
        assertThat(answer(0, "cmdstat_flushall", "calls=7")).isNull();
    }

    @Test
    void aServiceWithoutCommandStatsShowsAFlushByItsKeys() {
        info.remove("cmdstat_set");
        answer(10_000);

        assertThat(answer(5_000)).isNull();
        assertThat(answer(3).keysBefore()).isEqualTo(5_000);
    }

    @ParameterizedTest
    @CsvSource({
        "10000, 0, true",
        "3, 0, true",
        "10000, 9800, true",
        "1000000, 998000, true",
        "10000, 9990, false",
        "10000, 10000, false",
        "0, 0, false"
    })
    void aRestartMustBringTheKeysBack(long before, long after, boolean lost) {
        answer(before);

        Loss loss = restart(after);

        assertThat(loss == null ? null : List.of(loss.cause(), loss.keysBefore(), loss.keysAfter()))
                .isEqualTo(lost ? List.of("restart", before, after) : null);
    }

    @Test
    void anEmptyRestartIsSeenAlsoIfTheKeysWereWrittenAgain() {
        answer(10_000, "aof_enabled", 0, "rdb_last_load_keys_loaded", 0);

        assertThat(restart(10_000).keysAfter()).isZero();
    }

    @ParameterizedTest
    @CsvSource({"3600000, true", "5000, false"})
    void keysThatWouldHaveExpiredInAnOutageAreNotLost(long ttl, boolean lost) {
        answer(10_000, "ttl", "expires=10000,avg_ttl=" + ttl);
        now += 10_000;

        assertThat(restart(0) != null).isEqualTo(lost);
    }

    @Test
    void deletionsThatGoOnOverARestartAreNoLoss() {
        answer(10_000);
        answer(9_000);

        assertThat(restart(8_000)).isNull();
    }

    @Test
    void aReplicaThatWasFarBehindLosesWritesAlthoughItHasAllKeys() {
        write(500, 1_000, 10);
        write(500, 9_000, 110);
        write(500, 17_000, 210);

        assertThat(takeOver(500, 1_000).finding("shop").seen())
                .isEqualTo("primary 10.0.0.1:6379 was promoted without the latest data:"
                        + " at least 200 writes were lost, and the key count went from 500 to 500");
    }

    @Test
    void aReplicaThatLacksTheLastMomentOrOnlyPingsLosesNothingInBulk() {
        write(500, 1_000, 10);
        write(500, 9_000, 110);
        assertThat(takeOver(500, 8_900)).isNull();

        check = new ShardLossDetector(null, 0);
        answer(500, "master_replid", "a", "master_repl_offset", 9_000);
        write(500, 19_000, 110);
        write(500, 29_000, 110);
        assertThat(takeOver(500, 9_000)).isNull();
    }

    @Test
    void keysThatLeaveWithTheirSlotsAreNotLost() {
        answer(10_000);
        Shard half = new Shard("shop", List.of(new SlotRange(0, 8_191)), 0, null, List.of());

        assertThat(check.addSample(census(5_000, "run_id", "second", "master_replid", "b"), half))
                .isNull();
    }

    @ParameterizedTest
    @CsvSource({"0, unseen", "7000,"})
    void aLossWhileWatchWasAwayIsFoundIfItIsLarge(long after, String cause) {
        DataSample stored = Json.MAPPER.readValue(Json.MAPPER.writeValueAsString(census(10_000)), DataSample.class);
        check = new ShardLossDetector(stored, 16_384);

        assertThat(Optional.ofNullable(restart(after)).map(Loss::cause).orElse(null))
                .isEqualTo(cause);
    }

    @Test
    void aServerThatLoadsOrDoesNotCountHasNoKeysToCompare() {
        assertThat(DataSample.of("a:1", "loading:1\r\n# Keyspace\r\n", 0)).isNull();
        assertThat(DataSample.of("a:1", "used_memory:many\r\n", 0).keys()).isEqualTo(-1);
        assertThat(DataSample.of("a:1", "# Keyspace\r\n# Last DBSIZE SCAN time: 0\r\ndb0:keys=0\r\n", 0)
                        .keys())
                .isEqualTo(-1);
    }

    @Test
    void aFlushIsSeenAlsoIfTheCountersAreResetAfterIt() {
        answer(10_000, "total_commands_processed", 900);

        assertThat(answer(10_000, "total_commands_processed", 5)).isNull();
        assertThat(answer(0, "total_commands_processed", 1).cause()).isEqualTo("flush");
    }

    @ParameterizedTest
    @CsvSource({"160000, false", "100018, true", "40000, true"})
    void deletionsJustBeforeARestartShowInTheAppendOnlyFile(long bytes, boolean lost) {
        answer(5_000, "aof_current_size", 100_000);
        info.put("aof_current_size", bytes);

        assertThat(restart(2_000) != null).isEqualTo(lost);
    }

    @ParameterizedTest
    @CsvSource({"20000, 1000000, true", "20000, 9000000, false", "0, 1000000, false"})
    void aQueueThatComesBackFromAnOldSnapshotShowsInTheMemory(long unsaved, long bytes, boolean lost) {
        answer(1, "used_memory", 11_000_000, "rdb_changes_since_last_save", unsaved);
        info.put("used_memory", bytes);

        assertThat(restart(1) != null).isEqualTo(lost);
    }

    @Test
    void aReloadOfAnOlderSnapshotIsALoss() {
        answer(5_000, "aof_enabled", 0, "rdb_last_load_keys_loaded", 0);

        assertThat(answer(5_000, "rdb_last_load_keys_loaded", 5_000)).isNull();
        assertThat(answer(100, "rdb_last_load_keys_loaded", 100).cause()).isEqualTo("restart");
    }
}
