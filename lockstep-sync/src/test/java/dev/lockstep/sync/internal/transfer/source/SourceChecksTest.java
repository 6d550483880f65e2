package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.NodeAddress;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SourceChecksTest {

    @ParameterizedTest
    @CsvSource({
        "maxmemory:0, none",
        "maxmemory:20000000, none",
        "maxmemory:10000000, FAILS",
        "maxmemory:10000000 connected_slaves:1, none",
        "maxmemory:10000000 repl_backlog_active:1, WARNING",
        "maxmemory:10000000 repl_backlog_active:1 mem_replication_backlog:1000000, none",
        "maxmemory:10000000 maxmemory_policy:allkeys-lru evicted_keys:5, WARNING",
        "maxmemory:10000000 maxmemory_policy:allkeys-lfu, FAILS",
        "maxmemory:10000000 maxmemory_policy:allkeys-lru evicted_keys:5 repl_backlog_size:9500000, FAILS",
        "maxmemory:10000000 maxmemory_policy:volatile-lru, FAILS",
        "'maxmemory:10000000 maxmemory_policy:volatile-lru evicted_keys:5 db0:keys=1000,expires=0', FAILS",
        "'maxmemory:10000000 maxmemory_policy:volatile-ttl db0:keys=1000,expires=10', FAILS",
        "'maxmemory:10000000 maxmemory_policy:volatile-ttl db0:keys=900,expires=0 db1:keys=100,expires=100', FAILS",
        "'maxmemory:10000000 maxmemory_policy:volatile-ttl evicted_keys:5 db0:keys=900,expires=0 db1:keys=100,expires=100', WARNING",
        "'maxmemory:10000000 maxmemory_policy:volatile-ttl db0:keys=900,expires=900', FAILS",
        "maxmemory:10000000 maxmemory_policy:volatile-lru evicted_keys:5 used_memory:9990000 repl_backlog_size:100000, WARNING",
        "maxmemory:10000000 maxmemory_policy:allkeys-lru evicted_keys:5 used_memory:9990000 repl_backlog_size:100000, WARNING",
        "maxmemory:10000000 maxmemory_policy:noeviction used_memory:9990000 repl_backlog_size:100000, FAILS"
    })
    void onlyABacklogThatTheCopyBringsAndThatCostsWritesOrKeysIsRefused(String fields, String weight) {
        String info = (fields + " used_memory:9500000 used_memory_startup:900000 repl_backlog_size:1000000")
                .replace(" ", "\r\n");
        ServerFacts server = ServerFacts.of(new NodeAddress("host", 1), new Reply.Status(info), Map.of());
        assertThat(SourceChecks.checkMemory(server, false)
                        .map(finding -> finding.weight().name())
                        .orElse("none"))
                .isEqualTo(weight);
    }
}
