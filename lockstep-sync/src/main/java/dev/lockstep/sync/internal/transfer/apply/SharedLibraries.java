package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyRegistry;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** In a shared target (the copy has a name, filters or mappings), keeps a copy from replacing or removing the libraries of others. */
public final class SharedLibraries {
    /* A copy claims a function library with FUNCTION LOAD, without REPLACE, on the owner of slot 0, so only one copy can succeed. That copy
     * records its ownership as the field "library:NAME" in its checkpoint hash of slot 0, and may replace the code later. Not even the
     * owner removes a library, since another source may have it too. */

    private static final Pattern EXISTS = Pattern.compile("Library '(.+)' already exists");

    private SharedLibraries() {}

    /**
     * Must precede the loading of a library with REPLACE. Does nothing for a copy that has the whole target.
     *
     * @throws OperatorNeededException if the target has other code under that name, which this copy has not brought
     */
    public static void claimLibrary(TargetNodes target, byte[] code) throws RetryLaterException, InterruptedException {
        if (!target.selection().sharesTarget()) {
            return;
        }
        ServerConnection node = target.recordsConnection();
        String metadataKey = target.metadataKeys().checkpointKey(0);
        RespCommand load = RespCommand.of(ascii("FUNCTION"), ascii("LOAD"), code);
        Reply reply = node.callOrError(load);
        Matcher exists = EXISTS.matcher(reply instanceof Reply.Failure failure ? failure.text() : "");
        if (!exists.find()) {
            String name = node.requireSuccess(reply, load).string();
            // The library is new, so it is ours. Other claims are stale: an operator has deleted their library.
            for (String other : CopyRegistry.read(node).otherNames(target.metadataKeys())) {
                node.callOrError("HDEL", new MetadataKeys(other).checkpointKey(0), "library:" + name);
            }
            node.call("HSET", metadataKey, "library:" + name, "1");
            return;
        }
        String conflict = findConflict(node, target.metadataKeys(), exists.group(1), code);
        if (conflict != null) {
            throw new OperatorNeededException(conflict);
        }
    }

    /** Why the copy may not put this library in place of the target's; null if it may. It only reads. */
    public static @Nullable String findConflict(
            ServerConnection node, MetadataKeys metadataKeys, String name, byte[] code)
            throws RetryLaterException, InterruptedException {
        Reply claim = node.call("HGET", metadataKeys.checkpointKey(0), "library:" + name);
        if (claim.bytes() != null) {
            return null; // the library is this copy's own
        }
        Reply list = node.call("FUNCTION", "LIST", "LIBRARYNAME", name, "WITHCODE");
        for (Reply library : list.elements()) {
            boolean isSameName = name.equals(library.field("library_name").string());
            if (isSameName && !Arrays.equals(library.field("library_code").bytes(), code)) {
                return "The function library '" + name + "' on the target differs from the source's, and was not"
                        + " created by this sync. Make the two libraries identical, or run FUNCTION DELETE on the"
                        + " target if the library is unused. Then restart sync";
            }
        }
        return null;
    }

    /**
     * Returns whether a FUNCTION command of the stream may be sent. In a shared target only LOAD may, and its library is claimed here.
     *
     * @throws DivergenceException if only a snapshot shows which libraries the command changes
     */
    public static boolean prepareToForward(TargetNodes target, RespCommand command)
            throws RetryLaterException, InterruptedException {
        if (!target.selection().sharesTarget()) {
            return true;
        }
        if (command.argEquals(1, "RESTORE")) {
            throw new DivergenceException(
                    "the source ran FUNCTION RESTORE, and the target may have function libraries of others");
        }
        if (!command.argEquals(1, "LOAD")) {
            return false;
        }
        claimLibrary(target, command.bytes(command.argCount() - 1));
        return true;
    }
}
