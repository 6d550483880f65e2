package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

@ResourceLock("StatusIT")
@Timeout(120)
@Tag("long")
class StatusIT {
    /** No server is taken for dead while these tests run, however slow the machine. */
    private static final Duration NEVER = Duration.ofMinutes(10);

    private static LocalDeployment redis;

    @TempDir
    private Path temp;

    @BeforeAll
    static void start() {
        redis = LocalRedis.sentinel().password("s3cret").downAfter(NEVER).start();
    }

    @AfterAll
    static void stop() {
        redis.close();
    }

    @Test
    void textNamesEveryServer() {
        Run run = Run.of("status", redis.uri());
        assertThat(run.code()).isZero();
        assertThat(run.err()).isEmpty();
        assertThat(run.out())
                .doesNotContain("s3cret", "\033")
                .startsWith(redis.maskedUri())
                .containsPattern("(?m)^mymaster +ADDRESS")
                .containsPattern("(?m)^primary +127.0.0.1:" + redis.primary().port() + " +up ");
        redis.servers().forEach(server -> assertThat(run.out()).contains("127.0.0.1:" + server.port()));
        assertThat(replicaLines()).hasSize(2).allMatch(StatusIT::isInStep);
    }

    @Test
    void whoeverReachesTheServersByOtherAddressesSaysSo() throws Exception {
        LocalRedis plan =
                LocalRedis.sentinel().replicas(0).sentinels(1).quorum(1).sentinelPassword("watch3r");
        try (LocalDeployment group = plan.start()) {
            String uri = "redis-sentinel://localhost:"
                    + group.sentinels().get(0).port() + "?addressTranslation=127.0.0.1=localhost#mymaster";
            try (Child child = Child.start(temp, Map.of("REDIS_SENTINEL_PASSWORD", "watch3r"), "status", uri)) {
                StringBuilder out = new StringBuilder();
                for (String line = child.line(); line != null; line = child.line()) {
                    out.append(line).append('\n');
                }
                assertThat(child.err()).isEmpty();
                assertThat(out.toString())
                        .containsPattern(
                                "(?m)^primary +localhost:" + group.primary().port() + " +up ")
                        .doesNotContain("watch3r");
            }
        }
    }

    private static List<String> replicaLines() {
        return Run.of("status", redis.uri())
                .out()
                .lines()
                .filter(line -> line.startsWith("replica "))
                .toList();
    }

    private static boolean isInStep(String line) {
        return line.contains(" up ") && line.contains(" B ");
    }

    @Test
    void colourIsThereWhenAskedFor() {
        assertThat(Run.of("status", "--color", "always", redis.uri()).out()).contains("\033[32mup\033[0m");
    }

    @Test
    void jsonHasStableKeys() {
        Run run = Run.of("status", "--json", redis.uri());
        assertThat(run.out().lines()).hasSize(1);
        JsonNode status = JsonMapper.shared().readTree(run.out());
        assertThat(status.propertyNames())
                .containsExactly(
                        "schemaVersion",
                        "observedAt",
                        "uri",
                        "kind",
                        "topologyVersion",
                        "coveredSlots",
                        "uncoveredSlots",
                        "shards",
                        "sentinels",
                        "health",
                        "findings",
                        "notes",
                        "notChecked",
                        "unkeptPromises");
        assertThat(status.get("health").asString()).isEqualTo("ok");
        assertThat(status.get("findings")).isEmpty();
        assertThat(status.get("kind").asString()).isEqualTo("sentinel");
        assertThat(status.get("coveredSlots").asInt()).isEqualTo(16384);
        assertThat(status.get("uri").asString()).isEqualTo(redis.maskedUri());
        assertThat(status.get("observedAt").asString()).matches("\\d{4}-\\d\\d-\\d\\dT[0-9:.]+Z");
        JsonNode shard = status.get("shards").get(0);
        assertThat(shard.propertyNames()).containsExactly("name", "slots", "slotCount", "epoch", "primary", "replicas");
        assertThat(shard.get("name").asString()).isEqualTo("mymaster");
        JsonNode replica = shard.get("replicas").get(0);
        assertThat(replica.propertyNames())
                .containsExactly(
                        "address",
                        "role",
                        "reachable",
                        "problem",
                        "version",
                        "runId",
                        "history",
                        "offsetBytes",
                        "link",
                        "linkDownSeconds",
                        "lagBytes",
                        "lagSeconds",
                        "hidden");
        assertThat(replica.get("history")).isEqualTo(shard.get("primary").get("history"));
        assertThat(replica.get("lagBytes").isNumber()).isTrue();
        JsonNode sentinel = status.get("sentinels").get(0);
        assertThat(sentinel.get("primary").asString())
                .isEqualTo("127.0.0.1:" + redis.primary().port());
        assertThat(sentinel.get("replicas").asInt()).isEqualTo(2);
        assertThat(sentinel.get("otherSentinels").asInt()).isEqualTo(2);
    }

