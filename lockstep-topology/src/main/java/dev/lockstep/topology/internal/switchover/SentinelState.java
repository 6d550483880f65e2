package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.RedisCommandExecutionException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * One sentinel's view of a primary and its replicas, read before a planned change of primary. Immutable.
 *
 * @param id its ID, or its address if it reports none
 * @param announced the primary's address as the sentinel reports it
 * @param primary that address, translated to the one that this process reaches
 * @param flags the primary's flags: only {@code master} if it is healthy
 * @param tilt whether it is in TILT mode, in which it takes no action
 * @param quorumError the error of SENTINEL CKQUORUM; null if a failover could be authorized
 */
record SentinelState(
        NodeAddress address,
        String id,
        NodeAddress announced,
        NodeAddress primary,
        Set<String> flags,
        int otherSentinelCount,
        boolean tilt,
        @Nullable String quorumError,
        List<Replica> replicas) {

    /**
     * One replica as the sentinel sees it.
     *
     * @param announced where servers reach it
     * @param address where this process reaches it
     * @param flags only {@code slave} if all is well
     * @param priority as the replica last reported it to the sentinel; 0: never to be promoted
     */
    record Replica(NodeAddress announced, NodeAddress address, Set<String> flags, int priority) {
        boolean isHealthy() {
            return flags.equals(Set.of("slave"));
        }
    }

    SentinelState {
        flags = Set.copyOf(flags);
        replicas = List.copyOf(replicas);
    }

    static SentinelState fetch(
            NodeAddress address, AdminConnection sentinel, String masterName, UnaryOperator<NodeAddress> translation) {
        Map<String, String> primary = sentinel.executeForMap("SENTINEL", "MASTER", masterName);
        NodeAddress announcedPrimary =
                parseAddress(sentinel.executeForList("SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName));
        return new SentinelState(
                address,
                executeOrDefault(sentinel, address.toString(), "SENTINEL", "MYID"),
                announcedPrimary,
                translation.apply(announcedPrimary),
                parseFlags(primary),
                Integer.parseInt(primary.getOrDefault("num-other-sentinels", "0")),
                "1".equals(new InfoText(executeOrDefault(sentinel, "", "INFO", "sentinel")).field("sentinel_tilt")),
                checkQuorum(sentinel, masterName),
                fetchReplicas(sentinel, masterName, translation));
    }

    /** The primary that a sentinel names now, at the address by which servers reach it. */
    static CompletableFuture<NodeAddress> fetchPrimaryAddress(AdminConnection sentinel, String masterName) {
        return sentinel.sendForList("SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName)
                .thenApply(SentinelState::parseAddress);
    }

    private static NodeAddress parseAddress(List<String> hostAndPort) {
        return new NodeAddress(hostAndPort.get(0), Integer.parseInt(hostAndPort.get(1)));
    }

    static List<Replica> fetchReplicas(
            AdminConnection sentinel, String masterName, UnaryOperator<NodeAddress> translation) {
        List<Replica> replicas = new ArrayList<>();
        for (Map<String, String> replica : sentinel.executeForMaps("SENTINEL", "REPLICAS", masterName)) {
            NodeAddress announced = new NodeAddress(
                    replica.getOrDefault("ip", "?"), Integer.parseInt(replica.getOrDefault("port", "6379")));
            replicas.add(new Replica(
                    announced,
                    translation.apply(announced),
                    parseFlags(replica),
                    Integer.parseInt(replica.getOrDefault("slave-priority", "100"))));
        }
        return replicas;
    }

    private static Set<String> parseFlags(Map<String, String> entry) {
        return Set.of(entry.getOrDefault("flags", "").split(",", -1));
    }

    private static @Nullable String checkQuorum(AdminConnection sentinel, String masterName) {
        try {
            sentinel.execute("SENTINEL", "CKQUORUM", masterName);
            return null;
        } catch (RedisCommandExecutionException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static String executeOrDefault(AdminConnection sentinel, String defaultValue, String... command) {
        try {
            return sentinel.execute(command);
        } catch (RedisCommandExecutionException _) {
            return defaultValue; // an old release, or a missing permission; the answer is optional
        }
    }
}
