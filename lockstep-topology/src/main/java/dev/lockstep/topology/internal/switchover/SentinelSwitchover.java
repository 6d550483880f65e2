package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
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

/** The switchover of a Sentinel group, except for the part in which no node takes writes: that is {@link Handover}. */
final class SentinelSwitchover {
    /* In order:
     *
     *   1. Look, and refuse if anything is not as it should be (SwitchoverDecision).
     *   2. Check that this user has every permission that is needed later, that all nodes could follow the new primary (FollowTrial),
     *      that no other switchover runs, and that applications could go on there (SuccessorCheck).
     *   3. For a given target: set priorities, and wait until every sentinel has seen them.
     *   4. Handover.
     *   5. Put the priorities back, and wait until all servers have noticed.
     *
     * However the switchover ends, changed settings are restored. If a node turns out afterwards to be unable to follow, a second
     * switchover goes back, where that loses nothing (SwitchoverReversal). */

    private static final Logger LOG = LoggerFactory.getLogger(SentinelSwitchover.class);

    private static final Duration LOOK = Duration.ofMillis(300);
    /** Sentinels ping every second, and so notice that a server is back. */
    private static final Duration NOTICED = Duration.ofSeconds(3);
    /** Sentinels ask replicas every 10 s. */
    private static final Duration PRIORITIES_SEEN = Duration.ofSeconds(15);
    /** The leader sees the promotion within a second, the others hear of it within two more; a busy machine takes longer. */
    private static final Duration SETTLED = Duration.ofSeconds(15);

    /** The time for shut-out nodes to catch up, and for the sentinels to end one failover before the next. */
    private static final Duration CALM = Duration.ofSeconds(40);

    private static final Duration ALONE = Duration.ofMillis(300);
    /** No primary has this name, for a blank cannot be part of one. It is looked up only after the user's rights. */
    private static final String NOBODY = "no such name";

    private final SwitchoverRun run;
    private final String name;
    /** During a reversal: the former primary, through which other nodes follow the present one. */
    private final @Nullable NodeAddress between;

    private final Undo undo;
    private final List<String> remarks = new ArrayList<>();

    SentinelSwitchover(SwitchoverRun run) {
        this(run, null);
    }

    private SentinelSwitchover(SwitchoverRun run, @Nullable NodeAddress between) {
        this.run = run;
        this.between = between;
        this.name = Objects.requireNonNull(run.watcher().deployment().primaryName());
        this.undo = new Undo(run);
    }

    Switchover run(@Nullable NodeAddress wanted) {
        try {
            run.tell("Looking at " + name + " ...");
            GroupState group = lookUntilNoticed();
            SwitchoverDecision decision = SwitchoverDecision.of(group, wanted);
            checkRights(group, decision);
            checkLogins(group, decision);
            checkAlone(group);
            if (between == null) {
                new SuccessorCheck(run)
                        .check(
                                group.primary(),
                                decision.successors(),
                                group.connected().size() - 1);
                group.sentinels().forEach(sentinel -> tellOfWeaknesses(run.sentinel(sentinel.address())));
                tellOfRewrites(group);
            }
            prefer(decision);
            Switchover done = new Handover(run, group, decision, undo).run();
            remarks.addAll(done.remarks());
            putBack(decision);
            settle(group, done);
            return new Switchover(name, done.from(), done.to(), done.writeGap(), done.cut(), done.history(), remarks);
        } catch (RedisException e) {
            throw undone(e);
        } catch (RuntimeException e) {
            undo.all();
            throw e;
        }
    }

    /** Restores what was changed, and returns the exception that reports the outcome. */
    private SwitchoverException undone(RedisException failure) {
        List<String> left = undo.all();
        String what = failure instanceof SwitchoverException
                ? String.valueOf(failure.getMessage())
                : "The switchover failed: " + failure.getMessage();
        if (!left.isEmpty()) {
            return new SwitchoverException(true, what + ". To be put back by hand: " + String.join("; ", left));
        }
        return failure instanceof SwitchoverException known
                ? known
                : new SwitchoverException(false, what + ". All is as it was before");
    }

