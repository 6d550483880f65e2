package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.decide.ReplicaCheck;
import dev.lockstep.topology.internal.decide.ReplicationAddresses;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs a switchover of a Sentinel group. {@code SENTINEL FAILOVER} alone can lose writes, and cannot be told which replica to promote.
 *
 * <p>This class does the checks, the preparation and the cleanup. {@link Handover} pauses writes, waits for the replicas to catch up, and
 * triggers the failover.
 */
final class SentinelSwitchover {
    /* Steps:
     * 1. Take a snapshot of the group, and refuse unless it is healthy (SwitchoverDecision).
     * 2. Check that this user has all permissions needed later, that all nodes could log in at the new primary, that no other switchover is
     * running, and that applications could work there (SuccessorCheck).
     * 3. If a target was requested, set replica priorities, and wait until every sentinel has seen them.
     * 4. Run the Handover.
     * 5. Restore the priorities, and wait until all servers know the new primary. Disconnect the clients that are left at the old one.
     *
     * Changed settings are restored whatever the outcome. If a node then cannot replicate from the new primary, a second switchover (the
     * "reversal") goes back, provided that this loses nothing. */

    private static final Logger LOG = LoggerFactory.getLogger(SentinelSwitchover.class);

    private static final Duration QUERY_RETRY_TIMEOUT = Duration.ofMillis(300);
    /** Sentinels ping every second, and so notice that a server is back. */
    private static final Duration STABLE_SNAPSHOT_TIMEOUT = Duration.ofSeconds(3);
    /** Sentinels refresh a replica's INFO, and so its priority, every 10 s. */
    private static final Duration PRIORITY_PROPAGATION_TIMEOUT = Duration.ofSeconds(15);
    /** The leader sees the promotion within a second, the others hear of it within two more; a busy machine takes longer. */
    private static final Duration CONVERGENCE_TIMEOUT = Duration.ofSeconds(15);

    /** The time for disconnected nodes to catch up, and for the sentinels to finish one failover before the next. */
    private static final Duration REVERSAL_TIMEOUT = Duration.ofSeconds(40);

    private static final Duration OTHER_SWITCHOVER_WAIT = Duration.ofMillis(300);
    /** For testing permissions, which Sentinel checks before it looks up the name. No master name can contain a space. */
    private static final String INVALID_MASTER_NAME = "no such name";

    private final SwitchoverContext context;

    private final String masterName;
    /** In a reversal, the former primary that is to be restored; otherwise null. Some nodes then replicate through it, in a chain. */
    private final @Nullable NodeAddress reversalTarget;

    private final UndoLog undo;

    private final List<String> remarks = new ArrayList<>();
    private boolean hasDisconnectedClients;

    SentinelSwitchover(SwitchoverContext context) {
        this(context, null);
    }

    private SentinelSwitchover(SwitchoverContext context, @Nullable NodeAddress reversalTarget) {
        this.context = context;
        this.reversalTarget = reversalTarget;
        this.masterName = Objects.requireNonNull(context.watcher().deployment().primaryName());
        this.undo = new UndoLog(context);
    }

    Switchover run(@Nullable NodeAddress requestedTarget) {
        try {
            context.reportProgress("Checking " + masterName + " ...");
            SentinelGroupSnapshot group = awaitStableSnapshot();
            SwitchoverDecision decision = SwitchoverDecision.of(group, requestedTarget);
            checkPermissions(group, decision);
            checkLogins(group, decision);
            checkNoOtherSwitchover(group);
            if (reversalTarget == null) {
                new SuccessorCheck(context)
                        .check(
                                group.primary(),
                                decision.successors(),
                                group.connectedNodes().size() - 1);
                group.sentinels().forEach(sentinel -> reportSentinelProblems(context.sentinel(sentinel.address())));
                warnOfRewriteRisks(group);
            }
            prioritizeTarget(decision);
            Switchover result = new Handover(context, group, decision, undo).run();
            remarks.addAll(result.remarks());
            restoreSettings(decision);
            awaitConvergence(group, result);
            return new Switchover(
                    masterName,
                    result.from(),
                    result.to(),
                    result.writeGap(),
                    result.cut(),
                    result.replicationId(),
                    remarks);
        } catch (RedisException e) {
            throw rollBack(e);
        } catch (RuntimeException e) {
            undo.undoAll();
            throw e;
        }
    }

