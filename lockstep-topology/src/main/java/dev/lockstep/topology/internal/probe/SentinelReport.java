package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The parsed result of one poll of a sentinel, with addresses translated to those that this process can reach.
 *
 * @param id the sentinel's ID; null if its release has no SENTINEL MYID
 * @param flags the primary's flags in SENTINEL MASTER
 * @param replicas the replicas that it knows
 * @param priorityZeroReplicas those that it would never promote
 * @param otherSentinels the addresses of the other sentinels, by ID
 * @param addresslessSentinelCount how many more it still counts, although a sentinel with a new ID has taken their address
 * @param downAfter its {@code down-after-milliseconds}; null if it reports none
 */
public record SentinelReport(
        @Nullable String id,
        NamedPrimary namedPrimary,
        String flags,
        List<NodeAddress> replicas,
        Set<NodeAddress> priorityZeroReplicas,
        Map<String, NodeAddress> otherSentinels,
        int addresslessSentinelCount,
        @Nullable Duration downAfter) {

    /** The ids of the sentinel itself, if it reports one, and of all others that it knows. */
    public Set<String> ids() {
        Set<String> ids = new HashSet<>(otherSentinels.keySet());
        if (id != null) {
            ids.add(id);
        }
        return ids;
    }

    /** The raw replies to SENTINEL MYID, MASTER, GET-MASTER-ADDR-BY-NAME, REPLICAS and SENTINELS. */
    record Replies(
            String id,
            Map<String, String> master,
            List<String> address,
            List<Map<String, String>> replicas,
            List<Map<String, String>> sentinels) {

        SentinelReport parse(UnaryOperator<NodeAddress> translation) {
            NodeAddress primary = address.size() == 2 ? parseAddress(address.get(0), address.get(1)) : null;
            if (primary == null) {
                throw new IllegalArgumentException(
                        "SENTINEL GET-MASTER-ADDR-BY-NAME answered " + address + "; expected a host and a port");
            }
            List<NodeAddress> replicaAddresses = new ArrayList<>();
            Set<NodeAddress> priorityZeroReplicas = new HashSet<>();
            for (Map<String, String> replica : replicas) {
                NodeAddress announced = parseAddress(replica.get("ip"), replica.get("port"));
                if (announced != null) {
                    replicaAddresses.add(translation.apply(announced));
                    if ("0".equals(replica.get("slave-priority"))) {
                        priorityZeroReplicas.add(translation.apply(announced));
                    }
                }
            }
            Map<String, NodeAddress> otherSentinels = new HashMap<>();
            int addresslessSentinelCount = 0;
            for (Map<String, String> sentinel : sentinels) {
                NodeAddress announced = parseAddress(sentinel.get("ip"), sentinel.get("port"));
                if (announced == null) {
                    addresslessSentinelCount++;
                } else {
                    String id = sentinel.getOrDefault("runid", "");
                    otherSentinels.put(
                            id.isEmpty() ? translation.apply(announced).toString() : id, translation.apply(announced));
                }
            }
            return new SentinelReport(
                    id.isEmpty() ? null : id,
                    new NamedPrimary(translation.apply(primary), parseEpoch(master.get("config-epoch"))),
                    master.getOrDefault("flags", ""),
                    replicaAddresses,
                    priorityZeroReplicas,
                    otherSentinels,
                    addresslessSentinelCount,
                    FailoverEstimates.parseMillis(master.get(FailoverEstimates.DOWN_AFTER)));
        }

        private static long parseEpoch(@Nullable String text) {
            try {
                return Long.parseLong(String.valueOf(text));
            } catch (NumberFormatException e) {
                throw new IllegalArgumentException(
                        "SENTINEL MASTER says config-epoch " + text + "; expected a number", e);
            }
        }

        /** Null for an entry without a usable address. */
        private static @Nullable NodeAddress parseAddress(@Nullable String host, @Nullable String port) {
            try {
                return host == null ? null : new NodeAddress(host, Integer.parseInt(String.valueOf(port)));
            } catch (IllegalArgumentException e) {
                return null;
            }
        }
    }
}
