package dev.lockstep.proxy;

import io.netty.channel.IoHandle;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.IoOps;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollIoOps;

/** Netty's epoll handler, adjusted to treat half-closed sockets as NIO does. */
final class HalfClosureEpollHandler implements IoHandler {
    private final IoHandler epoll;

    private HalfClosureEpollHandler(IoHandler epoll) {
        this.epoll = epoll;
    }

    static IoHandlerFactory newFactory() {
        IoHandlerFactory factory = EpollIoHandler.newFactory();
        return executor -> new HalfClosureEpollHandler(factory.newHandler(executor));
    }

    private static EpollIoOps adjust(EpollIoOps events) {
        // On EPOLLRDHUP, Netty reads to the end of the stream even while reading is suspended.
        EpollIoOps wanted = events.contains(EpollIoOps.EPOLLIN) ? events : events.without(EpollIoOps.EPOLLRDHUP);
        // Netty 4.2.21 removes a socket without events from the epoll set, and fails with ENOENT when it needs one
        // again. EPOLLET alone keeps it there, and reports a hang-up only once.
        return wanted.equals(EpollIoOps.NONE) ? EpollIoOps.EPOLLET : wanted;
    }

    @Override
    public IoRegistration register(IoHandle handle) throws Exception {
        IoRegistration registration = epoll.register(handle);
        return new IoRegistration() {
            @Override
            public long submit(IoOps events) {
                return registration.submit(adjust((EpollIoOps) events));
            }

            @Override
            @SuppressWarnings("TypeParameterUnusedInFormals") // Netty's signature
            public <T> T attachment() {
                return registration.attachment();
            }

            @Override
            public boolean isValid() {
                return registration.isValid();
            }

            @Override
            public boolean cancel() {
                return registration.cancel();
            }
        };
    }

    @Override
    public void initialize() {
        epoll.initialize();
    }

    @Override
    public int run(IoHandlerContext context) {
        return epoll.run(context);
    }

    @Override
    public void prepareToDestroy() {
        epoll.prepareToDestroy();
    }

    @Override
    public void destroy() {
        epoll.destroy();
    }

    @Override
    public void wakeup() {
        epoll.wakeup();
    }

    @Override
    public boolean isCompatible(Class<? extends IoHandle> type) {
        return epoll.isCompatible(type);
    }
}
