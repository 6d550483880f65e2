package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.decide.ReplicaCheck;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Checks after a switchover whether the other nodes of the shard follow the new primary.
 *
 * @param nodes the nodes that were connected in the shard before, without the new primary
 */
record Followers(SwitchoverRun run, NodeAddress primary, Collection<NodeAddress> nodes) {

    /** Longer than a replica takes from REPLICAOF until its link is up. */
    private static final long LONG_SECONDS = 5;

    /** One sentence for each node that does not follow the primary yet. */
    List<String> missing() {
        ReplicationInfo leads = replication(primary);
        List<String> missing = new ArrayList<>();
        for (NodeAddress node : nodes) {
            ReplicationInfo copy = replication(node);
            boolean follows = leads != null
                    && copy != null
                    && copy.role() == Role.REPLICA
                    && copy.linkUp()
                    && ReplicaCheck.isOf(primary, leads, node, copy);
            if (!follows) {
                missing.add(node + " does not follow it yet");
            }
        }
        return missing;
    }

    /** The nodes that have long tried to follow, in vain; not those that are late or receive a full copy. Call it after a wait. */
    Set<NodeAddress> shutOut() {
        ReplicationInfo leads = replication(primary);
        Set<NodeAddress> out = new TreeSet<>();
        for (NodeAddress node : nodes) {
            ReplicationInfo copy = replication(node);
            boolean tries = copy != null
                    && copy.role() == Role.REPLICA
                    && !copy.linkUp()
                    && !copy.syncInProgress()
                    && (copy.linkDownSeconds() < 0 || copy.linkDownSeconds() >= LONG_SECONDS)
                    && primary.equals(copy.primary());
            boolean attached = leads == null
                    || leads.replicas().stream().anyMatch(each -> each.address().equals(node));
            if (tries && !attached) {
                out.add(node);
            }
        }
        return out;
    }

    /** As {@link #shutOut}, but waits for a clear result: on a slow machine a node may only just have begun to try. */
    Set<NodeAddress> shutOutForGood() {
        Set<NodeAddress> out = new TreeSet<>();
        run.await(Duration.ofSeconds(LONG_SECONDS + 1), () -> {
            out.addAll(shutOut());
            return !out.isEmpty() || missing().isEmpty();
        });
        return out;
    }

    private @Nullable ReplicationInfo replication(NodeAddress node) {
        try {
            return run.replication(node);
        } catch (RedisException e) {
            return null;
        }
    }
}
