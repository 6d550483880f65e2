package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Anyone can make up a session token, so only one of a history that the client knows can count as a rollback. */
class UnknownTokenIT {

    private static String tokenOfAWrite(Lockstep client) {
        Session session = client.newSession();
        session.primary().sync().set("cart", "apples");
        return session.token().toString();
    }

    @Tag("long")
    @ParameterizedTest(name = "cluster: {0}")
    @ValueSource(booleans = {false, true})
    void anUnknownHistoryIsNotCountedButFailsAReadOnRequest(boolean isCluster) {
        try (LocalDeployment redis =
                        (isCluster ? LocalRedis.cluster().shards(2).replicas(0) : LocalRedis.standalone()).start();
                Lockstep client = Lockstep.connect(redis.uri())) {
            String forged = tokenOfAWrite(client).replaceAll("[0-9a-f]{40}", "f".repeat(40));
            String relabelled = forged.replaceFirst("~[^~]+~", "~other~");
            for (String token : isCluster ? new String[] {forged, relabelled} : new String[] {forged}) {
                try (Lockstep unconnected = Lockstep.connect(redis.uri())) {
                    for (Lockstep pod : new Lockstep[] {client, unconnected}) {
                        var strict = pod.newSession(SessionToken.parse(token))
                                .session()
                                .onRollback(OnRollback.FAIL)
                                .sync();

                        assertThatThrownBy(() -> strict.get("cart")).isInstanceOf(StaleReadException.class);
                        assertThat(strict.get("cart")).isEqualTo("apples");
                        assertThat(pod.stats().rollbacks()).isZero();
                    }
                }
            }
        }
    }

    /** The new history names no parent, but the client remembers the former one. */
    @Test
    void aHistoryThatARestartHasLostIsCounted() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep client = Lockstep.connect(redis.uri())) {
            SessionToken token = SessionToken.parse(tokenOfAWrite(client));
            redis.primary().restartEmpty();
            await().atMost(Duration.ofSeconds(30))
                    .ignoreExceptions()
                    .until(() -> client.primary().sync().get("cart") == null);
            long before = client.stats().rollbacks();

            client.newSession(token).session().sync().get("cart");

            assertThat(client.stats().rollbacks()).isEqualTo(before + 1);
        }
    }
}
