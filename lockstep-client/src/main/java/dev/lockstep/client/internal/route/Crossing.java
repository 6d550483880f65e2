package dev.lockstep.client.internal.route;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.HeldCalls;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A queue for the calls of a slot that is changing its owner, or has none. It passes them on in order. Thread-safe. */
final class Crossing implements CallDestination {
    /* A slot may change its owner while calls are in flight. The calls that reach the old owner too late come back one by one (MOVED).
     * Newer calls that went straight to the new owner would overtake them. So:
     *
     *   1. The crossing takes the slot's entry in the table of owners. All later calls wait here.
     *   2. Every thread that had read the old entry hands its call to the old owner's lane (DispatchBarrier).
     *   3. That lane gives up its held calls of the slot, and the calls that it has sent are answered or come back (Evacuation). No
     *      call of the slot is in flight any more.
     *   4. Once the new owner is known, its replicas may answer only if they have all keys that came with the slot
     *      (ShardHistory.slotArrives). The calls go there: first those that came back, then those that waited here.
     *
     * After TRYAGAIN and CLUSTERDOWN, calls also pass a crossing, which leads back to the same owner after a pause. */

    final int slot;

    /** The former owner; null if there was none. */
    final @Nullable ShardRoute from;

    /** The shard to which calls of the slot have last gone, for the labels of tokens. */
    volatile @Nullable ShardRoute owner;

    private final Routes routes;

    @GuardedBy("this")
    private final HeldCalls returned;

    @GuardedBy("this")
    private final HeldCalls waiting;

    @GuardedBy("this")
    private @Nullable ShardRoute to;

    @GuardedBy("this")
    private boolean evacuated;

    @GuardedBy("this")
    private boolean pausing;

    private volatile @Nullable ShardRoute opened;
    private volatile String why;

    Crossing(int slot, @Nullable ShardRoute from, Routes routes, String why) {
        this.slot = slot;
        this.from = from;
        this.owner = from;
        this.routes = routes;
        this.why = why;
        this.returned = new HeldCalls(routes.crossingBounds);
        this.waiting = new HeldCalls(routes.crossingBounds);
        this.evacuated = from == null;
    }

    @Override
    public void submit(Call call) {
        ShardRoute open;
        String refusal = null;
        synchronized (this) {
            open = opened;
            if (open == null) {
                call.goesTo(this);
                refusal = to == null && routes.refusesUncovered(slot) ? trouble() : waiting.add(call);
            }
        }
        if (open != null) {
            open.submit(call);
        } else if (refusal != null) {
            call.refuse(refusal);
        } else {
            routes.environment.events().counters().held.increment();
        }
    }

    /** Takes back a call that the former owner has not executed. It is older than the waiting calls, and so goes before them. */
    void giveBack(Call call) {
        synchronized (this) {
            if (opened == null) {
                call.goesTo(this);
                returned.addLast(call);
                return;
            }
        }
        routes.submit(call);
    }

    /** Sets the slot's next owner, or null if there is none yet. False if the crossing has opened already. */
    boolean leadsTo(@Nullable ShardRoute next, String because) {
        synchronized (this) {
            if (opened != null) {
                return false;
            }
            to = next;
            why = because;
        }
        tryOpen();
        return true;
    }

    /** Whether the shard is the slot's former or next owner, and so may still get calls. */
    synchronized boolean refersTo(ShardRoute shard) {
        return shard.equals(from) || shard.equals(to);
    }

    synchronized boolean hasDestination() {
        return to != null;
    }

    /** No call of the slot is in flight to the former owner any more. */
    void evacuated() {
        synchronized (this) {
            evacuated = true;
        }
        tryOpen();
    }

    /** Keeps the crossing closed until {@link #resume}. */
    synchronized void pause() {
        pausing = true;
    }

    void resume() {
        synchronized (this) {
            pausing = false;
        }
        tryOpen();
    }

    private void tryOpen() {
        synchronized (this) {
            ShardRoute next = to;
            if (opened != null || !evacuated || pausing || next == null) {
                return;
            }
            if (next != from) {
                routes.reassign(this, next);
            }
            // Under the lock, so that no new call overtakes those that have waited.
            returned.drain(call -> pass(call, next));
            waiting.drain(call -> pass(call, next));
            opened = next;
        }
        routes.leave(this);
    }

    private static boolean pass(Call call, ShardRoute next) {
        next.submit(call);
        return true;
    }

    /** The shard that the crossing has opened to; null while it is closed. */
    @Nullable
    ShardRoute opened() {
        return opened;
    }

    @Override
    public String trouble() {
        return "slot " + slot + " had no owner to send it to (" + why + routes.environment.problem() + ")";
    }

    /** Forgets calls that have ended. */
    synchronized void sweep() {
        returned.removeDone();
        waiting.removeDone();
    }

    /** Removes and returns all calls. */
    synchronized List<Call> close() {
        List<Call> left = returned.removeAll();
        left.addAll(waiting.removeAll());
        return left;
    }
}
