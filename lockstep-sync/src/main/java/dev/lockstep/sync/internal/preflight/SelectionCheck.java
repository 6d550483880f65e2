package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.sink.CopyRecord;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a copy may resume with a different selection of databases and key patterns. A selection cannot grow, since the target has
 * only the keys selected so far.
 */
public final class SelectionCheck {

    private SelectionCheck() {}

    /**
     * Why a copy with the recorded selection cannot resume with this one; null if it can. It may exclude more.
     *
     * @param recorded null if the target has recorded none
     */
    public static @Nullable Finding findConflict(@Nullable String recorded, KeySelection requested) {
        try {
            if (requested.onlyExcludesMoreThan(CopyRecord.parseSelection(recorded))) {
                return null;
            }
        } catch (IllegalArgumentException | IndexOutOfBoundsException unreadable) {
            // The finding shows the recorded text.
        }
        return new Finding(
                Weight.FAILS,
                "Cannot resume with a different key selection. The target was copied with the selection '"
                        + (recorded == null ? KeySelection.ALL : recorded)
                        + "', but '" + requested
                        + "' was requested. When resuming, the only change allowed is adding --exclude patterns",
                "Restart with the same databases and patterns. To start a new full copy instead, delete sync's"
                        + " progress keys (prefix '" + requested.metadataKeys().prefix() + "') from the target");
    }
}
