package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ChangeFeed;
import dev.lockstep.sync.internal.verify.scan.KeyBloomFilter;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.internal.verify.side.SideInspector;
import dev.lockstep.topology.NodeAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An upper bound on the time at which each key of the source last changed, in bounded memory. It uses CLIENT TRACKING. Without that, it
 * learns from INFO only whether some key has changed, and assumes that all have. Thread-safe.
 */
final class SourceChanges implements ChangeFeed.Listener, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SourceChanges.class);

    private static final int BUCKETS =
            (int) Math.min(1 << 18, Runtime.getRuntime().maxMemory() / 512);
    private static final long RECONNECT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Side source;
    private final long seed;
    private final long originNanos;

    /** The last change among the keys of each hash bucket. This and the following times count from {@link #originNanos}. */
    private final AtomicLongArray changeByBucket = new AtomicLongArray(BUCKETS);

    /** Watched keys have their own times, or a busy key would keep the others in its bucket from ever settling. */
    private final Map<ByteBuffer, AtomicLong> changeByWatchedKey = new ConcurrentHashMap<>();

    /** When every key may have changed: at the start, by a flush, or while changes were not tracked. */
    private final AtomicLong changeOfAllKeys = new AtomicLong();

    private final AtomicLong changeOfAnyKey = new AtomicLong();
    private volatile boolean isTracking;

    // Guarded by this.
    private final Map<NodeAddress, ChangeFeed> feeds = new HashMap<>();
    private long nextConnectNanos;
    private @Nullable List<String> writeCounters;

    SourceChanges(Side source, long seed) {
        this.source = source;
        this.seed = seed;
        this.originNanos = source.nanoClock().getAsLong();
        this.nextConnectNanos = originNanos;
    }

    /** Returns when the times account for every change before this call. The first call starts the tracking. */
    synchronized void awaitReports() throws InterruptedException {
        if (isTracking && feeds.keySet().equals(source.primaries()) && awaitFences()) {
            return;
        }
        // Tracking has just failed, or has been off for a while.
        if (isTracking || source.nanoClock().getAsLong() >= nextConnectNanos) {
            restartTracking();
        }
        if (!isTracking) {
            pollWriteCounters();
        }
    }

    private void restartTracking() throws InterruptedException {
        boolean wasTracking = isTracking;
        isTracking = false;
        if (connect() || wasTracking) { // changes may have been missed in the switch
            writeCounters = null;
            markAllKeysChanged();
            isTracking = !feeds.isEmpty();
        }
    }

    private void pollWriteCounters() throws InterruptedException {
        List<String> previous = writeCounters;
        writeCounters = new SideInspector(source).writeCounters();
        if (previous == null || !previous.equals(writeCounters)) {
            markAllKeysChanged();
        }
    }

    /** A fence is a request on a tracking connection, whose reply follows the reports of all earlier changes. False if one fails. */
    private boolean awaitFences() throws InterruptedException {
        try {
            ChangeFeed.fenceAll(feeds.values()).get(source.replyTimeout().toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (ExecutionException | TimeoutException e) {
            return false;
        }
    }

    /** Starts tracking all primaries, or none. Returns whether it tracks them. */
    private boolean connect() throws InterruptedException {
        closeFeeds();
        Set<NodeAddress> primaries = source.primaries();
        try {
            for (NodeAddress primary : primaries) {
                feeds.put(primary, source.track(primary, this));
            }
            return !primaries.isEmpty();
        } catch (OperatorNeededException | RetryLaterException e) {
            LOG.debug("Cannot track the source's changes", e);
            // Operators alert on refused commands, so a refusal is final.
            nextConnectNanos = e instanceof RetryLaterException
                    ? source.nanoClock().getAsLong() + RECONNECT_NANOS
                    : Long.MAX_VALUE;
            closeFeeds();
            return false;
        }
    }

    boolean isTracking() {
        return isTracking;
    }

    long lastChangeNanos() {
        return originNanos + changeOfAnyKey.get();
    }

    /** When a key of this name last changed, in any database. */
    long lastChangeNanos(byte[] key) {
        AtomicLong watched = changeByWatchedKey.get(ByteBuffer.wrap(key));
        long ofKey = watched == null ? changeByBucket.get(bucket(key)) : watched.get();
        return originNanos + Math.max(ofKey, changeOfAllKeys.get());
    }

    /** From now on, the key's time does not depend on other keys. */
    void watch(byte[] key) {
        // In this order, so that a concurrent report reaches the entry or the bucket.
        AtomicLong watched = changeByWatchedKey.computeIfAbsent(ByteBuffer.wrap(key), _ -> new AtomicLong());
        watched.accumulateAndGet(changeByBucket.get(bucket(key)), Math::max);
    }

    void unwatch(byte[] key) {
        changeByWatchedKey.remove(ByteBuffer.wrap(key));
    }

    @Override
    public void onKeyChanged(byte[] key) {
        long now = recordChange();
        changeByBucket.accumulateAndGet(bucket(key), now, Math::max);
        AtomicLong watched = changeByWatchedKey.get(ByteBuffer.wrap(key));
        if (watched != null) {
            watched.accumulateAndGet(now, Math::max);
        }
    }

    @Override
    public void onFlush() {
        markAllKeysChanged();
    }

    private void markAllKeysChanged() {
        changeOfAllKeys.accumulateAndGet(recordChange(), Math::max);
    }

    /** The next fence fails, which {@link #awaitReports} handles. */
    @Override
    public void onDisconnected(String reason) {
        LOG.debug("Lost a connection that tracks the source's changes: {}", reason);
    }

    private long recordChange() {
        long now = source.nanoClock().getAsLong() - originNanos;
        changeOfAnyKey.accumulateAndGet(now, Math::max);
        return now;
    }

    private int bucket(byte[] key) {
        return Math.floorMod(KeyBloomFilter.hash(key, seed), BUCKETS);
    }

    private void closeFeeds() {
        feeds.values().forEach(ChangeFeed::close);
        feeds.clear();
    }

    @Override
    public synchronized void close() {
        closeFeeds();
    }
}
