package dev.lockstep.client.internal.route;

import dev.lockstep.topology.Position;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;

/**
 * The names of a cluster's shards in a token: hashes of the slots that they own.
 *
 * @param changes the labels are valid while the table of owners has had this number of changes
 */
public record SlotLabels(int changes, Map<ShardRoute, String> texts) {

    private static final String PREFIX = "slots-";

    /** The label of a token's entry which says that the session has seen nothing of the shards without an entry. */
    public static final String OTHERS_UNSEEN = PREFIX + "f".repeat(16);

    static SlotLabels of(int changes, List<ShardRoute> shards, int slots, IntFunction<?> owners) {
        Map<ShardRoute, Long> sums = new HashMap<>();
        shards.forEach(shard -> sums.put(shard, 0L));
        for (int slot = 0; slot < slots; slot++) {
            Object entry = owners.apply(slot);
            if ((entry instanceof Crossing crossing ? crossing.owner : entry) instanceof ShardRoute owner) {
                sums.merge(owner, mixed(slot), Long::sum);
            }
        }
        Map<ShardRoute, String> texts = new HashMap<>();
        sums.forEach((shard, sum) -> texts.put(shard, PREFIX + HexFormat.of().toHexDigits(sum)));
        return new SlotLabels(changes, texts);
    }

    /** A label that matches no shard, for a position that does not suffice for any set of slots. */
    public static String unmatched(Position position) {
        return PREFIX + position.history().substring(position.history().length() - 16);
    }

    /** Whether the label is that of a cluster's shard. */
    public static boolean isOne(String label) {
        return label.startsWith(PREFIX);
    }

    /** A number that looks random, and is the same for the same slot in every process. */
    private static long mixed(int slot) {
        long mixed = (slot + 1) * 0x9E3779B97F4A7C15L;
        mixed = (mixed ^ (mixed >>> 30)) * 0xBF58476D1CE4E5B9L;
        mixed = (mixed ^ (mixed >>> 27)) * 0x94D049BB133111EBL;
        return mixed ^ (mixed >>> 31);
    }
}
