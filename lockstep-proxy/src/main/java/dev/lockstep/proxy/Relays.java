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
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** All client connections of a proxy. It applies each change of the route to them. */
final class Relays {
    private static final Logger LOG = LoggerFactory.getLogger(Relays.class);

    final PrimaryRoute route;
    private final long maxConnections;

    private final WaitLimits limits;
    private final Set<Relay> all = new HashSet<>();
    private final Set<Relay> pending = new LinkedHashSet<>();
    private final CountDownLatch drained = new CountDownLatch(1);
    private boolean draining;
    private boolean closed;
    private long accepted;
    private long nextLimitWarningNanos = System.nanoTime();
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
        Relay relay = new Relay(route, limits, pending, all::remove);
        all.add(relay);
        accepted++;
        return relay.client;
    }

    private ChannelHandler reject() {
        if (System.nanoTime() - nextLimitWarningNanos >= 0) {
            nextLimitWarningNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
            LOG.warn(
                    "New clients are rejected, since the file descriptors suffice for {} connections. Raise ulimit -n",
                    maxConnections);
        }
        return new ChannelInboundHandlerAdapter() {
            @Override
            public void channelActive(ChannelHandlerContext context) {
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
        if (draining) {
            endRequests(all.stream().filter(relay -> relay.isIdle(nowNanos)).toList());
            if (all.isEmpty()) {
                drained.countDown();
            }
        }
    }

    /** From now on, each connection ends once it is idle. */
    void beginDrain() {
        draining = true;
    }

    void endAllRequests() {
        endRequests(List.copyOf(all));
    }

    private static void endRequests(List<Relay> relays) {
        relays.forEach(relay -> relay.endRequests("it is shutting down"));
    }

    /** For threads other than the event loop. */
    boolean awaitDrained(Duration time) throws InterruptedException {
        return drained.await(TimeUnit.NANOSECONDS.convert(time), TimeUnit.NANOSECONDS);
    }

    boolean isEmpty() {
        return all.isEmpty();
    }

    ProxyStatus status() {
        NodeAddress primary = route.available();
        boolean ready = !draining && (primary != null || System.nanoTime() - availableAtNanos < limits.maxWaitNanos);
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
