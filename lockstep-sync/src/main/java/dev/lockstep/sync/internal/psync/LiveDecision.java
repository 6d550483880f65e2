package dev.lockstep.sync.internal.psync;

/**
 * Decides when the copy of a shard is live, and what it does next to become so: pure functions.
 *
 * <pre>
 * DELAYING  → RESTORING   it applies the stream at once, and has reached an offset that the source had after it fell behind
 * RESTORING → REPAIRING   every key has its true expiry time again
 * REPAIRING → LIVE        no key is in doubt, or their repair keeps up with the stream
 * any       → DELAYING    it lags by a second more than the distance explains, or no stream arrives
 * </pre>
 */
final class LiveDecision {

    /* After a start it is unknown how long nothing was applied, and which keys expired meanwhile. So the copy counts as behind
     * until it has seen that nothing is missing. The received bytes do not prove that, since more may be in transit. So it asks
     * the source's primary for its offset, and must reach that. */

    /** With more lag a copy counts as behind, if both sides are near. */
    private static final long MOST_LAG_MILLIS = 1_000;

    enum Stage {
        /** It writes expiry times with grace. */
        DELAYING,
        /** It takes the grace off the target's keys, page by page. */
        RESTORING,
        /** It reads the keys in doubt again. */
        REPAIRING,
        LIVE
    }

    enum Step {
        STAY,
        /** Write expiry times with grace again, and note which keys may expire too early. */
        FALL_BEHIND,
        /** Ask the source's primary for its offset, which the copy must reach. */
        ASK_SOURCE,
        /** Write true expiry times from now on, and begin to restore the others. */
        RESTORE_TIMES
    }

    /**
     * The stream at one moment.
     *
     * @param arrives whether the source is connected and sends it
     * @param prompt whether what arrives is applied at once
     * @param slotsSettled whether the copy has exactly the slots of its shard, and none is importing
     */
    record Stream(boolean arrives, long lagMillis, boolean prompt, boolean slotsSettled, Trips trips) {}

    private LiveDecision() {}

    /** @param reachedSource whether the copy has reached the offset that {@link Step#ASK_SOURCE} gave, or needs none after a full copy */
    static Step next(Stage stage, Stream stream, boolean reachedSource) {
        if (stage != Stage.DELAYING) {
            // Twice, since going live costs as many round trips again, and must not put the copy behind.
            long mostLag = MOST_LAG_MILLIS + 2 * stream.trips().allowanceMillis();
            return !stream.arrives() || stream.lagMillis() > mostLag ? Step.FALL_BEHIND : Step.STAY;
        }
        if (!stream.arrives() || !stream.prompt() || !stream.slotsSettled()) {
            return Step.STAY;
        }
        return reachedSource ? Step.RESTORE_TIMES : Step.ASK_SOURCE;
    }

    /** Whether keys in doubt may be repaired, which writes their true expiry times. */
    static boolean mayRepair(Stage stage) {
        return stage == Stage.REPAIRING || stage == Stage.LIVE;
    }

    /**
     * Whether the copy becomes live now, or is confirmed as live.
     *
     * @param repairKeepsUp counts too, because some key is always in doubt while unknown commands keep arriving
     */
    static boolean goesLive(Stage stage, boolean noKeyInDoubt, boolean repairKeepsUp) {
        return mayRepair(stage) && (noKeyInDoubt || repairKeepsUp);
    }
}
