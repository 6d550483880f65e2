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
 * Injects the faults of single pods in a database drill, one at a time, in parallel with the Redis faults.
 *
 * <p>When one pod is cut off from Redis, its writers cannot invalidate the cache. They must disable the cache through the database and wait
 * before they commit, because the other pod still gets hits. To test this, the other pod runs a <em>read burst</em>: it reads more often
 * and does not write. The first such cut precedes the Redis faults, during which neither pod would get hits.
 */
final class PodFaultInjector implements AutoCloseable {

    private record ActiveFault(PodStep step, long startNanos, Runnable heal) {}

    private final Deque<PodStep> pendingSteps;
    private final Context context;
    private final DrillListener listener;
    private final List<PodFault> faults = new ArrayList<>();
    private @Nullable ActiveFault activeFault;
    /** Null unless a read burst is running. */
    private @Nullable Long readBurstStartNanos;

    PodFaultInjector(DatabasePlan plan, Context context, DrillListener listener) {
        this.pendingSteps = new ArrayDeque<>(plan.podSteps());
        this.context = context;
        this.listener = listener;
    }

    /** Call this many times a second. */
    void tick() {
        long nowNanos = context.nanoClock().getAsLong();
        if (activeFault != null) {
            if (nowNanos >= activeFault.startNanos() + activeFault.step().durationNanos()) {
                healActiveFault();
            }
        } else if (!pendingSteps.isEmpty() && prepareAndCheckDue(pendingSteps.element(), nowNanos)) {
            PodStep step = pendingSteps.remove();
            listener.onFault(
                    nowNanos, "application process " + step.pod() + ": " + DatabaseFaultTable.description(step.kind()));
            activeFault = new ActiveFault(
                    step, nowNanos, DatabaseFaultTable.of(step.kind()).action().inject(context, step.pod()));
        }
    }

    /** Returns whether the step is due. Ahead of a cut from Redis, starts the read burst in the other pods. */
    private boolean prepareAndCheckDue(PodStep step, long nowNanos) {
        if (step.kind() != DatabaseFault.CUT_POD_REDIS) {
            return nowNanos >= step.atNanos();
        }
        if (readBurstStartNanos == null && nowNanos >= step.atNanos() - DatabasePlan.READ_BURST_LEAD_NANOS) {
            context.pods().startReadBurstExcept(step.pod());
            readBurstStartNanos = nowNanos;
        }
        return readBurstStartNanos != null && nowNanos >= readBurstStartNanos + DatabasePlan.READ_BURST_LEAD_NANOS;
    }

    boolean isDone() {
        return activeFault == null && pendingSteps.isEmpty();
    }

    /** The faults that are over. */
    List<PodFault> faults() {
        return faults;
    }

    @Override
    public void close() {
        healActiveFault();
    }

    private void healActiveFault() {
        ActiveFault active = activeFault;
        activeFault = null;
        if (active != null) {
            if (readBurstStartNanos != null) {
                context.pods().endReadBurstExcept(active.step().pod());
                readBurstStartNanos = null;
            }
            active.heal().run();
            faults.add(new PodFault(
                    active.step().kind(),
                    active.step().pod(),
                    active.startNanos(),
                    context.nanoClock().getAsLong()));
        }
    }
}
