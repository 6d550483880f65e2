package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.ModuleTrial;
import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.LossGuard;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.SnapshotFile;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SourceLostDataException;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Checks that a snapshot may replace the target's keys, before any of it is applied. Confined to one thread. */
final class SnapshotChecks {

    private static final Set<ShardRecord.Phase> AFTER_LIVE = Set.of(ShardRecord.Phase.LIVE, ShardRecord.Phase.BEHIND);

    private static final long POLL_MILLIS = 20;

    /** A shorter wait is usual, since no two snapshots begin at the same time. */
    private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final CopySession session;
    private final CopyContext context;
    private final Generation generation;
    private final CheckBarrier barrier;

    SnapshotChecks(CopySession session, Generation generation, CheckBarrier barrier) {
        this.barrier = barrier;
        this.session = session;
        this.context = session.context();
        this.generation = generation;
    }

    /**
     * @param stored null if the target has no record of the shard
     * @throws OperatorNeededException if the copy must not go on
     */
    void run(@Nullable ShardRecord stored) throws RetryLaterException, InterruptedException {
        SnapshotFile snapshot = generation.snapshot();
        if (snapshot != null) {
            SnapshotKeys keys = new SnapshotKeys(snapshot);
            if (!checkLoss(stored, keys) && !context.options().emptiesTarget) {
                checkSourceHasKeys(keys);
            }
            checkValuesFit(keys);
        }
        if (stored != null) { // before a first copy, the preflight has looked at all shards
            checkNoConflicts();
        }
        passBarrier();
    }

    private void passBarrier() {
        barrier.checked(session.shardNumber(), () -> session.source().isCurrent(generation));
    }

    /**
     * Waits until the other shards have been checked too.
     *
     * @param awaiting during a long wait, this method repeatedly tells it a shard that it waits for
     */
    void awaitOtherShards(Consumer<String> awaiting) throws RetryLaterException, InterruptedException {
        long since = context.now();
        String named = "";
        for (List<String> missing = barrier.poll(); !missing.isEmpty(); missing = barrier.poll()) {
            session.check(generation);
            if (context.now() - since > SILENT_NANOS) {
                // Only one is named, since each new text is logged for each shard that waits.
                named = missing.contains(named) ? named : missing.get(missing.size() - 1);
                awaiting.accept("the full copy begins when all source shards have been checked; it waits for " + named);
            }
            Thread.sleep(POLL_MILLIS);
        }
        session.check(generation);
    }

    /** Returns whether the user has accepted a loss, however large. */
    private boolean checkLoss(@Nullable ShardRecord stored, SnapshotKeys keys)
            throws RetryLaterException, InterruptedException {
        LossGuard guard = session.lossGuard();
        SourceProcess whenLive = guard.primaryWhenLive(session.shardNumber());
        boolean foundBefore = guard.hasFoundLoss();
        boolean wasLive = whenLive != null || (stored != null && AFTER_LIVE.contains(stored.phase()));
        if (!wasLive && !foundBefore) {
            return false;
        }
        if (guard.forgetLossIfAccepted()) {
            return true;
        }
        if (foundBefore || !isSameSource(stored, whenLive)) {
            try {
                guard.check(session.shardNumber(), "with a new history", suspect(keys));
            } catch (SourceLostDataException e) {
                session.source()
                        .abandon(
                                generation, "the source has lost its data"); // it may have them again at the next start
                throw e;
            }
        }
        return false;
    }

    /** Compares the process too, because a running server begins a new history after repl-backlog-ttl without a replica. */
    private boolean isSameSource(@Nullable ShardRecord stored, @Nullable SourceProcess whenLive)
            throws RetryLaterException, InterruptedException {
        if (stored != null && stored.history().equals(generation.origin().history())) {
            return true;
        }
        if (whenLive == null || !session.reader().process().continues(whenLive)) {
            return false;
        }
        // The process vouches only for a snapshot of its own history.
        if (!session.reader().position().history().equals(generation.history())) {
            session.source().abandon(generation, "it has another history");
            throw new RetryLaterException("the snapshot does not have the history of the source's primary");
        }
        return true;
    }

    private LossGuard.Suspect suspect(SnapshotKeys keys) {
        return new LossGuard.Suspect() {
            @Override
            public Sweep.Count countKeys() throws RetryLaterException, InterruptedException {
                KeyHashes present = context.newBoundedKeySet();
                Sweep.Count sum = new Sweep.Count(0, 0);
                do {
                    read(() -> keys.forEach((database, key) -> {
                        DatabaseKey atTarget = context.selection().atTarget(new DatabaseKey(database, key));
                        present.add(atTarget.database(), atTarget.name());
                    }));
                    Sweep.Count part = session.sweep().count(present);
                    sum = new Sweep.Count(part.all(), sum.lacking() + part.lacking());
                } while (present.nextPart());
                return sum;
            }

            @Override
            public String primary() throws RetryLaterException, InterruptedException {
                return session.reader().primary();
            }
        };
    }

    /** An empty source is usually the wrong one, or has lost its data. So it empties the target only if the user asked for that. */
    private void checkSourceHasKeys(SnapshotKeys keys) throws RetryLaterException, InterruptedException {
        long ownKeys;
        try {
            ownKeys = keys.ownOnly();
        } catch (IOException e) {
            throw session.unreadable(generation, e);
        }
        if (ownKeys < 0 || !session.sweep().findsSome()) {
            return;
        }
        if (session.reader().keys() > ownKeys) {
            session.source().abandon(generation, "the source was empty");
            throw new RetryLaterException("the source was empty, and has keys now, which are asked for");
        }
        passBarrier(); // it may stay empty, and has no value to refuse
        session.progress().sourceIsEmpty();
        throw RetryLaterException.emptySource();
    }

    /** Fails if the target cannot hold some value, before the copy has replaced any key of the target. */
    private void checkValuesFit(SnapshotKeys keys) throws RetryLaterException, InterruptedException {
        BitSet slots = session.slots().get();
        read(() -> keys.requireAllFit(
                context.targetFormat(),
                new ModuleTrial(session.primaries(), context.selection()),
                context.losses(),
                (database, key) -> slots.get(KeySlot.of(key))
                        && context.selection().takesAtSource(DatabaseKey.of(database, key))));
    }

    private void checkNoConflicts() throws RetryLaterException, InterruptedException {
        String conflicts =
                context.selection().map().isNone() ? null : session.reader().conflicts(context.selection());
        if (conflicts != null) {
            throw new OperatorNeededException("The copy stops, because " + conflicts + ". " + KeyMap.ADVICE);
        }
    }

    private interface Walk {
        void run() throws IOException, RetryLaterException, InterruptedException;
    }

    private void read(Walk walk) throws RetryLaterException, InterruptedException {
        try {
            walk.run();
        } catch (IOException e) {
            throw session.unreadable(generation, e);
        } catch (OperatorNeededException e) {
            throw session.discardSnapshot(generation, e);
        }
    }
}
