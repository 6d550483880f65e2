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
 * What one sentinel knows of a primary and its replicas, as far as a switchover depends on it. Immutable.
 *
 * @param id its own id, or its address if it reports none
 * @param announced the primary that it names, at the address by which servers reach it
 * @param primary the same as this process reaches it
 * @param flags its opinion of the primary: only {@code master} if all is well
 * @param others how many other sentinels it knows
 * @param tilt whether it is in TILT mode, in which it takes no action
 * @param noQuorum why it could not get a failover agreed to now; null if it could
 */
record SentinelState(
        NodeAddress address,
        String id,
        NodeAddress announced,
        NodeAddress primary,
        Set<String> flags,
        int others,
        boolean tilt,
        @Nullable String noQuorum,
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
        boolean isWell() {
            return flags.equals(Set.of("slave"));
        }
    }

    SentinelState {
        flags = Set.copyOf(flags);
        replicas = List.copyOf(replicas);
    }

    static SentinelState ask(
            NodeAddress address, AdminConnection sentinel, String name, UnaryOperator<NodeAddress> translation) {
        Map<String, String> primary = sentinel.askForMap("SENTINEL", "MASTER", name);
        NodeAddress named = address(sentinel.askForList("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name));
        return new SentinelState(
                address,
                orElse(sentinel, address.toString(), "SENTINEL", "MYID"),
                named,
                translation.apply(named),
                flags(primary),
                Integer.parseInt(primary.getOrDefault("num-other-sentinels", "0")),
                "1".equals(new InfoText(orElse(sentinel, "", "INFO", "sentinel")).field("sentinel_tilt")),
                noQuorum(sentinel, name),
                replicas(sentinel, name, translation));
    }

    /** The primary that a sentinel names now, at the address by which servers reach it. */
    static CompletableFuture<NodeAddress> named(AdminConnection sentinel, String name) {
        return sentinel.sendForList("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name).thenApply(SentinelState::address);
    }

    private static NodeAddress address(List<String> words) {
        return new NodeAddress(words.get(0), Integer.parseInt(words.get(1)));
    }

    static List<Replica> replicas(AdminConnection sentinel, String name, UnaryOperator<NodeAddress> translation) {
        List<Replica> replicas = new ArrayList<>();
        for (Map<String, String> replica : sentinel.askForMaps("SENTINEL", "REPLICAS", name)) {
            NodeAddress announced = new NodeAddress(
                    replica.getOrDefault("ip", "?"), Integer.parseInt(replica.getOrDefault("port", "6379")));
            replicas.add(new Replica(
                    announced,
                    translation.apply(announced),
                    flags(replica),
                    Integer.parseInt(replica.getOrDefault("slave-priority", "100"))));
        }
        return replicas;
    }

    private static Set<String> flags(Map<String, String> entry) {
        return Set.of(entry.getOrDefault("flags", "").split(",", -1));
    }

    private static @Nullable String noQuorum(AdminConnection sentinel, String name) {
        try {
            sentinel.ask("SENTINEL", "CKQUORUM", name);
            return null;
        } catch (RedisCommandExecutionException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static String orElse(AdminConnection sentinel, String otherwise, String... words) {
        try {
            return sentinel.ask(words);
        } catch (RedisCommandExecutionException e) {
            return otherwise; // an old release, or a missing permission; the answer is optional
        }
    }
}
