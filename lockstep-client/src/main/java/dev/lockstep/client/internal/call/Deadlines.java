package dev.lockstep.client.internal.call;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.runtime.Scheduler;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * All open calls, so that each one ends at its deadline, wherever it waits.
 *
 * <p>Any thread may add calls, and one timer thread sweeps. A sweep every few milliseconds costs less than a timer for each call,
 * since most calls have ended before a sweep sees them. The sweeps stop while no call is open.
 */
public final class Deadlines {
    /* New calls form stacks that are linked through the calls themselves. A sweep takes each stack whole, and moves the calls that are
     * still open to its own list. */

    public static final long SWEEP = TimeUnit.MILLISECONDS.toNanos(5);

    /** A sweep that is this late shows that the process has stood still. Replies that came meanwhile get a moment to be read. */
    private static final long STALL = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long AFTER_STALL = TimeUnit.MILLISECONDS.toNanos(30);
    /** The interval while all open calls block in a server, far from their deadlines, as those of idle queue consumers do. */
    static final long SLOW_SWEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final int STRIPES = 4;

    /** Ends calls before their deadline. Runs with each sweep, on the timer thread and under no lock. */
    public interface Limiter {
        /** Returns whether it has ended any of the open calls. */
        boolean enforce(List<Call> open, long now);
    }

    private final Scheduler scheduler;
    private final @Nullable Limiter limiter;

    /** Takes ended calls out of the queues in which they count against a limit. */
    private final Runnable afterExpiry;

    private final AtomicReferenceArray<@Nullable Call> newest = new AtomicReferenceArray<>(STRIPES);

    private final AtomicBoolean sweepPlanned = new AtomicBoolean();

    @GuardedBy("this")
    private final List<Call> open = new ArrayList<>();

    /** Whether a call has expired since the last sweep. Confined to the timer thread. */
    private boolean expired;

    private volatile long sweptAt;

    /** Written only by the timer thread. */
    private volatile boolean slowSweepPlanned;

    public Deadlines(Scheduler scheduler, Runnable afterExpiry, @Nullable Limiter limiter) {
        this.limiter = limiter;
        this.afterExpiry = afterExpiry;
        this.scheduler = scheduler;
        this.sweptAt = scheduler.now();
    }

    public void add(Call call) {
        add(call, call);
        expireIfShort(call);
    }

    /** The next sweep would come too late for a call with so little time. */
    private void expireIfShort(Call call) {
        long left = call.deadline - call.invokedAt;
        if (left < 2 * SWEEP) {
            scheduler.later(left, () -> expire(call));
        }
    }

    public void addAll(List<Call> calls) {
        calls.forEach(this::expireIfShort);
        for (int i = 1; i < calls.size(); i++) {
            calls.get(i).addedBefore = calls.get(i - 1);
        }
        if (!calls.isEmpty()) {
            add(calls.get(0), calls.get(calls.size() - 1));
        }
    }

    /** Adds a chain of calls, each of which links to the one before. */
    private void add(Call first, Call last) {
        int stripe = (int) Thread.currentThread().getId() & (STRIPES - 1);
        Call before;
        do {
            before = newest.get(stripe);
            first.addedBefore = before;
        } while (!newest.compareAndSet(stripe, before, last));
        sweepSoon();
    }

    /** Whether a call is open, or was a moment ago. */
    public boolean areOpen() {
        return sweepPlanned.get() || slowSweepPlanned;
    }

    /** Whether a call was open within this time, or the client is younger. */
    public boolean wereOpenWithin(long nanos) {
        return scheduler.now() - sweptAt < nanos;
    }

    private void sweepSoon() {
        if (!sweepPlanned.get() && sweepPlanned.compareAndSet(false, true)) {
            schedule(SWEEP, this::sweep);
        }
    }

    private void sweepSlowly() {
        if (!slowSweepPlanned) {
            slowSweepPlanned = true;
            schedule(SLOW_SWEEP_NANOS, () -> {
                boolean isOnlySweep = sweepPlanned.compareAndSet(false, true);
                slowSweepPlanned = false;
                if (isOnlySweep) {
                    sweep();
                }
            });
        }
    }

    private void schedule(long delayNanos, Runnable sweep) {
        long plannedAt = scheduler.now();
        scheduler.later(delayNanos, () -> {
            if (scheduler.now() - plannedAt > STALL) {
                scheduler.later(AFTER_STALL, sweep);
            } else {
                sweep.run();
            }
        });
    }

    /** A durable call is left out, since its deadline moves earlier when the reply arrives. */
    private static boolean isBlockedInServer(Call call, long now) {
        return call.sentTo != null
                && call.deadline - now > 2 * SLOW_SWEEP_NANOS
                && !call.isDurable()
                && call.traits.blocks(call.request);
    }

    /** Ends the calls that are due before the next sweep, so that none outlives its deadline. */
    private void sweep() {
        sweepPlanned.set(false); // before it looks, so that a call which it misses plans the next sweep
        long now = scheduler.now();
        sweptAt = now;
        List<Call> due = new ArrayList<>();
        synchronized (this) {
            // While calls keep coming, sweeping on spares their callers the timer.
            if (gather() || !open.stream().allMatch(call -> isBlockedInServer(call, now))) {
                sweepSoon();
            } else if (!open.isEmpty()) {
                sweepSlowly();
            }
            open.removeIf(call -> {
                boolean done = isDone(call);
                if (!done && call.deadline - now <= Math.min(SWEEP, call.policy.timeoutNanos() / 2)) {
                    due.add(call);
                    return true;
                }
                return done;
            });
        }
        due.forEach(this::expire);
        if (limiter != null && limiter.enforce(openCalls(), now)) {
            expired = true;
        }
        if (expired) {
            expired = false;
            afterExpiry.run();
        }
    }

    private synchronized List<Call> openCalls() {
        return List.copyOf(open);
    }

    /** Whether a thread that waits without a call of its own must add one, so that it is counted. */
    public boolean hasLimiter() {
        return limiter != null;
    }

    private void expire(Call call) {
        if (!isDone(call)) {
            call.expire();
            expired = true;
        }
    }

    /** Ends all open calls, wherever they wait. */
    public void endAll(String when) {
        List<Call> left;
        synchronized (this) {
            gather();
            left = List.copyOf(open);
            open.clear();
        }
        left.forEach(call -> call.giveUp(when, "it waited"));
    }

    /** Whether the call has ended. Also claims a call that its caller has cancelled, since nothing else does. */
    private static boolean isDone(Call call) {
        boolean done = call.isDone();
        if (done) {
            call.claim();
        }
        return done;
    }

    /** Returns whether a call was added since the last time. */
    @GuardedBy("this")
    private boolean gather() {
        boolean added = false;
        for (int i = 0; i < STRIPES; i++) {
            for (Call call = newest.getAndSet(i, null); call != null; ) {
                added = true;
                if (!isDone(call)) {
                    open.add(call);
                }
                Call older = call.addedBefore;
                call.addedBefore = null;
                call = older;
            }
        }
        return added;
    }
}
