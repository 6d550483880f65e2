package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.database.DatabaseFaultTable.Context;
import dev.lockstep.drill.internal.database.DatabasePlan.Beside;
import dev.lockstep.drill.internal.database.RecoveryChecker.Strike;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Causes the faults of the database: one during every second fault of Redis, and two alone when all others are over.
 *
 * <p>The kinds take turns, so each drill meets all of them. Each fault runs in a thread of its own, because the drill's thread must
 * keep handling Redis.
 */
final class DatabaseStriker implements AutoCloseable {
    private static final int ALONE = 2;
    /** Longer than writers should take, so that the next fault does not hide that they are late. */
    private static final long PAUSE = 2 * RecoveryLimit.NANOS;

    private final List<DatabaseFault> kinds;
    private final Deque<Beside> beside;
    private final Context context;
    private final LongSupplier clock;
    private final DrillListener listener;
    private final List<Strike> strikes = new ArrayList<>();
    private @Nullable CompletableFuture<Strike> running;
    private @Nullable String problem;
    private int alone;
    private long databaseQuiet;

    DatabaseStriker(DatabasePlan plan, Context context, DrillListener listener) {
        this.context = context;
        this.clock = context.clock();
        this.listener = listener;
        kinds = plan.ofDatabase();
        beside = new ArrayDeque<>(plan.beside());
        alone = kinds.isEmpty() ? 0 : ALONE;
    }

    /** Begins the faults that come beside those of Redis, and notes when a fault is over. Call this many times a second. */
    void tick(List<FaultWindow> ofRedis, boolean redisIsDone) {
        long now = clock.getAsLong();
        if (running != null) {
            databaseQuiet = now + PAUSE;
            if (running.isDone()) {
                close();
            }
        } else if (problem == null && now >= databaseQuiet) {
            Beside next = beside.peek();
            if (next != null
                    && (redisIsDone
                            || (next.fault() < ofRedis.size()
                                    && now >= ofRedis.get(next.fault()).fromNanos() + next.nanos()))) {
                beside.remove();
                begin(now);
            }
        }
    }

    /** Whether no fault is running, and none is left but those that come alone. */
    boolean isIdle() {
        return problem != null || (running == null && beside.isEmpty());
    }

    boolean hasAlone() {
        return problem == null && alone > 0;
    }

    /** Whether the pause after the last fault is over. */
    boolean isRested() {
        return clock.getAsLong() >= databaseQuiet;
    }

    /** Begins the next of the faults that come alone. */
    void beginAlone() {
        alone--;
        begin(clock.getAsLong());
    }

    private void begin(long now) {
        DatabaseFault kind = kinds.get(strikes.size() % kinds.size());
        DatabaseFaultTable.Row row = DatabaseFaultTable.of(kind);
        listener.onFault(now, row.what());
        running = CompletableFuture.supplyAsync(
                () -> {
                    row.action().begin(context, ReplicaExcuse.NO_POD).run();
                    return new Strike(kind, now, clock.getAsLong());
                },
                task -> new Thread(task, "drill-database-fault").start());
    }

    /** The injected faults; empty if one failed, since that may have held up any writer. */
    List<Strike> strikes() {
        return problem == null ? strikes : List.of();
    }

    /** Why a fault could not be injected; null if all went well. */
    @Nullable
    String problem() {
        return problem;
    }

    /** Waits for the running fault, which could otherwise start a server after the drill has ended. */
    @Override
    public void close() {
        if (running != null) {
            try {
                strikes.add(running.join());
            } catch (CompletionException e) {
                problem = "A fault of the database failed: " + e.getCause();
            }
            running = null;
        }
    }
}
