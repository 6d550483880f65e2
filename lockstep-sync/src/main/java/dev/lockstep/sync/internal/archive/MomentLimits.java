package dev.lockstep.sync.internal.archive;

import java.time.Duration;

/**
 * The limits that decide whether a backup can restore a given second.
 *
 * <p>A backup takes one moment in each second. {@code MomentSchedule} asks the primaries 90 ms before the full second, or earlier over
 * a slow network. The moment gets its time from the backup's own clock, when the last primary has answered. The longer a moment is
 * missing, the more follows from it:
 *
 * <ol>
 *   <li>{@code MomentChoice.at} takes the latest moment that is not after the wanted time, and refuses it if it lies more than {@link
 *       #BEFORE_A_SECOND} before that time's full second. Usually a primary or the backup was busy, so that the moment came after the
 *       second. It may also have come too early, if a slow network had just become quick. This is no gap, so it does not fail {@code
 *       verify}.
 *   <li>After {@link #GAP_WHEN_WRITING} without a moment, a whole second was skipped. {@code MomentLog} writes a gap into the folder.
 *       The backup warns of it, {@code verify} lists it, and a restore refuses every time in it.
 *   <li>After {@link #GAP_WHEN_READING} between two sound moments, {@code Timeline} sees a gap even if none was written, as when a
 *       file is lost. This limit is the widest, so that a reader of a whole folder finds only the gaps that the writer has explained.
 * </ol>
 *
 * <p>A moment that was in time still needs its writes. {@code Timeline} counts it as missing until they are in the folder.
 */
public final class MomentLimits {

    /** How long before a full second the moment of that second may be. */
    public static final Duration BEFORE_A_SECOND = Duration.ofMillis(100);

    /** Moments that are further apart have left out a second. */
    static final Duration GAP_WHEN_WRITING = Duration.ofSeconds(2).minus(BEFORE_A_SECOND);

    /** Moments that are further apart do not follow each other, whatever the folder says. */
    static final Duration GAP_WHEN_READING = Duration.ofSeconds(5);

    /** How long the writes of a moment may take to reach the folder before the backup counts as held up. They usually take a second. */
    public static final Duration LONGEST_DELAY = Duration.ofSeconds(30);

    private MomentLimits() {}
}
