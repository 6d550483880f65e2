package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.LargeValues;
import dev.lockstep.sync.internal.apply.SnapshotCopy;
import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.FormerKeys;
import dev.lockstep.sync.internal.sink.Libraries;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.SharedLibraries;
import dev.lockstep.sync.internal.sink.TargetRefusedException;
import dev.lockstep.sync.internal.rdb.ModuleData;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.KeyList;
import dev.lockstep.sync.internal.spool.SnapshotFile;
import dev.lockstep.sync.internal.spool.StreamStart;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Copies the snapshot of one source shard, and removes the target's keys that the snapshot lacks. Confined to one thread. */
final class ShardFullCopy implements AutoCloseable {

    private static final long MARK_EVERY = TimeUnit.SECONDS.toNanos(2);

    private final Generation generation;
    private final CopySession session;
    private final CopyContext context;
    private final ExpiringKeys expiring;
    private FormerKeys.@Nullable Request former;
    private boolean hasListed;

    ShardFullCopy(CopySession session, Generation generation) {
        this.session = session;
        this.generation = generation;
        this.context = session.context();
        this.expiring = new ExpiringKeys(session, generation.newKeyList("expiring"));
    }

    /** Call it before the shard waits for the others, so that one scan of the target serves them all. */
    void announce() {
        former = context.formerKeys().request(session.slots().get(), generation.newKeyList("former"));
    }

    /** Records in the target that a new full copy has begun. The snapshot must have passed the {@link SnapshotChecks}. */
    void begin(ShardRecordWriter recordWriter, KeysInDoubt doubts) throws RetryLaterException, InterruptedException {
        context.wipe().runIfDue(session.primaries());
        session.evictions().begin();
        StreamStart origin = generation.origin();
        ShardRecord begun = new ShardRecord(
                session.shardNumber(),
                context.newCopyId(),
                ShardRecord.Phase.COPY,
                origin.history(),
                origin.offset(),
                0,
                0,
                0,
                generation.id(),
                SlotRange.of(session.slots().get()));
        session.store().watch(begun).write();
        recordWriter.write(begun);
        doubts.forgetAll();
        DoubtStore stored = session.doubtStore();
        stored.forget(stored.read());
        session.replicated().await();
    }

    /**
     * Copies the snapshot from the position that the shard's record has.
     *
     * @param ownSlots the slots whose keys are copied; null if the source has no slots
     */
    void run(ShardRecordWriter recordWriter, @Nullable BitSet ownSlots)
            throws RetryLaterException, InterruptedException, IOException {
        ShardRecord record = recordWriter.record();
        session.progress().phase(record.phase());
        SnapshotFile snapshot = generation.snapshot();
        if (snapshot == null) {
            throw new IllegalStateException("The snapshot is gone before it was carried over");
        }
        new LargeValues(session.primaries(), context.selection())
                .removeLeftovers(session.slots().get()::get);
        SnapshotCopy copy = new SnapshotCopy(
                snapshot,
                session.primaries(),
                context.targetFormat(),
                context.databases(),
                context.selection(),
                context.losses(),
                context.leftOut());
        KeyList before = formerKeys();
        // An empty target will have no keys to remove.
        boolean isEmpty = (before != null && before.isComplete())
                ? before.isEmpty()
                : session.sweep().findsNothing();
        // The only shard of a source finds its keys with one scan, and needs no list.
        hasListed = session.slots().get().equals(ownSlots);
        Observer observer =
                new Observer(copy, snapshot, recordWriter, ownSlots, isEmpty ? null : context.newBoundedKeySet());
        copyFrom(copy, snapshot, record.copiedTo(), observer);
        copy.facts().leftOut().forEach(type -> context.leftOut().accept(ModuleData.leftOut(type)));
        session.progress().snapshot(snapshot.length(), snapshot.length(), copy.keys());
        KeyHashes present = observer.present;
        if (present != null) {
            removeAllBut(present);
            while (present.nextPart()) {
                new SnapshotKeys(snapshot).forEach(observer::collect);
                removeAllBut(present);
            }
        }
        if (former != null) {
            former.close();
        }
        if (!context.own().isNamed() && context.options().member.isOnly()) { // others may have brought a library
            context.libraries()
                    .copied(
                            session.shardNumber(),
                            observer.libraries,
                            session.primaries().connections());
        }
        int database = copy.facts().streamDatabase();
        recordWriter.writeSafely(record.copiedTo(0)
                .at(record.history(), record.offset(), database)
                .in(ShardRecord.Phase.CATCH_UP));
    }

