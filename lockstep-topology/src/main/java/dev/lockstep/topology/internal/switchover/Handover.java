package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.AdminConnection;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The critical section of a Sentinel switchover, during which no node accepts writes. It pauses writes until a replica has all of them and
 * has been promoted, so that no acknowledged write is lost.
 *
 * <p>The candidates are the replicas that the sentinel might promote.
 */
final class Handover {
    /* SENTINEL FAILOVER alone loses the writes that the old primary acknowledges until it is demoted, 10 to 11 s later. So:
     * 1. Pause writes at the old primary, then read its offset: no acknowledged write has a higher one.
     * 2. Wait until every candidate replica has reached that offset.
     * 3. Send SENTINEL FAILOVER, and wait until a replica reports that it is a primary.
     * 4. Make the old primary its replica, and only then unpause: waiting writers get READONLY, and nothing is executed. If other
     * libraries are connected, first wait for the sentinels and disconnect those clients, so that they reconnect to the new primary instead.
     *
     * A primary pings its replicas every 10 s, which advances its offset even while writes are paused. A ping between 3 and 4 would make
     * the two replication streams diverge: the old primary would need a full sync, and clients would report their last writes as lost. So
     * pings are suspended.
     *
     * After a failure before 3, writes are unpaused and nothing has changed. If no replica is promoted in 3, a frozen sentinel or replica
     * may still perform the failover later, after the old primary has accepted new writes. So SENTINEL RESET cancels it first, on the same
     * connection, so that even a frozen sentinel reads both commands together. If a replica is promoted after that, no sentinel names it,
     * and the sentinels demote it.
     *
     * If this process dies, the pause expires, but not before sentinels that received the command have demoted the old primary. */

    private static final Logger LOG = LoggerFactory.getLogger(Handover.class);

    /** Longer than steps 1 and 2, a promotion, and the demotion by sentinels (11.3 s) together. */
    private static final Duration WRITE_PAUSE = Duration.ofSeconds(20);

    private static final Duration CATCH_UP_TIMEOUT = Duration.ofMillis(800);
    /** After this, SENTINEL FAILOVER is not sent, because too little of the write pause would remain. */
    private static final Duration MAX_DELAY_BEFORE_FAILOVER = Duration.ofSeconds(2);

    private static final Duration PROMOTION_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration SENTINEL_REPLY_TIMEOUT = Duration.ofSeconds(1);
    private static final Duration LATE_PROMOTION_WAIT = Duration.ofMillis(300);
    /** The leader sees the promotion within a second, and tells the others at once or within two more. */
    private static final Duration ANNOUNCEMENT_TIMEOUT = Duration.ofSeconds(4);

    private static final Duration DEMOTION_TIMEOUT = Duration.ofSeconds(3);

    private static final String PING_PERIOD_SETTING = "repl-ping-replica-period";
    /** Safe even if the old value is never restored: replicas still receive the sentinels' messages. */
    private static final String SUSPENDED_PING_PERIOD_SECONDS = "1000000";

    private final SwitchoverContext context;
    private final SentinelGroupSnapshot group;
    private final SwitchoverDecision decision;
    /** A stack of actions that revert temporary server changes. The caller runs those that remain, after success or failure. */
    private final UndoLog undo;

    private final AdminConnection oldPrimary;
    private final AdminConnection sentinel;
    private final List<String> remarks = new ArrayList<>();
    private @Nullable String originalPingPeriodSeconds;

    Handover(SwitchoverContext context, SentinelGroupSnapshot group, SwitchoverDecision decision, UndoLog undo) {
        this.context = context;
        this.group = group;
        this.decision = decision;
        this.undo = undo;
        this.oldPrimary = context.dataNode(group.primary());
        this.sentinel = context.sentinel(decision.sentinel());
    }

    /** Returns when the new primary accepts writes and the old one rejects them. */
    Switchover run() {
        List<NodeAddress> candidates = decision.candidates();
        candidates.forEach(context::fetchReplicationInfo); // opens the connections before writes are paused
        context.checkNotCancelled();
        suspendPings();
        long pausedAtNanos = context.nowNanos();
        Position finalPosition = pauseWrites();
        ReplicationInfoPoller poll = new ReplicationInfoPoller(context, candidates);
        if (!poll.await(
                CATCH_UP_TIMEOUT,
                infoByNode ->
                        candidates.stream().allMatch(replica -> hasReached(infoByNode.get(replica), finalPosition)))) {
            throw failure("not all replicas caught up within " + CATCH_UP_TIMEOUT.toMillis()
                    + " ms after writes were paused (" + describePositions(poll.infoByNode(), finalPosition)
                    + "). Retry when the replication lag is lower");
        }
        context.reportProgress("Writes are paused at offset " + finalPosition.offset()
                + ", and all replicas have caught up. Starting the failover ...");
        context.checkNotCancelled();
        if (context.nowNanos() - pausedAtNanos > MAX_DELAY_BEFORE_FAILOVER.toNanos()) {
            throw failure("this process stalled for too long after pausing writes, so it did not start the failover;"
                    + " try again");
        }
        Map.Entry<NodeAddress, ReplicationInfo> newPrimary = promoteReplica(finalPosition);
        demoteOldPrimary(newPrimary.getKey());
        Duration writeGap = Duration.ofNanos(context.nowNanos() - pausedAtNanos);
        context.reportProgress(
                newPrimary.getKey() + " is the primary; writes were paused for " + writeGap.toMillis() + " ms");
        return finish(newPrimary.getKey(), newPrimary.getValue(), finalPosition, writeGap);
    }