    @Test
    void watchGoesOnUntilItIsStopped() throws Exception {
        try (Child watch = Child.start(temp, Map.of(), "status", "--watch", "100ms", "--json", redis.uri())) {
            for (int i = 0; i < 3; i++) {
                assertThat(JsonMapper.shared().readTree(watch.line()).get("shards"))
                        .hasSize(1);
            }
            String line = watch.line();
            while (line.contains("\"role\":null")) { // somebody has not answered yet
                line = watch.line();
            }
            assertThat(watch.end("INT")).isZero();
            assertThat(watch.err().lines())
                    .singleElement()
                    .asString()
                    .contains("visible to other users")
                    .doesNotContain("s3cret");
        }
    }

    @Test
    void watchStandsBeforeTheUriToo() throws Exception {
        try (Child watch = Child.start(temp, Map.of(), "status", "--watch", redis.uri())) {
            assertThat(watch.line()).startsWith(redis.maskedUri());
            assertThat(watch.end("TERM")).isZero();
        }
    }

    @Test
    void watchEndsWhenNobodyReadsItAnyMore() throws Exception {
        try (Child watch = Child.start(temp, Map.of(), "status", "--watch", "100ms", redis.uri())) {
            assertThat(watch.line()).startsWith(redis.maskedUri());
            assertThat(watch.endUnread()).isZero();
        }
    }

    @Test
    void whereNothingListensItCannotConnect() throws IOException {
        int port;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
        for (String uri : new String[] {"redis://:s3cret@127.0.0.1:", "redis-sentinel://:s3cret@127.0.0.1:"}) {
            Run run = Run.of("status", uri + port + (uri.contains("sentinel") ? "#mymaster" : ""));
            assertThat(run.code()).isEqualTo(4);
            assertThat(run.out()).isEmpty();
            assertThat(run.err())
                    .contains("127.0.0.1:" + port, "connection refused", "Check that the addresses")
                    .doesNotContain("s3cret", "\tat ");
        }
    }

    @Test
    void withAWrongPasswordItCannotConnect() {
        Run run = Run.of("status", redis.uri().replace("s3cret", "wr0ng"));
        assertThat(run.code()).isEqualTo(4);
        assertThat(run.err()).contains("authentication failed").doesNotContain("wr0ng", "\tat ");
    }

    @Test
    void aDeadReplicaIsShownWithItsReason() {
        var replica = redis.replicas().get(0);
        replica.kill();
        try {
            await().untilAsserted(() -> assertThat(Run.of("status", redis.uri()).out())
                    .contains("127.0.0.1:" + replica.port() + "  down", "connection refused"));
        } finally {
            replica.restart();
            await().untilAsserted(() -> assertThat(replicaLines()).allMatch(StatusIT::isInStep));
        }
    }

    @Test
    void byTheAddressOfThePrimaryItsReplicasAreShown() {
        String uri = "redis://:s3cret@127.0.0.1:" + redis.primary().port();
        for (int i = 0; i < 5; i++) { // it was a matter of who is faster
            Run run = Run.of("status", "--fail-on", "warn", uri);
            assertThat(run.out().lines().filter(line -> line.startsWith("replica ")))
                    .hasSize(2)
                    .allMatch(StatusIT::isInStep);
            assertThat(run.code()).isZero();
        }
    }

