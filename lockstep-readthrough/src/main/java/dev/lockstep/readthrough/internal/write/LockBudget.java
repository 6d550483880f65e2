package dev.lockstep.readthrough.internal.write;

import dev.lockstep.readthrough.internal.jdbc.Sql;
import dev.lockstep.readthrough.internal.redis.Cell;
import java.sql.Connection;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;

/**
 * Chooses the locks of a transaction: those of its keys while they are few, and else the one lock of their cache.
 *
 * <p>Readers ask for both, so either one is safe. But all caches share the locks of keys, and PostgreSQL keeps locks in a table of fixed
 * size that all programs share. With its cache's lock, a large transaction keeps only that cache from being filled.
 */
final class LockBudget {

    /** Half of what PostgreSQL reserves for a transaction by default. */
    static final int MOST = 32;

    private final UnaryOperator<BitSet> free;
    private final Set<Integer> ofCaches = ConcurrentHashMap.newKeySet();
    /** The locks that a connection may still hold: JDBC does not say when a transaction ends. */
    private final Map<Connection, BitSet> taken = Sql.byConnection();

    /** @param free returns the locks that no transaction holds */
    LockBudget(UnaryOperator<BitSet> free) {
        this.free = free;
    }

    /** Reserves the lock of a cache. A key of another cache must not take it, or this cache could not be filled. */
    void reserve(int lock) {
        ofCaches.add(lock);
    }

    /** @param changed by the locks of their caches */
    BitSet choose(Connection transaction, Map<Integer, List<Cell>> changed) {
        BitSet held = taken.computeIfAbsent(transaction, any -> new BitSet());
        BitSet chosen = new BitSet();
        changed.forEach((cache, cells) -> {
            BitSet wanted = new BitSet();
            for (Cell cell : cells) {
                int lock = cell.lock();
                wanted.set(ofCaches.contains(lock) ? cache : lock);
            }
            if (wanted.get(cache) || stillHolds(held, cache) || !fits(wanted, held, chosen)) {
                chosen.set(cache);
            } else {
                chosen.or(wanted);
            }
        });
        held.or(chosen);
        return chosen;
    }

    /** Saves a large transaction from querying all its locks with each further call. */
    private boolean stillHolds(BitSet held, int cache) {
        if (held.get(cache)) {
            BitSet one = new BitSet();
            one.set(cache);
            held.andNot(free.apply(one));
        }
        return held.get(cache);
    }

    private boolean fits(BitSet wanted, BitSet held, BitSet chosen) {
        int room = MOST - chosen.cardinality() - wanted.cardinality();
        if (room >= 0 && held.cardinality() > room) {
            held.andNot(free.apply(held));
        }
        return held.cardinality() <= room;
    }
}
