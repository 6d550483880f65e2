package dev.lockstep.sync.internal.transfer.proof;

import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import java.util.BitSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Verifies that the target equals the source for a cut-over. It does most of its work while writes continue, so that they are paused only
 * for the last changed keys.
 */
public interface IncrementalProof {

    /**
     * Starts tracking which keys change on either side.
     *
     * @param changedKeys reports the keys that change at the source
     * @param repairRequests receives the keys that must be copied again
     * @param progressLines receives a line for the user at each step
     * @return null if the target does not report its changes; the caller must then use {@link #verifyAll} during the pause
     */
    @Nullable
    Comparison begin(
            KeyChangeNotifier changedKeys,
            RepairRequests repairRequests,
            ServerAccess target,
            Consumer<String> progressLines)
            throws InterruptedException;

    /**
     * Compares every key, once the writes have ended.
     *
     * @param progressLines receives a line for the user every few seconds
     * @return whether both sides are equal
     */
    boolean verifyAll(Consumer<String> progressLines, LongSupplier nanoClock) throws InterruptedException;

    /**
     * Returns this verification restricted to the keys in the given source slots. It includes the function libraries if slot 0 is among
     * them.
     */
    IncrementalProof inSlots(BitSet slots);

    /** How the comparison logs in at the source, which may differ from how the copy does. */
    Deployment sourceLogin();

    Deployment targetLogin();

    /** One verification attempt. Call its methods in the order of their declaration, on one thread. */
    interface Comparison extends AutoCloseable {

        /** Compares every key once, while writes go on. */
        void compareAll() throws InterruptedException;

        /**
         * Compares the keys that have changed since, until the remainder fits into a short pause.
         *
         * @param pausesWrites whether the source's clients will be paused; if not, a slow remainder is only reported
         * @return false if the two sides are already known to differ
         */
        boolean converge(boolean pausesWrites) throws InterruptedException;

        /** Makes one pass over the changed keys, so that few are left. Call it repeatedly while writes continue. */
        void compareChanged() throws InterruptedException;

        /** Why the comparison no longer knows which keys have changed; null while it does. */
        @Nullable
        String trackingLostReason();

        /**
         * Compares the remaining keys, and returns whether both sides are equal. The source's writes must have ended, and the target must
         * have all of them. If a write arrived meanwhile, the result is meaningless, and the caller may retry.
         */
        boolean verifyRemaining() throws InterruptedException;

        /** Gives the user what the last call of {@link #verifyRemaining} has found. */
        void report();

        @Override
        void close();
    }
}
