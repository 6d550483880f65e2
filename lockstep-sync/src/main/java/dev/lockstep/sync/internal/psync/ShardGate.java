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

/** Connects one lane to the {@link Custody} of slots, and does the lane's work while units wait at its gate. Confined to one thread. */
final class ShardGate implements SlotTakeover.Keeping, SlotImports.Lane {

    /** Throws if the lane must stop. */
    @FunctionalInterface
    interface Check {
        /** @param generation from which it copies; null if it has not begun */
        void check(@Nullable Generation generation) throws RetryLaterException;
    }

    private final int lane;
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
    private @Nullable ShardRecordWriter memory;

    ShardGate(
            int lane,
            Custody custody,
            SourceNodes nodes,
            ShardArrival source,
            ShardProgress progress,
            LongSupplier clock,
            Check check) {
        this.progress = progress;
        this.source = source;
        this.clock = clock;
        this.lane = lane;
        this.custody = custody;
        this.check = check;
        this.takeover = new SlotTakeover(lane, custody, nodes, clock, this);
        this.gate = new SlotGate(lane, custody, nodes, clock, takeover, new SlotImports(this));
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
        return custody.holder(slot) == lane;
    }

    void remembers(ShardRecordWriter by) {
        memory = by;
    }

    void reads(Generation from) {
        generation = from;
    }

    void streams(StreamCopy by, Planner withTimes, CatchUp at) {
        catchUp = at;
        copy = by;
        planner = withTimes;
    }

    @Override
    public void check() throws RetryLaterException {
        check.check(generation);
        publish();
        if (copy != null && generation != null) {
            // The lag grows while the lane waits.
            progress.stream(copy.heldUpTo(), copy.frontier(), generation.end(), copy.units());
        }
    }

    /** Publishes this lane's progress to the other lanes. */
    void publish() {
        if (copy != null) {
            custody.applied(lane, copy.frontier(), memory == null || !memory.isLive());
        }
    }

    @Override
    public long received() {
        return generation == null ? -1 : generation.end();
    }

    @Override
    public boolean isGraceful() {
        return planner == null || planner.isGraceful();
    }

    @Override
    public void gained(BitSet slots, boolean late) throws RetryLaterException, InterruptedException {
        if (memory != null) {
            memory.gained(slots, late);
            if (late && catchUp != null) {
                catchUp.again();
            }
        }
    }
}
