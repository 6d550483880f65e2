package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.PermissionProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Checks that the target knows and permits the commands of a load, without running any. Confined to one thread. */
final class LoadPermissions {

    /* A command is probed by queuing it in a transaction that never runs. That needs no special permission, and works before Redis 7.0
     * too. So ACL DRYRUN is only the fallback, for a user who may not use MULTI. */

    /** The queue counts for the server's client-query-buffer-limit, which is at least 1 MB. */
    private static final int MAX_QUEUED_BYTES = 256 << 10;

    private static final int MAX_ARG_BYTES = 4 << 10;

    private final TargetAccess targetAccess;
    private final Consumer<String> warnings;
    private final Map<TargetNode, NodePermissions> nodes = new HashMap<>();

    LoadPermissions(TargetNodes primaries, TargetAccess targetAccess, Consumer<String> warnings)
            throws RetryLaterException, InterruptedException {
        this.targetAccess = targetAccess;
        this.warnings = warnings;
        for (TargetNode primary : primaries.all()) {
            nodes.put(primary, new NodePermissions(primary));
        }
    }

    /** Adds a command that the load will send to this node. Commands are probed in batches, so a later call may throw its refusal. */
    void require(TargetNode primary, RespCommand args) throws RetryLaterException, InterruptedException {
        Objects.requireNonNull(nodes.get(primary)).require(args);
    }

    /** As the other overload, for a command that the load may send to any primary. */
    void require(String... args) throws RetryLaterException, InterruptedException {
        for (NodePermissions node : nodes.values()) {
            node.require(RespCommand.of(args));
        }
    }

    boolean restrictsKeys(TargetNode primary) {
        return !Objects.requireNonNull(nodes.get(primary)).canAccessAllKeys;
    }

    /** Whether no primary is known to refuse a command. */
    boolean isPermitted(String... args) throws RetryLaterException, InterruptedException {
        for (NodePermissions node : nodes.values()) {
            if (!node.findRefusals(List.of(RespCommand.of(args))).isEmpty()) {
                return false;
            }
        }
        return true;
    }

    /** @throws OperatorNeededException names the commands that a primary refuses */
    void verifyPending() throws RetryLaterException, InterruptedException {
        for (NodePermissions node : nodes.values()) {
            node.probePending();
        }
    }

    private final class NodePermissions {
        private final TargetNode primary;
        private final Set<String> seenCommands = new HashSet<>();
        private final List<RespCommand> pending = new ArrayList<>();
        /** The node's error for MULTI or EXEC; null if it permits transactions. */
        private final @Nullable String transactionRefusal;
        /** The user name for ACL DRYRUN; null if it is unknown or not needed. */
        private final @Nullable String user;

        private final boolean canAccessAllKeys;
        private long pendingBytes;

        NodePermissions(TargetNode primary) throws RetryLaterException, InterruptedException {
            this.primary = primary;
            try (TargetNode separate = targetAccess.connectExtra(primary)) {
                Reply reply = separate.connection().callOrError(RespCommand.MULTI);
                if (!(reply instanceof Reply.Failure)) {
                    reply = separate.connection().callOrError("EXEC");
                }
                transactionRefusal = reply instanceof Reply.Failure failure ? failure.text() : null;
            }
            user = transactionRefusal == null
                    ? null
                    : primary.connection().callOrError("ACL", "WHOAMI").string();
            // A user who may write two arbitrary keys is assumed to have no key restrictions.
            List<RespCommand> writes = List.of(RespCommand.of("INCR", "\u0001"), RespCommand.of("INCR", "~any key~"));
            canAccessAllKeys = findRefusals(writes).isEmpty();
        }

        void require(RespCommand args) throws RetryLaterException, InterruptedException {
            String name = args.name();
            if (name.equals("MULTI")) {
                if (transactionRefusal != null) {
                    throw permissionError(Map.of("MULTI and EXEC", transactionRefusal));
                }
                return;
            }
            boolean isSelect = name.equals("SELECT");
            boolean isNew = seenCommands.add(isSelect || name.equals("XGROUP") ? name + " " + args.text(1) : name);
            // Each command is probed once (SELECT per database, XGROUP per subcommand), or at every use if the user has
            // key restrictions. Long arguments are truncated, and each counts with 32 bytes of overhead.
            if (isNew || (!canAccessAllKeys && !isSelect)) {
                byte[][] truncated = new byte[args.argCount()][];
                for (int i = 0; i < truncated.length; i++) {
                    truncated[i] = new byte[Math.min(MAX_ARG_BYTES, args.view(i).remaining())];
                    args.view(i).get(truncated[i]);
                    pendingBytes += 32 + truncated[i].length;
                }
                pending.add(RespCommand.of(truncated));
            }
            if (pendingBytes > MAX_QUEUED_BYTES) {
                probePending();
            }
        }

        void probePending() throws RetryLaterException, InterruptedException {
            if (pending.isEmpty()) {
                return;
            }
            Map<String, String> refused = findRefusals(pending);
            if (!refused.isEmpty()) {
                throw permissionError(refused);
            }
            pending.clear();
            pendingBytes = 0;
        }

        private OperatorNeededException permissionError(Map<String, String> commands) {
            return new OperatorNeededException(
                    "The load requires " + String.join(", ", commands.keySet()) + ", which " + primary.address()
                            + " rejects: " + commands.values().iterator().next()
                            + ". Allow the target user to run these commands and to access the keys being loaded. If the"
                            + " commands are renamed or disabled, use another target");
        }

        /** The node's first error for each name of a refused command. Empty also if probing is impossible. */
        Map<String, String> findRefusals(List<RespCommand> commands) throws RetryLaterException, InterruptedException {
            List<Reply> replies = probe(commands);
            if (replies.isEmpty()) {
                warnings.accept("Cannot check whether " + primary.address()
                        + " permits the commands that the load uses. This check requires +multi +exec");
            }
            Map<String, String> refusals = new LinkedHashMap<>();
            for (int i = 0; i < replies.size(); i++) {
                String reason = PermissionProbe.refusalIn(replies.get(i));
                if (reason != null) {
                    refusals.putIfAbsent(commands.get(i).name(), reason);
                }
            }
            return refusals;
        }

        private List<Reply> probe(List<RespCommand> commands) throws RetryLaterException, InterruptedException {
            if (transactionRefusal != null) {
                return user == null ? List.of() : new PermissionProbe(primary.connection()).dryRunAll(user, commands);
            }
            try (TargetNode separate = targetAccess.connectExtra(primary)) {
                return new PermissionProbe(separate.connection()).queueAll(commands);
            }
        }
    }
}
