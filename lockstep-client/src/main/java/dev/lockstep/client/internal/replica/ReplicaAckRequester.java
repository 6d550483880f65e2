package dev.lockstep.client.internal.replica;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import io.lettuce.core.protocol.CommandType;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Makes replicas acknowledge their offsets to the primary immediately. This speeds up durable writes that wait for hidden replicas: those
 * that the client cannot reach, and sees only in the primary's INFO. Thread-safe.
 */
final class ReplicaAckRequester implements NodeLink.Handler, Attempt.Callback {

    /* By itself a replica acknowledges once a second. WAIT triggers that at once, but only on a connection that has written something, and
     * it blocks that connection. So each round uses a dedicated link (connection) to send PUBLISH, which changes no data, then WAIT, then
     * INFO. Only the INFO's replica offsets are used. If the endpoint refuses PUBLISH or WAIT, they still advance within a second. */

    static final String CHANNEL = "__lockstep__:acknowledge";

    private static final int IMMEDIATE_ROUNDS = 2;
    private static final Backoff ROUND_BACKOFF = new Backoff(1, 100, TimeUnit.MILLISECONDS);
    private static final Backoff RECONNECT_BACKOFF = new Backoff(10, 500, TimeUnit.MILLISECONDS);
    private static final int WAIT_MILLIS = 100;

    private final ShardContext shard;
    /** The shard's connection for ordinary commands. It determines which server is the primary. */
    private final PrimaryLane primary;

    private final Consumer<@Nullable ReplicationInfo> onRoundCompleted;

    private @Nullable NodeLink link;
    private boolean roundInFlight;
    /** Identifies the scheduled round; null if there is none. */
    private @Nullable Object scheduledRound;

    private int rounds;
    private int failures;
    private boolean closed;
    private volatile boolean commandsRefused;

    /** @param onRoundCompleted receives the primary's INFO after each round, or null if the round failed */
    ReplicaAckRequester(ShardContext shard, PrimaryLane primary, Consumer<@Nullable ReplicationInfo> onRoundCompleted) {
        this.shard = shard;
        this.primary = primary;
        this.onRoundCompleted = onRoundCompleted;
    }

    /** A new write waits, so the next rounds need no pause. */
    synchronized void resetBackoff() {
        rounds = 0;
        if (failures == 0) {
            scheduledRound = null;
        }
    }

    /** Begins a round, unless one is under way. */
    synchronized void requestAcks() {
        if (roundInFlight || scheduledRound != null || closed) {
            return;
        }
        Object round = new Object();
        scheduledRound = round;
        // The first rounds start at once, and later ones back off. If PUBLISH or WAIT is refused, fast rounds are
        // useless, so the longest backoff applies. After a failed connect, the reconnect delay applies instead.
        long backoffNanos =
                rounds < IMMEDIATE_ROUNDS ? 0 : shard.pollDelayNanos(ROUND_BACKOFF, rounds - IMMEDIATE_ROUNDS);
        long minDelayNanos = commandsRefused ? ROUND_BACKOFF.delayNanos(Integer.MAX_VALUE) : 0;
        long delayNanos = failures > 0
                ? shard.reconnectDelayNanos(RECONNECT_BACKOFF, failures)
                : Math.max(minDelayNanos, backoffNanos);
        rounds++;
        shard.scheduler.schedule(delayNanos, () -> startRound(round));
    }

    @SuppressWarnings("ReferenceEquality")
    private void startRound(Object round) {
        NodeLink target;
        synchronized (this) {
            if (scheduledRound != round || closed) {
                return;
            }
            scheduledRound = null;
            roundInFlight = true;
            target = link;
        }
        NodeAddress address = primary.openAddress();
        if (target != null && !target.isDead() && primary.isOpenTo(target.identity.serverId())) {
            send(target);
        } else if (address == null) {
            endRound(null);
        } else {
            shard.opener.open(address, primary::verifyServer, this).whenComplete((newLink, _) -> onOpened(newLink));
        }
    }

    private void onOpened(@Nullable NodeLink newLink) {
        NodeLink toClose;
        synchronized (this) {
            toClose = closed ? newLink : link;
            link = newLink;
            failures = newLink == null ? failures + 1 : 0;
        }
        if (toClose != null) {
            toClose.close();
        }
        if (newLink == null) {
            endRound(null);
        } else {
            commandsRefused = false;
            send(newLink);
        }
    }

    private void send(NodeLink target) {
        if (!commandsRefused) {
            Attempt.Callback recordRefusal = reply -> commandsRefused |= reply.error() != null;
            // In a Redis Cluster a message goes to every node, and not through the replication stream.
            if (!shard.isCluster) {
                target.send(InternalCommands.number(CommandType.PUBLISH, CHANNEL, ""), recordRefusal);
            }
            target.send(InternalCommands.number(CommandType.WAIT, 1, WAIT_MILLIS), recordRefusal);
        }
        if (!target.send(InternalCommands.text(CommandType.INFO, "replication"), this)) {
            endRound(null);
        }
    }

    @Override
    public void onReply(Attempt attempt) {
        endRound(attempt.replicationInfo());
    }

    @Override
    public void onConnectionLost() {
        endRound(null);
    }

    private void endRound(@Nullable ReplicationInfo info) {
        synchronized (this) {
            roundInFlight = false;
        }
        onRoundCompleted.accept(info);
    }

    @Override
    public void onUnresponsive(NodeLink source, long durationNanos) {
        if (durationNanos > ShardContext.HALF_OPEN_AFTER_NANOS
                || !source.identity.serverId().equals(primary.serverId())) {
            source.close();
        }
    }

    @Override
    public void beforeWrite(List<Attempt> batch, NodeLink source, long nowNanos) {}

    @Override
    public void onCallReply(Attempt attempt, Call call, NodeLink source) {}

    @Override
    public void onResponsive(NodeLink source) {}

    @Override
    public void onLinkLost(NodeLink source, List<Attempt> unanswered) {}

    void close() {
        NodeLink toClose;
        synchronized (this) {
            closed = true;
            toClose = link;
        }
        if (toClose != null) {
            toClose.close();
        }
    }
}
