package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.internal.faults.FaultTable.Target;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalServer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Executes the fault schedule of a drill. One thread calls {@code tick} every few milliseconds. Each fault passes three steps:
 *
 * <ol>
 *   <li>It is <em>injected</em> when it is due and the deployment can tolerate it. For example, a primary is killed.
 *   <li>It is <em>healed</em> when its duration is over and it has taken effect. The node is restarted after the failover.
 *   <li>It is <em>settled</em> when the deployment has recovered, and the workload has made enough Redis calls to expose any damage.
 * </ol>
 */
public final class FaultLoop {

    /** The number of workload calls that a fault's window needs for a conclusive result. The affected shard must get its share of them. */
    public static final int MIN_CALLS_PER_FAULT = 200;

    private static final long TIMEOUT_NANOS = 60_000_000_000L;
    private static final int LOG_TAIL_LINES = 40;
    /** The effects of a fault show in the calls right after it, so this many calls still count as part of the fault. */
    private static final long CALLS_AFTER_HEALING = 2L * MIN_CALLS_PER_FAULT;

    /** How long a healed fault waits for {@link #CALLS_AFTER_HEALING} before it may settle without them. */
    private static final long MAX_CALL_WAIT_NANOS = 10_000_000_000L;

    private sealed interface Phase {}

    private record Injected() implements Phase {}

    /** @param callCount how many calls had been answered by then */
    private record Healed(long atNanos, long callCount) implements Phase {}

    private static final class ActiveFault {
        final FaultRun run;
        final long startNanos;
        Phase phase = new Injected();

        /** Whether an observer keeps the window open, because it contains too few calls so far. */
        boolean needsMoreCalls;

        ActiveFault(FaultRun run, long startNanos) {
            this.run = run;
            this.startNanos = startNanos;
        }

        boolean isInjected() {
            return phase instanceof Injected;
        }

        boolean isApplicationPause() {
            return run.fault().kind() == FaultKind.PAUSE_APP;
        }
    }

    private final FaultContext context;
    private final ObservedShards observed;
    private final ServerPoller poller;
    private final LongSupplier callCount;
    private final List<FaultObserver> observers = new ArrayList<>();
    private final Consumer<String> progressLog;
    private final Deque<Schedule.Step> pendingSteps;
    private final List<ActiveFault> activeFaults = new ArrayList<>();
    private final List<FaultWindow> settledWindows = new ArrayList<>();
    /** Since when the next step has been due but unable to begin; null if it is not blocked. */
    private @Nullable Long blockedSinceNanos;

    /**
     * When the application was last known to be frozen. It makes no calls while frozen, so {@link #MAX_CALL_WAIT_NANOS} starts no earlier
     * than this.
     */
    private long lastPausedNanos;

    @Nullable
    private String failureReason;

    /** @param callCount how many calls have been answered until now */
    FaultLoop(
            FaultContext context,
            ServerPoller poller,
            Schedule schedule,
            LongSupplier callCount,
            Consumer<String> progressLog) {
        this.context = context;
        this.observed = context.observed();
        this.poller = poller;
        this.callCount = callCount;
        this.progressLog = progressLog;
        this.pendingSteps = new ArrayDeque<>(schedule.steps());
    }

    public void addObserver(FaultObserver observer) {
        observers.add(observer);
    }

    /** Injects, heals and settles the faults that are due. Blocks while a server restarts, which takes a fraction of a second. */
    void tick(long nowNanos) {
        injectNextIfDue(nowNanos);
        if (activeFaults.stream().anyMatch(fault -> fault.isApplicationPause() && fault.isInjected())) {
            lastPausedNanos = nowNanos;
        }
        boolean anyCanSettle = false;
        // Heal each fault whose time is up and that has taken effect. Give up if a fault does not take effect, or the
        // deployment does not recover from it, within the timeout.
        for (ActiveFault fault : activeFaults) {
            long healAtNanos = fault.startNanos + fault.run.fault().duration().toNanos();
            if (fault.isInjected() && nowNanos >= healAtNanos && mayHeal(fault)) {
                heal(fault, nowNanos);
            } else if (fault.isInjected() && nowNanos > healAtNanos + TIMEOUT_NANOS) {
                abort("The fault \"" + describe(fault) + "\" did not take effect within "
                        + Formats.timestamp(nowNanos - fault.startNanos));
            }
            FaultWindow windowSoFar = window(fault, nowNanos);
            fault.needsMoreCalls = observers.stream().anyMatch(observer -> observer.needsMoreCalls(windowSoFar));
            if (fault.phase instanceof Healed healed
                    && nowNanos > healed.atNanos() + TIMEOUT_NANOS
                    && !fault.needsMoreCalls
                    && !poller.isHealthy()) {
                abort("The deployment had not recovered " + Formats.timestamp(nowNanos - healed.atNanos())
                        + " after the fault \"" + describe(fault) + "\" ended (" + poller.unhealthyReason() + ")");
            }
            anyCanSettle |= canSettle(fault, nowNanos);
        }
        if (anyCanSettle && poller.isHealthy()) {
            settle(nowNanos);
        }
    }

