package dev.lockstep.topology.internal;

import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.lettuce.core.resource.Transports;
import java.util.concurrent.TimeUnit;

/**
 * Owns Lettuce's {@link ClientResources}, and keeps their event loops alive until {@link #close}. Lettuce would stop them
 * with the last client, and a pending timer of a connection that has just failed would then log an error.
 */
public final class NetworkThreads implements AutoCloseable {

    private final ClientResources resources;

    private NetworkThreads(ClientResources.Builder builder) {
        resources = builder.commandLatencyRecorder(CommandLatencyRecorder.disabled())
                .build();
        // Holds a reference to the event loop group, so that closing the last client does not shut it down.
        resources.eventLoopGroupProvider().allocate(Transports.eventLoopGroupClass());
    }

    /** Starts with Lettuce's default thread counts. */
    public static NetworkThreads start() {
        return new NetworkThreads(ClientResources.builder());
    }

    /** @param threads the size of the I/O pool, and of the computation pool; at least 2 */
    public static NetworkThreads start(int threads) {
        return start(threads, new NettyCustomizer() {});
    }

    /** @param customizer sees every connection before it is opened */
    public static NetworkThreads start(int threads, NettyCustomizer customizer) {
        return new NetworkThreads(ClientResources.builder()
                .ioThreadPoolSize(threads)
                .computationThreadPoolSize(threads)
                .nettyCustomizer(customizer));
    }

    public ClientResources resources() {
        return resources;
    }

    /** Stops the timer and the computation threads, which could otherwise still submit tasks to an event loop. */
    public void endTimers() {
        resources.timer().stop();
        resources
                .eventExecutorGroup()
                .shutdownGracefully(0, 1, TimeUnit.SECONDS)
                .awaitUninterruptibly(5, TimeUnit.SECONDS);
    }

    /** Ends the threads. Close every client that uses them first. */
    @Override
    public void close() {
        endTimers();
        resources.shutdown(0, 2, TimeUnit.SECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS);
    }
}
