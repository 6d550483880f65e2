package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmark running; see {@link ThroughputIT}. */
@Tag("full")
class NearCacheHitsIT {

    @Test
    void allCachesHitAndEachPairFillsItsTable() throws Exception {
        var text = new ByteArrayOutputStream();

        Results evidence = NearCacheHits.run(
                new PrintStream(text, true, StandardCharsets.UTF_8),
                "--rounds",
                "2",
                "--millis",
                "30",
                "--warmups",
                "1");

        assertThat(evidence.tables())
                .hasSize(8)
                .allSatisfy(table -> assertThat(table.rounds().values())
                        .hasSize(2)
                        .allSatisfy(rounds -> assertThat(rounds).hasSize(2).allMatch(figures -> figures[0] > 0)));
        assertThat(text.toString(StandardCharsets.UTF_8))
                .contains("| Caffeine with size limit and TTL | ", "| Redisson RLocalCachedMap");
    }
}
