package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.verify.Part;
import java.util.HashSet;
import java.util.Set;

/**
 * Passes on each element once, however often HSCAN or SSCAN returns it. To bound the memory, it handles only one partition of the elements,
 * chosen by the hash of their names.
 */
final class DeduplicatingSink implements ElementSink {

    private record Name(Part part, long high, long low) {}

    private final ElementSink next;
    private final int partition;
    private final int partitionCount;
    private final Set<Name> seen = new HashSet<>();

    /**
     * @param partition which partition to pass on, from 0
     * @param partitionCount how many there are; each needs its own scan
     */
    DeduplicatingSink(ElementSink next, int partition, int partitionCount) {
        this.next = next;
        this.partition = partition;
        this.partitionCount = partitionCount;
    }

    @Override
    public void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow) {
        if (Long.remainderUnsigned(nameLow, partitionCount) == partition
                && seen.add(new Name(part, nameHigh, nameLow))) {
            next.add(part, nameHigh, nameLow, bodyHigh, bodyLow);
        }
    }
}
