package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.psync.LiveDecision.Stage;
import dev.lockstep.sync.internal.psync.LiveDecision.Step;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Position;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes the steps that {@link LiveDecision} chooses for the copy of one source shard. Confined to one thread. */
final class CatchUp implements StreamCopy.Ahead {
    private static final Logger LOG = LoggerFactory.getLogger(CatchUp.class);
    private static final long AGAIN = TimeUnit.MILLISECONDS.toNanos(500);

    /** Work that is done page by page, so that renewals in the stream need not wait for its end. */
    private interface Pages {
        /** False if that was the last one. */
        boolean page() throws RetryLaterException, InterruptedException;
    }

    private final ShardRecordWriter memory;
    private final Planner planner;
    private final KeysInDoubt doubts;
    private final CopySession session;
    private final Generation generation;
    private final CopyContext context;
    /** The source's offset when it was last asked, which was after the copy fell behind. */
    private long goal = Long.MAX_VALUE;

    private long askedAt;
    private @Nullable PossiblyExpiredKeys late;
    private @Nullable Pages pages;
    private Stage stage = Stage.DELAYING;
    /** Whether keys that {@code late} does not list may have grace. */
    private boolean othersHaveGrace;

    CatchUp(ShardRecordWriter memory, Planner planner, KeysInDoubt doubts, CopySession session, Generation generation) {
        this.session = session;
        this.memory = memory;
        this.planner = planner;
        this.doubts = doubts;
        this.generation = generation;
        this.context = session.context();
        if (memory.phase() == ShardRecord.Phase.CATCH_UP) {
            planner.graceful(true); // as everything has been since the full copy
        } else {
            fallBehind(memory.phase() == ShardRecord.Phase.LIVE);
        }
    }

    private void fallBehind(boolean nothingHasGrace) {
        planner.graceful(true);
        late = new PossiblyExpiredKeys(session.primaries(), doubts, context, nothingHasGrace);
        stage = Stage.DELAYING;
        pages = null;
        goal = Long.MAX_VALUE;
        askedAt = context.now() - AGAIN;
    }

    @Override
    public void read(List<Unit> units) throws RetryLaterException, InterruptedException {
        PossiblyExpiredKeys looked = late;
        if (looked == null || units.stream().allMatch(Unit::isEmpty)) {
            return;
        }
        if (memory.phase() == ShardRecord.Phase.LIVE) {
            memory.become(ShardRecord.Phase.BEHIND); // before anything has grace
        }
        looked.look(units, planner.isGraceful());
    }

    /** Takes the next step, and restores one page of expiry times if that is due. */
    void turn(StreamCopy copy, LiveDecision.Stream stream) throws RetryLaterException, InterruptedException {
        Step step = LiveDecision.next(stage, stream, hasReachedSource(copy));
        if (step == Step.ASK_SOURCE) {
            askSource();
            step = LiveDecision.next(stage, stream, hasReachedSource(copy));
        }
        if (step == Step.FALL_BEHIND) {
            copy.drain(); // what was planned with true times
            fallBehind(isLive());
        } else if (step == Step.RESTORE_TIMES) {
            planner.graceful(false);
            pages = pages();
            stage = Stage.RESTORING;
        }
        if (pages != null) {
            copy.drain();
            if (!pages.page()) {
                pages = null;
                othersHaveGrace = false;
                stage = Stage.REPAIRING;
            }
        }
    }

    /** Restores the true expiry times once more, because keys with grace have come from another shard. */
    void again() {
        othersHaveGrace = true;
        stage = Stage.DELAYING;
        pages = null;
    }

    private boolean hasReachedSource(StreamCopy copy) {
        return late == null || copy.taken() >= goal;
    }

    private void askSource() throws InterruptedException {
        if (context.now() - askedAt >= AGAIN) {
            askedAt = context.now();
            try {
                Position source = session.reader().position();
                // Offsets of another history say nothing of this one, which the source has left.
                goal = source.history().equals(generation.history()) ? source.offset() : Long.MAX_VALUE;
            } catch (RetryLaterException | OperatorNeededException e) {
                LOG.info("Where the source stands cannot be asked: {}; once more soon", e.getMessage());
            }
        }
    }

    private Pages pages() throws RetryLaterException, InterruptedException {
        Collection<DatabaseKey> graced = late == null || othersHaveGrace ? null : late.graced();
        if (graced == null) {
            if (memory.phase() != ShardRecord.Phase.BEHIND) {
                memory.become(ShardRecord.Phase.BEHIND);
            }
            return session.sweep().trueTimes()::page;
        }
        return new GraceRemoval(session.primaries(), graced)::page;
    }

    /** Whether the only work is to wait for the stream. */
    boolean isPatient() {
        return stage != Stage.RESTORING;
    }

    boolean isLive() {
        return stage == Stage.LIVE;
    }

    Stage stage() {
        return stage;
    }

    /** Records in the target that the copy is live, unless it is so already. */
    void goLive() throws RetryLaterException, InterruptedException {
        if (memory.phase() != ShardRecord.Phase.LIVE) {
            memory.become(ShardRecord.Phase.LIVE);
        }
        late = null;
        stage = Stage.LIVE;
    }
}
