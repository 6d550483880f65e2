package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.DatabaseFaultTable.Context;
import dev.lockstep.drill.internal.database.DatabasePlan.PodStep;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Causes the faults that strike one pod, one at a time, while Redis has its own.
 *
 * <p>The first comes before any other fault, and cuts a pod off from Redis. Its writers then close the gate while the other pod still
 * gets hits. That tests whether writers wait before they commit. During a fault of Redis both pods would lose their hits at once.
 */
final class PodStriker implements AutoCloseable {

    private record Running(PodStep step, long from, Runnable heal) {}

    private final Deque<PodStep> due;
    private final Context context;
    private final DrillListener listener;
    private final List<PodFault> faults = new ArrayList<>();
    private @Nullable Running running;
    /** Null unless a rush is on. */
    private @Nullable Long rushSince;

    PodStriker(DatabasePlan plan, Context context, DrillListener listener) {
        this.due = new ArrayDeque<>(plan.ofPods());
        this.context = context;
        this.listener = listener;
    }

    /** Call this many times a second. */
    void tick() {
        long now = context.clock().getAsLong();
        if (running != null) {
            if (now >= running.from() + running.step().lastingNanos()) {
                close();
            }
        } else if (!due.isEmpty() && isReady(due.element(), now)) {
            PodStep step = due.remove();
            listener.onFault(now, "pod " + step.pod() + " " + DatabaseFaultTable.what(step.kind()));
            running = new Running(
                    step, now, DatabaseFaultTable.of(step.kind()).action().begin(context, step.pod()));
        }
    }

    /** Begins the rush that a cut from Redis needs first. */
    private boolean isReady(PodStep step, long now) {
        if (step.kind() != DatabaseFault.CUT_POD_REDIS) {
            return now >= step.atNanos();
        }
        if (rushSince == null && now >= step.atNanos() - DatabasePlan.LEAD_NANOS) {
            context.pods().rushBeside(step.pod(), true);
            rushSince = now;
        }
        return rushSince != null && now >= rushSince + DatabasePlan.LEAD_NANOS;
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
                context.pods().rushBeside(last.step().pod(), false);
                rushSince = null;
            }
            last.heal().run();
            faults.add(new PodFault(
                    last.step().kind(),
                    last.step().pod(),
                    last.from(),
                    context.clock().getAsLong()));
        }
    }
}
