package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.SharedLibraries;
import dev.lockstep.sync.internal.server.CommandTrial;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Tries what a copy needs of its target, by commands that change nothing. Neither INFO nor an ACL shows what a proxy refuses. */
final class TargetTrials {

    private static final Pattern RESTORE_HAS_RUN = Pattern.compile("(?i)payload|checksum|bad data|BUSYKEY");

    private TargetTrials() {}

    /** A copy keeps a checkpoint in each slot. */
    static List<Finding> slots(ServerAccess target) {
        List<SlotRange> unserved = target.isSharded() ? target.topology().uncovered() : List.of();
        return unserved.isEmpty()
                ? List.of()
                : List.of(new Finding(
                        Weight.FAILS,
                        "No shard of the target serves the slots " + SlotRange.text(unserved) + "; expected all 16,384",
                        "Give them to a shard, such as with redis-cli --cluster fix"));
    }

    /** A copy by PSYNC writes its checkpoint and keys of any slot in one transaction, unless it knows the target for a cluster. */
    static List<Finding> hiddenCluster(ServerAccess target, OwnKeys own)
            throws RetryLaterException, InterruptedException {
        if (target.isSharded()) {
            return List.of();
        }
        try (ServerConnection probe = target.probe(target.primaries().get(0))) {
            List<Reply> replies = new ArrayList<>(probe.askAll(List.of(
                    CommandWords.of("MULTI"),
                    CommandWords.of("HGET", own.records(), "none"),
                    CommandWords.of("HGET", own.checkpoints(8192), "none"),
                    CommandWords.of("HGET", own.checkpoints(16383), "none"),
                    CommandWords.of("EXEC"))));
            replies.addAll(replies.get(replies.size() - 1).elements());
            for (Reply reply : replies) {
                if (reply instanceof Reply.Failure failure && failure.text().contains("CROSSSLOT")) {
                    return List.of(new Finding(
                            Weight.FAILS,
                            probe.node()
                                    + " of the target looks like one server, but refuses a transaction across slots ("
                                    + failure.text() + "), as a proxy in front of a cluster does",
                            "Give the cluster's own address with redis-cluster://, or choose --way key-by-key"));
                }
            }
        }
        return List.of();
    }

    /** No finding for a missing permission, which the check of all rights names. */
    static List<Finding> restore(ServerAccess target, OwnKeys own) throws InterruptedException {
        try {
            NodeAddress node = target.primaries().get(0);
            String refusal = CommandTrial.refusal(target, node, "RESTORE", () -> {
                try (ServerConnection probe = target.probe(node)) {
                    // No server takes one byte for a value.
                    if (probe.askOrError("RESTORE", own.records(), "0", "x") instanceof Reply.Failure failure
                            && !failure.is(ErrorCode.NOPERM)
                            && !RESTORE_HAS_RUN.matcher(failure.text()).find()) {
                        CommandTrial.require(failure, node, "RESTORE");
                    }
                }
            });
            return refusal == null
                    ? List.of()
                    : List.of(new Finding(
                            Weight.FAILS,
                            "The target refuses RESTORE, by which sync writes the values (" + refusal + ")",
                            "Ask its provider for the command, or choose another target"));
        } catch (RetryLaterException e) {
            return List.of(Finding.unchecked(
                    "It could not be found out whether the target takes RESTORE: " + e.getMessage(),
                    "Ask again later"));
        }
    }

    /** The function libraries of the source that a named copy may not replace. */
    static List<Finding> libraries(ServerAccess source, ServerAccess target, OwnKeys own)
            throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>();
        if (own.isNamed()) {
            try (ServerConnection from = source.probe(source.primaries().get(0));
                    ServerConnection to = target.probe(target.primaries().get(0))) {
                if (to.askOrError("FUNCTION", "LIST").elements().isEmpty()) {
                    return findings;
                }
                for (Reply library :
                        from.askOrError("FUNCTION", "LIST", "WITHCODE").elements()) {
                    String name = library.field("library_name").string();
                    byte[] code = library.field("library_code").bytes();
                    String conflict =
                            name == null || code == null ? null : SharedLibraries.conflict(to, own, name, code);
                    if (conflict != null) {
                        findings.add(new Finding(Weight.FAILS, conflict, ""));
                    }
                }
            }
        }
        return findings;
    }
}