    @Test
    void whereNoPrimaryAnswersTheOthersAreShown() {
        LocalRedis plan =
                LocalRedis.sentinel().replicas(1).sentinels(1).quorum(1).downAfter(NEVER);
        try (LocalDeployment group = plan.start()) {
            int primary = group.primary().port();
            int replica = group.replicas().get(0).port();
            group.primary().kill();
            String uri = group.uri().replace("#", "?timeout=2s&connectTimeout=300ms#");

            Run run = Run.of("status", uri);
            assertThat(run.code()).isEqualTo(4);
            assertThat(run.err()).contains("Cannot find a primary", "127.0.0.1:" + primary);
            assertThat(run.out())
                    .contains("ERROR: primary 127.0.0.1:" + primary, "connection refused", "Wait. ")
                    .containsPattern("(?m)^primary +127.0.0.1:" + primary + " +down")
                    .containsPattern("(?m)^replica +127.0.0.1:" + replica + " +up");

            Run monitored = Run.of("status", "--json", "--fail-on", "error", uri);
            assertThat(monitored.code()).isEqualTo(3);
            JsonNode status = JsonMapper.shared().readTree(monitored.out());
            assertThat(status.get("health").asString()).isEqualTo("error");
            JsonNode finding = status.get("findings").get(0);
            assertThat(finding.propertyNames())
                    .containsExactly("severity", "kind", "shard", "server", "text", "awaitsFailover");
            assertThat(finding.get("kind").asString()).isEqualTo("no-primary");
        }
    }

    @Test
    void sentinelsWithoutAQuorumAreAnError() {
        LocalRedis plan =
                LocalRedis.sentinel().replicas(0).sentinels(3).quorum(2).downAfter(Duration.ofSeconds(1));
        try (LocalDeployment group = plan.start()) {
            assertThat(Run.of("status", "--fail-on", "error", group.uri()).code())
                    .isZero();
            group.sentinels().get(1).kill();
            group.sentinels().get(2).kill();
            await().atMost(Duration.ofSeconds(30)).untilAsserted(() -> {
                Run run = Run.of("status", "--fail-on", "error", group.uri());
                assertThat(run.out()).contains("ERROR: the sentinels cannot authorize a failover: NOQUORUM");
                assertThat(run.code()).isEqualTo(3);
            });
            assertThat(Run.of("status", group.uri()).code()).isEqualTo(3);
        }
    }

    @Test
    void aPrimaryThatRefusesWritesSaysWhy() throws IOException {
        try (LocalDeployment single = LocalRedis.standalone().start()) {
            LocalServer server = single.primary();
            server.command("CONFIG", "SET", "maxmemory-policy", "noeviction");
            server.command("CONFIG", "SET", "maxmemory", "1000");
            assertRefuses("OOM", single);
            server.command("CONFIG", "SET", "maxmemory", "0");

            server.command("CONFIG", "SET", "min-replicas-to-write", "1");
            assertRefuses("NOREPLICAS", single);
            server.command("CONFIG", "SET", "min-replicas-to-write", "0");

            String file = String.valueOf(((List<?>) server.command("CONFIG", "GET", "dbfilename")).get(1));
            String folder = String.valueOf(((List<?>) server.command("CONFIG", "GET", "dir")).get(1));
            Files.deleteIfExists(Path.of(folder, file));
            Files.createDirectories(Path.of(folder, file, "in the way"));
            server.command("CONFIG", "SET", "save", "3600 1");
            server.command("BGSAVE");
            await().until(() ->
                    String.valueOf(server.command("INFO", "persistence")).contains("rdb_last_bgsave_status:err"));
            assertRefuses("MISCONF", single);
        }
    }

    @Tag("long")
    @Test
    void aDistantPrimaryIsCheckedToo() {
        try (LocalDeployment single = LocalRedis.standalone().links(true).start()) {
            single.primary().command("CONFIG", "SET", "min-replicas-to-write", "1");
            single.clientLink(single.primary()).slow(Duration.ofMillis(200));

            assertRefuses("NOREPLICAS", single);
        }
    }

    /** Asserts that the status reports the error that callers get. */
    private static void assertRefuses(String word, LocalDeployment single) {
        assertThatThrownBy(() -> single.primary().command("SET", "foo", "bar")).hasMessageContaining(word);
        Run run = Run.of("status", "--fail-on", "error", single.uri());
        assertThat(run.out()).contains("rejects writes. " + word);
        assertThat(run.code()).isEqualTo(3);
    }

