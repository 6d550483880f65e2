package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.Failures;
import dev.lockstep.topology.internal.StallAwareTimeout;
import io.lettuce.core.protocol.RedisHandshakeHandler;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import java.net.SocketAddress;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Fails a connection's handshake if the server has not completed it within the connect timeout. Thread-safe.
 *
 * <p>It replaces the timers of Lettuce and Netty with {@link StallAwareTimeout}, which does not count time in which this process is stalled.
 * Otherwise a CPU-starved process would time out and restart every handshake.
 */
final class HandshakeTimeouts {

    /** After a timeout at this factor, the factor returns to 1. The server may be frozen, and its address may move soon. */
    private static final int MAX_TIMEOUT_FACTOR = 4;

    /** The multiplier of the connect timeout for each server whose last handshake was slow; 1 for servers without an entry. */
    private final Map<SocketAddress, Integer> timeoutFactors = new ConcurrentHashMap<>();

    private volatile boolean backoffEnabled;

    /**
     * From now on, each timeout doubles the limit of the next handshake. Otherwise no handshake with an overloaded endpoint would finish.
     */
    void enableBackoff() {
        backoffEnabled = true;
    }

    void applyTo(Channel channel) {
        SslHandler tls = channel.pipeline().get(SslHandler.class);
        if (tls != null) {
            tls.setHandshakeTimeoutMillis(0); // disabled: the timeout of Lettuce's handshake covers TLS too
        }
        ChannelHandlerContext handshakeContext = channel.pipeline().context(RedisHandshakeHandler.class);
        channel.pipeline().addBefore(handshakeContext.name(), null, new TimeoutStarter(handshakeContext));
    }

    private void startTimeout(CompletableFuture<Void> handshake, Channel channel) {
        SocketAddress server = channel.remoteAddress();
        int factor = server == null ? 1 : timeoutFactors.getOrDefault(server, 1);
        long timeoutMillis = channel.config().getConnectTimeoutMillis();
        // Drop the multiplier if this handshake finishes within the normal timeout.
        if (server != null && factor > 1) {
            AtomicBoolean slow = new AtomicBoolean();
            StallAwareTimeout.start(
                    handshake,
                    TimeUnit.MILLISECONDS.toNanos(timeoutMillis),
                    StallAwareTimeout.schedulerOf(channel.eventLoop()),
                    () -> slow.set(true));
            var _ = handshake.thenRun(() -> {
                if (!slow.get()) {
                    timeoutFactors.remove(server);
                }
            });
        }
        StallAwareTimeout.start(
                handshake,
                TimeUnit.MILLISECONDS.toNanos(factor * timeoutMillis),
                StallAwareTimeout.schedulerOf(channel.eventLoop()),
                () -> {
                    if (backoffEnabled && server != null) {
                        timeoutFactors.compute(server, (_, _) -> factor < MAX_TIMEOUT_FACTOR ? 2 * factor : null);
                    }
                    handshake.completeExceptionally(new Failures.TimedOut(
                            Message.of("topology.problem.handshake-timeout", factor * timeoutMillis)));
                    var _ = channel.close();
                });
    }

    private final class TimeoutStarter extends ChannelInboundHandlerAdapter {

        private final ChannelHandlerContext handshakeContext;

        TimeoutStarter(ChannelHandlerContext handshakeContext) {
            this.handshakeContext = handshakeContext;
        }

        /** Skips Lettuce's handshake handler, which would only start its own timer on this event. */
        @Override
        public void channelRegistered(ChannelHandlerContext context) {
            handshakeContext.fireChannelRegistered();
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            startTimeout(
                    ((RedisHandshakeHandler) handshakeContext.handler())
                            .channelInitialized()
                            .toCompletableFuture(),
                    context.channel());
            context.fireChannelActive();
            context.pipeline().remove(this);
        }
    }
}
