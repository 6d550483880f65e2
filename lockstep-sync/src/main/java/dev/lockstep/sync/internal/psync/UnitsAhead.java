package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the units of a stream ahead, up to an offset that the caller may set. Confined to one thread. */
final class UnitsAhead {

    private static final int BATCH_UNITS = 1_000;

    private final CommandStream stream;
    private final ForeignCommands foreign;
    private long until = Long.MAX_VALUE;
    /** A unit that has been read, but ends after {@link #until}. */
    private @Nullable Unit held;

    UnitsAhead(CommandStream stream, ForeignCommands foreign) {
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

    /** Reads the available units, and waits if there is none. Only the last one may exceed the bound on bytes. */
    List<Unit> read(long bytes, long waitNanos) throws RetryLaterException, IOException, InterruptedException {
        List<Unit> units = new ArrayList<>();
        long room = bytes;
        Unit unit = next(waitNanos);
        while (unit != null) {
            units.add(unit);
            room -= unit.to() - unit.from();
            unit = units.size() < BATCH_UNITS && room > 0 ? next(0) : null;
        }
        return units;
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