    /** Restores what was changed, and returns the exception that reports the outcome. */
    private SwitchoverException rollBack(RedisException failure) {
        List<String> manualSteps = undo.undoAll();
        String message = failure instanceof SwitchoverException
                ? String.valueOf(failure.getMessage())
                : "The switchover failed: " + failure.getMessage();
        if (!manualSteps.isEmpty()) {
            return SwitchoverErrors.leftChanged(
                    message + ". Some temporary changes could not be undone. To undo them manually, run: "
                            + String.join("; ", manualSteps));
        }
        return failure instanceof SwitchoverException known
                ? known
                : SwitchoverErrors.leftUnchanged(message + ". Nothing was changed");
    }

    /** Retries for a while if a sentinel flags a reachable replica as down (it may just be back), or an in-sync replica is unreachable. */
    private SentinelGroupSnapshot awaitStableSnapshot() {
        long deadlineNanos = context.nowNanos() + STABLE_SNAPSHOT_TIMEOUT.toNanos();
        SentinelGroupSnapshot group = takeSnapshot();
        while (group.mayImproveOnRetry() && context.nowNanos() - deadlineNanos < 0) {
            context.pause();
            group = takeSnapshot();
        }
        return group;
    }

    private SentinelGroupSnapshot takeSnapshot() {
        Map<NodeAddress, ReplicationInfo> infoByNode = new HashMap<>();
        Map<NodeAddress, RedisException> failures = new HashMap<>();
        List<SentinelState> sentinels = new ArrayList<>();
        Set<NodeAddress> nodes = new HashSet<>();
        for (SentinelView view : context.watcher().sentinels()) {
            queryOrRecordFailure(view.address(), failures, () -> {
                SentinelState state = fetchState(view.address());
                sentinels.add(state);
                state.replicas().forEach(replica -> nodes.add(replica.address()));
            });
        }
        Node primary = context.watcher().current().shards().getFirst().primary();
        if (primary == null) {
            throw SwitchoverErrors.refused(masterName + " currently has no primary; retry when a primary is available");
        }
        nodes.add(primary.address());
        nodes.forEach(node ->
                queryOrRecordFailure(node, failures, () -> infoByNode.put(node, context.fetchReplicationInfo(node))));
        normalizePrimaryAddress(primary.address(), infoByNode);
        // Treat nodes that replicate through the former primary as direct replicas of the current primary.
        if (reversalTarget != null) {
            UnaryOperator<NodeAddress> skipIntermediate =
                    address -> address.equals(reversalTarget) ? primary.address() : address;
            infoByNode.replaceAll((_, info) -> info.role() == Role.REPLICA
                    ? ReplicationAddresses.withTranslatedAddresses(info, skipIntermediate)
                    : info);
        }
        Map<NodeAddress, String> reasons = new HashMap<>();
        failures.forEach((server, failure) -> reasons.put(server, String.valueOf(failure.getMessage())));
        // Keep only the unreachable servers; an error reply shows that a server is reachable.
        failures.values().removeIf(RedisCommandExecutionException.class::isInstance);
        RedisCli cli = RedisCli.of(context.watcher().deployment());
        return new SentinelGroupSnapshot(
                masterName, primary.address(), infoByNode, reasons, failures.keySet(), sentinels, cli);
    }

    /**
     * Replaces aliases of the primary in the replicas' INFO: a replica may use a host name while the sentinels report an IP address. An
     * address is an alias if the server there has the primary's run ID.
     */
    private void normalizePrimaryAddress(NodeAddress primary, Map<NodeAddress, ReplicationInfo> infoByNode) {
        ReplicationInfo primaryInfo = infoByNode.get(primary);
        Set<NodeAddress> aliases = new HashSet<>();
        infoByNode.forEach((node, info) -> {
            boolean resolved = info.primary() == null
                    || infoByNode.containsKey(info.primary())
                    || (primaryInfo != null && ReplicaCheck.isReplicaOf(primary, primaryInfo, node, info));
            if (!resolved) {
                aliases.add(info.primary());
            }
        });
        aliases.removeIf(other -> !context.isSameServer(other, primary));
        infoByNode.replaceAll((_, info) -> ReplicationAddresses.withTranslatedAddresses(
                info, address -> aliases.contains(address) ? primary : address));
    }

