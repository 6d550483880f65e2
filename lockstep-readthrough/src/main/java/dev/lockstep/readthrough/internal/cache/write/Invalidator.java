package dev.lockstep.readthrough.internal.cache.write;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.InvalidationState;
import dev.lockstep.readthrough.internal.cache.protocol.NearLease;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RecentGenerations;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Invalidates cache keys before a transaction commits, by running the steps of {@link InvalidationState}:
 *
 * <ol>
 *   <li>Take the keys' database locks, which stop readers from caching them until the transaction ends.
 *   <li>Delete the keys in Redis. This also removes the claims of loads in progress, so that these store nothing. A deletion counts
 *       only if the server's replication ID matches the gate. Otherwise it is retried.
 *   <li>After the timeout, close the slots in the gate instead, so that readers bypass Redis.
 *   <li>Wait until what other processes hold in memory has expired: older snapshots of the gate, the generation tokens of a cleared
 *       namespace, and near-cache entries, which may outlive a deletion by their lease.
 * </ol>
 */
public final class Invalidator {

    private static final Logger log = LoggerFactory.getLogger(Invalidator.class);

    private final WriterTransactions transactions;
    private final DatabaseGate gate;
    private final Keyspace keyspace;
    /** The gate as this cache's readers use it. On MySQL it also tracks which schemas have lock tables. */
    private final Gate readerGate;

    private final Warnings warnings;
    private final RedisEntries entries;
    private final LongSupplier nanoClock;
    private final long redisTimeoutNanos;

    /** @param redisTimeoutNanos how long Redis may be unreachable before the writer continues without it */
    public Invalidator(
            WriterTransactions transactions,
            Keyspace keyspace,
            Gate readerGate,
            RedisEntries entries,
            LongSupplier nanoClock,
            Warnings warnings,
            long redisTimeoutNanos) {
        this.transactions = transactions;
        this.keyspace = keyspace;
        this.readerGate = readerGate;
        this.entries = entries;
        this.nanoClock = nanoClock;
        this.warnings = warnings;
        this.redisTimeoutNanos = redisTimeoutNanos;
        gate = transactions.gate();
        // The lock ID of some key may equal that of this whole cache. That key must then take another lock.
        transactions.lockBudget().reserve(keyspace.lockId());
    }

    /** Waits until all readers of this cache know which schema's lock table this process uses. Only MySQL and MariaDB need this. */
    public void publishLockLocation() throws InterruptedException {
        TimeUnit.NANOSECONDS.sleep(readerGate.publishLockLocation());
    }

