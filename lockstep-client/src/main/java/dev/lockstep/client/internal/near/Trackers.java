package dev.lockstep.client.internal.near;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** The readers of one Lockstep who keep values, and are told of changes together. Thread-safe. */
public final class Trackers {

    private static final long LONGEST = TimeUnit.SECONDS.toNanos(1);

    /** One near cache. */
    public interface Reader {
        long leaseNanos();

        void changed(ByteBuffer key);

        /** The values of a whole shard are no longer valid. */
        void lost();
    }

    private final List<Reader> readers = new CopyOnWriteArrayList<>();
    private final AtomicLong reports = new AtomicLong();
    private volatile long beatNanos = LONGEST;

    public void add(Reader reader) {
        readers.add(reader);
        setBeat();
    }

    public void remove(Reader reader) {
        readers.remove(reader);
        setBeat();
    }

    private synchronized void setBeat() {
        long shortest = LONGEST;
        for (Reader reader : readers) {
            shortest = Math.min(shortest, reader.leaseNanos() / 2);
        }
        beatNanos = shortest;
    }

    boolean isEmpty() {
        return readers.isEmpty();
    }

    /** How often primaries must be asked where they stand, so that no lease ends while one answers in half of it. */
    long beatNanos() {
        return beatNanos;
    }

    /** How many reports primaries have made. */
    public AtomicLong reports() {
        return reports;
    }

    /** The key has changed. */
    void changed(ByteBuffer key) {
        readers.forEach(reader -> reader.changed(key.duplicate()));
    }

    /** All that came over one connection is worth nothing any more. */
    void lost() {
        readers.forEach(Reader::lost);
    }
}