    /** Retries briefly, because sentinels kill the client connections of a node that they have just reconfigured. */
    private void queryOrRecordFailure(NodeAddress server, Map<NodeAddress, RedisException> failures, Runnable query) {
        RedisException failure = context.retry(QUERY_RETRY_TIMEOUT, query);
        if (failure != null) {
            failures.put(server, failure);
        }
    }

    /** Queues the commands that will be needed, and discards them: the server reports a missing permission when it queues one. */
    private void checkPermissions(SentinelGroupSnapshot group, SwitchoverDecision decision) {
        AdminConnection primary = context.dataNode(group.primary());
        primary.execute("MULTI");
        try {
            primary.execute("CLIENT", "PAUSE", "1", "WRITE");
            primary.execute("CLIENT", "UNPAUSE");
            primary.execute("REPLICAOF", "NO", "ONE");
        } finally {
            primary.execute("DISCARD");
        }
        for (String subcommand : new String[] {"FAILOVER", "RESET"}) {
            try {
                context.sentinel(decision.sentinel()).execute("SENTINEL", subcommand, INVALID_MASTER_NAME);
            } catch (RedisCommandExecutionException e) {
                if (!String.valueOf(e.getMessage()).contains("No such master")) {
                    throw e;
                }
            }
        }
    }

    /**
     * Tests each node's masteruser and masterauth at the next primary, since a wrong login would otherwise show only after the switch. If
     * an ACL denies reading the logins, the switchover is refused, because the permission can be granted. If they are unreadable for
     * another reason, it continues with a message.
     */
    private void checkLogins(SentinelGroupSnapshot group, SwitchoverDecision decision) {
        ReplicationLoginCheck loginCheck = new ReplicationLoginCheck(context.connections());
        String uncheckedReason = loginCheck.check(group.primary(), decision.successors(), group.connectedNodes());
        if (uncheckedReason != null && !loginCheck.nodesDenyingConfigGet().isEmpty()) {
            Deployment deployment = context.watcher().deployment();
            throw SwitchoverErrors.refused(
                    "cannot check that all nodes can authenticate to the new primary (" + uncheckedReason
                            + "). To grant the missing permission, run these commands as a user with ACL SETUSER"
                            + " permission",
                    loginCheck.nodesDenyingConfigGet().stream()
                            .map(node -> AclCommands.grant(deployment, node, "+config|get"))
                            .toList());
        }
        if (uncheckedReason != null) {
            context.reportProgress("Cannot check in advance that all nodes can authenticate to the new primary: "
                    + uncheckedReason + ". Continuing without this check");
        }
    }

    /**
     * Reports a sentinel that denies vote requests or cannot write its configuration file. Neither stops a switchover, which may be the way
     * to escape a full disk. FLUSHCONFIG is harmless: a failover rewrites the file anyway.
     */
    private void reportSentinelProblems(AdminConnection sentinel) {
        String user =
                SentinelVoteCheck.userWithoutVote(sentinel, context.watcher().deployment());
        if (user != null) {
            context.reportProgress(sentinel + " rejects vote requests from user " + user
                    + ", so automatic failover may never start. Run lockstep doctor for the fix");
        }
        String error = sentinel.executeForError("SENTINEL", "FLUSHCONFIG");
        if (error != null && ErrorCode.of(error) != ErrorCode.NOPERM) {
            context.reportProgress(sentinel + " cannot write its configuration file (" + error
                    + "). After a restart it will report the old primary, or fail to start; make the file writable");
        }
    }

    /** Warns of replicas that may not restart after CONFIG REWRITE, which the sentinels send them in every failover. */
    private void warnOfRewriteRisks(SentinelGroupSnapshot group) {
        for (NodeAddress replica : group.connectedNodes()) {
            try {
                if (!replica.equals(group.primary())) {
                    RewriteRisk.assess(context.dataNode(replica))
                            .ifPresent(risk -> context.warn("The sentinels will run CONFIG REWRITE on " + replica
                                    + ", as in any failover. After a rewrite, " + risk
                                    + ". Before you restart that server, remove the duplicate declarations that the rewrite adds to"
                                    + " its main configuration file"));
                }
            } catch (RedisException e) {
                LOG.info("Cannot determine whether CONFIG REWRITE is safe on {}: {}", replica, e.getMessage());
            }
        }
    }

