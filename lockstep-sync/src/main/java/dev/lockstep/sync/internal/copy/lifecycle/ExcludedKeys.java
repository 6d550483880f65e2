package dev.lockstep.sync.internal.copy.lifecycle;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Handles target keys that a copy wrote earlier and that a new {@code --exclude} pattern no longer selects. Confined to one thread. */
final class ExcludedKeys implements TargetKeyScan.PageHandler {
    /* They stay in the target, since a mistyped pattern must not delete a standby's data. But the copy may have extended their expiry times
     * while it lagged, and nothing else would undo that. */

    private final KeySelection currentSelection;
    private long count;
    private @Nullable DatabaseKey example;

    private ExcludedKeys(KeySelection currentSelection) {
        this.currentSelection = currentSelection;
    }

    /** Restores the original expiry times of such keys, and warns if there are any. */
    static void restoreExpiryTimes(
            TargetNodes primaries, KeySelection previousSelection, KeySelection selection, Consumer<String> warnings)
            throws RetryLaterException, InterruptedException {
        ExcludedKeys keys = new ExcludedKeys(selection);
        TargetKeyScan.of(primaries, SlotSets.all(), previousSelection, keys).run();
        if (keys.example != null) {
            warnings.accept("The new --exclude matches " + keys.count + " of the keys on the target, such as the "
                    + keys.example
                    + ". Sync no longer updates or deletes matching keys. Delete them from the target if the"
                    + " application must not see stale values");
        }
    }

    @Override
    public void onPage(TargetNode primary, int database, List<byte[]> page)
            throws RetryLaterException, InterruptedException {
        List<byte[]> excluded = page.stream()
                .filter(key -> !currentSelection.selects(database, key))
                .toList();
        if (example == null && !excluded.isEmpty()) {
            example = DatabaseKey.of(database, excluded.getFirst());
        }
        count += excluded.size();
        TargetSweep.removeGrace(primary, excluded);
    }
}
