package dev.lockstep.readthrough.internal.cache.protocol;

/**
 * The gate's record that processes of one format use it.
 *
 * @param revision a random ID. While the gate lists several formats, processes keep changing their own to show that they still run
 * @param isLeaving whether another process has begun to remove it. Its writers must then join again before they commit
 */
public record RunningFormat(int number, String revision, boolean isLeaving) {

    /** Raise it with any change after which a writer of one build no longer invalidates what another build has cached. */
    public static final int CURRENT = 1;
}
