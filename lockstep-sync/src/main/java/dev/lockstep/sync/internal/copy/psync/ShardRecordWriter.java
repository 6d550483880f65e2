package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.SlotRange;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes one source shard's progress record to the target, and remembers the latest one. Confined to one thread. */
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

    /** Whether the record says that the target has caught up. */
    boolean isLive() {
        return record != null && record.phase() == ShardRecord.Phase.LIVE;
    }

    /** Writes the record with the slots that the shard holds now. */
    void write(ShardRecord next) throws RetryLaterException, InterruptedException {
        write(next, session.slots().get());
    }

    private void write(ShardRecord next, BitSet owned) throws RetryLaterException, InterruptedException {
        ShardRecord written = next.withSlots(SlotRange.of(owned));
        record = written;
        session.store().write(written);
    }

    /** Writes the record once the replicas have all earlier writes, and waits until they have the record too. */
    void writeDurably(ShardRecord next) throws RetryLaterException, InterruptedException {
        session.replicaWait().await();
        write(next);
        session.replicaWait().await();
    }

    /** Records slots that have moved to the shard. If their keys may have grace, a live shard falls back to the phase BEHIND. */
    void addSlots(BitSet addedSlots, boolean mayHaveGrace) throws RetryLaterException, InterruptedException {
        ShardRecord before = record;
        if (before != null) {
            BitSet all = session.slots().get();
            all.or(addedSlots);
            write(mayHaveGrace && isLive() ? before.withPhase(ShardRecord.Phase.BEHIND) : before, all);
        }
    }

    ShardRecord.Phase phase() {
        return record().phase();
    }

    /** Records a phase as {@link #writeDurably} does. */
    void writePhase(ShardRecord.Phase phase) throws RetryLaterException, InterruptedException {
        LOG.debug(
                "Source shard {}: saving phase {} on the target and waiting for its replicas",
                session.shardNumber(),
                phase);
        writeDurably(record().withPhase(phase));
    }
}
