package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.SlotRange;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes the target's record of one source shard during one session. Confined to one thread. */
final class ShardRecordWriter {

    private static final Logger LOG = LoggerFactory.getLogger(ShardRecordWriter.class);

    private final CopySession session;
    private @Nullable ShardRecord record;

    /** @param record as it was read; null if there is none */
    ShardRecordWriter(CopySession session, @Nullable ShardRecord record) {
        this.session = session;
        this.record = record;
    }

    /** The record that was written last. */
    ShardRecord record() {
        return Objects.requireNonNull(record);
    }

    /** Whether the record says that the target is in step. */
    boolean isLive() {
        return record != null && record.phase() == ShardRecord.Phase.LIVE;
    }

    void write(ShardRecord next) throws RetryLaterException, InterruptedException {
        write(next, session.slots().get());
    }

    private void write(ShardRecord next, BitSet owned) throws RetryLaterException, InterruptedException {
        ShardRecord written = next.owning(SlotRange.of(owned));
        record = written;
        session.store().write(written);
    }

    /** Writes the record once the replicas have all earlier writes, and waits until they have the record too. */
    void writeSafely(ShardRecord next) throws RetryLaterException, InterruptedException {
        session.replicated().await();
        write(next);
        session.replicated().await();
    }

    /** Records slots that have moved to the shard. If their keys may have grace, the shard is no longer live. */
    void gained(BitSet more, boolean mayHaveGrace) throws RetryLaterException, InterruptedException {
        ShardRecord before = record;
        if (before != null) {
            BitSet all = session.slots().get();
            all.or(more);
            write(mayHaveGrace && isLive() ? before.in(ShardRecord.Phase.BEHIND) : before, all);
        }
    }

    ShardRecord.Phase phase() {
        return record().phase();
    }

    /** Records a phase as {@link #writeSafely} does. */
    void become(ShardRecord.Phase phase) throws RetryLaterException, InterruptedException {
        LOG.debug(
                "Source shard {} records phase {}, and waits for the target's replicas", session.shardNumber(), phase);
        writeSafely(record().in(phase));
    }
}