    /**
     * Refuses to run beside another switchover, since each would end the other's write pause. Waits briefly, because a finished
     * switchover's connection stays in CLIENT LIST for a moment.
     */
    private void checkNoOtherSwitchover(SentinelGroupSnapshot group) {
        AdminConnection primary = context.dataNode(group.primary());
        boolean alone = context.await(
                OTHER_SWITCHOVER_WAIT,
                () -> primary.execute("CLIENT", "LIST")
                                .lines()
                                .filter(client -> client.contains(" name=" + SwitchoverContext.CLIENT_NAME + " "))
                                .count()
                        == 1);
        if (!alone) {
            throw SwitchoverErrors.refused(
                    "another switchover is in progress (its connection is named '" + SwitchoverContext.CLIENT_NAME
                            + "' in CLIENT LIST on " + group.primary() + "). Wait for it to finish");
        }
    }

    /** Sets {@code replica-priority} so that the target is preferred, and waits until the sentinels have seen the new values. */
    private void prioritizeTarget(SwitchoverDecision decision) {
        context.checkNotCancelled();
        if (decision.target() == null) {
            return;
        }
        Map<NodeAddress, Integer> before = decision.priorities();
        Map<NodeAddress, Integer> expectedPriorities = new TreeMap<>(before);
        expectedPriorities.putAll(decision.priorityChanges());
        decision.priorityChanges().forEach((replica, priority) -> {
            String oldPriority = String.valueOf(before.get(replica));
            undo.push(
                    "CONFIG SET replica-priority " + oldPriority + " at " + replica,
                    () -> setPriority(replica, oldPriority));
            setPriority(replica, priority.toString());
            context.reportProgress("Temporarily set replica-priority of " + replica + " to " + priority + " (was "
                    + oldPriority + ")");
        });
        context.reportProgress("Waiting for all sentinels to pick up the new priorities (up to 10 s) ...");
        boolean propagated = context.await(PRIORITY_PROPAGATION_TIMEOUT, () -> {
            context.checkNotCancelled();
            return context.sentinels().stream()
                    .allMatch(sentinel -> reportsPriorities(sentinel, decision, expectedPriorities));
        });
        if (!propagated) {
            throw new RedisException("not all sentinels picked up the temporary replica-priority settings for"
                    + " promoting " + decision.target() + " within " + PRIORITY_PROPAGATION_TIMEOUT.toSeconds()
                    + " s");
        }
    }

    /** An unreachable sentinel is ignored, unless it is the one that will run the failover. */
    private boolean reportsPriorities(
            NodeAddress sentinel, SwitchoverDecision decision, Map<NodeAddress, Integer> expectedPriorities) {
        try {
            Map<NodeAddress, Integer> reported = new HashMap<>();
            SentinelState.fetchReplicas(context.sentinel(sentinel), masterName, context::toReachableAddress)
                    .forEach(replica -> reported.put(replica.address(), replica.priority()));
            // known() maps a host name or IP address to the node's canonical address.
            return expectedPriorities.entrySet().stream()
                    .allMatch(each -> each.getValue()
                            .equals(reported.get(context.watcher().known(each.getKey()))));
        } catch (RedisException _) {
            return !sentinel.equals(decision.sentinel());
        }
    }

    private void setPriority(NodeAddress replica, String priority) {
        context.dataNode(replica).execute("CONFIG", "SET", "replica-priority", priority);
    }

    /** Also runs CONFIG REWRITE, because the sentinels have made the replicas persist the temporary priorities. */
    private void restoreSettings(SwitchoverDecision decision) {
        remarks.addAll(undo.undoAll().stream()
                .map(step -> "A temporary change could not be undone. To undo it manually, run: " + step)
                .toList());
        for (NodeAddress replica : decision.priorityChanges().keySet()) {
            try {
                context.dataNode(replica).execute("CONFIG", "REWRITE");
            } catch (RedisException e) {
                LOG.info(
                        "Cannot rewrite the configuration file of {}: {}. Check replica-priority in that file, which"
                                + " may still have the temporary value from the switchover",
                        replica,
                        e.getMessage());
            }
        }
    }

