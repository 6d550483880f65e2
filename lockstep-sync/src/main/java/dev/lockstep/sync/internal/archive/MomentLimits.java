package dev.lockstep.sync.internal.archive;

import java.time.Duration;

/**
 * The limits that decide whether a backup can restore a given second.
 *
 * <p>A backup takes one moment in each second, and {@code MomentSchedule} aims at the time just before the full second. The longer a
 * moment is missing, the more follows from it:
 *
 * <ol>
 *   <li>A moment that comes after its full second leaves only the previous one for that second, and that one is older than {@link
 *       #BEFORE_A_SECOND} allows. So {@code MomentChoice.at} refuses the second. This is no gap, so a short delay does not fail {@code
 *       verify}.
 *   <li>After {@link #GAP_WHEN_WRITING} without a moment, a whole second was skipped. {@code MomentLog} writes a gap into the folder.
 *       The backup warns of it, {@code verify} lists it, and a restore refuses every time in it.
 *   <li>After {@link #GAP_WHEN_READING} between two files of moments, {@code Timeline} sees a gap even if none was written, as when a
 *       file is lost. This limit is the widest, so that a reader of a whole folder finds only the gaps that the writer has explained.
 * </ol>
 *
 * <p>A moment that was in time still needs its writes. {@code Timeline} counts it as missing until they are in the folder.
 */
public final class MomentLimits {

    /** How long before a full second the moment of that second may be. */
    public static final Duration BEFORE_A_SECOND = Duration.ofMillis(100);

    /** Two seconds, less {@link #BEFORE_A_SECOND}. */
    static final Duration GAP_WHEN_WRITING = Duration.ofMillis(1_900);

    static final Duration GAP_WHEN_READING = Duration.ofSeconds(5);

    /** How long the writes of a moment may take to reach the folder before the backup counts as held up. They usually take a second. */
    public static final Duration LONGEST_DELAY = Duration.ofSeconds(30);

    private MomentLimits() {}
}
