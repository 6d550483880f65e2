package dev.lockstep.client.internal.lettuce;

import dev.lockstep.topology.internal.StallAwareTimeout;
import io.lettuce.core.protocol.DefaultEndpoint;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntConsumer;

/** Counts for how many checks in a row a socket has received nothing. Each socket of a reconnecting connection has its own count. */
final class SilenceDetector extends ChannelInboundHandlerAdapter {

    private final AtomicBoolean checkPending = new AtomicBoolean();

    // Confined to the event loop.
    private boolean received = true;
    private int silentChecks;

    /**
     * Passes the count to the action, on the event loop after it has read its sockets. So time in which a listener blocks that loop counts
     * as one check at most. Does nothing without an open socket. One thread at a time may call this.
     */
    static void check(DefaultEndpoint endpoint, IntConsumer action) {
        Channel channel = NodeWriter.channelOf(endpoint);
        if (channel == null || !channel.isActive()) {
            return;
        }
        SilenceDetector detector = channel.pipeline().get(SilenceDetector.class);
        if (detector == null) {
            channel.pipeline().addFirst(new SilenceDetector());
        } else if (detector.checkPending.compareAndSet(false, true)) {
            StallAwareTimeout.schedulerOf(channel.eventLoop()).schedule(0, () -> {
                if (channel.isActive()) {
                    action.accept(detector.count());
                }
            });
        }
    }

    private int count() {
        checkPending.set(false);
        silentChecks = received ? 0 : silentChecks + 1;
        received = false;
        return silentChecks;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        received = true;
        context.fireChannelRead(message);
    }
}
