package dev.lockstep.client.internal.call;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A queue of calls that wait to be sent, limited in number and bytes. Guarded by its owner's lock. */
public final class HeldCalls {

    private final ArrayDeque<Call> queue = new ArrayDeque<>();
    private final HeldBounds bounds;

    public HeldCalls(HeldBounds bounds) {
        this.bounds = bounds;
    }

    /** Appends the call and returns null, or returns why the limits do not allow that. */
    @Nullable
    public String add(Call call) {
        long size = call.request.length();
        String refusal = bounds.refusal(size);
        if (refusal != null) {
            removeDone();
            refusal = bounds.refusal(size);
        }
        if (refusal == null) {
            addLast(call);
        }
        return refusal;
    }

    /** Appends a call that was accepted earlier, so the limits do not apply. */
    public void addLast(Call call) {
        if (!call.isDone()) { // otherwise it would count against the bounds until the next sweep
            queue.addLast(call);
            added(call);
        }
    }

    /** Puts calls that had been sent back at the head. They were accepted earlier, so the limits do not apply. */
    public void addFirst(List<Call> calls) {
        for (int i = calls.size() - 1; i >= 0; i--) {
            queue.addFirst(calls.get(i));
            added(calls.get(i));
        }
    }

    /** Hands the calls out in order, until {@code takes} refuses one. */
    public void drain(Predicate<Call> takes) {
        for (Call next = queue.pollFirst(); next != null; next = queue.pollFirst()) {
            removed(next);
            if (!next.isDone() && !takes.test(next)) {
                addFirst(List.of(next));
                return;
            }
        }
    }

    public Stream<Call> stream() {
        return queue.stream();
    }

    public void removeDone() {
        remove(Call::isDone);
    }

    /** Removes and returns the calls that match. The others keep their order. */
    public List<Call> remove(Predicate<Call> which) {
        List<Call> removed = new ArrayList<>();
        queue.removeIf(call -> {
            boolean gone = which.test(call);
            if (gone) {
                removed.add(call);
                removed(call);
            }
            return gone;
        });
        return removed;
    }

    public List<Call> removeAll() {
        return remove(call -> true);
    }

    private void added(Call call) {
        call.held = true;
        bounds.added(call.request.length());
    }

    private void removed(Call call) {
        call.held = false;
        bounds.removed(call.request.length());
    }
}
