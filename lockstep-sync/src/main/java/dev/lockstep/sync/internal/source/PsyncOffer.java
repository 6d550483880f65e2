package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.CommandTrial;
import dev.lockstep.sync.internal.server.PsyncName;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Whether a server lets this user replicate, found out without making it take a snapshot.
 *
 * @param why the server's answer without secrets; empty if it offers PSYNC
 */
public record PsyncOffer(Verdict verdict, String why) {

    /* A server before 7.0 checks the name and the user's rights when it queues PSYNC in a transaction, and nothing runs without EXEC.
     * A later server refuses PSYNC in a transaction before it checks the rights. So it gets PSYNC outside one, with an offset that is
     * no number, which it rejects; an earlier server would begin a full copy instead. It does not even log the attempt while its reply
     * to a preceding PING is unsent. */

    private static final PsyncOffer OFFERED = new PsyncOffer(Verdict.OFFERED, "");
    private static final CommandWords PING = CommandWords.of("PING");
    private static final Pattern PSYNC_HAS_RUN = Pattern.compile("pending output|not an integer");
    private static final Pattern NOT_IN_TRANSACTION =
            Pattern.compile("(?i)\\b(in|inside|within) (a )?(transaction|multi)");

    /** From the best to the worst. */
    public enum Verdict {
        OFFERED,
        /** The server cannot be asked without a snapshot, and waiting does not help. */
        UNKNOWN,
        /** The server did not answer, or with an error that passes. */
        NOT_READY,
        REFUSED
    }

    /** The worst offer of these shards. One without a node to ask is not ready, since it may be the one that refuses. */
    public static PsyncOffer of(ServerAccess source, List<Shard> shards, PsyncName name) throws InterruptedException {
        PsyncOffer worst = shards.isEmpty() ? new PsyncOffer(Verdict.NOT_READY, "no shard is known") : OFFERED;
        for (Shard shard : shards) {
            NodeAddress node = name.nodeToReplicate(shard).orElse(null);
            PsyncOffer offer = node == null
                    ? new PsyncOffer(Verdict.NOT_READY, ShardNodes.whyNoneToReplicate(List.of(shard)))
                    : new Trial(source, node, name.at(node)).offer();
            if (offer.verdict == Verdict.REFUSED) {
                return offer;
            }
            worst = offer.verdict.compareTo(worst.verdict) > 0 ? offer : worst;
        }
        return worst;
    }

    /** Asks one node. */
    private static final class Trial {
        private final ServerAccess source;
        private final NodeAddress node;
        private final PsyncName name;
        private PsyncOffer unlessRefused = OFFERED;

        Trial(ServerAccess source, NodeAddress node, PsyncName name) {
            this.source = source;
            this.node = node;
            this.name = name;
        }

        PsyncOffer offer() throws InterruptedException {
            try {
                String refusal = CommandTrial.refusal(source, node, "REPLCONF or " + name, this::ask);
                return refusal == null ? unlessRefused : new PsyncOffer(Verdict.REFUSED, refusal);
            } catch (RetryLaterException e) {
                // A server that refuses only writes, such as one whose memory is used up, may stay so and still
                // replicate.
                boolean ofWrites = e.code().isPassing() && !e.code().isPassingForReads();
                return new PsyncOffer(ofWrites ? Verdict.UNKNOWN : Verdict.NOT_READY, String.valueOf(e.getMessage()));
            }
        }

        private void ask() throws RetryLaterException, InterruptedException {
            unlessRefused = OFFERED;
            try (ServerConnection probe = source.probe(node)) {
                CommandTrial.require(probe.askOrError("REPLCONF", "capa", "psync2"), node, "REPLCONF");
                if (!(probe.askOrError("MULTI") instanceof Reply.Failure noTransaction)) {
                    Reply reply = probe.awaitOrError(probe.send(name.command("?", "-1")), PING);
                    boolean isLater = reply instanceof Reply.Failure failure
                            && NOT_IN_TRANSACTION.matcher(failure.text()).find();
                    require(isLater ? outsideTransaction() : reply);
                } else if (probe.facts().version().atLeast(7, 0)) {
                    require(outsideTransaction());
                } else {
                    unlessRefused =
                            new PsyncOffer(Verdict.UNKNOWN, node + " answered MULTI with: " + noTransaction.text());
                }
            }
            if (source.shards().stream()
                    .flatMap(Shard::nodes)
                    .anyMatch(known -> known.address().equals(node)
                            && known.runId() != null
                            && known.reachable()
                            && known.info() == null)) {
                unlessRefused = new PsyncOffer(Verdict.REFUSED, node + " shows no replication ID in INFO");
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

        private void require(Reply psync) {
            if (psync instanceof Reply.Failure failure
                    && !PSYNC_HAS_RUN.matcher(failure.text()).find()) {
                CommandTrial.require(new Reply.Failure(name.hiddenIn(failure.text())), node, name.toString());
            }
        }
    }
}
