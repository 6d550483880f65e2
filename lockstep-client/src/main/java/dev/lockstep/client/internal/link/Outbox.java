package dev.lockstep.client.internal.link;

import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A lock-free queue of the commands (attempts) that wait to be written on one connection. Any thread may add, and the event loop takes all
 * of them in order.
 */
final class Outbox {
    /* The outbox is a stack that is linked through the attempts themselves. The event loop takes it whole and reverses it. That costs
     * one compare-and-set for each attempt, and no allocation. Closing replaces the stack with an end mark, so an attempt is either
     * taken by close() or refused, and never forgotten. */

    private static final Object CLOSED = new Object();

    private final AtomicReference<@Nullable Object> head = new AtomicReference<>();

    /** Appends the attempt; false if the outbox is closed. An attempt may be added only once. */
    boolean add(Attempt attempt) {
        return push(attempt, attempt);
    }

    /** Appends one or more attempts in order, with nothing between them. False if the outbox is closed, and has taken none. */
    boolean addAll(List<Attempt> attempts) {
        for (int i = 1; i < attempts.size(); i++) {
            attempts.get(i).previous = attempts.get(i - 1);
        }
        return push(attempts.getFirst(), attempts.getLast());
    }

    @SuppressWarnings("ReferenceEquality") // the end mark is one object
    private boolean push(Attempt first, Attempt last) {
        Object oldHead;
        do {
            oldHead = head.get();
            if (oldHead == CLOSED) {
                return false;
            }
            first.previous = (Attempt) oldHead;
        } while (!head.compareAndSet(oldHead, last));
        return true;
    }

    /** Moves all attempts to {@code target}, which must be empty. */
    void takeAll(List<Attempt> target) {
        swapAndDrain(null, target);
    }

    /** Moves all attempts to {@code target}, which must be empty, and refuses later ones. */
    void close(List<Attempt> target) {
        swapAndDrain(CLOSED, target);
    }

    private void swapAndDrain(@Nullable Object newHead, List<Attempt> target) {
        if (head.getAndSet(newHead) instanceof Attempt taken) {
            Attempt next = taken;
            while (next != null) {
                target.add(next);
                Attempt older = next.previous;
                next.previous = null;
                next = older;
            }
            Collections.reverse(target);
        }
    }
}
