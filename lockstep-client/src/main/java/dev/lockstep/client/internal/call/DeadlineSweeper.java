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
 * Times out pending calls at their deadline, wherever they are queued.
 *
 * <p>Any thread may add calls, and one timer thread sweeps. A sweep every few milliseconds costs less than a timer for each call, since
 * most calls complete before a sweep sees them. The sweeps stop while no call is pending.
 */
public final class DeadlineSweeper {
    /* New calls form lock-free stacks that are linked through the calls themselves. A sweep takes each stack whole, and moves the
     * incomplete calls to its own list. */

    public static final long SWEEP_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** A sweep this late means that the JVM was paused. Replies that arrived meanwhile get a grace period to be read. */
    private static final long STALL_THRESHOLD_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long STALL_GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(30);
    /**
     * The longer interval, used while all pending calls are blocking commands far from their deadlines, such as an idle consumer's BLPOP.
     */
    static final long SLOW_SWEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The number of stacks. Threads are spread over them to reduce contention. */
    private static final int STRIPES = 4;

    /** Ends calls before their deadline. Runs with each sweep, on the timer thread and under no lock. */
    public interface Limiter {
        /** Returns whether it has failed any of the calls. */
        boolean enforce(List<Call> pending, long nowNanos);
    }

    private final Scheduler scheduler;
    private final List<Limiter> limiters;

    /** Runs after calls have timed out or were cancelled, to remove them from the bounded queues in which they waited. */
    private final Runnable afterExpiry;

    private final AtomicReferenceArray<@Nullable Call> stackHeads = new AtomicReferenceArray<>(STRIPES);

    private final AtomicBoolean sweepScheduled = new AtomicBoolean();

    @GuardedBy("this")
    private final List<Call> pending = new ArrayList<>();

    /** Whether a call has expired since the last sweep. Confined to the timer thread. */
    private boolean expired;

    private volatile long sweptAtNanos;

    /** Whether a sweep is scheduled after {@link #SLOW_SWEEP_NANOS}. Written only by the timer thread. */
    private volatile boolean slowSweepPlanned;

    public DeadlineSweeper(Scheduler scheduler, Runnable afterExpiry, List<Limiter> limiters) {
        this.limiters = List.copyOf(limiters);
        this.afterExpiry = afterExpiry;
        this.scheduler = scheduler;
        this.sweptAtNanos = scheduler.nowNanos();
    }

    public void add(Call call) {
        add(call, call);
        scheduleExpiryIfShort(call);
    }

    /** Gives a call with a very short timeout its own timer, since the next sweep would come too late. */
    private void scheduleExpiryIfShort(Call call) {
        long timeoutNanos = call.deadlineNanos() - call.invokedAtNanos;
        if (timeoutNanos < 2 * SWEEP_INTERVAL_NANOS) {
            scheduler.schedule(timeoutNanos, () -> expire(call));
        }
    }

    public void addAll(List<Call> calls) {
        calls.forEach(this::scheduleExpiryIfShort);
        for (int i = 1; i < calls.size(); i++) {
            calls.get(i).previousInStack = calls.get(i - 1);
        }
        if (!calls.isEmpty()) {
            add(calls.getFirst(), calls.getLast());
        }
    }

    /** Adds a chain of calls, each of which links to the one before. */
    private void add(Call first, Call last) {
        int stripe = (int) Thread.currentThread().threadId() & (STRIPES - 1);
        Call head;
        do {
            head = stackHeads.get(stripe);
            first.previousInStack = head;
        } while (!stackHeads.compareAndSet(stripe, head, last));
        scheduleSweep();
    }

    /** Whether a call is pending, or was a moment ago. */
    public boolean hasPendingCalls() {
        return sweepScheduled.get() || slowSweepPlanned;
    }

    /** Whether a call was pending, or the client was created, within this time. */
    public boolean hadCallsWithin(long nanos) {
        return scheduler.nowNanos() - sweptAtNanos < nanos;
    }

    private void scheduleSweep() {
        if (!sweepScheduled.get() && sweepScheduled.compareAndSet(false, true)) {
            schedule(SWEEP_INTERVAL_NANOS, this::sweep);
        }
    }

