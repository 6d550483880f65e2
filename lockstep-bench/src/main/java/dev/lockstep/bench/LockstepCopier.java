package dev.lockstep.bench;

import dev.lockstep.sync.Sync;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * A process that copies one server to another with Lockstep, and ends when they are in sync. Arguments: the two ports.
 *
 * <p>With {@link #FOLLOW} as a third argument, it prints {@link #LIVE} instead, and keeps them equal until its input ends.
 */
final class LockstepCopier {

    static final String FOLLOW = "follow";
    static final String LIVE = "LIVE";

    private LockstepCopier() {}

    /** Copies, and then prints the time and memory that the process used. */
    public static void main(String... arguments) throws IOException, InterruptedException {
        boolean follow = List.of(arguments).contains(FOLLOW);
        long began = System.currentTimeMillis();
        Path spool = Files.createTempDirectory("lockstep-bench");
        Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(spool)));
        try (Sync sync = Sync.from(deployment(arguments[0]))
                .to(deployment(arguments[1]))
                .spool(spool)
                .start()) {
            if (!sync.awaitInStep(Duration.ofMinutes(follow ? 2 : 10))) {
                throw new IllegalStateException("Not in step: " + sync.progress());
            }
            if (follow) {
                System.out.println(LIVE);
                System.in.readAllBytes();
            }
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