    private void suspendPings() {
        String periodSeconds;
        try {
            periodSeconds = oldPrimary
                    .executeForMap("CONFIG", "GET", PING_PERIOD_SETTING)
                    .getOrDefault(PING_PERIOD_SETTING, "10");
            setPingPeriod(periodSeconds); // checks the permission
        } catch (RedisCommandExecutionException e) {
            LOG.info(
                    "Cannot raise {} on {} ({}); continuing the switchover with the current value."
                            + " The old primary may need a full resync afterwards",
                    PING_PERIOD_SETTING,
                    oldPrimary,
                    e.getMessage());
            return;
        }
        originalPingPeriodSeconds = periodSeconds;
        undo.push(
                "CONFIG SET " + PING_PERIOD_SETTING + " " + periodSeconds + " at " + oldPrimary,
                () -> setPingPeriod(periodSeconds));
        setPingPeriod(SUSPENDED_PING_PERIOD_SECONDS);
    }

    private void setPingPeriod(String seconds) {
        oldPrimary.execute("CONFIG", "SET", PING_PERIOD_SETTING, seconds);
    }

    /** Pauses writes at the old primary, and returns its final position. */
    private Position pauseWrites() {
        undo.push("CLIENT UNPAUSE at " + oldPrimary, () -> oldPrimary.execute("CLIENT", "UNPAUSE"));
        oldPrimary.execute("CLIENT", "PAUSE", Long.toString(WRITE_PAUSE.toMillis()), "WRITE");
        ReplicationInfo info = context.fetchReplicationInfo(group.primary());
        if (info.role() != Role.PRIMARY) {
            throw failure(oldPrimary + " is no longer a primary; a failover occurred in the meantime");
        }
        return info.position();
    }

    private static boolean hasReached(@Nullable ReplicationInfo replica, Position finalPosition) {
        return replica != null
                && replica.position().replicationId().equals(finalPosition.replicationId())
                && replica.position().offset() >= finalPosition.offset();
    }

    private String describePositions(Map<NodeAddress, ReplicationInfo> infoByNode, Position finalPosition) {
        List<String> descriptions = new ArrayList<>();
        for (NodeAddress candidate : decision.candidates()) {
            ReplicationInfo info = infoByNode.get(candidate);
            descriptions.add(candidate + " is at "
                    + (info == null ? "an unknown offset" : describe(info.position(), finalPosition)));
        }
        return "the primary is at offset " + finalPosition.offset() + ", " + String.join(", ", descriptions);
    }

    private static String describe(Position replica, Position primary) {
        return "offset " + replica.offset()
                + (replica.replicationId().equals(primary.replicationId()) ? "" : " of a different replication ID");
    }

    /** Has the sentinel promote a replica. Returns that replica with its INFO as a primary. */
    private Map.Entry<NodeAddress, ReplicationInfo> promoteReplica(Position finalPosition) {
        ReplicationInfoPoller poll = new ReplicationInfoPoller(context, decision.candidates());
        long requestedAtNanos = context.nowNanos();
        CompletableFuture<String> failoverReply = sentinel.send("SENTINEL", "FAILOVER", group.name());
        poll.await(
                PROMOTION_TIMEOUT,
                infoByNode -> findPromoted(infoByNode, finalPosition) != null
                        || failoverReply.isCompletedExceptionally()
                        || (!failoverReply.isDone()
                                && context.nowNanos() - requestedAtNanos > SENTINEL_REPLY_TIMEOUT.toNanos()));
        Map.Entry<NodeAddress, ReplicationInfo> newPrimary = findPromoted(poll.infoByNode(), finalPosition);
        if (newPrimary != null) {
            return newPrimary;
        }
        RedisException error = failureOf(failoverReply);
        if (error instanceof RedisCommandExecutionException) {
            throw failure(String.valueOf(error.getMessage()));
        }
        // No replica was promoted: the connection failed, the sentinel agreed without effect, or it did not reply.
        // Cancel the failover, since it could still run later.
        String reason;
        if (error != null) {
            reason = String.valueOf(error.getMessage());
        } else if (failoverReply.isDone()) {
            reason = "no replica was promoted within " + PROMOTION_TIMEOUT.toSeconds() + " s after " + sentinel
                    + " accepted SENTINEL FAILOVER";
        } else {
            reason = sentinel + " did not respond to SENTINEL FAILOVER within " + SENTINEL_REPLY_TIMEOUT.toMillis()
                    + " ms";
        }
        checkNoSentinelSwitched(reason);
        cancelFailover();
        revertLatePromotion(poll, finalPosition);
        throw failure(reason + ". The failover was cancelled with SENTINEL RESET " + group.name()
                + ", so " + sentinel + " needs a few seconds to rediscover the other servers."
                + " Check the sentinels' logs");
    }