    /**
     * Whether the fault has taken effect, and so may be healed. An application pause lasts until every failover in progress has happened,
     * however slow the machine is.
     */
    private boolean mayHeal(ActiveFault fault) {
        if (!fault.isApplicationPause()) {
            return fault.run.mayHeal();
        }
        return activeFaults.stream()
                .filter(other -> other.isInjected() && other.run.fault().has(Trait.DISRUPTS_PRIMARY))
                .allMatch(other -> other.run.mayHeal());
    }

    /** Whether the fault is healed, and since then every node was polled and enough calls were made. */
    private boolean canSettle(ActiveFault fault, long nowNanos) {
        return fault.phase instanceof Healed(long healedNanos, long callsAtHealing)
                && !fault.needsMoreCalls
                && nowNanos > healedNanos + ServerPoller.MAX_POLL_CYCLE_NANOS
                && (callCount.getAsLong() - callsAtHealing >= CALLS_AFTER_HEALING
                        || nowNanos > Math.max(healedNanos, lastPausedNanos) + MAX_CALL_WAIT_NANOS);
    }

    private void injectNextIfDue(long nowNanos) {
        Schedule.Step step = pendingSteps.peek();
        if (step == null || nowNanos < step.at().toNanos() || failureReason != null) {
            return;
        }
        if (!canBegin(step.fault()) || mustWaitForNextStep(step)) {
            boolean awaitsCalls = activeFaults.stream().anyMatch(fault -> fault.needsMoreCalls);
            // Time spent waiting for calls does not count toward the timeout, so it restarts the timer.
            if (blockedSinceNanos == null || awaitsCalls) {
                blockedSinceNanos = nowNanos;
            }
            if (nowNanos > blockedSinceNanos + TIMEOUT_NANOS) {
                abort("Cannot inject the fault \"" + step.fault().kind().id()
                        + "\", because the deployment was still unhealthy after "
                        + Formats.timestamp(nowNanos - blockedSinceNanos) + " (" + poller.unhealthyReason() + ")");
            }
            return;
        }
        pendingSteps.remove();
        blockedSinceNanos = null;
        List<FaultKind> others =
                activeFaults.stream().map(other -> other.run.fault().kind()).toList();
        int shard = step.fault().shard(observed.shardCount());
        observers.forEach(observer -> observer.beforeFault(step.fault().kind(), shard, others));
        long startNanos = context.nanoClock().getAsLong();
        ActiveFault fault = new ActiveFault(FaultRun.inject(context, step.fault()), startNanos);
        observers.forEach(FaultObserver::onFaultInjected);
        activeFaults.add(fault);
        progressLog.accept(describe(fault));
    }

    /** Whether this step is an application pause that is scheduled together with the next fault, and that fault cannot begin yet. */
    private boolean mustWaitForNextStep(Schedule.Step step) {
        return step.fault().kind() == FaultKind.PAUSE_APP
                && pendingSteps.stream()
                        .skip(1)
                        .limit(1)
                        .anyMatch(next -> next.at().equals(step.at()) && !canBegin(next.fault()));
    }

    /**
     * Whether the deployment can tolerate the fault now.
     *
     * <ul>
     *   <li>The shard must have the in-sync replicas that the fault needs.
     *   <li>A companion fault (a fault that removes no copy of the data) must not repeat an active kind, or affect a second Sentinel.
     *   <li>Any other fault must be allowed to overlap every active fault, and its shard must be ready.
     * </ul>
     */
    private boolean canBegin(Fault fault) {
        int shard = fault.shard(observed.shardCount());
        ObservedShard observedShard = observed.shard(shard);
        boolean disruptsClusterPrimary = observed.shardCount() > 1 && fault.has(Trait.DISRUPTS_PRIMARY);
        boolean needsReplica = disruptsClusterPrimary || fault.definition().target() == Target.REPLICA;
        // INCLUDES_REPLICA takes down a replica together with the primary, so a second replica must be there to take
        // over.
        int requiredReplicas = fault.has(Trait.INCLUDES_REPLICA) ? 2 : needsReplica ? 1 : 0;
        if (observedShard.nodes(NodeLane.State.REPLICA).size() < requiredReplicas) {
            return false; // in the middle of a failover none may be in sync
        }
        List<Fault> others =
                activeFaults.stream().map(other -> other.run.fault()).toList();
        if (fault.has(Trait.COMPANION)) {
            boolean targetsSentinel = fault.definition().target() == Target.SENTINEL;
            return others.stream()
                    .noneMatch(other -> other.kind() == fault.kind()
                            || (targetsSentinel && other.definition().target() == Target.SENTINEL));
        }
        boolean mayOverlapAll = others.stream()
                .allMatch(other ->
                        other.has(Trait.COMPANION) || Schedule.mayOverlap(fault, other, observed.shardCount()));
        return mayOverlapAll && (activeFaults.isEmpty() ? poller.isHealthy() : isShardReady(fault, shard));
    }

