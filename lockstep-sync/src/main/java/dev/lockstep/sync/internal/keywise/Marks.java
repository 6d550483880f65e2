package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.key.DatabaseKey;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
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
    private static final int LARGE_BYTES = 64 << 10;

    /** So one key costs the source at most 10 MB a second, however often it changes. */
    private static final long DELAY_NANOS_PER_BYTE = 100;

    /**
     * @param number counts the marks in the order in which they were set
     * @param since when it was set
     */
    record Mark(DatabaseKey key, long number, long since) {}

    /**
     * @param total the length of the names of all marks so far
     * @param waiting the length of the names that wait
     * @param nanos for how long the oldest has waited
     */
    record Backlog(long total, long waiting, long nanos) {}

    private final long mostBytes;
    private final LongSupplier clock;
    private final Map<DatabaseKey, Mark> waiting = new LinkedHashMap<>();

    /** Keys that no node served, because their slots are moving. */
    private final Map<DatabaseKey, Mark> postponed = new LinkedHashMap<>();

    private final Map<ByteBuffer, Long> delayedUntil = new HashMap<>();
    private long postponedAt;
    private long latest;
    private long totalBytes;
    private long waitingBytes;
    private boolean gap;
    private boolean woken;

    /** @param clock monotonic nanoseconds */
    Marks(long mostBytes, LongSupplier clock) {
        this.mostBytes = mostBytes;
        this.clock = clock;
    }

    synchronized void add(DatabaseKey key) {
        if (!waiting.containsKey(key)) {
            totalBytes += weight(key);
            put(waiting, new Mark(key, ++latest, clock.getAsLong()));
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
        Mark mark = original == null
                ? new Mark(key, ++latest, postponedAt)
                : new Mark(key, original.number(), original.since());
        Mark before = postponed.get(key);
        if (before == null) {
            totalBytes += original == null ? weight(key) : 0;
            put(postponed, mark);
        } else if (mark.number() < before.number()) {
            postponed.put(key, mark);
        }
    }

    private void put(Map<DatabaseKey, Mark> into, Mark mark) {
        into.put(mark.key(), mark);
        waitingBytes += weight(mark.key());
        if (waitingBytes + (long) OVERHEAD * (waiting.size() + postponed.size()) > mostBytes) {
            dropAll();
        }
    }

    /** At least 1, since the empty name is a key too. */
    private static int weight(DatabaseKey key) {
        return key.name().remaining() + 1;
    }

    /** Drops all marks, and notes a gap. The round that follows reads the keys that were marked too. */
    synchronized void dropAll() {
        waiting.clear();
        postponed.clear();
        waitingBytes = 0;
        gap = true;
        wake();
    }

    /** Whether marks were dropped since the last call. The caller must request a round then. */
    synchronized boolean takeGap() {
        boolean was = gap;
        gap = false;
        return was;
    }

    /**
     * Removes and returns the oldest marks that are due.
     *
     * @param urgent the marks up to this number are due even if {@link #delayNextRead} was called
     */
    synchronized List<Mark> take(int most, long urgent) {
        long now = clock.getAsLong();
        delayedUntil.values().removeIf(until -> until - now <= 0);
        List<Mark> taken = new ArrayList<>();
        if (now - postponedAt >= RETRY_NANOS) {
            take(postponed, (most + 1) / 2, urgent, taken);
        }
        take(waiting, most, urgent, taken);
        return taken;
    }

    private void take(Map<DatabaseKey, Mark> from, int most, long urgent, List<Mark> taken) {
        for (Iterator<Mark> each = from.values().iterator(); each.hasNext() && taken.size() < most; ) {
            Mark mark = each.next();
            if (mark.number() <= urgent || !delayedUntil.containsKey(mark.key().name())) {
                each.remove();
                waitingBytes -= weight(mark.key());
                taken.add(mark);
            }
        }
    }

    /** Notes that a value of this size was read. If it is large, its next mark waits in proportion. */
    void delayNextRead(DatabaseKey key, int bytes) {
        if (bytes >= LARGE_BYTES) {
            synchronized (this) {
                long now = clock.getAsLong();
                delayedUntil.values().removeIf(until -> until - now <= 0);
                delayedUntil.put(key.name(), now + bytes * DELAY_NANOS_PER_BYTE);
            }
        }
    }

    synchronized boolean has(DatabaseKey key) {
        return waiting.containsKey(key)
                || postponed.containsKey(key)
                || waiting.containsKey(new DatabaseKey(ANY_DATABASE, key.name()));
    }

    /** The number of the latest mark. */
    synchronized long latest() {
        return latest;
    }

    /** Whether the marks up to this number have all been taken, and none was dropped. */
    synchronized boolean areTaken(long number) {
        return !gap && oldest().map(mark -> mark.number() > number).orElse(true);
    }

    private Optional<Mark> oldest() {
        return Stream.concat(waiting.values().stream().limit(1), postponed.values().stream())
                .min(Comparator.comparingLong(Mark::number));
    }

    synchronized Backlog backlog() {
        return new Backlog(
                totalBytes,
                waitingBytes,
                oldest().map(mark -> clock.getAsLong() - mark.since()).orElse(0L));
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