    /** Looks again for a while if a sentinel marks an answering replica as down (it may just be back), or a live replica is silent. */
    private GroupState lookUntilNoticed() {
        long until = run.now() + NOTICED.toNanos();
        GroupState group = look();
        while (group.isUnsettled() && run.now() - until < 0) {
            run.pause();
            group = look();
        }
        return group;
    }

    private GroupState look() {
        Map<NodeAddress, ReplicationInfo> answers = new HashMap<>();
        Map<NodeAddress, RedisException> silent = new HashMap<>();
        List<SentinelState> sentinels = new ArrayList<>();
        Set<NodeAddress> nodes = new HashSet<>();
        for (SentinelView known : run.watcher().sentinels()) {
            look(known.address(), silent, () -> {
                SentinelState state = ask(known.address());
                sentinels.add(state);
                state.replicas().forEach(replica -> nodes.add(replica.address()));
            });
        }
        Node primary = run.watcher().current().shards().get(0).primary();
        if (primary == null) {
            throw SwitchoverErrors.refused(name + " has no primary now; try again when it has one");
        }
        nodes.add(primary.address());
        nodes.forEach(node -> look(node, silent, () -> answers.put(node, run.replication(node))));
        callByOneName(primary.address(), answers);
        if (between != null) {
            UnaryOperator<NodeAddress> through = address -> address.equals(between) ? primary.address() : address;
            answers.replaceAll((node, info) ->
                    info.role() == Role.REPLICA ? ReplicationAddresses.translated(info, through) : info);
        }
        Map<NodeAddress, String> reasons = new HashMap<>();
        silent.forEach((server, failure) -> reasons.put(server, String.valueOf(failure.getMessage())));
        silent.values().removeIf(RedisCommandExecutionException.class::isInstance);
        RedisCli cli = RedisCli.of(run.watcher().deployment());
        return new GroupState(name, primary.address(), answers, reasons, silent.keySet(), sentinels, cli);
    }

    /**
     * Replicas may follow their primary by a host name while the sentinels report its IP address. If the primary does not list such a
     * replica, the run id at that host name decides.
     */
    private void callByOneName(NodeAddress primary, Map<NodeAddress, ReplicationInfo> answers) {
        ReplicationInfo leads = answers.get(primary);
        Set<NodeAddress> others = new HashSet<>();
        answers.forEach((node, info) -> {
            boolean clear = info.primary() == null
                    || answers.containsKey(info.primary())
                    || (leads != null && ReplicaCheck.isOf(primary, leads, node, info));
            if (!clear) {
                others.add(info.primary());
            }
        });
        others.removeIf(other -> !run.isSame(other, primary));
        answers.replaceAll((node, info) ->
                ReplicationAddresses.translated(info, address -> others.contains(address) ? primary : address));
    }

    /** Tries again for a moment: sentinels cut the connections of those that they have just reconfigured. */
    private void look(NodeAddress server, Map<NodeAddress, RedisException> silent, Runnable question) {
        RedisException failure = run.insist(LOOK, question);
        if (failure != null) {
            silent.put(server, failure);
        }
    }

    /** Queues the commands that will be needed, and discards them: the server reports a missing permission when it queues one. */
    private void checkRights(GroupState group, SwitchoverDecision decision) {
        AdminConnection primary = run.dataNode(group.primary());
        primary.ask("MULTI");
        try {
            primary.ask("CLIENT", "PAUSE", "1", "WRITE");
            primary.ask("CLIENT", "UNPAUSE");
            primary.ask("REPLICAOF", "NO", "ONE");
        } finally {
            primary.ask("DISCARD");
        }
        for (String order : new String[] {"FAILOVER", "RESET"}) {
            try {
                run.sentinel(decision.sentinel()).ask("SENTINEL", order, NOBODY);
            } catch (RedisCommandExecutionException e) {
                if (!String.valueOf(e.getMessage()).contains("No such master")) {
                    throw e;
                }
            }
        }
    }

