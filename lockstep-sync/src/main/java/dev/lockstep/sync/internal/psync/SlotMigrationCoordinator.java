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
 * Connects one source shard's copy to the {@link SlotCoverage}, which orders the shards' replication streams while slots migrate. It keeps the
 * copy's health checks and progress reports going while a command waits for another shard. Confined to one thread.
 *
 * <p>"Grace" is the extension of expiry times that a lagging copy writes, and removes once it has caught up.
 */
final class SlotMigrationCoordinator implements SlotTakeover.TakeoverCallbacks, SlotImports.ImportCallbacks {

    private final CopySession session;
    private final ShardRecordWriter recordWriter;
    private final SlotCoverage coverage;
    private final SlotTakeover takeover;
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
            // The awaited shard may need the shared memory for large commands.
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

    @Override
    public void onSlotsGained(BitSet slots, boolean mayHaveGrace) throws RetryLaterException, InterruptedException {
        recordWriter.addSlots(slots, mayHaveGrace);
        if (mayHaveGrace && catchUp != null) {
            catchUp.restoreTimesAgain();
        }
    }
}
