package dev.lockstep.readthrough.internal.cache.write;

import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.sql.Connection;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;

/**
 * Lock escalation for a transaction that changes cached rows: it takes one database lock per key while there are few, and otherwise the
 * single lock of the whole cache.
 *
 * <p>Readers check both before they cache a value, so either is safe. But all caches share the key locks, and PostgreSQL keeps the locks of
 * all programs in a table of fixed size. With the cache's lock, a large transaction blocks fills of that cache only.
 */
final class LockBudget {

    /** Half of what PostgreSQL reserves for a transaction by default. */
    static final int MAX_KEY_LOCKS = 32;

    private final UnaryOperator<BitSet> findFreeLocks;
    private final Set<Integer> cacheLockIds = ConcurrentHashMap.newKeySet();
    /** The locks that a connection may still hold: JDBC does not say when a transaction ends. */
    private final Map<Connection, BitSet> heldByConnection = Sql.newWeakConnectionMap();

    /** @param findFreeLocks returns the locks that no transaction holds */
    LockBudget(UnaryOperator<BitSet> findFreeLocks) {
        this.findFreeLocks = findFreeLocks;
    }

    /**
     * Reserves the ID of a whole-cache lock. A key that hashes to a reserved ID takes its own cache's lock instead, so that it does not
     * block all fills of another cache.
     */
    void reserve(int lockId) {
        cacheLockIds.add(lockId);
    }

    /** Returns the IDs of the locks that the transaction must take, and counts them against its budget. */
    BitSet chooseLocks(Connection transaction, Map<Integer, List<RedisKey>> keysByCacheLock) {
        BitSet maybeHeld = heldByConnection.computeIfAbsent(transaction, any -> new BitSet());
        BitSet chosen = new BitSet();
        keysByCacheLock.forEach((cacheLockId, redisKeys) -> {
            BitSet keyLocks = new BitSet();
            for (RedisKey redisKey : redisKeys) {
                int lockId = redisKey.lockId();
                keyLocks.set(cacheLockIds.contains(lockId) ? cacheLockId : lockId);
            }
            boolean needsCacheLock = keyLocks.get(cacheLockId) || recheckHeld(maybeHeld, cacheLockId);
            if (needsCacheLock || !tryMakeRoom(keyLocks, maybeHeld, chosen)) {
                chosen.set(cacheLockId);
            } else {
                chosen.or(keyLocks);
            }
        });
        maybeHeld.or(chosen);
        return chosen;
    }

    /** Forgets the lock if it is free by now, and returns whether it is still held. Saves a large transaction the check of all locks. */
    private boolean recheckHeld(BitSet maybeHeld, int cacheLockId) {
        if (maybeHeld.get(cacheLockId)) {
            BitSet cacheLock = new BitSet();
            cacheLock.set(cacheLockId);
            maybeHeld.andNot(findFreeLocks.apply(cacheLock));
        }
        return maybeHeld.get(cacheLockId);
    }

    /** Returns whether the key locks fit into the budget, if necessary after forgetting the locks that are free by now. */
    private boolean tryMakeRoom(BitSet keyLocks, BitSet maybeHeld, BitSet chosen) {
        int remaining = MAX_KEY_LOCKS - chosen.cardinality() - keyLocks.cardinality();
        if (remaining >= 0 && maybeHeld.cardinality() > remaining) {
            maybeHeld.andNot(findFreeLocks.apply(maybeHeld));
        }
        return maybeHeld.cardinality() <= remaining;
    }
}
