package dev.lockstep.sync.internal.transfer.spool;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** Accounts for the disk space that the files of one {@link Spool} share. Thread-safe. */
final class SpoolSpace {

    private final long limitBytes;
    private final AtomicLong usedBytes = new AtomicLong();

    /** The free space that temporary key lists have borrowed. */
    private final Map<KeyList, Long> loans = new ConcurrentHashMap<>();

    SpoolSpace(long limitBytes) {
        this.limitBytes = limitBytes;
    }

    void reserve(long bytes) throws SpoolFullException {
        long newUsedBytes = usedBytes.addAndGet(bytes);
        if (newUsedBytes > limitBytes) {
            usedBytes.addAndGet(-bytes);
            throw new SpoolFullException(bytes, newUsedBytes - bytes, limitBytes);
        }
        if (!loans.isEmpty() && newUsedBytes + lentBytes() > limitBytes) {
            loans.keySet().forEach(KeyList::close);
        }
    }

    /** Lets a list have free space, until {@link #reserve} needs it and closes the list. False if there is not enough. */
    boolean lend(KeyList to, long bytes) {
        loans.merge(to, bytes, Long::sum);
        return usedBytes() + lentBytes() <= limitBytes;
    }

    void returnLoan(KeyList from) {
        loans.remove(from);
    }

    private long lentBytes() {
        return loans.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Counts what is there already, even beyond the limit. */
    void addExisting(long bytes) {
        usedBytes.addAndGet(bytes);
    }

    void release(long bytes) {
        usedBytes.addAndGet(-bytes);
    }

    /** Whether an eighth of it is free. */
    boolean hasRoom() {
        return usedBytes() <= limitBytes - limitBytes / 8;
    }

    long usedBytes() {
        return usedBytes.get();
    }

    long limitBytes() {
        return limitBytes;
    }
}
