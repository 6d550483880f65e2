package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.BitSet;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Connects one shard's copy to the {@link Custody} of slots, and keeps its checks and its progress going while a unit waits for
 * another shard. Confined to one thread.
 */
final class ShardGate implements SlotTakeover.Copy, SlotImports.Copy {

    private final CopySession session;
    private final ShardRecordWriter recordWriter;
    private final Custody custody;
    private final SlotTakeover takeover;
    private final SlotGate gate;
    private final BooleanSupplier isStopped;
    private @Nullable Generation generation;
    private @Nullable StreamCopy copy;
    private @Nullable Planner planner;
    private @Nullable CatchUp catchUp;

    ShardGate(
            CopySession session,
            ShardRecordWriter recordWriter,
            Custody custody,
            SourceNodes nodes,
            BooleanSupplier isStopped) {
        this.session = session;
        this.recordWriter = recordWriter;
        this.custody = custody;
        this.isStopped = isStopped;
        this.takeover = new SlotTakeover(session.shardNumber(), custody, nodes, session.context()::now, this);
        this.gate = new SlotGate(session, custody, nodes, takeover, new SlotImports(this));
    }

    SlotGate gate() {
        return gate;
    }

    SlotTakeover takeover() {
        return takeover;
    }

    @Override
    public SlotImports.Outcome outcome(String name, Unit beginning)
            throws RetryLaterException, InterruptedException, IOException {
        return ImportEnd.await(name, beginning, Objects.requireNonNull(generation), session, this);
    }

    @Override
    public void takeOver(BitSet slots) throws RetryLaterException, InterruptedException {
        takeover.takeImported(session.context().selection().inSlots(slots).slots());
    }

    @Override
    public boolean has(int slot) {
        return custody.holder(slot) == session.shardNumber();
    }

    void setGeneration(Generation generation) {
        this.generation = generation;
    }

    void setStream(StreamCopy copy, Planner planner, CatchUp catchUp) {
        this.catchUp = catchUp;
        this.copy = copy;
        this.planner = planner;
    }

    @Override
    public void check() throws RetryLaterException {
        if (isStopped.getAsBoolean()) {
            throw new RetryLaterException("it is being stopped");
        }
        session.check(generation);
        publish();
        if (copy != null && generation != null) {
            copy.stepAside();
            // The lag grows while the copy waits.
            session.progress().stream(copy.heldUpTo(), copy.frontier(), generation.end(), copy.units());
        }
    }

    /** Shows this copy's progress to the copies of the other shards. */
    void publish() {
        if (copy != null) {
            custody.applied(session.shardNumber(), copy.frontier(), !recordWriter.isLive());
        }
    }

    @Override
    public long received() {
        return generation == null ? -1 : generation.end();
    }

    @Override
    public boolean delaysExpiry() {
        return planner == null || planner.delaysExpiry();
    }

    @Override
    public void gained(BitSet slots, boolean mayHaveGrace) throws RetryLaterException, InterruptedException {
        recordWriter.gained(slots, mayHaveGrace);
        if (mayHaveGrace && catchUp != null) {
            catchUp.restoreTimesAgain();
        }
    }
}
