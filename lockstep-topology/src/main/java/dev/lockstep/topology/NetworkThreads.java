package dev.lockstep.topology;

import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.lettuce.core.resource.Transports;
import java.util.concurrent.TimeUnit;

/**
 * The threads and timers that connections need, for one owner. Lettuce by itself ends the event loops with the last client, and a timer
 * of a connection that failed a moment before then finds none. A program that closes after a failover would log an error.
 */
public final class NetworkThreads implements AutoCloseable {

    private final ClientResources resources;

    private NetworkThreads(ClientResources.Builder plan) {
        resources =
                plan.commandLatencyRecorder(CommandLatencyRecorder.disabled()).build();
        // Allocated here, so that there is no last client.
        resources.eventLoopGroupProvider().allocate(Transports.eventLoopGroupClass());
    }

    /** As many threads as Lettuce takes for an application. */
    public static NetworkThreads start() {
        return new NetworkThreads(ClientResources.builder());
    }

    /** @param threads for the network, and as many for everything else; 2 at least */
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

    /** Ends whatever may still want to run something on an event loop. */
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
