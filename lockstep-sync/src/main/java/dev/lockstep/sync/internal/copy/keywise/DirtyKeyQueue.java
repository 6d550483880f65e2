package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiPredicate;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The source keys that one worker must read again: deduplicated, oldest first, in bounded memory. The change feeds fill it. Thread-safe.
 *
 * <p>A new entry is <em>waiting</em>. Once the worker has taken it, it is <em>in flight</em> until the batch ends. The worker may put it
 * back as <em>postponed</em> (the key's slot is moving, so it is retried soon) or as <em>deferred</em> (the key is large).
 *
 * <p>The queue also measures the {@link Backlog} that the user sees. An entry that is in flight or was dropped still counts for that.
 */
final class DirtyKeyQueue {

    /* An entry is removed before its key is read, so a change after the read adds a new one. The feeds must never block, because unread
     * notifications fill the source's memory. So on overflow all entries are dropped, which is a gap. */

    /** The database of a key whose notification does not name one. */
    static final int ANY_DATABASE = -1;

    private static final int ENTRY_OVERHEAD_BYTES = 200;

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /**
     * @param sequence increases in the order in which entries are added
     * @param sinceNanos when the entry was added
     * @param suspected true if the key may have changed, false if it is known to have
     */
    record DirtyKey(DatabaseKey key, long sequence, long sinceNanos, boolean suspected) {

        /** Merges two entries, keeping the earlier position. */
        DirtyKey merge(DirtyKey other) {
            return new DirtyKey(
                    key,
                    Math.min(sequence, other.sequence),
                    sinceNanos - other.sinceNanos < 0 ? sinceNanos : other.sinceNanos,
                    suspected && other.suspected);
        }

        DirtyKey withKey(DatabaseKey other) {
            return new DirtyKey(other, sequence, sinceNanos, suspected);
        }

        DirtyKey confirmed() {
            return new DirtyKey(key, sequence, sinceNanos, false);
        }
    }

    /**
     * @param totalBytes the length of the names of all changed keys so far
     * @param pendingBytes the length of the names of those not yet copied
     * @param lagNanos the age of the oldest entry
     */
    record Backlog(long totalBytes, long pendingBytes, long lagNanos) {}

    private record Deferred(DirtyKey entry, long valueBytes) {}

    /** The backlog of entries that have left the queue, but whose keys are not copied yet. Its time is null while it has none. */
    private static final class Unfinished {
        long bytes;

        @Nullable
        Long sinceNanos;

        void add(DirtyKey entry) {
            add(backlogBytes(entry), entry.sinceNanos());
        }

        void add(long moreBytes, @Nullable Long otherSinceNanos) {
            bytes += moreBytes;
            if (sinceNanos == null || (otherSinceNanos != null && otherSinceNanos - sinceNanos < 0)) {
                sinceNanos = otherSinceNanos;
            }
        }
    }

    private final long maxBytes;
    /** This queue's share of {@code maxBytes}, the limit for all workers' queues together. Within its share, a queue never overflows. */
    private final long guaranteedBytes;

    private final LongAdder heapBytesOfAllQueues;
    private final LongSupplier nanoClock;
    private final Map<DatabaseKey, DirtyKey> waiting = new LinkedHashMap<>();
    private final Map<DatabaseKey, DirtyKey> postponed = new LinkedHashMap<>();
    private final Map<DatabaseKey, Deferred> deferred = new LinkedHashMap<>();

    private Unfinished inFlight = new Unfinished();
    private Unfinished dropped = new Unfinished();
    private long heapBytes;
    private long postponedAtNanos;
    private long latestSequence;
    private long totalBytes;
    private long queuedBytes;
    private boolean hasGap;
    private boolean woken;

    /** Creates the queue of one of several workers. It may exceed its fraction of the limit while the others use less. */
    DirtyKeyQueue(long maxBytes, LongAdder heapBytesOfAllQueues, double fraction, LongSupplier nanoClock) {
        this.heapBytesOfAllQueues = heapBytesOfAllQueues;
        this.guaranteedBytes = (long) (maxBytes * fraction);
        this.maxBytes = maxBytes;
        this.nanoClock = nanoClock;
    }

    synchronized void add(DatabaseKey key) {
        add(key, /* suspected= */ false);
    }

    /** Adds a key that may have changed. */
    synchronized void addSuspected(DatabaseKey key) {
        add(key, /* suspected= */ true);
    }

    private void add(DatabaseKey key, boolean suspected) {
        DirtyKey existing = waiting.get(key);
        if (existing == null || (existing.suspected() && !suspected)) {
            DirtyKey entry = existing == null
                    ? new DirtyKey(key, ++latestSequence, nanoClock.getAsLong(), suspected)
                    : existing.confirmed();
            totalBytes += backlogBytes(entry);
            updateSizesOrOverflow(waiting.put(key, entry), entry);
            wake();
        }
    }

    /**
     * Keeps a key that could not be read, to retry it soon.
     *
     * @param original the entry that was taken for it, whose age it keeps; null if a round has found the key
     */
    synchronized void postpone(DatabaseKey key, @Nullable DirtyKey original) {
        postponedAtNanos = nanoClock.getAsLong();
        DirtyKey entry = original == null
                ? new DirtyKey(key, ++latestSequence, postponedAtNanos, /* suspected= */ false)
                : original.withKey(key);
        DirtyKey existing = postponed.get(key);
        boolean isNewChange = original == null && existing == null;
        totalBytes += isNewChange ? backlogBytes(entry) : 0;
        updateSizesOrOverflow(existing, postponed.merge(key, entry, DirtyKey::merge));
    }

    /** Puts back the entry of a large key, for {@link #takeDeferred}. */
    synchronized void defer(DirtyKey entry, long bytes) {
        Deferred existing = deferred.get(entry.key());
        DirtyKey kept = existing == null ? entry : existing.entry().merge(entry);
        deferred.put(entry.key(), new Deferred(kept, bytes));
        updateSizesOrOverflow(existing == null ? null : existing.entry(), kept);
    }

    /** As {@link #defer}, for a large key that has no entry, and may have changed at any time since {@code sinceNanos}. */
    synchronized void deferSuspected(DatabaseKey key, long bytes, long sinceNanos) {
        defer(new DirtyKey(key, ++latestSequence, sinceNanos, /* suspected= */ true), bytes);
    }

    /** Accounts for a removed entry, an added one, or both. Drops all entries if the memory limit is exceeded. */
    private void updateSizesOrOverflow(@Nullable DirtyKey removed, @Nullable DirtyKey added) {
        queuedBytes += backlogBytes(added) - backlogBytes(removed);
        heapBytes += heapBytesOf(added) - heapBytesOf(removed);
        heapBytesOfAllQueues.add(heapBytesOf(added) - heapBytesOf(removed));
        // A removal must not drop the entries, since its caller is iterating over them.
        if (added != null && heapBytes > guaranteedBytes && heapBytesOfAllQueues.sum() > maxBytes) {
            dropAll();
        }
    }

    /** An entry's weight in the reported backlog: its name's length plus one, so that the empty name counts too. Suspected keys count 0. */
    private static int backlogBytes(@Nullable DirtyKey entry) {
        return entry == null || entry.suspected() ? 0 : entry.key().name().remaining() + 1;
    }

    private static int heapBytesOf(@Nullable DirtyKey entry) {
        return entry == null ? 0 : ENTRY_OVERHEAD_BYTES + entry.key().name().remaining();
    }

    /** Drops all entries, and records a gap. The round that follows reads their keys too. */
    synchronized void dropAll() {
        Stream.concat(waiting.values().stream(), postponedAndDeferred()).forEach(dropped::add);
        dropped.add(inFlight.bytes, inFlight.sinceNanos);
        finishBatch();
        waiting.clear();
        postponed.clear();
        deferred.clear();
        queuedBytes = 0;
        heapBytesOfAllQueues.add(-heapBytes);
        heapBytes = 0;
        hasGap = true;
        wake();
    }

    /** Call this when a round has made up for every gap that {@link #takeGap} has returned. The dropped entries then leave the backlog. */
    synchronized void onCaughtUp() {
        if (!hasGap) {
            dropped = new Unfinished();
        }
    }

    /** Whether entries were dropped since the last call. If so, the caller must request a round. */
    synchronized boolean takeGap() {
        boolean hadGap = hasGap;
        hasGap = false;
        return hadGap;
    }

    /** Removes and returns the oldest entries that are not deferred. They stay in the backlog until {@link #finishBatch}. */
    synchronized List<DirtyKey> take(int maxKeys) {
        List<DirtyKey> batch = new ArrayList<>();
        if (nanoClock.getAsLong() - postponedAtNanos >= RETRY_NANOS) {
            take(postponed, (maxKeys + 1) / 2, batch); // at most half, so that retries cannot starve new entries
        }
        take(waiting, maxKeys, batch);
        return batch;
    }

    private void take(Map<DatabaseKey, DirtyKey> from, int maxKeys, List<DirtyKey> into) {
        for (Iterator<DirtyKey> iterator = from.values().iterator(); iterator.hasNext() && into.size() < maxKeys; ) {
            into.add(markInFlight(iterator.next()));
            iterator.remove();
        }
    }

    /** As {@link #take}, for the deferred entries whose key and size in bytes pass the test. */
    synchronized List<DirtyKey> takeDeferred(int maxKeys, BiPredicate<DatabaseKey, Long> admits) {
        List<DirtyKey> batch = new ArrayList<>();
        for (Iterator<Deferred> iterator = deferred.values().iterator();
                iterator.hasNext() && batch.size() < maxKeys; ) {
            Deferred next = iterator.next();
            if (admits.test(next.entry().key(), next.valueBytes())) {
                iterator.remove();
                batch.add(markInFlight(next.entry()));
            }
        }
        return batch;
    }

    private DirtyKey markInFlight(DirtyKey entry) {
        updateSizesOrOverflow(entry, null);
        inFlight.add(entry);
        return entry;
    }

    /** Call this when every taken entry has been copied or put back. */
    synchronized void finishBatch() {
        inFlight = new Unfinished();
    }

    synchronized boolean contains(DatabaseKey key) {
        return waiting.containsKey(key)
                || postponed.containsKey(key)
                || deferred.containsKey(key)
                || waiting.containsKey(new DatabaseKey(ANY_DATABASE, key.name()));
    }

    synchronized long latestSequence() {
        return latestSequence;
    }

    /** Whether all entries up to this sequence number have been taken, and none was dropped. */
    synchronized boolean isDrainedUpTo(long sequence) {
        return !hasGap && oldestCandidates().allMatch(entry -> entry.sequence() > sequence);
    }

    /** A subset of the entries that includes the oldest. Only the waiting entries are in order, so their first one suffices. */
    private Stream<DirtyKey> oldestCandidates() {
        return Stream.concat(waiting.values().stream().limit(1), postponedAndDeferred());
    }

    private Stream<DirtyKey> postponedAndDeferred() {
        return Stream.concat(
                postponed.values().stream(), deferred.values().stream().map(Deferred::entry));
    }

    synchronized Backlog backlog() {
        long nowNanos = nanoClock.getAsLong();
        long lagNanos = Stream.concat(
                        oldestCandidates().map(DirtyKey::sinceNanos),
                        Stream.of(inFlight.sinceNanos, dropped.sinceNanos))
                .mapToLong(sinceNanos -> sinceNanos == null ? 0 : nowNanos - sinceNanos)
                .max()
                .orElse(0);
        // Capped, because an entry that was put back briefly counts twice, and one for ANY_DATABASE once per database.
        return new Backlog(totalBytes, Math.min(totalBytes, queuedBytes + inFlight.bytes + dropped.bytes), lagNanos);
    }

    /** Waits for a new entry or {@link #wake}, unless one came since the last call. */
    @SuppressWarnings("WaitNotInLoop") // the caller loops, and an early return only costs it a turn
    synchronized void await(long millis) throws InterruptedException {
        if (!woken) {
            wait(millis);
        }
        woken = false;
    }

    synchronized void wake() {
        if (!woken) {
            woken = true;
            notifyAll();
        }
    }
}
