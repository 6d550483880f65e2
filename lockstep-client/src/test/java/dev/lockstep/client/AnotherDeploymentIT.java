package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.internal.CutOverMarks;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The address of a running client leads to servers that it does not know. */
@Tag("long")
@Timeout(240)
class AnotherDeploymentIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    /** Two deployments of one kind, and an address that leads to the first. */
    private static final class Move implements AutoCloseable {
        final String kind;
        final LocalDeployment ours;
        final LocalEndpoint address;
        final Lockstep cache;
        LocalDeployment theirs;

        Move(String kind) {
            this.kind = kind;
            ours = start();
            address = LocalEndpoint.to(seedOf(ours));
            cache = Lockstep.connect(kind + "://" + address + (kind.endsWith("sentinel") ? "#mymaster" : ""));
            cache.primary().sync().set("b", "ours");
        }

        LocalDeployment start() {
            return switch (kind) {
                case "redis" -> LocalRedis.standalone().start();
                case "redis-sentinel" -> LocalRedis.sentinel().replicas(1).start();
                default -> LocalRedis.cluster().replicas(0).start();
            };
        }

        LocalServer seedOf(LocalDeployment deployment) {
            return kind.endsWith("sentinel") ? deployment.sentinels().get(0) : owner(deployment, 0);
        }

        LocalServer owner(LocalDeployment deployment, int slot) {
            return kind.endsWith("cluster") ? deployment.primary(slot) : deployment.primary();
        }

        LocalServer ownerOfTheirKey() {
            return owner(theirs, 3300);
        }

        /** Returns once the other deployment has had its data for clearly longer than a replacement could. */
        void startStranger() {
            theirs = start();
            ownerOfTheirKey().command("SET", "b", "theirs");
            long seconds = kind.equals("redis") ? 35 : 7;
            // An idle client would poll seldom, and so know less exactly when its servers last answered.
            await().atMost(BOUND)
                    .until(() ->
                            read() != null && (Long) ownerOfTheirKey().command("OBJECT", "IDLETIME", "b") > seconds);
        }

        void endOurs() {
            ours.servers().forEach(LocalServer::kill);
        }

        String read() {
            return cache.primary().within(BOUND).sync().get("b");
        }

        @Override
        public void close() {
            cache.close();
            address.close();
            ours.close();
            if (theirs != null) {
                theirs.close();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"redis", "redis-sentinel", "redis-cluster"})
    void oneWithDataIsFollowedOnlyAfterACutOverFromOurs(String kind) {
        try (Move move = new Move(kind)) {
            move.startStranger();
            LocalServer marks = move.owner(move.theirs, 0);
            marks.command("HSET", CutOverMarks.KEY, "other", "2026-01-01T00:00:00Z  redis://elsewhere:6379 replid=abc");
            String replicationId =
                    move.cache.topology().shards().get(0).primary().position().replicationId();
            move.address.moveTo(move.seedOf(move.theirs));
            move.endOurs();

            await().atMost(BOUND)
                    .untilAsserted(() -> assertThat(move.cache.problem()).contains("another deployment"));
            assertThatThrownBy(() -> move.cache
                            .primary()
                            .within(Duration.ofSeconds(3))
                            .sync()
                            .set("b", "ours"))
                    .isInstanceOf(NoPrimaryException.class)
                    .hasMessageContainingAll("another deployment", "restart this process");

            marks.command(
                    "HSET", CutOverMarks.KEY, "all", "2026-01-01T00:00:00Z  redis://old:6379 replid=" + replicationId);
            assertThat(move.read()).isEqualTo("theirs");
        }
    }

    @Test
    void aMarkWithoutReplicationIdsNamesOursByItsAddress() {
        try (Move move = new Move("redis-sentinel")) {
            move.startStranger();
            move.theirs.primary().command("HSET", CutOverMarks.KEY, "all", "2026-01-01T00:00:00Z  " + move.ours.uri());
            move.address.moveTo(move.seedOf(move.theirs));
            move.endOurs();

            assertThat(move.read()).isEqualTo("theirs");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"redis", "redis-sentinel", "redis-cluster"})
    void oneThatHasStartedSinceIsFollowedWithItsData(String kind) {
        try (Move move = new Move(kind)) {
            move.endOurs();
            move.theirs = move.start();
            move.ownerOfTheirKey().command("SET", "b", "restored");
            move.address.moveTo(move.seedOf(move.theirs));

            assertThat(move.read()).isEqualTo("restored");
        }
    }

    @Test
    void oneThatWasEmptyIsFollowedAlthoughAnotherClientWasFirst() {
        try (Move move = new Move("redis-sentinel")) {
            move.startStranger();
            move.theirs.primary().command("FLUSHALL");
            move.endOurs();
            move.theirs.primary().command("SET", "b", "of another client");
            move.address.moveTo(move.seedOf(move.theirs));

            assertThat(move.read()).isEqualTo("of another client");
        }
    }

    @Test
    void aFormerPrimaryIsNotUsedWhileItsSuccessorAnswersAtItsOwnAddress() {
        try (Service service = new Service(1)) {
            LocalEndpoint endpoint = service.endpoint(EndpointKind.PLAIN, service.first);
            Lockstep cache = afterFailover(service, endpoint);
            // The client keeps polling a node for some seconds after it was last listed.
            await().atMost(BOUND).during(Duration.ofSeconds(12)).until(() -> cache.problem() == null);

            endpoint.moveTo(service.first);
            endpoint.cutConnections();

            assertThat(cache.primary().within(BOUND).sync().get("key")).isEqualTo("new");
        }
    }

    @Test
    void aFormerPrimaryIsNotUsedWhileItsSuccessorAnswersOnAnOpenConnection() {
        try (Service service = new Service(1)) {
            LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
            Lockstep cache = afterFailover(service, endpoint);
            long link = cache.primary().sync().clientId();

            endpoint.moveTo(service.first);
            service.replicas.get(0).command("CLIENT", "KILL", "ID", String.valueOf(link));

            assertThatThrownBy(() -> cache.primary()
                            .within(Duration.ofSeconds(14))
                            .sync()
                            .get("key"))
                    .hasMessageContaining("reach a former primary");
            service.replicas.get(0).kill();
            assertThat(cache.primary().within(BOUND).sync().get("key")).isEqualTo("old");
        }
    }

    private static Lockstep afterFailover(Service service, LocalEndpoint endpoint) {
        Lockstep cache = service.connect(endpoint);
        cache.primary().sync().set("key", "old");
        await().atMost(BOUND)
                .until(() ->
                        cache.topology().shards().get(0).replicas().stream().anyMatch(Node::wasProbed));
        endpoint.moveTo(service.promote());
        endpoint.cutConnections();
        cache.primary().sync().set("key", "new");
        return cache;
    }
}
