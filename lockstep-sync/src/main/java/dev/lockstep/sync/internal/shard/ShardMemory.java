package dev.lockstep.sync.internal.shard;

import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.SlotRange;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Writes the target's record of one source shard during one session. Confined to one thread. */
final class ShardMemory implements CatchUp.Memory {

    private final ShardWay way;
    private @Nullable ShardRecord record;

    /** @param record as it was read; null if there is none */
    ShardMemory(ShardWay way, @Nullable ShardRecord record) {
        this.way = way;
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

    void write(ShardRecord next) throws Setback, InterruptedException {
        write(next, way.slots().get());
    }

    private void write(ShardRecord next, BitSet owned) throws Setback, InterruptedException {
        ShardRecord written = next.owning(SlotRange.of(owned));
        record = written;
        way.store().write(written);
    }

    /** Writes the record once the replicas have all earlier writes, and waits until they have the record too. */
    void writeSafely(ShardRecord next) throws Setback, InterruptedException {
        way.replicated().await(way.context()::now);
        write(next);
        way.replicated().await(way.context()::now);
    }

    /** Records slots that have moved to the shard. */
    void gained(BitSet more, boolean late) throws Setback, InterruptedException {
        ShardRecord before = record;
        if (before != null) {
            BitSet all = way.slots().get();
            all.or(more);
            write(late && isLive() ? before.in(ShardRecord.Phase.BEHIND) : before, all);
        }
    }

    @Override
    public ShardRecord.Phase phase() {
        return record().phase();
    }

    @Override
    public void become(ShardRecord.Phase phase) throws Setback, InterruptedException {
        writeSafely(record().in(phase));
    }
}
