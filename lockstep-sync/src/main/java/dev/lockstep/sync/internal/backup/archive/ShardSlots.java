package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The slots in which a primary had keys when a backup recorded a restore point. Immutable.
 *
 * @param importing the slots that were migrating to it. Their owner has the remaining keys
 */
public record ShardSlots(List<SlotRange> owned, List<SlotRange> importing) {
    public static final ShardSlots ALL = new ShardSlots(List.of(SlotRange.ALL), List.of());

    /** @throws IllegalArgumentException unless it is what {@link #toString} gives */
    static ShardSlots parse(String text) {
        List<SlotRange> owned = new ArrayList<>();
        List<SlotRange> importing = new ArrayList<>();
        for (String token : text.split(" ", -1)) {
            boolean imports = token.startsWith("+");
            String[] bounds = token.substring(imports ? 1 : 0).split("-", 2);
            int first = (int) ChecksummedText.parseNumber(bounds[0], KeySlot.COUNT - 1);
            int last = (int) ChecksummedText.parseNumber(bounds[bounds.length - 1], KeySlot.COUNT - 1);
            (imports ? importing : owned).add(new SlotRange(first, last));
        }
        return new ShardSlots(List.copyOf(owned), List.copyOf(importing));
    }

    /** The owned and the importing ones. */
    public BitSet all() {
        BitSet all = SlotRange.toSet(owned);
        all.or(SlotRange.toSet(importing));
        return all;
    }

    /** Such as {@code 0-5460 7000 +77}. */
    @Override
    public String toString() {
        return Stream.concat(
                        owned.stream().map(range -> SlotRange.text(List.of(range))),
                        importing.stream().map(range -> "+" + SlotRange.text(List.of(range))))
                .collect(Collectors.joining(" "));
    }
}
