package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.command.AllowedLosses;
import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.TargetFit;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.LargeCommands;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Follows the stream of a source shard whose snapshot the target has, until it is stopped. Confined to one thread. */
final class StreamFollower {

    private static final long SETTLE_EVERY = TimeUnit.SECONDS.toNanos(1);
    private static final Duration MOST_REPAIR_LAG = Duration.ofSeconds(1);
    private static final int TRANSACTION_COMMANDS = 2_048;

    /** The shard's copy, as the follower needs it. */
    interface Owner {
        boolean isStopped();

        /** Called at once, on an event loop, if a transaction failed and its effect is unknown. */
        void diverged(String why);

        /** Called repeatedly while the target is in step, and no key is known to differ. */
        void inStep();

        /** Called repeatedly with the reason why the copy does not become live; empty if there is none. */
        void stalled(String why);
    }

    private final CopySession session;
    private final CopyContext context;
    private final ShardRecordWriter recordWriter;
    private final Generation generation;
    private final @Nullable ShardGate gate;
    private final Owner owner;

    /** @param gate null if the source has no slots */
    StreamFollower(
            CopySession session,
            ShardRecordWriter recordWriter,
            Generation generation,
            @Nullable ShardGate gate,
            Owner owner) {
        this.session = session;
        this.context = session.context();
        this.recordWriter = recordWriter;
        this.generation = generation;
        this.gate = gate;
        this.owner = owner;
    }

    /** @param doubts and {@code expiries}: including those of earlier sessions */
    void run(KeysInDoubt doubts, ExpiryTable expiries, ExpiringKeys expiring, FlushGuard flushGuard)
            throws RetryLaterException, InterruptedException, IOException {
        ShardRecord record = recordWriter.record();
        generation.releaseSnapshot();
        ApplyQueue<TargetNode> queue = new ApplyQueue<>(
                record.offset(), session.primaries().distance().batch(TRANSACTION_COMMANDS), session.primaries()::of);
        session.store().checkpoints(record).forEach(queue::holds);
        doubts.appliedUpTo(record.offset());
        doubts.begin(session.doubtStore().read(context.selection()), record.phase() != ShardRecord.Phase.CATCH_UP);
        session.reader().measure();
        LateWrites lateWrites = new LateWrites(session, expiries, doubts);
        Planner planner = new Planner(
                new TargetFit(
                        context.shape(),
                        context.targetFormat(),
                        new AllowedLosses(context.losses(), context.leftOut())),
                context.selection(),
                context.wallClock(),
                generation.arrivals());
        planner.keepInPlace(context.fence()::keys);
        if (session.reader().isRedisBefore7()) {
            planner.expectClaimsOfDeletedEntries();
        } else if (!context.targetFormat().knows(RdbFormat.REDIS_7)) {
            planner.readClaimedEntries();
        }
        CatchUp catchUp = new CatchUp(recordWriter, planner, doubts, lateWrites, expiring, session, generation);
        CommandStream stream =
                new CommandStream(generation.stream(), record.offset(), record.database(), CommandStream.MAX_BULK);
        LargeCommands.Claim claim = context.memory().largeCommands().newClaim();
        StreamCopy copy = new StreamCopy(
                session,
                stream,
                claim,
                record,
                planner,
                new TransactionSender(session, queue, record.copyId(), doubts, lateWrites, owner::diverged),
                doubts,
                catchUp,
                flushGuard,
                gate == null ? null : gate.gate());
        if (gate != null) {
            gate.setStream(copy, planner, catchUp);
        }
        try (claim) {
            follow(copy, catchUp, doubts, lateWrites);
        }
        copy.drain();
        copy.confirmDoubts();
    }

    private void follow(StreamCopy copy, CatchUp catchUp, KeysInDoubt doubts, LateWrites lateWrites)
            throws RetryLaterException, InterruptedException, IOException {
        DurableFrontier durable =
                new DurableFrontier(session.replicated(), recordWriter.record().offset(), context.now());
        KeyRepair repair = new KeyRepair(session, copy, doubts, lateWrites, recordWriter, gate);
        Stall stall = new Stall(generation.end() - copy.frontier(), context.now());
        boolean settled = gate == null;
        boolean guardArmed = false;
        Promptness promptness = new Promptness(generation.end(), context::now);
        Promptness repairPromptness = new Promptness(generation.end(), context::now, MOST_REPAIR_LAG);
        while (!owner.isStopped()) {
            if (catchUp.isLive() && !guardArmed) {
                session.armLossGuard();
                guardArmed = true;
            }
            // After a start, the record only says that an earlier process was live.
            if (recordWriter.phase() != ShardRecord.Phase.LIVE
                    || session.source().isStreaming()) {
                session.progress().phase(recordWriter.phase());
            }
            lateWrites.watchIfFar();
            copy.applyAvailable(catchUp.mayWaitForStream());
            session.check(generation);
            if (gate != null) {
                gate.publish();
                settled = gate.takeover().isDue(SETTLE_EVERY) ? gate.takeover().settle() : settled;
            }
            doubts.appliedUpTo(copy.frontier());
            long lag = session.progress().stream(doubts.heldUpTo(), copy.frontier(), generation.end(), copy.units());
            Trips trips = session.trips();
            boolean prompt = promptness.isPrompt(copy.frontier(), generation.end(), trips.allowanceMillis());
            LiveDecision.Stream stream =
                    new LiveDecision.Stream(session.source().isStreaming(), lag, prompt, settled, trips);
            long waiting = generation.end() - copy.frontier();
            owner.stalled(
                    stall.why(new Stall.State(catchUp.stage(), stream, waiting, copy.crossingNanos()), context.now()));
            catchUp.advance(copy, stream);
            boolean repairKeepsUp = false;
            if (LiveDecision.mayRepair(catchUp.stage())) {
                repair.advance(generation);
                repairKeepsUp = !repair.isDone()
                        && repairPromptness.isPrompt(doubts.heldUpTo(), copy.frontier(), 2 * trips.allowanceMillis());
            } else {
                repair.suspend();
            }
            if (LiveDecision.goesLive(catchUp.stage(), repair.isDone(), repairKeepsUp)) {
                catchUp.goLive();
                owner.inStep();
            }
            if (durable.poll(copy.resumable(), context.now())) {
                copy.confirmDoubts();
                recordWriter.write(recordWriter
                        .record()
                        .at(
                                generation.historyAt(durable.offset()),
                                durable.offset(),
                                copy.databaseAt(durable.offset())));
                generation.release(durable.offset());
            }
        }
    }
}
