package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.drill.internal.faults.FaultObserver;
import dev.lockstep.drill.internal.faults.SlotPlacement;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps each fault's time window in a drill open until enough calls have run in it for a conclusive verdict, both in total and on the
 * affected shard. A fixed duration would be too short on a slow machine. A total alone would not suffice, because a shard gets few calls
 * once most of its keys have moved away.
 */
final class CallQuota implements FaultObserver {

    /** Without any progress for this long, the window closes, and the verdict is UNKNOWN. It exceeds a pause of the application. */
    private static final long MAX_STALL_NANOS = 30_000_000_000L;

    private record FaultId(FaultKind kind, long fromNanos) {}

    private static final class Progress {
        /**
         * The first count taken after the fault began. A count from another process may predate the fault, especially while that process is
         * frozen.
         */
        @Nullable
        CallCount baseline;

        long missingCalls = Long.MAX_VALUE;
        long lastProgressNanos;
    }

    private final Supplier<CallCount> counts;
    private final SlotPlacement placement;
    private final int threads;
    private final Map<FaultId, Progress> progressByFault = new HashMap<>();

    CallQuota(Supplier<CallCount> counts, SlotPlacement placement, int threads) {
        this.counts = counts;
        this.placement = placement;
        this.threads = threads;
    }

    @Override
    public boolean needsMoreCalls(FaultWindow window) {
        Progress progress =
                progressByFault.computeIfAbsent(new FaultId(window.kind(), window.fromNanos()), _ -> new Progress());
        if (progress.missingCalls == 0) {
            return false;
        }
        CallCount count = counts.get();
        if (progress.baseline == null && count.atNanos() >= window.fromNanos()) {
            progress.baseline = count;
        }
        long missing = missingCalls(window.shard(), Objects.requireNonNullElse(progress.baseline, count), count);
        if (missing != progress.missingCalls) {
            progress.missingCalls = missing;
            progress.lastProgressNanos = window.settledNanos();
        }
        return missing > 0 && window.settledNanos() - progress.lastProgressNanos < MAX_STALL_NANOS;
    }

    /** The shortfall of calls in total plus the shortfall on the shard; 0 once both quotas are met. */
    private long missingCalls(int shard, CallCount before, CallCount after) {
        // Require one extra call per thread: a call that ended before the fault may have been counted after the
        // baseline.
        long missingInTotal = FaultLoop.MIN_CALLS_PER_FAULT + (long) threads;
        long missingInShard = FaultLoop.MIN_CALLS_PER_FAULT / placement.shardCount() + (long) threads;
        for (Map.Entry<Integer, Long> slot : after.bySlot().entrySet()) {
            long calls = slot.getValue() - before.bySlot().getOrDefault(slot.getKey(), 0L);
            missingInTotal -= calls;
            if (placement.certainlyOwns(shard, slot.getKey(), before.atNanos(), after.atNanos())) {
                missingInShard -= calls;
            }
        }
        return Math.max(0, missingInTotal) + Math.max(0, missingInShard);
    }
}
