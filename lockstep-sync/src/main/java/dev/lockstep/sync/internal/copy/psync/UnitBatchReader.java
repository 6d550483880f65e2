package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.CrossSlotRule;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads batches of units from a stream, up to an offset that the caller may set, without moved keys' deletions. Confined to one thread. */
final class UnitBatchReader {

    private static final int BATCH_UNITS = 1_000;
    /** The round trips that one batch costs while the copy lags. So the batch grows this many times faster with latency than others do. */
    private static final int ROUND_TRIPS_PER_BATCH = 4;

    /** The cost of emulating one command whose keys are in several slots of the target, such as RENAME. */
    private static final int ROUND_TRIPS_PER_CROSS_SLOT = 3;
    /** A batch ends when its cross-slot commands are expected to take this long, so that the caller can check its lag in between. */
    private static final long MAX_CROSS_SLOT_MILLIS = 1_000;

    private final CommandStream stream;
    private final UnknownCommandResolver unknownCommands;
    private final TargetNodes target;

    /** Null if the source is not a cluster. */
    private final @Nullable MovedKeyFilter movedKeys;

    private boolean isExhausted;
    private long limitOffset = Long.MAX_VALUE;
    /** A unit that has been read, but ends after {@code limitOffset}, or that {@code movedKeys} cannot decide yet. */
    private @Nullable ReplicationUnit pendingUnit;

    UnitBatchReader(
            CommandStream stream,
            UnknownCommandResolver unknownCommands,
            TargetNodes target,
            @Nullable MovedKeyFilter movedKeys) {
        this.movedKeys = movedKeys;
        this.target = target;
        this.stream = stream;
        this.unknownCommands = unknownCommands;
    }

    /** Holds back the units that end after this offset, until the next call. */
    void holdAfter(long offset) {
        limitOffset = offset;
    }

    /** Whether the next unit is known to end after an offset. */
    boolean nextEndsAfter(long offset) {
        return pendingUnit != null && pendingUnit.endOffset() > offset;
    }

    /**
     * Reads a batch of the available units.
     *
     * @param maxBytes the heap budget; the unit that exceeds it ends the batch
     * @param waitNanos how long to wait for the first unit
     */
    List<ReplicationUnit> read(long maxBytes, long waitNanos)
            throws RetryLaterException, IOException, InterruptedException {
        List<ReplicationUnit> units = new ArrayList<>();
        long bytesLeft = maxBytes;
        RoundTripTime roundTripTime = target.roundTripTime();
        int maxUnits = BATCH_UNITS + ROUND_TRIPS_PER_BATCH * (roundTripTime.scaleBatchSize(BATCH_UNITS) - BATCH_UNITS);
        long millisPerCrossSlot = target.isSharded() ? ROUND_TRIPS_PER_CROSS_SLOT * roundTripTime.millis() : 0;
        long millisLeft = MAX_CROSS_SLOT_MILLIS;
        isExhausted = true;
        for (ReplicationUnit unit = next(waitNanos); unit != null; unit = next(0)) {
            units.add(unit);
            bytesLeft -= unit.endOffset()
                    - unit.startOffset()
                    + (long) ApplyQueue.COMMAND_OVERHEAD_BYTES * unit.commandCount();
            millisLeft -= millisPerCrossSlot == 0 ? 0 : millisPerCrossSlot * countCrossSlotCommands(unit);
            if (units.size() >= maxUnits || bytesLeft <= 0 || millisLeft <= 0) {
                isExhausted = false;
                break;
            }
        }
        return units;
    }

    /** Whether the last batch ended because no further unit was available, rather than because it was full. */
    boolean isExhausted() {
        return isExhausted;
    }

    /** Whether the next unit is held back by {@link #holdAfter}. */
    boolean holdsUnitBack() {
        return nextEndsAfter(limitOffset);
    }

    /** Whether the next unit is a deletion that may be a key's move to another shard. */
    boolean isUndecided() {
        return pendingUnit != null && !holdsUnitBack();
    }

    private static int countCrossSlotCommands(ReplicationUnit unit) {
        int count = 0;
        for (RespCommand args : unit.commands()) {
            ReplicatedCommand command = ReplicatedCommand.of(args);
            // Skip the commands that always use one slot, or whose keys can be written independently.
            if (command != null
                    && command.crossSlotRule() != CrossSlotRule.ONE_SLOT
                    && command.crossSlotRule() != CrossSlotRule.INDEPENDENT) {
                int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
                if (Arrays.stream(keyIndexes).map(args::slot).distinct().count() > 1) {
                    count++;
                }
            }
        }
        return count;
    }

    /** Null if no unit has arrived, or if the next one must wait as {@code pendingUnit}. */
    private @Nullable ReplicationUnit next(long waitNanos)
            throws RetryLaterException, IOException, InterruptedException {
        ReplicationUnit unit = pendingUnit;
        if (unit == null) {
            unit = stream.next(waitNanos);
            // Translates commands that the source has renamed back to their standard names.
            unit = unit == null ? null : unknownCommands.withDefaultNames(unit);
        }
        ReplicationUnit ready = unit == null || unit.endOffset() > limitOffset ? null : unit;
        if (ready != null && movedKeys != null) {
            ready = movedKeys.filter(ready);
            if (ready == null) { // it cannot tell yet whether the keys have moved
                movedKeys.awaitEvidence(waitNanos);
            }
        }
        pendingUnit = ready == null ? unit : null;
        return ready;
    }
}
