package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.SlotRouting;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the target permits the commands that a copy could do without, but uses to free and replace large values without
 * blocking. Each is tried once, when it is first needed, on a key that does not exist. Confined to one thread.
 */
final class OptionalCommands {

    private final SlotRouting routing;
    private final String key;
    private @Nullable Boolean canUnlink;
    private @Nullable Boolean canRename;
    private @Nullable Boolean unlinksBeforeOverwrite;

    OptionalCommands(SlotRouting routing, MetadataKeys metadataKeys) {
        this.routing = routing;
        this.key = metadataKeys.probeKey(0) + ":absent";
    }

    /** Whether UNLINK and transactions are permitted. */
    boolean canUnlink() throws RetryLaterException, InterruptedException {
        if (canUnlink == null) {
            canUnlink = arePermitted(RespCommand.of("UNLINK", key), RespCommand.MULTI, RespCommand.EXEC);
        }
        return canUnlink;
    }

    /** Whether a value that was built under a temporary key can take the place of another. */
    boolean canRename() throws RetryLaterException, InterruptedException {
        if (canRename == null) {
            canRename = canUnlink()
                    && arePermitted(
                            RespCommand.of("HDEL", key, "field"),
                            RespCommand.of("PEXPIREAT", key, "1"),
                            RespCommand.of("RENAME", key, key));
        }
        return canRename;
    }

    /** Whether to unlink a key before it is overwritten, because the server would free the old value while all clients wait. */
    boolean unlinksBeforeOverwrite() throws RetryLaterException, InterruptedException {
        if (unlinksBeforeOverwrite == null) {
            unlinksBeforeOverwrite = !"yes".equals(node().setting("lazyfree-lazy-server-del")) && canUnlink();
        }
        return unlinksBeforeOverwrite;
    }

    private boolean arePermitted(RespCommand... commands) throws RetryLaterException, InterruptedException {
        List<Reply> replies = node().callAll(List.of(commands));
        for (int i = 0; i < commands.length; i++) {
            if (replies.get(i) instanceof Reply.Failure failure
                    && !failure.text().endsWith("no such key")) {
                node().throwIfTransient(failure, commands[i]);
                return false;
            }
        }
        return true;
    }

    private ServerConnection node() {
        return routing.nodeOf(0).connection();
    }
}
