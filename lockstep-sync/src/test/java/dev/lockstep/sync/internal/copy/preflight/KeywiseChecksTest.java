package dev.lockstep.sync.internal.copy.preflight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.InfoText;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeywiseChecksTest {

    @ParameterizedTest
    @CsvSource({"7.0.15, 1", "8.0.2, 1", "8.4.0, 0"})
    void warnsWhereverReadsChangeWhatTheSourceEvicts(String version, int warnings) {
        InfoText info =
                new InfoText("redis_version:" + version + "\r\nmaxmemory:1000\r\nmaxmemory_policy:allkeys-lru\r\n");
        ServerFacts.Permissions all = new ServerFacts.Permissions(null, false, List.of(), List.of(), List.of());

        assertThat(KeywiseChecks.check(
                        new ServerFacts(NodeAddress.parse("a:1"), info, Map.of(), null, null, 0, 0, all)))
                .hasSize(warnings)
                .allMatch(finding -> finding.message().contains("update the LRU and LFU statistics"));
    }
}
