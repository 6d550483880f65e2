package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** The key by which a target remembers that it holds a part of a load. Its value is the time, and the selection. Confined to one thread. */
final class UnfinishedLoad {
    private final CopyContext context;
    private final String key;
    /** Null if the target had none. */
    private final @Nullable String earlier;

    UnfinishedLoad(TargetNodes primaries, CopyContext context) throws RetryLaterException, InterruptedException {
        this.context = context;
        this.key = primaries.own().unfinishedLoad();
        this.earlier = primaries.records().askOrError("GET", key).string();
    }

    boolean wasThere() {
        return earlier != null;
    }

    /** Whether the earlier load had this selection. */
    private boolean selected(Selection selection) {
        return earlier != null && earlier.endsWith(" of " + selection);
    }

    /** @throws OperatorNeededException if a load that keeps the target's keys would surely keep some of the earlier one */
    void checkForKeep() {
        String seen = "The load at " + earlier
                + " has not finished. Its keys may have old values, and expiry times that are thousands of years too late";
        String accept = "DEL '" + key + "' at the target";
        if (selected(Selection.ALL) || selected(context.selection())) {
            throw new OperatorNeededException(
                    seen + ", and --existing keep would keep them. Repeat that load with --existing replace, which also"
                            + " removes what applications have written to the selected keys since. Or accept them with "
                            + accept);
        }
        if (earlier != null) {
            context.leftOut().accept(seen + ". Repeat it with --existing replace, or remove them and run " + accept);
        }
    }

    /** Call this before a load that writes under the real names. */
    void begin(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (coversEarlier()) {
            Instant now = Instant.ofEpochMilli(context.wallClock().getAsLong());
            primaries.records().ask("SET", key, now + " of " + context.selection());
        }
    }

    /** Call this after such a load. */
    void end(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (coversEarlier()) {
            primaries.records().ask("DEL", key);
        }
    }

    /** Whether this load replaces all keys of the earlier one, so that it may overwrite and delete the key. */
    private boolean coversEarlier() {
        return earlier == null || context.selection().isAll() || selected(context.selection());
    }
}