    private static Map.@Nullable Entry<NodeAddress, ReplicationInfo> findPromoted(
            Map<NodeAddress, ReplicationInfo> infoByNode, Position finalPosition) {
        for (Map.Entry<NodeAddress, ReplicationInfo> entry : infoByNode.entrySet()) {
            boolean continues =
                    finalPosition.replicationId().equals(entry.getValue().parentReplicationId());
            if (entry.getValue().role() == Role.PRIMARY && continues) {
                return Map.entry(entry.getKey(), entry.getValue());
            }
        }
        return null;
    }

    private @Nullable RedisException failureOf(CompletableFuture<String> failoverReply) {
        return failoverReply.isCompletedExceptionally()
                ? sentinel.translateFailure(
                        failoverReply.handle((_, reason) -> reason).join(), "SENTINEL", "FAILOVER")
                : null;
    }

    /** A sentinel may see a promotion that this process cannot see. Then it is too late to cancel. */
    private void checkNoSentinelSwitched(String reason) {
        Map<AdminConnection, CompletableFuture<NodeAddress>> primaryBySentinel = new LinkedHashMap<>();
        for (NodeAddress address : context.sentinels()) {
            primaryBySentinel.put(context.sentinel(address), fetchNamedPrimary(address));
        }
        context.await(
                context.watcher().deployment().connectTimeout(),
                () -> primaryBySentinel.values().stream().allMatch(CompletableFuture::isDone));
        primaryBySentinel.forEach((connection, reply) -> {
            NodeAddress primary = replyOrNull(reply);
            if (primary != null && !primary.equals(group.primary())) {
                throw abortKeepingWritesPaused(
                        reason + ", but " + connection + " reports " + primary + " as the primary");
            }
        });
    }

    /** Drops the CLIENT UNPAUSE undo step, because any write that the old primary accepted now would be lost. */
    private SwitchoverException abortKeepingWritesPaused(String reason) {
        undo.discardLast();
        return SwitchoverErrors.leftChanged("The switchover did not complete: " + reason
                + ". The sentinels will finish the failover. To prevent data loss, writes on the old primary "
                + oldPrimary + " stay paused for up to " + WRITE_PAUSE.toSeconds() + " s");
    }

    private void cancelFailover() {
        CompletableFuture<String> reset = sentinel.send("SENTINEL", "RESET", group.name());
        context.await(SENTINEL_REPLY_TIMEOUT, reset::isDone);
    }

    /** Makes a replica that was promoted meanwhile follow the old primary again. It has no writes, since no client was sent there. */
    private void revertLatePromotion(ReplicationInfoPoller poll, Position finalPosition) {
        if (poll.await(LATE_PROMOTION_WAIT, infoByNode -> findPromoted(infoByNode, finalPosition) != null)) {
            NodeAddress promoted = Objects.requireNonNull(findPromoted(poll.infoByNode(), finalPosition))
                    .getKey();
            NodeAddress primaryAddress = group.announcedAddress(group.primary());
            context.retry(DEMOTION_TIMEOUT, () -> makeReplicaOf(context.dataNode(promoted), primaryAddress));
        }
    }

    private static void makeReplicaOf(AdminConnection node, NodeAddress primaryAddress) {
        node.execute("REPLICAOF", primaryAddress.host(), Integer.toString(primaryAddress.port()));
    }

    private void demoteOldPrimary(NodeAddress newPrimary) {
        NodeAddress announced = group.announcedAddress(newPrimary);
        disconnectClients(newPrimary);
        RedisException failure = context.retry(DEMOTION_TIMEOUT, () -> makeReplicaOf(oldPrimary, announced));
        if (failure != null) {
            throw abortKeepingWritesPaused(
                    newPrimary + " is the primary, but the old primary could not be demoted to a replica ("
                            + failure.getMessage() + ")");
        }
        // The CLIENT UNPAUSE undo step is no longer needed.
        undo.discardLast();
        failure = context.retry(DEMOTION_TIMEOUT, () -> oldPrimary.execute("CLIENT", "UNPAUSE"));
        if (failure != null) {
            remarks.add("Cannot unpause the old primary " + group.primary() + ": " + failure.getMessage()
                    + ". Writes sent to that server will block for up to " + WRITE_PAUSE.toSeconds()
                    + " s, and then be rejected");
        }
        String periodSeconds = originalPingPeriodSeconds;
        if (periodSeconds != null) {
            context.retry(DEMOTION_TIMEOUT, () -> setPingPeriod(periodSeconds)); // before CONFIG REWRITE
        }
    }

