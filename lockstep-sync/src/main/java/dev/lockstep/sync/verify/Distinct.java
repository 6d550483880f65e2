package dev.lockstep.sync.verify;

import java.util.HashSet;
import java.util.Set;

/** Passes on each element once, however often a scan returns it. Handles only one share of the names, to bound the memory. */
final class Distinct implements ElementSink {

    private record Name(Part part, long high, long low) {}

    private final ElementSink next;
    private final int share;
    private final int shares;
    private final Set<Name> seen = new HashSet<>();

    /**
     * @param share which of the shares, from 0
     * @param shares how many shares there are; each needs its own reading
     */
    Distinct(ElementSink next, int share, int shares) {
        this.next = next;
        this.share = share;
        this.shares = shares;
    }

    @Override
    public void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow) {
        if (Long.remainderUnsigned(nameLow, shares) == share && seen.add(new Name(part, nameHigh, nameLow))) {
            next.add(part, nameHigh, nameLow, bodyHigh, bodyLow);
        }
    }
}
