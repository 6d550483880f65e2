package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.CommandProbe;
import dev.lockstep.sync.internal.server.PsyncName;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Whether a source lets this user run PSYNC, probed without making it take a snapshot.
 *
 * @param reason the server's reply without secrets; empty if it supports PSYNC
 */
public record PsyncSupport(Verdict verdict, String reason) {

    /* A server before 7.0 checks the name and the user's rights when it queues PSYNC in a transaction, and nothing runs without EXEC.
     * A later server refuses PSYNC in a transaction before it checks the rights. So it gets PSYNC outside one, with an offset that is
     * no number, which it rejects; an earlier server would begin a full copy instead. It does not even log the attempt while its reply
     * to a preceding PING is unsent. */

    private static final PsyncSupport SUPPORTED = new PsyncSupport(Verdict.SUPPORTED, "");
    private static final RespCommand PING = RespCommand.of("PING");
    private static final Pattern PSYNC_HAS_RUN = Pattern.compile("pending output|not an integer");
    private static final Pattern NOT_IN_TRANSACTION =
            Pattern.compile("(?i)\\b(in|inside|within) (a )?(transaction|multi)");

    /** From the best to the worst. */
    public enum Verdict {
        SUPPORTED,
        /** The server cannot be asked without a snapshot, and waiting does not help. */
        UNKNOWN,
        /** The server did not answer, or replied with a transient error. */
        NOT_READY,
        REFUSED
    }

    /** The worst result of these shards. One without a reachable node is not ready, since it may be the one that refuses. */
    public static PsyncSupport probe(ServerAccess source, List<Shard> shards, PsyncName name)
            throws InterruptedException {
        PsyncSupport worst = shards.isEmpty() ? new PsyncSupport(Verdict.NOT_READY, "no shard is known") : SUPPORTED;
        for (Shard shard : shards) {
            NodeAddress node = name.nodeToReplicate(shard).orElse(null);
            PsyncSupport support = node == null
                    ? new PsyncSupport(Verdict.NOT_READY, ShardNodes.whyNoneToReplicate(List.of(shard)))
                    : new NodeProbe(source, node, name.forNode(node)).run();
            if (support.verdict == Verdict.REFUSED) {
                return support;
            }
            worst = support.verdict.compareTo(worst.verdict) > 0 ? support : worst;
        }
        return worst;
    }

    private static final class NodeProbe {
        private final ServerAccess source;
        private final NodeAddress node;
        private final PsyncName name;
        private PsyncSupport resultUnlessRefused = SUPPORTED;

        NodeProbe(ServerAccess source, NodeAddress node, PsyncName name) {
            this.source = source;
            this.node = node;
            this.name = name;
        }

        PsyncSupport run() throws InterruptedException {
            try {
                String refusal = CommandProbe.findRefusal(source, node, "REPLCONF or " + name, this::attempt);
                return refusal == null ? resultUnlessRefused : new PsyncSupport(Verdict.REFUSED, refusal);
            } catch (RetryLaterException e) {
                // A server that refuses only writes, such as one whose memory is used up, may stay so and still
                // replicate.
                boolean affectsOnlyWrites = e.code().isTransient() && !e.code().isTransientForReads();
                return new PsyncSupport(
                        affectsOnlyWrites ? Verdict.UNKNOWN : Verdict.NOT_READY, String.valueOf(e.getMessage()));
            }
        }

        private void attempt() throws RetryLaterException, InterruptedException {
            resultUnlessRefused = SUPPORTED;
            try (ServerConnection probe = source.probe(node)) {
                CommandProbe.requireSuccess(probe.callOrError("REPLCONF", "capa", "psync2"), node, "REPLCONF");
                if (!(probe.callOrError("MULTI") instanceof Reply.Failure noTransaction)) {
                    Reply reply = probe.awaitOrError(probe.send(name.command("?", "-1")), PING);
                    boolean isRedis7OrLater = reply instanceof Reply.Failure failure
                            && NOT_IN_TRANSACTION.matcher(failure.text()).find();
                    requireRecognized(isRedis7OrLater ? outsideTransaction() : reply);
                } else if (probe.facts().version().atLeast(7, 0)) {
                    requireRecognized(outsideTransaction());
                } else {
                    resultUnlessRefused =
                            new PsyncSupport(Verdict.UNKNOWN, node + " answered MULTI with: " + noTransaction.text());
                }
            }
            if (source.shards().stream()
                    .flatMap(Shard::nodes)
                    .anyMatch(known -> known.address().equals(node)
                            && known.runId() != null
                            && known.reachable()
                            && known.info() == null)) {
                resultUnlessRefused = new PsyncSupport(Verdict.REFUSED, node + " shows no replication ID in INFO");
            }
        }

        private Reply outsideTransaction() throws RetryLaterException, InterruptedException {
            try (ServerConnection probe = source.probe(node)) {
                return probe.awaitOrError(
                        probe.sendAll(List.of(PING, name.command("?", "none"), PING))
                                .thenApply(replies -> replies.get(1)),
                        PING);
            }
        }

        private void requireRecognized(Reply psync) {
            if (psync instanceof Reply.Failure failure
                    && !PSYNC_HAS_RUN.matcher(failure.text()).find()) {
                CommandProbe.requireSuccess(new Reply.Failure(name.redact(failure.text())), node, name.toString());
            }
        }
    }
}
