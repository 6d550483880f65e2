package dev.lockstep.client.lettuce;

import io.lettuce.core.event.DefaultEventPublisherOptions;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultEventLoopGroupProvider;
import io.lettuce.core.resource.Transports;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.Version;
import io.netty.util.concurrent.EventExecutorGroup;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Event loops that callers may run, beside the ones that a client has; all else is shared with it. */
public final class CallersLoops implements AutoCloseable {

    private final Provider provider;
    private final ClientResources resources;

    /** @param shared whose threads and timers are used for all else, and stay open */
    public CallersLoops(ClientResources shared) {
        provider = new Provider(shared.ioThreadPoolSize());
        provider.allocate(
                Transports.eventLoopGroupClass()); // or the last connection would end them, before timers have ended
        resources = shared.mutate()
                .eventLoopGroupProvider(provider)
                .eventExecutorGroup(shared.eventExecutorGroup()) // named again, so that they are not shut down here
                .timer(shared.timer())
                .commandLatencyRecorder(shared.commandLatencyRecorder())
                .commandLatencyPublisherOptions(DefaultEventPublisherOptions.disabled()) // who shares them publishes
                .build();
    }

    /**
     * Whether this JVM can have them.
     *
     * @throws IllegalStateException if not, saying what is needed
     */
    public static void check() {
        try {
            Class.forName("io.netty.channel.SingleThreadIoEventLoop", false, EventLoopGroup.class.getClassLoader());
        } catch (ClassNotFoundException e) {
            throw new IllegalStateException(
                    "callerRunsLoop needs Netty 4.2, which Spring Boot 4.0 and Lettuce 7 bring, or a later one; this is "
                            + Version.identify().get("netty-common") + ". Leave it out, or update Netty",
                    e);
        }
        Class<?> channel = Transports.socketChannelClass();
        if (channel != NioSocketChannel.class) {
            throw new IllegalStateException(
                    "callerRunsLoop works with Java's own sockets, and Lettuce has found a native"
                            + " transport (" + channel.getSimpleName()
                            + "). Leave callerRunsLoop out, or start Java with"
                            + " -Dio.lettuce.core.epoll=false -Dio.lettuce.core.kqueue=false -Dio.lettuce.core.iouring=false");
        }
    }

    /** For clients whose connections are to be on these loops. */
    public ClientResources resources() {
        return resources;
    }

    /** Ends the loops' threads. */
    @Override
    public void close() {
        resources.shutdown(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS);
        provider.shutdown(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS);
    }

    /** Whatever kind of loops Lettuce asks for: {@link #check} has made sure that theirs are Java's own sockets. */
    private static final class Provider extends DefaultEventLoopGroupProvider {

        Provider(int threads) {
            super(threads);
        }

        @Override
        protected <T extends EventLoopGroup> EventExecutorGroup doCreateEventLoopGroup(
                Class<T> type, int threads, io.lettuce.core.resource.ThreadFactoryProvider factory) {
            return new MultiThreadIoEventLoopGroup(
                    threads, factory.getThreadFactory("lockstep-loop"), NioIoHandler.newFactory()) {
                @Override
                protected IoEventLoop newChild(Executor executor, IoHandlerFactory io, Object... arguments) {
                    return new CallersLoop(this, executor, io);
                }
            };
        }
    }
}
