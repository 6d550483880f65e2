package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;

/**
 * The slots that one worker copies, for as long as the process runs and wherever they move. Thread-safe.
 *
 * @param selection the copy's, in these slots
 * @param fraction of all slots of the process, and so of its memory
 */
record Share(Selection selection, double fraction, Marks marks) {

    private static final long HEAP_PER_WORKER = 32L << 20;
    private static final long MOST_MARK_BYTES = 256L << 20;

    /** One for each worker: as many as there are shards, and the cores and the heap allow. */
    static List<Share> deal(Selection all, List<Shard> shards, long heapBytes, LongSupplier clock) {
        int most = (int) Math.min(Runtime.getRuntime().availableProcessors(), heapBytes / HEAP_PER_WORKER);
        BitSet slots = all.slots();
        List<BitSet> ofShards =
                shards.stream().map(shard -> SlotRange.toSet(shard.slots())).toList();
        LongAdder markBytes = new LongAdder();
        List<Share> shares = new ArrayList<>();
        for (BitSet part : split(slots, ofShards, most)) {
            double fraction = part.equals(slots) ? 1 : (double) part.cardinality() / slots.cardinality();
            Marks marks = new Marks(Math.min(MOST_MARK_BYTES, heapBytes / 8), markBytes, fraction, clock);
            shares.add(new Share(all.inSlots(part), fraction, marks));
        }
        return shares;
    }

    /**
     * Splits slots into at least one part, and at most so many. A shard stays whole, so it is read by one worker. Neighbours stay
     * together, so a worker scans few nodes of the target. The first part gets the slots that no shard has.
     */
    static List<BitSet> split(BitSet slots, List<BitSet> ofShards, int most) {
        List<BitSet> concerned = ofShards.stream()
                .filter(slots::intersects)
                .sorted(Comparator.comparingInt(shard -> shard.nextSetBit(0)))
                .toList();
        int count = Math.max(1, Math.min(most, concerned.size()));
        BitSet first = (BitSet) slots.clone();
        List<BitSet> parts = new ArrayList<>(List.of(first));
        for (int number = 1; number < count; number++) {
            BitSet part = new BitSet();
            concerned
                    .subList(concerned.size() * number / count, concerned.size() * (number + 1) / count)
                    .forEach(part::or);
            part.and(first);
            first.andNot(part);
            parts.add(part);
        }
        return parts;
    }

    /** Its part of so many bytes. */
    long of(long bytes) {
        return (long) (bytes * fraction);
    }
}
