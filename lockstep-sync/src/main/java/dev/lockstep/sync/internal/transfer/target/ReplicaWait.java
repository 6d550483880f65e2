package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/**
 * Confirms that the target's replicas have all writes so far, so that a failover cannot lose them. Confined to one thread.
 *
 * <p>There are three ways. {@code await} blocks on WAIT. To use WAIT without blocking, call {@code sendWait}, poll {@code isAnswered}, and
 * then call {@code consumeReplies}. To do without WAIT, call {@code readPositions}, and poll {@code haveReplicasReached}.
 */
public final class ReplicaWait {
    /* WAIT covers only its own connection's writes, and nothing if there were none. So create() writes one key on each connection. WAIT
     * then also covers everything that the node had accepted before. */

    private static final String WAIT_MILLIS = "200";
    /** Matches the errors with which a primary that has become a replica answers WAIT. */
    private static final Pattern DEMOTED = Pattern.compile("(?i)(replica|slave) instances|UNBLOCKED");

    private final TargetAccess access;
    private final List<TargetNode> primaries;

    private final List<PendingWait> pendingWaits = new ArrayList<>();

    private record PendingWait(TargetNode primary, int replicas, CompletableFuture<Reply> reply) {

        boolean isConnectionLost() {
            return reply.isCompletedExceptionally();
        }
    }

    private ReplicaWait(TargetAccess access, List<TargetNode> primaries) {
        this.access = access;
        this.primaries = primaries;
    }

    public static ReplicaWait create(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        // One connection per primary, plus the connection that writes the copy's progress.
        List<TargetNode> all = primaries.allWithRecordsNode();
        ServerConnection.callEach(
                all.stream().map(TargetNode::connection).toList(),
                i -> RespCommand.of(
                        "SET", primaries.metadataKeys().waitMarkerKey(primaries.anySlotOf(all.get(i))), "1"));
        return new ReplicaWait(primaries.access(), all);
    }

    /** Deletes the keys that {@link #create} writes. */
    public static void removeMarkers(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        List<TargetNode> all = primaries.all();
        ServerConnection.callEach(
                all.stream().map(TargetNode::connection).toList(),
                i -> RespCommand.of("DEL", primaries.metadataKeys().waitMarkerKey(primaries.anySlotOf(all.get(i)))));
    }

    /** Sends WAIT, unless one is outstanding. */
    public void sendWait() {
        if (pendingWaits.isEmpty()) {
            for (TargetNode primary : primaries) {
                int replicas = replicasOf(primary).size();
                RespCommand command = RespCommand.of("WAIT", Integer.toString(replicas), WAIT_MILLIS);
                pendingWaits.add(
                        new PendingWait(primary, replicas, primary.link().call(command)));
            }
        }
    }

    /** The replicas of a primary that can be expected to acknowledge what it has. */
    private List<Node> replicasOf(TargetNode primary) {
        Shard shard = access.servers().shardOf(primary.address());
        return shard == null
                ? List.of()
                : shard.replicas().stream()
                        .filter(node -> node.promotable() && canAcknowledge(node))
                        .toList();
    }

    /**
     * Asks the primaries for their positions, which include all writes so far. Unlike a longer WAIT, this does not block the connections.
     * The list is empty if a primary does not show its position.
     */
    public CompletableFuture<List<Position>> readPositions() {
        List<CompletableFuture<Reply>> replies = primaries.stream()
                .map(primary -> primary.link().call(RespCommand.INFO_REPLICATION))
                .toList();
        return CompletableFuture.allOf(replies.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> {
                    List<Position> positions = new ArrayList<>();
                    for (int i = 0; i < replies.size(); i++) {
                        ServerFacts info = ServerFacts.of(
                                primaries.get(i).address(), replies.get(i).join(), Map.of());
                        if (!info.text("role").equals("master")
                                || info.text("master_replid").isEmpty()) {
                            return List.<Position>of();
                        }
                        positions.add(new Position(info.text("master_replid"), info.number("master_repl_offset")));
                    }
                    return positions;
                })
                .exceptionally(failure -> List.of());
    }

    /** Whether the topology has seen the replicas at these {@link #readPositions positions}, or beyond. */
    public boolean haveReplicasReached(List<Position> positions) {
        for (int i = 0; i < primaries.size(); i++) {
            if (access.servers().shardOf(primaries.get(i).address()) == null) {
                return false;
            }
            Position required = positions.get(i);
            for (Node replica : replicasOf(primaries.get(i))) {
                Position seen = replica.position();
                if (seen == null
                        || !seen.replicationId().equals(required.replicationId())
                        || seen.offset() < required.offset()) {
                    return false;
                }
            }
        }
        return true;
    }

    /** Whether a replica is connected to its primary. Only such replicas are waited for. */
    public static boolean canAcknowledge(Node replica) {
        return replica.reachable() && replica.info() != null && replica.info().linkUp();
    }

    public boolean isPending() {
        return !pendingWaits.isEmpty();
    }

    public boolean isAnswered() {
        return pendingWaits.stream().allMatch(pending -> pending.reply().isDone());
    }

    /** Consumes the replies; true if the replicas hold everything that was written before the WAIT. */
    public boolean consumeReplies() {
        boolean allAcknowledged = true;
        for (PendingWait pending : pendingWaits) {
            allAcknowledged &= !pending.isConnectionLost()
                    && isAcknowledged(pending.reply().join(), pending.replicas(), pending.primary());
        }
        pendingWaits.clear();
        return allAcknowledged;
    }

    /**
     * Whether enough replicas have acknowledged. A transient error or a demotion gives false. A managed service may refuse WAIT altogether,
     * which is accepted only if the primary has no known replicas.
     */
    private static boolean isAcknowledged(Reply reply, int replicas, TargetNode primary) {
        if (!(reply instanceof Reply.Failure failure)) {
            return reply.number(-1) >= replicas;
        }
        if (failure.isTransient() || DEMOTED.matcher(failure.text()).find()) {
            return false;
        }
        if (replicas > 0) {
            throw new OperatorNeededException(
                    "Target node " + primary.address() + " has replicas, but rejected WAIT: " + failure.text()
                            + ". Without WAIT, a failover of the target could silently lose writes. If this is a"
                            + " permission error, grant the user +wait");
        }
        return true;
    }

    /** Waits until the replicas hold everything written so far. */
    public void await() throws RetryLaterException, InterruptedException {
        long startNanos = access.nowNanos();
        // An outstanding WAIT does not cover later writes, so its result is discarded.
        if (isPending()) {
            awaitReplies();
            consumeReplies();
        }
        do {
            sendWait();
            awaitReplies();
            boolean lost = pendingWaits.stream().anyMatch(PendingWait::isConnectionLost);
            if (consumeReplies()) {
                return;
            }
            if (lost) {
                throw new RetryLaterException(Message.of("sync.target.wait-disconnected"));
            }
        } while (access.nowNanos() - startNanos < access.timeout().toNanos());
        throw new RetryLaterException(
                Message.of("sync.target.replica-lag", access.timeout().toMillis()));
    }

    private void awaitReplies() throws RetryLaterException, InterruptedException {
        try {
            CompletableFuture.allOf(
                            pendingWaits.stream().map(PendingWait::reply).toArray(CompletableFuture<?>[]::new))
                    .exceptionally(lost -> null)
                    .get(access.timeout().toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new RetryLaterException(Message.of("sync.target.wait-timeout"));
        }
    }
}
