package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.psync.LiveDecision.Stage;
import dev.lockstep.sync.internal.psync.LiveDecision.Step;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Position;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes the steps that {@link LiveDecision} chooses for the copy of one source shard. Confined to one thread. */
final class CatchUp implements StreamCopy.Inspector {
    private static final Logger LOG = LoggerFactory.getLogger(CatchUp.class);
    private static final long ASK_EVERY_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    /** A longer check would put every new key that expires in doubt, for as long as a large target is scanned. */
    private static final long CHECK_WHILE_RESTORING_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Work that is done page by page, so that the stream's new expiry times need not wait for its end. */
    private interface Pages {
        /** Does the next page; false if it was the last. */
        boolean page() throws RetryLaterException, InterruptedException;
    }

    private final ShardRecordWriter recordWriter;
    private final Planner planner;
    private final KeysInDoubt doubts;
    private final LateWrites lateWrites;
    private final ExpiringKeys expiring;
    private final CopySession session;
    private final Generation generation;
    private final CopyContext context;
    /** The source's offset when it was last asked, which was after the copy fell behind. */
    private long goalOffset = Long.MAX_VALUE;

    private long nextAskAt;
    private long restoringSince;
    /** The keys that may have got the grace of another key since the last page. The pages may have passed them. */
    private final Set<DatabaseKey> renamed = new HashSet<>();

    private @Nullable PossiblyExpiredKeys possiblyExpired;
    private @Nullable Pages pages;
    private Stage stage = Stage.DELAYING;
    /** Whether keys that {@code possiblyExpired} does not list may have grace. */
    private boolean othersHaveGrace;

    CatchUp(
            ShardRecordWriter recordWriter,
            Planner planner,
            KeysInDoubt doubts,
            LateWrites lateWrites,
            ExpiringKeys expiring,
            CopySession session,
            Generation generation) {
        this.session = session;
        this.recordWriter = recordWriter;
        this.planner = planner;
        this.doubts = doubts;
        this.lateWrites = lateWrites;
        this.expiring = expiring;
        this.generation = generation;
        this.context = session.context();
        if (recordWriter.phase() == ShardRecord.Phase.CATCH_UP) {
            planner.delayExpiry(true); // every time since the full copy has grace
        } else {
            fallBehind(recordWriter.phase() == ShardRecord.Phase.LIVE);
        }
    }

    private void fallBehind(boolean nothingHasGrace) {
        planner.delayExpiry(true);
        possiblyExpired = new PossiblyExpiredKeys(session.primaries(), doubts, context, nothingHasGrace);
        transitionTo(Stage.DELAYING);
        pages = null;
        goalOffset = Long.MAX_VALUE;
        nextAskAt = context.now();
    }

    @Override
    public void inspect(List<Unit> units) throws RetryLaterException, InterruptedException {
        expiring.follow(units);
        if (stage == Stage.RESTORING) {
            units.forEach(this::noteRenamed);
        }
        PossiblyExpiredKeys checker = possiblyExpired;
        if (checker == null || units.stream().allMatch(Unit::isEmpty)) {
            return;
        }
        if (recordWriter.phase() == ShardRecord.Phase.LIVE) {
            recordWriter.become(ShardRecord.Phase.BEHIND); // before any time is written with grace
        }
        checker.check(units, planner.delaysExpiry());
    }

    private void noteRenamed(Unit unit) {
        for (int i = 0; i < unit.count(); i++) {
            CommandWords words = unit.command(i);
            ReplicatedCommand command = ReplicatedCommand.of(words);
            if (command != null && PossiblyExpiredKeys.movesTime(command)) {
                int other = EffectDecision.otherDatabase(command, words);
                for (int place : command.keys().ifAny(words)) {
                    DatabaseKey key = DatabaseKey.of(other < 0 ? unit.database(i) : other, words.bytes(place));
                    if (context.selection().copies(key) && key.database() < context.databases()) {
                        renamed.add(key);
                    }
                }
            }
        }
    }

