package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.model.Loss;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Detects data loss in one shard by comparing consecutive INFO samples of its primary.
 *
 * <p>Fewer keys alone are no loss, since applications delete keys and keys expire. There must also be a cause: a flush, or a discontinuity
 * (a restart or failover). For example, if the primary was sampled at offset 900 and its promoted replica forked at offset 500, the writes
 * in between are lost.
 *
 * <p>In a sample, {@code history} is the replication ID, {@code parent} the previous replication ID, and {@code cut} the offset at which
 * they forked. {@code lapsed} counts expired and evicted keys, {@code loaded} the keys loaded from the RDB file, and {@code changes} is
 * {@code rdb_changes_since_last_save}. A negative number means "not reported", or for {@code aofBytes}, that there is no AOF.
 */
final class ShardLossDetector {

    private static final int MAX_WRITE_INTERVALS = 64;
    private static final int MAX_KEY_DROPS = 5;

    /** This many keys or writes are a loss, however large the shard is. */
    private static final long ALWAYS_SIGNIFICANT_COUNT = 1_000;

    /** Smaller changes of the key count are treated as normal fluctuation. */
    static final long MIN_SIGNIFICANT_KEYS = 100;

    /** A smaller range of the replication stream may contain only the primary's pings and the sentinels' hello messages. */
    private static final long MIN_SIGNIFICANT_STREAM_BYTES = 4_096;

    private static final long MIN_AOF_BYTES_PER_KEY = 7;
    private static final long BUFFER_ALLOWANCE_BYTES = 1 << 20;

    /** An in-sync replica lacks only the last milliseconds. One that still lacked a write at the next sample was far behind. */
    private static final long FAR_BEHIND_MILLIS = 700;

    /** The writes between two samples, and their range of replication offsets. */
    private record WriteInterval(long fromMillis, long fromOffset, long untilMillis, long untilOffset, long writes) {

        /** Estimates how many of these writes are missing on a server that has the stream only up to this offset. */
        long writesAfter(long forkOffset) {
            if (forkOffset <= fromOffset) {
                return forkOffset < untilOffset ? writes : 0;
            }
            return untilOffset - forkOffset < MIN_SIGNIFICANT_STREAM_BYTES
                    ? 0
                    : writes * (untilOffset - forkOffset) / (untilOffset - fromOffset);
        }
    }

    /** The decrease in keys between two samples, and the rate of expiries and evictions. */
    private record KeyDrop(long keys, double expiriesPerMilli) {}

    /** Why data was lost, how many keys were left, and how many writes are lost at least. */
    private record LossEstimate(String cause, long keysAfter, long writes) {}

    private final Deque<WriteInterval> writeIntervals = new ArrayDeque<>();
    private final Deque<KeyDrop> keyDrops = new ArrayDeque<>();

    private @Nullable DataSample last;
    private int slotCount;
    /** Whether {@code last} was saved before this monitor restarted, so that the time since then was not observed. */
    private boolean lastIsFromPreviousRun;

    /** @param slotCount how many slots the shard had at the saved sample */
    ShardLossDetector(@Nullable DataSample savedSample, int slotCount) {
        this.last = savedSample;
        this.slotCount = slotCount;
        this.lastIsFromPreviousRun = true;
    }

    /** The last sample with key counts; null if there is none. */
    @Nullable
    DataSample last() {
        return last;
    }

    /** Adds a sample with key counts. Returns the loss since the previous one, or null. */
    @Nullable
    Loss addSample(DataSample current, Shard shard) {
        DataSample previous = last;
        int owned = shard.slots().stream().mapToInt(SlotRange::size).sum();
        // Keys that have left with their slots are not lost.
        double retainedFraction = owned >= slotCount ? 1 : (double) owned / slotCount;
        Loss loss = previous == null ? null : detectLoss(previous, current, retainedFraction, shard);
        if (previous == null || !isContinuous(previous, current) || loss != null) {
            writeIntervals.clear();
            keyDrops.clear();
        } else if (!lastIsFromPreviousRun) {
            recordInterval(previous, current);
        }
        last = current;
        slotCount = owned;
        lastIsFromPreviousRun = false;
        return loss;
    }

