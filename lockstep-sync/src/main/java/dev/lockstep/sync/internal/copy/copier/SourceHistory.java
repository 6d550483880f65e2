package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SourceProcess;
import dev.lockstep.topology.internal.InfoText;
import java.time.Duration;
import java.util.Objects;

/**
 * What a source primary's {@code INFO} tells of the origin of its data. Its <em>parent</em> is its earlier history, {@code master_replid2}.
 *
 * @param replicationId empty if the server hides it
 * @param parentEndOffset the offset up to which it has the parent's writes; negative if there is no parent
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
        // second_repl_offset is the first byte after the parent's stream.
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

    /** Whether it has restarted since that long ago, and a restart without loss would have kept the history of that time as the parent. */
    boolean shouldKnowHistoryFrom(Duration ago) {
        return keepsHistory && !wasReplica && uptime.compareTo(ago.plusSeconds(1)) <= 0; // uptime is rounded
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
        // If the target has no write after the parent's end, the source may have lost only pings.
        return lastWriteOffset > parentEndOffset ? Relation.ROLLED_BACK : Relation.UNKNOWN;
    }
}
