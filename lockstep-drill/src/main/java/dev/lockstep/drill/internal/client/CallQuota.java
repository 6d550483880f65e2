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
 * Extends each fault's time window until it contains the number of calls that a conclusive verdict requires. A fixed time or total would
 * not do: the machine may be slow, and a shard gets few calls once most of its keys have moved away.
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
        long advancedAtNanos;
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
        // The window is still open, so its settledNanos() is the current time.
        Progress progress =
                progressByFault.computeIfAbsent(new FaultId(window.kind(), window.fromNanos()), id -> new Progress());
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
            progress.advancedAtNanos = window.settledNanos();
        }
        return missing > 0 && window.settledNanos() - progress.advancedAtNanos < MAX_STALL_NANOS;
    }

    private long missingCalls(int shard, CallCount before, CallCount after) {
        // Each thread may have ended one call before the fault, and counted it after the baseline.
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
