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

/** The DELETE step of one invalidation, and the timeout that its attempts share. Not thread-safe. */
public final class Deletions {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final Map<Integer, List<String>> keysBySlot;
    private final DatabaseGate gate;
    private final RedisEntries entries;
    private final LongSupplier nanoClock;
    private final long timeoutNanos;

    /** Each yields the replication ID of the server that ran it. */
    private final Map<Integer, CompletionStage<String>> pendingBySlot = new HashMap<>();

    private long checkedAtNanos;
    private long waitedNanos;

    /** @param timeoutNanos how long Redis may be unreachable before the slots are closed */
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
        checkedAtNanos = nanoClock.getAsLong();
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
                    // If the database is away too, the slot cannot be closed, and Redis may come back with the value.
                    if (!epoch.hasReplicationId(replicationId)) {
                        gate.snapshots().revokeStaleReads();
                    }
                    return replicationId;
                }));
            }
        }
    }

    /**
     * Waits for the replies, and returns the next state.
     *
     * @param snapshot read after {@link #send}
     */
    public InvalidationState await(InvalidationState state, GateSnapshot snapshot) throws InterruptedException {
        Map<Integer, String> replicationIdBySlot = new HashMap<>();
        for (Map.Entry<Integer, CompletionStage<String>> pending : pendingBySlot.entrySet()) {
            replicationIdBySlot.put(pending.getKey(), awaitReply(pending.getValue(), pending.getKey()));
        }
        InvalidationState next = state.afterDelete(replicationIdBySlot, snapshot, hasTimeLeft());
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
                if (!hasTimeLeft() || gate.lastKnownState().epochAt(slot).isClosed()) {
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
     * A long gap between two checks is a pause of this process or a slow statement, so only part of it counts. Otherwise it would close the
     * slots of a healthy server, which empties the caches of all processes.
     */
    private boolean hasTimeLeft() {
        long nowNanos = nanoClock.getAsLong();
        waitedNanos += Math.min(nowNanos - checkedAtNanos, timeoutNanos / 4);
        checkedAtNanos = nowNanos;
        return waitedNanos < timeoutNanos;
    }
}
