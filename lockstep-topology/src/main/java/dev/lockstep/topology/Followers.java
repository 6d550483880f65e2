package dev.lockstep.topology;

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

    /** Longer than a replica takes from being told to follow another primary to its link. */
    private static final long LONG_SECONDS = 5;

    /** Who does not follow it yet, for people; empty if all do. */
    List<String> missing() {
        ReplicationInfo leads = told(primary);
        List<String> missing = new ArrayList<>();
        for (NodeAddress node : nodes) {
            ReplicationInfo copy = told(node);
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

    /**
     * Who has tried to follow for a while, and in vain; one that is late, or receives a copy, is none of these. To be called when
     * they had time enough.
     */
    Set<NodeAddress> shutOut() {
        ReplicationInfo leads = told(primary);
        Set<NodeAddress> out = new TreeSet<>();
        for (NodeAddress node : nodes) {
            ReplicationInfo copy = told(node);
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

    /** As {@link #shutOut}, once that is clear: where all is slow, a node may have begun to try a moment ago. */
    Set<NodeAddress> shutOutForGood() {
        Set<NodeAddress> out = new TreeSet<>();
        run.await(Duration.ofSeconds(LONG_SECONDS + 1), () -> {
            out.addAll(shutOut());
            return !out.isEmpty() || missing().isEmpty();
        });
        return out;
    }

    private @Nullable ReplicationInfo told(NodeAddress node) {
        try {
            return run.replication(node);
        } catch (RedisException e) {
            return null;
        }
    }
}
