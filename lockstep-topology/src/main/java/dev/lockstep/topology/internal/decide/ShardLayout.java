package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Groups the nodes of a Redis Cluster into shards whose names stay the same across failovers. For example, a shard that is named after its
 * primary A keeps that name when A's replica takes over. Immutable.
 *
 * <p>Computed from the previous layout and a {@code SlotDecision}: the current nodes and slot owners, merged from all nodes' {@code CLUSTER
 * NODES} replies.
 */
public record ShardLayout(List<ShardEntry> shards) {
    /* A shard is a slot owner with its replicas. A primary without slots is a shard too, because it may get ASK redirections for slots that
     * are migrating to it. A shard keeps its identity while most of its slots stay among its members, as when a replica is promoted. The
     * old primary stays a member until it reports which node it replicates from.
     *
     * A replica belongs to the shard of the primary that it reports itself, so replica migration moves it. A returning old primary that has
     * lost all the slots it claims is not a shard of its own. It belongs to its former shard, or to the shard that has its slots. */

    public static final ShardLayout NONE = new ShardLayout(List.of());

    private static final int MIN_NAME_LENGTH = 8;
    private static final int MAX_REPLICA_CHAIN = 8;

    /**
     * One shard.
     *
     * @param name unique, and the same for the life of the shard: a prefix of its first owner's ID
     * @param ownerId the ID of the node that owns its slots, reachable or not
     * @param slots empty for a primary without slots
     * @param epoch the owner's configuration epoch
     * @param members the IDs of its nodes, the owner included
     */
    public record ShardEntry(String name, String ownerId, List<SlotRange> slots, long epoch, Set<String> members) {
        public ShardEntry {
            slots = List.copyOf(slots);
            members = Set.copyOf(members);
        }

        @Override
        public String toString() {
            return name + " owns " + SlotRange.abbreviate(slots) + " by " + ownerId + " in epoch " + epoch;
        }
    }

    public ShardLayout {
        shards = List.copyOf(shards);
    }

    public static ShardLayout of(ShardLayout previous, SlotDecision decision) {
        return new Builder(previous, decision).build();
    }

    @Override
    public String toString() {
        return "Roster " + shards;
    }

    /** Computes the next layout from the previous one. */
    private static final class Builder {

        private final ShardLayout previous;
        private final Map<String, ClusterNode> nodes;
        private final Map<String, List<SlotRange>> slotsByOwner;
        private final SlotMap map;
        private final Map<String, String> shardNameByOwner = new HashMap<>();
        private final Map<String, String> previousShardByNode = new HashMap<>();
        private final List<ShardEntry> shards = new ArrayList<>();

        Builder(ShardLayout previous, SlotDecision decision) {
            this.previous = previous;
            this.nodes = decision.nodes();
            this.map = decision.slots();
            this.slotsByOwner = map.byOwner();
            for (ShardEntry shard : previous.shards) {
                shard.members().forEach(id -> previousShardByNode.put(id, shard.name()));
            }
        }

        ShardLayout build() {
            // Existing shards keep their names, possibly under a new owner.
            Set<String> assignedOwners = new HashSet<>();
            previous.shards.forEach(shard -> assignedOwners.add(shard.ownerId()));
            for (ShardEntry shard : previous.shards) {
                String ownerId = currentOwnerOf(shard, assignedOwners);
                if (ownerId != null) {
                    assignedOwners.add(ownerId);
                    shardNameByOwner.put(ownerId, shard.name());
                }
            }
            // The remaining slot owners become new shards, as do primaries without slots. myself() means that the
            // entry comes from the node's own reply.
            slotsByOwner.keySet().stream().sorted().forEach(this::addShardIfNew);
            nodes.values().stream()
                    .filter(node ->
                            node.myself() && node.primary() && node.slots().isEmpty())
                    .map(ClusterNode::id)
                    .sorted()
                    .forEach(this::addShardIfNew);
            // Assign every node to its shard.
            Map<String, Set<String>> members = new HashMap<>();
            shardNameByOwner.forEach((ownerId, name) ->
                    members.computeIfAbsent(name, _ -> new HashSet<>()).add(ownerId));
            for (ClusterNode node : nodes.values()) {
                String name = shardNameOf(node, MAX_REPLICA_CHAIN);
                if (name != null) {
                    members.computeIfAbsent(name, _ -> new HashSet<>()).add(node.id());
                }
            }
            shardNameByOwner.forEach((ownerId, name) -> {
                ClusterNode node = nodes.get(ownerId);
                List<SlotRange> owned = slotsByOwner.getOrDefault(ownerId, List.of());
                long epoch = owned.isEmpty() && node != null ? node.epoch() : map.epoch(ownerId);
                shards.add(new ShardEntry(name, ownerId, owned, epoch, members.getOrDefault(name, Set.of())));
            });
            shards.sort(Comparator.comparing(ShardEntry::name));
            return new ShardLayout(shards);
        }

