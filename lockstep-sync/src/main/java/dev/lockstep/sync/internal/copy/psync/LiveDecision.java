package dev.lockstep.sync.internal.copy.psync;

/**
 * Decides when the copy of a shard is live, and what it does next to become so. Pure functions.
 *
 * <p>The stages change as follows. {@link #next} decides the first and the last transition, and {@link #shouldGoLive} the third.
 *
 * <ul>
 *   <li>DELAYING to RESTORING: it applies the stream promptly, hardly lags, and has reached an offset that the source had after it
 *       fell behind.
 *   <li>RESTORING to REPAIRING: every key has its true expiry time again.
 *   <li>REPAIRING to LIVE: no key is suspect, or the repairs keep up with the stream.
 *   <li>Any to DELAYING: it lags by a second more than network latency explains, no stream arrives, or repairs need grace.
 * </ul>
 */
final class LiveDecision {

    /* After a start it is unknown how long nothing was applied, and which keys expired meanwhile. So the copy counts as behind
     * until it has seen that nothing is missing. The received bytes do not prove that, since more may be in transit. So it must
     * reach an offset that the source's primary has reported since. */

    /** With more lag than this, plus an allowance for latency, a copy counts as behind. */
    private static final long MAX_LAG_MILLIS = 1_000;

    /** Lower, so that a lag near the limit does not rewrite the expiry times over and over. */
    private static final long CAUGHT_UP_LAG_MILLIS = 800;

    enum Stage {
        /** It writes expiry times with grace. */
        DELAYING,
        /** It takes the grace off the target's keys, page by page. */
        RESTORING,
        /** It copies the suspect keys again. */
        REPAIRING,
        LIVE
    }

    enum Step {
        STAY,
        /** Write expiry times with grace again. */
        FALL_BEHIND,
        /** Write true expiry times from now on, and begin to restore the others. */
        RESTORE_TIMES
    }

    /**
     * The stream at one moment.
     *
     * @param isStreaming whether the source is connected and sends it
     * @param lagMillis from the source's primary to the target
     * @param isKeepingUp whether what arrives is applied at once
     * @param slotsSettled whether the copy has exactly the slots of its shard, and none is importing
     * @param repairsNeedGrace whether the pending repairs are so slow that keys would expire meanwhile
     */
    record StreamStatus(
            boolean isStreaming,
            long lagMillis,
            boolean isKeepingUp,
            boolean slotsSettled,
            boolean repairsNeedGrace,
            Latencies latencies) {}

    private LiveDecision() {}

    /** The allowance counts twice, because going live takes as many round trips again, which must not make the copy fall behind. */
    static long maxLiveLagMillis(Latencies latencies) {
        return MAX_LAG_MILLIS + 2 * latencies.allowanceMillis();
    }

    /** @param reachedSource whether the copy has reached an offset polled after it fell behind, or needs none after a full copy */
    static Step next(Stage stage, StreamStatus stream, boolean reachedSource) {
        if (stage != Stage.DELAYING) {
            return !stream.isStreaming()
                            || stream.repairsNeedGrace()
                            || stream.lagMillis() > maxLiveLagMillis(stream.latencies())
                    ? Step.FALL_BEHIND
                    : Step.STAY;
        }
        boolean hasCaughtUp =
                stream.isStreaming() && stream.isKeepingUp() && stream.slotsSettled() && reachedSource && !lags(stream);
        return hasCaughtUp ? Step.RESTORE_TIMES : Step.STAY;
    }

    private static boolean lags(StreamStatus stream) {
        return stream.repairsNeedGrace()
                || stream.lagMillis()
                        > CAUGHT_UP_LAG_MILLIS + stream.latencies().allowanceMillis();
    }

    /** Whether suspect keys may be repaired before the copy has caught up, which behind a slow replica it may never do. */
    static boolean mayRepairWithGrace(Stage stage, StreamStatus stream) {
        return stage == Stage.DELAYING && stream.isStreaming() && stream.slotsSettled() && lags(stream);
    }

    /** Whether suspect keys may be repaired, which writes their true expiry times. */
    static boolean mayRepair(Stage stage) {
        return stage == Stage.REPAIRING || stage == Stage.LIVE;
    }

    /**
     * Whether the copy becomes live now, or is confirmed as live.
     *
     * @param repairKeepsUp whether repairs keep up with new suspect keys. That suffices, because each unknown command makes its keys
     *     suspect, so there may never be none
     */
    static boolean shouldGoLive(Stage stage, boolean noSuspectKeys, boolean repairKeepsUp) {
        return mayRepair(stage) && (noSuspectKeys || repairKeepsUp);
    }
}