    private void scheduleSlowSweep() {
        if (!slowSweepPlanned) {
            slowSweepPlanned = true;
            schedule(SLOW_SWEEP_NANOS, () -> {
                boolean isOnlySweep = sweepScheduled.compareAndSet(false, true);
                slowSweepPlanned = false;
                if (isOnlySweep) {
                    sweep();
                }
            });
        }
    }

    private void schedule(long delayNanos, Runnable sweep) {
        long scheduledAtNanos = scheduler.nowNanos();
        scheduler.schedule(delayNanos, () -> {
            if (scheduler.nowNanos() - scheduledAtNanos > STALL_THRESHOLD_NANOS) {
                scheduler.schedule(STALL_GRACE_NANOS, sweep);
            } else {
                sweep.run();
            }
        });
    }

    /**
     * Whether the call is a blocking command that was sent and is far from its deadline. False for a write that needs confirmation by
     * replicas, since its deadline may move earlier when the reply arrives.
     */
    private static boolean isBlockedInServer(Call call, long nowNanos) {
        return call.sentTo() != null
                && call.deadlineNanos() - nowNanos > 2 * SLOW_SWEEP_NANOS
                && !call.isDurable()
                && call.traits.blocks(call.request);
    }

    /** Ends the calls that are due before the next sweep, so that none outlives its deadline. */
    private void sweep() {
        sweepScheduled.set(false); // first, so that a call which this sweep misses schedules the next
        long nowNanos = scheduler.nowNanos();
        sweptAtNanos = nowNanos;
        List<Call> due = new ArrayList<>();
        synchronized (this) {
            // Keep the normal interval while new calls arrive, so that their callers need not start the timer, or
            // while an ordinary call is pending. If only blocking commands remain, use the slow interval.
            if (drainStacks() || !pending.stream().allMatch(call -> isBlockedInServer(call, nowNanos))) {
                scheduleSweep();
            } else if (!pending.isEmpty()) {
                scheduleSlowSweep();
            }
            pending.removeIf(call -> {
                expired |= call.isHeld() && call.isDone(); // cancelled
                boolean done = isDone(call);
                if (!done
                        && call.deadlineNanos() - nowNanos
                                <= Math.min(SWEEP_INTERVAL_NANOS, call.policy.timeoutNanos() / 2)) {
                    due.add(call);
                    return true;
                }
                return done;
            });
        }
        due.forEach(this::expire);
        if (hasLimiter()) {
            List<Call> calls = pendingCalls();
            for (Limiter limiter : limiters) {
                expired |= limiter.enforce(calls, nowNanos);
            }
        }
        if (expired) {
            expired = false;
            afterExpiry.run();
        }
    }

    private synchronized List<Call> pendingCalls() {
        return List.copyOf(pending);
    }

    /**
     * Whether a {@code Limiter} is set. A limiter sees only calls, so a thread that waits without a call, for example for a connection,
     * must add a placeholder call to be counted.
     */
    public boolean hasLimiter() {
        return !limiters.isEmpty();
    }

    private void expire(Call call) {
        if (!isDone(call)) {
            call.expire();
            expired = true;
        }
    }

    /** Fails all pending calls. {@code when} is a phrase for the exception message. */
    public void abortAll(String when) {
        List<Call> remaining;
        synchronized (this) {
            drainStacks();
            remaining = List.copyOf(pending);
            pending.clear();
        }
        remaining.forEach(call -> call.abort(when, "it was still queued"));
    }

    /**
     * Whether the call has ended. If the application has cancelled the command, nothing else marks the call as ended, so {@code claim()}
     * does that here.
     */
    private static boolean isDone(Call call) {
        boolean done = call.isDone();
        if (done) {
            call.claim();
        }
        return done;
    }

    /** Moves the new, incomplete calls to {@code pending}. Returns whether any call was added since the last drain. */
    @GuardedBy("this")
    private boolean drainStacks() {
        boolean added = false;
        for (int i = 0; i < STRIPES; i++) {
            for (Call call = stackHeads.getAndSet(i, null); call != null; ) {
                added = true;
                if (call.isHeld() || !isDone(call)) {
                    pending.add(call);
                }
                Call older = call.previousInStack;
                call.previousInStack = null;
                call = older;
            }
        }
        return added;
    }
}
