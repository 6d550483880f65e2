package dev.lockstep.drill.internal.network;

import static dev.lockstep.drill.internal.network.NetworkDrill.require;
import static dev.lockstep.drill.internal.network.NetworkDrill.say;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.lockstep.drill.internal.network.ShardWriter.Applied;
import dev.lockstep.drill.internal.network.Site.Value;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/**
 * Drills {@code cut-over --source-lost}. The source loses power under load while its copy lags, and the command promotes the target. Then
 * the source returns, and no sync may touch what the application has written to the target.
 */
final class PromotionDrill {
    private static final String MARK = "lockstep:ck:{1bz}:ended";
    private static final Set<String> KEPT_KEYS =
            Set.of(MARK, "lockstep:ck:{1bz}:promotion", "lockstep:ck:{1bz}:doubts");
    private static final Pattern PHASE = Pattern.compile("(?m)(\\S+): (full copy|catching up|live)$");
    private static final long GRACE_MILLIS = 1L << 50;

    /* Writes per second of all shards. The surge leaves a spool that takes sync 20 to 30 s, so the command finds it at work. */
    private static final int SYNC_RATE = 3_000;
    private static final int CALM_RATE = 300;
    private static final int SURGE_RATE = 12_000;

    private static final long MIN_LAG_MILLIS = 3_000;

    /** How far the spool may be behind the source, and the command's report behind the target. Less than the lag. */
    private static final long TOLERANCE_MILLIS = 2_000;

    private static final long REPLICA_DELAY_MILLIS = 1_500;
    private static final int EXIT_LIMIT_SECONDS = 90;

    private enum SyncState {
        ALIVE,
        DEAD,
        FROZEN
    }

    /** A lockstep command. Its output is what its host has logged since it started. */
    private record Run(Host host, int outputOffset, Process process) {
        static Run start(Host host, Path jar, String arguments) {
            return new Run(host, host.output().length(), host.startLockstep(jar, arguments));
        }

        String output() {
            return host.output().substring(outputOffset);
        }

        /** Waits until this is the latest phase that sync has logged for each shard. */
        void awaitPhase(String phase, int shards) throws InterruptedException {
            Network.WAITER.await(
                    () -> {
                        Map<String, String> phases = new HashMap<>();
                        PHASE.matcher(output()).results().forEach(line -> phases.put(line.group(1), line.group(2)));
                        return Collections.frequency(phases.values(), phase) == shards;
                    },
                    Duration.ofSeconds(30),
                    "each shard of " + host + " is " + phase);
        }

        void signal(String name) {
            Network.run("kill -" + name + " " + process.pid());
        }

        /** A service stays up when it stops copying. This ends it. */
        void expectStop(String what) throws InterruptedException {
            Network.WAITER.await(
                    () -> output().contains("stays up and not ready"),
                    Duration.ofSeconds(EXIT_LIMIT_SECONDS),
                    what + " stops copying");
            require(process.isAlive(), what + " has exited; see the log of " + host);
            signal("TERM");
            require(process.waitFor(EXIT_LIMIT_SECONDS, SECONDS), what + " still runs; see the log of " + host);
        }
    }

    private final Network network;
    private final Path jar;
    private final Site source;
    private final Site target;
    private final Host operator;

    private PromotionDrill(Network network, Path jar, boolean isCluster) throws InterruptedException {
        this.network = network;
        this.jar = jar;
        // The clusters split their slots differently, so that a source shard's writes go to several servers.
        source =
                isCluster ? Site.cluster(network, "source", List.of(0, 5461, 10923)) : Site.sentinel(network, "source");
        target =
                isCluster ? Site.cluster(network, "target", List.of(0, 3000, 13000)) : Site.sentinel(network, "target");
        operator = network.addHost("operator");
        source.persist();
    }

    /** @param arguments the jar, the folder for logs, {@code sentinel} or {@code cluster}, and sync's states */
    public static void main(String... arguments) {
        int exitCode = 1;
        try {
            List<SyncState> states = Stream.of(arguments)
                    .skip(3)
                    .map(name -> SyncState.valueOf(name.toUpperCase(Locale.ROOT)))
                    .toList();
            PromotionDrill drill = new PromotionDrill(
                    new Network(false, Path.of(arguments[1])), Path.of(arguments[0]), arguments[2].equals("cluster"));
            for (SyncState state : states.isEmpty() ? List.of(SyncState.values()) : states) {
                drill.run(state);
            }
            say("VALID");
            exitCode = 0;
        } catch (AssertionError e) {
            say("INVALID: " + e.getMessage());
        } catch (Throwable e) {
            e.printStackTrace();
        }
        Runtime.getRuntime().halt(exitCode);
    }

