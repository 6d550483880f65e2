package dev.lockstep.sync.internal.spool;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** The disk space that the files of one spool share. Thread-safe. */
final class SpoolSpace {

    private final long limit;
    private final AtomicLong used = new AtomicLong();

    /** What lists have of the space that is not {@link #used}. */
    private final Map<KeyList, Long> loans = new ConcurrentHashMap<>();

    SpoolSpace(long limit) {
        this.limit = limit;
    }

    void take(long bytes) throws SpoolFullException {
        long now = used.addAndGet(bytes);
        if (now > limit) {
            used.addAndGet(-bytes);
            throw new SpoolFullException(bytes, now - bytes, limit);
        }
        if (!loans.isEmpty() && now + lent() > limit) {
            loans.keySet().forEach(KeyList::close);
        }
    }

    /** Lets a list have free space, until {@link #take} needs it and closes the list. False if there is not enough. */
    boolean lend(KeyList to, long bytes) {
        loans.merge(to, bytes, Long::sum);
        return used() + lent() <= limit;
    }

    void giveBack(KeyList from) {
        loans.remove(from);
    }

    private long lent() {
        return loans.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Counts what is there already, even beyond the limit. */
    void addExisting(long bytes) {
        used.addAndGet(bytes);
    }

    void release(long bytes) {
        used.addAndGet(-bytes);
    }

    /** Whether an eighth of it is free. */
    boolean hasRoom() {
        return used() <= limit - limit / 8;
    }

    long used() {
        return used.get();
    }

    long limit() {
        return limit;
    }
}
