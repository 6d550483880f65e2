package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.internal.Patience;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.protocol.RedisHandshakeHandler;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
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
 * Ends each handshake of a client that the server has not answered within the connect timeout, counted with {@link Patience}. Thread-safe.
 *
 * <p>It replaces the timers of Lettuce and Netty. Those also count this process's own work, so a process with little processor time
 * would give up each handshake, and begin it again.
 */
public final class HandshakeLimit implements NettyCustomizer {

    /** If even this limit is too short, the client returns to the usual one. The server may be frozen, and its address may move soon. */
    private static final int LARGEST_FACTOR = 4;

    private final NettyCustomizer next;
    /** For the servers whose last handshake took longer than the timeout: how many times as long the next may take. */
    private final Map<SocketAddress, Integer> factors = new ConcurrentHashMap<>();

    private volatile boolean grows;

    /** @param next the application's customizer */
    public HandshakeLimit(NettyCustomizer next) {
        this.next = next;
    }

    /** From now on, each timeout doubles the limit of the next handshake. An overloaded endpoint would otherwise finish none. */
    public void grow() {
        grows = true;
    }

    @Override
    public void afterBootstrapInitialized(Bootstrap bootstrap) {
        next.afterBootstrapInitialized(bootstrap);
    }

    @Override
    public void afterChannelInitialized(Channel channel) {
        SslHandler tls = channel.pipeline().get(SslHandler.class);
        if (tls != null) {
            tls.setHandshakeTimeoutMillis(0); // Lettuce's handshake ends only after that of TLS
        }
        ChannelHandlerContext lettuce = channel.pipeline().context(RedisHandshakeHandler.class);
        channel.pipeline().addBefore(lettuce.name(), null, new Starter(lettuce));
        next.afterChannelInitialized(channel);
    }

    private void limit(CompletableFuture<Void> handshake, Channel channel) {
        SocketAddress server = channel.remoteAddress();
        int factor = server == null ? 1 : factors.getOrDefault(server, 1);
        long usual = channel.config().getConnectTimeoutMillis();
        if (server != null && factor > 1) {
            AtomicBoolean slow = new AtomicBoolean();
            Patience.expect(
                    handshake,
                    TimeUnit.MILLISECONDS.toNanos(usual),
                    Patience.on(channel.eventLoop()),
                    () -> slow.set(true));
            CompletableFuture<Void> unused = handshake.thenRun(() -> {
                if (!slow.get()) {
                    factors.remove(server);
                }
            });
        }
        Patience.expect(
                handshake, TimeUnit.MILLISECONDS.toNanos(factor * usual), Patience.on(channel.eventLoop()), () -> {
                    if (grows && server != null) {
                        factors.compute(server, (same, before) -> factor < LARGEST_FACTOR ? 2 * factor : null);
                    }
                    handshake.completeExceptionally(new RedisCommandTimeoutException(
                            "The handshake timed out after " + factor * usual + " ms"));
                    ChannelFuture unused = channel.close();
                });
    }

    private final class Starter extends ChannelInboundHandlerAdapter {

        private final ChannelHandlerContext lettuce;

        Starter(ChannelHandlerContext lettuce) {
            this.lettuce = lettuce;
        }

        /** Passes Lettuce's handler by, which would only start its timer. */
        @Override
        public void channelRegistered(ChannelHandlerContext context) {
            lettuce.fireChannelRegistered();
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            limit(
                    ((RedisHandshakeHandler) lettuce.handler())
                            .channelInitialized()
                            .toCompletableFuture(),
                    context.channel());
            context.fireChannelActive();
            context.pipeline().remove(this);
        }
    }
}
