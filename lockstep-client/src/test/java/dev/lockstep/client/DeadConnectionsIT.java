package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.Link;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.KeyValue;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.protocol.CommandHandler;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import io.netty.channel.socket.nio.NioChannelOption;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import jdk.net.ExtendedSocketOptions;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Connections that are lost, or whose path is gone. A held connection stands for one whose data the kernel retransmits in vain. */
@Tag("long")
class DeadConnectionsIT {

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().links(true).start();

    private final LocalServer server = redis.primary();

    private Lockstep connect() {
        return Lockstep.connect(redis.uri() + "?keepAliveTimeout=2s&timeout=1h");
    }

    private static RedisAsyncCommands<String, String> commands(Lockstep client, boolean exclusive) {
        return exclusive ? client.exclusive().async() : client.primary().async();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aBlockingCommandThatIsNotDeliveredEnds(boolean exclusive) throws Exception {
        try (Lockstep client = connect()) {
            RedisAsyncCommands<String, String> commands = commands(client, exclusive);
            server.command("RPUSH", "jobs", "first");
            // Dispatched on the reply, so that the connection has no idle time and is not tested first.
            Future<KeyValue<String, String>> second = commands.blpop(0, "jobs")
                    .thenCompose(first -> {
                        redis.clientLink(server).connections().forEach(LinkConnection::hold);
                        return commands.blpop(0, "jobs");
                    })
                    .toCompletableFuture();

            assertThatThrownBy(() -> second.get(60, TimeUnit.SECONDS))
                    .hasCauseInstanceOf(OutcomeUnknownException.class);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aBlockingCommandMayWaitForASlowServerAndForItsData(boolean exclusive) throws Exception {
        try (Lockstep client = connect()) {
            RedisAsyncCommands<String, String> commands = commands(client, exclusive);
            commands.blpop(0.01, "jobs").get(60, TimeUnit.SECONDS);
            server.command("CLIENT", "PAUSE", "5000");

            assertThat(commands.blpop(5, "jobs").get(60, TimeUnit.SECONDS)).isNull();
        }
    }

    @Test
    void everyConnectionHasKeepAliveAndIsReleasedWhenItIsLost() {
        List<Integer> idleSeconds = new CopyOnWriteArrayList<>();
        List<WeakReference<Object>> endpoints = new CopyOnWriteArrayList<>();
        ClientResources resources = ClientResources.builder()
                .nettyCustomizer(new NettyCustomizer() {
                    @Override
                    public void afterChannelInitialized(Channel channel) {
                        idleSeconds.add(
                                channel.config().getOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE)));
                        endpoints.add(new WeakReference<>(
                                channel.pipeline().get(CommandHandler.class).getEndpoint()));
                    }
                })
                .build();
        try (Lockstep client = Lockstep.builder(redis.uri() + "?keepAliveTimeout=1m")
                .clientResources(resources)
                .connect()) {
            client.pubSub().close();
            for (int i = 0; i < 30; i++) {
                client.primary().sync().get("k");
                server.command("CLIENT", "KILL", "TYPE", "normal");
            }

            assertThat(idleSeconds).hasSizeGreaterThan(30).containsOnly(20);
            await().atMost(Duration.ofSeconds(60))
                    .pollInterval(Duration.ofSeconds(1))
                    .until(() -> {
                        System.gc();
                        return endpoints.stream()
                                        .filter(each -> each.get() != null)
                                        .count()
                                < 10;
                    });
        } finally {
            resources.shutdown();
        }
    }

    /** The old connections resume later than new ones work, as TCP's retransmissions do. */
    @Test
    void aShortOutageFailsNoWriteAndLosesNoMessage() throws Exception {
        try (Lockstep client = Lockstep.connect(redis.uri() + "?timeout=1h&keepAliveTimeout=1h");
                var messages = client.pubSub()) {
            CompletableFuture<String> heard = new CompletableFuture<>();
            messages.addListener(new RedisPubSubAdapter<>() {
                @Override
                public void message(String channel, String message) {
                    heard.complete(message);
                }
            });
            messages.sync().subscribe("news");
            client.primary().sync().incr("count");
            Link link = redis.clientLink(server);
            List<LinkConnection> old = link.connections();
            old.forEach(LinkConnection::hold);
            link.cut();
            Future<Long> count = client.primary().async().incr("count");
            server.command("PUBLISH", "news", "during the outage");
            await().during(Duration.ofSeconds(9)).atMost(Duration.ofMinutes(1)).until(() -> !count.isDone());

            link.heal();
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> client.topology().shards().get(0).primary().reachable());
            await().during(Duration.ofSeconds(3)).until(() -> !count.isDone());
            old.forEach(LinkConnection::release);

            assertThat(count.get(60, TimeUnit.SECONDS)).isEqualTo(2);
            assertThat(heard.get(60, TimeUnit.SECONDS)).isEqualTo("during the outage");
        }
    }

    /** Its PONG waits behind the messages, while the topology's probes are answered on another event loop. */
    @Test
    void aSubscriberThatIsSlowMissesNoMessage() {
        ClientResources resources =
                ClientResources.builder().ioThreadPoolSize(16).build();
        try (Lockstep client = Lockstep.builder(redis.uri() + "?keepAliveTimeout=3s")
                        .clientResources(resources)
                        .connect();
                var messages = client.pubSub()) {
            AtomicInteger heard = new AtomicInteger();
            messages.addListener(new RedisPubSubAdapter<>() {
                @Override
                public void message(String channel, String message) {
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
                    heard.incrementAndGet();
                }
            });
            messages.sync().subscribe("news");

            server.command("EVAL", "for i = 1, 800 do redis.call('PUBLISH', 'news', string.rep('x', 10000)) end", "0");

            await().atMost(Duration.ofSeconds(60)).until(heard::get, count -> count == 800);
        } finally {
            resources.shutdown();
        }
    }

    @Test
    void pubSubWaitsForThePrimary() throws Exception {
        try (Lockstep client = connect()) {
            server.kill();
            CompletableFuture<Void> subscribed = CompletableFuture.runAsync(
                    () -> client.pubSub().sync().subscribe("news"), task -> new Thread(task).start());
            await().during(Duration.ofSeconds(3)).until(() -> !subscribed.isDone());

            server.restart();

            subscribed.get(60, TimeUnit.SECONDS);
            assertThat(server.command("PUBLISH", "news", "1")).isEqualTo(1L);
        }
    }

    @Test
    void pubSubNamesARefusedLogin() {
        server.command("ACL", "SETUSER", "app", "on", ">old", "~*", "&*", "+@all");
        try (Lockstep client = Lockstep.connect(redis.uri().replace("//", "//app:old@") + "?timeout=1h")) {
            server.command("ACL", "SETUSER", "app", "resetpass", ">new");

            assertThatThrownBy(client::pubSub)
                    .isInstanceOf(NoPrimaryException.class)
                    .hasMessageContaining("WRONGPASS")
                    .rootCause()
                    .hasMessageContaining("WRONGPASS");
        }
    }
}
