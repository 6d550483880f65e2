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

/**
 * The loop of one actor. It calls the Redis client under test at a fixed rate, and records each call so that consistency can be checked
 * afterwards.
 */
final class ActorLoop implements Runnable {
    /**
     * The call counters that all actors of a client share.
     *
     * @param unconfirmed writes that were executed, but that too few replicas confirmed in time; also counted as failed
     * @param bySlot the number of calls for each hash slot
     */
    record Counters(LongAdder ok, LongAdder failed, LongAdder unconfirmed, Map<Integer, Long> bySlot) {
        Counters() {
            this(new LongAdder(), new LongAdder(), new LongAdder(), new ConcurrentHashMap<>());
        }
    }

    private final Actor actor;
    private final Supplier<Workload.PlannedCall> workload;
    private final ClientAdapter client;
    private final Counters counters;
    private final LongSupplier nanoClock;
    private final long periodNanos;
    private final List<RecordedCall> calls = new ArrayList<>();
    private volatile boolean stopped;

    @Nullable
    private volatile Throwable failure;

    ActorLoop(
            Actor actor,
            Supplier<Workload.PlannedCall> workload,
            ClientAdapter client,
            Counters counters,
            LongSupplier nanoClock,
            long periodNanos) {
        this.actor = actor;
        this.workload = workload;
        this.client = client;
        this.counters = counters;
        this.nanoClock = nanoClock;
        this.periodNanos = periodNanos;
    }

    @Override
    public void run() {
        try {
            callUntilStopped();
        } catch (Throwable e) {
            failure = e;
            throw e;
        }
    }

    private void callUntilStopped() {
        ClientAdapter.Session session = client.openSession(actor);
        // Threads start spread over one period, so that the load is even from the beginning.
        long nextCallNanos = nanoClock.getAsLong() + periodNanos * (actor.thread() % 16) / 16;
        while (!stopped) {
            long nowNanos = nanoClock.getAsLong();
            if (nowNanos < nextCallNanos) {
                LockSupport.parkNanos(nextCallNanos - nowNanos);
                continue;
            }
            // A thread that was held up skips the calls that it missed.
            nextCallNanos = Math.max(nextCallNanos + periodNanos, nowNanos);
            session = call(session, workload.get());
        }
    }

    /**
     * Makes and records one call, and returns the session for the next call.
     *
     * <p>The workload may request a <em>hand-over</em>, which simulates a request that moves to another process. The session is then
     * exported as a token, and the call runs in a new session created from that token.
     */
    private ClientAdapter.Session call(ClientAdapter.Session session, Workload.PlannedCall next) {
        long startNanos = nanoClock.getAsLong();
        long invokedNanos = startNanos;
        long value = next.value();
        CallOutcome outcome = CallOutcome.OK;
        boolean isSent = false;
        try {
            if (next.handOver()) {
                session = session.handOver();
                // Exclude the wait for the token, which plain Lettuce does not have.
                invokedNanos = nanoClock.getAsLong();
            }
            isSent = true;
            value = send(session, next);
        } catch (RuntimeException e) {
            outcome = isSent ? client.classifyFailure(e) : handOverFailure(e);
        }
        calls.add(new RecordedCall(
                actor, next.op(), next.key().id(), value, invokedNanos, nanoClock.getAsLong(), outcome, startNanos));
        (outcome.ok() ? counters.ok() : counters.failed()).increment();
        counters.bySlot().merge(next.key().slot(), 1L, Long::sum);
        if (outcome.kind() == CallOutcome.Kind.UNCONFIRMED) {
            counters.unconfirmed().increment();
        }
        return session;
    }

    private static CallOutcome handOverFailure(RuntimeException failure) {
        return new CallOutcome(
                CallOutcome.Kind.NOT_APPLIED, "hand-over: " + failure.getClass().getSimpleName());
    }

    /** Executes the call, and returns the number to record: the value written or read, or the result of INCR. */
    private static long send(ClientAdapter.Session session, Workload.PlannedCall next) {
        Key key = next.key();
        return switch (next.op()) {
            case WRITE -> {
                session.set(key.name(), WorkloadKeys.formatValue(key, next.value()));
                yield next.value();
            }
            case INCREMENT -> session.increment(key.name());
            case APPEND, APPEND_DURABLE, APPEND_TO_ONE -> {
                session.append(key.name(), String.valueOf(next.value()), next.op());
                yield next.value();
            }
            case READ_PRIMARY, READ_REPLICA, READ_SESSION, READ_BOUNDED, READ_NEAR, READ_NEAR_BOUNDED ->
                WorkloadKeys.parseSequence(key, session.get(key.name(), next.op()));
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
