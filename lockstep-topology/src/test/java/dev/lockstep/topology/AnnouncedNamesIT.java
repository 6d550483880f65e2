package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.decide.PrimaryDecision;
import dev.lockstep.topology.internal.tls.ClientKey;
import io.lettuce.core.KillArgs;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.resource.ClientResources;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Servers that announce host names beside their IP addresses. */
@Tag("long")
class AnnouncedNamesIT {

    private static final Logger LOG = LoggerFactory.getLogger(AnnouncedNamesIT.class);

    private static ClientResources resources;

    @BeforeAll
    static void start() {
        resources = Watched.resources();
    }

    @AfterAll
    static void stop() {
        Watched.shutdown(resources);
    }

    private static LocalRedis cluster(String preferred) {
        return LocalRedis.cluster()
                .config("cluster-announce-hostname", "localhost")
                .config("cluster-preferred-endpoint-type", preferred);
    }

    private static LocalDeployment start(LocalRedis plan) {
        try {
            return plan.start();
        } catch (LocalRedisException e) {
            String why = String.valueOf(e.getMessage());
            assumeFalse(why.contains("without TLS") || why.contains("cluster-announce-hostname"), why);
            throw e;
        }
    }

    private static List<Node> nodes(TopologyWatcher watcher) {
        List<Node> nodes = new ArrayList<>();
        for (Shard shard : watcher.current().shards()) {
            nodes.addAll(shard.replicas());
            if (shard.primary() != null) {
                nodes.add(shard.primary());
            }
        }
        return nodes;
    }

    private static void awaitAll(TopologyWatcher watcher, int count) {
        until(count + " nodes that answer", () -> {
            List<Node> nodes = nodes(watcher);
            return nodes.size() == count && nodes.stream().allMatch(Node::reachable);
        });
    }

    @Test
    void a_tls_cluster_whose_certificates_have_names_only_is_watched_with_full_verification(@TempDir Path dir)
            throws Exception {
        ClientKey named = new ClientKey(dir, "EC", "DNS:localhost");
        try (LocalDeployment servers = start(cluster("hostname").replicas(1).tls(true))) {
            List<LocalServer> all = servers.dataNodes();
            // The nodes trust each other by either of the authorities, whichever they have got already
            Path both = Files.writeString(
                    dir.resolve("both.crt"),
                    Files.readString(servers.caFile()) + Files.readString(named.certificate()));
            for (LocalServer server : all) {
                server.command(
                        "CONFIG",
                        "SET",
                        "tls-cert-file",
                        named.certificate().toString(),
                        "tls-key-file",
                        named.pkcs8().toString(),
                        "tls-ca-cert-file",
                        both.toString());
            }
            Deployment deployment = Deployment.parse("rediss-cluster://localhost:"
                    + all.get(0).port() + "?connectTimeout=5s&caFile=" + named.certificate());

            try (TopologyWatcher watcher = TopologyWatcher.open(deployment, resources)) {
                awaitAll(watcher, 6);
                assertThat(nodes(watcher))
                        .allMatch(node -> node.address().host().equals("localhost"));
                int port = all.get(1).port();
                assertThat(watcher.known(new NodeAddress("127.0.0.1", port)))
                        .as("named by its IP address")
                        .isEqualTo(new NodeAddress("localhost", port));
            }
        }
    }

    @Test
    void ip_addresses_are_used_if_the_cluster_prefers_them() {
        try (LocalDeployment servers = start(cluster("ip").replicas(0));
                TopologyWatcher watcher = TopologyWatcher.open(Deployment.parse(servers.uri()), resources)) {
            awaitAll(watcher, 3);
            assertThat(nodes(watcher)).allMatch(node -> node.address().host().equals("127.0.0.1"));
            int port = servers.dataNodes().get(0).port();
            assertThat(watcher.known(new NodeAddress("localhost", port))).isEqualTo(new NodeAddress("127.0.0.1", port));
        }
    }

    @Test
    void the_host_of_the_seed_is_used_if_the_cluster_tells_none() {
        try (LocalDeployment servers = start(cluster("unknown-endpoint").replicas(0))) {
            int port = servers.dataNodes().get(0).port();
            Deployment deployment = Deployment.parse("redis-cluster://localhost:" + port);
            try (TopologyWatcher watcher = TopologyWatcher.open(deployment, resources)) {
                awaitAll(watcher, 3);
                assertThat(nodes(watcher))
                        .allMatch(node -> node.address().host().equals("localhost"));
            }
        }
    }