        /**
         * The ID of the member that now owns most of the shard's previous slots; null if the shard no longer exists.
         *
         * @param assignedOwners the nodes that already own a shard, and so cannot take this one over
         */
        private @Nullable String currentOwnerOf(ShardEntry shard, Set<String> assignedOwners) {
            String bestOwner = shard.ownerId();
            int maxOverlap = countCommonSlots(shard.slots(), slotsByOwner.getOrDefault(bestOwner, List.of()));
            for (String member : shard.members()) {
                int overlap = assignedOwners.contains(member)
                        ? 0
                        : countCommonSlots(shard.slots(), slotsByOwner.getOrDefault(member, List.of()));
                if (overlap > maxOverlap) {
                    bestOwner = member;
                    maxOverlap = overlap;
                }
            }
            if (maxOverlap > 0 || slotsByOwner.containsKey(bestOwner)) {
                return bestOwner;
            }
            // The shard has no slots. It survives if its owner is still a primary, or now replicates from another
            // member that is a primary.
            ClusterNode node = nodes.get(shard.ownerId());
            if (node == null) {
                return null;
            }
            if (node.primary()) {
                return bestOwner;
            }
            String primaryId = node.primaryId();
            ClusterNode itsPrimary = primaryId == null ? null : nodes.get(primaryId);
            return itsPrimary != null
                            && itsPrimary.primary()
                            && shard.members().contains(itsPrimary.id())
                            && !assignedOwners.contains(itsPrimary.id())
                    ? itsPrimary.id()
                    : null;
        }

        private void addShardIfNew(String ownerId) {
            if (!shardNameByOwner.containsKey(ownerId)) {
                int length = Math.min(MIN_NAME_LENGTH, ownerId.length());
                while (length < ownerId.length() && isNameTaken(ownerId.substring(0, length))) {
                    length++;
                }
                shardNameByOwner.put(ownerId, ownerId.substring(0, length));
            }
        }

        private boolean isNameTaken(String name) {
            return shardNameByOwner.containsValue(name)
                    || previous.shards.stream().anyMatch(shard -> shard.name.equals(name));
        }

        /**
         * The node's shard, which is the first that exists of: the shard that it owns, its primary's shard, its previous shard, and the
         * shard that now owns the first slot that it claims. Null if there is none.
         */
        private @Nullable String shardNameOf(ClusterNode node, int remainingHops) {
            String ownShard = shardNameByOwner.get(node.id());
            if (ownShard != null) {
                return ownShard;
            }
            if (!node.primary() && node.primaryId() != null && remainingHops > 0) {
                ClusterNode followed = nodes.get(node.primaryId());
                String name = followed == null ? null : shardNameOf(followed, remainingHops - 1);
                if (name != null) {
                    return name;
                }
            }
            String previousShard = previousShardByNode.get(node.id());
            if (previousShard != null && shardNameByOwner.containsValue(previousShard)) {
                return previousShard;
            }
            SlotMap.Claim currentClaim = node.slots().isEmpty()
                    ? null
                    : map.claim(node.slots().getFirst().first());
            return currentClaim == null ? null : shardNameByOwner.get(currentClaim.owner());
        }

        private static int countCommonSlots(List<SlotRange> some, List<SlotRange> others) {
            int count = 0;
            for (SlotRange one : some) {
                for (SlotRange other : others) {
                    count += Math.max(0, Math.min(one.last(), other.last()) - Math.max(one.first(), other.first()) + 1);
                }
            }
            return count;
        }
    }
}
