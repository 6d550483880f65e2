package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.NodeLine;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import dev.lockstep.topology.internal.decide.ReplicaCheck;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The switchover of one shard of a Redis Cluster. Lockstep orders it at the replica, and the servers carry it out. */
final class ClusterSwitchover {
    /* CLUSTER FAILOVER, without FORCE or TAKEOVER: the replica has its primary hold writes back, waits until it has applied
     * everything, and has the other primaries vote for it. If it cannot, it gives up after 5 s, and the old primary goes on. The
     * replica takes over the slots that it believes its primary to own, so SlotCheck compares them first. */

    private static final Logger LOG = LoggerFactory.getLogger(ClusterSwitchover.class);
    /** A primary that answers late on a busy machine is not gone. */
    private static final Duration NOTICED = Duration.ofSeconds(3);

    private static final Duration GIVEN_UP = Duration.ofSeconds(7);
    private static final Duration SETTLED = Duration.ofSeconds(10);
    private static final Duration NEWS_OF_SLOTS = Duration.ofSeconds(10);

    private static final String MAYBE_LATER =
            "A replica that was only frozen may still take over by itself, without loss; see its log";
    private static final String VOTES =
            "The other primaries vote for replicas of one primary only once in twice the cluster-node-timeout."
                    + " If that was the reason, try again later. ";

    private final SwitchoverRun run;

    ClusterSwitchover(SwitchoverRun run) {
        this.run = run;
    }

    Switchover run(@Nullable NodeAddress wanted) {
        try {
            run.tell("Looking at the cluster ...");
            run.await(NOTICED, () -> run.watcher().current().shards().stream().allMatch(ClusterSwitchover::isLed));
            Topology topology = run.watcher().current();
            checkMajority(topology);
            Shard shard = shard(topology, wanted);
            Node primary = shard.primary();
            if (primary == null || !primary.reachable()) {
                throw SwitchoverErrors.refused("the primary of shard " + shard.name()
                        + " does not answer; that needs a failover, not a switchover");
            }
            NodeAddress target = wanted == null ? foremost(shard) : wanted;
            return handOver(shard.name(), primary.address(), target, others(shard, primary.address()), false);
        } catch (SwitchoverException e) {
            throw e;
        } catch (RedisException e) {
            throw new SwitchoverException(
                    false, "The switchover failed: " + e.getMessage() + ". All is as it was before");
        }
    }

    private static void checkMajority(Topology topology) {
        List<Shard> voters = topology.shards().stream()
                .filter(shard -> !shard.slots().isEmpty())
                .toList();
        long present = voters.stream().filter(ClusterSwitchover::isLed).count();
        if (present * 2 <= voters.size()) {
            throw SwitchoverErrors.refused("only " + present + " of " + voters.size()
                    + " primaries answer, and a majority has to vote; bring them back");
        }
    }

    private static boolean isLed(Shard shard) {
        return shard.primary() != null && shard.primary().reachable();
    }

    private static Shard shard(Topology topology, @Nullable NodeAddress wanted) {
        List<Shard> shards = topology.shards();
        if (wanted == null) {
            if (shards.size() == 1) {
                return shards.get(0);
            }
            throw SwitchoverErrors.refused("the cluster has " + shards.size()
                    + " shards; say which replica shall be primary: " + replicas(shards));
        }
        for (Shard shard : shards) {
            if (shard.primary() != null && shard.primary().address().equals(wanted)) {
                throw SwitchoverErrors.refused(wanted + " is the primary of its shard already");
            }
            if (shard.replicas().stream().anyMatch(replica -> replica.address().equals(wanted))) {
                return shard;
            }
        }
        throw SwitchoverErrors.refused(
                wanted + " is not a replica of the cluster; its replicas are " + replicas(shards));
    }

    private static String replicas(List<Shard> shards) {
        return shards.stream()
                .flatMap(shard -> shard.replicas().stream())
                .map(replica -> replica.address().toString())
                .collect(Collectors.joining(", "));
    }

    /** The answering replica with the highest offset. */
    private NodeAddress foremost(Shard shard) {
        Map<NodeAddress, Long> offsets = new HashMap<>();
        for (Node replica : shard.replicas()) {
            try {
                offsets.put(
                        replica.address(),
                        run.replication(replica.address()).position().offset());
            } catch (RedisException e) {
                LOG.info("{}", e.getMessage());
            }
        }
        return offsets.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElseThrow(() -> SwitchoverErrors.refused(
                        "shard " + shard.name() + " has no replica that answers; add one, or bring it back"));
    }