    private void disconnectClients(NodeAddress newPrimary) {
        try {
            if (context.has(Switchover.Option.WAIT_FOR_SENTINELS)) {
                awaitSentinels(newPrimary);
                ClientDisconnector.disconnectAllButLockstep(oldPrimary);
            } else if (!context.has(Switchover.Option.NO_WAIT_FOR_SENTINELS)
                    && ClientDisconnector.hasOtherLibraries(oldPrimary)) {
                awaitSentinels(newPrimary);
                ClientDisconnector.disconnectOtherLibraries(oldPrimary);
            } else {
                ClientDisconnector.disconnectBlocked(oldPrimary);
            }
        } catch (RedisException e) {
            remarks.add("Cannot disconnect the clients of the old primary: " + e.getMessage()
                    + ". Their writes can get READONLY, and blocking commands such as BRPOP get an UNBLOCKED error; check"
                    + " that your queue workers are still running");
        }
    }

    /** Asks without blocking, so that a frozen sentinel cannot use up the write pause. */
    private void awaitSentinels(NodeAddress newPrimary) {
        Map<NodeAddress, CompletableFuture<NodeAddress>> pending = new LinkedHashMap<>();
        group.sentinels().forEach(each -> pending.put(each.address(), fetchNamedPrimary(each.address())));
        boolean announced = context.await(ANNOUNCEMENT_TIMEOUT, () -> {
            pending.values().removeIf(reply -> newPrimary.equals(replyOrNull(reply)));
            pending.replaceAll((address, reply) -> reply.isDone() ? fetchNamedPrimary(address) : reply);
            return pending.isEmpty();
        });
        if (!announced) {
            remarks.add("The sentinels " + pending.keySet() + " did not name the new primary within "
                    + ANNOUNCEMENT_TIMEOUT.toSeconds() + " s, so clients that ask them may have got READONLY");
        }
    }

    private CompletableFuture<NodeAddress> fetchNamedPrimary(NodeAddress sentinelAddress) {
        return SentinelState.fetchPrimaryAddress(context.sentinel(sentinelAddress), group.name())
                .thenApply(context::toReachableAddress);
    }

    private static @Nullable NodeAddress replyOrNull(CompletableFuture<NodeAddress> reply) {
        return reply.isDone() && !reply.isCompletedExceptionally() ? reply.join() : null;
    }

    private Switchover finish(NodeAddress to, ReplicationInfo info, Position finalPosition, Duration writeGap) {
        rewriteConfig();
        Position forkPosition = new Position(finalPosition.replicationId(), info.forkOffset());
        if (forkPosition.offset() < finalPosition.offset()) {
            throw SwitchoverErrors.leftChanged("The switchover lost writes: " + to
                    + " was promoted at replication offset " + forkPosition.offset()
                    + ", but the old primary had acknowledged writes up to offset " + finalPosition.offset()
                    + ". The replica probably restarted with less data just before its promotion");
        }
        if (decision.target() != null && !decision.target().equals(to)) {
            remarks.add("The sentinels promoted " + to + " instead of the requested replica " + decision.target()
                    + ". The promoted replica was fully in sync");
        }
        return new Switchover(
                group.name(),
                group.primary(),
                to,
                writeGap,
                forkPosition,
                info.position().replicationId(),
                remarks);
    }

    /** Keeps the old primary a replica across a restart. Otherwise it would start as a primary that no sentinel names. */
    private void rewriteConfig() {
        try {
            // Skip the rewrite if it could declare users or modules twice, which would keep the server from
            // restarting.
            RewriteRisk.assess(oldPrimary)
                    .ifPresentOrElse(
                            risk -> context.warn("Skipped CONFIG REWRITE on the old primary " + group.primary()
                                    + ", because after a rewrite " + risk + ". Add a replicaof line for the new"
                                    + " primary to that server's configuration file, or it will restart as a primary"),
                            () -> oldPrimary.execute("CONFIG", "REWRITE"));
        } catch (RedisException e) {
            LOG.info(
                    "Cannot rewrite the configuration file of the old primary {}: {}. Set replicaof in that file, or"
                            + " the server will restart as a primary",
                    oldPrimary,
                    e.getMessage());
        }
    }

    private static RedisException failure(String reason) {
        return new RedisException(reason);
    }
}
