package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NameResolver;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;
import io.lettuce.core.tracing.Tracing;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A Lettuce client that borrows the threads of the application's {@link ClientResources}, and never shuts them down.
 *
 * <p>Most of its commands are internal, so tracing is disabled, and the application's latency recorder sees only what an adapter forwards.
 * The connect timeout of its options also bounds each handshake.
 */
public class LentClient extends RedisClient {

    private static final long SHUTDOWN_GRACE_MILLIS = 2000;

    /** @param recorderAdapter turns the application's latency recorder into this client's */
    protected LentClient(ClientResources sharedResources, UnaryOperator<CommandLatencyRecorder> recorderAdapter) {
        this(sharedResources, recorderAdapter, null);
    }

    /** @param reconnectDelay the delay before each reconnect attempt; null to keep the application's setting */
    protected LentClient(
            ClientResources sharedResources,
            UnaryOperator<CommandLatencyRecorder> recorderAdapter,
            @Nullable Delay reconnectDelay) {
        super(deriveResources(sharedResources, recorderAdapter, reconnectDelay), new RedisURI());
    }

    /** A copy, whose shutdown leaves the application's threads running. */
    private static ClientResources deriveResources(
            ClientResources resources,
            UnaryOperator<CommandLatencyRecorder> recorderAdapter,
            @Nullable Delay reconnectDelay) {
        CommandLatencyRecorder recorder = resources.commandLatencyRecorder();
        ClientResources.Builder builder = resources
                .mutate()
                // Set explicitly, so that only the application shuts them down.
                .eventLoopGroupProvider(resources.eventLoopGroupProvider())
                .eventExecutorGroup(resources.eventExecutorGroup())
                .timer(resources.timer())
                .nettyCustomizer(new SocketCustomizer(resources.nettyCustomizer()))
                .addressResolverGroup(NameResolver.of(resources))
                .tracing(Tracing.disabled())
                .commandLatencyRecorder(recorder.isEnabled() ? recorderAdapter.apply(recorder) : recorder);
        return (reconnectDelay == null ? builder : builder.reconnectDelay(reconnectDelay)).build();
    }

    /**
     * Applies the deployment's keepalive timeout to later connections. Also lets a slow server's handshake take up to four times the connect
     * timeout, unless the user has set that timeout explicitly.
     */
    public void applyTimeouts(Deployment deployment) {
        ((SocketCustomizer) getResources().nettyCustomizer()).applyTimeouts(deployment);
    }

    /** Completes promptly and normally, even if the application has already shut down the event loops. */
    @Override
    public CompletableFuture<Void> shutdownAsync(long quietPeriod, long timeout, TimeUnit unit) {
        return CompletableFuture.completedFuture(null)
                .thenCompose(_ -> super.shutdownAsync(quietPeriod, timeout, unit))
                .orTimeout(unit.toMillis(timeout) + SHUTDOWN_GRACE_MILLIS, TimeUnit.MILLISECONDS)
                .exceptionally(_ -> null)
                .thenRun(() -> {
                    if (getResources().addressResolverGroup() instanceof NameResolver resolvers) {
                        resolvers.close();
                    }
                    var _ = getResources().shutdown(0, 0, unit);
                });
    }
}
