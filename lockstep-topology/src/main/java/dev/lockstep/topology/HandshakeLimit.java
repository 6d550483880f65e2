package dev.lockstep.topology;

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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Ends a handshake that the server has not answered within the connect timeout, counted with {@link Patience}.
 *
 * <p>It replaces the timers of Lettuce and Netty. Those also count this process's own work, so a process with little processor time
 * would give up each handshake, and begin it again.
 */
final class HandshakeLimit extends ChannelInboundHandlerAdapter {

    private final ChannelHandlerContext lettuce;

    private HandshakeLimit(ChannelHandlerContext lettuce) {
        this.lettuce = lettuce;
    }

    /** Sets the limit on each new connection, and then hands it to the application's customizer. */
    static NettyCustomizer before(NettyCustomizer next) {
        return new NettyCustomizer() {
            @Override
            public void afterBootstrapInitialized(Bootstrap bootstrap) {
                next.afterBootstrapInitialized(bootstrap);
            }

            @Override
            public void afterChannelInitialized(Channel channel) {
                addTo(channel);
                next.afterChannelInitialized(channel);
            }
        };
    }

    private static void addTo(Channel channel) {
        SslHandler tls = channel.pipeline().get(SslHandler.class);
        if (tls != null) {
            tls.setHandshakeTimeoutMillis(0); // Lettuce's handshake ends only after that of TLS
        }
        ChannelHandlerContext lettuce = channel.pipeline().context(RedisHandshakeHandler.class);
        channel.pipeline().addBefore(lettuce.name(), null, new HandshakeLimit(lettuce));
    }

    /** Passes Lettuce's handler by, which would only start its timer. */
    @Override
    public void channelRegistered(ChannelHandlerContext context) {
        lettuce.fireChannelRegistered();
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        Channel channel = context.channel();
        int millis = channel.config().getConnectTimeoutMillis();
        CompletableFuture<Void> handshake =
                ((RedisHandshakeHandler) lettuce.handler()).channelInitialized().toCompletableFuture();
        Patience.expect(handshake, TimeUnit.MILLISECONDS.toNanos(millis), Patience.on(channel.eventLoop()), () -> {
            handshake.completeExceptionally(
                    new RedisCommandTimeoutException("The handshake timed out after " + millis + " ms"));
            ChannelFuture unused = channel.close();
        });
        context.fireChannelActive();
        context.pipeline().remove(this);
    }
}
