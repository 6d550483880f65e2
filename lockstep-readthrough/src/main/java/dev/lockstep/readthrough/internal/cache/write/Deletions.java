package dev.lockstep.readthrough.internal.cache.write;

import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.InvalidationState;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;

/**
 * Deletes the keys of one invalidation in Redis. Each attempt is a {@link #send} and an {@link #await}, and all attempts share one timeout.
 * After it, the caller closes the remaining slots in the gate instead. Not thread-safe.
 */
public final class Deletions {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final Map<Integer, List<String>> keysBySlot;
    private final DatabaseGate gate;
    private final RedisEntries entries;
    private final LongSupplier nanoClock;
    private final long timeoutNanos;

    /** Each yields the replication ID of the server that ran it. */
    private final Map<Integer, CompletionStage<String>> pendingBySlot = new HashMap<>();

    private long countedUntilNanos;
    private long waitedNanos;

    public Deletions(
            Map<Integer, List<String>> keysBySlot,
            DatabaseGate gate,
            RedisEntries entries,
            LongSupplier nanoClock,
            long timeoutNanos) {
        this.keysBySlot = keysBySlot;
        this.gate = gate;
        this.entries = entries;
        this.nanoClock = nanoClock;
        this.timeoutNanos = timeoutNanos;
        countedUntilNanos = nanoClock.getAsLong();
    }

    /** Sends one DEL per open slot. Does not wait, so that the gate can be read meanwhile. */
    public void send(InvalidationState state) {
        pendingBySlot.clear();
        GateState gateState = gate.lastKnownState();
        for (int slot : state.pendingSlots()) {
            List<String> keys = keysBySlot.get(slot);
            GateState.SlotEpoch epoch = gateState.epochAt(slot);
            if (keys != null && !epoch.isClosed()) {
                pendingBySlot.put(slot, entries.delete(keys).thenApply(replicationId -> {
                    // The old value may have survived. If the database is down too, nobody can close the slot, and a
                    // stale read would return that value.
                    if (!epoch.hasReplicationId(replicationId)) {
                        gate.snapshots().revokeStaleReads();
                    }
                    return replicationId;
                }));
            }
        }
    }

    /** Waits for the replies, and returns the next state. The snapshot must have been read after {@link #send}. */
    public InvalidationState await(InvalidationState state, GateSnapshot snapshot) throws InterruptedException {
        Map<Integer, String> replicationIdBySlot = new HashMap<>();
        for (Map.Entry<Integer, CompletionStage<String>> pending : pendingBySlot.entrySet()) {
            replicationIdBySlot.put(pending.getKey(), awaitReply(pending.getValue(), pending.getKey()));
        }
        countWaitedTime();
        boolean mayRetry = waitedNanos < timeoutNanos;
        InvalidationState next = state.afterDelete(replicationIdBySlot, snapshot, mayRetry);
        if (next.nextStep() == InvalidationState.Step.DELETE) {
            // A failover may be under way, so have the gate record the new replication ID sooner.
            gate.pollFaster();
            TimeUnit.NANOSECONDS.sleep(POLL_NANOS);
        }
        return next;
    }

    /** Returns an empty ID on failure, after the timeout, or if another writer closes the slot. */
    private String awaitReply(CompletionStage<String> pending, int slot) throws InterruptedException {
        while (true) {
            try {
                return pending.toCompletableFuture().get(POLL_NANOS, TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                countWaitedTime();
                if (waitedNanos >= timeoutNanos
                        || gate.lastKnownState().epochAt(slot).isClosed()) {
                    return "";
                }
                if (waitedNanos > timeoutNanos / 10) { // more than the latency of a distant server
                    gate.pollFaster();
                }
            } catch (ExecutionException e) {
                return "";
            }
        }
    }

    /**
     * Adds the time since the last call, but at most a quarter of the timeout. A longer gap is a pause of this process or a slow statement,
     * which must not close the slots of a healthy server: that empties the caches of all processes.
     */
    private void countWaitedTime() {
        long nowNanos = nanoClock.getAsLong();
        waitedNanos += Math.min(nowNanos - countedUntilNanos, timeoutNanos / 4);
        countedUntilNanos = nowNanos;
    }
}
