package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlanner;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SnapshotFile;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
import java.io.IOException;
import java.util.BitSet;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Wires one source shard's copy to the classes that keep writes in order while slots migrate: the old owner's commands must reach the
 * target before the new owner's. It implements their callbacks, and keeps health checks and progress reports going while the copy waits for
 * another shard. Confined to one thread.
 */
final class SlotMigrationCoordinator implements SlotTakeover.TakeoverCallbacks {

    private static final long FINAL_BYTES_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final CopySession session;
    private final ShardRecordWriter recordWriter;
    /** Shared by all shards: each copy's applied offset, and each slot's holder. */
    private final SlotCoverage coverage;
    /** Waits for a slot's previous holder, and then makes this shard the holder. */
    private final SlotTakeover takeover;
    /** Blocks this shard's commands on slots that another shard still holds. */
    private final SlotGate slotGate;

    private final SourceNodes nodes;
    private final SuspectKeys suspectKeys;
    private final BooleanSupplier isStopped;
    // Null until set: the generation once the copy has resumed, and the others once it applies the stream.
    private @Nullable Generation generation;
    private @Nullable StreamApplier applier;
    private @Nullable ApplyPlanner planner;
    private @Nullable CatchUp catchUp;
    private @Nullable AtomicMigrationFilter filter;

    /** When the received stream last lacked nothing. A dissolved shard's last bytes get a timeout from then on. */
    private long streamCompleteNanos;

    SlotMigrationCoordinator(
            CopySession session,
            ShardRecordWriter recordWriter,
            SlotCoverage coverage,
            SourceNodes nodes,
            SuspectKeys suspectKeys,
            BooleanSupplier isStopped) {
        this.session = session;
        this.recordWriter = recordWriter;
        this.coverage = coverage;
        this.isStopped = isStopped;
        this.nodes = nodes;
        this.suspectKeys = suspectKeys;
        this.streamCompleteNanos = session.parts().nowNanos();
        this.takeover = new SlotTakeover(session.shardNumber(), coverage, nodes, session.parts()::nowNanos, this);
        this.slotGate = new SlotGate(session, coverage, nodes, takeover);
    }

    SlotGate slotGate() {
        return slotGate;
    }

    SlotTakeover takeover() {
        return takeover;
    }

    /** Creates the filter for the stream from the record's offset on. Call it after {@link #setGeneration}. */
    AtomicMigrationFilter newFilter() {
        Generation current = Objects.requireNonNull(generation);
        filter = new AtomicMigrationFilter(
                session,
                recordWriter,
                current,
                coverage,
                nodes,
                takeover,
                new SlotExports(session, current, coverage, nodes, suspectKeys, this));
        return filter;
    }

    /** Call it after {@link #newFilter}. */
    MovedKeyFilter newMovedKeyFilter() {
        return new MovedKeyFilter(
                session,
                Objects.requireNonNull(generation),
                coverage,
                suspectKeys,
                Objects.requireNonNull(filter)::hasUnmarkedCleanups);
    }

    /**
     * Takes over the slots that have arrived without a command. Returns whether the shard holds exactly its own slots, and imports none.
     *
     * @throws SlotsMovedException if the shard has dissolved before its whole stream arrived
     */
    boolean reconcile() throws RetryLaterException, InterruptedException {
        Objects.requireNonNull(filter).refreshSourceVersion();
        boolean isSettled = takeover.reconcile(Objects.requireNonNull(applier).enqueuedOffset());
        long nowNanos = session.parts().nowNanos();
        if (withFinalMarker(receivedOffset()) >= finalOffset()
                || session.slots().get().isEmpty()) {
            streamCompleteNanos = nowNanos;
        } else if (nowNanos - streamCompleteNanos > FINAL_BYTES_TIMEOUT_NANOS) {
            throw new SlotsMovedException(
                    Message.of("sync.slots.last-slot-left", coverage.shardName(session.shardNumber())));
        }
        return isSettled;
    }

    /** Counts the last marker of a dissolved shard as received. It changes no data, and Redis may disconnect its replicas before it. */
    private long withFinalMarker(long offset) throws RetryLaterException {
        int markerBytes = filter == null ? 0 : filter.successMarkerBytes();
        return markerBytes > 0 && offset + markerBytes == finalOffset() ? offset + markerBytes : offset;
    }

    /** Where the shard's stream ends; -1 unless the shard has dissolved. */
    private long finalOffset() throws RetryLaterException {
        return coverage.views(session.shardNumber()).finalOffset();
    }

    boolean coversSlot(int slot) {
        return coverage.holder(slot) == session.shardNumber();
    }

    /** Whether no other shard's copy writes the keys that this one has written in a slot. */
    boolean isOnlyWriterOf(int slot) {
        return session.source().polls().slots().isStaying(slot)
                && !coverage.hasTransferred(session.shardNumber(), slot);
    }

    /** Whether another shard's copy has taken a slot over, and with it the removal of any grace from its keys. */
    boolean hasHandedOver(int slot) {
        return !coversSlot(slot) && !session.source().polls().slots().isStaying(slot);
    }

    /** Opens the shard's spool to the other shards' copies. A new shard's spool stays closed to them until {@link #prepareNewShard}. */
    void setGeneration(Generation generation) throws IOException, InterruptedException {
        this.generation = generation;
        IncomingKeys.Start start = resumePoint(/* withSnapshot= */ null);
        coverage.importLog(session.shardNumber()).open(generation, recordWriter.record(), start.database());
        boolean isNewShard = recordWriter.phase() == ShardRecord.Phase.COPY
                && session.slots().get().isEmpty();
        coverage.setResumePoint(session.shardNumber(), isNewShard ? null : start);
    }

