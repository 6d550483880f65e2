package dev.lockstep.drill;

import dev.lockstep.drill.RecoveryChecker.Strike;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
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
    private static final long PAUSE = 2 * RecoveryChecker.ALLOWED;

    /** A database fault that is due {@code nanos} after the Redis fault with this number has begun. */
    private record Beside(int fault, long nanos) {}

    private final List<DatabaseFault> kinds;
    private final Deque<Beside> beside = new ArrayDeque<>();
    private final Consumer<DatabaseFault> cause;
    private final LongSupplier clock;
    private final DrillListener listener;
    private final List<Strike> strikes = new ArrayList<>();
    private @Nullable CompletableFuture<Strike> running;
    private @Nullable String problem;
    private int alone;
    private long databaseQuiet;

    /** @param cause returns when the database accepts writes again */
    DatabaseStriker(
            DatabaseDrillSettings settings, Consumer<DatabaseFault> cause, LongSupplier clock, DrillListener listener) {
        this.cause = cause;
        this.clock = clock;
        this.listener = listener;
        kinds = order(settings.database().faults(), settings.seed());
        if (!kinds.isEmpty()) {
            alone = ALONE;
            DatabaseWorkload workload = new DatabaseWorkload(settings.seed(), -2);
            List<Schedule.Step> steps = settings.schedule().steps();
            for (int i = 0; i < steps.size(); i += 2) {
                // Every second seed takes the other half: the first fault of Redis is always of the same kind.
                int step = Math.min(i + Math.floorMod(settings.seed(), 2), steps.size() - 1);
                beside.add(new Beside(step, TimeUnit.MILLISECONDS.toNanos(workload.faultMillis())));
            }
        }
    }

    /** Any six consecutive seeds cover all orders of three kinds. */
    static List<DatabaseFault> order(Set<DatabaseFault> faults, long seed) {
        List<DatabaseFault> order = new ArrayList<>(new TreeSet<>(faults));
        order.removeIf(fault -> !fault.strikesAllPods());
        Collections.rotate(order, Math.floorMod(seed, 6));
        if (Math.floorMod(seed, 6) >= 3) {
            Collections.reverse(order);
        }
        return order;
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
        listener.onFault(now, kind.what());
        running = CompletableFuture.supplyAsync(
                () -> {
                    cause.accept(kind);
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
