package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.apply.FunctionLibraries;
import dev.lockstep.sync.internal.transfer.apply.SharedLibraries;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Probes a target with commands that change nothing, because neither INFO nor an ACL shows what a proxy in front of it refuses. */
final class TargetProbes {

    /** The errors which show that the server has executed RESTORE, and rejected only the probe's payload or key. */
    private static final Pattern RESTORE_HAS_RUN = Pattern.compile("(?i)payload|checksum|bad data|BUSYKEY");

    private TargetProbes() {}

    /** Checks that every slot of the target has an owner, because a copy stores a checkpoint in each slot. */
    static List<Finding> checkAllSlotsServed(ServerAccess target) {
        List<SlotRange> unserved = target.isSharded() ? target.topology().uncovered() : List.of();
        return unserved.isEmpty()
                ? List.of()
                : List.of(new Finding(
                        Weight.FAILS,
                        "The target cluster has no owner for slots " + SlotRange.abbreviate(unserved)
                                + "; all 16,384 slots must be assigned",
                        "Assign them to a shard, for example with redis-cli --cluster fix"));
    }

    /**
     * Detects a cluster behind a proxy that looks like a single server, by sending a read-only transaction on keys of three slots. A PSYNC
     * copy would fail there, because on a single server it writes its checkpoint and keys of any slot in one transaction.
     */
    static List<Finding> checkHiddenCluster(ServerAccess target, MetadataKeys metadataKeys)
            throws RetryLaterException, InterruptedException {
        if (target.isSharded()) {
            return List.of();
        }
        try (ServerConnection probe = target.probe(target.primaries().getFirst())) {
            List<Reply> replies = new ArrayList<>(probe.callAll(List.of(
                    RespCommand.of("MULTI"),
                    RespCommand.of("HGET", metadataKeys.recordsKey(), "none"),
                    RespCommand.of("HGET", metadataKeys.checkpointKey(8192), "none"),
                    RespCommand.of("HGET", metadataKeys.checkpointKey(16383), "none"),
                    RespCommand.of("EXEC"))));
            replies.addAll(replies.getLast().elements());
            for (Reply reply : replies) {
                if (reply instanceof Reply.Failure failure && failure.text().contains("CROSSSLOT")) {
                    return List.of(new Finding(
                            Weight.FAILS,
                            "Target server " + probe.node()
                                    + " appears to be a proxy in front of a cluster: it reports standalone mode, but"
                                    + " rejects cross-slot transactions (" + failure.text() + ")",
                            "Specify the cluster's own address with redis-cluster://, or use --way key-by-key"));
                }
            }
        }
        return List.of();
    }

    /** Checks that the target executes RESTORE. A missing permission is not reported here, since the permission check covers it. */
    static List<Finding> checkRestore(ServerAccess target, MetadataKeys metadataKeys) throws InterruptedException {
        try {
            NodeAddress node = target.primaries().getFirst();
            String refusal = CommandProbe.findRefusal(target, node, "RESTORE", () -> {
                try (ServerConnection probe = target.probe(node)) {
                    // A one-byte payload is invalid, so nothing is written.
                    if (probe.callOrError("RESTORE", metadataKeys.recordsKey(), "0", "x")
                                    instanceof Reply.Failure failure
                            && !failure.is(ErrorCode.NOPERM)
                            && !RESTORE_HAS_RUN.matcher(failure.text()).find()) {
                        CommandProbe.requireSuccess(failure, node, "RESTORE");
                    }
                }
            });
            return refusal == null
                    ? List.of()
                    : List.of(new Finding(
                            Weight.FAILS,
                            "The target rejects RESTORE, which sync uses to write values (" + refusal + ")",
                            "Ask your provider to enable the command, or choose another target"));
        } catch (RetryLaterException e) {
            return List.of(Finding.unchecked(
                    "Cannot determine whether the target accepts RESTORE: " + e.getMessage(), "Try again later"));
        }
    }

    /** Finds function libraries of the source that conflict with those in a target that the copy shares with others. */
    static List<Finding> checkLibraries(ServerAccess source, ServerAccess target, KeySelection selection)
            throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>();
        if (selection.sharesTarget()) {
            try (ServerConnection from = source.probe(source.primaries().getFirst());
                    ServerConnection to = target.probe(target.primaries().getFirst())) {
                if (FunctionLibraries.read(to).isEmpty()) {
                    return findings;
                }
                for (Map.Entry<String, byte[]> library :
                        FunctionLibraries.read(from).entrySet()) {
                    String conflict = SharedLibraries.findConflict(
                            to, selection.metadataKeys(), library.getKey(), library.getValue());
                    if (conflict != null) {
                        findings.add(new Finding(Weight.FAILS, conflict, ""));
                    }
                }
            }
        }
        return findings;
    }
}
