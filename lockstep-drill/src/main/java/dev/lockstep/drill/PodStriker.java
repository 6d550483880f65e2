package dev.lockstep.drill;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Causes the faults that strike one pod, one at a time, while Redis has its own.
 *
 * <p>The first comes before any other fault, and cuts a pod off from Redis. Its writers then close the gate while the other pod still
 * gets hits, which is what a writer's wait is for. During a fault of Redis both pods would lose their hits at once.
 */
final class PodStriker implements AutoCloseable {
    /** How long the faults of Redis wait for the first cut. By their start the gate is open again. */
    private static final Duration OPENING = Duration.ofSeconds(4);

    /** Longer than a writer waits for Redis before it closes the gate. */
    private static final Duration FIRST_CUT = Duration.ofSeconds(2);

    /**
     * How long before a cut the other pod's {@linkplain DatabaseWorkload#RUSH rush} begins. After a slow deletion a pod reads the gate
     * every 20 ms for 3 s, and that must be over when the gate closes.
     */
    private static final long LEAD_NANOS = 2_300_000_000L;

    /** A fault and the earliest time at which it begins. */
    record Step(DatabaseFault kind, int pod, long atNanos, long lastingNanos) {}

    interface Cause {
        /** Begins the fault, and returns what heals it. */
        Runnable begin(DatabaseFault kind, int pod);

        /** Begins or ends a rush in all other pods. */
        void rushBeside(int pod, boolean now);
    }

    private record Running(Step step, long from, Runnable heal) {}

    private final Deque<Step> due;
    private final Cause cause;
    private final LongSupplier clock;
    private final DrillListener listener;
    private final List<PodFault> faults = new ArrayList<>();
    private @Nullable Running running;
    /** Null unless a rush is on. */
    private @Nullable Long rushSince;

    PodStriker(DatabaseDrillSettings settings, Cause cause, LongSupplier clock, DrillListener listener) {
        this.due = new ArrayDeque<>(plan(settings));
        this.cause = cause;
        this.clock = clock;
        this.listener = listener;
    }

    /** How long the faults of Redis wait for the first fault of a pod. */
    static Duration opening(DatabaseDrillSettings settings) {
        return settings.database().faults().contains(DatabaseFault.CUT_POD_REDIS) ? OPENING : Duration.ZERO;
    }

    /** The kinds take turns, and so do the pods. Even the shortest drill has each kind. */
    static List<Step> plan(DatabaseDrillSettings settings) {
        Set<DatabaseFault> named = settings.database().faults();
        List<DatabaseFault> kinds = new ArrayList<>(List.of(DatabaseFault.STOP_POD, DatabaseFault.CUT_POD_DATABASE));
        Collections.rotate(kinds, Math.floorMod(settings.seed() / 2, 2));
        kinds.add(0, DatabaseFault.CUT_POD_REDIS);
        kinds.retainAll(named);
        DatabaseWorkload workload = new DatabaseWorkload(settings.seed(), -3);
        List<Step> steps = new ArrayList<>();
        long end = settings.duration().plus(opening(settings)).toNanos();
        long at = opening(settings).isZero() ? workload.podPause().toNanos() : LEAD_NANOS;
        for (int i = 0; !kinds.isEmpty() && (i < kinds.size() || at < end); i++) {
            long lasting = (at == LEAD_NANOS ? FIRST_CUT : workload.podFault()).toNanos();
            int pod = 1 + Math.floorMod(settings.seed() + i, DatabaseWorkload.PODS);
            steps.add(new Step(kinds.get(i % kinds.size()), pod, at, lasting));
            at += lasting + workload.podPause().toNanos();
        }
        return steps;
    }

    /** Call this many times a second. */
    void tick() {
        long now = clock.getAsLong();
        if (running != null) {
            if (now >= running.from() + running.step().lastingNanos()) {
                close();
            }
        } else if (!due.isEmpty() && isReady(due.element(), now)) {
            Step step = due.remove();
            listener.onFault(now, "pod " + step.pod() + " " + step.kind().what());
            running = new Running(step, now, cause.begin(step.kind(), step.pod()));
        }
    }

    /** Begins the rush that a cut from Redis needs first. */
    private boolean isReady(Step step, long now) {
        if (step.kind() != DatabaseFault.CUT_POD_REDIS) {
            return now >= step.atNanos();
        }
        if (rushSince == null && now >= step.atNanos() - LEAD_NANOS) {
            cause.rushBeside(step.pod(), true);
            rushSince = now;
        }
        return rushSince != null && now >= rushSince + LEAD_NANOS;
    }

    boolean isDone() {
        return running == null && due.isEmpty();
    }

    /** The faults that are over. */
    List<PodFault> faults() {
        return faults;
    }

    /** Heals the running fault. */
    @Override
    public void close() {
        Running last = running;
        running = null;
        if (last != null) {
            if (rushSince != null) {
                cause.rushBeside(last.step().pod(), false);
                rushSince = null;
            }
            last.heal().run();
            faults.add(new PodFault(last.step().kind(), last.step().pod(), last.from(), clock.getAsLong()));
        }
    }
}