    /**
     * A slot move may begin even during a failover. Any other fault needs a healthy shard, or just a live primary if the shard already has
     * an active fault.
     */
    private boolean isShardReady(Fault fault, int shard) {
        if (fault.kind() == FaultKind.MOVE_SLOTS) {
            return true;
        }
        boolean hasActiveFault = activeFaults.stream().anyMatch(other -> other.run.shard() == shard);
        return hasActiveFault ? observed.shard(shard).isPrimaryUp() : poller.isHealthy(shard);
    }

    private void heal(ActiveFault fault, long nowNanos) {
        fault.run.heal();
        // For an application pause, read the clock again: checkers need its exact end, and a server restart may have
        // delayed this tick.
        long healedNanos =
                Math.max(fault.isApplicationPause() ? context.nanoClock().getAsLong() : nowNanos, fault.startNanos + 1);
        fault.phase = new Healed(healedNanos, callCount.getAsLong());
        Throwable failure = fault.run.failure();
        if (failure != null) {
            abort("Cannot inject the fault \"" + describe(fault) + "\": " + failure.getMessage());
        }
    }

    private void settle(long nowNanos) {
        for (Iterator<ActiveFault> iterator = activeFaults.iterator(); iterator.hasNext(); ) {
            ActiveFault fault = iterator.next();
            if (canSettle(fault, nowNanos)) {
                iterator.remove();
                // Read the clock again, since a restart may have delayed this tick.
                settledWindows.add(window(fault, context.nanoClock().getAsLong()));
                progressLog.accept(describeEnd(fault));
            }
        }
    }

    private static FaultWindow window(ActiveFault fault, long settledNanos) {
        long healedNanos = fault.phase instanceof Healed healed ? healed.atNanos() : settledNanos;
        return new FaultWindow(
                fault.run.fault().kind(),
                fault.run.targetName(),
                fault.run.shard(),
                fault.startNanos,
                healedNanos,
                settledNanos);
    }

    private static String describe(ActiveFault fault) {
        return window(fault, fault.startNanos).text();
    }

    /** Such as {@code node-2: recovered}. */
    private static String describeEnd(ActiveFault fault) {
        String target = fault.run.targetName().replaceFirst(" \\(\\d+ ms\\)$", "");
        String outcome = switch (fault.run.fault().kind()) {
            case ADD_REPLICA -> "in sync";
            case REMOVE_REPLICA -> "its replacement is in sync";
            case SWITCHOVER, PROMOTE_REPLICA -> "promotion complete";
            case MOVE_SLOTS, ATOMIC_MOVE, CANCELLED_MOVE -> "migration ended";
            default -> "recovered";
        };
        return target + ": " + outcome;
    }

    private void abort(String reason) {
        if (failureReason == null) {
            failureReason = reason;
            // The logs are deleted with the servers, and only they say why a failover or a sync did not happen.
            for (LocalServer server : context.deployment().servers()) {
                progressLog.accept("Log of " + server.name() + ":\n" + server.logTail(LOG_TAIL_LINES));
            }
        }
    }

    /** Whether every fault was injected, healed and settled, or the loop has given up. */
    public boolean isDone() {
        return failureReason != null || (pendingSteps.isEmpty() && activeFaults.isEmpty());
    }

    void healAll(long nowNanos) {
        for (ActiveFault fault : activeFaults) {
            if (fault.isInjected()) {
                heal(fault, nowNanos);
            }
        }
    }

    /** Why a fault could not be injected; null if all were. */
    @Nullable
    public String failureReason() {
        return failureReason;
    }

    /** The faults so far, in the order of their start. */
    public List<FaultWindow> windows(long nowNanos) {
        List<FaultWindow> all = new ArrayList<>(settledWindows);
        activeFaults.forEach(fault -> all.add(window(fault, nowNanos)));
        all.sort(Comparator.comparingLong(FaultWindow::fromNanos));
        return all;
    }
}
