package dev.lockstep.proxy;

import static dev.lockstep.proxy.Proxies.deployment;
import static dev.lockstep.proxy.Proxies.info;
import static dev.lockstep.proxy.Proxies.settings;
import static dev.lockstep.proxy.Proxies.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** What passes through a proxy, and what happens to connections without a primary. */
class RelayIT {
    @Test
    void theProtocolAndTheLoginAreTheServers() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().password("secret").start();
                Proxy proxy = Proxy.start(settings(redis));
                Wire one = new Wire(proxy);
                Wire other = new Wire(proxy)) {
            assertThat(one.call("GET a")).startsWith("-NOAUTH");
            assertThat(other.call("AUTH secret")).isEqualTo("+OK");
            one.send("HELLO 3 AUTH default secret\nMULTI\nINCR a\nEXEC\nSUBSCRIBE news\nBLPOP jobs 0\nQUIT");
            until(() -> info(redis.primary()).contains("blocked_clients:1"));
            assertThat(other.call("PUBLISH news hello")).isEqualTo(":1");
            assertThat(other.call("RPUSH jobs '-READONLY You are a value'")).isEqualTo(":1");

            assertThat(one.rest())
                    .containsSubsequence("%7", "+QUEUED", ":1", ">3", "hello", "-READONLY You are a value", "+OK");
        }
    }

    @Test
    void clientsBeyondTheFileDescriptorsGetAnError() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            ProxySettings settings = settings(redis);
            settings.maxConnections = 1;
            try (Warnings log = new Warnings();
                    Proxy proxy = Proxy.start(settings);
                    Wire first = new Wire(proxy);
                    Wire second = new Wire(proxy)) {
                assertThat(second.rest()).containsExactly("-ERR max number of clients reached");
                log.await(second.address(), "ulimit -n");
                assertThat(first.call("PING")).isEqualTo("+PONG");
            }
        }
    }

    @Test
    void aClientThatWritesAndClosesLosesNothing() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Proxy proxy = Proxy.start(settings(redis))) {
            for (int i = 0; i < 20; i++) {
                try (Wire wire = new Wire(proxy)) {
                    wire.send("INCR a\n".repeat(1000));
                }
            }
            until(() -> "20000".equals(redis.primary().command("GET", "a")));
            // More than the proxy's socket takes, and closed before the server can reply.
            LocalServer server = redis.primary();
            server.pause();
            try (Wire wire = new Wire(proxy)) {
                wire.send("INCR a\n".repeat(40_000));
            }
            server.resume();
            until(() -> "60000".equals(server.command("GET", "a")));
            try (Wire wire = new Wire(proxy)) {
                wire.send("INCR b\n".repeat(10_000));
                wire.socket.shutdownOutput();
                assertThat(wire.rest()).hasSize(10_000);
            }
            until(() -> proxy.status().connections() == 0);
        }
    }

    @Test
    void aSlowReadersRepliesStayOnTheServer() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Proxy proxy = Proxy.start(settings(redis));
                Wire slow = new Wire(proxy);
                Wire other = new Wire(proxy)) {
            other.call("SETRANGE big 999999 x");
            slow.send("GET big\n".repeat(80));
            for (int i = 0; i < 80; i++) {
                other.call("GET big");
                assertThat(other.line()).hasSize(1_000_000);
            }

            assertThat(String.valueOf(redis.primary().command("CLIENT", "LIST")))
                    .containsPattern("omem=\\d{8}");
            for (int i = 0; i < 80; i++) {
                assertThat(slow.line()).isEqualTo("$1000000");
                assertThat(slow.line()).hasSize(1_000_000);
            }
        }
    }

    @Test
    @Tag("long")
    @EnabledOnOs(OS.LINUX)
    void keepaliveProbesBothSidesSoonAndCutsNoIdleBlockedOrSlowClient() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Proxy proxy = Proxy.start(settings(deployment(redis).toBuilder()
                        .keepAliveTimeout(Duration.ofSeconds(3))
                        .build()));
                Wire idle = new Wire(proxy);
                Wire slow = new Wire(proxy);
                Wire blocked = new Wire(proxy)) {
            idle.call("SETRANGE big 999999 x");
            slow.send("GET big\n".repeat(40));
            assertThat(blocked.call("BLPOP jobs 10")).isEqualTo("*-1");

            idle.call("CLIENT INFO");
            int portAtServer = Integer.parseInt(idle.line().replaceFirst(".*? addr=[\\d.]+:(\\d+).*", "$1"));
            until(() -> isProbedSoon(proxy.address().getPort(), idle.socket.getLocalPort()));
            until(() -> isProbedSoon(portAtServer, redis.primary().port()));
            for (int i = 0; i < 40; i++) {
                assertThat(slow.line()).isEqualTo("$1000000");
                assertThat(slow.line()).hasSize(1_000_000);
            }
        }
    }

    /** Whether the kernel shows this socket's keepalive timer (2) with less than 256 ticks of 10 ms left. */
    private static boolean isProbedSoon(int localPort, int remotePort) throws IOException {
        Path ipv6 = Path.of("/proc/net/tcp6");
        String sockets =
                Files.readString(Path.of("/proc/net/tcp")) + (Files.exists(ipv6) ? Files.readString(ipv6) : "");
        return Pattern.compile(":%04X \\w+:%04X 01 \\S+ 02:000000".formatted(localPort, remotePort))
                .matcher(sockets)
                .find();
    }

    @Test
    void waitingIsBoundedAndADepartedClientsCommandsAreDropped() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Proxy proxy = Proxy.start(settings(redis).maxWaiting(2));
                Proxy impatient = Proxy.start(settings(redis).maxWait(Duration.ofMillis(100)))) {
            LocalServer server = redis.primary();
            server.kill();
            until(() -> proxy.status().primary() == null && !impatient.status().ready());
            try (Wire late = new Wire(impatient);
                    Wire large = new Wire(proxy)) {
                assertThat(late.call("INCR dropped")).startsWith("-MASTERDOWN").contains("--max-wait");
                assertThat(large.call("INCR dropped" + "\n".repeat(WaitLimits.MAX_BYTES_PER_CONNECTION)))
                        .contains("too many request bytes");
            }
            try (Wire patient = new Wire(proxy)) {
                patient.send("INCR kept");
                try (Wire departing = new Wire(proxy);
                        Wire surplus = new Wire(proxy)) {
                    departing.send("INCR dropped");
                    assertThat(surplus.call("INCR dropped")).contains("too many connections");
                }
                until(() -> proxy.status().waiting() == 1);
                assertThat(proxy.status().ready()).isTrue();

                server.restart();

                assertThat(patient.line()).isEqualTo(":1");
                assertThat(patient.call("EXISTS dropped")).isEqualTo(":0");
                assertThat(proxy.status().waitingBytes()).isZero();
            }
        }
    }

    @Test
    void aNewConnectionCanKillAScript() throws Exception {
        try (LocalDeployment redis =
                        LocalRedis.standalone().config("lua-time-limit", "10").start();
                Proxy proxy = Proxy.start(settings(redis));
                Wire looping = new Wire(proxy)) {
            looping.send("EVAL 'while true do end' 0");
            until(() -> {
                try (Wire wire = new Wire(proxy)) {
                    return wire.call("SCRIPT KILL").equals("+OK");
                }
            });
            assertThat(looping.line()).contains("killed");
        }
    }

    @Test
    void aDrainAcceptsClientsAndLeavesTransactionsOpen() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Proxy proxy = Proxy.start(settings(redis));
                Wire transaction = new Wire(proxy)) {
            transaction.call("MULTI");
            assertThat(transaction.call("INCR a")).isEqualTo("+QUEUED");
            FutureTask<Boolean> drain = new FutureTask<>(() -> {
                proxy.drain(Duration.ofMinutes(5));
                return true;
            });
            new Thread(drain).start();
            until(() -> !proxy.status().ready());

            try (Wire late = new Wire(proxy)) {
                assertThat(late.call("BLPOP jobs 1.5")).isEqualTo("*-1"); // the transaction is silent meanwhile
            }
            transaction.send("EXEC\nQUIT");

            assertThat(transaction.rest()).containsExactly("*1", ":1", "+OK");
            assertThat(drain.get(1, TimeUnit.MINUTES)).isTrue();
        }
    }

    @Test
    void theEndOfADrainClosesWhatIsLeft() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Proxy proxy = Proxy.start(settings(redis));
                Wire blocked = new Wire(proxy)) {
            blocked.send("BLPOP jobs 0");
            until(() -> info(redis.primary()).contains("blocked_clients:1"));

            proxy.drain(Duration.ofMillis(1));

            assertThat(blocked.rest()).isEmpty();
            assertThatThrownBy(() -> new Wire(proxy).close()).isInstanceOf(ConnectException.class);
        }
    }

    @Test
    @EnabledIf("io.netty.channel.epoll.Epoll#isAvailable")
    void anInheritedSocketServesTheClientsThatCameBeforeTheProxy() throws Exception {
        io.netty.channel.unix.Socket inherited = io.netty.channel.unix.Socket.newSocketStream();
        inherited.bind(new InetSocketAddress("127.0.0.1", 0));
        inherited.listen(1);
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Wire early = new Wire(
                        new Socket("127.0.0.1", inherited.localAddress().getPort()))) {
            early.send("PING");
            try (Proxy proxy = Proxy.start(settings(redis).inheritSocket(inherited.intValue()))) {
                assertThat(early.line()).isEqualTo("+PONG");
                assertThat(proxy.address()).isEqualTo(early.socket.getRemoteSocketAddress());
            }
        }
    }
}
