package dev.lockstep.local.internal.log;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestExecutionResult.Status;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Redirects the output of a test JVM to a file, and prints the part that was written while a failed test ran. Surefire's own redirection
 * would hide that part too. Only Lockstep's build registers this listener, in {@code .mvn/test-classpath}. Thread-safe.
 */
public final class OutputOnFailure implements TestExecutionListener {

    private static final AtomicInteger RUNNING_PLANS = new AtomicInteger();
    private static @Nullable Redirection jvmRedirection;

    private final Map<TestIdentifier, Long> startOffsets = new ConcurrentHashMap<>();
    private final Map<Status, Integer> totals = new ConcurrentSkipListMap<>();
    private final AtomicInteger skipped = new AtomicInteger();
    private volatile @Nullable Redirection redirection;

    record Redirection(Path file, PrintStream toFile, PrintStream console) {}

    /** For JUnit's service loader. */
    public OutputOnFailure() {}

    OutputOnFailure(Redirection redirection) {
        this.redirection = redirection;
    }

    @Override
    public void testPlanExecutionStarted(TestPlan plan) {
        // A nested plan belongs to a test that expects its failures.
        if (RUNNING_PLANS.getAndIncrement() == 0 && !Boolean.getBoolean("tests.verbose")) {
            redirection = redirect();
        }
    }

    @Override
    public void testPlanExecutionFinished(TestPlan plan) {
        RUNNING_PLANS.decrementAndGet();
        Redirection output = redirection;
        if (output != null && !totals.isEmpty()) {
            // Surefire prints its totals only together with two lines for each class. CI tools parse its format.
            output.console()
                    .printf(
                            "Tests run: %d, Failures: %d, Errors: 0, Skipped: %d%n",
                            totals.values().stream().mapToInt(Integer::intValue).sum(),
                            totals.getOrDefault(Status.FAILED, 0),
                            totals.getOrDefault(Status.ABORTED, 0));
        }
        int skippedCount = skipped.getAndSet(0);
        if (output != null && skippedCount > 0) {
            output.console()
                    .printf(
                            "Skipped %d %s Linux (this is %s); see the test reports in target/ for details%n",
                            skippedCount,
                            skippedCount == 1 ? "test or class that requires" : "tests or classes that require",
                            System.getProperty("os.name"));
        }
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        if (reason.contains("Linux")) {
            skipped.incrementAndGet();
        }
    }

    /** Lasts until the JVM ends, since shutdown hooks log too. */
    private static synchronized Redirection redirect() {
        if (jvmRedirection == null) {
            try {
                Path file = Files.createDirectories(
                                Path.of("target/test-output").toAbsolutePath())
                        .resolve(ProcessHandle.current().pid() + ".log");
                // Not a channel, which an interrupted thread would close.
                PrintStream toFile = new PrintStream(new FileOutputStream(file.toFile()), true, UTF_8);
                jvmRedirection = new Redirection(file, toFile, System.out);
                System.setOut(toFile);
                System.setErr(toFile);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        return jvmRedirection;
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        Redirection output = redirection;
        if (output != null) {
            startOffsets.put(test, output.file().toFile().length());
            output.toFile().println("STARTED " + test.getUniqueId());
        }
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Redirection output = redirection;
        Long start = startOffsets.remove(test);
        if (output == null || start == null) {
            return;
        }
        output.toFile().println(result.getStatus() + " " + test.getUniqueId());
        if (test.isTest() || result.getStatus() == Status.FAILED) {
            totals.merge(result.getStatus(), 1, Integer::sum);
        }
        if (result.getStatus() == Status.FAILED) {
            result.getThrowable().ifPresent(failure -> failure.printStackTrace(output.toFile()));
            try (InputStream log = new FileInputStream(output.file().toFile())) {
                log.skipNBytes(start);
                output.console()
                        .println("Output of the failed test, from " + output.file() + ":\n"
                                + new String(log.readAllBytes(), UTF_8));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
