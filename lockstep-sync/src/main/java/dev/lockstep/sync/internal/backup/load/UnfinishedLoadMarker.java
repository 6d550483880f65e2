package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.time.Instant;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A key in the target that exists while a load of files is incomplete, so that a later load can detect partial data. Its value is the start
 * time and the key selection. Confined to one thread.
 */
final class UnfinishedLoadMarker {
    private final KeySelection selection;
    private final Clocks clocks;
    private final Consumer<String> warnings;
    private final String key;
    /** The value left by an earlier load; null if there was none. */
    private final @Nullable String earlierMarker;

    UnfinishedLoadMarker(TargetNodes primaries, KeySelection selection, Clocks clocks, Consumer<String> warnings)
            throws RetryLaterException, InterruptedException {
        this.selection = selection;
        this.clocks = clocks;
        this.warnings = warnings;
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
        if (earlierMarker == null) {
            return;
        }
        String problem = "An earlier load has not finished (started "
                + earlierMarker.replaceFirst(" of ", ", selection: ")
                + "). Its keys may have stale values and placeholder TTLs of thousands of years";
        String deleteCommand = "DEL '" + key + "' on the target";
        if (earlierLoadSelected(KeySelection.ALL) || earlierLoadSelected(selection)) {
            throw new OperatorNeededException(problem
                    + ", which --existing keep would not fix. Repeat that load with --existing replace, which"
                    + " discards application writes to the selected keys. To use --existing keep anyway,"
                    + " first run " + deleteCommand);
        }
        warnings.accept(
                problem + ". Repeat that load with --existing replace, or delete its keys and run " + deleteCommand);
    }

    /** Call this before any load except one with {@code --existing keep}, which publishes only complete keys. */
    void set(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (coversEarlier()) {
            Instant now = Instant.ofEpochMilli(clocks.nowMillis());
            primaries.recordsConnection().call("SET", key, now + " of " + selection);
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
        return earlierMarker == null || selection.isAll() || earlierLoadSelected(selection);
    }
}
