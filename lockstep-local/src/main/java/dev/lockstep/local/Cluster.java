package dev.lockstep.local;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Forms a Redis Cluster from local test servers, and queries its state. A node's <em>view</em> is its parsed {@code CLUSTER NODES}. */
final class Cluster {
    static final int SLOTS = 16_384;

    private static final Duration PROBE_TIMEOUT = Duration.ofMillis(500);

    private final List<LocalServer> nodes;
    private final Map<LocalServer, String> ids = new ConcurrentHashMap<>();

    /** @param nodes all nodes that were not removed, dead or alive; the list changes */
    Cluster(List<LocalServer> nodes) {
        this.nodes = nodes;
    }

    /** The node's cluster id, which never changes. */
    String id(LocalServer node) {
        return ids.computeIfAbsent(node, n -> String.valueOf(n.command("CLUSTER", "MYID")));
    }

    /** Forms one cluster of all nodes, in which these primaries share the slots evenly, as with redis-cli. */
    void form(List<LocalServer> primaries, Deadline deadline) {
        double slotsPerPrimary = (double) SLOTS / primaries.size();
        int first = 0;
        for (int i = 0; i < primaries.size(); i++) {
            int last = i == primaries.size() - 1 ? SLOTS - 1 : (int) Math.round((i + 1) * slotsPerPrimary - 1);
            List<String> addSlotsCommand = new ArrayList<>(List.of("CLUSTER", "ADDSLOTS"));
            IntStream.rangeClosed(first, last).forEach(slot -> addSlotsCommand.add("" + slot));
            primaries.get(i).command(addSlotsCommand.toArray(String[]::new));
            // Start with different epochs, or the nodes would first have to resolve their collisions.
            primaries.get(i).command("CLUSTER", "SET-CONFIG-EPOCH", "" + (i + 1));
            first = last + 1;
        }
        for (LocalServer node : nodes.subList(1, nodes.size())) {
            meet(node, nodes.getFirst());
        }
        for (LocalServer node : nodes) {
            await(deadline, node + " to discover all other nodes", node, () -> seesAllNodesHealthy(view(node)));
        }
    }

    private boolean seesAllNodesHealthy(List<ClusterNode> view) {
        return view.size() == nodes.size() && view.stream().allMatch(ClusterNode::isHealthy);
    }

    private static void meet(LocalServer node, LocalServer other) {
        Ports ports = other.spec().ports();
        node.command("CLUSTER", "MEET", other.host(), "" + ports.announced(), "" + ports.announcedBus());
    }

    /** Lets a new node join, still without slots. Returns when it and all others that answer know each other. */
    void join(LocalServer node, Deadline deadline) {
        List<LocalServer> others =
                views().keySet().stream().filter(n -> !n.equals(node)).toList();
        others.forEach(other -> meet(node, other));
        for (LocalServer other : others) {
            await(
                    deadline,
                    other + " and " + node + " to discover each other",
                    node,
                    () -> viewContains(other, n -> isHealthyEntryOf(n, node))
                            && viewContains(node, n -> isHealthyEntryOf(n, other)));
        }
    }

    /**
     * Waits until the node reports the cluster as up, which a new primary does about 2 s after its start. Stops waiting if no other node
     * reports it as up either.
     */
    void awaitServing(LocalServer node, Deadline deadline) {
        List<LocalServer> others =
                nodes.stream().filter(n -> !n.equals(node) && n.isAlive()).toList();
        await(
                deadline,
                node + " to report cluster_state:ok",
                node,
                () -> isServing(node) || others.stream().noneMatch(Cluster::isServing));
    }

    /** Whether this node reports that the cluster is up. */
    static boolean isServing(LocalServer node) {
        return "ok".equals(info(node).get("cluster_state"));
    }

    private boolean isHealthyEntryOf(ClusterNode entry, LocalServer node) {
        return entry.id().equals(id(node)) && entry.isHealthy();
    }

    /** Makes a node that has joined a replica. Returns when all nodes that answer see that. */
    void replicate(LocalServer replica, LocalServer primary, Deadline deadline) {
        replica.command("CLUSTER", "REPLICATE", id(primary));
        for (LocalServer node : views().keySet()) {
            await(
                    deadline,
                    node + " to list " + replica + " as a replica of " + primary,
                    node,
                    () -> viewContains(node, n -> n.id().equals(id(replica)) && n.follows(id(primary))));
        }
    }

    /** Waits until every node reports all nodes as healthy, and all slots as served. */
    void awaitHealthy(Deadline deadline) {
        for (LocalServer node : nodes) {
            await(
                    deadline,
                    node + " to report all slots and nodes as healthy",
                    node,
                    () -> isServing(node)
                            && ("" + SLOTS).equals(info(node).get("cluster_slots_ok"))
                            && seesAllNodesHealthy(view(node)));
        }
    }

    /** Makes every running node forget a node that was killed and removed from the deployment. */
    void forget(LocalServer removed, Deadline deadline) {
        String id = id(removed);
        for (LocalServer node : nodes) {
            if (node.isAlive()) {
                await(deadline, node + " to forget " + removed, node, () -> tryForget(node, id));
            }
        }
    }

    /** Returns true once the node no longer knows the ID, or is dead; false if the caller should try again. */
    private boolean tryForget(LocalServer node, String id) {
        List<ClusterNode> view = view(node);
        if (view.stream().noneMatch(n -> n.id().equals(id))) {
            // An empty view means that the node did not answer.
            return !view.isEmpty() || !node.isAlive();
        }
        try {
            node.command(PROBE_TIMEOUT, "CLUSTER", "FORGET", id);
            return true;
        } catch (LocalRedisException _) {
            return false; // the node is frozen, or another node has informed it meanwhile: check again
        }
    }

