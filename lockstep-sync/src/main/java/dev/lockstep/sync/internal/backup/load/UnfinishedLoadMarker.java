package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.state.CopyContext;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A key in the target that exists while a load of files is incomplete, so that a later load can detect partial data. Its value is the start
 * time and the key selection. Confined to one thread.
 */
final class UnfinishedLoadMarker {
    private final CopyContext context;
    private final String key;
    /** The value left by an earlier load; null if there was none. */
    private final @Nullable String earlierMarker;

    UnfinishedLoadMarker(TargetNodes primaries, CopyContext context) throws RetryLaterException, InterruptedException {
        this.context = context;
        this.key = primaries.metadataKeys().unfinishedLoadKey();
        this.earlierMarker =
                primaries.recordsConnection().callOrError("GET", key).string();
    }

    boolean existedAtStart() {
        return earlierMarker != null;
    }

    private boolean earlierLoadSelected(KeySelection selection) {
        return earlierMarker != null && earlierMarker.endsWith(" of " + selection);
    }

    /**
     * Checks a load with {@code --existing keep}, which would keep the partial data of an earlier unfinished load. If the selections
     * differ, it only warns.
     *
     * @throws OperatorNeededException if the earlier load selected all keys, or the same keys as this one
     */
    void checkForKeep() {
        String problem = "An earlier load has not finished (started "
                + String.valueOf(earlierMarker).replaceFirst(" of ", ", selection: ")
                + "). Its keys may have stale values and placeholder TTLs of thousands of years";
        String deleteCommand = "DEL '" + key + "' on the target";
        if (earlierLoadSelected(KeySelection.ALL) || earlierLoadSelected(context.selection())) {
            throw new OperatorNeededException(problem
                    + ", which --existing keep would not fix. Repeat that load with --existing replace, which"
                    + " discards application writes to the selected keys. To use --existing keep anyway,"
                    + " first run " + deleteCommand);
        }
        if (earlierMarker != null) {
            context.warnings()
                    .accept(problem + ". Repeat that load with --existing replace, or delete its keys and run "
                            + deleteCommand);
        }
    }

    /** Call this before a load that writes keys directly under their final names. */
    void set(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (coversEarlier()) {
            Instant now = Instant.ofEpochMilli(context.wallClockMillis().getAsLong());
            primaries.recordsConnection().call("SET", key, now + " of " + context.selection());
        }
    }

    /** Call this after such a load. */
    void clear(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (coversEarlier()) {
            primaries.recordsConnection().call("DEL", key);
        }
    }

    /** Whether this load replaces all keys of the earlier one, so that it may overwrite and delete the key. */
    private boolean coversEarlier() {
        return earlierMarker == null || context.selection().isAll() || earlierLoadSelected(context.selection());
    }
}
