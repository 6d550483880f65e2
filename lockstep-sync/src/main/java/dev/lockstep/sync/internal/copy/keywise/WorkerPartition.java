package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;

/**
 * The slots that one worker thread of a key-by-key copy owns, with its queue of changed keys. The assignment lasts for the life of the
 * process, even if slots migrate. Thread-safe.
 *
 * @param selection the copy's key selection, restricted to these slots
 * @param fraction this worker's fraction of the process's slots, and so of its memory
 */
record WorkerPartition(KeySelection selection, double fraction, DirtyKeyQueue dirtyKeys) {

    private static final long HEAP_BYTES_PER_WORKER = 32L << 20;
    private static final long MAX_QUEUE_BYTES = 256L << 20;

    /** Creates one partition per shard, limited by the number of cores and the heap. */
    static List<WorkerPartition> createAll(
            KeySelection wholeSelection, List<Shard> shards, long heapBytes, LongSupplier nanoClock) {
        int maxWorkers = (int) Math.min(Runtime.getRuntime().availableProcessors(), heapBytes / HEAP_BYTES_PER_WORKER);
        BitSet slots = wholeSelection.slots();
        List<BitSet> slotsByShard =
                shards.stream().map(shard -> SlotRange.toSet(shard.slots())).toList();
        LongAdder totalQueueBytes = new LongAdder();
        List<WorkerPartition> partitions = new ArrayList<>();
        for (BitSet part : split(slots, slotsByShard, maxWorkers)) {
            double fraction = part.equals(slots) ? 1 : (double) part.cardinality() / slots.cardinality();
            DirtyKeyQueue dirtyKeys =
                    new DirtyKeyQueue(Math.min(MAX_QUEUE_BYTES, heapBytes / 8), totalQueueBytes, fraction, nanoClock);
            partitions.add(new WorkerPartition(wholeSelection.restrictToSlots(part), fraction, dirtyKeys));
        }
        return partitions;
    }

    /**
     * Splits the slots into between 1 and {@code maxWorkers} parts. A shard is never split, so only one worker reads it. Shards with
     * adjacent slots stay together, so a worker scans few nodes of the target. The first part also gets the slots that no shard owns.
     */
    static List<BitSet> split(BitSet slots, List<BitSet> slotsByShard, int maxWorkers) {
        List<BitSet> relevantShards = slotsByShard.stream()
                .filter(slots::intersects)
                .sorted(Comparator.comparingInt(shard -> shard.nextSetBit(0)))
                .toList();
        int count = Math.max(1, Math.min(maxWorkers, relevantShards.size()));
        BitSet first = (BitSet) slots.clone();
        List<BitSet> parts = new ArrayList<>(List.of(first));
        for (int number = 1; number < count; number++) {
            BitSet part = new BitSet();
            relevantShards
                    .subList(relevantShards.size() * number / count, relevantShards.size() * (number + 1) / count)
                    .forEach(part::or);
            part.and(first);
            first.andNot(part);
            parts.add(part);
        }
        return parts;
    }

    long fractionOf(long bytes) {
        return (long) (bytes * fraction);
    }
}
