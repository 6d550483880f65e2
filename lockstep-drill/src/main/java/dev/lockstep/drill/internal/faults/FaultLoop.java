package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.internal.faults.FaultTable.Target;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.report.Words;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Carries out a schedule: begins each fault when it is due and the deployment can bear it, heals it, and notes when the deployment has
 * recovered. One thread calls {@link #tick} every few milliseconds; time is an argument.
 */
public final class FaultLoop {

    /** Fewer calls within a fault prove nothing about it; the shard that it strikes must have its share of them. */
    public static final int CALLS_PER_FAULT = 200;

    private static final long PATIENCE_NANOS = 60_000_000_000L;
    /** The effects of a fault show in the calls right after it, so this many calls still count as part of the fault. */
    private static final long CALLS_AFTERWARDS = 2L * CALLS_PER_FAULT;

    private static final long LONGEST_WAIT_NANOS = 10_000_000_000L;

    private static final class Running {
        final FaultRun run;
        final long from;
        long healed = -1;
        long callsUntilHealed;
        boolean needsMoreCalls;

        Running(FaultRun run, long from) {
            this.run = run;
            this.from = from;
        }

        boolean isPause() {
            return run.fault().kind() == FaultKind.PAUSE_APP;
        }
    }

    private final FaultContext context;
    private final ObservedShards observed;
    private final ServerPoller poller;
    private final LongSupplier calls;
    private final List<FaultObserver> observers = new ArrayList<>();
    private final Consumer<String> progress;
    private final Deque<Schedule.Step> due;
    private final List<Running> running = new ArrayList<>();
    private final List<FaultWindow> done = new ArrayList<>();
    private long waitingSince = -1;

    /** When the application was last known to be frozen. The wait for its calls counts from then at the earliest. */
    private long lastPaused;

    @Nullable
    private String problem;

    /** @param calls how many calls have been answered until now */
    FaultLoop(
            FaultContext context,
            ServerPoller poller,
            Schedule schedule,
            LongSupplier calls,
            Consumer<String> progress) {
        this.context = context;
        this.observed = context.observed();
        this.poller = poller;
        this.calls = calls;
        this.progress = progress;
        this.due = new ArrayDeque<>(schedule.steps());
    }

    public void addObserver(FaultObserver observer) {
        observers.add(observer);
    }

    /** Does what is due. Blocks while a server starts again, which is a fraction of a second. */
    void tick(long now) {
        beginDue(now);
        if (running.stream().anyMatch(fault -> fault.isPause() && fault.healed < 0)) {
            lastPaused = now;
        }
        boolean anyHealed = false;
        for (Running fault : running) {
            long ends = fault.from + fault.run.fault().lasting().toNanos();
            if (fault.healed < 0 && now >= ends && mayHeal(fault)) {
                heal(fault, now);
            } else if (fault.healed < 0 && now > ends + PATIENCE_NANOS) {
                giveUp("The fault \"" + text(fault) + "\" had not taken effect after " + Words.at(now - fault.from));
            }
            FaultWindow soFar = window(fault, now);
            fault.needsMoreCalls = observers.stream().anyMatch(observer -> observer.needsMoreCalls(soFar));
            if (fault.healed >= 0
                    && now > fault.healed + PATIENCE_NANOS
                    && !fault.needsMoreCalls
                    && !poller.isWhole()) {
                giveUp("The deployment was not whole again " + Words.at(now - fault.healed) + " after \"" + text(fault)
                        + "\" was healed: " + poller.trouble());
            }
            anyHealed |= isHealed(fault, now);
        }
        if (anyHealed && poller.isWhole()) {
            settle(now);
        }
    }

    /** The application stays frozen until a failover that is under way has happened, however slow the machine is. */
    private boolean mayHeal(Running fault) {
        if (!fault.isPause()) {
            return fault.run.mayHeal();
        }
        return running.stream()
                .filter(other -> other.healed < 0 && other.run.fault().has(Trait.TAKES_PRIMARY))
                .allMatch(other -> other.run.mayHeal());
    }

    /** Whether the fault is healed, and since then every node was polled and enough calls were made. */
    private boolean isHealed(Running fault, long now) {
        return fault.healed >= 0
                && !fault.needsMoreCalls
                && now > fault.healed + ServerPoller.SURELY_ASKED_NANOS
                && (calls.getAsLong() - fault.callsUntilHealed >= CALLS_AFTERWARDS
                        || now > Math.max(fault.healed, lastPaused) + LONGEST_WAIT_NANOS);
    }

    private void beginDue(long now) {
        Schedule.Step step = due.peek();
        if (step == null || now < step.at().toNanos() || problem != null) {
            return;
        }
        if (!canBegin(step.fault()) || waitsForNext(step)) {
            boolean awaitsCalls = running.stream().anyMatch(fault -> fault.needsMoreCalls);
            waitingSince = waitingSince < 0 || awaitsCalls ? now : waitingSince;
            if (now > waitingSince + PATIENCE_NANOS) {
                giveUp("The deployment was not whole again " + Words.at(now - waitingSince) + " after "
                        + step.fault().kind().id() + " was due: " + poller.trouble());
            }
            return;
        }
        due.remove();
        waitingSince = -1;
        List<FaultKind> others =
                running.stream().map(other -> other.run.fault().kind()).toList();
        int shard = step.fault().shard(observed.count());
        observers.forEach(observer -> observer.beforeFault(step.fault().kind(), shard, others));
        long from = context.clock().getAsLong();
        Running fault = new Running(FaultRun.begin(context, step.fault()), from);
        observers.forEach(FaultObserver::faultInjected);
        running.add(fault);
        progress.accept(text(fault));
    }

    /** If a pause is to begin just before another fault, it waits until that fault can begin too. */
    private boolean waitsForNext(Schedule.Step step) {
        return step.fault().kind() == FaultKind.PAUSE_APP
                && due.stream()
                        .skip(1)
                        .limit(1)
                        .anyMatch(next -> next.at().equals(step.at()) && !canBegin(next.fault()));
    }

    /**
     * A fault of a data node waits until the shard has recovered from the previous fault, and until that fault has settled, unless the
     * schedule allows the two to overlap. Other faults need only two Sentinels.
     */
    private boolean canBegin(Fault fault) {
        int shard = fault.shard(observed.count());
        ObservedShard observedShard = observed.shard(shard);
        boolean lastCopy = observed.count() > 1 && fault.has(Trait.TAKES_PRIMARY);
        boolean needsReplica = lastCopy || fault.row().target() == Target.REPLICA;
        int needed = fault.has(Trait.TAKES_REPLICA_TOO) ? 2 : needsReplica ? 1 : 0;
        if (observedShard.nodes(NodeLane.State.REPLICA).size() < needed) {
            return false; // in the middle of a failover none may be in sync
        }
        List<Fault> others = running.stream().map(other -> other.run.fault()).toList();
        if (fault.has(Trait.COMPANION)) {
            boolean sentinel = fault.row().target() == Target.SENTINEL;
            return others.stream()
                    .noneMatch(other -> other.kind() == fault.kind()
                            || (sentinel && other.row().target() == Target.SENTINEL));
        }
        boolean bearable = others.stream()
                .allMatch(other -> other.has(Trait.COMPANION) || Schedule.mayOverlap(fault, other, observed.count()));
        return bearable && (running.isEmpty() ? poller.isWhole() : isReady(fault, shard));
    }

    /** Slots also move while a primary is being replaced; every other fault needs one. */
    private boolean isReady(Fault fault, int shard) {
        if (fault.kind() == FaultKind.MOVE_SLOTS) {
            return true;
        }
        boolean struck = running.stream().anyMatch(other -> other.run.shard() == shard);
        return struck ? observed.shard(shard).isPrimaryUp() : poller.isWhole(shard);
    }

    private void heal(Running fault, long now) {
        fault.run.heal();
        // A checker relies on the end of a pause, and a server's restart in this tick may have delayed it.
        fault.healed = Math.max(fault.isPause() ? context.clock().getAsLong() : now, fault.from + 1);
        fault.callsUntilHealed = calls.getAsLong();
        Throwable failure = fault.run.failure();
        if (failure != null) {
            giveUp(text(fault) + " failed: " + failure.getMessage());
        }
    }

    private void settle(long now) {
        for (Iterator<Running> all = running.iterator(); all.hasNext(); ) {
            Running fault = all.next();
            if (isHealed(fault, now)) {
                all.remove();
                done.add(window(fault, context.clock().getAsLong())); // a restart may have delayed this tick
                progress.accept("whole again after: " + text(fault));
            }
        }
    }

    private static FaultWindow window(Running fault, long settled) {
        long healed = fault.healed < 0 ? settled : fault.healed;
        return new FaultWindow(
                fault.run.fault().kind(), fault.run.targetName(), fault.run.shard(), fault.from, healed, settled);
    }

    private static String text(Running fault) {
        return fault.run.targetName() + " " + fault.run.fault().kind().what();
    }

    private void giveUp(String why) {
        if (problem == null) {
            problem = why;
        }
    }

    /** Whether every fault was injected, healed and settled, or the loop has given up. */
    public boolean isDone() {
        return problem != null || (due.isEmpty() && running.isEmpty());
    }

    void healAll(long now) {
        for (Running fault : running) {
            if (fault.healed < 0) {
                heal(fault, now);
            }
        }
    }

    /** Why a fault could not be injected; null if all were. */
    @Nullable
    public String problem() {
        return problem;
    }

    /** The faults so far, in the order of their start. */
    public List<FaultWindow> windows(long now) {
        List<FaultWindow> all = new ArrayList<>(done);
        running.forEach(fault -> all.add(window(fault, now)));
        all.sort((a, b) -> Long.compare(a.fromNanos(), b.fromNanos()));
        return all;
    }
}
