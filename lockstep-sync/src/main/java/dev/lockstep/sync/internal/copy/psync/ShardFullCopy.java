package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.format.internal.rdb.ModuleData;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.PreexistingKeys;
import dev.lockstep.sync.internal.transfer.apply.FunctionLibraries;
import dev.lockstep.sync.internal.transfer.apply.SharedLibraries;
import dev.lockstep.sync.internal.transfer.apply.SnapshotCopier;
import dev.lockstep.sync.internal.transfer.apply.SnapshotInspector;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.KeyList;
import dev.lockstep.sync.internal.transfer.spool.SnapshotFile;
import dev.lockstep.sync.internal.transfer.spool.StreamStart;
import dev.lockstep.sync.internal.transfer.state.RandomIds;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.TargetRefusedException;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Copies the snapshot of one source shard, and removes the target's keys that the snapshot lacks. Its position is saved in the shard's
 * record, so that an interrupted copy can resume. It lists the expiring keys, whose grace is removed later. Confined to one thread.
 */
final class ShardFullCopy implements AutoCloseable {

    private static final long CHECKPOINT_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Generation generation;
    private final CopySession session;
    private final CopyParts parts;
    private final ExpiringKeys expiringKeys;
    private PreexistingKeys.@Nullable Request preexistingRequest;
    private boolean listsExpiringKeys;

    ShardFullCopy(CopySession session, Generation generation) {
        this.session = session;
        this.generation = generation;
        this.parts = session.parts();
        this.expiringKeys = new ExpiringKeys(session, generation.newKeyList("expiring"));
    }

    /** Requests a list of the target's keys in the shard's slots. Call it before waiting for other shards, so that one scan serves all. */
    void requestPreexistingKeys() {
        preexistingRequest = parts.preexistingKeys().request(session.slots().get(), generation.newKeyList("former"));
    }

    /** Records in the target that a new full copy has begun. The snapshot must have passed the {@link SnapshotChecks}. */
    void begin(ShardRecordWriter recordWriter, SuspectKeys suspectKeys)
            throws RetryLaterException, InterruptedException, IOException {
        // With --existing wipe, the target is emptied only now, just before the first write.
        parts.pendingWipe().runIfPending(session.primaries());
        session.evictions().recordBaseline();
        StreamStart origin = generation.origin();
        ShardRecord initialRecord = new ShardRecord(
                session.shardNumber(),
                RandomIds.next(),
                ShardRecord.Phase.COPY,
                origin.replicationId(),
                origin.offset(),
                /* database= */ 0,
                /* snapshotPosition= */ 0,
                /* repairs= */ 0,
                generation.id(),
                SlotRange.of(session.slots().get()),
                RdbSplitter.factsOf(Objects.requireNonNull(generation.snapshot()))
                        .slotImports());
        session.store().watchCanaries(initialRecord).write(); // markers whose absence later shows a loss of data
        recordWriter.write(initialRecord);
        // A full copy overwrites everything, so no key is suspected of differing any more.
        suspectKeys.clear();
        SuspectKeyStore suspectKeyStore = session.suspectKeyStore();
        suspectKeyStore.remove(suspectKeyStore.read());
        session.replicaWait().await();
    }

