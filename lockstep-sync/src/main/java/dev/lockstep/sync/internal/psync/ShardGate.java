package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.io.IOException;
import java.util.BitSet;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Connects one shard's copy to the {@link Custody} of slots, and keeps its checks and its progress going while a unit waits for
 * another shard. Confined to one thread.
 */
final class ShardGate implements SlotTakeover.Copy, SlotImports.Copy {

    /** Throws if the shard's copy must stop. */
    @FunctionalInterface
    interface Check {
        /** @param generation from which it copies; null if it has not begun */
        void check(@Nullable Generation generation) throws RetryLaterException;
    }

    private final int shardNumber;
    private final Custody custody;
    private final SlotTakeover takeover;
    private final SlotGate gate;
    private final Check check;
    private final ShardArrival source;
    private final ShardProgress progress;
    private final LongSupplier clock;
    private @Nullable Generation generation;
    private @Nullable StreamCopy copy;
    private @Nullable Planner planner;
    private @Nullable CatchUp catchUp;
    private @Nullable ShardRecordWriter recordWriter;

    ShardGate(
            int shardNumber,
            Custody custody,
            SourceNodes nodes,
            ShardArrival source,
            ShardProgress progress,
            LongSupplier clock,
            Check check) {
        this.progress = progress;
        this.source = source;
        this.clock = clock;
        this.shardNumber = shardNumber;
        this.custody = custody;
        this.check = check;
        this.takeover = new SlotTakeover(shardNumber, custody, nodes, clock, this);
        this.gate = new SlotGate(shardNumber, custody, nodes, clock, takeover, new SlotImports(this));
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
        return new ImportEnd(Objects.requireNonNull(generation), source, clock, this).await(name, beginning);
    }

    @Override
    public void takeOver(BitSet slots) throws RetryLaterException, InterruptedException {
        takeover.takeImported(slots);
    }

    @Override
    public boolean has(int slot) {
        return custody.holder(slot) == shardNumber;
    }

    void setRecordWriter(ShardRecordWriter recordWriter) {
        this.recordWriter = recordWriter;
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
        check.check(generation);
        publish();
        if (copy != null && generation != null) {
            // The lag grows while the copy waits.
            progress.stream(copy.heldUpTo(), copy.frontier(), generation.end(), copy.units());
        }
    }

    /** Shows this copy's progress to the copies of the other shards. */
    void publish() {
        if (copy != null) {
            custody.applied(shardNumber, copy.frontier(), recordWriter == null || !recordWriter.isLive());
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
        if (recordWriter != null) {
            recordWriter.gained(slots, mayHaveGrace);
            if (mayHaveGrace && catchUp != null) {
                catchUp.restoreTimesAgain();
            }
        }
    }
}
