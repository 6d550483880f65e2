package dev.lockstep.cli.drill;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.internal.faults.DrillClock;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.Fault;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Each fault of the drills with {@code watch} beside it. The test asks the servers itself whether keys are gone, and whether a shard
 * takes writes.
 */
@Tag("full")
@Timeout(3_600)
class WatchedFaultsIT {

    private static final Duration PATIENCE = Duration.ofSeconds(90);
    private static final long OUTAGE_NANOS = Duration.ofSeconds(5).toNanos();
    private static final int KEYS_OF_A_TAG = 1_000;

    /** One in each third of the slots. */
    private static final List<String> TAGS = List.of("{b}", "{c}", "{a}");

    @TempDir
    Path folder;

    /** All at once, since each mostly waits for a timeout. */
    @Test
    void everyOutageAndEveryLossIsTold() throws InterruptedException, ExecutionException {
        System.out.println("| Deployment | Fault | No writes for 5 s | Keys gone | Alarms in today's body |");
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            List<Callable<List<String>>> all = Stream.of(DrillSettings.Topology.values())
                    .<Callable<List<String>>>map(topology -> () -> strikeAll(topology))
                    .toList();
            List<String> unreported = new ArrayList<>();
            for (Future<List<String>> each : threads.invokeAll(all)) {
                unreported.addAll(each.get());
            }
            assertThat(unreported).isEmpty();
        } finally {
            threads.shutdownNow();
        }
    }

    private List<String> strikeAll(DrillSettings.Topology topology) throws IOException, InterruptedException {
        List<String> unreported = new ArrayList<>();
        String bin = System.getProperty("lockstep.server-bin", "");
        for (FaultKind kind : FaultKind.values()) {
            String name = topology.id() + " " + kind.id();
            if (FaultTable.of(kind).appliesTo(topology)
                    && kind != FaultKind.PAUSE_APP
                    && (!FaultTable.of(kind).has(FaultTable.Trait.ATOMIC_MIGRATION)
                            || LocalRedis.cluster().supportsAtomicMigration())
                    && name.matches(System.getProperty("lockstep.faults", ".*"))) {
                try (DrilledServers servers = DrilledServers.start(
                        topology,
                        Set.of(kind),
                        bin.isEmpty() ? null : Path.of(bin),
                        new DrillClock(),
                        new DrillListener() {})) {
                    String uri = topology == DrillSettings.Topology.ENDPOINT
                            ? servers.openEndpoints(DrillEndpoint.USUAL).get(0)
                            : servers.deployment().uri();
                    strike(servers, uri, kind, topology.id()).forEach(problem -> unreported.add(name + ": " + problem));
                }
            }
        }
        return unreported;
    }

    private Set<String> strike(DrilledServers servers, String uri, FaultKind kind, String topology)
            throws IOException, InterruptedException {
        LocalDeployment deployment = servers.deployment();
        slowFailoversDown(deployment);
        TAGS.forEach(tag -> deployment
                .primaries()
                .forEach(primary -> attempt(
                        primary,
                        "EVAL",
                        "for i = 1, " + KEYS_OF_A_TAG + " do redis.call('SET', KEYS[1] .. i, i) end",
                        "1",
                        tag)));
        long keys = (long) TAGS.size() * KEYS_OF_A_TAG;
        Set<String> problems = new LinkedHashSet<>();
        try (Onlooker watch = new Onlooker(uri, folder.resolve(topology + kind));
                Writers writers = new Writers(deployment)) {
            await().atMost(PATIENCE).until(() -> watch.knows(keys) && watch.isGreen());
            watch.bodies.clear();
            watch.chat.clear();
            Fault fault = new Fault(
                    kind,
                    Duration.ofMillis(kind == FaultKind.PAUSE_PRIMARY ? 5_800 : 7_000),
                    0,
                    Duration.ofMillis(200));
            servers.clock().start();
            FaultLoop loop = servers.newFaultLoop(
                    new Schedule(List.of(new Schedule.Step(Duration.ofSeconds(2), fault)), Duration.ZERO),
                    Set.of(3_300),
                    writers.calls::get);
            AtomicBoolean outage = new AtomicBoolean();
            servers.runFaults(loop, Duration.ZERO, () -> {
                if (writers.longestSilence() >= OUTAGE_NANOS) {
                    outage.set(true);
                    // The writers try every 200 ms, so watch may see the end of an outage before they do.
                    if (watch.isGreen() && !takesWrites(deployment)) {
                        problems.add("the page was green in an outage");
                    }
                }
            });
            assertThat(loop.failureReason()).as(topology + " " + kind).isNull();
            long left = deployment.primaries().stream()
                    .mapToLong(primary -> (Long) primary.command("DBSIZE"))
                    .sum();
            boolean gone = left < keys * 0.9;
            if (outage.get() && !hears(watch, "(?s).*(no-primary|writes-refused|cluster-down|failover|outage).*")) {
                problems.add("no alarm about the outage");
            }
            if (gone && (!hears(watch, "(?s).*data-lost.*") || watch.isGreen())) {
                problems.add("lost keys were not told");
            }
            if (!FaultTable.of(kind).has(Trait.DISRUPTS_PRIMARY)
                    && watch.bodies.stream().anyMatch(line -> line.contains("data-lost"))) {
                problems.add("a false alarm of lost data");
            }
            System.out.printf(
                    "| %s | %s | %s | %d | %s |%n",
                    topology,
                    kind.id(),
                    outage.get() ? "yes" : "no",
                    Math.max(0, keys - left),
                    watch.bodies.stream()
                            .filter(line -> !line.startsWith("[resolved"))
                            .map(line -> line.replaceFirst("(?s).*?shop: ([a-z-]+).*", "$1"))
                            .distinct()
                            .sorted()
                            .collect(Collectors.joining(", ")));
        }
        return problems;
    }

    private static boolean hears(Onlooker watch, String pattern) {
        try {
            await().atMost(PATIENCE)
                    .until(() -> Stream.of(watch.bodies, watch.chat)
                            .allMatch(heard -> heard.stream().anyMatch(line -> line.matches(pattern))));
            return true;
        } catch (ConditionTimeoutException never) {
            return false;
        }
    }

    /** The drills' servers fail over within two seconds, so no outage would last five. */
    private static void slowFailoversDown(LocalDeployment deployment) {
        deployment
                .sentinels()
                .forEach(
                        sentinel -> sentinel.command("SENTINEL", "SET", "mymaster", "down-after-milliseconds", "7000"));
        if (deployment.sentinels().isEmpty()) {
            deployment.dataNodes().forEach(node -> node.command("CONFIG", "SET", "cluster-node-timeout", "6500"));
        }
    }

    private static boolean takesWrites(LocalDeployment deployment) {
        return TAGS.stream()
                .allMatch(tag -> deployment.dataNodes().stream().anyMatch(server -> attempt(server, "SET", tag, "1")));
    }

    private static boolean attempt(LocalServer server, String... command) {
        try {
            server.command(command);
            return true;
        } catch (LocalRedisException notItsKey) {
            return false;
        }
    }

    /** Tries to write each tag's key at every server, each server on its own thread. */
    private static final class Writers implements AutoCloseable {

        final AtomicLong calls = new AtomicLong();
        private final Map<String, Long> written = new ConcurrentHashMap<>();
        private final ScheduledExecutorService threads = Executors.newScheduledThreadPool(6);

        Writers(LocalDeployment deployment) {
            TAGS.forEach(tag -> written.put(tag, System.nanoTime()));
            for (LocalServer server : deployment.dataNodes()) {
                var unused = threads.scheduleWithFixedDelay(
                        () -> TAGS.forEach(tag -> {
                            calls.addAndGet(20);
                            if (attempt(server, "SET", tag, "1")) {
                                written.put(tag, System.nanoTime());
                            }
                        }),
                        0,
                        200,
                        TimeUnit.MILLISECONDS);
            }
        }

        long longestSilence() {
            return System.nanoTime() - Collections.min(written.values());
        }

        @Override
        public void close() {
            threads.shutdownNow();
            await().atMost(PATIENCE).until(threads::isTerminated);
        }
    }

    /** A full cache: keys are written, evicted and deleted, and all that are left expire at once now and then. */
    @Test
    void ordinaryLoadRaisesNoAlarm() throws IOException, InterruptedException {
        try (LocalDeployment group = cache(LocalRedis.sentinel());
                LocalDeployment cluster = cache(LocalRedis.cluster().replicas(1));
                Onlooker ofGroup = new Onlooker(group.uri(), folder.resolve("group"));
                Onlooker ofCluster = new Onlooker(cluster.uri(), folder.resolve("cluster"))) {
            List<LocalServer> primaries = Stream.concat(group.primaries().stream(), cluster.primaries().stream())
                    .toList();
            for (int second = 0; second < 60 * Integer.getInteger("lockstep.watch.minutes", 1); second++) {
                String script = switch (second % 60) {
                    case 29 -> "for i, key in ipairs(redis.call('KEYS', '*')) do redis.call('PEXPIRE', key, 1) end";
                    case 59 -> "for i, key in ipairs(redis.call('KEYS', '*')) do redis.call('UNLINK', key) end";
                    default ->
                        "for i = 1, 50 do local key = KEYS[1] .. ARGV[1] .. ':' .. i; redis.call('SETRANGE', key, 4000, 'x');"
                                + " if i % 2 == 0 then redis.call('EXPIRE', key, i / 2) end end";
                };
                for (LocalServer primary : primaries) {
                    for (String tag : TAGS) {
                        attempt(primary, "EVAL", script, "1", tag, "" + second);
                    }
                }
                TimeUnit.SECONDS.sleep(1);
            }
            for (LocalServer primary : primaries) {
                String stats = String.valueOf(primary.command("INFO", "stats"));
                assertThat(stats).doesNotContain("\nevicted_keys:0\r", "\nexpired_keys:0\r");
                Pattern.compile("(?m)^(evicted|expired)_keys:\\d+")
                        .matcher(stats)
                        .results()
                        .forEach(count -> System.out.println(count.group()));
            }
            assertThat(ofGroup.knows(0) && ofCluster.knows(0)).isTrue();
            assertThat(Stream.of(ofGroup.bodies, ofGroup.chat, ofCluster.bodies, ofCluster.chat)
                            .flatMap(List::stream))
                    .isEmpty();
        }
    }

    private static LocalDeployment cache(LocalRedis plan) {
        return plan.config("maxmemory", "4mb")
                .config("maxmemory-policy", "allkeys-lru")
                .start();
    }
}