    /** Takes the next step, and restores one page of expiry times if that is due. */
    void advance(StreamCopy copy, LiveDecision.Stream stream) throws RetryLaterException, InterruptedException {
        Step step = LiveDecision.next(stage, stream, hasReachedSource(copy));
        if (step == Step.ASK_SOURCE) {
            askSource();
            step = LiveDecision.next(stage, stream, hasReachedSource(copy));
        }
        if (step == Step.FALL_BEHIND) {
            copy.drain(); // the commands that were planned with true times go first
            fallBehind(LiveDecision.mayRepair(stage));
        } else if (step == Step.RESTORE_TIMES) {
            planner.delayExpiry(false);
            pages = pages();
            transitionTo(Stage.RESTORING);
            restoringSince = context.now();
        }
        if (pages != null) {
            copy.drain();
            boolean more = pages.page();
            for (GraceRemoval removal = removal(renamed); removal.page(); ) {
                // no further unit may come in between
            }
            renamed.clear();
            if (!more || context.now() - restoringSince > CHECK_WHILE_RESTORING_NANOS) {
                possiblyExpired = null;
            }
            if (!more) {
                pages = null;
                expiring.close();
                othersHaveGrace = false;
                transitionTo(Stage.REPAIRING);
            }
        }
    }

    /** Restores the true expiry times once more, because keys with grace have come from another shard. */
    void restoreTimesAgain() {
        othersHaveGrace = true;
        expiring.close();
        transitionTo(Stage.DELAYING);
        pages = null;
    }

    private boolean hasReachedSource(StreamCopy copy) {
        return possiblyExpired == null || copy.taken() >= goalOffset;
    }

    private void askSource() throws InterruptedException {
        if (context.now() - nextAskAt >= 0) {
            // The copy needs the time to reach one offset before it asks for the next.
            nextAskAt = context.now()
                    + ASK_EVERY_NANOS
                    + TimeUnit.MILLISECONDS.toNanos(session.trips().allowanceMillis());
            try {
                Position source = session.reader().position();
                // If the source has begun another history, its offset cannot be compared with those of this stream.
                goalOffset = source.history().equals(generation.history()) ? source.offset() : Long.MAX_VALUE;
            } catch (RetryLaterException | OperatorNeededException e) {
                LOG.info("Where the source stands cannot be asked: {}; once more soon", e.getMessage());
            }
        }
    }

    private Pages pages() throws RetryLaterException, InterruptedException {
        Collection<DatabaseKey> withGrace =
                possiblyExpired == null || othersHaveGrace ? null : possiblyExpired.keysWithGrace();
        if (withGrace == null && recordWriter.phase() != ShardRecord.Phase.BEHIND) {
            recordWriter.become(ShardRecord.Phase.BEHIND);
        }
        boolean needsScan = lateWrites.needsScan();
        if (withGrace != null && !needsScan) {
            return removal(withGrace)::page;
        }
        Pages all = expiring.isComplete() ? new ListedPages() : scan();
        return () -> {
            boolean more = all.page();
            if (!more && needsScan) {
                lateWrites.scanned();
            }
            return more;
        };
    }

    private Pages scan() throws RetryLaterException, InterruptedException {
        LOG.debug("Source shard {} scans the target for its keys that expire", session.shardNumber());
        return session.sweep().times(this::trueTime)::page;
    }

    /** The keys that the copy has listed since its snapshot, or those of a scan if that list is given up before its end. */
    private final class ListedPages implements Pages {
        private final GraceRemoval listed =
                new GraceRemoval(session.primaries(), expiring.keys(), CatchUp.this::trueTime);
        private @Nullable Pages scan;

        @Override
        public boolean page() throws RetryLaterException, InterruptedException {
            if (expiring.isComplete()) {
                return listed.page() || !expiring.isComplete();
            }
            if (scan == null) {
                scan = scan();
            }
            return scan.page();
        }
    }

    private GraceRemoval removal(Collection<DatabaseKey> keys) {
        return new GraceRemoval(session.primaries(), keys, this::trueTime);
    }

    private long trueTime(int database, byte[] key, long time) {
        lateWrites.note(DatabaseKey.of(database, key), ExpiryGrace.trueTime(time));
        return Sweep.withoutGrace(database, key, time);
    }

    /** Whether the copy may block until more of the stream arrives, because it has no pages to restore. */
    boolean mayWaitForStream() {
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
        if (recordWriter.phase() != ShardRecord.Phase.LIVE) {
            recordWriter.become(ShardRecord.Phase.LIVE);
        }
        transitionTo(Stage.LIVE);
    }

    private void transitionTo(Stage next) {
        if (next != stage) {
            LOG.debug("Source shard {} changes its catch-up stage from {} to {}", session.shardNumber(), stage, next);
        }
        stage = next;
    }
}
