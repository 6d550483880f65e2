package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.source.Received;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.SslVerifyMode;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoopGroup;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One connection to a real server: which users may open it, what comes back on it, and how it ends. */
@SuppressWarnings("deprecation") // users have such providers of credentials
@Tag("long")
class ServerLinkIT {

    private static final EventLoopGroup LOOPS = ServerLinkOpener.loops("link", 2);

    private final List<String> lost = new CopyOnWriteArrayList<>();
    private final AtomicInteger writable = new AtomicInteger();
    private final ServerLink.Listener listener = new ServerLink.Listener() {
        @Override
        public void onWritable() {
            writable.incrementAndGet();
        }

        @Override
        public void onClosed(Message why) {
            lost.add(why.toString());
        }
    };

    @AfterAll
    static void end() {
        LOOPS.shutdownGracefully(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
    }

    private ServerLink open(String uri, LocalDeployment servers) {
        return new ServerLinkOpener(Deployment.parse(uri))
                .open(LOOPS, Received.at(servers.primary()), "link-test", listener)
                .join();
    }

    private static String text(CompletableFuture<Reply> reply) {
        return reply.join().toString();
    }

    @Test
    void callsAndBatchesAreAnsweredInOrder() {
        try (LocalDeployment servers =
                LocalRedis.standalone().password("secret").start()) {
            ServerLink link = open(servers.uri(), servers);
            assertThat(link.node()).isEqualTo(Received.at(servers.primary()));
            assertThat(text(link.call(RespCommand.of("SET", "a", "1")))).contains("OK");
            assertThat(text(link.call(RespCommand.of("LPUSH", "a", "1")))).contains("WRONGTYPE");
            assertThat(String.valueOf(servers.primary().command("CLIENT", "LIST")))
                    .contains("name=link-test");
            List<String> replies = new CopyOnWriteArrayList<>();
            List<CompletableFuture<Reply>> calls = new ArrayList<>();
            for (int i = 0; i < 100; i++) {
                ByteBuf batch = link.buffer(100);
                RespCommand.of("MULTI").writeTo(batch);
                RespCommand.of("INCR", "n").writeTo(batch);
                RespCommand.of("SET", "b", "x").writeTo(batch);
                RespCommand.of("EXEC").writeTo(batch);
                link.send(batch, 4, reply -> replies.add(reply.toString()));
                calls.add(link.call(RespCommand.of("GET", "n")));
            }
            CompletableFuture.allOf(calls.toArray(CompletableFuture[]::new)).join();
            for (int i = 0; i < 100; i++) {
                assertThat(((Reply.Bulk) calls.get(i).join()).bytes())
                        .asString()
                        .isEqualTo(Integer.toString(i + 1));
                assertThat(replies.subList(4 * i, 4 * i + 3))
                        .allMatch(text -> text.contains("OK") || text.contains("QUEUED"));
                assertThat(replies.get(4 * i + 3))
                        .isEqualTo("Many[elements=[Count[value=" + (i + 1) + "], Status[text=OK]]]");
            }
            servers.primary().kill();
            Received.until("the loss", () -> !lost.isEmpty());
            assertThat(link.isLost()).isTrue();
            assertThatThrownBy(() -> link.call(RespCommand.of("PING")).join()).hasMessageContaining("no response from");
            link.close();
            assertThat(lost).hasSize(1);
        }
    }

    @Test
    void whatIsUnansweredEndsWithTheLossWhichIsToldOnce() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer server = servers.primary();
            ServerLink link = open(servers.uri(), servers);
            server.pause();
            CompletableFuture<Reply> call = link.call(RespCommand.of("PING"));
            AtomicInteger replies = new AtomicInteger();
            link.send(
                    link.buffer(1).writeBytes("*1\r\n$4\r\nPING\r\n".getBytes(java.nio.charset.StandardCharsets.UTF_8)),
                    1,
                    reply -> replies.incrementAndGet());
            link.close();
            assertThatThrownBy(call::join)
                    .hasMessageContaining("no response from")
                    .hasMessageContaining("closed")
                    .cause()
                    .satisfies(failure -> assertThat(Message.from(failure).format(Locale.CHINESE))
                            .endsWith("连接已关闭"));
            server.resume();
            Received.until("the loss", () -> !lost.isEmpty());
            assertThat(lost).hasSize(1);
            assertThat(replies).hasValue(0);
        }
    }

    @Test
    void aServerThatDoesNotReadMakesItNotWritable() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer server = servers.primary();
            ServerLink link = open(servers.uri(), servers);
            server.pause();
            int sent = 0;
            for (; link.isWritable() && sent < 10_000; sent++) {
                ByteBuf batch = link.buffer(100);
                RespCommand.of("SET", "a", "x".repeat(100_000)).writeTo(batch);
                int written = sent;
                link.send(batch, 1, reply -> {});
                Received.until("batch " + written + " is with the event loop", () -> {
                    CompletableFuture<Boolean> there = new CompletableFuture<>();
                    link.runOnLoop(() -> there.complete(true));
                    return there.join();
                });
            }
            assertThat(sent).isLessThan(10_000);
            assertThat(writable).hasValue(0);
            server.resume();
            Received.until("it is writable again", () -> writable.get() > 0);
            assertThat(link.isWritable()).isTrue();
            link.close();
        }
    }

    @Test
    void whoMayNotIsToldWhyWithoutTheSecret() {
        try (LocalDeployment servers = LocalRedis.standalone().password("right").start()) {
            String at = "127.0.0.1:" + servers.primary().port();
            assertThatThrownBy(() -> open("redis://:wr0ng@" + at, servers))
                    .hasMessageContaining("authentication failed for user 'default'")
                    .hasMessageContaining("WRONGPASS")
                    .hasMessageNotContaining("wr0ng");
            assertThatThrownBy(() -> open("redis://" + at, servers))
                    .hasMessageContaining("requires a password, but none was given");
            assertThat(lost).isEmpty();
        }
    }

    @Test
    void theProviderOfCredentialsIsAskedForEachConnection() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            servers.primary().command("ACL", "SETUSER", "one", "on", ">pw", "~*", "&*", "+@all");
            servers.primary().command("ACL", "SETUSER", "two", "on", ">pw", "~*", "&*", "+@all");
            AtomicReference<@Nullable String> user = new AtomicReference<>("one");
            ServerLinkOpener opener = new ServerLinkOpener(Deployment.parse("redis://127.0.0.1", Map.of()).toBuilder()
                    .credentials(RedisCredentialsProvider.from(
                            () -> RedisCredentials.just(Objects.requireNonNull(user.get(), "no token"), "pw")))
                    .build());
            NodeAddress node = Received.at(servers.primary());
            for (String name : List.of("one", "two")) {
                user.set(name);
                ServerLink link =
                        opener.open(LOOPS, node, "link-test", listener).join();
                Reply.Bulk reported =
                        (Reply.Bulk) link.call(RespCommand.of("ACL", "WHOAMI")).join();
                assertThat(reported.bytes()).asString(StandardCharsets.US_ASCII).isEqualTo(name);
                link.close();
            }
            user.set(null);
            assertThatThrownBy(() ->
                            opener.open(LOOPS, node, "link-test", listener).join())
                    .hasMessageContaining("the credentials provider failed")
                    .hasMessageContaining("no token");
        }
    }

    @Test
    void whoDoesNotAnswerInTime() throws IOException {
        ServerLinkOpener opener = new ServerLinkOpener(Deployment.parse("redis://:secret@127.0.0.1").toBuilder()
                .connectTimeout(Duration.ofMillis(200))
                .build());
        try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            NodeAddress node = new NodeAddress("127.0.0.1", silent.getLocalPort());
            assertThatThrownBy(() -> opener.open(LOOPS, node, "x", listener).join())
                    .hasMessageContaining("no response within 200 ms");
        }
        try (Socket bound = new Socket()) { // and not listening, so that nobody else can listen there
            bound.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            NodeAddress node = new NodeAddress("127.0.0.1", bound.getLocalPort());
            assertThatThrownBy(() -> opener.open(LOOPS, node, "x", listener).join())
                    .hasMessageContaining("cannot connect to " + node)
                    .hasMessageContaining("refused");
        }
        assertThat(lost).isEmpty();
    }

    @Test
    void encryptedAndVerified() {
        LocalDeployment started;
        try {
            started = LocalRedis.standalone().tls(true).password("secret").start();
        } catch (LocalRedisException e) {
            assumeFalse(e.getMessage().contains("without TLS"), e.getMessage());
            throw e;
        }
        try (LocalDeployment servers = started) {
            ServerLink link = open(servers.uri(), servers);
            assertThat(text(link.call(RespCommand.of("SET", "a", "x".repeat(1000)))))
                    .contains("OK");
            assertThat(((Reply.Bulk) link.call(RespCommand.of("GET", "a")).join()).bytes())
                    .hasSize(1000);
            link.close();
            Deployment sound = Deployment.parse(servers.uri());
            assertThatThrownBy(() -> open(sound, new Tls(SslVerifyMode.FULL, null, null, null), servers))
                    .hasMessageContaining("TLS failed");
            open(sound, new Tls(SslVerifyMode.NONE, null, null, null), servers).close();
            open(sound, new Tls(SslVerifyMode.CA, servers.caFile(), null, null), servers)
                    .close();
            assertThatThrownBy(() -> open(sound, null, servers)).hasMessageContaining("connection setup with");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLongWriteShowsProgressBeforeItEnds(boolean tls) throws Exception {
        try (LocalDeployment servers = LocalRedis.standalone().tls(tls).start();
                ServerSocket relay = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            CompletableFuture<ServerLink> opening = new ServerLinkOpener(Deployment.parse(servers.uri()).toBuilder()
                            .connectTimeout(Duration.ofMinutes(1))
                            .build())
                    .open(LOOPS, new NodeAddress("127.0.0.1", relay.getLocalPort()), "link-test", listener);
            try (Socket client = relay.accept();
                    Socket server = new Socket("127.0.0.1", servers.primary().port())) {
                client.setReceiveBufferSize(64 << 10);
                await().atMost(Duration.ofMinutes(1)).until(() -> {
                    server.getOutputStream()
                            .write(client.getInputStream()
                                    .readNBytes(client.getInputStream().available()));
                    client.getOutputStream()
                            .write(server.getInputStream()
                                    .readNBytes(server.getInputStream().available()));
                    return opening.isDone();
                });
                ServerLink link = opening.join();
                link.send(Unpooled.wrappedBuffer(new byte[64 << 20]), 1, reply -> {});
                await().atMost(Duration.ofMinutes(1)).until(() -> !link.isWritable());
                await().during(Duration.ofMillis(500))
                        .atMost(Duration.ofMinutes(1))
                        .until(() -> !link.pollProgress());

                client.getInputStream().skipNBytes(16 << 20);

                await().atMost(Duration.ofSeconds(20)).until(link::pollProgress);
            }
        }
    }

    private ServerLink open(Deployment deployment, @Nullable Tls tls, LocalDeployment servers) {
        return new ServerLinkOpener(deployment.toBuilder().tls(tls).build())
                .open(LOOPS, Received.at(servers.primary()), "link-test", listener)
                .join();
    }

    @Test
    void aServerWithoutAuthDoesNotRevealThePassword() {
        try (LocalDeployment servers =
                LocalRedis.standalone().config("rename-command", "AUTH hidden").start()) {
            assertThatThrownBy(() -> open(servers.uri().replace("://", "://:secret@"), servers))
                    .hasMessageContaining("unknown command")
                    .hasMessageNotContaining("secret");
        }
    }
}
