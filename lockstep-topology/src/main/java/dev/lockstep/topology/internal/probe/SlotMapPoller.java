package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import dev.lockstep.topology.internal.decide.PreferredHosts;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads one cluster node's slot map with {@code CLUSTER NODES}, and the hosts that clients should use with {@code CLUSTER SLOTS}.
 * Confined to the watcher's thread.
 */
final class SlotMapPoller {

    private static final Logger LOG = LoggerFactory.getLogger(SlotMapPoller.class);

    /**
     * What has to be read.
     *
     * <pre>
     * CURRENT            request                                -&gt; MAP_DUE
     * CURRENT, MAP_DUE   reply with the same node addresses     -&gt; CURRENT
     * any                other node addresses, new connection   -&gt; MAP_AND_HOSTS_DUE
     * MAP_AND_HOSTS_DUE  reply with hosts                       -&gt; CURRENT
     * </pre>
     */
    enum State {
        CURRENT,
        MAP_DUE,
        MAP_AND_HOSTS_DUE;

        State afterRequest() {
            return this == CURRENT ? MAP_DUE : this;
        }

        /** @param sameNodes whether the nodes have the addresses that they had when the hosts were read */
        State afterReply(boolean hasHosts, boolean sameNodes) {
            return hasHosts || (sameNodes && this != MAP_AND_HOSTS_DUE) ? CURRENT : MAP_AND_HOSTS_DUE;
        }
    }

    /** The text of {@code CLUSTER NODES} or its error. The hosts are null if they were not read, or the cluster has no slots yet. */
    record Reply(
            @Nullable String nodes,
            @Nullable Throwable error,
            @Nullable PreferredHosts hosts) {}

    private final NodeAddress address;
    private final ProbeContext context;

    private State state = State.MAP_AND_HOSTS_DUE;
    private @Nullable ClusterNodes slotMap;
    private long polledAtNanos;
    private PreferredHosts hosts = PreferredHosts.NONE;
    private Set<ClusterNodes.NodeLocation> locationsAtHostsRead = Set.of();

    SlotMapPoller(NodeAddress address, ProbeContext context) {
        this.address = address;
        this.context = context;
    }

    @Nullable
    ClusterNodes slotMap() {
        return slotMap;
    }

    /** When the poll that returned {@link #slotMap} was sent. */
    long polledAtNanos() {
        return polledAtNanos;
    }

    boolean isDue() {
        return state != State.CURRENT;
    }

    void request() {
        state = state.afterRequest();
    }

    void onConnected() {
        state = State.MAP_AND_HOSTS_DUE;
    }

    CompletableFuture<Reply> send(RedisAsyncCommands<String, String> commands) {
        CompletableFuture<Reply> nodes = AdminConnection.dispatchForText(commands, "CLUSTER", "NODES")
                .handle((text, error) -> new Reply(text, error, null));
        return state != State.MAP_AND_HOSTS_DUE
                ? nodes
                : nodes.thenCombine(
                        commands.clusterSlots().handle(this::parseHosts),
                        (reply, preferred) -> new Reply(reply.nodes(), reply.error(), preferred));
    }

    private @Nullable PreferredHosts parseHosts(@Nullable List<Object> slots, @Nullable Throwable error) {
        if (slots == null) {
            LOG.debug(
                    "CLUSTER SLOTS failed on {} ({}); connecting to the cluster nodes by IP address",
                    address,
                    error == null ? "no reply" : error.getMessage());
            return PreferredHosts.NONE;
        }
        PreferredHosts parsed = PreferredHosts.parse(slots);
        return parsed.isEmpty() ? null : parsed;
    }

    /** @throws IllegalArgumentException if the map is malformed */
    void onReply(Reply reply, long sentAtNanos) {
        if (reply.nodes() == null) {
            return;
        }
        ClusterNodes announced = ClusterNodes.parse(reply.nodes());
        Set<ClusterNodes.NodeLocation> locations = announced.locations();
        polledAtNanos = sentAtNanos;
        state = state.afterReply(reply.hosts() != null, locations.equals(locationsAtHostsRead));
        if (reply.hosts() != null) {
            hosts = context.interner().intern(reply.hosts());
            locationsAtHostsRead = context.interner().intern(locations);
        }
        ClusterNodes reachable = announced.withReachableAddresses(
                hosts, address, context.deployment().addressTranslation());
        // Most replies equal the last one. Interning shares equal entries between the maps of all nodes.
        if (!reachable.equals(slotMap)) {
            slotMap = new ClusterNodes(
                    reachable.nodes().stream().map(context.interner()::intern).toList());
        }
    }
}