    /**
     * Returns when no reader can get the old values any more, so that the transaction may commit.
     *
     * @param transaction null if the change is already committed. Any later load then sees it, so no lock is needed
     * @param keysByNamespaceLock the keys to delete, by the lock ID of their namespace
     * @param leaseIds identify the near caches that may hold these keys
     * @param deferWait true to skip the wait for near caches and generation tokens, because the caller does it before the commit
     * @return how long that wait is, in nanoseconds
     */
    public long invalidate(
            @Nullable Connection transaction,
            Map<Integer, List<RedisKey>> keysByNamespaceLock,
            Set<Integer> leaseIds,
            boolean deferWait)
            throws SQLException, InterruptedException {
        List<RedisKey> redisKeys =
                keysByNamespaceLock.values().stream().flatMap(List::stream).toList();
        Map<Integer, List<String>> keysBySlot =
                redisKeys.stream().collect(groupingBy(RedisKey::slot, mapping(RedisKey::key, toList())));
        Deletions deletions = new Deletions(keysBySlot, gate, entries, nanoClock, redisTimeoutNanos);
        long generationWaitNanos = RecentGenerations.writerWaitNanos(redisKeys);
        long leaseNanos = 0;
        InvalidationState state = InvalidationState.start(keysBySlot.keySet());
        while (state.nextStep() != InvalidationState.Step.COMMIT) {
            switch (state.nextStep()) {
                case LOCK -> {
                    if (transaction != null) {
                        transactions.acquireLocks(transaction, keysByNamespaceLock, this::warnOfNoWrite);
                    }
                    state = state.advance();
                }
                case DELETE -> {
                    deletions.send(state);
                    // A process that was paused for long may first have to list its format in the gate again.
                    GateSnapshot snapshot = gate.rejoinIfRemoved(
                            transaction == null ? gate.readFresh() : transactions.readGate(transaction));
                    leaseNanos = Math.max(leaseNanos, maxLeaseNanos(snapshot, leaseIds));
                    state = deletions.await(state, snapshot);
                }
                case CLOSE_SLOTS -> {
                    state = state.afterCloseSlots(gate.closeSlots(state.pendingSlots()));
                    gate.pollFaster();
                }
                case WAIT -> {
                    // Other processes may trust older epochs for VALIDITY_NANOS after this one first saw the new ones.
                    Long epochsKnownSinceNanos = state.epochsKnownSinceNanos();
                    for (int leaseId : leaseIds) {
                        // Read again, since a process may have added a near cache meanwhile.
                        leaseNanos = Math.max(leaseNanos, gate.nearWaitNanos(leaseId));
                    }
                    long snapshotWaitNanos = epochsKnownSinceNanos == null
                            ? 0
                            : epochsKnownSinceNanos + GateSnapshot.VALIDITY_NANOS - nanoClock.getAsLong();
                    TimeUnit.NANOSECONDS.sleep(
                            Math.max(snapshotWaitNanos, deferWait ? 0 : Math.max(generationWaitNanos, leaseNanos)));
                    state = state.advance();
                }
                case COMMIT -> {}
            }
        }
        if (transaction == null && leaseNanos > 0) {
            warnings.warnOnce(
                    "Each eviction from the cache '{}' outside a transaction takes {} ms, because it waits for all"
                            + " near caches to drop the key. Run your evictions in one transaction so that they wait only"
                            + " once, or disable the near cache in every application that shares this cache",
                    keyspace,
                    TimeUnit.NANOSECONDS.toMillis(leaseNanos));
            suspendNearCachesIfInLoop(leaseIds, leaseNanos);
        }
        return Math.max(generationWaitNanos, leaseNanos);
    }

    /** Separate calls outside of a transaction cannot share one wait, so a loop would otherwise wait once for each key. */
    private void suspendNearCachesIfInLoop(Set<Integer> leaseIds, long leaseNanos) {
        long untilNanos = nanoClock.getAsLong() + leaseNanos;
        if (!transactions.loopDetector().recordWait(Thread.currentThread(), leaseNanos, untilNanos)) {
            return;
        }
        boolean suspended = false;
        for (int leaseId : leaseIds) {
            suspended |= gate.suspendNearCaches(leaseId);
        }
        if (suspended) {
            log.info(
                    "A thread is evicting from the cache '{}' in a loop without a transaction. To speed up the loop,"
                            + " near caching for this cache is suspended for {} s in all applications, and reads go"
                            + " to Redis. To avoid this, run the loop in one transaction",
                    keyspace,
                    NearLease.SUSPENSION_DURATION.toSeconds());
        }
    }

    /**
     * The longest lease in this snapshot. The caller keeps the maximum over all snapshots, since a near cache may still use a lease that a
     * later snapshot no longer has.
     */
    private long maxLeaseNanos(GateSnapshot snapshot, Set<Integer> leaseIds) {
        long maxNanos = 0;
        for (int leaseId : leaseIds) {
            maxNanos = Math.max(maxNanos, snapshot.nearWaitNanos(leaseId, nanoClock.getAsLong()));
        }
        return maxNanos;
    }

    private void warnOfNoWrite() {
        warnings.warnOnce(
                "An entry of the cache '{}' was evicted in a transaction that has not written anything yet. This"
                        + " is harmless if the transaction writes later. If the write was already committed, readers may"
                        + " have seen a stale value before the eviction. Evict in the same transaction as the write",
                keyspace);
    }

    /** The longest lease of this cache's near caches, as last read from the gate. */
    public long leaseNanos() {
        return gate.nearWaitNanos(keyspace.leaseId());
    }

    /** Call it if a deletion has failed. It stops stale reads until the gate is read again, since they could return the old value. */
    public void revokeStaleReads() {
        gate.snapshots().revokeStaleReads();
    }

    public boolean hasSameDatabase(Invalidator other) {
        return gate == other.gate;
    }
}
