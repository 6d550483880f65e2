package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.key.DatabaseKey;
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

/** The keys that must be read again: each once, oldest first, within a bound of memory. Thread-safe. */
final class Marks {

    /* A mark is removed before its key is read, so a change after the read sets a new one. The feeds must never wait, because their
     * unread reports fill the source's memory. So if the marks outgrow their bound, all are dropped, and that is a gap. */

    /** The database of a mark if the feed does not name it. */
    static final int ANY_DATABASE = -1;

    /** What a mark takes of the heap beside its name. */
    private static final int OVERHEAD = 200;

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /**
     * @param number counts the marks in the order in which they were set
     * @param since when it was set
     * @param suspected true if the key may have changed, false if it is known to have
     */
    record Mark(DatabaseKey key, long number, long since, boolean suspected) {

        /** One mark for both, at the earlier place. */
        Mark and(Mark other) {
            return new Mark(
                    key,
                    Math.min(number, other.number),
                    since - other.since < 0 ? since : other.since,
                    suspected && other.suspected);
        }

        Mark of(DatabaseKey other) {
            return new Mark(other, number, since, suspected);
        }

        Mark confirmed() {
            return new Mark(key, number, since, false);
        }
    }

    /**
     * @param total the length of the names of all changed keys so far
     * @param waiting the length of the names of those that the target still lacks
     * @param nanos for how long the oldest mark has waited
     */
    record Backlog(long total, long waiting, long nanos) {}

    private record Resting(Mark mark, long bytes) {}

    /** Marks that wait no more, although the target lacks their keys. */
    private static final class Unfinished {
        long bytes;

        @Nullable
        Long since;

        void add(Mark mark) {
            add(weight(mark), mark.since());
        }

        void add(long moreBytes, @Nullable Long otherSince) {
            bytes += moreBytes;
            since = since == null || (otherSince != null && otherSince - since < 0) ? otherSince : since;
        }
    }

    private final long mostBytes;
    private final long ownBytes;
    private final LongAdder bytesOfAll;
    private final LongSupplier clock;
    private final Map<DatabaseKey, Mark> waiting = new LinkedHashMap<>();

    /** Keys that no node served, because their slots are moving. */
    private final Map<DatabaseKey, Mark> postponed = new LinkedHashMap<>();

    /** Large keys, in the order in which they get their turn. */
    private final Map<DatabaseKey, Resting> resting = new LinkedHashMap<>();

    private Unfinished taken = new Unfinished();
    private Unfinished dropped = new Unfinished();
    private long heapBytes;
    private long postponedAt;
    private long latest;
    private long totalBytes;
    private long waitingBytes;
    private boolean gap;
    private boolean woken;

    /** @param clock monotonic nanoseconds */
    Marks(long mostBytes, LongSupplier clock) {
        this(mostBytes, new LongAdder(), 1, clock);
    }

    /**
     * The marks of one of several workers. They may have more than their fraction of the bound while the others have less.
     *
     * @param bytesOfAll counts for all workers
     */
    Marks(long mostBytes, LongAdder bytesOfAll, double fraction, LongSupplier clock) {
        this.bytesOfAll = bytesOfAll;
        this.ownBytes = (long) (mostBytes * fraction);
        this.mostBytes = mostBytes;
        this.clock = clock;
    }

    synchronized void add(DatabaseKey key) {
        add(key, false);
    }

    /** Marks a key that may have changed. */
    synchronized void suspect(DatabaseKey key) {
        add(key, true);
    }

    private void add(DatabaseKey key, boolean suspected) {
        Mark before = waiting.get(key);
        if (before == null || (before.suspected() && !suspected)) {
            Mark mark = before == null ? new Mark(key, ++latest, clock.getAsLong(), suspected) : before.confirmed();
            totalBytes += weight(mark);
            account(waiting.put(key, mark), mark);
            wake();
        }
    }

    /**
     * Keeps a key that could not be read for another attempt soon.
     *
     * @param original the mark whose place in the order it keeps; null for a new place
     */
    synchronized void postpone(DatabaseKey key, @Nullable Mark original) {
        postponedAt = clock.getAsLong();
        Mark mark = original == null ? new Mark(key, ++latest, postponedAt, false) : original.of(key);
        Mark before = postponed.get(key);
        totalBytes += original == null && before == null ? weight(mark) : 0;
        account(before, postponed.merge(key, mark, Mark::and));
    }

    /** Keeps the mark of a large key, which was taken, for {@link #takeRested}. */
    synchronized void rest(Mark mark, long bytes) {
        Resting before = resting.get(mark.key());
        Mark kept = before == null ? mark : before.mark().and(mark);
        resting.put(mark.key(), new Resting(kept, bytes));
        account(before == null ? null : before.mark(), kept);
    }

