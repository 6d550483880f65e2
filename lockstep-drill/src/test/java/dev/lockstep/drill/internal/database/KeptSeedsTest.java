package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseSetup;
import dev.lockstep.drill.DrillSettings.Topology;
import dev.lockstep.drill.FaultKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** The seeds of kept-seeds.txt still draw the faults with which they failed. */
class KeptSeedsTest {

    static List<Arguments> keptSeeds() throws IOException {
        List<Arguments> kept = new ArrayList<>();
        List<String> options = List.of();
        for (String line : Files.readAllLines(Path.of("src/test/resources/kept-seeds.txt"))) {
            List<String> words = List.of(line.split(" +"));
            if (line.startsWith("--")) {
                options = words;
            } else if (!line.isBlank() && !line.startsWith("#")) {
                kept.add(Arguments.of(
                        Topology.valueOf(valueOf("--topology", options).toUpperCase(Locale.ROOT)),
                        Long.parseLong(words.get(1)),
                        valueOf("--faults", options),
                        valueOf("--database-faults", options),
                        words.subList(2, words.size())));
            }
        }
        return kept;
    }

    private static String valueOf(String option, List<String> options) {
        assertThat(options).contains(option);
        return options.get(options.indexOf(option) + 1);
    }

    @ParameterizedTest(name = "{0}, seed {1}")
    @MethodSource("keptSeeds")
    void theScheduleIsTheSame(
            Topology topology, long seed, String faults, String databaseFaults, List<String> recorded) {
        DatabaseDrillSettings settings = DatabaseDrillSettings.random(topology, seed)
                .withDuration(Duration.ofSeconds(20))
                .withFaults(FaultKind.parse(faults, topology))
                .withDatabase(DatabaseSetup.USUAL.withFaults(DatabaseFault.parse(databaseFaults)));

        assertThat(DatabasePlan.of(settings).redisSchedule().steps())
                .map(step -> step.fault().kind().id() + "@" + step.at().toMillis() + "+"
                        + step.fault().duration().toMillis())
                .isEqualTo(recorded);
    }
}
