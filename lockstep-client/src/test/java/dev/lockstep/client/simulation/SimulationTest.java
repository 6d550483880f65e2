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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.slf4j.LoggerFactory;

/** Runs the seeds from {@code -Dlockstep.seed} (1), as many as {@code -Dlockstep.histories} (2,000) says. */
class SimulationTest {

    private static final Logger LOG = (Logger) LoggerFactory.getLogger("dev.lockstep.client");

    private static final int FAULT_KINDS = Integer.getInteger("lockstep.fault-kinds", Faults.KINDS.size());

    /** Each lost write would be a warning. */
    @BeforeAll
    static void silence() {
        LOG.setLevel(Level.ERROR);
    }

    @AfterAll
    static void restore() {
        LOG.setLevel(null);
    }

    private static void keepsEveryPromise(long seed, int faultKinds) {
        String broken = Simulation.run(seed, faultKinds);
        if (broken != null) {
            fail("Seed " + seed + " breaks a promise. " + broken + "\nTo repeat it: .ci/simulate 1 " + seed + " "
                    + faultKinds + "\n" + String.join("\n", Simulation.story(seed, faultKinds)));
        }
    }

    @Test
    void theClientKeepsEveryPromiseInEveryHistory() {
        AtomicLong next = new AtomicLong(Long.getLong("lockstep.seed", 1));
        AtomicReference<Long> failed = new AtomicReference<>();
        LongStream.range(0, Long.getLong("lockstep.histories", 2_000))
                .parallel()
                .map(any -> next.getAndIncrement()) // in order, so that the first seed runs first
                .filter(seed -> failed.get() == null && Simulation.run(seed, FAULT_KINDS) != null)
                .forEach(seed -> failed.compareAndSet(null, seed));
        if (failed.get() != null) {
            keepsEveryPromise(failed.get(), FAULT_KINDS);
        }
    }

    /** Each patch in src/test/mistakes names a seed that shows its mistake. */
    @ParameterizedTest
    @MethodSource("seedsOfMistakes")
    void aSeedThatShowsAMistakePassesWithoutIt(long seed, int faultKinds) {
        keepsEveryPromise(seed, faultKinds);
    }

    private static List<Arguments> seedsOfMistakes() throws IOException {
        List<Arguments> seeds = new ArrayList<>();
        try (DirectoryStream<Path> patches = Files.newDirectoryStream(Path.of("src/test/mistakes"))) {
            for (Path patch : patches) {
                Matcher head =
                        Pattern.compile("\nSeed: (\\d+)\nFault kinds: (\\d+)\n").matcher(Files.readString(patch));
                assertThat(head.find())
                        .as("whether %s has the lines 'Seed:' and 'Fault kinds:'", patch)
                        .isTrue();
                seeds.add(Arguments.of(Long.valueOf(head.group(1)), Integer.valueOf(head.group(2))));
            }
        }
        return seeds;
    }

    @Test
    void aSeedRepeatsExactly() {
        for (long seed = 1; seed <= 50; seed++) {
            assertThat(Simulation.story(seed, FAULT_KINDS))
                    .hasSizeGreaterThan(300)
                    .isEqualTo(Simulation.story(seed, FAULT_KINDS));
        }
    }
}