    /**
     * Copies the snapshot, starting at the position saved in the shard's record, and then sets the record's phase to CATCH_UP.
     *
     * @param ownSlots the slots whose keys are copied; null if the source is not a cluster
     * @param sweptSlots the slots in which the target must have no other keys than the snapshot's
     */
    void run(ShardRecordWriter recordWriter, @Nullable BitSet ownSlots, BitSet sweptSlots)
            throws RetryLaterException, InterruptedException, IOException {
        ShardRecord record = recordWriter.record();
        session.progress().setPhase(record.phase());
        SnapshotFile snapshot = generation.snapshot();
        if (snapshot == null) {
            throw new IllegalStateException(
                    "Internal error: the snapshot was discarded before it was copied to the target");
        }
        // Delete the partly built large values of an earlier attempt.
        parts.newValueWriter(session.primaries())
                .removeLeftovers(session.slots().get()::get);

        // 1. Find out whether the target has keys that the snapshot may lack.
        SnapshotCopier copier = new SnapshotCopier(
                snapshot,
                session.primaries(),
                parts.targetAccess().format(),
                parts.targetAccess().databaseCount(),
                parts.selection(),
                parts.options().allowedLosses,
                parts.warnings());
        TargetSweep sweep = new TargetSweep(session.primaries(), sweptSlots, parts.selection());
        KeyList preexisting = preexistingKeys(sweptSlots);
        boolean isTargetEmpty =
                (preexisting != null && preexisting.isComplete()) ? preexisting.isEmpty() : sweep.isKnownEmpty();

        // 2. Copy the snapshot. Unless the target is empty, remember the hashes of its keys.
        copier.setLargeValueLocks(parts.targetAccess()::largeValueLock);
        copier.setMayOverwrite(!isTargetEmpty);
        // The list of expiring keys must have exactly the shard's slots. Without a cluster, one scan is as good.
        listsExpiringKeys = session.slots().get().equals(ownSlots);
        KeyHashSet snapshotKeys = isTargetEmpty
                ? null
                : KeyHashes.newBoundedSet(parts.targetAccess().memory());
        Observer observer = new Observer(copier, snapshot, recordWriter, ownSlots, snapshotKeys);
        copyFrom(copier, snapshot, record.snapshotPosition(), observer);
        copier.facts().skippedModuleTypes().forEach(type -> parts.warnings().accept(ModuleData.notCopiedWarning(type)));
        session.progress().onSnapshotProgress(snapshot.length(), snapshot.length(), copier.keysRead());

        // 3. Remove what the snapshot lacks, and record the end of the full copy.
        if (snapshotKeys != null) {
            deleteAllExcept(snapshotKeys, sweep, preexisting);
            // If the keys' hashes do not fit into memory at once, each partition needs its own pass.
            while (snapshotKeys.nextPartition()) {
                new SnapshotInspector(snapshot).forEach(observer::collect);
                deleteAllExcept(snapshotKeys, sweep, preexisting);
            }
        }
        if (preexistingRequest != null) {
            preexistingRequest.close();
        }
        removeStaleLibraries(observer.libraries);
        int database = copier.facts().streamDatabase();
        recordWriter.writeDurably(record.withSnapshotPosition(0)
                .withPosition(record.replicationId(), record.offset(), database)
                .withPhase(ShardRecord.Phase.CATCH_UP));
    }

    /** Removes the target's function libraries that no shard has, unless another application, copy or member may have loaded them. */
    private void removeStaleLibraries(Set<@Nullable String> ofSnapshot)
            throws RetryLaterException, InterruptedException {
        if (!parts.selection().sharesTarget() && parts.options().member.isOnly()) {
            parts.libraries()
                    .onSnapshotCopied(
                            session.shardNumber(),
                            ofSnapshot,
                            session.primaries().connections());
        }
    }

    /** The keys that the target had in these slots before this copy; null if they were not listed. */
    private @Nullable KeyList preexistingKeys(BitSet slots) throws RetryLaterException, InterruptedException {
        return preexistingRequest == null || !preexistingRequest.isFor(slots)
                ? null
                : preexistingRequest.await(session.primaries(), () -> session.checkHealth(generation));
    }

    private static void deleteAllExcept(KeyHashSet snapshotKeys, TargetSweep sweep, @Nullable KeyList preexisting)
            throws RetryLaterException, InterruptedException {
        if (preexisting != null) {
            sweep.deleteAllExcept(snapshotKeys, preexisting);
        } else {
            sweep.deleteAllExcept(snapshotKeys);
        }
    }

    /** Hands over the list of the snapshot's expiring keys, marked as incomplete unless {@link #run} has filled it. */
    ExpiringKeys expiringKeys() {
        if (!listsExpiringKeys) {
            expiringKeys.close();
        }
        return expiringKeys;
    }

