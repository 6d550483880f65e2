package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.source.Received;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** What a real server tells on a feed, and how a feed ends. */
class ChangeFeedIT {

    private final List<String> news = new CopyOnWriteArrayList<>();
    private final ChangeFeed.Listener listener = new ChangeFeed.Listener() {
        @Override
        public void onKeyChanged(byte[] key) {
            news.add(new String(key, StandardCharsets.UTF_8));
        }

        @Override
        public void onFlush() {
            news.add("everything");
        }

        @Override
        public void onDisconnected(String why) {
            news.add("broken");
        }
    };

    @Test
    void trackingTellsEachChangeBeforeTheFenceAndItsEndOnce() throws Exception {
        try (LocalDeployment servers =
                        LocalRedis.standalone().password("secret").start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(Deployment.parse(servers.uri()), threads, "feed")) {
            LocalServer server = servers.primary();

            ChangeFeed closed = ChangeFeed.tracking(access, Received.at(server), listener);
            closed.close();
            assertThatThrownBy(() -> closed.fence().join()).hasMessageContaining("no response from");

            ChangeFeed feed = ChangeFeed.tracking(access, Received.at(server), listener);
            server.command("SET", "a", "1");
            server.command("FLUSHALL");
            server.command("RPUSH", "b", "1");
            feed.fence().join();
            assertThat(news).containsExactly("a", "everything", "b");

            server.command("ACL", "SETUSER", "default", "-client");
            assertThatThrownBy(() -> ChangeFeed.tracking(access, Received.at(server), listener))
                    .isInstanceOf(OperatorNeededException.class)
                    .hasMessageContaining("NOPERM");

            server.kill();
            assertThatThrownBy(() -> feed.fence().join()).hasMessageContaining("no response from");
            Received.until("the break", () -> news.contains("broken"));
            assertThat(news).containsExactly("a", "everything", "b", "broken");
        }
    }
}
