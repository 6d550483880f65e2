package dev.lockstep.topology.internal;

import dev.lockstep.topology.Deployment;
import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.net.SocketOption;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the kernel close a connection whose peer has acknowledged nothing for a timeout, instead of after two hours. The probes also keep
 * the connection in the tables of firewalls and load balancers.
 *
 * <p>The kernel sends no probes while data is unacknowledged. Only the epoll transport can limit that time; with the others, the caller
 * needs a deadline for the reply.
 */
public record TcpKeepAlive(int idleSeconds, int intervalSeconds, int probes) {

    private static final Logger LOG = LoggerFactory.getLogger(TcpKeepAlive.class);

    /** Many probes, so that packet loss does not close a healthy connection. */
    private static final int MAX_PROBES = 10;
    /** The largest idle time and interval that Linux accepts. */
    private static final int MAX_SECONDS = 32_767;

    private static final String EPOLL_CHANNEL = "io.netty.channel.epoll.EpollSocketChannel";

    /** Options are looked up by name, since the native transports and the module {@code jdk.net} are optional. */
    private static final Map<String, String> NATIVE_OPTION_CLASSES = Map.of(
            EPOLL_CHANNEL,
            "io.netty.channel.epoll.EpollChannelOption",
            "io.netty.channel.uring.IoUringSocketChannel",
            "io.netty.channel.uring.IoUringChannelOption");

    private static final Set<SocketOption<?>> JDK_OPTIONS = jdkOptions();

    public static TcpKeepAlive of(Deployment deployment) {
        return of(deployment.keepAliveTimeout());
    }

    /** Probes start after a third of the timeout. The kernel counts in whole seconds, so the least timeout is 2 s. */
    public static TcpKeepAlive of(Duration timeout) {
        int seconds = Math.clamp(timeout.toSeconds(), 2, 3 * MAX_SECONDS);
        int probes = Math.min(MAX_PROBES, seconds - Math.max(1, seconds / 3));
        int interval = Math.max(1, seconds * 2 / 3 / probes);
        return new TcpKeepAlive(Math.min(MAX_SECONDS, seconds - probes * interval), interval, probes);
    }

    /** How long after the peer's last packet an idle connection is closed. */
    public Duration timeout() {
        return Duration.ofSeconds(idleSeconds + (long) intervalSeconds * probes);
    }

    /** Sets what the channel's transport and the operating system support. The channel must be registered with its event loop. */
    public void applyTo(Channel channel) {
        try {
            channel.config().setOption(ChannelOption.SO_KEEPALIVE, true);
            set(channel, "TCP_KEEPIDLE", "TCP_KEEPIDLE", idleSeconds);
            set(channel, "TCP_KEEPINTERVAL", "TCP_KEEPINTVL", intervalSeconds);
            set(channel, "TCP_KEEPCOUNT", "TCP_KEEPCNT", probes);
            if (channel.getClass().getName().equals(EPOLL_CHANNEL)) {
                TcpUserTimeout.start(channel, timeout());
            }
        } catch (ChannelException e) {
            LOG.debug("Cannot configure TCP keepalive for {}", channel, e);
        }
    }

    @SuppressWarnings("unchecked") // these options are integers
    private static void set(Channel channel, String jdkName, String nativeName, int value) {
        String optionClass = NATIVE_OPTION_CLASSES.get(channel.getClass().getName());
        if (optionClass != null) {
            channel.config().setOption(ChannelOption.valueOf(optionClass + "#" + nativeName), value);
        } else if (channel instanceof NioSocketChannel) {
            for (SocketOption<?> option : JDK_OPTIONS) {
                if (option.name().equals(jdkName)) {
                    channel.config().setOption(NioChannelOption.of((SocketOption<Integer>) option), value);
                }
            }
        }
    }

    private static Set<SocketOption<?>> jdkOptions() {
        try (SocketChannel socket = SocketChannel.open()) {
            return socket.supportedOptions();
        } catch (IOException e) {
            LOG.debug("Cannot list the socket options of the JDK", e);
            return Set.of();
        }
    }
}
