package dev.lockstep.topology;

import dev.lockstep.topology.internal.connect.FreshNames;
import dev.lockstep.topology.internal.connect.HandshakeLimit;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;
import io.lettuce.core.tracing.Tracing;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A Lettuce client on threads that the application owns. The application's tracing sees none of its commands, and its metrics only those
 * that are passed on: most of these commands are not the application's. The connect timeout of its options also bounds each handshake.
 */
public class LentClient extends RedisClient {

    private static final long CLOSING_MILLIS = 2000;

    /** @param passOn turns the application's latency recorder into this client's */
    protected LentClient(ClientResources given, UnaryOperator<CommandLatencyRecorder> passOn) {
        this(given, passOn, null);
    }

    /** @param reconnect how long a lost connection waits before each attempt to restore itself; null for what the user has set */
    protected LentClient(
            ClientResources given, UnaryOperator<CommandLatencyRecorder> passOn, @Nullable Delay reconnect) {
        super(own(given, passOn, reconnect), new RedisURI());
    }

    /** A copy, whose shutdown leaves the application's threads running. */
    private static ClientResources own(
            ClientResources resources, UnaryOperator<CommandLatencyRecorder> passOn, @Nullable Delay reconnect) {
        CommandLatencyRecorder recorder = resources.commandLatencyRecorder();
        ClientResources.Builder own = resources
                .mutate()
                // Set explicitly, so that only the application shuts them down.
                .eventLoopGroupProvider(resources.eventLoopGroupProvider())
                .eventExecutorGroup(resources.eventExecutorGroup())
                .timer(resources.timer())
                .nettyCustomizer(new HandshakeLimit(resources.nettyCustomizer()))
                .addressResolverGroup(FreshNames.over(resources.addressResolverGroup()))
                .tracing(Tracing.disabled())
                .commandLatencyRecorder(recorder.isEnabled() ? passOn.apply(recorder) : recorder);
        return (reconnect == null ? own : own.reconnectDelay(reconnect)).build();
    }

    /** Lets a slow server's handshake take up to four times the connect timeout, unless the user has set that. */
    public void allowSlowHandshakes(Deployment deployment) {
        if (!deployment.hasConnectTimeout() && getResources().nettyCustomizer() instanceof HandshakeLimit limit) {
            limit.grow();
        }
    }

    /** Ends soon, and without an exception, also if the user has ended the event loops that were to close the connections. */
    @Override
    public CompletableFuture<Void> shutdownAsync(long quietPeriod, long timeout, TimeUnit unit) {
        return CompletableFuture.completedFuture(null)
                .thenCompose(begun -> super.shutdownAsync(quietPeriod, timeout, unit))
                .orTimeout(unit.toMillis(timeout) + CLOSING_MILLIS, TimeUnit.MILLISECONDS)
                .exceptionally(failure -> null)
                .thenRun(() -> {
                    if (getResources().addressResolverGroup() instanceof FreshNames own) {
                        own.close();
                    }
                    Future<Boolean> unused = getResources().shutdown(0, 0, unit);
                });
    }
}
