package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A cluster whose slots form thousands of ranges. */
@Tag("long")
class FragmentedSlotsIT {

    @Test
    void textIsAbbreviatedAndJsonIsComplete() {
        try (LocalDeployment cluster = LocalRedis.cluster().replicas(0).start()) {
            String uri = cluster.uri() + "?connectTimeout=5000ms";
            String[] dropOddSlots = Stream.concat(
                            Stream.of("CLUSTER", "DELSLOTS"),
                            IntStream.range(0, 2_000).mapToObj(i -> String.valueOf(2 * i + 1)))
                    .toArray(String[]::new);
            LocalServer owner = cluster.primary(0);
            Stream.concat(Stream.of(owner), cluster.primaries().stream())
                    .distinct()
                    .toList()
                    .forEach(node -> await().atMost(Duration.ofSeconds(60))
                            .ignoreExceptions()
                            .until(() -> "OK".equals(node.command(dropOddSlots))));

            for (String command : new String[] {"status", "doctor"}) {
                Run run = Run.of(command, uri);
                assertThat((run.out() + run.err())
                                .lines()
                                .mapToInt(String::length)
                                .max()
                                .orElseThrow())
                        .as(command)
                        .isLessThan(1_000);
                assertThat(run.out() + run.err()).contains("… (+");
            }
            assertThat(Run.of("status", "--json", uri).out()).contains("\"3998\"");
        }
    }
}