    private static boolean isContinuous(DataSample previous, DataSample current) {
        return current.isSameProcess(previous)
                && current.history().equals(previous.history())
                && !isReloaded(previous, current);
    }

    /** Whether the same process has reloaded its data, as with {@code DEBUG RELOAD}. */
    private static boolean isReloaded(DataSample previous, DataSample current) {
        return current.isSameProcess(previous)
                && current.history().equals(previous.history())
                && Math.min(previous.loaded(), current.loaded()) >= 0
                && current.loaded() != previous.loaded();
    }

    private void recordInterval(DataSample previous, DataSample current) {
        if (current.changes() > previous.changes()) {
            writeIntervals.add(new WriteInterval(
                    previous.at(),
                    previous.offset(),
                    current.at(),
                    current.offset(),
                    current.changes() - previous.changes()));
        }
        keyDrops.add(new KeyDrop(
                previous.keys() - current.keys(),
                (double) (current.lapsed() - previous.lapsed()) / Math.max(1, current.at() - previous.at())));
        if (writeIntervals.size() > MAX_WRITE_INTERVALS) {
            writeIntervals.removeFirst();
        }
        if (keyDrops.size() > MAX_KEY_DROPS) {
            keyDrops.removeFirst();
        }
    }

    private @Nullable Loss detectLoss(DataSample previous, DataSample current, double retainedFraction, Shard shard) {
        long expectedKeys = Math.round(previous.keys() * retainedFraction) - maxExpiredKeys(previous, current);
        LossEstimate estimate = estimateLoss(previous, current, expectedKeys);
        if (estimate == null) {
            return null;
        }
        List<WriteInterval> lostIntervals = lostIntervals(previous, current);
        long keptUntilMillis = lostIntervals.isEmpty()
                ? previous.at()
                : lostIntervals.getFirst().fromMillis();
        return new Loss(
                Loss.truncateToSecond(current.at()),
                shard.name(),
                shard.label(),
                current.server(),
                estimate.cause,
                previous.keys(),
                estimate.keysAfter,
                estimate.writes,
                Loss.truncateToSecond(keptUntilMillis),
                shard.labelMessage());
    }

    /** @param expectedKeys how many keys the shard should have at least, unless applications have deleted some */
    private @Nullable LossEstimate estimateLoss(DataSample previous, DataSample current, long expectedKeys) {
        long writes = lostWrites(previous, current);
        long flushedKeys = current.isSameProcess(previous) ? flushedKeys(previous, current, expectedKeys) : 0;
        if (flushedKeys > 0) {
            return new LossEstimate(Loss.FLUSH, previous.keys() - flushedKeys, writes);
        }
        if (isContinuous(previous, current)) {
            return null;
        }
        LossEstimate candidate =
                new LossEstimate(causeOfDiscontinuity(previous, current), keysAtStart(previous, current), writes);
        if (isSuccessor(previous, current) && current.cut() >= previous.offset()) {
            // The promoted replica had everything up to the previous sample, so only a later flush can have lost keys.
            return expectedKeys >= MIN_SIGNIFICANT_KEYS && candidate.keysAfter < expectedKeys / 10 ? candidate : null;
        }
        if (lastIsFromPreviousRun) {
            // Applications may have deleted much in the meantime.
            return candidate.keysAfter < expectedKeys / 2.0 ? candidate : null;
        }
        return confirm(candidate, previous, current, expectedKeys);
    }

    private String causeOfDiscontinuity(DataSample previous, DataSample current) {
        if (lastIsFromPreviousRun) {
            return Loss.UNSEEN;
        }
        return current.hasRestartedSince(previous) || isReloaded(previous, current) ? Loss.RESTART : Loss.FAILOVER;
    }

