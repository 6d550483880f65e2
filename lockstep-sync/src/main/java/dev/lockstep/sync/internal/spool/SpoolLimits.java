package dev.lockstep.sync.internal.spool;

/**
 * The size limits of a {@link Spool}, the on-disk buffer for one shard's replication data.
 *
 * @param maxBytes of all its files together; snapshot and stream share them
 * @param segmentBytes the size at which a new stream file is started; space is freed file by file
 */
public record SpoolLimits(long maxBytes, int segmentBytes) {

    private static final int SEGMENT_BYTES = 4 << 20;

    public SpoolLimits {
        if (maxBytes < 1 || segmentBytes < 1) {
            throw new IllegalArgumentException("A spool of " + maxBytes + " bytes in files of " + segmentBytes
                    + "; expected more than none of both");
        }
    }

    /** Files of 4 MB, or smaller ones so that there are about eight. */
    public static SpoolLimits of(long maxBytes) {
        return new SpoolLimits(maxBytes, (int) Math.max(1 << 20, Math.min(SEGMENT_BYTES, maxBytes / 8)));
    }
}