    /** Lets the other shards' copies read this shard's spool from the offset in its record. */
    void publishResumePoint() throws IOException, InterruptedException {
        coverage.setResumePoint(session.shardNumber(), resumePoint(/* withSnapshot= */ null));
    }

    private IncomingKeys.Start resumePoint(@Nullable SnapshotFile withSnapshot)
            throws IOException, InterruptedException {
        Generation current = Objects.requireNonNull(generation);
        ShardRecord record = recordWriter.record();
        SnapshotFile snapshot = record.phase() == ShardRecord.Phase.COPY ? current.snapshot() : null;
        int database = snapshot == null
                ? record.database()
                : RdbSplitter.factsOf(snapshot).streamDatabase();
        return new IncomingKeys.Start(current, record.offset(), database, withSnapshot);
    }

    /**
     * The slots of a new shard's snapshot.
     *
     * @param copied those whose keys are copied
     * @param replaced those in which the target must have no other keys
     */
    record SnapshotSlots(BitSet copied, BitSet replaced) {}

    /** Waits until the snapshot of a new shard may be copied. */
    SnapshotSlots prepareNewShard() throws RetryLaterException, InterruptedException, IOException {
        Generation current = Objects.requireNonNull(generation);
        SlotView view = takeover.readOwnView();
        ImportLog imports = takeover.readImportsSinceSnapshot(current);
        // Keys that MIGRATE has brought since the snapshot are in the target already, so their slots are not swept.
        BitSet replaced = (BitSet) view.owned().clone();
        imports.restoredSlots().stream()
                .filter(slot -> coverage.holder(slot) != SlotCoverage.NO_HOLDER)
                .forEach(replaced::clear);
        coverage.setSnapshotSlots(session.shardNumber(), replaced);
        if (imports.hasCompletedImportUpTo(takeover.ownPosition().offset())) {
            Message reason = Message.of("sync.slots.imported-since-snapshot");
            session.source().abandon(current, reason.toString());
            throw new RetryLaterException(reason);
        }
        coverage.setResumePoint(session.shardNumber(), resumePoint(current.snapshot()));
        takeover.awaitOtherShards(view);
        return new SnapshotSlots(view.ownedOrImporting(), replaced);
    }

    /** Tells the other copies up to when the target has this stream's writes, and whether a drain has applied all that it can. */
    void publishSynced(@Nullable Long streamNanos, boolean hasEnded) {
        coverage.setSynced(session.shardNumber(), streamNanos, hasEnded);
    }

    /** Lowers the time up to which the target has this stream's writes, if leaving slots have writes in other streams; null if unknown. */
    @Nullable
    Long syncedNanosOfSlots(long streamNanos) {
        return coverage.syncedNanosOfSlots(session.shardNumber(), streamNanos);
    }

    void setStream(StreamApplier applier, ApplyPlanner planner, CatchUp catchUp) {
        this.catchUp = catchUp;
        this.applier = applier;
        this.planner = planner;
    }

    @Override
    public void onWaiting() throws RetryLaterException, InterruptedException {
        checkHealth();
        if (applier != null) {
            // The awaited shard may need to exceed the memory for large commands, which only one may do at a time.
            applier.releaseOverLimit();
        }
    }

    @Override
    public void checkHealth() throws RetryLaterException, InterruptedException {
        if (isStopped.getAsBoolean()) {
            throw new RetryLaterException(Message.of("sync.copy.stopping"));
        }
        session.checkHealth(generation);
        publishProgress();
        if (applier != null && generation != null) {
            // The lag grows while the copy waits.
            session.progress()
                    .onStreamProgress(
                            applier.consistentOffset(),
                            applier.appliedOffset(),
                            generation.endOffset(),
                            applier.unitCount());
        }
    }

    /** Shows this copy's progress to the copies of the other shards. */
    void publishProgress() throws RetryLaterException, InterruptedException {
        if (applier != null) {
            applier.awaitSuspectKeysStored(); // a shard that takes slots over reads them
            boolean mayHaveGrace = !recordWriter.isLive();
            coverage.setAppliedOffset(session.shardNumber(), withFinalMarker(applier.appliedOffset()), mayHaveGrace);
        }
    }

    @Override
    public void applyQueued() throws RetryLaterException, InterruptedException {
        Objects.requireNonNull(applier).applyQueued();
        checkHealth();
    }

    @Override
    public boolean isSuspended() {
        return session.source().isSuspended();
    }

    @Override
    public long receivedOffset() {
        return generation == null ? -1 : generation.endOffset();
    }

    @Override
    public boolean delaysExpiry() {
        return planner == null || planner.delaysExpiry();
    }

    /** Adds the slots to the shard's progress record in the target, and schedules the removal of any grace from their keys. */
    @Override
    public void onSlotsGained(BitSet slots, boolean mayHaveGrace) throws RetryLaterException, InterruptedException {
        if (applier != null) {
            // The migration may not have written these keys again, so they stay suspect.
            SuspectKeyStore store = session.suspectKeyStore();
            KeySelection selection = session.parts().selection();
            store.readOfAllShards().stream()
                    .filter(key -> selection.selectsUserKey(key) && slots.get(selection.sourceSlot(key.bytes())))
                    .forEach(suspectKeys::add);
            store.persist(suspectKeys);
        }
        recordWriter.addSlots(slots, mayHaveGrace);
        if (mayHaveGrace && catchUp != null) {
            catchUp.restoreTimesAgain();
        }
    }

    @Override
    public void onKeysInherited() throws RetryLaterException, InterruptedException {
        Objects.requireNonNull(catchUp).onKeysInherited();
    }
}