    /**
     * The key count right after the discontinuity. After a restart this is the number loaded from disk, since applications may have
     * refilled the server. That counter is ignored if there is a parent replication ID, because a full sync sets it too.
     */
    private static long keysAtStart(DataSample previous, DataSample current) {
        boolean loadedFiles = current.hasRestartedSince(previous) && current.loaded() >= 0 && current.cut() < 0;
        return loadedFiles ? Math.min(current.loaded(), current.keys()) : current.keys();
    }

    /** Returns the loss from an observed restart or failover, or null unless memory use, offsets or key counts confirm it. */
    private @Nullable LossEstimate confirm(
            LossEstimate candidate, DataSample previous, DataSample current, long expectedKeys) {
        // The server restarted from files that may lack writes, and its memory use fell although few keys can have
        // expired. Without an AOF, all unsaved changes are lost.
        if (current.mayLackChanges(previous) && expectedKeys >= previous.keys() * 0.9 && hasShrunk(previous, current)) {
            return previous.aofBytes() < 0
                    ? new LossEstimate(candidate.cause, candidate.keysAfter, previous.changes())
                    : candidate;
        }
        // Otherwise require lost writes, or missing keys that deletions in the AOF cannot explain.
        boolean deleted = current.hasRestartedSince(previous)
                && hasLoggedDeletions(previous, current, expectedKeys - candidate.keysAfter);
        return candidate.writes > 0 || (isTooFew(candidate.keysAfter, expectedKeys) && !deleted) ? candidate : null;
    }

    private static boolean isSuccessor(DataSample previous, DataSample current) {
        return !previous.history().isEmpty() && previous.history().equals(current.parent());
    }

    /** The intervals with writes that a promoted replica lacks. */
    private List<WriteInterval> lostIntervals(DataSample previous, DataSample current) {
        return isSuccessor(previous, current)
                ? writeIntervals.stream()
                        .filter(each -> each.writesAfter(current.cut()) > 0)
                        .toList()
                : List.of();
    }

    /** How many writes a promoted replica lacks; 0 for the few that even an in-sync replica may lack. */
    private long lostWrites(DataSample previous, DataSample current) {
        List<WriteInterval> lostIntervals = lostIntervals(previous, current);
        long writes = lostIntervals.stream()
                .mapToLong(each -> each.writesAfter(current.cut()))
                .sum();
        boolean wasFarBehind = !lostIntervals.isEmpty()
                && previous.at() - lostIntervals.getFirst().untilMillis() >= FAR_BEHIND_MILLIS;
        return writes >= ALWAYS_SIGNIFICANT_COUNT || wasFarBehind ? writes : 0;
    }

    /** Whether the AOF has grown enough since the previous sample to contain the deletion of this many keys. */
    private static boolean hasLoggedDeletions(DataSample previous, DataSample current, long keys) {
        return previous.aofBytes() >= 0 && current.aofBytes() - previous.aofBytes() >= keys * MIN_AOF_BYTES_PER_KEY;
    }

    /** Whether memory use has more than halved. This catches a list or stream that has lost its entries but is still one key. */
    private static boolean hasShrunk(DataSample previous, DataSample current) {
        return current.usedBytes() >= 0 && current.usedBytes() < previous.usedBytes() / 2 - BUFFER_ALLOWANCE_BYTES;
    }

