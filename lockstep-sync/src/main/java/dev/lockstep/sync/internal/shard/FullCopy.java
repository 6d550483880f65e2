package dev.lockstep.sync.internal.shard;

import dev.lockstep.sync.internal.apply.DoubtStore;
import dev.lockstep.sync.internal.apply.Doubts;
import dev.lockstep.sync.internal.apply.SnapshotCopy;
import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.TargetRefused;
import dev.lockstep.sync.internal.rdb.ModuleData;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.SnapshotFile;
import dev.lockstep.sync.internal.spool.StreamStart;
import dev.lockstep.sync.internal.trouble.Obstacle;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Copies the snapshot of one source shard, and removes the target's keys that the snapshot lacks. Confined to one thread. */
final class FullCopy {

    private static final long MARK_EVERY = TimeUnit.SECONDS.toNanos(2);

    private final Generation generation;
    private final ShardWay way;
    private final CopyContext context;

    FullCopy(ShardWay way, Generation generation) {
        this.way = way;
        this.generation = generation;
        this.context = way.context();
    }

    /**
     * Checks that the snapshot may replace the target's keys, and records in the target that a new full copy has begun.
     *
     * @param remembered null if the target has no record of the shard
     */
    void begin(@Nullable ShardRecord remembered, ShardMemory memory, Doubts doubts)
            throws IOException, Setback, InterruptedException {
        if (!new LossGuard(way).check(remembered, generation)) {
            checkSourceHasKeys();
        }
        way.evictions().begin();
        StreamStart origin = generation.origin();
        ShardRecord begun = new ShardRecord(
                way.lane(),
                context.newCopyId(),
                ShardRecord.Phase.COPY,
                origin.history(),
                origin.offset(),
                0,
                0,
                0,
                generation.id(),
                SlotRange.of(way.slots().get()));
        way.store().watch(begun).write();
        memory.write(begun);
        doubts.forgetAll();
        DoubtStore former = way.doubtStore();
        former.forget(former.read());
        way.replicated().await(context::now);
    }

    /** An empty source is usually the wrong one, or has lost its data. So it empties the target only if the user asked for that. */
    private void checkSourceHasKeys() throws IOException, Setback, InterruptedException {
        SnapshotFile snapshot = generation.snapshot();
        if (context.replacesByNothing() || snapshot == null) {
            return;
        }
        long own;
        try {
            own = new SnapshotKeys(snapshot).ownOnly();
        } catch (IOException e) {
            way.source().check(generation); // a lost source may have caused the generation to be discarded
            throw e;
        }
        if (own < 0 || !way.sweep().findsSome()) {
            return;
        }
        if (way.reader().keys() > own) {
            way.source().abandon(generation, "the source was empty");
            throw new Setback("the source was empty, and has keys now, which are asked for");
        }
        way.progress().sourceIsEmpty();
        throw new Setback("the source holds no key, but the target does: nothing is removed, and this waits until"
                + " the source has one. Did you swap source and target? To have the target emptied, start"
                + " with --existing replace");
    }

    /**
     * Resumes from the recorded mark.
     *
     * @param taken the slots whose keys count; null if the source has no slots
     */
    void run(ShardMemory memory, @Nullable BitSet taken) throws Setback, InterruptedException, IOException {
        ShardRecord record = memory.record();
        way.progress().phase(record.phase());
        SnapshotFile snapshot = generation.snapshot();
        if (snapshot == null) {
            throw new IllegalStateException("The snapshot is gone before it was carried over");
        }
        SnapshotCopy copy = new SnapshotCopy(
                snapshot, way.outlets(), context.targetFormat(), context.databases(), context.selection());
        // An empty target will have no keys to remove.
        Seen seen = new Seen(copy, snapshot, memory, taken, way.sweep().findsNothing() ? null : context.noKeys());
        carry(copy, snapshot, record.copiedTo(), seen);
        copy.facts().leftOut().forEach(type -> context.leftOut().accept(ModuleData.leftOut(type)));
        way.progress().snapshot(snapshot.length(), snapshot.length(), copy.keys());
        KeyHashes present = seen.present;
        if (present != null) {
            way.sweep().allBut(present);
            while (present.nextPart()) {
                new SnapshotKeys(snapshot).forEach(seen::present);
                way.sweep().allBut(present);
            }
        }
        context.libraries().copied(way.lane(), seen.libraries, way.outlets().replies());
        // A replica's stream does not say which database is selected where it begins; its snapshot does.
        int database = (int) Math.max(0, copy.facts().number("repl-stream-db", 0));
        memory.writeSafely(record.copiedTo(0)
                .at(record.history(), record.offset(), database)
                .in(ShardRecord.Phase.CATCH_UP));
    }

    private void carry(SnapshotCopy copy, SnapshotFile snapshot, long mark, Seen seen)
            throws Setback, InterruptedException, IOException {
        try {
            copy.run(mark, seen);
        } catch (TargetRefused e) {
            throw new Obstacle(new SnapshotKeys(snapshot).nameAt(e.place()) + ": " + e.getMessage(), e);
        } catch (Obstacle e) {
            throw way.giveUp(generation, e);
        }
    }

    /** Collects the keys and libraries of the snapshot. */
    private final class Seen implements SnapshotCopy.Watch {
        private final SnapshotCopy copy;
        private final SnapshotFile snapshot;
        private final ShardMemory memory;
        private final @Nullable BitSet taken;
        private final @Nullable KeyHashes present;
        private final Set<@Nullable String> libraries = new HashSet<>();
        private long writtenAt = context.now();

        Seen(
                SnapshotCopy copy,
                SnapshotFile snapshot,
                ShardMemory memory,
                @Nullable BitSet taken,
                @Nullable KeyHashes present) {
            this.copy = copy;
            this.snapshot = snapshot;
            this.memory = memory;
            this.taken = taken;
            this.present = present;
        }

        @Override
        public boolean present(int database, ByteBuffer key) {
            // Leftover keys of a slot that the shard does not own are not its data.
            boolean isTaken = taken == null || taken.get(KeySlot.of(key));
            if (isTaken && present != null) {
                present.add(database, key);
            }
            return isTaken;
        }

        @Override
        public void library(@Nullable String name) {
            libraries.add(name);
        }

        @Override
        public void marked(long place) throws Setback, InterruptedException {
            way.check(generation);
            way.progress().snapshot(place, snapshot.length(), copy.keys());
            if (context.now() - writtenAt > MARK_EVERY) {
                memory.writeSafely(memory.record().copiedTo(place));
                writtenAt = context.now();
            }
        }
    }
}
