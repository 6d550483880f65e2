package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the units of a stream ahead, up to an offset that the caller may set. Confined to one thread. */
final class UnitsAhead {

    private static final int BATCH_UNITS = 1_000;
    /** A batch of a copy that is behind costs this many round trips. */
    private static final int TRIPS_OF_BATCH = 4;

    private static final int TRIPS_OF_CROSSING = 3;
    /** A batch ends once its commands across slots take this long, so that the copy sees its lag. */
    private static final long CROSSINGS_MILLIS = 1_000;

    private final CommandStream stream;
    private final ForeignCommands foreign;
    private final TargetNodes target;
    private boolean isExhausted;
    private long until = Long.MAX_VALUE;
    /** A unit that has been read, but ends after {@link #until}. */
    private @Nullable Unit held;

    UnitsAhead(CommandStream stream, ForeignCommands foreign, TargetNodes target) {
        this.target = target;
        this.stream = stream;
        this.foreign = foreign;
    }

    /** Holds back the units that end after this offset, until the next call. */
    void until(long offset) {
        until = offset;
    }

    /** Whether the next unit is known to end after an offset. */
    boolean nextEndsAfter(long offset) {
        return held != null && held.to() > offset;
    }

    /** Reads the available units, and waits if there is none. Only the last one may exceed the bound on bytes of the heap. */
    List<Unit> read(long bytes, long waitNanos) throws RetryLaterException, IOException, InterruptedException {
        List<Unit> units = new ArrayList<>();
        long room = bytes;
        Distance distance = target.distance();
        int most = BATCH_UNITS + TRIPS_OF_BATCH * (distance.batch(BATCH_UNITS) - BATCH_UNITS);
        long crossingMillis = target.isSharded() ? TRIPS_OF_CROSSING * distance.millis() : 0;
        long millisLeft = CROSSINGS_MILLIS;
        isExhausted = true;
        Unit unit = next(waitNanos);
        while (unit != null) {
            units.add(unit);
            room -= unit.to() - unit.from() + (long) ApplyQueue.COMMAND_BYTES * unit.count();
            millisLeft -= crossingMillis == 0 ? 0 : crossingMillis * crossings(unit);
            isExhausted = units.size() < most && room > 0 && millisLeft > 0;
            unit = isExhausted ? next(0) : null;
        }
        return units;
    }

    /** Whether the last {@link #read} has ended because no further unit was to be had. */
    boolean isExhausted() {
        return isExhausted;
    }

    private static int crossings(Unit unit) {
        int found = 0;
        for (int i = 0; i < unit.count(); i++) {
            CommandWords words = unit.command(i);
            ReplicatedCommand command = ReplicatedCommand.of(words);
            if (command != null
                    && command.span() != CrossSlotRule.ONE_SLOT
                    && command.span() != CrossSlotRule.INDEPENDENT) {
                found += Arrays.stream(command.keys().ifAny(words))
                                        .map(words::slot)
                                        .distinct()
                                        .count()
                                > 1
                        ? 1
                        : 0;
            }
        }
        return found;
    }

    private @Nullable Unit next(long waitNanos) throws RetryLaterException, IOException, InterruptedException {
        Unit unit = held;
        if (unit == null) {
            unit = stream.next(waitNanos);
            unit = unit == null ? null : foreign.underDefaultNames(unit);
        }
        held = unit != null && unit.to() > until ? unit : null;
        return held == null ? unit : null;
    }
}