    /**
     * Estimates how many keys were flushed; 0 if none. If the flush counters are unavailable or were reset, a drop to 1% of the expected
     * keys counts as a flush.
     */
    private long flushedKeys(DataSample previous, DataSample current, long expectedKeys) {
        boolean reset = current.commands() < previous.commands();
        if (current.flushAlls() < 0 || (reset && current.flushAlls() + current.flushDbs() == 0)) {
            return !lastIsFromPreviousRun
                            && expectedKeys >= MIN_SIGNIFICANT_KEYS
                            && current.keys() <= expectedKeys / 100
                    ? previous.keys() - current.keys()
                    : 0;
        }
        if (current.flushAlls() > (reset ? 0 : previous.flushAlls())) {
            return previous.keys();
        }
        return current.flushDbs() > (reset ? 0 : previous.flushDbs()) ? keysInFlushedDatabases(previous, current) : 0;
    }

    /**
     * Estimates the keys removed by FLUSHDB, which may have hit an empty database. A database counts as flushed if its keys have halved. If
     * applications have refilled it, the change counter shows that: one change per removed key, plus one per key that exists now.
     */
    private long keysInFlushedDatabases(DataSample previous, DataSample current) {
        long changes = lastIsFromPreviousRun
                ? 0
                : current.changes() - previous.changes() + current.lapsed() - previous.lapsed();
        long recentWrites = writeIntervals.isEmpty() || writeIntervals.getLast().untilMillis() != previous.at()
                ? 0
                : writeIntervals.getLast().writes();
        Map<Integer, Long> present = Objects.requireNonNull(current.databases());
        long gone = 0;
        long refilled = 0;
        for (Map.Entry<Integer, Long> database :
                Objects.requireNonNull(previous.databases()).entrySet()) {
            long keysBefore = database.getValue();
            long keysNow = present.getOrDefault(database.getKey(), 0L);
            if (keysNow < keysBefore / 2.0) {
                gone += keysBefore;
            } else if (changes >= keysBefore + keysNow + (keysNow < keysBefore * 0.9 ? 0 : 2 * recentWrites)) {
                // The key count has not halved, but there were enough changes for a flush and a refill. If the count
                // has barely dropped, the condition also allows for twice the usual writes.
                refilled = Math.max(refilled, keysBefore);
            }
        }
        return gone > 0 ? gone : refilled;
    }

    /**
     * A generous estimate of the keys expired or evicted between the samples. A new primary's counter misses some, so the result is also
     * estimated from the recent rate and the average TTL, doubled for safety.
     */
    private long maxExpiredKeys(DataSample previous, DataSample current) {
        long counted;
        if (current.isSameProcess(previous)) {
            counted = current.lapsed() - previous.lapsed();
        } else if (current.hasRestartedSince(previous)) {
            counted = current.lapsed();
        } else {
            counted = 0;
        }
        double elapsedMillis = Math.max(0, current.at() - previous.at());
        double byRate = elapsedMillis
                * keyDrops.stream().mapToDouble(KeyDrop::expiriesPerMilli).max().orElse(0);
        double byTtl;
        if (previous.meanTtl() > 0) {
            byTtl = previous.expiring() * elapsedMillis / previous.meanTtl();
        } else if (lastIsFromPreviousRun) {
            byTtl = previous.expiring();
        } else {
            byTtl = 0;
        }
        return Math.max(counted, Math.min(previous.expiring(), Math.round(2 * Math.max(byRate, byTtl))));
    }

    /**
     * Whether more keys are missing than applications may have deleted. The tolerance is twice the largest recent drop, capped at half of
     * the keys (or {@code MIN_SIGNIFICANT_KEYS}, if that is more). The missing keys must also reach 1% or {@code ALWAYS_SIGNIFICANT_COUNT}.
     */
    private boolean isTooFew(long keys, long expectedKeys) {
        long maxRecentDrop = keyDrops.stream().mapToLong(KeyDrop::keys).max().orElse(0);
        long missing = expectedKeys - keys;
        return missing > Math.max(0, Math.min(2 * maxRecentDrop, Math.max(MIN_SIGNIFICANT_KEYS, expectedKeys / 2)))
                && (missing >= ALWAYS_SIGNIFICANT_COUNT || missing * 100 >= expectedKeys);
    }
}
