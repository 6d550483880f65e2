package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Whether a primary takes writes, according to its INFO and settings. */
class WriteCheckTest {

    private static final String FULL = """
            maxmemory:1000
            used_memory:1500
            mem_not_counted_for_evict:100
            maxmemory_policy:%s
            db0:keys=5,expires=%d,avg_ttl=0
            """;

    private static List<String> refusals(String info, Map<String, String> settings) {
        return check(info, settings).refusals().stream()
                .map(refusal -> refusal.error().toString())
                .toList();
    }

    private static WriteCheck check(String info, Map<String, String> settings) {
        Given given = Given.group().primary(Fields.ofInfo(info), new Fields(settings));
        return given.facts().writeCheck(given.facts().primaries().findFirst().orElseThrow());
    }

    @Test
    void aServerThatIsWellTakesWritesAndIsAskedNothingMore() {
        String well = """
                # Replication\r
                role:master\r
                rdb_last_bgsave_status:ok\r
                aof_enabled:0\r
                aof_last_write_status:ok\r
                used_memory:5000\r
                maxmemory:0\r
                maxmemory_policy:noeviction\r
                loading:0\r
                """;
        assertThat(refusals(well, Map.of())).isEmpty();
        assertThat(check(well, Map.of()).nonBlockingSaveFailures()).isEmpty();
        assertThat(WriteCheck.settingsNeededFor(Fields.ofInfo(well))).isEmpty();
    }

    @Test
    void withTooFewReplicasItRefuses() {
        String one = "min_slaves_good_slaves:1\n";
        assertThat(WriteCheck.settingsNeededFor(Fields.ofInfo(one))).containsExactly("min-replicas-to-write");
        assertThat(refusals(one, Map.of("min-replicas-to-write", "2")))
                .containsExactly("NOREPLICAS: 1 replica is in sync, but min-replicas-to-write is 2");
        assertThat(refusals(one, Map.of("min-replicas-to-write", "1"))).isEmpty();
        assertThat(refusals(one, Map.of())).isEmpty();
        assertThat(refusals("min_slaves_good_slaves:0", Map.of()))
                .as("some are needed, or it would not tell")
                .hasSize(1);
    }

    @Test
    void withoutMemoryItRefusesIfItMayEvictNothing() {
        assertThat(refusals(FULL.formatted("noeviction", 5), Map.of()))
                .singleElement()
                .asString()
                .startsWith("OOM: ")
                .contains("1,000 bytes", "noeviction");
        assertThat(refusals(FULL.formatted("volatile-lru", 0), Map.of())).hasSize(1);
        assertThat(refusals(FULL.formatted("volatile-lru", 1), Map.of())).isEmpty();
        assertThat(refusals(FULL.formatted("allkeys-lru", 0), Map.of())).isEmpty();
        assertThat(refusals(FULL.formatted("noeviction", 0).replace("1500", "1100"), Map.of()))
                .as("buffers of replicas do not count")
                .isEmpty();
    }

    @Test
    void aFailedSaveStopsWritesIfTheSettingsSaySo() {
        String failed = "rdb_last_bgsave_status:err";
        Map<String, String> stops = Map.of("stop-writes-on-bgsave-error", "yes", "save", "3600 1");
        assertThat(WriteCheck.settingsNeededFor(Fields.ofInfo(failed))).containsAll(stops.keySet());
        assertThat(refusals(failed, stops)).singleElement().asString().startsWith("MISCONF: ");
        assertThat(check(failed, stops).nonBlockingSaveFailures()).isEmpty();
        for (Map<String, String> goesOn : List.of(
                Map.of("stop-writes-on-bgsave-error", "no", "save", "3600 1"),
                Map.of("stop-writes-on-bgsave-error", "yes", "save", ""),
                Map.<String, String>of())) {
            assertThat(refusals(failed, goesOn)).isEmpty();
            assertThat(check(failed, goesOn).nonBlockingSaveFailures()).containsExactly("rdb_last_bgsave_status");
        }
    }

    @Test
    void withoutItsAppendOnlyFileItRefuses() {
        assertThat(refusals("aof_enabled:1\naof_last_write_status:err", Map.of()))
                .singleElement()
                .asString()
                .startsWith("MISCONF: ");
        assertThat(refusals("aof_enabled:0\naof_last_write_status:err", Map.of()))
                .isEmpty();
    }
}
