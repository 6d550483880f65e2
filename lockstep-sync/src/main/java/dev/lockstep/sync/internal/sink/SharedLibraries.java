package dev.lockstep.sync.internal.sink;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Keeps a named copy from replacing or removing the function libraries of the others in its target. */
public final class SharedLibraries {
    /* The owner of slot 0 decides: of two copies that load the same name there without REPLACE, only one succeeds. That copy
     * notes the name, and may change the code later. No copy removes a library, since another source may have it too. */

    private static final Pattern EXISTS = Pattern.compile("Library '(.+)' already exists");

    private SharedLibraries() {}

    /**
     * Must precede the loading of a library with REPLACE. Does nothing for a copy without a name.
     *
     * @throws OperatorNeededException if the target has other code under that name, which this copy has not brought
     */
    public static void admit(TargetNodes target, byte[] code) throws RetryLaterException, InterruptedException {
        if (!target.own().isNamed()) {
            return;
        }
        ServerConnection node = target.records();
        String notes = target.own().checkpoints(0);
        CommandWords load = CommandWords.of(ascii("FUNCTION"), ascii("LOAD"), code);
        Reply reply = node.askOrError(load);
        Matcher exists = EXISTS.matcher(reply instanceof Reply.Failure failure ? failure.text() : "");
        if (!exists.find()) {
            String name = node.accepted(reply, load).string();
            // Another copy may have brought a library of this name, which an operator has deleted since.
            for (String other : CopyRegister.read(node).besides(target.own())) {
                node.askOrError("HDEL", new OwnKeys(other).checkpoints(0), "library:" + name);
            }
            node.ask("HSET", notes, "library:" + name, "1");
            return;
        }
        String conflict = conflict(node, target.own(), exists.group(1), code);
        if (conflict != null) {
            throw new OperatorNeededException(conflict);
        }
    }

    /** Why a named copy may not put this library in place of the target's; null if it may. It only reads. */
    public static @Nullable String conflict(ServerConnection node, OwnKeys own, String name, byte[] code)
            throws RetryLaterException, InterruptedException {
        boolean differs =
                node.ask("HGET", own.checkpoints(0), "library:" + name).bytes() == null
                        && node.ask("FUNCTION", "LIST", "LIBRARYNAME", name, "WITHCODE").elements().stream()
                                .anyMatch(library -> name.equals(
                                                library.field("library_name").string())
                                        && !Arrays.equals(
                                                library.field("library_code").bytes(), code));
        return differs
                ? "The target has a function library '" + name + "' with other code than the source's, and the copy '"
                        + own.name() + "' has not brought it. Give both the same code, or"
                        + " run FUNCTION DELETE at the target if nobody needs it there, and start again"
                : null;
    }

    /**
     * Whether a FUNCTION command of the stream is to be sent.
     *
     * @throws DivergenceException if only a snapshot shows which libraries the command changes
     */
    public static boolean passes(TargetNodes target, CommandWords command)
            throws RetryLaterException, InterruptedException {
        if (!target.own().isNamed()) {
            return true;
        }
        if (command.is(1, "RESTORE")) {
            throw new DivergenceException(
                    "the source ran FUNCTION RESTORE, and the target has libraries of other copies");
        }
        if (!command.is(1, "LOAD")) {
            return false;
        }
        admit(target, command.bytes(command.count() - 1));
        return true;
    }
}
