package dev.lockstep.client.internal.route;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.HeldCallQueue;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Queues the calls of a cluster slot that is changing its owner, or has none, and releases them in order to the new owner. Thread-safe. */
final class SlotHandoff implements CallDestination {
    /* A slot may change its owner while calls are in flight. Calls that reach the old owner too late come back one by one (MOVED), and
     * newer calls sent straight to the new owner would overtake them. So:
     * 1. The handoff replaces the slot's entry in SlotRoutes. All later calls wait here.
     * 2. Every thread that had read the old entry submits its call to the old owner (DispatchBarrier).
     * 3. The old owner returns its queued calls of the slot, and its sent calls are answered or come back (SlotDrain).
     * 4. Once the new owner is known, the calls go there: first those that came back, then those that waited here. Its replicas may answer
     * only once they have all keys of the slot (ReplicaFloor.onSlotImported).
     *
     * After TRYAGAIN and CLUSTERDOWN, calls also pass through a handoff, which leads back to the same owner after a pause. */

    final int slot;

    /** The former owner; null if there was none. */
    final @Nullable ShardRoute source;

    /** The shard to which the slot is attributed in session tokens: the source until the release, and then the new owner. */
    volatile @Nullable ShardRoute owner;

    private final SlotRoutes routes;

    @GuardedBy("this")
    private final List<Call> returned = new ArrayList<>();

    private final HeldCallQueue waiting;

    /** Written under the lock, which callers never take. */
    private volatile @Nullable ShardRoute target;

    @GuardedBy("this")
    private boolean drained;

    @GuardedBy("this")
    private boolean paused;

    private volatile @Nullable ShardRoute releasedTo;
    private volatile String reason;

    SlotHandoff(int slot, @Nullable ShardRoute source, SlotRoutes routes, String reason) {
        this.slot = slot;
        this.source = source;
        this.owner = source;
        this.routes = routes;
        this.reason = reason;
        this.waiting = new HeldCallQueue(routes.handoffLimits);
        this.drained = source == null;
    }

    @Override
    public void submit(Call call) {
        call.setDestination(this);
        if (target == null && routes.refusesUncovered(slot)) {
            call.refuse(waitReason());
            return;
        }
        HeldCallQueue.Outcome outcome = waiting.submit(call);
        if (outcome instanceof HeldCallQueue.Outcome.Rejected rejected) {
            call.refuse(rejected.reason());
        } else if (outcome == HeldCallQueue.Outcome.Accepted.HELD) {
            routes.environment.events().counters().callsHeld.increment();
        }
    }

    /** Takes back a call that the former owner has not executed. It is older than the waiting calls, and so goes before them. */
    void requeue(Call call) {
        synchronized (this) {
            if (releasedTo == null) {
                call.setDestination(this);
                call.markHeld();
                returned.add(call);
                return;
            }
        }
        routes.submit(call);
    }

    /** Sets the slot's next owner, or null if there is none yet. False if the calls have already been released. */
    boolean setTarget(@Nullable ShardRoute next, String newReason) {
        synchronized (this) {
            if (releasedTo != null) {
                return false;
            }
            target = next;
            reason = newReason;
        }
        tryRelease();
        return true;
    }

    /** Whether the shard is the slot's former or next owner, and so may still get calls. */
    boolean refersTo(ShardRoute shard) {
        return shard.equals(source) || shard.equals(target);
    }

    boolean hasTarget() {
        return target != null;
    }

    /** No call of the slot is in flight to the former owner any more. */
    void onDrained() {
        synchronized (this) {
            drained = true;
        }
        tryRelease();
    }

    /** Delays the release until {@link #resume}. */
    synchronized void pause() {
        paused = true;
    }

    void resume() {
        synchronized (this) {
            paused = false;
        }
        tryRelease();
    }

    private void tryRelease() {
        synchronized (this) {
            ShardRoute next = target;
            if (releasedTo != null || !drained || paused || next == null) {
                return;
            }
            if (next != source) {
                routes.reassign(this, next);
            }
            waiting.addFirst(returned);
            returned.clear();
            waiting.release(call -> forward(call, next));
            releasedTo = next;
        }
        routes.finishHandoff(this);
    }

    private static boolean forward(Call call, ShardRoute next) {
        next.submit(call);
        return true;
    }

    /** The shard that the calls were released to; null before the release. */
    @Nullable
    ShardRoute releasedTo() {
        return releasedTo;
    }

    @Override
    public String waitReason() {
        return "hash slot " + slot + " was unavailable (" + reason + ")" + routes.environment.discoveryErrorSuffix();
    }

    synchronized void removeCompleted() {
        returned.removeIf(Call::isDone);
        waiting.removeDone();
    }

    /** Removes and returns all calls. */
    synchronized List<Call> close() {
        waiting.addFirst(returned);
        returned.clear();
        return waiting.removeAll();
    }
}
