package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.topology.Deployment;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import jdk.net.ExtendedSocketOptions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The part {@code network} of {@code .ci/full} tests paths that drop packets. */
class TcpKeepAliveTest {

    private final ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    private EventLoopGroup loops;

    TcpKeepAliveTest() throws IOException {}

    @AfterEach
    void close() throws IOException {
        server.close();
        if (loops != null) {
            loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
        }
    }

    @ParameterizedTest
    @CsvSource({"1ms, 1, 1, 1", "3s, 1, 1, 2", "15s, 5, 1, 10", "1m, 20, 4, 10", "9999h, 32767, 6553, 10"})
    void the_probes_fill_the_timeout(String timeout, int idle, int interval, int probes) {
        assertThat(TcpKeepAlive.of(Deployment.parse("redis://host?keepAliveTimeout=" + timeout)))
                .isEqualTo(new TcpKeepAlive(idle, interval, probes));
    }

    @Test
    @DisabledOnOs(
            value = OS.WINDOWS,
            disabledReason = "Requires Linux or macOS: keepalive options, which older JDKs lack on Windows")
    void it_configures_a_socket_of_the_jdk() {
        Channel channel = connect(NioIoHandler.newFactory(), NioSocketChannel.class, Duration.ofMinutes(1));

        assertThat(channel.config().getOption(ChannelOption.SO_KEEPALIVE)).isTrue();
        assertThat(channel.config().getOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE)))
                .isEqualTo(20);
        assertThat(channel.config().getOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL)))
                .isEqualTo(4);
        assertThat(channel.config().getOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT)))
                .isEqualTo(10);
    }

    @Test
    void it_configures_a_socket_of_epoll() {
        EpollSocketChannel channel = connectWithEpoll(Duration.ofMinutes(1));

        assertThat(channel.config().isKeepAlive()).isTrue();
        assertThat(channel.config().getTcpKeepIdle()).isEqualTo(20);
        assertThat(channel.config().getTcpKeepIntvl()).isEqualTo(4);
        assertThat(channel.config().getTcpKeepCnt()).isEqualTo(10);
    }

    /** A constant {@code TCP_USER_TIMEOUT} would close this connection. */
    @Test
    @Tag("long")
    void a_peer_that_stops_reading_keeps_its_connection() throws IOException {
        EpollSocketChannel channel = connectWithEpoll(Duration.ofSeconds(2));
        int bytes = 32 << 20;
        try (Socket peer = server.accept()) {
            channel.writeAndFlush(Unpooled.wrappedBuffer(new byte[bytes]));

            // The pause between two window probes starts at 200 ms and doubles, so five take 6 s.
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> !channel.isActive() || channel.tcpInfo().backoff() >= 5);

            assertThat(peer.getInputStream().readNBytes(bytes).length).isEqualTo(bytes);
        }
    }

    private EpollSocketChannel connectWithEpoll(Duration timeout) {
        assumeTrue(Epoll.isAvailable(), "Requires Linux: epoll");
        return (EpollSocketChannel) connect(EpollIoHandler.newFactory(), EpollSocketChannel.class, timeout);
    }

    private Channel connect(IoHandlerFactory transport, Class<? extends Channel> type, Duration timeout) {
        loops = new MultiThreadIoEventLoopGroup(1, transport);
        return new Bootstrap()
                .group(loops)
                .channel(type)
                .handler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        TcpKeepAlive.of(timeout).applyTo(channel);
                    }
                })
                .connect(server.getLocalSocketAddress())
                .syncUninterruptibly()
                .channel();
    }
}
