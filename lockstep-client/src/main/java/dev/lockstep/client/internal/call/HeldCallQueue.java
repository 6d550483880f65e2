package dev.lockstep.client.internal.call;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A queue of calls that wait for a primary or a slot owner, limited in number and bytes. Once it is released, new calls pass straight
 * through it.
 *
 * <p>Any thread may {@link #submit}, which takes no lock. The other methods are guarded by the owner's lock.
 */
public final class HeldCallQueue {
    /* Callers push onto a stack, which the owner moves to its queue before it looks at that. A release replaces the empty stack with
     * the calls' destination in one step, so no new call overtakes one that has waited. */

    /** What becomes of a new call. */
    private sealed interface Entrance {}

    private record Open(Predicate<Call> destination) implements Entrance {}

    private record Arrival(Call call, @Nullable Arrival earlier) implements Entrance {}

    /** What {@link #submit} has done with a call. */
    public sealed interface Outcome {
        /** The call needs no queueing, or is queued. */
        enum Accepted implements Outcome {
            PASSED,
            HELD
        }

        /** The limits do not allow another call. */
        record Rejected(String reason) implements Outcome {}
    }

    private final AtomicReference<@Nullable Entrance> entrance = new AtomicReference<>();
    private final ArrayDeque<Call> queue = new ArrayDeque<>();
    private final HeldCallLimits limits;
    private final Predicate<Call> bypass;

    public HeldCallQueue(HeldCallLimits limits) {
        this(limits, _ -> false);
    }

    /** @param bypass sees each new call in order, under the owner's lock, and returns true if it has sent it ahead of the queue */
    public HeldCallQueue(HeldCallLimits limits, Predicate<Call> bypass) {
        this.limits = limits;
        this.bypass = bypass;
    }

    /** Passes the call on, or queues it. A destination that does not take it ends the release. */
    public Outcome submit(Call call) {
        while (true) {
            Entrance current = entrance.get();
            if ((current instanceof Open open && open.destination.test(call)) || call.isDone()) {
                return Outcome.Accepted.PASSED;
            }
            String rejection = limits.rejectionReason(call.request.length());
            if (rejection != null) {
                return new Outcome.Rejected(rejection);
            }
            onAdded(call);
            if (entrance.compareAndSet(current, new Arrival(call, current instanceof Arrival last ? last : null))) {
                return Outcome.Accepted.HELD;
            }
            onRemoved(call);
        }
    }

    /** Passes the queued calls to the destination in order, and then all new ones. Stops at a call that it does not take. */
    public void release(Predicate<Call> destination) {
        hold();
        Open open = new Open(destination);
        do {
            takeArrivals();
            for (Call next = queue.pollFirst(); next != null; next = queue.pollFirst()) {
                onRemoved(next);
                if (!next.isDone() && !destination.test(next)) {
                    addFirst(List.of(next));
                    return;
                }
            }
        } while (!entrance.compareAndSet(null, open));
    }

    /** Queues new calls again. */
    public void hold() {
        entrance.updateAndGet(current -> current instanceof Open ? null : current);
    }

    /** Moves the new calls to the queue, except those that bypass it. */
    public void takeArrivals() {
        if (!(entrance.get() instanceof Arrival)) {
            return;
        }
        ArrayDeque<Call> arrived = new ArrayDeque<>();
        for (Arrival each = (Arrival) entrance.getAndSet(null); each != null; each = each.earlier) {
            arrived.addFirst(each.call);
        }
        for (Call call : arrived) {
            if (bypass.test(call)) {
                limits.onRemoved(call.request.length());
            } else {
                queue.addLast(call);
            }
        }
    }

    /** Puts calls that had been sent back at the head. They were accepted earlier, so the limits do not apply. */
    public void addFirst(List<Call> calls) {
        for (int i = calls.size() - 1; i >= 0; i--) {
            Call call = calls.get(i);
            if (!call.isDone()) { // otherwise it would count against the limits until another call ends
                queue.addFirst(call);
                onAdded(call);
            }
        }
    }

    public Stream<Call> stream() {
        takeArrivals();
        return queue.stream();
    }

    public void removeDone() {
        remove(Call::isDone);
    }

    /** Removes and returns the calls that match. The others keep their order. */
    public List<Call> remove(Predicate<Call> filter) {
        takeArrivals();
        List<Call> removed = new ArrayList<>();
        queue.removeIf(call -> {
            boolean matches = filter.test(call);
            if (matches) {
                removed.add(call);
                onRemoved(call);
            }
            return matches;
        });
        return removed;
    }

    public List<Call> removeAll() {
        return remove(_ -> true);
    }

    private void onAdded(Call call) {
        call.markHeld();
        limits.onAdded(call.request.length());
    }

    private void onRemoved(Call call) {
        call.markUnsent();
        limits.onRemoved(call.request.length());
    }
}
