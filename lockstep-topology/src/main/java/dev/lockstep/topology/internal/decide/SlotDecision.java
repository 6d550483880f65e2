package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which node owns which slot of a Redis Cluster, and which nodes are members: a pure function of the previous decision and the
 * replies of all nodes that answer.
 *
 * @param nodes every member by its id, as it is best known: by its own reply if it answers, at the address where others find it
 * @param informed whether more than half of the primaries with slots were heard; if not, no node is dropped
 */
public record SlotDecision(SlotMap slots, Map<String, ClusterNode> nodes, boolean informed) {
    /* A cluster has no place where its map is kept: every node has its own, and they differ while something happens. But
     * each claim to slots comes with an epoch, and epochs say which claim is the later one:
     *
     *  - a failover takes an epoch that a majority of the primaries grants once, higher than any before; TAKEOVER takes
     *    the next one without asking;
     *  - a slot that moves makes its new owner take a higher epoch too (SETSLOT NODE on the importing side);
     *  - so a map from before, of a node that was cut off or frozen, has the lower epochs and loses, however many nodes still report
     *    it, and a primary that comes back does not get its slots back.
     *
     * For each node the statement of the highest epoch counts. Among equals the node's own statement wins, because only that shows
     * which slots it gave away (giving a slot away does not change its epoch). After that the latest statement wins. Then each slot
     * goes to the claim of the highest epoch.
     *
     * A decision stays when the node that reported it falls silent and only older maps are left. A slot stays with its owner until a
     * claim of a higher epoch comes, until an informed view no longer knows the owner (FORGET), or until the owner itself reports, in
     * no lower epoch, that the slot has another owner or none (DELSLOTS needs no epoch). In that case the old owner's report about the
     * new owner counts too. The old owner is the first to know where the slot went, though not yet in which epoch, and all other nodes
     * may still name a much earlier owner.
     *
     * A node knows its role and its primary before any other node does, so for these its own statement counts first. A node whose
     * address now belongs to another cluster is ignored: a reply counts only if its sender was a member before, or is listed in a
     * reply that counts.
     *
     * The id identifies a node. Its address may change: a restarted container has another IP address, and may have the same name. But
     * the callers know a node by its address. So the node keeps the address at which it was found, whatever is announced later, until
     * that address takes no connection or another node answers there. Then the node gets its announced address or, if that takes no
     * connection either, the address at which it answers. */

    public static final SlotDecision NONE = new SlotDecision(SlotMap.NONE, Map.of(), false);

    private record Statement(ClusterNode node, long askedAt) {}

    private static final Comparator<Statement> BY_EPOCH = Comparator.comparingLong(
                    (Statement statement) -> statement.node().epoch())
            .thenComparing(statement -> statement.node().own())
            .thenComparingLong(Statement::askedAt);

    private static final Comparator<Statement> BY_NEARNESS = Comparator.comparing(
                    (Statement statement) -> statement.node().own())
            .thenComparingLong(statement -> statement.node().epoch())
            .thenComparingLong(Statement::askedAt);

    public SlotDecision {
        nodes = Map.copyOf(nodes);
    }

    /** @param disconnected addresses to which no connection can be made now */
    public static SlotDecision of(SlotDecision before, List<ClusterReply> heard, Set<NodeAddress> disconnected) {
        List<ClusterReply> withSlots =
                heard.stream().filter(SlotDecision::knowsSlots).toList();
        // Nodes without any slot are no cluster to be loyal to: a seed may have led to a node that has just been
        // replaced.
        boolean begins = before.slots.claims().isEmpty() && !withSlots.isEmpty();
        return begins ? next(NONE, withSlots, disconnected) : next(before, heard, disconnected);
    }

    private static boolean knowsSlots(ClusterReply reply) {
        return reply.map().nodes().stream().anyMatch(node -> !node.slots().isEmpty());
    }

    private static SlotDecision next(SlotDecision before, List<ClusterReply> heard, Set<NodeAddress> disconnected) {
        List<ClusterReply> replies = members(before, heard);
        Map<String, List<Statement>> statements = new LinkedHashMap<>();
        Set<String> listed = new HashSet<>();
        for (ClusterReply reply : replies) {
            for (ClusterNode node : reply.map().nodes()) {
                statements
                        .computeIfAbsent(node.id(), id -> new ArrayList<>())
                        .add(new Statement(node, reply.askedAt()));
                if (!node.own() || replies.size() == 1) {
                    listed.add(node.id());
                }
            }
        }
        Map<String, ClusterNode> claims = new HashMap<>();
        Map<String, ClusterNode> nearest = new HashMap<>();
        statements.forEach((id, aboutIt) -> {
            claims.put(id, best(aboutIt, BY_EPOCH));
            nearest.put(id, best(aboutIt, BY_NEARNESS));
        });
        boolean informed = informed(claims, nearest);
        SlotMap slots = slots(before.slots, claims, own(replies), informed);
        // A node that only lists itself was removed, unless it owns slots, or no other node answers.
        Set<String> members = new HashSet<>(listed);
        members.addAll(slots.byOwner().keySet());
        Places places = new Places(replies, disconnected);
        Map<String, ClusterNode> nodes = new HashMap<>();
        before.nodes.forEach((id, node) -> {
            if (!informed || members.contains(id)) {
                nodes.put(id, node.hearsay());
            }
        });
        nearest.forEach((id, node) -> {
            if (!informed || members.contains(id)) {
                nodes.put(id, places.locate(node, statements.getOrDefault(id, List.of()), before.nodes.get(id)));
            }
        });
        return new SlotDecision(slots, nodes, informed);
    }

