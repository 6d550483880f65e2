package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SourceProcess;
import dev.lockstep.topology.internal.InfoText;
import java.time.Duration;
import java.util.Objects;

/**
 * What a primary of the source tells of the origin of its data.
 *
 * @param replicationId empty if the server hides it
 * @param parentEndOffset the offset up to which it has the writes of {@code master_replid2}
 * @param wasReplica whether this process has ever replicated another
 * @param keepsHistory whether a restart that loses nothing keeps the history as the parent: from Redis 7.0 on, without an append-only file
 */
record SourceHistory(
        SourceProcess process,
        String replicationId,
        long parentEndOffset,
        boolean wasReplica,
        boolean keepsHistory,
        Duration uptime) {

    /** How a primary's data relates to what the target has copied. */
    enum Relation {
        /** It has every write that the target has. */
        CONTINUOUS,
        /** It is a promoted replica, which may lack the last writes of its former primary. */
        FAILOVER,
        /** It has restarted from a snapshot that is older than a write in the target. */
        ROLLED_BACK,
        /** Its history does not tell, as after a restart from an append-only file. */
        UNKNOWN
    }

    static SourceHistory of(InfoText info) {
        SourceProcess process = SourceProcess.of(info, info);
        long parentEndOffset = Long.parseLong(Objects.requireNonNullElse(info.field("second_repl_offset"), "-1")) - 1;
        // Servers without this counter keep no parent through a restart, so there a parent proves a promotion.
        String replicatedBytes = info.field("total_net_repl_input_bytes");
        return new SourceHistory(
                process,
                Objects.requireNonNullElse(info.field("master_replid"), ""),
                parentEndOffset,
                replicatedBytes == null ? parentEndOffset >= 0 : !replicatedBytes.equals("0"),
                replicatedBytes != null && "0".equals(info.field("aof_enabled")),
                Duration.ofSeconds(info.number("uptime_in_seconds", 0)));
    }

    /** Whether this is the history of the record, or has branched off from it. */
    boolean knows(ShardRecord record) {
        return record.replicationId().equals(replicationId)
                || record.replicationId().equals(process.parentReplicationId());
    }

    /** Whether it has restarted since this long ago, and would {@link #knows know} its earlier history if it had lost nothing. */
    boolean hasDroppedHistoryWithin(Duration time) {
        return keepsHistory && !wasReplica && uptime.compareTo(time.plusSeconds(1)) <= 0;
    }

    /**
     * @param record the target's record of a history that this one {@link #knows}
     * @param lastWriteOffset the offset of the last write that the target has taken from the stream; -1 if there is none
     */
    Relation relationTo(ShardRecord record, long lastWriteOffset) {
        if (record.replicationId().equals(replicationId)
                || (!record.isKeywise() && parentEndOffset >= Math.max(record.offset(), lastWriteOffset))) {
            return Relation.CONTINUOUS;
        }
        if (wasReplica) {
            return Relation.FAILOVER;
        }
        // Without a later write in the stream, only pings may be missing.
        return lastWriteOffset > parentEndOffset ? Relation.ROLLED_BACK : Relation.UNKNOWN;
    }
}