    private void run(SyncState state) throws InterruptedException {
        String name = state.name().toLowerCase(Locale.ROOT);
        say("sync is " + name);
        Stream.of(source, target)
                .forEach(site ->
                        site.primaries().forEach(primary -> primary.redis().flushall()));
        int shards = source.primaries().size();
        List<ShardWriter> writers = IntStream.range(0, shards)
                .mapToObj(shard -> new ShardWriter(source, shard, CALM_RATE / shards))
                .toList();
        Host syncHost = network.addHost("sync-" + name);
        Run sync = startSync(syncHost);
        sync.awaitPhase("live", shards);
        writers.forEach(writer -> writer.setRate(SURGE_RATE / shards));
        sync.awaitPhase("catching up", shards);
        SECONDS.sleep(5); // enough also for the shard that gets most of the rate

        long lossMillis = System.currentTimeMillis();
        network.cut(
                source.hosts(),
                Stream.concat(target.hosts().stream(), Stream.of(syncHost, operator))
                        .toList());
        if (state != SyncState.ALIVE) {
            sync.signal(state == SyncState.DEAD ? "KILL" : "STOP");
        }
        MILLISECONDS.sleep(200); // so that some acknowledged writes are lost, which the command must not claim
        require(writers.stream().allMatch(ShardWriter::isRunning), "a writer has failed before the power loss");
        source.servers().forEach(Server::powerOff);
        network.heal();
        requireLag(writers, lossMillis);

        Map<?, ?> result = promote();
        checkTarget(writers, state, result, lossMillis);
        if (state == SyncState.ALIVE) {
            sync.expectStop("the living sync");
        }

        writeAsApplication(writers);
        Map<String, Value> keys = target.read();
        long writes = target.countWrites();
        source.reboot();
        Map<String, Value> returned = source.read();
        for (ShardWriter writer : writers) {
            require(
                    writer.findApplied(returned).firstMissing() >= writer.acknowledged(),
                    "the source has returned without its data");
        }
        if (state == SyncState.FROZEN) {
            sync.signal("CONT");
            sync.expectStop("the woken sync");
            requireUntouched("the woken sync", keys, writes);
        }
        String what = "the restarted sync";
        Run restarted = startSync(syncHost);
        restarted.expectStop(what);
        require(restarted.output().contains("--overwrite-cut-over"), what + " says: " + restarted.output());
        requireUntouched(what, keys, writes);
    }

    private Run startSync(Host host) {
        return Run.start(
                host, jar, "sync --log --rate " + SYNC_RATE + " --from " + source.uri() + " --to " + target.uri());
    }

    /** Without a backlog and expiry grace, the command would have nothing to do. */
    private void requireLag(List<ShardWriter> writers, long lossMillis) {
        Map<String, Value> keys = target.read();
        for (ShardWriter writer : writers) {
            Map<String, Value> own = writer.ownKeys(keys);
            long withGrace = countGrace(own);
            own.replaceAll((key, value) -> new Value(value.text(), value.expireAtMillis() % GRACE_MILLIS));
            int last = writer.findApplied(own).last();
            long lagMillis = lossMillis - writer.acknowledgedMillis(last + 1);
            say("  slots %s at the power loss: %d of %d writes, %d ms behind, %d keys with grace"
                    .formatted(writer.slots, last + 1, writer.acknowledged(), lagMillis, withGrace));
            require(lagMillis >= MIN_LAG_MILLIS && withGrace > 0, "the copy does not lag enough to test anything");
        }
    }

    private static long countGrace(Map<String, Value> keys) {
        return keys.values().stream()
                .filter(value -> value.expireAtMillis() >= GRACE_MILLIS)
                .count();
    }