    private static ClusterNode best(List<Statement> aboutIt, Comparator<Statement> order) {
        return aboutIt.stream().max(order).orElseThrow().node();
    }

    /** The replies of the nodes that belong to the cluster of the previous decision. */
    private static List<ClusterReply> members(SlotDecision before, List<ClusterReply> heard) {
        Set<String> known = new HashSet<>(before.slots.byOwner().keySet());
        if (heard.stream()
                .noneMatch(reply -> known.contains(reply.map().myself().id()))) {
            known.addAll(before.nodes.keySet());
        }
        if (heard.stream()
                .noneMatch(reply -> known.contains(reply.map().myself().id()))) {
            return heard;
        }
        List<ClusterReply> trusted = new ArrayList<>();
        List<ClusterReply> others = new ArrayList<>(heard);
        for (boolean grown = true; grown; ) {
            grown = false;
            for (ClusterReply reply : List.copyOf(others)) {
                if (known.contains(reply.map().myself().id())) {
                    others.remove(reply);
                    trusted.add(reply);
                    reply.map().nodes().forEach(node -> known.add(node.id()));
                    grown = true;
                }
            }
        }
        return trusted;
    }

    /** The reply of each node that answers; the latest one if a node is polled at two addresses. */
    private static Map<String, ClusterNodes> own(List<ClusterReply> replies) {
        Map<String, ClusterNodes> own = new HashMap<>();
        replies.stream()
                .sorted(Comparator.comparingLong(ClusterReply::askedAt))
                .forEach(reply -> own.put(reply.map().myself().id(), reply.map()));
        return own;
    }

    private static boolean informed(Map<String, ClusterNode> claims, Map<String, ClusterNode> nearest) {
        long owners = 0;
        long heard = 0;
        for (ClusterNode claim : claims.values()) {
            if (!claim.slots().isEmpty()) {
                owners++;
                ClusterNode near = nearest.get(claim.id());
                heard += near != null && near.own() ? 1 : 0;
            }
        }
        return 2 * heard > owners;
    }

    private static SlotMap slots(
            SlotMap before, Map<String, ClusterNode> claims, Map<String, ClusterNodes> ownMaps, boolean informed) {
        @Nullable String[] owners = new @Nullable String[KeySlot.COUNT];
        long[] epochs = new long[KeySlot.COUNT];
        for (ClusterNode claim : claims.values()) {
            for (SlotRange range : claim.slots()) {
                for (int slot = range.first(); slot <= range.last(); slot++) {
                    String owner = owners[slot];
                    // Two claims of one epoch collide. The node with the lower id resolves it with a new epoch.
                    if (owner == null
                            || claim.epoch() > epochs[slot]
                            || (claim.epoch() == epochs[slot] && claim.id().compareTo(owner) < 0)) {
                        owners[slot] = claim.id();
                        epochs[slot] = claim.epoch();
                    }
                }
            }
        }
        Map<String, @Nullable String[]> ownersByNode = new HashMap<>();
        for (SlotMap.Claim accepted : before.claims()) {
            ClusterNodes reply = ownMaps.get(accepted.owner());
            boolean isPast = reply != null && reply.myself().epoch() < accepted.epoch();
            @Nullable
            String[] own = reply == null || isPast
                    ? null
                    : ownersByNode.computeIfAbsent(accepted.owner(), id -> reply.owners());
            boolean gone = informed && !claims.containsKey(accepted.owner());
            for (int slot = accepted.range().first(); slot <= accepted.range().last(); slot++) {
                boolean newer = owners[slot] != null && epochs[slot] > accepted.epoch();
                if (!newer && !gone) {
                    owners[slot] = own == null ? accepted.owner() : own[slot];
                    epochs[slot] = accepted.epoch();
                }
            }
        }
        return SlotMap.of(owners, epochs);
    }

    /** The addresses at which nodes answer, and those that take no connection. */
    private static final class Places {
        private final Map<NodeAddress, String> answering = new HashMap<>();
        private final Set<NodeAddress> disconnected;

        Places(List<ClusterReply> replies, Set<NodeAddress> disconnected) {
            replies.forEach(
                    reply -> answering.put(reply.asked(), reply.map().myself().id()));
            this.disconnected = disconnected;
        }

        /** The node with the address at which it is reached. Other nodes' statements supply addresses that its own lacks. */
        ClusterNode locate(ClusterNode node, List<Statement> aboutIt, @Nullable ClusterNode before) {
            NodeAddress announced = node.address();
            NodeAddress alias = node.alias();
            for (Statement statement : aboutIt) {
                announced = announced == null ? statement.node().address() : announced;
                alias = alias == null ? statement.node().alias() : alias;
            }
            NodeAddress known = before == null ? null : before.address();
            if (known != null && isOpenTo(node, known)) {
                return node.at(known, known.equals(announced) ? alias : announced);
            }
            NodeAddress found = announced != null && isOpenTo(node, announced) ? announced : whereItAnswers(node);
            NodeAddress best = found != null ? found : announced != null ? announced : known;
            return node.at(best, best == null || best.equals(announced) ? alias : announced);
        }

        /** Whether the node may be there: it answers there, or no node has answered there yet. */
        private boolean isOpenTo(ClusterNode node, NodeAddress address) {
            String there = answering.get(address);
            return there == null ? !disconnected.contains(address) : there.equals(node.id());
        }

        private @Nullable NodeAddress whereItAnswers(ClusterNode node) {
            return answering.entrySet().stream()
                    .filter(entry -> entry.getValue().equals(node.id()))
                    .map(Map.Entry::getKey)
                    .min(Comparator.naturalOrder())
                    .orElse(null);
        }
    }
}
