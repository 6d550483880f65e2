package dev.lockstep.sync.internal.transfer.server;

import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** The event loops of the connections to one deployment. A loop's thread starts with its first connection. Thread-safe. */
final class EventLoops implements AutoCloseable {

    /** The golden ratio, as a fraction of 2^32. */
    private static final int GOLDEN = 0x9e3779b9;

    private final EventLoopGroup group;
    private final List<EventLoop> all = new ArrayList<>();
    private final AtomicInteger links = new AtomicInteger();

    EventLoops(String threadName, int threads) {
        group = ServerLinkOpener.loops(threadName, threads);
        group.forEach(loop -> all.add((EventLoop) loop));
    }

    /** Each loop in turn. */
    EventLoop next() {
        return group.next();
    }

    /**
     * The loop of a new connection. Each shard opens the same few connections, of which one may carry all data. With round-robin, those
     * would cluster on a few loops. Steps of the golden ratio spread every second, third or n-th connection too.
     */
    EventLoop forLink() {
        long fraction = Integer.toUnsignedLong(links.getAndIncrement() * GOLDEN);
        return all.get((int) ((fraction * all.size()) >>> Integer.SIZE));
    }

    @Override
    public void close() {
        group.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
