package dev.lockstep.sync.internal.server;

import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The slots as one primary of a Redis Cluster sees them. Must not be changed.
 *
 * @param id the primary's node id; empty if the node is a replica
 * @param owned the slots that it serves
 * @param leaving its migrating slots, each with the id of the destination
 * @param arriving its importing slots, each with the id of the origin
 * @param others the slots of the other nodes by their ids, as far as this one knows
 */
public record SlotView(
        String id,
        BitSet owned,
        Map<Integer, String> leaving,
        Map<Integer, String> arriving,
        Map<String, BitSet> others) {

    private static final int FIRST_SLOT = 8;

    /**
     * Reads the text of {@code CLUSTER NODES}.
     *
     * @throws IllegalArgumentException if it is something else, with what was seen
     */
    public static SlotView parse(String nodes) {
        String id = "";
        BitSet owned = new BitSet();
        Map<Integer, String> leaving = new HashMap<>();
        Map<Integer, String> arriving = new HashMap<>();
        Map<String, BitSet> others = new HashMap<>();
        for (String line : nodes.lines().toList()) {
            List<String> words = List.of(line.strip().split(" +", -1));
            if (words.size() < FIRST_SLOT) {
                throw new IllegalArgumentException("CLUSTER NODES has a line of " + words.size() + " words");
            }
            List<String> flags = List.of(words.get(2).split(",", -1));
            boolean own = flags.contains("myself");
            if (own && flags.contains("master")) {
                id = words.get(0);
            }
            BitSet its = own ? owned : new BitSet();
            for (String word : words.subList(FIRST_SLOT, words.size())) {
                read(word, its, leaving, arriving);
            }
            if (!own) {
                others.put(words.get(0), its);
            }
        }
        return new SlotView(id, owned, leaving, arriving, others);
    }

    /** {@code 7}, {@code 7-9}, {@code [7->-id]} or {@code [7-<-id]}. */
    private static void read(String word, BitSet its, Map<Integer, String> leaving, Map<Integer, String> arriving) {
        if (word.startsWith("[")) {
            int dash = word.indexOf('-');
            int slot = Integer.parseInt(word.substring(1, dash));
            String peer = word.substring(dash + 3, word.length() - 1);
            (word.startsWith("->-", dash) ? leaving : arriving).put(slot, peer);
            return;
        }
        int dash = word.indexOf('-');
        int first = Integer.parseInt(dash < 0 ? word : word.substring(0, dash));
        its.set(first, (dash < 0 ? first : Integer.parseInt(word.substring(dash + 1))) + 1);
    }

    public boolean isPrimary() {
        return !id.isEmpty();
    }

    /** The slots that it owns or imports. */
    public BitSet taken() {
        BitSet taken = (BitSet) owned.clone();
        arriving.keySet().forEach(taken::set);
        return taken;
    }

    /** Whether no slot is migrating or importing. */
    public boolean isAtRest() {
        return leaving.isEmpty() && arriving.isEmpty();
    }

    /** Whether it owns or imports a slot. */
    public boolean takes(int slot) {
        return owned.get(slot) || arriving.containsKey(slot);
    }

    /** Whether it has given a slot to that node, or is migrating it there. */
    public boolean gives(int slot, String to) {
        return to.equals(leaving.get(slot)) || hasGiven(slot, to);
    }

    /** Whether it has given a slot to that node, and will not write to it again. */
    public boolean hasGiven(int slot, String to) {
        BitSet its = others.get(to);
        return !owned.get(slot) && !leaving.containsKey(slot) && its != null && its.get(slot);
    }
}
