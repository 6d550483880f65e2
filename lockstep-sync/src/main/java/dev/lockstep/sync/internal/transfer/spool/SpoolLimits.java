package dev.lockstep.sync.internal.transfer.spool;

/**
 * The size limits of a {@link Spool}.
 *
 * @param maxBytes of all its files together; snapshot and stream share them
 * @param segmentBytes the size at which a new stream file is started; space is freed file by file
 * @param marginBytes how much of the applied stream is kept while the source is busy
 */
public record SpoolLimits(long maxBytes, int segmentBytes, long marginBytes) {

    private static final int SEGMENT_BYTES = 4 << 20;
    private static final int MARGIN_BYTES = 64 << 20;

    public SpoolLimits {
        if (maxBytes < 1 || segmentBytes < 1) {
            throw new IllegalArgumentException("The spool size and segment size must be positive, but were " + maxBytes
                    + " and " + segmentBytes + " bytes");
        }
    }

    /** With a margin of one file. */
    public SpoolLimits(long maxBytes, int segmentBytes) {
        this(maxBytes, segmentBytes, segmentBytes);
    }

    /** Files of 4 MB and a margin of 64 MB, but neither above about an eighth of the spool. */
    public static SpoolLimits of(long maxBytes) {
        long eighthBytes = Math.max(1 << 20, maxBytes / 8);
        return new SpoolLimits(
                maxBytes, (int) Math.min(SEGMENT_BYTES, eighthBytes), Math.min(MARGIN_BYTES, eighthBytes));
    }
}
