package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The commands of the migration pages, against servers that refuse what the vendors' documents say that their services refuse. */
@Tag("long")
class MigrationGuideIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final Pattern COMMAND = Pattern.compile("(?m)^ *lockstep (.+)$");
    private static final List<String> PSYNC = List.of("PSYNC", "SYNC", "REPLCONF");
    private static final String AS_REPLICA = "will connect as a replica";
    private static final String NO_EVENTS = "Changed keys cannot be detected";

    /** What the page says that a service refuses, beyond its model. Where the page does not know, the test takes the harder case. */
    enum Service {
        ELASTICACHE("ElastiCache", EndpointKind.ELASTICACHE, "CLIENT TRACKING"),
        AZURE(
                "Azure Cache for Redis",
                EndpointKind.AZURE,
                "detected with keyspace events",
                "CLIENT PAUSE",
                "CLIENT TRACKING"),
        MEMORYSTORE("Memorystore", EndpointKind.PLAIN, "CLIENT TRACKING", "CLIENT PAUSE", "CONFIG"),
        REDIS_CLOUD(
                "Redis Cloud",
                EndpointKind.REDIS_CLOUD,
                "detected with keyspace events",
                "CLIENT PAUSE",
                "CLIENT TRACKING",
                "CONFIG SET"),
        /** With the replication permission. No model passes PSYNC on, so an ACL does the refusing. */
        ALIBABA("Alibaba Cloud", EndpointKind.PLAIN, AS_REPLICA, "CLIENT PAUSE"),
        ALIBABA_PROXY(
                "Alibaba Cloud",
                EndpointKind.TAIR_PROXY,
                "detected with keyspace events",
                "CLIENT PAUSE",
                "CLIENT TRACKING",
                "CONFIG"),
        TENCENT(
                "Tencent Cloud",
                EndpointKind.TENCENT,
                NO_EVENTS,
                "CLIENT PAUSE",
                "CLIENT UNPAUSE",
                "CLIENT LIST",
                "CLIENT INFO",
                "CONFIG SET",
                "ACL",
                "MEMORY"),
        OWN_CLUSTER("Your own cluster", EndpointKind.PLAIN, AS_REPLICA);

        final String heading;
        final EndpointKind model;
        final String way;
        final List<String> refused;

        Service(String heading, EndpointKind model, String way, String... refused) {
            this.heading = heading;
            this.model = model;
            this.way = way;
            this.refused = List.of(refused);
        }
    }

    @TempDir
    Path spool;

    private static List<String> commandsUnder(String heading) throws IOException {
        String page = Files.readString(Path.of("../docs/guides/migrate.md"))
                + Files.readString(Path.of("../docs/reference/migrate.md"));
        String section =
                page.split("(?m)^#+ " + Pattern.quote(heading) + "\n", -1)[1].split("(?m)^##", -1)[0];
        return COMMAND.matcher(section).results().map(found -> found.group(1)).toList();
    }

    private static LocalDeployment servers(boolean cluster) {
        return (cluster ? LocalRedis.cluster().shards(2) : LocalRedis.standalone())
                .replicas(0)
                .config("notify-keyspace-events", "KEA")
                .start();
    }

    /** The URI of the user that docs/reference/permissions.md gives the source (0) or the target (1). */
    static String asMover(LocalDeployment servers, int side) throws IOException {
        String[] user = Files.readAllLines(Path.of("../docs/reference/permissions.md")).stream()
                .filter(line -> line.startsWith("ACL SETUSER mover "))
                .toList()
                .get(side)
                .split(" ", -1);
        servers.primaries().forEach(node -> node.command(user));
        return servers.uri().replace("://", "://mover:password@");
    }

    /** With other addresses, and nothing else changed. */
    private String[] words(String command, String from, String to) {
        String[] words = command.split(" ", -1);
        for (int i = 1; i < words.length; i++) {
            words[i] = switch (words[i - 1]) {
                case "--from" -> from;
                case "--to" -> to;
                case "--spool" -> spool.toString();
                default -> words[i];
            };
        }
        return words;
    }

    @Test
    void theWalkThroughMovesASentinelGroupToACluster() throws Exception {
        List<String> steps = commandsUnder("Migrate step by step");
        assertThat(steps.subList(0, 3)).allMatch(step -> step.contains("--from 'redis-sentinel:"));
        assertThat(steps).allMatch(step -> step.contains("--to redis-cluster:"));
        try (LocalDeployment old =
                        LocalRedis.sentinel().downAfter(Duration.ofSeconds(15)).start();
                LocalDeployment fresh = servers(true)) {
            migrate(old, old.uri(), fresh, steps.get(1), AS_REPLICA, false, old.uri());
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"AZURE", "OWN_CLUSTER"})
    void theStepsMoveAnApplicationThatWrites(Service service) throws Exception {
        String ofService = commandsUnder(service.heading).get(0);
        String spoolOption = commandsUnder("Migrate step by step").get(1).replaceFirst(".* --spool", " --spool");
        boolean direct = service.way.equals(AS_REPLICA);
        try (LocalDeployment old = servers(service == Service.OWN_CLUSTER);
                LocalDeployment fresh = servers(ofService.contains("--to redis-cluster:"));
                LocalEndpoint endpoint = LocalEndpoint.like(service.model)
                        .refuse(Stream.concat(PSYNC.stream(), service.refused.stream())
                                .toArray(String[]::new))
                        .start(old.primary(0))) {
            String from = direct ? asMover(old, 0) : endpoint.uri();
            if (service == Service.ALIBABA) {
                assertThat(ofService).contains("://mover:@");
                old.primary(0).command("ACL", "SETUSER", "mover", "-client", "+client|id", "+client|setname");
            }
            if (service.way.equals(NO_EVENTS)) {
                old.primary(0).command("CONFIG", "SET", "notify-keyspace-events", "");
            }
            boolean asks = service.refused.contains("CLIENT PAUSE");
            migrate(old, from, fresh, ofService + spoolOption, service.way, asks, direct ? old.uri() : from);
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"AZURE", "OWN_CLUSTER"})
    void serviceVariants(Service service) throws Exception {
        theStepsMoveAnApplicationThatWrites(service);
    }

    /** Runs the page's steps with {@code copyCommand} as the second, and then the way back to {@code backTo}. */
    private void migrate(
            LocalDeployment old,
            String from,
            LocalDeployment fresh,
            String copyCommand,
            String way,
            boolean asks,
            String backTo)
            throws Exception {
        List<String> steps = commandsUnder("Migrate step by step");
        assertThat(steps).hasSize(4);
        String to = asMover(fresh, 1);
        // All keys have the hash tag of slot 0.
        old.primary(0)
                .command("EVAL", "for i = 1, 500 do redis.call('SET', KEYS[1] .. i, i, 'EX', 900) end", "1", "{1bz}");

        Run dryRun = Run.of(words(steps.get(0), from, to));
        assertThat(dryRun.code()).as(dryRun.toString()).isZero();
        assertThat(dryRun.out()).contains(way);

        String[] sync = words(copyCommand, from, to);
        try (Running copy = new Running(sync)) {
            copy.awaitLive();
            Run verify = Run.of(words(steps.get(2), from, to));
            assertThat(verify.code()).as(verify.toString()).isZero();
            boolean staysOpen = dryRun.out().contains("--leave-source-open");
            assertThat(staysOpen).as("behind a service's endpoint").isEqualTo(!way.equals(AS_REPLICA));
            String order = steps.get(3) + (staysOpen ? " --leave-source-open" : "");
            long written = cutOver(words(order, from, to), old.primary(0), asks);
            assertThat(copy.end()).as(copy.toString()).isZero();
            assertThat(fresh.primary(0).command("LLEN", "{1bz}jobs")).isEqualTo(written);
        }

        fresh.primary(0).command("SET", "{1bz}later", "of the application");
        Run restart = Run.of(sync);
        assertThat(restart.code()).as(restart.toString()).isOne();
        assertThat(restart.err()).contains("--overwrite-cut-over");

        old.primaries().forEach(node -> node.command("CLIENT", "UNPAUSE"));
        String wayBack = commandsUnder("Keep a way back").get(0);
        if (!way.equals(AS_REPLICA)) { // the source was left open
            Run refused = Run.of(words(wayBack, fresh.uri(), backTo));
            assertThat(refused.code()).as(refused.toString()).isOne();
            wayBack += refused.err().replaceFirst("(?s).*( --overwrite-cut-over \\S+).*", "$1");
        }
        try (Running back = new Running(words(wayBack, fresh.uri(), backTo))) {
            await().atMost(BOUND)
                    .untilAsserted(() -> assertThat(old.primary(0).command("GET", "{1bz}later"))
                            .as(back.toString())
                            .isEqualTo("of the application"));
        }
    }

    /** Returns how many writes the source has acknowledged. */
    private static long cutOver(String[] command, LocalServer written, boolean asks) throws Exception {
        AtomicLong acknowledged = new AtomicLong();
        try (Running order = new Running(command)) {
            await().atMost(BOUND).pollInterval(Duration.ofMillis(20)).until(() -> {
                try {
                    acknowledged.set((Long) written.command("RPUSH", "{1bz}jobs", "job"));
                    return order.hasSaid("Stop the writers now") || order.hasSaid("lockstep: ");
                } catch (LocalRedisException paused) {
                    return true;
                }
            });
            assertThat(order.end()).as(order.toString()).isZero();
            assertThat(order.toString()).contains("EQUAL", "Point the application to");
            assertThat(order.hasSaid("Stop the writers now")).isEqualTo(asks);
            return acknowledged.get();
        }
    }

    /** A command on a thread of its own. */
    static final class Running implements AutoCloseable {
        private final StringWriter output = new StringWriter();
        private final FutureTask<Integer> code;
        private final Thread thread;

        Running(String[] words) {
            PrintWriter both = new PrintWriter(output, true);
            code = new FutureTask<>(
                    () -> Main.commandLine().setOut(both).setErr(both).execute(words));
            thread = new Thread(code);
            thread.start();
        }

        boolean hasSaid(String words) {
            return toString().contains(words);
        }

        void awaitLive() {
            await().atMost(BOUND).untilAsserted(() -> assertThat(toString()).contains(": live"));
        }

        int end() throws Exception {
            return code.get(BOUND.toSeconds(), TimeUnit.SECONDS);
        }

        @Override
        public String toString() {
            return output.toString();
        }

        @Override
        public void close() {
            thread.interrupt();
            await().atMost(BOUND).until(code::isDone);
        }
    }
}
