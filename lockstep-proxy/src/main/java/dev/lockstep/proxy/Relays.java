package dev.lockstep.proxy;

import dev.lockstep.topology.NodeAddress;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/** All client connections of a proxy. It applies each change of the route to them. */
final class Relays {
    /** How long a connection that was accepted just before the end of a drain may go on. */
    private static final Duration MIN_LIFETIME = Duration.ofMillis(500);

    final PrimaryRoute route;
    private final long maxConnections;

    private final WaitLimits limits;
    private final Set<Relay> all = new HashSet<>();
    private final Set<Relay> pending = new LinkedHashSet<>();
    private final RejectionLog rejections = new RejectionLog();
    /** Null until the drain begins. */
    private @Nullable CountDownLatch drained;

    private boolean endingRequests;
    private boolean closed;
    private long accepted;
    private long availableAtNanos = System.nanoTime();

    Relays(PrimaryVerifier.Context context, WaitLimits limits, long maxConnections) {
        this.maxConnections = maxConnections;
        this.limits = limits;
        this.route = new PrimaryRoute(context, this::update);
    }

    /** Returns the handler for a new client's channel. */
    ChannelHandler accept() {
        if (all.size() >= maxConnections) {
            return reject();
        }
        Relay relay = new Relay(route, limits, rejections, pending, all::remove);
        all.add(relay);
        accepted++;
        return relay.client;
    }

    private ChannelHandler reject() {
        return new ChannelInboundHandlerAdapter() {
            @Override
            public void channelActive(ChannelHandlerContext context) {
                rejections.add(
                        Peer.text(context.channel().remoteAddress()),
                        "the file descriptor limit allows only " + maxConnections + " connections. Raise ulimit -n",
                        System.nanoTime());
                context.writeAndFlush(Unpooled.copiedBuffer(
                                "-ERR max number of clients reached\r\n", StandardCharsets.US_ASCII))
                        .addListener(ChannelFutureListener.CLOSE);
            }

            @Override
            public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
                context.close();
            }
        };
    }

    void update() {
        if (closed) {
            return;
        }
        long nowNanos = System.nanoTime();
        boolean wasPaused = route.isPaused();
        if (route.update(nowNanos)) {
            List.copyOf(all).forEach(Relay::onPrimaryReplaced);
        }
        if (wasPaused != route.isPaused()) {
            List.copyOf(all).forEach(Relay::updateReading);
        }
        if (route.available() != null) {
            availableAtNanos = nowNanos;
        }
        List.copyOf(pending).forEach(relay -> relay.advance(nowNanos));
        rejections.update(nowNanos);
        if (endingRequests) {
            List.copyOf(all).stream()
                    .filter(relay -> nowNanos - relay.acceptedAtNanos >= MIN_LIFETIME.toNanos())
                    .forEach(relay -> relay.endRequests("the proxy is shutting down"));
        }
        if (drained != null && all.isEmpty()) {
            drained.countDown();
        }
    }

    /**
     * Counts the latch down once no connection is left.
     *
     * @param endRequests whether to end the connections. Otherwise each lasts until its client leaves, since any may be inside MULTI
     */
    void drain(CountDownLatch drained, boolean endRequests) {
        this.drained = drained;
        endingRequests = endRequests;
        update();
    }

    boolean isEmpty() {
        return all.isEmpty();
    }

    ProxyStatus status() {
        NodeAddress primary = route.available();
        boolean ready =
                drained == null && (primary != null || System.nanoTime() - availableAtNanos < limits.maxWaitNanos);
        return new ProxyStatus(
                primary,
                ready,
                all.size(),
                limits.connections(),
                limits.bytes(),
                accepted,
                limits.refused(),
                route.primaryChanges());
    }

    void close() {
        closed = true;
        route.close();
    }
}
