package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Failures;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.MemberList;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.SentinelContacts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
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
 * @param runIds those of the data nodes that it has reached
 */
public record SentinelReport(
        @Nullable String id,
        NamedPrimary namedPrimary,
        String flags,
        List<NodeAddress> replicas,
        Set<NodeAddress> priorityZeroReplicas,
        Map<String, NodeAddress> otherSentinels,
        int addresslessSentinelCount,
        @Nullable Duration downAfter,
        Set<String> runIds,
        SentinelContacts contacts) {

    /**
     * The servers of this sentinel's group. A sentinel's ID alone proves nothing: some charts derive it from the pod's name, and a sentinel
     * keeps it in another group. So a peer's ID counts together with its address, and the reporter's together with its primary's.
     */
    public MemberList members(NodeAddress reporter) {
        Set<String> ids = new HashSet<>(runIds);
        otherSentinels.forEach((peerId, address) -> ids.add(MemberList.PEER_PREFIX + peerId + " " + address));
        if (id != null) {
            ids.add("self " + id + " " + namedPrimary.primary());
        } else if (ids.isEmpty()) {
            ids.add("anonymous " + reporter);
        }
        return new MemberList(reporter, ids, namedPrimary.primary(), replicas, stage());
    }

    private MemberList.Stage stage() {
        if (!otherSentinels.isEmpty()) {
            return MemberList.Stage.JOINED;
        }
        if (runIds.isEmpty()) {
            return MemberList.Stage.BLANK;
        }
        return replicas.isEmpty() && namedPrimary.epoch() == 0 ? MemberList.Stage.UNFORMED : MemberList.Stage.ALONE;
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
                throw new Failures.InvalidInput(Message.of("topology.reply.invalid-primary-address", address), null);
            }
            List<NodeAddress> replicaAddresses = new ArrayList<>();
            Set<NodeAddress> priorityZeroReplicas = new HashSet<>();
            Map<NodeAddress, Duration> replicaDownTimes = new HashMap<>();
            for (Map<String, String> replica : replicas) {
                NodeAddress announced = parseAddress(replica.get("ip"), replica.get("port"));
                if (announced != null) {
                    replicaAddresses.add(translation.apply(announced));
                    replicaDownTimes.put(translation.apply(announced), parseAge(replica.get("s-down-time")));
                    if ("0".equals(replica.get("slave-priority"))) {
                        priorityZeroReplicas.add(translation.apply(announced));
                    }
                }
            }
            Map<String, NodeAddress> otherSentinels = new HashMap<>();
            Map<String, SentinelContacts.Peer> peers = new HashMap<>();
            int addresslessSentinelCount = 0;
            for (Map<String, String> sentinel : sentinels) {
                NodeAddress announced = parseAddress(sentinel.get("ip"), sentinel.get("port"));
                if (announced == null) {
                    addresslessSentinelCount++;
                } else {
                    String runId = sentinel.getOrDefault("runid", "");
                    String id = runId.isEmpty() ? translation.apply(announced).toString() : runId;
                    otherSentinels.put(id, translation.apply(announced));
                    peers.put(
                            id,
                            new SentinelContacts.Peer(
                                    parseAge(sentinel.get("last-hello-message")),
                                    !"sentinel".equals(sentinel.get("flags"))));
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
                    FailoverEstimates.parseMillis(master.get(FailoverEstimates.DOWN_AFTER)),
                    Stream.concat(Stream.of(master), replicas.stream())
                            .map(node -> node.getOrDefault("runid", ""))
                            .filter(runId -> !runId.isEmpty())
                            .collect(Collectors.toSet()),
                    new SentinelContacts(peers, replicaDownTimes));
        }

        private static Duration parseAge(@Nullable String millis) {
            return Objects.requireNonNullElse(FailoverEstimates.parseMillis(millis), Duration.ZERO);
        }

        private static long parseEpoch(@Nullable String text) {
            return InfoText.number("SENTINEL MASTER", "config-epoch", String.valueOf(text));
        }

        /** Null for an entry without a usable address. */
        private static @Nullable NodeAddress parseAddress(@Nullable String host, @Nullable String port) {
            try {
                return host == null ? null : new NodeAddress(host, Integer.parseInt(String.valueOf(port)));
            } catch (IllegalArgumentException _) {
                return null;
            }
        }
    }
}
