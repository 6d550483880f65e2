package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/** How tests begin a copy, and wait until it is in step. */
final class Copies {

    /** For URIs: the first connection of a JVM may take its time where others compile or test. */
    static final String SLOW = "?connectTimeout=5000ms&socketTimeout=5000ms";

    private Copies() {}

    static SyncSettings between(LocalDeployment source, LocalDeployment target, Path spool) {
        return Sync.from(Deployment.parse(source.uri()))
                .to(Deployment.parse(target.uri()))
                .spool(spool);
    }

    /** As {@link #between}, {@link #SLOW}. */
    static SyncSettings slow(LocalDeployment source, LocalDeployment target, Path spool) {
        return Sync.from(Deployment.parse(slow(source.uri())))
                .to(Deployment.parse(slow(target.uri())))
                .spool(spool);
    }

    static String slow(String uri) {
        return uri.contains("#") ? uri.replace("#", SLOW + "#") : uri + SLOW;
    }

    /** A copy that has been in step once. */
    static Sync inStep(SyncSettings settings, Duration bound) throws InterruptedException {
        Sync sync = settings.start();
        try {
            awaitInStep(sync, bound);
            return sync;
        } catch (Throwable e) {
            sync.close(); // it would disturb the tests after this one
            throw e;
        }
    }

    static void awaitInStep(Sync sync, Duration bound) throws InterruptedException {
        assertThat(sync.awaitInStep(bound)).as(sync.progress().toString()).isTrue();
    }

    /** Waits until some shard is hindered by something that has these words. */
    static SyncProgress.Lane awaitTrouble(Sync sync, Duration bound, String words) {
        Predicate<SyncProgress.Lane> hasWords = lane -> lane.problem().contains(words);
        return Awaitility.await()
                .atMost(bound)
                .pollInterval(Duration.ofMillis(10)) // the next attempt may end the trouble after 100 ms
                .until(() -> sync.progress().lanes(), lanes -> lanes.stream().anyMatch(hasWords))
                .stream()
                .filter(hasWords)
                .findAny()
                .orElseThrow();
    }

    /** Sets so many keys, each to a value of so many bytes. */
    static void fill(LocalDeployment deployment, String prefix, int keys, int bytes) {
        try (Writer writer = new Writer(deployment)) {
            for (int i = 0; i < keys; i++) {
                writer.send("SET", prefix + i, "x".repeat(bytes));
            }
        }
    }

    /** Waits until a later write, to this key, is in the spool. Killing the source loses what it has not sent yet. */
    static void awaitSpooled(LocalServer primary, String key, Path spool) {
        Awaitility.await().atMost(Duration.ofSeconds(60)).until(() -> {
            primary.command("SET", key, "1");
            try (Stream<Path> files = Files.walk(spool)) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    if (Files.readString(file, StandardCharsets.ISO_8859_1).contains(key)) {
                        return true;
                    }
                }
                return false;
            } catch (NoSuchFileException | UncheckedIOException e) {
                return false; // a file was replaced meanwhile
            }
        });
    }

    /** How many keys begin so. */
    static int count(LocalDeployment deployment, String prefix) {
        return deployment.primaries().stream()
                .mapToInt(server -> ((List<?>) server.command("KEYS", prefix + "*")).size())
                .sum();
    }

    /** How often each of these has been asked for a full copy, such as {@code sync_full:1}. */
    static String fullCopies(List<LocalServer> servers) {
        return servers.stream()
                .map(server -> String.valueOf(server.command("INFO", "stats"))
                        .lines()
                        .filter(line -> line.startsWith("sync_full:"))
                        .findFirst()
                        .orElseThrow())
                .collect(Collectors.joining());
    }

    /** Makes a stopped copy look as if it had been killed, so that the test's writes to the target pass for its own. */
    static void simulateKill(LocalDeployment target) {
        target.primary().command("HDEL", MetadataKeys.UNNAMED.checkpointKey(0), "STOP_CALLS", "STOP_KEYS");
    }
}