    /**
     * The present primary uses its login only as a replica, when its successor already takes writes. That is too late to find a wrong
     * login. So the switchover demands the permission to read the logins, where it can be granted.
     */
    private void checkLogins(GroupState group, SwitchoverDecision decision) {
        FollowTrial trial = new FollowTrial(run.connections());
        String hidden = trial.check(group.primary(), decision.successors(), group.connected());
        if (hidden != null && !trial.forbidden().isEmpty()) {
            Deployment deployment = run.watcher().deployment();
            throw SwitchoverErrors.refused(
                    "it is not known whether all nodes could log in at the next primary, since " + hidden
                            + ". To grant the permission, run these lines as a user who may change users",
                    trial.forbidden().stream()
                            .map(node -> AclCommands.grant(deployment, node, "+config|get"))
                            .toList());
        }
        if (hidden != null) {
            run.tell("Whether all nodes can log in at the next primary will only be seen afterwards, since " + hidden);
        }
    }

    /** Neither weakness stops a switchover, which may be the way off a full disk. A failover makes each sentinel write its file anyway. */
    private void tellOfWeaknesses(AdminConnection sentinel) {
        String user = SentinelVoteCheck.userWithoutVote(sentinel, run.watcher().deployment());
        if (user != null) {
            run.tell(sentinel + " refuses its vote to the user " + user
                    + ", so a failover after a death may never begin. lockstep doctor has the line that fixes it");
        }
        String refusal = sentinel.refusal("SENTINEL", "FLUSHCONFIG");
        if (refusal != null && ErrorCode.of(refusal) != ErrorCode.NOPERM) {
            run.tell(sentinel + " cannot write its configuration file (" + refusal
                    + "). After a restart it will name the old primary, or not start at all: make the file writable");
        }
    }

    /** The sentinels send CONFIG REWRITE to each replica in any failover, so no switchover can spare them. */
    private void tellOfRewrites(GroupState group) {
        for (NodeAddress replica : group.connected()) {
            try {
                if (!replica.equals(group.primary())) {
                    RewriteRisk.at(run.dataNode(replica))
                            .ifPresent(risk -> run.warn("As in any failover, the sentinels will have " + replica
                                    + " rewrite its file. After that " + risk + ". Check that before you restart it"));
                }
            } catch (RedisException e) {
                LOG.info("It is not known what CONFIG REWRITE risks at {}: {}", replica, e.getMessage());
            }
        }
    }

    /** Two switchovers at once would release each other's writers. One that has ended leaves CLIENT LIST a moment later. */
    private void checkAlone(GroupState group) {
        AdminConnection primary = run.dataNode(group.primary());
        boolean alone = run.await(
                ALONE,
                () -> primary.ask("CLIENT", "LIST")
                                .lines()
                                .filter(client -> client.contains(" name=" + SwitchoverRun.CLIENT_NAME + " "))
                                .count()
                        == 1);
        if (!alone) {
            throw SwitchoverErrors.refused(
                    "another switchover is under way: " + group.primary() + " has several connections named "
                            + SwitchoverRun.CLIENT_NAME + " (CLIENT LIST); wait until it has ended");
        }
    }

    /** Has every sentinel see the target as the best choice. */
    private void prefer(SwitchoverDecision decision) {
        run.orStop();
        if (decision.target() == null) {
            return;
        }
        Map<NodeAddress, Integer> before = decision.priorities();
        Map<NodeAddress, Integer> wanted = new TreeMap<>(before);
        wanted.putAll(decision.changes());
        decision.changes().forEach((replica, priority) -> {
            String old = String.valueOf(before.get(replica));
            undo.remember("CONFIG SET replica-priority " + old + " at " + replica, () -> setPriority(replica, old));
            setPriority(replica, priority.toString());
            run.tell("replica-priority of " + replica + " is " + priority + " for the moment, before: " + old);
        });
        run.tell("Waiting until every sentinel has seen the priorities (up to 10 s) ...");
        boolean seen = run.await(PRIORITIES_SEEN, () -> {
            run.orStop();
            return run.sentinels().stream().allMatch(sentinel -> shows(sentinel, decision, wanted));
        });
        if (!seen) {
            throw new RedisException("not every sentinel has seen the replica-priorities " + wanted + " within "
                    + PRIORITIES_SEEN.toSeconds() + " s");
        }
    }

