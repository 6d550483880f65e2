package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.database.DatabaseFaultTable.Context;
import dev.lockstep.drill.internal.database.DatabasePlan.Overlap;
import dev.lockstep.drill.internal.database.RecoveryChecker.InjectedFault;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Injects the database faults of a drill: one that overlaps every second Redis fault, and two isolated ones when all others are over.
 *
 * <p>The kinds take turns, so each drill has all of them. Each fault runs on its own thread, because the drill's thread must keep handling
 * Redis.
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
    private @Nullable CompletableFuture<InjectedFault> running;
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
        if (running != null) {
            cooldownEndNanos = nowNanos + COOLDOWN_NANOS;
            if (running.isDone()) {
                close();
            }
        } else if (failureReason == null && nowNanos >= cooldownEndNanos) {
            Overlap next = pendingOverlaps.peek();
            if (next != null
                    && (redisIsDone
                            || (next.redisFaultIndex() < redisFaults.size()
                                    && nowNanos
                                            >= redisFaults
                                                            .get(next.redisFaultIndex())
                                                            .fromNanos()
                                                    + next.delayNanos()))) {
                pendingOverlaps.remove();
                injectNext(nowNanos);
            }
        }
    }

    /** Whether no fault is running, and only isolated ones are left. */
    boolean isIdle() {
        return failureReason != null || (running == null && pendingOverlaps.isEmpty());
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
        running = CompletableFuture.supplyAsync(
                () -> {
                    row.action().inject(context, ReplicaReadExemption.NO_POD).run();
                    return new InjectedFault(kind, nowNanos, nanoClock.getAsLong());
                },
                task -> new Thread(task, "drill-database-fault").start());
    }

    /** The injected faults; empty if one failed, since that may have held up any writer. */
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
        if (running != null) {
            try {
                injectedFaults.add(running.join());
            } catch (CompletionException e) {
                failureReason = "A fault of the database failed: " + e.getCause();
            }
            running = null;
        }
    }
}