    /** The id of this node's primary, as any answering node sees it; null if the node is a primary or unknown. */
    @Nullable
    String primaryIdOf(LocalServer node) {
        return views().values().stream()
                .flatMap(List::stream)
                .filter(n -> n.id().equals(id(node))
                        && !n.isPrimary()
                        && !n.primaryId().equals("-"))
                .map(ClusterNode::primaryId)
                .findFirst()
                .orElse(null);
    }

    /** Whether any answering node sees that this node owns slots or has a replica. */
    boolean hasSlotsOrReplicas(LocalServer node) {
        String id = id(node);
        return views().values().stream()
                .flatMap(List::stream)
                .anyMatch(n -> n.follows(id) || (n.id().equals(id) && !n.slots().isEmpty()));
    }

    /** The living nodes that own slots, ordered by their lowest slot. */
    List<LocalServer> primaries() {
        return owners(views()).values().stream()
                .distinct()
                .filter(LocalServer::isAlive)
                .toList();
    }

    /**
     * Returns the owner of each slot, dead or alive. Among competing claims, the highest config epoch wins.
     *
     * <p>A responding node's slots are taken only from its own view, because other nodes may list its former slots with its new epoch. An
     * unresponsive node's slots are taken from the other nodes' views.
     */
    SortedMap<Integer, LocalServer> owners(Map<LocalServer, List<ClusterNode>> views) {
        SortedMap<Integer, LocalServer> owners = new TreeMap<>();
        long[] epochs = new long[SLOTS];
        for (List<ClusterNode> view : views.values()) {
            for (ClusterNode entry : view) {
                LocalServer node = byPort(entry.port());
                if (node != null && (entry.isMyself() || !views.containsKey(node))) {
                    BitSet slots = entry.slots();
                    for (int slot = slots.nextSetBit(0); slot >= 0; slot = slots.nextSetBit(slot + 1)) {
                        if (!owners.containsKey(slot) || entry.epoch() > epochs[slot]) {
                            owners.put(slot, node);
                            epochs[slot] = entry.epoch();
                        }
                    }
                }
            }
        }
        return owners;
    }

    /** The slots that every answering node assigns to this owner, and that no node is still moving. */
    BitSet stableSlotsOf(LocalServer owner) {
        BitSet stable = new BitSet(SLOTS);
        stable.set(0, SLOTS);
        Map<LocalServer, List<ClusterNode>> views = views();
        for (List<ClusterNode> view : views.values()) {
            BitSet owned = new BitSet(SLOTS);
            for (ClusterNode node : view) {
                if (node.id().equals(id(owner))) {
                    owned.or(node.slots());
                }
                stable.andNot(node.moving());
            }
            stable.and(owned);
        }
        return views.isEmpty() ? new BitSet() : stable;
    }

    /** Whether every responding node except {@code excluded} assigns the slot to this owner. */
    boolean isOwnerPropagated(int slot, LocalServer owner, LocalServer excluded) {
        Map<LocalServer, List<ClusterNode>> views = views();
        views.remove(excluded);
        return views.values().stream()
                .allMatch(view -> view.stream()
                        .anyMatch(entry ->
                                entry.id().equals(id(owner)) && entry.slots().get(slot)));
    }

    /** What this node reports about itself; empty if it did not answer. */
    static Optional<ClusterNode> ownEntry(LocalServer node, Map<LocalServer, List<ClusterNode>> views) {
        return views.getOrDefault(node, List.of()).stream()
                .filter(ClusterNode::isMyself)
                .findFirst();
    }

    private @Nullable LocalServer byPort(int port) {
        return nodes.stream().filter(n -> n.port() == port).findFirst().orElse(null);
    }

    /** The view of every node that answers promptly. */
    Map<LocalServer, List<ClusterNode>> views() {
        Map<LocalServer, List<ClusterNode>> views = new LinkedHashMap<>();
        for (LocalServer node : nodes) {
            List<ClusterNode> view = node.isAlive() ? view(node) : List.of();
            if (!view.isEmpty()) {
                views.put(node, view);
            }
        }
        return views;
    }

    private static boolean viewContains(LocalServer node, Predicate<ClusterNode> predicate) {
        return view(node).stream().anyMatch(predicate);
    }

    /** This node's view; empty if it does not answer promptly. */
    private static List<ClusterNode> view(LocalServer node) {
        try {
            return ClusterNode.parseAll(String.valueOf(node.command(PROBE_TIMEOUT, "CLUSTER", "NODES")));
        } catch (LocalRedisException _) {
            return List.of();
        }
    }

    private static Map<String, String> info(LocalServer node) {
        try {
            return LocalServer.parseFields(String.valueOf(node.command(PROBE_TIMEOUT, "CLUSTER", "INFO")));
        } catch (LocalRedisException _) {
            return Map.of();
        }
    }

    private static void await(Deadline deadline, String awaited, LocalServer node, BooleanSupplier done) {
        if (!deadline.await(done)) {
            throw new LocalRedisException("Timed out after " + deadline + " waiting for " + awaited
                    + ". CLUSTER NODES on " + node + ":\n" + view(node) + "\nLast lines of its log:\n"
                    + node.logTail(20));
        }
    }
}
