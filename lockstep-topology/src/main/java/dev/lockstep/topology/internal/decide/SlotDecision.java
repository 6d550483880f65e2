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
 * Merges the {@code CLUSTER NODES} replies of all reachable nodes into one view of a Redis Cluster's slot owners and members. A pure
 * function of the previous decision and the replies.
 *
 * <p>A node's reply is its <em>slot map</em>, with one <em>entry</em> (line) per known node; {@code myself()} marks the sender's own entry.
 * A <em>claim</em> says that a node owns certain slots in a configuration epoch. For example, if the old primary A still claims slot 1 in
 * epoch 3, and its promoted replica B claims it in epoch 4, B is the owner.
 *
 * @param slots the winning claims: the owner and epoch of each slot range
 * @param nodes every member by ID, from its own reply if there is one, with the address at which it is reached
 * @param majorityReplied whether more than half of the primaries with slots replied; if not, no node is dropped
 */
public record SlotDecision(SlotMap slots, Map<String, ClusterNode> nodes, boolean majorityReplied) {
    /* Every node has its own slot map, and the maps differ during changes. Configuration epochs order the claims to a slot:
     * - A failover takes a new highest epoch, granted by a majority of the primaries (TAKEOVER takes it without a vote).
     * - A slot migration gives the new owner a higher epoch too (SETSLOT NODE on the importing side).
     * - So the map of a partitioned or frozen node loses, however many nodes report it, and a returning primary does not get its slots
     * back.
     *
     * Claims: for each node, the entry with the highest epoch counts. On a tie its own entry wins, because only that shows which slots it
     * gave away (which does not change its epoch); then the latest. Each slot goes to the claim with the highest epoch.
     *
     * Stability: a decision stays when its source becomes unreachable and only older maps remain. A slot keeps its owner until a claim with
     * a higher epoch appears, until a majority has replied and no reply lists the owner (FORGET), or until the owner itself reports, in no
     * lower epoch, that the slot has another owner or none (DELSLOTS needs no epoch). The old owner's report of the new owner then counts
     * too: it is the first to know where the slot went, though not in which epoch, while other nodes may still name a much earlier owner.
     *
     * Members: a node's own entry decides its role and its primary. A reply counts only if its sender was a member before, or is listed in
     * a reply that counts, since a removed node keeps its old map. DeploymentSelector has left out the replies of other clusters.
     *
     * Addresses: a node's address may change, as when a container restarts, but callers know nodes by address. So a node keeps its address,
     * whatever is announced later, until that accepts no connection or another node replies there. It then gets its announced address or,
     * if that fails too, the address at which it replies. */

    public static final SlotDecision NONE = new SlotDecision(SlotMap.NONE, Map.of(), false);

    /** One line of one reply. */
    private record NodeEntry(ClusterNode node, long polledAtNanos) {}

    private static final Comparator<NodeEntry> BY_EPOCH = Comparator.comparingLong(
                    (NodeEntry entry) -> entry.node().epoch())
            .thenComparing(entry -> entry.node().myself())
            .thenComparingLong(NodeEntry::polledAtNanos);

    private static final Comparator<NodeEntry> BY_SELF_REPORT = Comparator.comparing(
                    (NodeEntry entry) -> entry.node().myself())
            .thenComparingLong(entry -> entry.node().epoch())
            .thenComparingLong(NodeEntry::polledAtNanos);

    public SlotDecision {
        nodes = Map.copyOf(nodes);
    }

    /** @param disconnected addresses at which no node of this cluster can be reached now */
    public static SlotDecision of(SlotDecision previous, List<ClusterReply> allReplies, Set<NodeAddress> disconnected) {
        List<ClusterReply> withSlots =
                allReplies.stream().filter(SlotDecision::knowsSlots).toList();
        // Start over if the previous members had no slots: the configured address may have led to a node that has just
        // been replaced.
        boolean firstWithSlots = previous.slots.claims().isEmpty() && !withSlots.isEmpty();
        return firstWithSlots ? merge(NONE, withSlots, disconnected) : merge(previous, allReplies, disconnected);
    }

    static boolean knowsSlots(ClusterReply reply) {
        return reply.slotMap().nodes().stream().anyMatch(node -> !node.slots().isEmpty());
    }

