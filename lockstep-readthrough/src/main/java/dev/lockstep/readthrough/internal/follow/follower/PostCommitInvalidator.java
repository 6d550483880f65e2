package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.InvalidationState;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.cache.write.Deletions;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Deletes cache keys for commits that are already visible, and so needs no database lock. Thread-safe.
 *
 * <p>A deletion counts only if it ran under the replication ID recorded in the gate, since readers trust only that primary. Otherwise it is
 * retried. After the timeout the slots are closed in the gate, which makes readers bypass Redis.
 *
 * @param redisTimeoutNanos how long Redis may be unreachable before the slots are closed
 */
record PostCommitInvalidator(
        DatabaseGate gate,
        RedisEntries entries,
        BooleanSupplier isCluster,
        LongSupplier nanoClock,
        long redisTimeoutNanos) {

    /** A batch of this size keeps a server busy for about a millisecond. */
    private static final int BATCH_SIZE = 2_000;

    /** Returns when no process trusts an earlier entry of these keys, except in its in-process caches. */
    void delete(List<RedisKey> redisKeys) throws SQLException, InterruptedException {
        boolean hasSlots = isCluster.getAsBoolean();
        for (int from = 0; from < redisKeys.size(); from += BATCH_SIZE) {
            // Without a cluster, all slots have the same gate state, so slot 0 stands for all.
            deleteBatch(redisKeys.subList(from, Math.min(redisKeys.size(), from + BATCH_SIZE)).stream()
                    .collect(Collectors.groupingBy(
                            redisKey -> hasSlots ? redisKey.slot() : 0,
                            Collectors.mapping(RedisKey::key, Collectors.toList()))));
        }
    }

    private void deleteBatch(Map<Integer, List<String>> keysBySlot) throws SQLException, InterruptedException {
        Deletions deletions = new Deletions(keysBySlot, gate, entries, nanoClock, redisTimeoutNanos);
        // advance() skips the LOCK step.
        InvalidationState state = InvalidationState.start(keysBySlot.keySet()).advance();
        while (state.nextStep() != InvalidationState.Step.WAIT) {
            if (state.nextStep() == InvalidationState.Step.CLOSE_SLOTS) {
                state = state.afterCloseSlots(gate.closeSlots(state.pendingSlots()));
                gate.pollFaster();
            } else {
                deletions.send(state);
                state = deletions.await(state, gate.readFresh());
            }
        }
        // Other processes may trust older epochs for VALIDITY_NANOS after this one first saw the new ones.
        Long epochsKnownSinceNanos = state.epochsKnownSinceNanos();
        if (epochsKnownSinceNanos != null) {
            TimeUnit.NANOSECONDS.sleep(epochsKnownSinceNanos + GateSnapshot.VALIDITY_NANOS - nanoClock.getAsLong());
        }
    }
}