    /** As {@link #rest}, for a large key that has no mark and may have changed at any time from {@code since} on. */
    synchronized void restSuspected(DatabaseKey key, long bytes, long since) {
        rest(new Mark(key, ++latest, since, true), bytes);
    }

    private void account(@Nullable Mark removed, @Nullable Mark added) {
        waitingBytes += weight(added) - weight(removed);
        heapBytes += heap(added) - heap(removed);
        bytesOfAll.add(heap(added) - heap(removed));
        if (heapBytes > ownBytes && bytesOfAll.sum() > mostBytes) {
            dropAll();
        }
    }

    /** At least 1 for a changed key, since the empty name is a key too. */
    private static int weight(@Nullable Mark mark) {
        return mark == null || mark.suspected() ? 0 : mark.key().name().remaining() + 1;
    }

    private static int heap(@Nullable Mark mark) {
        return mark == null ? 0 : OVERHEAD + mark.key().name().remaining();
    }

    /** Drops all marks, and notes a gap. The round that follows reads the keys that were marked too. */
    synchronized void dropAll() {
        Stream.concat(waiting.values().stream(), setAside()).forEach(dropped::add);
        dropped.add(taken.bytes, taken.since);
        finish();
        waiting.clear();
        postponed.clear();
        resting.clear();
        waitingBytes = 0;
        bytesOfAll.add(-heapBytes);
        heapBytes = 0;
        gap = true;
        wake();
    }

    /** A round has ended since the latest gap that was taken, so the dropped marks leave the backlog. */
    synchronized void caughtUp() {
        dropped = gap ? dropped : new Unfinished();
    }

    /** Whether marks were dropped since the last call. The caller must request a round then. */
    synchronized boolean takeGap() {
        boolean was = gap;
        gap = false;
        return was;
    }

    /** Removes and returns the oldest marks that do not rest. They stay in the backlog until {@link #finish}. */
    synchronized List<Mark> take(int most) {
        List<Mark> some = new ArrayList<>();
        if (clock.getAsLong() - postponedAt >= RETRY_NANOS) {
            take(postponed, (most + 1) / 2, some);
        }
        take(waiting, most, some);
        return some;
    }

    private void take(Map<DatabaseKey, Mark> from, int most, List<Mark> into) {
        for (Iterator<Mark> each = from.values().iterator(); each.hasNext() && into.size() < most; ) {
            into.add(taken(each.next()));
            each.remove();
        }
    }

    /**
     * As {@link #take}, for the marks that rest.
     *
     * @param admits whether a key of this size may be read
     */
    synchronized List<Mark> takeRested(int most, BiPredicate<DatabaseKey, Long> admits) {
        List<Mark> some = new ArrayList<>();
        for (Iterator<Resting> each = resting.values().iterator(); each.hasNext() && some.size() < most; ) {
            Resting next = each.next();
            if (admits.test(next.mark().key(), next.bytes())) {
                each.remove();
                some.add(taken(next.mark()));
            }
        }
        return some;
    }

    private Mark taken(Mark mark) {
        account(mark, null);
        taken.add(mark);
        return mark;
    }

    /** The key of each mark that was taken has been copied, or its mark has been given back. */
    synchronized void finish() {
        taken = new Unfinished();
    }

    synchronized boolean has(DatabaseKey key) {
        return waiting.containsKey(key)
                || postponed.containsKey(key)
                || resting.containsKey(key)
                || waiting.containsKey(new DatabaseKey(ANY_DATABASE, key.name()));
    }

    /** The number of the latest mark. */
    synchronized long latest() {
        return latest;
    }

    /** Whether the marks up to this number have all been taken, and none was dropped. */
    synchronized boolean areTaken(long number) {
        return !gap && oldest().allMatch(mark -> mark.number() > number);
    }

    /** Some marks, among which is the oldest. */
    private Stream<Mark> oldest() {
        return Stream.concat(waiting.values().stream().limit(1), setAside());
    }

    private Stream<Mark> setAside() {
        return Stream.concat(
                postponed.values().stream(), resting.values().stream().map(Resting::mark));
    }

    synchronized Backlog backlog() {
        long now = clock.getAsLong();
        long nanos = Stream.concat(oldest().map(Mark::since), Stream.of(taken.since, dropped.since))
                .mapToLong(since -> since == null ? 0 : now - since)
                .max()
                .orElse(0);
        // A mark that is given back counts twice for a moment, and one of any database once for each.
        return new Backlog(totalBytes, Math.min(totalBytes, waitingBytes + taken.bytes + dropped.bytes), nanos);
    }

    /** Waits for a new mark or {@link #wake}, unless one came since the last call. */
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