    private static SlotDecision merge(
            SlotDecision previous, List<ClusterReply> allReplies, Set<NodeAddress> disconnected) {
        List<ClusterReply> replies = repliesOfMembers(previous, allReplies);
        Map<String, List<NodeEntry>> entriesByNodeId = new LinkedHashMap<>();
        Set<String> listed = new HashSet<>();
        for (ClusterReply reply : replies) {
            for (ClusterNode node : reply.slotMap().nodes()) {
                entriesByNodeId
                        .computeIfAbsent(node.id(), _ -> new ArrayList<>())
                        .add(new NodeEntry(node, reply.polledAtNanos()));
                if (!node.myself() || replies.size() == 1) {
                    listed.add(node.id());
                }
            }
        }
        // Choose two entries per node: the entry with the highest epoch for its slots, and preferably its own entry
        // for its role.
        Map<String, ClusterNode> claims = new HashMap<>();
        Map<String, ClusterNode> preferredEntries = new HashMap<>();
        entriesByNodeId.forEach((id, entries) -> {
            claims.put(id, best(entries, BY_EPOCH));
            preferredEntries.put(id, best(entries, BY_SELF_REPORT));
        });
        boolean majorityReplied = hasMajorityReplied(claims, preferredEntries);
        SlotMap slots = assignSlots(previous.slots, claims, mapsByReporterId(replies), majorityReplied);
        // A node that no other node lists has been removed from the cluster, unless it owns slots or is the only node
        // that replied.
        Set<String> members = new HashSet<>(listed);
        members.addAll(slots.byOwner().keySet());
        AddressChooser addressChooser = new AddressChooser(replies, disconnected);
        Map<String, ClusterNode> nodes = new HashMap<>();
        previous.nodes.forEach((id, node) -> {
            if (!majorityReplied || members.contains(id)) {
                nodes.put(id, node.withoutMyselfFlag());
            }
        });
        preferredEntries.forEach((id, node) -> {
            if (!majorityReplied || members.contains(id)) {
                nodes.put(
                        id,
                        addressChooser.locate(
                                node, entriesByNodeId.getOrDefault(id, List.of()), previous.nodes.get(id)));
            }
        });
        return new SlotDecision(slots, nodes, majorityReplied);
    }

    private static ClusterNode best(List<NodeEntry> entries, Comparator<NodeEntry> order) {
        return entries.stream().max(order).orElseThrow().node();
    }

    /** The replies of the nodes that belong to the cluster of the previous decision. */
    private static List<ClusterReply> repliesOfMembers(SlotDecision previous, List<ClusterReply> allReplies) {
        // Start from the previous slot owners or, if none of them replied, from all previous members. If none of those
        // replied either, accept every reply.
        Set<String> memberIds = new HashSet<>(previous.slots.byOwner().keySet());
        if (allReplies.stream()
                .noneMatch(reply -> memberIds.contains(reply.slotMap().myself().id()))) {
            memberIds.addAll(previous.nodes.keySet());
        }
        if (allReplies.stream()
                .noneMatch(reply -> memberIds.contains(reply.slotMap().myself().id()))) {
            return allReplies;
        }
        // Transitive closure: trusting a reply makes every node that it lists a member.
        List<ClusterReply> trusted = new ArrayList<>();
        List<ClusterReply> others = new ArrayList<>(allReplies);
        for (boolean grown = true; grown; ) {
            grown = false;
            for (ClusterReply reply : List.copyOf(others)) {
                if (memberIds.contains(reply.slotMap().myself().id())) {
                    others.remove(reply);
                    trusted.add(reply);
                    reply.slotMap().nodes().forEach(node -> memberIds.add(node.id()));
                    grown = true;
                }
            }
        }
        return trusted;
    }

    /** The reply of each node that answers; the latest one if a node is polled at two addresses. */
    private static Map<String, ClusterNodes> mapsByReporterId(List<ClusterReply> replies) {
        Map<String, ClusterNodes> maps = new HashMap<>();
        replies.stream()
                .sorted(Comparator.comparingLong(ClusterReply::polledAtNanos))
                .forEach(reply -> maps.put(reply.slotMap().myself().id(), reply.slotMap()));
        return maps;
    }

