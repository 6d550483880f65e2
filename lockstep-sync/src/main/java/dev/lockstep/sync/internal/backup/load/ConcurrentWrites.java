package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import java.util.List;

/** Counts the keys that a load with {@code --existing fail} leaves out because a client has created them meanwhile. */
final class ConcurrentWrites implements TargetKeyScan.PageHandler {

    private long count;
    private String example = "";

    @Override
    public void onPage(TargetNode primary, int database, List<byte[]> keys) {
        if (count == 0 && !keys.isEmpty()) {
            example = "'" + KeyText.abbreviate(keys.getFirst()) + "' (database " + database + ")";
        }
        count += keys.size();
    }

    void requireNone() {
        if (count > 0) {
            throw new SyncException(
                    "During the load, another client created " + count + " of the files' keys, such as " + example
                            + ". These keep the client's values. All other keys were loaded. To overwrite the client's writes, stop it, and repeat"
                            + " the load with --existing replace");
        }
    }
}
