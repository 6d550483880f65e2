package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import java.util.BitSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** A proof of equality that does most of its work before a cut-over pauses the source's writes. */
public interface EarlyProof {

    /**
     * Begins to note which keys change on either side.
     *
     * @param steps receives a line for the user at each step
     * @return null if the target does not report its changes; the caller must then compare everything in the pause
     */
    @Nullable
    Comparison begin(TouchedKeys touched, KeysToCopyAgain copyAgain, ServerAccess target, Consumer<String> steps)
            throws InterruptedException;

    /**
     * Compares every key, once the writes have ended.
     *
     * @param steps receives a line for the user every few seconds
     * @param clock monotonic nanoseconds
     */
    boolean holds(Consumer<String> steps, LongSupplier clock) throws InterruptedException;

    /** The same proof for the keys whose names at the source have these slots. It includes the function libraries if slot 0 is among them. */
    EarlyProof inSlots(BitSet slots);

    /** How the comparison logs in at the source, which may differ from how the copy does. */
    Deployment sourceLogin();

    Deployment targetLogin();

    /** One attempt. The caller calls its methods in their order, on one thread. */
    interface Comparison extends AutoCloseable {

        /** Compares every key once, while writes go on. */
        void compareAll() throws InterruptedException;

        /**
         * Compares the keys that have changed since, until the rest fits into a short pause.
         *
         * @param pauses whether the source's clients will wait in a pause; if not, a slow rest is only told
         * @return false if the two sides are already known not to be equal
         */
        boolean narrow(boolean pauses) throws InterruptedException;

        /** Compares the keys that have changed once, so that few are left. Call it again and again while writes go on. */
        void keepUp() throws InterruptedException;

        /** Why the comparison no longer knows which keys have changed; null while it does. */
        @Nullable
        String lostTrack();

        /**
         * Compares the rest. The source's writes must have ended, and the target must have all of them. If a write came meanwhile, the
         * answer means nothing, and the caller may ask again.
         */
        boolean holds() throws InterruptedException;

        /** Gives the user what the last call of {@link #holds} has found. */
        void report();

        @Override
        void close();
    }
}
