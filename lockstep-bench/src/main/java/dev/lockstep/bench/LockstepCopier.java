package dev.lockstep.bench;

import dev.lockstep.sync.Sync;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.stream.Stream;

/** A process that copies one server to another with Lockstep, and ends when they are in sync. Arguments: the two ports. */
final class LockstepCopier {

    private static final Duration BOUND = Duration.ofMinutes(10);

    private LockstepCopier() {}

    public static void main(String... ports) throws IOException, InterruptedException {
        run(BOUND, () -> {}, ports);
    }

    /** Runs once the two servers are in sync. */
    interface Then {
        void run() throws IOException;
    }

    /** Copies, and then prints the time and memory that the process used. */
    static void run(Duration bound, Then then, String... ports) throws IOException, InterruptedException {
        long began = System.currentTimeMillis();
        Path spool = Files.createTempDirectory("lockstep-bench");
        Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(spool)));
        try (Sync sync = Sync.from(deployment(ports[0]))
                .to(deployment(ports[1]))
                .spool(spool)
                .start()) {
            if (!sync.awaitInStep(bound)) {
                throw new IllegalStateException("Not in step: " + sync.progress());
            }
            then.run();
            System.out.println(ProcessUsage.since(began));
        }
    }

    /** A JVM that has just started on a busy machine may need seconds for its first connection. */
    static Deployment deployment(String port) {
        return Deployment.parse("redis://127.0.0.1:" + port).toBuilder()
                .connectTimeout(Duration.ofSeconds(10))
                .timeout(Duration.ofSeconds(30))
                .build();
    }

    static void remove(Path folder) {
        try (Stream<Path> all = Files.walk(folder)) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(path);
            }
        } catch (IOException e) {
            System.err.println(folder + " is left: " + e);
        }
    }
}