    @Test
    void aClusterIsNotWellWithAnOpenSlotOrWithoutAShard() {
        LocalRedis plan = LocalRedis.cluster().replicas(0).nodeTimeout(Duration.ofSeconds(2));
        try (LocalDeployment cluster = plan.start()) {
            List<LocalServer> nodes = cluster.primaries();
            String first = String.valueOf(nodes.get(0).command("CLUSTER", "MYID"));
            String second = String.valueOf(nodes.get(1).command("CLUSTER", "MYID"));
            assertThat(Run.of("status", "--fail-on", "warn", cluster.uri()).code())
                    .isZero();

            nodes.get(1).command("CLUSTER", "SETSLOT", "100", "IMPORTING", first);
            nodes.get(0).command("CLUSTER", "SETSLOT", "100", "MIGRATING", second);
            assertFails(cluster, "127.0.0.1:" + nodes.get(0).port() + " has an unfinished migration of slots 100\n");
            nodes.get(1).command("CLUSTER", "SETSLOT", "100", "STABLE");
            nodes.get(0).command("CLUSTER", "SETSLOT", "100", "STABLE");

            int dead = nodes.get(2).port();
            nodes.get(2).kill();
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertFails(cluster, "ERROR: slots ", ": primary 127.0.0.1:" + dead));
            assertThat(Run.of("status", cluster.uri()).code()).isEqualTo(3);
        }
    }

    @Test
    void aNodeThatNamesAnotherOwnerOfASlotIsAnError() throws InterruptedException {
        try (LocalDeployment cluster = LocalRedis.cluster().replicas(0).start()) {
            List<LocalServer> nodes = cluster.primaries();
            String second = String.valueOf(nodes.get(1).command("CLUSTER", "MYID"));
            AtomicBoolean over = new AtomicBoolean();
            Thread liar = new Thread(() -> {
                while (!over.get()) { // since 7.0 the others soon talk a node out of it
                    nodes.get(2).command("CLUSTER", "SETSLOT", "200", "NODE", second);
                }
            });
            liar.start();
            try {
                await().atMost(Duration.ofSeconds(30))
                        .untilAsserted(() -> assertFails(
                                cluster,
                                "127.0.0.1:" + nodes.get(2).port()
                                        + " disagrees with most nodes about the owner of slots 200\n"));
            } finally {
                over.set(true);
                liar.join();
            }
        }
    }

    private static void assertFails(LocalDeployment deployment, String... texts) {
        Run run = Run.of("status", "--fail-on", "error", deployment.uri());
        assertThat(run.out()).contains(texts);
        assertThat(run.code()).isEqualTo(3);
    }

    @Test
    void aClusterShowsTheSlotsOfEachShardAndAPrimaryWithoutAny() {
        try (LocalDeployment cluster =
                LocalRedis.cluster().password("s3cret").replicas(1).start()) {
            int newcomer = cluster.addShard().port();

            JsonNode status = JsonMapper.shared()
                    .readTree(Run.of("status", "--json", cluster.uri()).out());
            assertThat(status.get("kind").asString()).isEqualTo("cluster");
            assertThat(status.get("coveredSlots").asInt()).isEqualTo(16384);
            assertThat(status.get("uncoveredSlots")).isEmpty();
            assertThat(status.get("shards")).hasSize(4);
            JsonNode first = status.get("shards").get(0);
            assertThat(first.get("slots").get(0).asString()).isEqualTo("0-5460");
            assertThat(first.get("slotCount").asInt()).isEqualTo(5461);
            assertThat(first.get("epoch").asLong()).isPositive();
            assertThat(first.get("primary").get("address").asString())
                    .isEqualTo("127.0.0.1:" + cluster.primary(0).port());
            assertThat(first.get("replicas").get(0).get("lagBytes").isNumber()).isTrue();
            JsonNode last = status.get("shards").get(3);
            assertThat(last.get("slotCount").asInt()).isZero();
            assertThat(last.get("primary").get("address").asString()).isEqualTo("127.0.0.1:" + newcomer);

            Run text = Run.of("status", cluster.uri());
            assertThat(text.code()).isZero();
            assertThat(text.err()).isEmpty();
            assertThat(text.out())
                    .doesNotContain("s3cret", "WARNING", "ERROR")
                    .startsWith(cluster.maskedUri())
                    .contains("16,384 of 16,384 slots are assigned", "  slots 0-5460 (5,461), epoch ", "  no slots, ");
            cluster.servers()
                    .forEach(server -> assertThat(text.out()).contains(" 127.0.0.1:" + server.port() + "  up "));
        }
    }
}
