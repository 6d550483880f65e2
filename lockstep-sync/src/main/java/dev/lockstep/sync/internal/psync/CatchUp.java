package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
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

/**
 * Decides whether the copy of one source shard is in step, and does the work that brings it back in step. Confined to one thread.
 *
 * <pre>
 * CATCH_UP → BEHIND   all that had arrived has been applied, and the true expiry times are being restored
 * BEHIND   → LIVE     that is done, and no key is in doubt
 * LIVE     → BEHIND   it is behind, or may be, and there is something to be applied
 * </pre>
 */
final class CatchUp implements StreamCopy.Ahead {
    /* After a start it is unknown how long nothing was applied, and which keys expired meanwhile. So the copy counts as behind
     * until it has seen that nothing is missing. The received bytes do not prove that, since more may be in transit. So the
     * source's primary is asked for its offset, and the copy must reach it. */

    private static final Logger LOG = LoggerFactory.getLogger(CatchUp.class);
    private static final long AGAIN = TimeUnit.MILLISECONDS.toNanos(500);

    /** Work that is done page by page, so that renewals in the stream need not wait for its end. */
    private interface Pages {
        /** False if that was the last one. */
        boolean page() throws RetryLaterException, InterruptedException;
    }

    /** The phase in the target's record of the source shard. */
    interface Memory {
        ShardRecord.Phase phase();

        /** Records a phase once the replicas have all earlier writes, and waits until they have the record too. */
        void become(ShardRecord.Phase phase) throws RetryLaterException, InterruptedException;
    }

    private final Memory memory;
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
    private boolean timesTrue;
    /** Whether keys that {@code late} does not list may have grace. */
    private boolean othersHaveGrace;

    CatchUp(Memory memory, Planner planner, KeysInDoubt doubts, CopySession session, Generation generation) {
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
        timesTrue = false;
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

    /**
     * @param inStep whether what arrives is applied at once
     * @param behind whether the copy lags, or no stream arrives
     */
    void turn(StreamCopy copy, boolean inStep, boolean behind) throws RetryLaterException, InterruptedException {
        if (behind && (pages != null || timesTrue || isLive())) {
            copy.drain(); // what was planned with true times
            fallBehind(isLive());
        }
        if (inStep && !timesTrue && pages == null && !isLive() && hasReachedTheSource(copy)) {
            planner.graceful(false); // what is written from now on has its true time
            pages = pages();
        }
        if (pages != null) {
            copy.drain();
            if (!pages.page()) {
                pages = null;
                timesTrue = true;
                othersHaveGrace = false;
            }
        }
    }

    /** Restores the true expiry times once more, because keys with grace have come from another shard. */
    void again() {
        othersHaveGrace = true;
        timesTrue = false;
        pages = null;
    }

    private boolean hasReachedTheSource(StreamCopy copy) throws InterruptedException {
        if (late == null || copy.taken() >= goal) {
            return true;
        }
        if (context.now() - askedAt >= AGAIN) {
            askedAt = context.now();
            try {
                Position stand = session.reader().position();
                // Offsets of another history say nothing of this one, which the source has left.
                goal = stand.history().equals(generation.history()) ? stand.offset() : Long.MAX_VALUE;
            } catch (RetryLaterException | OperatorNeededException e) {
                LOG.info("Where the source stands cannot be asked: {}; once more soon", e.getMessage());
            }
        }
        return copy.taken() >= goal;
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
        return pages == null;
    }

    boolean isLive() {
        return late == null && memory.phase() == ShardRecord.Phase.LIVE;
    }

    /** Whether single keys may be repaired, which writes their true expiry times. */
    boolean mayRepair() {
        return timesTrue || isLive();
    }

    /** Called when no key is in doubt. */
    void repaired() throws RetryLaterException, InterruptedException {
        if (timesTrue && !isLive()) {
            if (memory.phase() != ShardRecord.Phase.LIVE) {
                memory.become(ShardRecord.Phase.LIVE);
            }
            late = null;
        }
    }
}
