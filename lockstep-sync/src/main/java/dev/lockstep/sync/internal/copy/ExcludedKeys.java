package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Releases the keys that a copy has written to the target and now excludes. Confined to one thread. */
final class ExcludedKeys implements KeyWalk.Step {
    /* They stay in the target: a mistyped pattern must not delete a standby's data. But nothing would ever take the grace off their
     * expiry times, so that happens here. */

    private final Selection selectionNow;
    private long count;
    private @Nullable DatabaseKey example;

    private ExcludedKeys(Selection selectionNow) {
        this.selectionNow = selectionNow;
    }

    /** Restores their true expiry times, and warns if there are such keys. */
    static void release(TargetNodes primaries, Selection before, CopyContext context)
            throws RetryLaterException, InterruptedException {
        ExcludedKeys keys = new ExcludedKeys(context.selection());
        KeyWalk.of(primaries, SlotSets.all(), before, keys).run();
        if (keys.example != null) {
            context.leftOut()
                    .accept("The new --exclude covers " + keys.count + " of the keys that the target has, such as the "
                            + keys.example + ". Sync no longer changes or removes them. Delete them there if the"
                            + " application must not see their old values");
        }
    }

    @Override
    public void take(TargetNode primary, int database, List<byte[]> page)
            throws RetryLaterException, InterruptedException {
        List<byte[]> excluded =
                page.stream().filter(key -> !selectionNow.takes(database, key)).toList();
        if (example == null && !excluded.isEmpty()) {
            example = DatabaseKey.of(database, excluded.get(0));
        }
        count += excluded.size();
        Sweep.trueTimes(primary, excluded);
    }
}
