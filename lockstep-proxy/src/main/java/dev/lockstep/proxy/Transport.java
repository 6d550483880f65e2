package dev.lockstep.proxy;

import io.netty.channel.IoHandlerFactory;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.ServerSocketChannel;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;

/** Creates the proxy's sockets: with epoll where its native library loads, since only it can limit unacknowledged data, or else with NIO. */
final class Transport {
    private static final boolean EPOLL = Epoll.isAvailable();

    private Transport() {}

    static IoHandlerFactory ioHandler() {
        return EPOLL ? HalfClosureEpollHandler.newFactory() : NioIoHandler.newFactory();
    }

    static SocketChannel newSocket() {
        return EPOLL ? new EpollSocketChannel() : new NioSocketChannel();
    }

    static ServerSocketChannel newListener() {
        return EPOLL ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    }
}