    /** What becomes of a container that is started again: same id, same data, another IP address. */
    @Test
    void a_primary_that_has_another_ip_address_is_the_same_node() {
        try (LocalDeployment servers = start(cluster("ip").replicas(0).nodeTimeout(Duration.ofSeconds(60)));
                TopologyWatcher watcher = TopologyWatcher.open(Deployment.parse(servers.uri()), resources)) {
            awaitAll(watcher, 3);
            NodeAddress before = Objects.requireNonNull(
                            Objects.requireNonNull(watcher.current().shardOf(0)).primary())
                    .address();
            RedisClient client = RedisClient.create(resources, "redis://127.0.0.1:" + before.port());
            long movedAt;
            try {
                RedisCommands<String, String> primary = client.connect().sync();
                primary.configSet("cluster-announce-ip", "127.0.0.2");
                primary.configSet("bind", "127.0.0.2");
                movedAt = System.nanoTime();
                primary.clientKill(KillArgs.Builder.typeNormal().skipme());
            } finally {
                client.shutdown();
            }

            until("the same node elsewhere", () -> {
                Node primary =
                        Objects.requireNonNull(watcher.current().shardOf(0)).primary();
                return primary != null
                        && primary.reachable()
                        && primary.address().equals(new NodeAddress("127.0.0.2", before.port()));
            });
            assertThat(Duration.ofNanos(System.nanoTime() - movedAt))
                    .as("no failover has to be waited for")
                    .isLessThan(Duration.ofNanos(PrimaryDecision.GRACE_PERIOD_NANOS));
        }
    }

    /** The sentinels name the primary and its replicas by a host name after a while, as with announce-hostnames. */
    @Test
    void a_server_that_sentinels_name_in_two_ways_is_one_node() {
        try (Watched watched = new Watched(LocalRedis.sentinel().replicas(1))) {
            watched.awaitReplicas(1);
            LocalServer old = watched.servers.primary();
            NodeAddress before = Watched.at(old);
            watched.servers
                    .dataNodes()
                    .forEach(node -> node.command("CONFIG", "SET", "replica-announce-ip", "localhost"));
            for (LocalServer sentinel : watched.servers.sentinels()) {
                sentinel.command("SENTINEL", "CONFIG", "SET", "resolve-hostnames", "yes");
                sentinel.command("SENTINEL", "CONFIG", "SET", "announce-hostnames", "yes");
                sentinel.command("SENTINEL", "REMOVE", "mymaster");
                sentinel.command("SENTINEL", "MONITOR", "mymaster", "localhost", "" + old.port(), "2");
                sentinel.command("SENTINEL", "SET", "mymaster", "down-after-milliseconds", "1000");
            }
            until(
                    "the sentinels name it so",
                    () -> watched.watcher.sentinels().stream()
                            .allMatch(view -> view.primary() != null
                                    && view.primary().host().equals("localhost")
                                    && view.replicas() > 0
                                    && view.otherSentinels() == 2));
            watched.awaitReplicas(1);
            assertThat(watched.primaries()).containsExactly(before);

            old.kill();
            watched.awaitPrimary(primary -> primary.port() != old.port());
            NodeAddress next = Objects.requireNonNull(watched.primary());
            until(
                    "the sentinels name the new one",
                    () -> watched.watcher.sentinels().stream()
                            .allMatch(view ->
                                    view.primary() != null && view.primary().port() == next.port()));
            old.restart();
            watched.awaitReplicas(1);
            assertThat(watched.primaries()).as("one failover").containsExactly(before, next);
        }
    }

    /** As in every compose file; the sentinels report the IP address. */
    @Test
    void a_replica_that_follows_by_name_can_take_over() {
        try (Watched watched = new Watched(LocalRedis.sentinel().replicas(1))) {
            watched.awaitReplicas(1);
            LocalServer old = watched.servers.primary();
            LocalServer replica = watched.servers.replicas().get(0);
            for (LocalServer sentinel : watched.servers.sentinels()) {
                sentinel.command("SENTINEL", "CONFIG", "SET", "resolve-hostnames", "yes");
            }
            replica.command("REPLICAOF", "localhost", "" + old.port());
            watched.awaitReplicating(replica);
            until(
                    "the sentinels see it",
                    () -> watched.servers.sentinels().stream()
                            .allMatch(sentinel -> String.valueOf(sentinel.command("SENTINEL", "REPLICAS", "mymaster"))
                                    .contains("localhost")));

            Switchover done = Switchover.run(watched.watcher, null, LOG::info);

            assertThat(done.to()).isEqualTo(Watched.at(replica));
            assertThat(watched.primaries()).containsExactly(Watched.at(old), Watched.at(replica));
        }
    }
}
