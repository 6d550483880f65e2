package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.DrillListener;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Runs one drill of any kind. It lets a scenario start its servers, runs the workload while the faults are injected, and then asks the
 * checkers for the result. At the end it closes all that the scenario has started, in reverse order. Not thread-safe.
 */
public final class DrillRunner {

    public interface Scenario<R> {
        /** Starts the servers and connects the workload. It gives all that must be closed to the runner. */
        Parts<R> setUp(DrillRunner runner) throws InterruptedException;
    }

    /** What a scenario has set up. */
    public record Parts<R>(Workload workload, Faults faults, Checkers<R> checkers) {}

    /** The calls of the system under test. */
    public interface Workload {
        /** Begins the calls, just after the clock was set to zero. */
        void start() throws InterruptedException;

        /** Ends the part of the drill that its timeline shows. */
        void stop() throws InterruptedException;

        /** Waits for work that can only finish once all faults are healed. */
        default void drain() throws InterruptedException {}
    }

    public interface Faults {
        /** Returns when all faults are over, or one could not be injected. */
        void inject() throws InterruptedException;

        /** Heals the faults that are left, and waits for the servers to recover. */
        default void heal() throws InterruptedException {}
    }

    /** The checks that decide the verdict. */
    public interface Checkers<R> {
        /** @param endNanos when the workload had stopped */
        R check(long endNanos) throws InterruptedException;
    }

    /** Something that the runner closes. */
    public interface Resource extends AutoCloseable {
        @Override
        void close();
    }

    private final DrillListener listener;
    private final DrillClock clock = new DrillClock();
    private final Deque<Resource> resources = new ArrayDeque<>();

    private DrillRunner(DrillListener listener) {
        this.listener = listener;
    }

    /** Runs the drill, and leaves nothing behind, even if it throws. */
    public static <R> R run(Scenario<R> scenario, DrillListener listener) throws InterruptedException {
        return new DrillRunner(listener).run(scenario);
    }

    private <R> R run(Scenario<R> scenario) throws InterruptedException {
        try (Resource _ = this::closeResources) {
            Parts<R> parts = scenario.setUp(this);
            clock.start();
            parts.workload().start();
            parts.faults().inject();
            parts.workload().stop();
            long endNanos = clock.nowNanos();
            parts.faults().heal();
            parts.workload().drain();
            return parts.checkers().check(endNanos);
        }
    }

    public DrillListener listener() {
        return listener;
    }

    public DrillClock clock() {
        return clock;
    }

    /** Closes the resource at the end of the drill. */
    public <T extends Resource> T own(T resource) {
        resources.push(resource);
        return resource;
    }

    /** Starts slow servers beside the others. The supplier waits for them. They are closed even if nobody has asked for them. */
    public <T extends Resource> Supplier<T> startInBackground(Supplier<T> start) {
        CompletableFuture<T> startup = CompletableFuture.supplyAsync(start);
        resources.push(() ->
                startup.thenAccept(Resource::close).exceptionally(_ -> null).join());
        return () -> Waiter.join(startup);
    }

    /** Creates a folder that is deleted at the end of the drill. */
    public Path temporaryFolder() {
        try {
            Path folder = Files.createTempDirectory("lockstep-drill-");
            resources.push(() -> deleteRecursively(folder));
            return folder;
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot create a temporary directory for the drill: " + e, e);
        }
    }

    private static void deleteRecursively(Path folder) {
        try (Stream<Path> paths = Files.walk(folder)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot delete the directory " + folder + ": " + e, e);
        }
    }

    /** A failure of one resource does not keep the others open. */
    private void closeResources() {
        if (!resources.isEmpty()) {
            try (Resource _ = this::closeResources) {
                resources.pop().close();
            }
        }
    }
}
