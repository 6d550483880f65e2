package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import java.util.Map;
import java.util.TreeMap;

/** Computes the fewest {@code replica-priority} changes that make Sentinel promote a given replica. */
final class PriorityPlan {

    private PriorityPlan() {}

    /**
     * The priorities to set so that the target has the lowest one, which is the one that is preferred. No priority becomes 0, so a
     * failover finds all its candidates even if the old values are never restored.
     *
     * @param priorities the priorities of the replicas, the target's included; 0: never to be promoted
     */
    static Map<NodeAddress, Integer> changes(Map<NodeAddress, Integer> priorities, NodeAddress target) {
        Map<NodeAddress, Integer> changes = new TreeMap<>();
        int targetPriority = priorities.getOrDefault(target, 1);
        int lowestOther = priorities.entrySet().stream()
                .filter(entry -> !entry.getKey().equals(target))
                .mapToInt(Map.Entry::getValue)
                .filter(priority -> priority > 0)
                .min()
                .orElse(Integer.MAX_VALUE);
        if (targetPriority < lowestOther) {
            return changes;
        }
        if (lowestOther > 1) {
            changes.put(target, lowestOther - 1);
            return changes;
        }
        // Another replica has priority 1, the best possible. The target gets 1, and those replicas get 2.
        if (targetPriority > 1) {
            changes.put(target, 1);
        }
        priorities.forEach((replica, priority) -> {
            if (!replica.equals(target) && priority == 1) {
                changes.put(replica, 2);
            }
        });
        return changes;
    }
}