    /** The keys that the target had in the shard's slots before this copy; null if nobody has looked. */
    private @Nullable KeyList formerKeys() throws RetryLaterException, InterruptedException {
        return former == null || !former.isFor(session.slots().get())
                ? null
                : former.await(session.primaries(), () -> session.check(generation));
    }

    private void removeAllBut(KeyHashes present) throws RetryLaterException, InterruptedException {
        KeyList before = formerKeys();
        if (before != null) {
            session.sweep().allBut(present, before);
        } else {
            session.sweep().allBut(present);
        }
    }

    /** The keys of the snapshot that expire. The list is not complete unless {@link #run} has read them. */
    ExpiringKeys expiring() {
        if (!hasListed) {
            expiring.close();
        }
        return expiring;
    }

    @Override
    public void close() {
        expiring.close();
        if (former != null) {
            former.close();
        }
    }

    private void copyFrom(SnapshotCopy copy, SnapshotFile snapshot, long mark, Observer observer)
            throws RetryLaterException, InterruptedException, IOException {
        try {
            copy.run(mark, observer);
        } catch (TargetRefusedException e) {
            throw new OperatorNeededException(
                    new SnapshotKeys(snapshot).refusalAt(e.place(), String.valueOf(e.getMessage())), e);
        } catch (OperatorNeededException e) {
            throw session.discardSnapshot(generation, e);
        }
    }

    /** Collects the keys and libraries of the snapshot, and records how far it has been copied. */
    private final class Observer implements SnapshotCopy.Watch {
        private final SnapshotCopy copy;
        private final SnapshotFile snapshot;
        private final ShardRecordWriter recordWriter;
        private final @Nullable BitSet ownSlots;
        private final @Nullable KeyHashes present;
        private final Set<@Nullable String> libraries = new HashSet<>();
        private long writtenAt = context.now();

        Observer(
                SnapshotCopy copy,
                SnapshotFile snapshot,
                ShardRecordWriter recordWriter,
                @Nullable BitSet ownSlots,
                @Nullable KeyHashes present) {
            this.copy = copy;
            this.snapshot = snapshot;
            this.recordWriter = recordWriter;
            this.ownSlots = ownSlots;
            this.present = present;
        }

        @Override
        public boolean present(int database, ByteBuffer key) {
            boolean isCopied = collect(database, key.duplicate());
            if (isCopied && hasListed && copy.keyExpires()) {
                DatabaseKey atTarget = context.selection().atTarget(new DatabaseKey(database, key));
                if (!atTarget.isOwn()) {
                    expiring.add(atTarget);
                }
            }
            return isCopied;
        }

        private boolean collect(int database, ByteBuffer key) {
            // Leftover keys of a slot that the shard does not own are not its data.
            boolean isInOwnSlot = ownSlots == null || ownSlots.get(KeySlot.of(key));
            if (isInOwnSlot && present != null) {
                DatabaseKey atTarget = context.selection().atTarget(new DatabaseKey(database, key));
                present.add(atTarget.database(), atTarget.name());
            }
            return isInOwnSlot;
        }

        @Override
        public void library(byte @Nullable [] code) throws RetryLaterException, InterruptedException {
            libraries.add(code == null ? null : Libraries.name(new String(code, StandardCharsets.UTF_8)));
            if (code != null) {
                SharedLibraries.admit(session.primaries(), code);
            }
        }

        @Override
        public void marked(long place) throws RetryLaterException, InterruptedException {
            session.check(generation);
            session.progress().snapshot(place, snapshot.length(), copy.keys());
            if (context.now() - writtenAt > MARK_EVERY) {
                recordWriter.writeSafely(recordWriter.record().copiedTo(place));
                writtenAt = context.now();
            }
        }
    }
}
