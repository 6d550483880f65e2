package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One thread of a workload: makes the calls at its pace and records their outcomes. */
final class ActorLoop implements Runnable {
    /** What all workers of a client have counted so far. */
    record Tally(LongAdder ok, LongAdder failed, LongAdder unconfirmed, Map<Integer, Long> bySlot) {
        Tally() {
            this(new LongAdder(), new LongAdder(), new LongAdder(), new ConcurrentHashMap<>());
        }
    }

    private final Actor actor;
    private final Supplier<Workload.Next> workload;
    private final Subject subject;
    private final Tally tally;
    private final LongSupplier clock;
    private final long periodNanos;
    private final List<RecordedCall> calls = new ArrayList<>();
    private volatile boolean stopped;

    @Nullable
    private volatile Throwable failure;

    ActorLoop(
            Actor actor,
            Supplier<Workload.Next> workload,
            Subject subject,
            Tally tally,
            LongSupplier clock,
            long periodNanos) {
        this.actor = actor;
        this.workload = workload;
        this.subject = subject;
        this.tally = tally;
        this.clock = clock;
        this.periodNanos = periodNanos;
    }

    @Override
    public void run() {
        try {
            work();
        } catch (Throwable e) {
            failure = e;
            throw e;
        }
    }

    private void work() {
        Subject.Session session = subject.session(actor);
        // Threads start spread over one period, so that the load is even from the beginning.
        long due = clock.getAsLong() + periodNanos * (actor.thread() % 16) / 16;
        while (!stopped) {
            long now = clock.getAsLong();
            if (now < due) {
                LockSupport.parkNanos(due - now);
                continue;
            }
            // A thread that was held up skips the calls that it missed.
            due = Math.max(due + periodNanos, now);
            session = call(session, workload.get());
        }
    }

    /** Returns the session for the next call. */
    private Subject.Session call(Subject.Session session, Workload.Next next) {
        long began = clock.getAsLong();
        long invoked = began;
        long value = next.value();
        CallOutcome outcome = CallOutcome.OK;
        boolean isSent = false;
        try {
            if (next.handOver()) {
                session = session.handOver();
                invoked = clock.getAsLong(); // a control has no token to wait for
            }
            isSent = true;
            value = send(session, next);
        } catch (RuntimeException e) {
            outcome = isSent ? subject.outcome(e) : notHandedOver(e);
        }
        calls.add(
                new RecordedCall(actor, next.op(), next.key().id(), value, invoked, clock.getAsLong(), outcome, began));
        (outcome.ok() ? tally.ok() : tally.failed()).increment();
        tally.bySlot().merge(next.key().slot(), 1L, Long::sum);
        if (outcome.kind() == CallOutcome.Kind.UNCONFIRMED) {
            tally.unconfirmed().increment();
        }
        return session;
    }

    private static CallOutcome notHandedOver(RuntimeException failure) {
        return new CallOutcome(
                CallOutcome.Kind.NOT_APPLIED, "hand-over: " + failure.getClass().getSimpleName());
    }

    private static long send(Subject.Session session, Workload.Next next) {
        Key key = next.key();
        return switch (next.op()) {
            case WRITE -> {
                session.set(key.name(), WorkloadKeys.value(key, next.value()));
                yield next.value();
            }
            case INCREMENT -> session.increment(key.name());
            case APPEND, APPEND_DURABLE, APPEND_TO_ONE -> {
                session.append(key.name(), String.valueOf(next.value()), next.op());
                yield next.value();
            }
            case READ_PRIMARY, READ_REPLICA, READ_SESSION, READ_BOUNDED, READ_NEAR, READ_NEAR_BOUNDED ->
                WorkloadKeys.sequence(key, session.get(key.name(), next.op()));
        };
    }

    /** Stops the thread after its current call. */
    void stop() {
        stopped = true;
    }

    /** What ended the thread before it was stopped; null if nothing did. */
    @Nullable
    Throwable failure() {
        return failure;
    }

    /** Read this only after the thread has ended. */
    List<RecordedCall> calls() {
        return calls;
    }
}