    /** The target's replicas apply their streams only now and then, so they lack the mark unless the command waits for them. */
    private Map<?, ?> promote() throws InterruptedException {
        long startNanos = System.nanoTime();
        Run command = Run.start(operator, jar, "cut-over --source-lost --json --to " + target.uri());
        do {
            resumeReplicas();
            target.replicas().forEach(replica -> client(replica, "PAUSE", "60000", "WRITE"));
            require(
                    System.nanoTime() - startNanos < SECONDS.toNanos(EXIT_LIMIT_SECONDS),
                    "the command still runs: " + command.output());
        } while (!command.process().waitFor(REPLICA_DELAY_MILLIS, MILLISECONDS));
        require(command.process().exitValue() == 0, "the command has failed: " + command.output());
        // The mark is in slot 0. KEYS, because a cluster's replica redirects the commands that name a key.
        for (Server replica : target.isCluster() ? target.replicas().subList(0, 1) : target.replicas()) {
            require(
                    !replica.redis().keys(MARK).isEmpty(),
                    "the command has returned before " + replica.host + " had the mark");
        }
        resumeReplicas();
        say("  the command took %.1f s".formatted((System.nanoTime() - startNanos) / 1e9));
        String json = command.output()
                .lines()
                .filter(line -> line.startsWith("{"))
                .findFirst()
                .orElseThrow();
        Map<?, ?> result = (Map<?, ?>) new Load(LoadSettings.builder().build()).loadFromString(json);
        require(Boolean.TRUE.equals(result.get("promoted")), "the command has not promoted the target: " + json);
        return result;
    }

    private void resumeReplicas() throws InterruptedException {
        target.replicas().forEach(replica -> client(replica, "UNPAUSE"));
        MILLISECONDS.sleep(20);
    }

    private static void client(Server server, String... arguments) {
        server.redis()
                .dispatch(
                        CommandType.CLIENT,
                        new StatusOutput<>(StringCodec.UTF8),
                        new CommandArgs<>(StringCodec.UTF8).addValues(arguments));
    }

    private void checkTarget(List<ShardWriter> writers, SyncState state, Map<?, ?> result, long lossMillis) {
        Map<String, Value> keys = target.read();
        require(countGrace(keys) == 0, countGrace(keys) + " keys still have expiry grace");
        Set<String> others = new TreeSet<>(keys.keySet());
        others.removeAll(KEPT_KEYS);
        for (ShardWriter writer : writers) {
            others.removeAll(writer.ownKeys(keys).keySet());
            Applied applied = writer.findApplied(keys);
            long missingMillis = writer.acknowledgedMillis(applied.firstMissing());
            long syncedMillis = syncedUntil(result, writer.slots).toEpochMilli();
            say("  slots %s: %s; the first missing write is at %+d ms of the power loss, and syncedUntil at %+d ms"
                    .formatted(writer.slots, applied, missingMillis - lossMillis, syncedMillis - lossMillis));
            // In a cluster each slot commits by itself, so a sync that stops abruptly leaves them at different offsets.
            require(
                    applied.isPrefix() || (target.isCluster() && state != SyncState.ALIVE),
                    "the target has no prefix of the shard's writes");
            require(missingMillis >= syncedMillis, "the target lacks a write from before syncedUntil");
            require(missingMillis - syncedMillis <= TOLERANCE_MILLIS, "syncedUntil is far older than the target");
            require(
                    state != SyncState.ALIVE || lossMillis - missingMillis <= TOLERANCE_MILLIS,
                    "the living sync has not applied its spool");
        }
        require(
                others.isEmpty(),
                "the target has other keys: " + others.stream().limit(10).toList());
    }

    private static Instant syncedUntil(Map<?, ?> result, String slots) {
        for (Object element : (List<?>) Objects.requireNonNull(result.get("shards"))) {
            Map<?, ?> shard = (Map<?, ?>) element;
            if (slots.equals(shard.get("slots"))
                    && Boolean.TRUE.equals(shard.get("complete"))
                    && shard.get("syncedUntil") instanceof String time) {
                return Instant.parse(time);
            }
        }
        throw new AssertionError("the command gives no time for the slots " + slots + ": " + result);
    }

    /** Changes every slot in ways that both the rest of a spool and a new full copy would undo. */
    private void writeAsApplication(List<ShardWriter> writers) {
        for (ShardWriter writer : writers) {
            for (String tag : writer.tags) {
                RedisCommands<String, String> redis = target.primaryOf(tag).redis();
                redis.set(tag + "counter", "-1000");
                redis.set(tag + "new", "application");
                require(redis.del(tag + "list") == 1, "the target lacks " + tag + "list");
            }
        }
    }

    private void requireUntouched(String what, Map<String, Value> expected, long writes) {
        Map<String, Value> actual = target.read();
        Map<String, Value> all = new HashMap<>(actual);
        all.putAll(expected);
        List<String> changed = all.keySet().stream()
                .filter(key -> !Objects.equals(expected.get(key), actual.get(key)))
                .limit(10)
                .toList();
        require(changed.isEmpty(), what + " has changed keys of the target, such as " + changed);
        require(target.countWrites() == writes, what + " has written to the target");
        say("  " + what + " has exited, and left the target's " + actual.size() + " keys alone");
    }
}
