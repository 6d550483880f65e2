package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;

/**
 * Whether a source lets this user run PSYNC, probed without making it take a snapshot.
 *
 * @param reason the server's reply without secrets; empty if it supports PSYNC
 */
public record PsyncSupport(Verdict verdict, String reason) {

    /* PSYNC is first queued after MULTI, and EXEC is never sent. Before Redis 7.0, queuing checks the command's name and the user's
     * permissions, whereas outside a transaction any PSYNC would start a full resynchronization.
     *
     * From 7.0 on, the server rejects PSYNC in a transaction before it checks permissions. It is then sent outside one, with a non-numeric
     * offset, which these versions reject. A PING is pipelined before it, because a server with an unsent reply rejects PSYNC without
     * logging it. */

    private static final PsyncSupport SUPPORTED = new PsyncSupport(Verdict.SUPPORTED, "");
    private static final RespCommand PING = RespCommand.of("PING");
    /** Stands for PSYNC in error messages, since the name of a renamed PSYNC is secret. */
    private static final RespCommand REDACTED_PSYNC = PING;

    /** Matches errors from PSYNC itself, which prove that the command exists and is permitted. */
    private static final Pattern PSYNC_HAS_RUN = Pattern.compile("pending output|not an integer");

    private static final Pattern NOT_IN_TRANSACTION =
            Pattern.compile("(?i)\\b(in|inside|within) (a )?(transaction|multi)");

    /** From the best to the worst. */
    public enum Verdict {
        SUPPORTED,
        /** Support cannot be probed without triggering a snapshot, and a retry would not help. */
        UNKNOWN,
        /** The server did not answer, or replied with a transient error. */
        NOT_READY,
        REFUSED,
        /** The server has no replication that a permission could enable. */
        NO_REPLICATION_ID
    }

    /** Whether PSYNC will not work, however often it is tried. */
    public boolean isRefused() {
        return verdict == Verdict.REFUSED || verdict == Verdict.NO_REPLICATION_ID;
    }

    /** Returns the worst result of these shards. A shard without a reachable node counts as not ready, since it might refuse PSYNC. */
    public static PsyncSupport probe(ServerAccess source, List<Shard> shards, PsyncName name)
            throws InterruptedException {
        PsyncSupport worst =
                shards.isEmpty() ? new PsyncSupport(Verdict.NOT_READY, "no shard has been discovered") : SUPPORTED;
        for (Shard shard : shards) {
            NodeAddress node = name.nodeToReplicate(shard).orElse(null);
            PsyncSupport support = node == null
                    ? new PsyncSupport(
                            Verdict.NOT_READY,
                            ShardNodes.whyNoneToReplicate(List.of(shard)).toString())
                    : new NodeProbe(source, node, name.forNode(node)).run();
            if (support.isRefused()) {
                return support;
            }
            worst = support.verdict.compareTo(worst.verdict) > 0 ? support : worst;
        }
        return worst;
    }

    private record NodeProbe(ServerAccess source, NodeAddress node, PsyncName name) {

        PsyncSupport run() throws InterruptedException {
            try {
                AtomicReference<PsyncSupport> lastResult = new AtomicReference<>(SUPPORTED);
                // findRefusal() may repeat the attempt. It returns the error if that persists, and null on success.
                String refusal = CommandProbe.findRefusal(
                        source, node, "REPLCONF or " + name, () -> lastResult.set(probeCommands()));
                if (hidesReplicationId()) {
                    return new PsyncSupport(
                            Verdict.NO_REPLICATION_ID,
                            node + " reports no replication ID in INFO, so it does not support replicas");
                }
                return refusal == null
                        ? Objects.requireNonNull(lastResult.get())
                        : new PsyncSupport(Verdict.REFUSED, refusal);
            } catch (RetryLaterException e) {
                // A server that refuses only writes, as when its memory is full, may replicate, so do not wait for it.
                boolean affectsOnlyWrites = e.code().isTransient() && !e.code().isTransientForReads();
                return new PsyncSupport(
                        affectsOnlyWrites ? Verdict.UNKNOWN : Verdict.NOT_READY, String.valueOf(e.getMessage()));
            }
        }

        /** Probes once. Throws if the server rejects REPLCONF or PSYNC. */
        private PsyncSupport probeCommands() throws RetryLaterException, InterruptedException {
            try (ServerConnection probe = source.probe(node)) {
                CommandProbe.requireSuccess(probe.callOrError("REPLCONF", "capa", "psync2"), node, "REPLCONF");
                if (probe.callOrError("MULTI") instanceof Reply.Failure noTransaction) {
                    if (!probe.facts().version().atLeast(7, 0)) {
                        return new PsyncSupport(Verdict.UNKNOWN, node + " rejected MULTI: " + noTransaction.text());
                    }
                    requireRecognized(probeOutsideTransaction());
                } else {
                    Reply reply = probe.awaitOrError(probe.send(name.command("?", "-1")), REDACTED_PSYNC);
                    boolean isRedis7OrLater = reply instanceof Reply.Failure failure
                            && NOT_IN_TRANSACTION.matcher(failure.text()).find();
                    requireRecognized(isRedis7OrLater ? probeOutsideTransaction() : reply);
                }
            }
            return SUPPORTED;
        }

        /** Whether the node answers the topology's INFO, but without a usable replication section. */
        private boolean hidesReplicationId() {
            return source.nodes()
                    .anyMatch(known -> known.address().equals(node)
                            && known.runId() != null
                            && known.reachable()
                            && known.info() == null);
        }

        /** Pipelines PING, an invalid PSYNC and PING, and returns the reply to PSYNC. */
        private Reply probeOutsideTransaction() throws RetryLaterException, InterruptedException {
            try (ServerConnection probe = source.probe(node)) {
                return probe.awaitOrError(
                        probe.sendAll(List.of(PING, name.command("?", "none"), PING))
                                .thenApply(replies -> replies.get(1)),
                        REDACTED_PSYNC);
            }
        }

        /** Throws if the reply is an error, unless that error proves that PSYNC exists and is permitted. */
        private void requireRecognized(Reply psync) {
            if (psync instanceof Reply.Failure failure
                    && !PSYNC_HAS_RUN.matcher(failure.text()).find()) {
                CommandProbe.requireSuccess(new Reply.Failure(name.redact(failure.text())), node, name.toString());
            }
        }
    }
}
