package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.ApplyPlanner;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.spool.Generation;
import java.io.IOException;
import java.util.BitSet;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Wires one source shard's copy to the classes that keep writes in order while slots migrate: the old owner's commands must reach the
 * target before the new owner's. It implements their callbacks, and keeps health checks and progress reports going while the copy waits for
 * another shard. Confined to one thread.
 *
 * <p>"Grace" is the extension of expiry times that a lagging copy writes, and removes once it has caught up.
 */
final class SlotMigrationCoordinator implements SlotTakeover.TakeoverCallbacks, SlotImports.ImportCallbacks {

    private final CopySession session;
    private final ShardRecordWriter recordWriter;
    /**
     * Shared by all shards: each copy's applied offset, and each slot's holder (the shard from whose stream the slot's writes are taken).
     */
    private final SlotCoverage coverage;
    /** Waits for a slot's previous holder, and then makes this shard the holder. */
    private final SlotTakeover takeover;
    /** Blocks this shard's commands on slots that another shard still holds. */
    private final SlotGate slotGate;

    private final BooleanSupplier isStopped;
    // Null until set: the generation (the buffered snapshot and stream) once the copy has resumed, and the others once
    // it applies the stream.
    private @Nullable Generation generation;
    private @Nullable StreamApplier applier;
    private @Nullable ApplyPlanner planner;
    private @Nullable CatchUp catchUp;

    SlotMigrationCoordinator(
            CopySession session,
            ShardRecordWriter recordWriter,
            SlotCoverage coverage,
            SourceNodes nodes,
            BooleanSupplier isStopped) {
        this.session = session;
        this.recordWriter = recordWriter;
        this.coverage = coverage;
        this.isStopped = isStopped;
        this.takeover = new SlotTakeover(session.shardNumber(), coverage, nodes, session.context()::nowNanos, this);
        this.slotGate = new SlotGate(session, coverage, nodes, takeover, new SlotImports(this));
    }

    SlotGate slotGate() {
        return slotGate;
    }

    SlotTakeover takeover() {
        return takeover;
    }

    /** Reads ahead in the buffered stream until it shows whether an atomic slot import has succeeded or failed. */
    @Override
    public SlotImports.Outcome awaitOutcome(String importName, ReplicationUnit startUnit)
            throws RetryLaterException, InterruptedException, IOException {
        return ImportEndFinder.await(importName, startUnit, Objects.requireNonNull(generation), session, this);
    }

    @Override
    public void takeOver(BitSet slots) throws RetryLaterException, InterruptedException {
        takeover.takeOverImported(
                session.context().selection().restrictToSlots(slots).slots());
    }

    @Override
    public boolean coversSlot(int slot) {
        return coverage.holder(slot) == session.shardNumber();
    }

    void setGeneration(Generation generation) {
        this.generation = generation;
    }

    void setStream(StreamApplier applier, ApplyPlanner planner, CatchUp catchUp) {
        this.catchUp = catchUp;
        this.applier = applier;
        this.planner = planner;
    }

    @Override
    public void checkHealth() throws RetryLaterException {
        if (isStopped.getAsBoolean()) {
            throw new RetryLaterException("it is being stopped");
        }
        session.checkHealth(generation);
        publishProgress();
        if (applier != null && generation != null) {
            // Give up the right to exceed the shared memory limit for a large command, since the awaited shard may
            // need it.
            applier.releaseOverLimit();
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
    void publishProgress() {
        if (applier != null) {
            // The last argument: unless the copy is live (caught up), its expiry times may have grace.
            coverage.setAppliedOffset(session.shardNumber(), applier.appliedOffset(), !recordWriter.isLive());
        }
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
        recordWriter.addSlots(slots, mayHaveGrace);
        if (mayHaveGrace && catchUp != null) {
            catchUp.restoreTimesAgain();
        }
    }
}