    private static boolean hasMajorityReplied(
            Map<String, ClusterNode> claims, Map<String, ClusterNode> preferredEntries) {
        long owners = 0;
        long repliedOwners = 0;
        for (ClusterNode claim : claims.values()) {
            if (!claim.slots().isEmpty()) {
                owners++;
                ClusterNode preferred = preferredEntries.get(claim.id());
                repliedOwners += preferred != null && preferred.myself() ? 1 : 0;
            }
        }
        return 2 * repliedOwners > owners;
    }

    private static SlotMap assignSlots(
            SlotMap previous,
            Map<String, ClusterNode> claims,
            Map<String, ClusterNodes> mapsByReporterId,
            boolean majorityReplied) {
        @Nullable String[] owners = new @Nullable String[KeySlot.COUNT];
        long[] epochs = new long[KeySlot.COUNT];
        // First, give each slot to the claim with the highest epoch.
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
        // Then revisit the slots that had an owner before. The result above stands if its epoch is higher, or if the
        // cluster has forgotten the previous owner. Otherwise the previous owner's own reply says who has the slot. If
        // that reply is missing or outdated, the previous owner keeps the slot.
        Map<String, @Nullable String[]> ownersByNode = new HashMap<>();
        for (SlotMap.Claim accepted : previous.claims()) {
            ClusterNodes reply = mapsByReporterId.get(accepted.owner());
            boolean isOutdated = reply != null && reply.myself().epoch() < accepted.epoch();
            @Nullable
            String[] ownerView = reply == null || isOutdated
                    ? null
                    : ownersByNode.computeIfAbsent(accepted.owner(), _ -> reply.ownerIdsBySlot());
            boolean ownerForgotten = majorityReplied && !claims.containsKey(accepted.owner());
            for (int slot = accepted.range().first(); slot <= accepted.range().last(); slot++) {
                boolean newer = owners[slot] != null && epochs[slot] > accepted.epoch();
                if (!newer && !ownerForgotten) {
                    owners[slot] = ownerView == null ? accepted.owner() : ownerView[slot];
                    epochs[slot] = accepted.epoch();
                }
            }
        }
        return SlotMap.of(owners, epochs);
    }

    /** Chooses each node's address, from the addresses at which nodes reply and those that accept no connection. */
    private static final class AddressChooser {
        private final Map<NodeAddress, String> nodeIdByAddress = new HashMap<>();
        private final Set<NodeAddress> disconnected;

        AddressChooser(List<ClusterReply> replies, Set<NodeAddress> disconnected) {
            replies.forEach(reply -> nodeIdByAddress.put(
                    reply.polledAddress(), reply.slotMap().myself().id()));
            this.disconnected = disconnected;
        }

        /** The node with the address at which it is reached. Other nodes' entries supply addresses that its own lacks. */
        ClusterNode locate(ClusterNode node, List<NodeEntry> entries, @Nullable ClusterNode previous) {
            NodeAddress announced = node.address();
            NodeAddress alias = node.alias();
            for (NodeEntry entry : entries) {
                announced = announced == null ? entry.node().address() : announced;
                alias = alias == null ? entry.node().alias() : alias;
            }
            // In order of preference: the previous address if usable, the announced address if usable, an address at
            // which the node replies, and then the announced or previous address regardless.
            NodeAddress previousAddress = previous == null ? null : previous.address();
            if (previousAddress != null && mayBeAt(node, previousAddress)) {
                return node.withAddresses(previousAddress, previousAddress.equals(announced) ? alias : announced);
            }
            NodeAddress usable = announced != null && mayBeAt(node, announced) ? announced : replyingAddressOf(node);
            NodeAddress best = usable != null ? usable : announced != null ? announced : previousAddress;
            return node.withAddresses(best, best == null || best.equals(announced) ? alias : announced);
        }

        /** Whether the node replies at the address, or no node does and the address is not known to be disconnected. */
        private boolean mayBeAt(ClusterNode node, NodeAddress address) {
            String idAtAddress = nodeIdByAddress.get(address);
            return idAtAddress == null ? !disconnected.contains(address) : idAtAddress.equals(node.id());
        }

        private @Nullable NodeAddress replyingAddressOf(ClusterNode node) {
            return nodeIdByAddress.entrySet().stream()
                    .filter(entry -> entry.getValue().equals(node.id()))
                    .map(Map.Entry::getKey)
                    .min(Comparator.naturalOrder())
                    .orElse(null);
        }
    }
}