    @Override
    public void close() {
        expiringKeys.close();
        if (preexistingRequest != null) {
            preexistingRequest.close();
        }
    }

    private void copyFrom(SnapshotCopier copier, SnapshotFile snapshot, long resumePosition, Observer observer)
            throws RetryLaterException, InterruptedException, IOException {
        try {
            copier.run(resumePosition, observer);
        } catch (TargetRefusedException e) {
            throw new OperatorNeededException(
                    "The snapshot cannot be copied at "
                            + new SnapshotInspector(snapshot)
                                    .describeErrorAt(e.position(), String.valueOf(e.getMessage())),
                    e);
        } catch (OperatorNeededException e) {
            throw session.discardSnapshot(generation, e);
        }
    }

    /** Collects the keys and libraries of the snapshot, and records how far it has been copied. */
    private final class Observer implements SnapshotCopier.Callbacks {
        private final SnapshotCopier copier;
        private final SnapshotFile snapshot;
        private final ShardRecordWriter recordWriter;
        private final @Nullable BitSet ownSlots;
        private final @Nullable KeyHashSet snapshotKeys;
        private final Set<@Nullable String> libraries = new HashSet<>();
        private long lastCheckpointNanos = parts.nowNanos();
        private long reportedBytes;

        Observer(
                SnapshotCopier copier,
                SnapshotFile snapshot,
                ShardRecordWriter recordWriter,
                @Nullable BitSet ownSlots,
                @Nullable KeyHashSet snapshotKeys) {
            this.copier = copier;
            this.snapshot = snapshot;
            this.recordWriter = recordWriter;
            this.ownSlots = ownSlots;
            this.snapshotKeys = snapshotKeys;
        }

        @Override
        public boolean acceptKey(int database, ByteBuffer key) {
            boolean isCopied = collect(database, key.duplicate());
            if (isCopied && listsExpiringKeys && copier.currentKeyExpires()) {
                DatabaseKey atTarget = parts.selection().toTargetKey(new DatabaseKey(database, key));
                if (!atTarget.isMetadataKey()) {
                    expiringKeys.add(atTarget);
                }
            }
            return isCopied;
        }

        /** Returns whether the key is in a copied slot. If so, remembers it as a key that must not be deleted from the target. */
        private boolean collect(int database, ByteBuffer key) {
            // Leftover keys of a slot that the shard does not own are not its data.
            boolean isInOwnSlot = ownSlots == null || ownSlots.get(KeySlot.of(key));
            if (isInOwnSlot && snapshotKeys != null) {
                DatabaseKey atTarget = parts.selection().toTargetKey(new DatabaseKey(database, key));
                snapshotKeys.add(atTarget.database(), atTarget.name());
            }
            return isInOwnSlot;
        }

        @Override
        public void onLibrary(byte[] code) throws RetryLaterException, InterruptedException {
            libraries.add(FunctionLibraries.parseName(new String(code, StandardCharsets.UTF_8)));
            // In a shared target, this throws rather than replace another's library of the same name.
            SharedLibraries.claimLibrary(session.primaries(), code);
        }

        /** Progress within a large value: receiving it counts for the first half, sending it for the second. Either link may be slow. */
        @Override
        public void onValueRead(long start, long position) {
            report((start + position) / 2);
        }

        @Override
        public void onValueSent(long start, long end, double fraction) {
            report(start + (long) ((end - start) * (1 + fraction) / 2));
        }

        private void report(long position) {
            reportedBytes = Math.max(reportedBytes, position);
            session.progress().onSnapshotProgress(reportedBytes, snapshot.length(), copier.keysRead());
        }

        @Override
        public void onAcknowledged(long position) throws RetryLaterException, InterruptedException {
            session.checkHealth(generation);
            report(position);
            if (parts.nowNanos() - lastCheckpointNanos > CHECKPOINT_INTERVAL_NANOS) {
                recordWriter.writeDurably(recordWriter.record().withSnapshotPosition(position));
                lastCheckpointNanos = parts.nowNanos();
            }
        }
    }
}
