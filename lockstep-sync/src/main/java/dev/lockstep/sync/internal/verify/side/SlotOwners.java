package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.NodeLine;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Which shard has which slots at one time, as each primary says of itself. The cached topology may be out of date. Immutable. */
public final class SlotOwners {

    /** @param epoch the primary's config epoch */
    private record Claim(BitSet owned, BitSet importing, long epoch) {}

    private static final Claim NO_CLAIM = new Claim(new BitSet(), new BitSet(), -1);

    private final Map<String, Claim> claims = new TreeMap<>();

    /** The slots that are being migrated, or whose owner was not among the primaries asked, or is disputed. */
    private final BitSet unstable = new BitSet(KeySlot.COUNT);

    private SlotOwners() {}

    /** For a deployment that is no cluster. */
    static SlotOwners ofUnsharded(List<String> shards) {
        SlotOwners owners = new SlotOwners();
        shards.forEach(shard -> owners.claims.put(shard, new Claim(SlotSets.all(), new BitSet(), 0)));
        return owners;
    }

    /** From each shard's reply to CLUSTER NODES. */
    static SlotOwners parse(Map<String, String> nodesByShard) {
        SlotOwners owners = new SlotOwners();
        BitSet claimed = new BitSet(); // by a primary for itself
        BitSet assigned = new BitSet(); // to any node, in the view of any primary
        nodesByShard.forEach((shard, nodes) -> {
            for (NodeLine line : NodeLine.parseAll(nodes)) {
                BitSet slots = line.slots();
                assigned.or(slots);
                if (line.isMyself()) {
                    BitSet importing = new BitSet();
                    line.importing().keySet().forEach(importing::set);
                    owners.claims.put(shard, new Claim(slots, importing, line.epoch()));
                    owners.unstable.or(importing);
                    line.migrating().keySet().forEach(owners.unstable::set);
                    slots.stream().filter(claimed::get).forEach(owners.unstable::set); // claimed twice
                    claimed.or(slots);
                }
            }
        });
        assigned.andNot(claimed);
        owners.unstable.or(assigned);
        return owners;
    }

    /** The shards that own or import any of these slots. */
    public List<String> shardsWith(BitSet slots) {
        return claims.entrySet().stream()
                .filter(shard -> shard.getValue().owned.intersects(slots)
                        || shard.getValue().importing.intersects(slots))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** The slots whose keys count for this shard. A slot that several claim counts only for the first by name. */
    public BitSet countedAt(String shard) {
        BitSet slots = (BitSet) claims.getOrDefault(shard, NO_CLAIM).owned.clone();
        claims.forEach((other, claim) -> {
            if (other.compareTo(shard) < 0) {
                slots.andNot(claim.owned);
            }
        });
        return slots;
    }

    /** The slots whose keys may have moved between the earlier time and this one. */
    public BitSet movedSince(SlotOwners earlier) {
        BitSet moved = (BitSet) unstable.clone();
        moved.or(earlier.unstable);
        claims.forEach((shard, claim) -> {
            Claim before = earlier.claims.getOrDefault(shard, NO_CLAIM);
            BitSet gained = (BitSet) claim.owned.clone();
            // A slot that has left and returned shows only in a new epoch.
            if (claim.epoch == before.epoch) {
                gained.andNot(before.owned);
            }
            moved.or(gained);
        });
        return moved;
    }
}