    /**
     * Has a replica take over.
     *
     * @param others the old primary and the replicas that are to follow the new one
     * @param back whether this switchover undoes another one
     */
    private Switchover handOver(
            String shard, NodeAddress old, NodeAddress target, Set<NodeAddress> others, boolean back) {
        ReplicationInfo leads = run.replication(old);
        ReplicationInfo copy = run.replication(target);
        String objection = ReplicaCheck.objection(old, leads, target, copy);
        if (leads.role() != Role.PRIMARY || objection != null) {
            throw SwitchoverErrors.refused(
                    objection != null ? "replica " + target + " " + objection : old + " says that it is a replica");
        }
        String hidden = new FollowTrial(run.connections()).check(old, List.of(target), others);
        if (hidden != null) {
            run.tell("Whether all nodes can log in at " + target + " will only be seen afterwards, since " + hidden);
        }
        if (!back) {
            new SuccessorCheck(run).check(old, List.of(target), others.size() - 1);
        }
        checkSlots(old, target);
        run.orStop();
        long orderedAt = run.now();
        order(old, target);
        run.tell("Replica " + target + " was told to take over from " + old + " ...");
        NodePoll poll = new NodePoll(run, List.of(target, old));
        boolean done = poll.await(
                GIVEN_UP, answers -> is(Role.PRIMARY, answers.get(target)) && is(Role.REPLICA, answers.get(old)));
        Duration gap = Duration.ofNanos(run.now() - orderedAt);
        ReplicationInfo promoted = poll.answers().get(target);
        if (!is(Role.PRIMARY, promoted) || promoted == null) {
            throw failed(old, target, poll.answers());
        }
        List<String> remarks = new ArrayList<>();
        if (!done) {
            remarks.add(old + " has not yet said that it is a replica");
        }
        run.tell(target + " is the primary; writes were paused for " + gap.toMillis() + " ms at most");
        Set<NodeAddress> rest = new TreeSet<>(others);
        rest.remove(target);
        Followers followers = new Followers(run, target, rest);
        List<String> missing = new ArrayList<>();
        boolean settled = run.await(SETTLED, () -> {
            missing.clear();
            missing.addAll(followers.missing());
            if (!run.believes(target)) {
                missing.add("the nodes of the cluster do not agree yet that it is the primary");
            }
            return missing.isEmpty();
        });
        if (!settled) {
            Set<NodeAddress> out = followers.shutOutForGood();
            if (!back && !out.isEmpty()) {
                throw new SwitchoverReversal(run, old, target, out)
                        .take(() -> handOver(shard, target, old, others, true));
            }
            remarks.add("After " + SETTLED.toSeconds() + " s some servers have not noticed yet: "
                    + String.join("; ", missing));
        }
        Position cut = new Position(leads.position().history(), promoted.parentCut());
        return new Switchover(shard, old, target, gap, cut, promoted.position().history(), remarks);
    }

    /** The old primary, and the replicas that have a link to it. */
    private static Set<NodeAddress> others(Shard shard, NodeAddress old) {
        Set<NodeAddress> others = new TreeSet<>(Set.of(old));
        for (Node replica : shard.replicas()) {
            if (replica.reachable() && replica.info() != null && replica.info().linkUp()) {
                others.add(replica.address());
            }
        }
        return others;
    }

    /** Waits until the replica knows which slots it is to take over. */
    private void checkSlots(NodeAddress old, NodeAddress target) {
        String[] objection = {null};
        boolean agree = run.await(NEWS_OF_SLOTS, () -> {
            String primary = run.dataNode(old).ask("CLUSTER", "NODES");
            if (!NodeLine.movingSlots(primary).isEmpty()) {
                throw SwitchoverErrors.refused("slots are being moved to or from " + old
                        + "; finish that first (redis-cli --cluster fix, if it was broken off)");
            }
            String replica = run.dataNode(target).ask("CLUSTER", "NODES");
            objection[0] = SlotCheck.objection(ClusterNodes.parse(primary), ClusterNodes.parse(replica));
            return objection[0] == null;
        });
        if (!agree) {
            throw SwitchoverErrors.refused("replica " + target + " " + objection[0] + ", within "
                    + NEWS_OF_SLOTS.toSeconds() + " s; is it cut off from other nodes?");
        }
    }

    private void order(NodeAddress old, NodeAddress target) {
        try {
            run.dataNode(target).ask("CLUSTER", "FAILOVER");
        } catch (RedisCommandExecutionException e) {
            throw e;
        } catch (RedisException e) {
            throw new SwitchoverException(
                    false,
                    "The switchover failed: " + e.getMessage() + ". " + old + " goes on as the primary. "
                            + MAYBE_LATER);
        }
    }

    private static boolean is(Role role, @Nullable ReplicationInfo info) {
        return info != null && info.role() == role;
    }

    private static SwitchoverException failed(
            NodeAddress old, NodeAddress target, Map<NodeAddress, ReplicationInfo> answers) {
        boolean goesOn = is(Role.PRIMARY, answers.get(old));
        String why = "The switchover failed: " + target + " has not become primary within " + GIVEN_UP.toSeconds()
                + " s after CLUSTER FAILOVER, though it had accepted it; ";
        return goesOn
                ? new SwitchoverException(
                        false, why + old + " goes on as the primary, and nothing was lost. " + VOTES + MAYBE_LATER)
                : new SwitchoverException(
                        true, why + "and " + old + " does not say that it is the primary; see both logs");
    }
}
