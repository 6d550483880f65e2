package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.database.DatabaseFaultTable.Context;
import dev.lockstep.drill.internal.database.DatabasePlan.Overlap;
import dev.lockstep.drill.internal.database.RecoveryChecker.InjectedFault;
import dev.lockstep.topology.internal.Causes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Injects the database faults of a drill, such as a restart or a switchover. First come the <em>overlapping</em> faults, each planned to
 * coincide with a Redis fault. When all other faults are over, two <em>isolated</em> faults follow, which show how fast the workload's
 * writers recover from a database fault alone.
 *
 * <p>The kinds of faults are used round-robin. Each fault runs on its own thread, because the drill's thread must keep handling the Redis
 * faults.
 */
final class DatabaseFaultInjector implements AutoCloseable {
    private static final int ISOLATED_FAULTS = 2;
    /** Longer than writers should need to recover, so that the next fault does not hide a late recovery. */
    private static final long COOLDOWN_NANOS = 2 * RecoveryLimit.NANOS;

    private final List<DatabaseFault> kinds;
    private final Deque<Overlap> pendingOverlaps;
    private final Context context;
    private final LongSupplier nanoClock;
    private final DrillListener listener;
    private final List<InjectedFault> injectedFaults = new ArrayList<>();
    private @Nullable CompletableFuture<InjectedFault> runningFault;
    private @Nullable String failureReason;
    private int isolatedFaultsLeft;
    private long cooldownEndNanos;

    DatabaseFaultInjector(DatabasePlan plan, Context context, DrillListener listener) {
        this.context = context;
        this.nanoClock = context.nanoClock();
        this.listener = listener;
        kinds = plan.databaseFaults();
        pendingOverlaps = new ArrayDeque<>(plan.overlaps());
        isolatedFaultsLeft = kinds.isEmpty() ? 0 : ISOLATED_FAULTS;
    }

    /** Injects the overlapping faults that are due, and records when a fault is over. Call this many times a second. */
    void tick(List<FaultWindow> redisFaults, boolean redisIsDone) {
        long nowNanos = nanoClock.getAsLong();
        if (runningFault != null) {
            cooldownEndNanos = nowNanos + COOLDOWN_NANOS;
            if (runningFault.isDone()) {
                awaitRunningFault();
            }
        } else if (failureReason == null && nowNanos >= cooldownEndNanos) {
            Overlap next = pendingOverlaps.peek();
            if (next != null && (redisIsDone || isDue(next, redisFaults, nowNanos))) {
                pendingOverlaps.remove();
                injectNext(nowNanos);
            }
        }
    }

    private static boolean isDue(Overlap overlap, List<FaultWindow> redisFaults, long nowNanos) {
        int index = overlap.redisFaultIndex();
        return index < redisFaults.size() && nowNanos >= redisFaults.get(index).fromNanos() + overlap.delayNanos();
    }

    /** Whether no fault is running, and only isolated ones are left. */
    boolean isIdle() {
        return failureReason != null || (runningFault == null && pendingOverlaps.isEmpty());
    }

    boolean hasIsolatedFaultsLeft() {
        return failureReason == null && isolatedFaultsLeft > 0;
    }

    boolean isCooldownOver() {
        return nanoClock.getAsLong() >= cooldownEndNanos;
    }

    void injectIsolatedFault() {
        isolatedFaultsLeft--;
        injectNext(nanoClock.getAsLong());
    }

    private void injectNext(long nowNanos) {
        DatabaseFault kind = kinds.get(injectedFaults.size() % kinds.size());
        DatabaseFaultTable.Row row = DatabaseFaultTable.of(kind);
        listener.onFault(nowNanos, row.description());
        runningFault = CompletableFuture.supplyAsync(
                () -> {
                    row.injectIntoDatabase(context);
                    return new InjectedFault(kind, nowNanos, nanoClock.getAsLong());
                },
                Thread.ofPlatform().name("drill-database-fault")::start);
    }

    /** The completed faults, for measuring recovery times. Empty if any injection failed, because the times would then be meaningless. */
    List<InjectedFault> injectedFaults() {
        return failureReason == null ? injectedFaults : List.of();
    }

    /** Why a fault could not be injected; null if all went well. */
    @Nullable
    String failureReason() {
        return failureReason;
    }

    /** Waits for the running fault, which could otherwise start a server after the drill has ended. */
    @Override
    public void close() {
        awaitRunningFault();
    }

    private void awaitRunningFault() {
        if (runningFault != null) {
            try {
                injectedFaults.add(runningFault.join());
            } catch (CompletionException e) {
                failureReason = "Cannot inject a database fault: "
                        + Causes.message(Objects.requireNonNullElse(e.getCause(), e));
            }
            runningFault = null;
        }
    }
}
