package dev.lockstep.client.internal.route;

import dev.lockstep.client.OnUncovered;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.HeldCallLimits;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Scheduler;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Maps each slot of a Redis Cluster to the destination of its calls. Thread-safe, without a lock of its own. Calls without a key use slot 0.
 *
 * <p>An entry is a shard or a {@link SlotHandoff}, which queues calls. It starts as a handoff, and never changes from one shard to another
 * directly, since newer calls would then overtake those that the former owner redirects:
 *
 * <pre>
 * shard   -> handoff   the topology names another owner or none, or the shard redirects a call
 * handoff -> shard     the former owner has no call of the slot left, and the next owner is known
 * </pre>
 */
final class SlotRoutes {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long OWNER_LOOKUP_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    final Environment environment;
    /** The queue limits that all handoffs share. */
    final HeldCallLimits handoffLimits;

    private final Scheduler scheduler;
    private final OnUncovered onUncovered;
    private final Runnable closeRemovedShards;

    private final AtomicReferenceArray<@Nullable CallDestination> entries;
    private final AtomicReferenceArray<@Nullable ShardRoute> topologyOwners;
    private final AtomicIntegerArray moveCounts;
    private final Set<SlotHandoff> handoffs = ConcurrentHashMap.newKeySet();
    private final DispatchBarrier barrier = new DispatchBarrier();
    private final AtomicInteger version = new AtomicInteger();

    /** Counts changes of shards and slot owners, which invalidate the cached {@code labels}. */
    private final AtomicInteger changeCount = new AtomicInteger();

    private volatile @Nullable SlotLabels labels;
    private volatile List<ShardRoute> shards = List.of();

    /** @param closeRemovedShards runs after a shard that has left the topology has handed off a slot */
    SlotRoutes(RouteContext context, int size, Runnable closeRemovedShards) {
        this.environment = context.environment();
        this.handoffLimits = new HeldCallLimits(context.limits());
        this.scheduler = environment.scheduler();
        this.onUncovered = context.limits().onUncovered();
        this.closeRemovedShards = closeRemovedShards;
        this.entries = new AtomicReferenceArray<>(size);
        this.topologyOwners = new AtomicReferenceArray<>(size);
        this.moveCounts = new AtomicIntegerArray(size);
        for (int slot = 0; slot < size; slot++) {
            SlotHandoff uncovered = new SlotHandoff(slot, null, this, "not served by any shard");
            handoffs.add(uncovered);
            entries.set(slot, uncovered);
        }
    }

    int size() {
        return entries.length();
    }

    List<ShardRoute> shards() {
        return shards;
    }

    void submit(Call call) {
        int stripe = barrier.enter();
        try {
            destination(call.slot).submit(call);
        } finally {
            barrier.leave(stripe);
        }
    }

    CallDestination destination(int slot) {
        return Objects.requireNonNull(entries.get(Math.max(0, slot)));
    }

    @Nullable
    ShardRoute owner(int slot) {
        CallDestination entry = destination(slot);
        return entry instanceof SlotHandoff handoff ? handoff.releasedTo() : (ShardRoute) entry;
    }

    @Nullable
    ShardRoute topologyOwner(int slot) {
        return topologyOwners.get(Math.max(0, slot));
    }

    /** The slot's handoff, if it leads away from {@code source}. */
    @Nullable
    SlotHandoff handoffFrom(ShardRoute source, int slot) {
        return destination(slot) instanceof SlotHandoff handoff && handoff.source == source ? handoff : null;
    }

    /** Whether a call to this slot fails at once, since no shard owns it. */
    boolean refusesUncovered(int slot) {
        return onUncovered == OnUncovered.FAIL && !shards.isEmpty() && topologyOwner(slot) == null;
    }

    /** Whether the shard is in the topology, or may still get calls. */
    boolean refersTo(ShardRoute shard) {
        return shards.contains(shard)
                || handoffs.stream().anyMatch(handoff -> handoff.refersTo(shard))
                || IntStream.range(0, size()).anyMatch(slot -> entries.get(slot) == shard);
    }

    /** See {@link Router#slotVersion}. */
    int version() {
        return version.get();
    }

    int moveCount(int slot) {
        return moveCounts.get(slot);
    }

    Map<ShardRoute, String> labels() {
        SlotLabels cached = labels;
        int currentChangeCount = changeCount.get();
        if (cached == null || cached.changeCount() != currentChangeCount) {
            cached = SlotLabels.of(currentChangeCount, shards, size(), entries::get);
            labels = cached;
        }
        return cached.byShard();
    }

    /** Sets the shards of a new topology, before {@link #assign} gives them their slots. */
    void setShards(List<ShardRoute> current) {
        if (!current.containsAll(shards)) {
            version.incrementAndGet();
        }
        if (!current.equals(shards)) {
            shards = List.copyOf(current);
            changeCount.incrementAndGet();
        }
    }

