package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the unanswered writes of a lost link were paused, and so have not run. One instance per link, confined to its event
 * loop.
 */
final class PausedWriteCheck {
    /* In Valkey's coordinated failover, the primary pauses writes and hands over to a replica. A sentinel then kills its clients, so
     * paused writes get no reply.
     *
     * A server sends a reply in the same iteration of its event loop in which it runs the command. A lossless handover takes several
     * iterations, so the replies to all writes were sent before it ended. And an orderly close arrives after all that was sent. So if the
     * server closes the connection in order, and is at once found to follow a successor that has its whole history, no unanswered write
     * has run. */

    /** A server drops the replies that did not fit into the socket. The client is then still reading when the close arrives. */
    private static final long MIN_QUIET_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** In this time after the socket timeout, the topology sees a handover that has begun. */
    private static final long DETECTION_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final ShardContext shard;
    private @Nullable Long unresponsiveAtNanos;

    /** Whether replies were overdue before any handover, as if a proxy had dropped them. */
    private boolean silentAsPrimary;

    PausedWriteCheck(ShardContext shard) {
        this.shard = shard;
    }

    void onUnresponsive(NodeLink link, long durationNanos) {
        if (unresponsiveAtNanos == null) {
            unresponsiveAtNanos = durationNanos;
        }
        silentAsPrimary |=
                durationNanos - unresponsiveAtNanos > DETECTION_NANOS && shard.isReachablePrimary(link.address);
    }

    void onResponsive() {
        unresponsiveAtNanos = null;
        silentAsPrimary = false;
    }

    /** Sorts the lost link's calls, and passes them on in its event loop: at once, or after asking the server. */
    void recover(NodeLink link, List<Attempt> unanswered, Consumer<RecoveredCalls> onRecovered) {
        Lineage lineage = shard.history.lineage();
        if (lineage == null || !mayBePaused(link, unanswered)) {
            onRecovered.accept(RecoveredCalls.of(unanswered, shard, /* paused= */ false));
            return;
        }
        CompletableFuture<Boolean> paused = new CompletableFuture<>();
        shard.opener.connect(link.address).whenComplete((handshake, _) -> {
            if (handshake != null) {
                handshake.connection().drop();
            }
            paused.complete(handshake != null && hasHandedOver(handshake.reachedServer(), link, lineage));
        });
        shard.scheduler.schedule(PrimaryOpener.FORMER_PRIMARY_GRACE_NANOS, () -> paused.complete(false));
        paused.thenAccept(
                result -> link.execute(() -> onRecovered.accept(RecoveredCalls.of(unanswered, shard, result))));
    }

    private boolean mayBePaused(NodeLink link, List<Attempt> unanswered) {
        return !silentAsPrimary
                && link.wasClosedByServer()
                && unanswered.stream().anyMatch(LossOutcome::failsIfLost)
                && (link.lastReadAtNanos() - unanswered.getFirst().sentAtNanos <= 0
                        || shard.scheduler.nowNanos() - link.lastReadAtNanos() >= MIN_QUIET_NANOS);
    }

    private static boolean hasHandedOver(ReachedServer server, NodeLink link, Lineage lineage) {
        ReplicationInfo info = server.standing().info();
        return server.hasServerId(link.identity.serverId())
                && info != null
                && info.role() == Role.REPLICA
                && lineage.replicationId().equals(info.parentReplicationId());
    }
}