    /** Waits a limited time until all sentinels and nodes have noticed the new primary. */
    private void awaitConvergence(SentinelGroupSnapshot group, Switchover result) {
        context.reportProgress("Waiting for all sentinels and replicas to switch to the new primary ...");
        Set<NodeAddress> expectedReplicas = new TreeSet<>(group.connectedNodes());
        expectedReplicas.remove(result.to());
        FollowerCheck followers = new FollowerCheck(context, result.to(), expectedReplicas);
        List<String> pending = new ArrayList<>();
        boolean converged = context.await(CONVERGENCE_TIMEOUT, () -> {
            pending.clear();
            for (SentinelState sentinel : group.sentinels()) {
                if (!reportsHealthyPrimary(sentinel.address(), result.to())) {
                    pending.add("sentinel " + sentinel.address() + " does not report the new primary yet");
                }
            }
            if (pending.isEmpty()) {
                disconnectRemainingClients(result.from());
            }
            pending.addAll(followers.describePending());
            return pending.isEmpty() && context.isPrimaryInTopology(result.to());
        });
        disconnectRemainingClients(result.from()); // even if a sentinel lags
        if (!converged) {
            Set<NodeAddress> unableToFollow = followers.awaitNodesUnableToFollow();
            if (reversalTarget == null && !unableToFollow.isEmpty()) {
                // Switches back if that loses no writes. Either way, the returned exception reports the outcome.
                throw new SwitchoverReversal(context, result.from(), result.to(), unableToFollow)
                        .tryReverse(() -> switchBack(group, result.from(), followers));
            }
            remarks.add("Some servers have not picked up the new primary after " + CONVERGENCE_TIMEOUT.toSeconds()
                    + " s: " + String.join("; ", pending));
        }
    }

    /** Acts only at its first call. */
    private void disconnectRemainingClients(NodeAddress oldPrimary) {
        if (hasDisconnectedClients) {
            return;
        }
        hasDisconnectedClients = true;
        RedisException failure = context.retry(
                QUERY_RETRY_TIMEOUT, () -> ClientDisconnector.disconnectRemaining(context.dataNode(oldPrimary)));
        if (failure != null) {
            remarks.add("Cannot disconnect the clients of the old primary: " + failure.getMessage()
                    + ". Some get READONLY until they reconnect; run CLIENT KILL TYPE normal on " + oldPrimary);
        }
    }

    /**
     * Makes the old primary the primary again, retrying as long as a failed attempt has changed nothing.
     *
     * <p>Nodes that cannot replicate from the new primary are first attached to the old primary, which is now a replica and forwards all
     * writes. They thus catch up, and the sentinels see the first failover end.
     */
    private Switchover switchBack(SentinelGroupSnapshot group, NodeAddress oldPrimary, FollowerCheck followers) {
        NodeAddress oldAddress = group.announcedAddress(oldPrimary);
        Switchover[] result = {null};
        SwitchoverException[] error = {null};
        context.await(REVERSAL_TIMEOUT, () -> {
            followers
                    .nodesUnableToFollow()
                    .forEach(node -> context.dataNode(node)
                            .execute("REPLICAOF", oldAddress.host(), Integer.toString(oldAddress.port())));
            try {
                result[0] = new SentinelSwitchover(context, oldPrimary).run(oldPrimary);
                return true;
            } catch (SwitchoverException e) {
                error[0] = e;
                if (e.changed()) {
                    throw e;
                }
                return false;
            }
        });
        if (result[0] == null) {
            throw error[0];
        }
        return result[0];
    }

    private SentinelState fetchState(NodeAddress sentinel) {
        return SentinelState.fetch(sentinel, context.sentinel(sentinel), masterName, context::toReachableAddress);
    }

    private boolean reportsHealthyPrimary(NodeAddress sentinel, NodeAddress primary) {
        try {
            SentinelState state = fetchState(sentinel);
            return state.primary().equals(primary) && state.flags().equals(Set.of("master"));
        } catch (RedisException _) {
            return false;
        }
    }
}