    /** Hands off each slot for which the topology names another owner than before, or whose shard has left it. */
    void assign(@Nullable ShardRoute[] ownerBySlot) {
        Map<ShardRoute, Map<Integer, SlotHandoff>> handoffsBySource = new LinkedHashMap<>();
        for (int slot = 0; slot < ownerBySlot.length; slot++) {
            ShardRoute to = ownerBySlot[slot];
            boolean ownerRemoved = destination(slot) instanceof ShardRoute owner && !shards.contains(owner);
            if (to != topologyOwners.get(slot) || ownerRemoved) {
                topologyOwners.set(slot, to);
                SlotHandoff created = assign(slot, to);
                if (created != null) {
                    handoffsBySource
                            .computeIfAbsent(Objects.requireNonNull(created.source), _ -> new HashMap<>())
                            .put(slot, created);
                }
            }
        }
        handoffsBySource.forEach(this::startDrain);
    }

    /** Returns the new handoff; null if the slot is already there, or an existing handoff now leads there. */
    private @Nullable SlotHandoff assign(int slot, @Nullable ShardRoute to) {
        String reason = to == null ? "no longer served by any shard" : "being rerouted to shard " + to.name();
        for (CallDestination entry = destination(slot); entry != to; entry = destination(slot)) {
            if (entry instanceof SlotHandoff handoff) {
                if (handoff.setTarget(to, reason)) {
                    return null;
                }
                finishHandoff(handoff); // it has just released its calls to another shard
            } else {
                SlotHandoff created = tryCreateHandoff(slot, (ShardRoute) entry, to, false, reason);
                if (created != null) {
                    return created;
                }
            }
        }
        return null;
    }

    /**
     * Hands the slot off after a redirect, and returns its handoff. Null if the slot has already left {@code from}.
     *
     * @param to null if the next owner is not known yet
     * @param pauseNanos the least time for which a new handoff holds the calls
     */
    @Nullable
    SlotHandoff startHandoff(int slot, ShardRoute from, @Nullable ShardRoute to, long pauseNanos, String reason) {
        SlotHandoff created =
                destination(slot) == from ? tryCreateHandoff(slot, from, to, pauseNanos > 0, reason) : null;
        if (created != null) {
            startDrain(from, Map.of(slot, created));
            if (pauseNanos > 0) {
                scheduler.schedule(pauseNanos, created::resume);
            }
            resolveTargetLater(created);
        }
        SlotHandoff handoff = handoffFrom(from, slot);
        if (handoff != null && to != null && !handoff.hasTarget()) {
            handoff.setTarget(to, reason);
        }
        return handoff;
    }

    /** Replaces the entry {@code from} with a handoff; null if another thread has changed the entry first. */
    private @Nullable SlotHandoff tryCreateHandoff(
            int slot, ShardRoute from, @Nullable ShardRoute to, boolean paused, String reason) {
        SlotHandoff handoff = new SlotHandoff(slot, from, this, reason);
        handoff.setTarget(to, reason);
        if (paused) {
            handoff.pause();
        }
        handoffs.add(handoff);
        if (entries.compareAndSet(slot, from, handoff)) {
            return handoff;
        }
        handoffs.remove(handoff);
        return null;
    }

    /** If a redirect names an unknown node, sends the slot to its owner in the topology after a pause. At worst that costs a redirect. */
    private void resolveTargetLater(SlotHandoff handoff) {
        if (!handoff.hasTarget() && handoff.releasedTo() == null) {
            scheduler.schedule(OWNER_LOOKUP_DELAY_NANOS, () -> {
                ShardRoute owner = topologyOwner(handoff.slot);
                if (owner != null && !handoff.hasTarget()) {
                    handoff.setTarget(owner, "being rerouted to shard " + owner.name());
                } else {
                    resolveTargetLater(handoff);
                }
            });
        }
    }

    /** Starts the wait until no call of these slots is in flight to their former owner. The handoffs may then release their calls. */
    private void startDrain(ShardRoute from, Map<Integer, SlotHandoff> created) {
        created.keySet().forEach(moveCounts::incrementAndGet); // before any handoff can release its calls
        drainAfterBarrier(barrier.startWait(), new SlotDrain(from, created));
    }

    private void drainAfterBarrier(DispatchBarrier.Wait wait, SlotDrain drain) {
        if (wait.isDone()) {
            drain.drain();
        } else {
            scheduler.schedule(POLL_NANOS, () -> drainAfterBarrier(wait, drain));
        }
    }

    /** Called just before a handoff releases its calls to a shard other than the slot's former owner. */
    void reassign(SlotHandoff handoff, ShardRoute next) {
        next.onSlotImported(handoff.slot, handoff.source == null);
        if (handoff.source != null) {
            next.lostWrites.onSlotImported(handoff.source.lostWrites);
            handoff.source.history.onSlotExported(next.history);
            version.incrementAndGet();
        }
        handoff.owner = next;
        changeCount.incrementAndGet();
    }

    /** Replaces a released handoff with its shard, so that calls go there directly. */
    void finishHandoff(SlotHandoff handoff) {
        entries.compareAndSet(handoff.slot, handoff, handoff.releasedTo());
        handoffs.remove(handoff);
        ShardRoute from = handoff.source;
        if (from != null && !shards.contains(from)) {
            scheduler.schedule(POLL_NANOS, closeRemovedShards);
        }
    }

    void removeCompleted() {
        handoffs.forEach(SlotHandoff::removeCompleted);
    }

    /** Fails the calls that wait in handoffs. */
    void close() {
        handoffs.forEach(handoff ->
                handoff.close().forEach(call -> call.abort("before Lockstep was closed", "its slot was unavailable")));
    }
}
