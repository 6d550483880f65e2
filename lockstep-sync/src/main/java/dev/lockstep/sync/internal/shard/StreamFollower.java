package dev.lockstep.sync.internal.shard;

import dev.lockstep.sync.internal.apply.ApplyQueue;
import dev.lockstep.sync.internal.apply.CrossSlots;
import dev.lockstep.sync.internal.apply.DoubtStore;
import dev.lockstep.sync.internal.apply.Doubts;
import dev.lockstep.sync.internal.apply.ForeignCommands;
import dev.lockstep.sync.internal.apply.Mending;
import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.apply.StreamCopy;
import dev.lockstep.sync.internal.apply.TransactionSender;
import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.DurableFrontier;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.trouble.Setback;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Follows the stream of a source shard whose snapshot the target has, until it is stopped. Confined to one thread. */
final class StreamFollower {

    private static final long SETTLE_EVERY = TimeUnit.SECONDS.toNanos(1);
    private static final Duration LATE_KEYS = Duration.ofSeconds(1);
    private static final int COMMANDS_TOGETHER = 2_048;
    /** With more lag a live copy counts as behind. */
    private static final long MOST_LAG_MILLIS = 1_000;

    /** The shard's copy, as the follower needs it. */
    interface Owner {
        boolean isStopped();

        /** Called at once, on an event loop, if a transaction failed and its effect is unknown. */
        void diverged(String why);

        /** Called repeatedly while the target is in step, and no key is known to differ. */
        void equal();
    }

    private final ShardWay way;
    private final CopyContext context;
    private final ShardMemory memory;
    private final Generation generation;
    private final @Nullable LaneGate gate;
    private final Owner owner;

    /** @param gate null if the source has no slots */
    StreamFollower(ShardWay way, ShardMemory memory, Generation generation, @Nullable LaneGate gate, Owner owner) {
        this.way = way;
        this.context = way.context();
        this.memory = memory;
        this.generation = generation;
        this.gate = gate;
        this.owner = owner;
    }

    /** @param doubts those of earlier sessions */
    void run(Doubts doubts) throws Setback, InterruptedException, IOException {
        ShardRecord record = memory.record();
        generation.releaseSnapshot();
        ApplyQueue queue = new ApplyQueue(record.offset(), COMMANDS_TOGETHER);
        way.store().checkpoints(record).forEach(queue::holds);
        DoubtStore keptDoubts = way.doubtStore();
        doubts.at(record.offset());
        doubts.begin(keptDoubts.read(), record.phase() != ShardRecord.Phase.CATCH_UP);
        Mending mending = new Mending(doubts, keptDoubts, way.reader(), mendedShard(), way.outlets(), context);
        Planner planner = new Planner(
                context.shape(),
                context.targetFormat(),
                context.selection(),
                context.wallClock(),
                generation.arrivals());
        CatchUp pace = new CatchUp(memory, planner, doubts, way, generation);
        StreamCopy copy = new StreamCopy(
                new CommandStream(generation.stream(), record.offset(), record.database(), CommandStream.MAX_BULK),
                record,
                planner,
                new CrossSlots(way.outlets(), way.slots(), context.selection(), context.libraries()),
                new TransactionSender(queue, way.outlets(), record, doubts, keptDoubts, owner::diverged),
                doubts,
                pace,
                gate == null ? null : gate.gate(),
                new ForeignCommands(way.reader(), context.leftOut()));
        if (gate != null) {
            gate.streams(copy, planner, pace);
        }
        follow(copy, pace, doubts, mending);
        copy.drain();
    }

    private void follow(StreamCopy copy, CatchUp pace, Doubts doubts, Mending mending)
            throws Setback, InterruptedException, IOException {
        DurableFrontier durable =
                new DurableFrontier(way.replicated(), memory.record().offset(), context.now());
        boolean settled = gate == null;
        boolean guarded = false;
        Promptness promptness = new Promptness(generation.end(), context::now);
        Promptness mended = new Promptness(generation.end(), context::now, LATE_KEYS);
        while (!owner.isStopped()) {
            if (pace.isLive() && !guarded) {
                new LossGuard(way).arm(); // before the progress shows the caller that the copy is live
                guarded = true;
            }
            way.progress().phase(memory.phase());
            copy.turn(pace.isPatient());
            way.check(generation);
            if (gate != null) {
                gate.publish();
                settled = gate.takeover().isDue(SETTLE_EVERY) ? gate.takeover().settle() : settled;
            }
            doubts.at(copy.frontier());
            long lag = way.progress().stream(doubts.heldUpTo(), copy.frontier(), generation.end(), copy.units());
            boolean streams = way.source().isStreaming();
            pace.turn(
                    copy,
                    promptness.isPrompt(copy.frontier(), generation.end()) && settled && streams,
                    lag > MOST_LAG_MILLIS || !streams);
            if (pace.mayMend()) {
                mending.turn(copy, generation);
            } else {
                mending.rest(copy);
            }
            // While unknown commands keep arriving, some key is always in doubt.
            if (mending.isDone() || (pace.mayMend() && mended.isPrompt(doubts.heldUpTo(), copy.frontier()))) {
                pace.mended();
                if (pace.isLive()) {
                    owner.equal();
                }
            }
            if (durable.turn(copy.frontier(), context.now())) {
                memory.write(memory.record()
                        .at(
                                generation.historyAt(durable.offset()),
                                durable.offset(),
                                copy.databaseAt(durable.offset())));
                generation.release(durable.offset());
            }
        }
    }

    private Mending.Shard mendedShard() {
        return new Mending.Shard() {
            @Override
            public boolean has(int slot) {
                return gate == null || gate.has(slot);
            }

            @Override
            public boolean takes(int slot) throws Setback, InterruptedException {
                return gate != null && gate.takeover().takes(slot);
            }

            @Override
            public void mended() throws Setback, InterruptedException {
                memory.write(memory.record().mended());
            }
        };
    }
}
