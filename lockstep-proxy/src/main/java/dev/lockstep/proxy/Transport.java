package dev.lockstep.proxy;

import dev.lockstep.topology.internal.Causes;
import io.lettuce.core.resource.EpollProvider;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.ServerSocketChannel;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.SocketProtocolFamily;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.spi.SelectorProvider;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.LoggerFactory;

/** Creates the proxy's sockets: with epoll where its native library loads, since only it can limit unacknowledged data, or else with NIO. */
final class Transport {
    /** Lettuce's choice, because its DNS resolver opens sockets on the proxy's event loop. */
    private static final boolean EPOLL = EpollProvider.isAvailable();

    private static final int O_NONBLOCK = 0x800;

    private Transport() {}

    static IoHandlerFactory ioHandler() {
        return EPOLL ? HalfClosureEpollHandler.newFactory() : NioIoHandler.newFactory();
    }

    static SocketChannel newSocket() {
        return EPOLL ? new EpollSocketChannel() : new NioSocketChannel();
    }

    static ServerSocketChannel newListener(boolean ipv4Only) {
        SocketProtocolFamily family = ipv4Only ? SocketProtocolFamily.INET : null;
        return EPOLL
                ? new EpollServerSocketChannel(family)
                : new NioServerSocketChannel(SelectorProvider.provider(), family);
    }

    static void warnIfWithoutEpoll() {
        if (!EPOLL && System.getProperty("os.name").equals("Linux")) {
            LoggerFactory.getLogger(Transport.class)
                    .warn(
                            "Commands on a dead connection may hang for up to 15 minutes. A shorter TCP timeout"
                                    + " requires epoll, {}",
                            whyUnavailable());
        }
    }

    private static String whyUnavailable() {
        Throwable cause = Epoll.unavailabilityCause();
        if (cause == null) {
            return "which is turned off";
        }
        return "which is not available (" + Causes.rootMessage(cause) + ")"
                + (System.getProperty("os.name").equals("Linux")
                        ? ". If /tmp is mounted noexec, give Netty another directory for its native library with"
                                + " JDK_JAVA_OPTIONS=-Dio.netty.native.workdir=DIRECTORY"
                        : "");
    }

    /** @param descriptor has passed {@link #addressOfInherited} */
    static ServerSocketChannel inheritedListener(int descriptor) {
        return new EpollServerSocketChannel(descriptor);
    }

    /** @throws IllegalArgumentException if the proxy cannot accept connections on this file descriptor */
    static InetSocketAddress addressOfInherited(int descriptor) {
        if (!EPOLL) {
            throw new IllegalArgumentException("Socket activation requires epoll, " + whyUnavailable());
        }
        Map<String, String> info = new HashMap<>();
        try {
            for (String line : Files.readAllLines(Path.of("/proc/self/fdinfo/" + descriptor))) {
                String[] field = line.split(":\\s*", 2);
                info.put(field[0], field[field.length - 1]);
            }
        } catch (IOException e) {
            throw new IllegalArgumentException("Cannot inspect the inherited socket: " + e, e);
        }
        // Only Unix sockets have this field.
        InetSocketAddress address = info.containsKey("scm_fds") ? null : new Socket(descriptor).localAddress();
        // A blocking accept would stop the event loop, and Java cannot change the flag.
        if (address == null || (Integer.parseInt(info.getOrDefault("flags", "0"), 8) & O_NONBLOCK) == 0) {
            throw new IllegalArgumentException("The inherited socket is not a non-blocking TCP socket. Set"
                    + " ListenStream=ADDRESS:PORT in the socket unit, and NonBlocking=yes in the service");
        }
        return address;
    }
}