    /** A sentinel that does not answer now is not asked to act either. */
    private boolean shows(NodeAddress sentinel, SwitchoverDecision decision, Map<NodeAddress, Integer> wanted) {
        try {
            Map<NodeAddress, Integer> shown = new HashMap<>();
            SentinelState.replicas(run.sentinel(sentinel), name, run::reached)
                    .forEach(replica -> shown.put(replica.address(), replica.priority()));
            return wanted.entrySet().stream()
                    .allMatch(each ->
                            each.getValue().equals(shown.get(run.watcher().known(each.getKey()))));
        } catch (RedisException e) {
            return !sentinel.equals(decision.sentinel());
        }
    }

    private void setPriority(NodeAddress replica, String priority) {
        run.dataNode(replica).ask("CONFIG", "SET", "replica-priority", priority);
    }

    /** The sentinels rewrote the files of those that they reconfigured, priorities included. */
    private void putBack(SwitchoverDecision decision) {
        remarks.addAll(undo.all().stream()
                .map(step -> "To be put back by hand: " + step)
                .toList());
        for (NodeAddress replica : decision.changes().keySet()) {
            try {
                run.dataNode(replica).ask("CONFIG", "REWRITE");
            } catch (RedisException e) {
                LOG.info(
                        "The configuration file of {} may have another replica-priority now: {}",
                        replica,
                        e.getMessage());
            }
        }
    }

    /** Waits a limited time until all sentinels and nodes have noticed the new primary. */
    private void settle(GroupState group, Switchover done) {
        run.tell("Waiting until every sentinel names it, and the others follow it ...");
        Set<NodeAddress> copies = new TreeSet<>(group.connected());
        copies.remove(done.to());
        Followers followers = new Followers(run, done.to(), copies);
        List<String> missing = new ArrayList<>();
        boolean settled = run.await(SETTLED, () -> {
            missing.clear();
            for (SentinelState sentinel : group.sentinels()) {
                if (!names(sentinel.address(), done.to())) {
                    missing.add("sentinel " + sentinel.address() + " does not name it yet");
                }
            }
            missing.addAll(followers.missing());
            return missing.isEmpty() && run.believes(done.to());
        });
        if (!settled) {
            Set<NodeAddress> out = followers.shutOutForGood();
            if (between == null && !out.isEmpty()) {
                throw new SwitchoverReversal(run, done.from(), done.to(), out)
                        .take(() -> back(group, done.from(), followers));
            }
            remarks.add("After " + SETTLED.toSeconds() + " s some servers have not noticed yet: "
                    + String.join("; ", missing));
        }
    }

    /**
     * Makes the old primary the primary again. Meanwhile the nodes that cannot follow the new primary follow the old one, which receives
     * all its writes. So they are full replicas, and the sentinels see the first failover end.
     */
    private Switchover back(GroupState group, NodeAddress old, Followers followers) {
        NodeAddress leader = group.announced(old);
        Switchover[] done = {null};
        SwitchoverException[] refusal = {null};
        run.await(CALM, () -> {
            followers
                    .shutOut()
                    .forEach(node ->
                            run.dataNode(node).ask("REPLICAOF", leader.host(), Integer.toString(leader.port())));
            try {
                done[0] = new SentinelSwitchover(run, old).run(old);
                return true;
            } catch (SwitchoverException e) {
                refusal[0] = e;
                if (e.changed()) {
                    throw e;
                }
                return false;
            }
        });
        if (done[0] == null) {
            throw refusal[0];
        }
        return done[0];
    }

    private SentinelState ask(NodeAddress sentinel) {
        return SentinelState.ask(sentinel, run.sentinel(sentinel), name, run::reached);
    }

    private boolean names(NodeAddress sentinel, NodeAddress primary) {
        try {
            SentinelState state = ask(sentinel);
            return state.primary().equals(primary) && state.flags().equals(Set.of("master"));
        } catch (RedisException e) {
            return false;
        }
    }
}
