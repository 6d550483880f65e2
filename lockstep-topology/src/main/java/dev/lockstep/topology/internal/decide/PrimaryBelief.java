package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The node that the watcher accepts as the primary of a shard, and the grounds for it. Immutable.
 *
 * @param primary the node that was verified last; null before the first
 * @param demoted whether it has said since that it is a replica, or its address leads to an older history, so that the shard has no primary
 * @param history the newest history that a primary at its address has reported; empty if it shows none
 * @param epoch the highest sentinel epoch that was accepted; -1 before any
 * @param verifiedAt when it last answered as a primary, in nanoseconds of the watcher's clock
 * @param strays histories of nodes that called themselves primary while this one demonstrably was
 */
public record PrimaryBelief(
        @Nullable NodeAddress primary,
        boolean demoted,
        String history,
        long epoch,
        long verifiedAt,
        Set<String> strays) {

    public static final PrimaryBelief NONE = new PrimaryBelief(null, false, "", -1, 0, Set.of());

    public PrimaryBelief {
        strays = Set.copyOf(strays);
    }

    /** The node to send writes to, silent or not; null if there is none. */
    public @Nullable NodeAddress usable() {
        return demoted ? null : primary;
    }

    /** The same belief with another address of the primary. */
    public PrimaryBelief at(NodeAddress address) {
        return new PrimaryBelief(address, demoted, history, epoch, verifiedAt, strays);
    }

    /** The same belief, after a connection to the address has found a primary that continues the history. */
    public PrimaryBelief succeededBy(String newer, long now) {
        return new PrimaryBelief(primary, demoted, newer, epoch, now, Set.of());
    }

    PrimaryBelief asDemoted() {
        return demoted ? this : new PrimaryBelief(primary, true, history, epoch, verifiedAt, strays);
    }
}
