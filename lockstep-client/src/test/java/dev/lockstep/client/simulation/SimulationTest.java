package dev.lockstep.client.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.fail;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.slf4j.LoggerFactory;

/** Runs the seeds from {@code -Dlockstep.seed} (1), as many as {@code -Dlockstep.histories} (10,000) says. */
class SimulationTest {

    private static final Logger LOG = (Logger) LoggerFactory.getLogger("dev.lockstep.client");

    /** Each lost write would be a warning. */
    @BeforeAll
    static void silence() {
        LOG.setLevel(Level.ERROR);
    }

    @AfterAll
    static void restore() {
        LOG.setLevel(null);
    }

    private static void keepsEveryPromise(long seed) {
        String broken = Simulation.run(seed);
        if (broken != null) {
            fail("Seed " + seed + " breaks a promise. " + broken + "\nTo repeat it: .ci/simulate 1 " + seed + "\n"
                    + String.join("\n", Simulation.story(seed)));
        }
    }

    @Test
    void theClientKeepsEveryPromiseInEveryHistory() {
        AtomicLong next = new AtomicLong(Long.getLong("lockstep.seed", 1));
        AtomicReference<Long> failed = new AtomicReference<>();
        LongStream.range(0, Long.getLong("lockstep.histories", 10_000))
                .parallel()
                .map(any -> next.getAndIncrement()) // in order, so that the first seed runs first
                .filter(seed -> failed.get() == null && Simulation.run(seed) != null)
                .forEach(seed -> failed.compareAndSet(null, seed));
        if (failed.get() != null) {
            keepsEveryPromise(failed.get());
        }
    }

    /** Each patch in src/test/mistakes names a seed that shows its mistake. Some of these seeds once failed on the product. */
    @ParameterizedTest
    @MethodSource("seedsOfMistakes")
    void aSeedThatShowsAMistakePassesWithoutIt(long seed) {
        keepsEveryPromise(seed);
    }

    private static List<Long> seedsOfMistakes() throws IOException {
        List<Long> seeds = new ArrayList<>();
        try (DirectoryStream<Path> patches = Files.newDirectoryStream(Path.of("src/test/mistakes"))) {
            for (Path patch : patches) {
                seeds.add(Long.valueOf(Files.readString(patch).replaceFirst("(?s).*\nSeed: (\\d+)\n.*", "$1")));
            }
        }
        return seeds;
    }

    @Test
    void aSeedRepeatsExactly() {
        for (long seed = 1; seed <= 50; seed++) {
            assertThat(Simulation.story(seed)).hasSizeGreaterThan(300).isEqualTo(Simulation.story(seed));
        }
    }
}
