package dev.lockstep.sync.internal.backup.archive;

import java.time.Duration;

/**
 * The time limits that decide whether a backup can restore a given second.
 *
 * <p>A backup records one moment per second. It queries the primaries 90 ms before the full second, or earlier over a slow network, and
 * stamps the moment with the time at which the last one answered. A missing moment has these consequences:
 *
 * <ol>
 *   <li>A restore takes the latest moment at or before the requested time, and refuses it if it is more than {@link #MAX_LEAD} before that
 *       time's full second. Usually a busy primary or backup delayed the moment past the second; it may also be early because latency has
 *       just dropped. This is not a gap, and does not fail {@code verify}.
 *   <li>After {@link #WRITER_GAP_THRESHOLD}, a whole second was skipped, and the writer records a gap. The backup warns of it,
 *       {@code verify} lists it, and a restore refuses every time in it.
 *   <li>After {@link #READER_GAP_THRESHOLD} between two restorable moments, a reader assumes a gap even if none was recorded, as when a
 *       file is lost. This limit is the widest, so an intact folder shows only the gaps that the writer has explained.
 * </ol>
 *
 * <p>A moment also counts as missing until the writes before it are in the folder.
 */
public final class MomentLimits {

    /** How long before a full second the moment of that second may be. */
    public static final Duration MAX_LEAD = Duration.ofMillis(100);

    /** The writer records a gap between moments that are further apart. */
    static final Duration WRITER_GAP_THRESHOLD = Duration.ofSeconds(2).minus(MAX_LEAD);

    /** A reader assumes a gap between moments that are further apart. */
    static final Duration READER_GAP_THRESHOLD = Duration.ofSeconds(5);

    /** How long the writes before a moment may take to reach the folder before the backup counts as stalled. They usually take a second. */
    public static final Duration MAX_WRITE_DELAY = Duration.ofSeconds(30);

    private MomentLimits() {}
}
