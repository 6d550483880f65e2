package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import org.jspecify.annotations.Nullable;

/**
 * Decides how the copy of a source shard resumes, from the progress recorded in the target and the content of the spool. The first matching
 * rule applies.
 *
 * <ol>
 *   <li>The target is applying the stream, and the spool has it from that offset: continue.
 *   <li>The target is applying the stream, and the source has not refused to continue from that offset: request that.
 *   <li>The target has part of the spooled snapshot, and nothing of the stream after it: copy the rest.
 *   <li>The spool has a snapshot: start over with it.
 *   <li>Request a snapshot from the source, and start over with it.
 * </ol>
 */
enum ResumeDecision {
    CONTINUE_STREAM,
    REQUEST_STREAM,
    RESUME_SNAPSHOT,
    START_OVER,
    REQUEST_SNAPSHOT;

    /** Whether a new full copy begins. */
    boolean startsOver() {
        return this == START_OVER || this == REQUEST_SNAPSHOT;
    }

    /**
     * What has arrived from the source.
     *
     * @param hasStream whether the spool has the stream from the target's offset
     * @param snapshotId which snapshot it has; null if none
     * @param resumeRefused whether the source was asked to continue a stream that the target has followed, and began a new one
     */
    record SpoolState(boolean hasStream, @Nullable String snapshotId, boolean resumeRefused) {}

    /**
     * @param record null if the target has none
     * @param appliedSince whether any of the stream was applied since the full copy of that record began
     */
    static ResumeDecision of(@Nullable ShardRecord record, SpoolState spool, boolean appliedSince) {
        boolean wasStreaming = record != null
                && switch (record.phase()) {
                    case CATCH_UP, BEHIND, LIVE -> true;
                    case COPY, DIVERGED -> false;
                };
        if (wasStreaming && spool.hasStream()) {
            return CONTINUE_STREAM;
        }
        if (wasStreaming && !spool.resumeRefused()) {
            return REQUEST_STREAM;
        }
        String snapshotId = spool.snapshotId();
        if (snapshotId == null) {
            return REQUEST_SNAPSHOT;
        }
        return record != null
                        && record.phase() == ShardRecord.Phase.COPY
                        && record.snapshotId().equals(snapshotId)
                        && !appliedSince
                ? RESUME_SNAPSHOT
                : START_OVER;
    }
}
