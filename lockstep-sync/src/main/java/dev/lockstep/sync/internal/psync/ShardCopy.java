package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.CopyThread;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.MemoryBudget;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copy of one source shard: a full copy if need be, then its stream, until it is stopped. Runs on a thread of its own.
 *
 * <pre>
 * COPY      → CATCH_UP   the snapshot has been copied, and the keys that it lacks are removed
 * CATCH_UP  → LIVE       see {@link LiveDecision}, also for BEHIND
 * any       → DIVERGED   a key that is known to differ cannot be copied by itself
 * any       → COPY       the source, or the spool, cannot continue from the target's offset; the target has diverged
 * </pre>
 */
final class ShardCopy extends CopyThread {
    private static final Logger LOG = LoggerFactory.getLogger(ShardCopy.class);
    private static final int MOST_DIVERGENCES = 3;

    private final int shardNumber;
    private final String shard;
    private final ServerAccess access;
    private final AbandonmentWatcher abandonment;
    private final ShardArrival source;
    private final CopyContext context;
    private final ShardProgress progress;
    private final SourceReader reader;
    private final KeysInDoubt doubts;
    private final CheckBarrier barrier;
    private final ExpiryTable expiries;

    /** Null if the source has no slots. */
    private final @Nullable Custody custody;

    /** Why the target is known to differ, until that has been written there. */
    private final AtomicReference<@Nullable String> diverged = new AtomicReference<>();

    /** What the full copy waits for at the barrier; empty if it does not wait. */
    private volatile String awaiting = "";

    private int divergences;
    private volatile String stall = "";

    private final StreamFollower.Owner followerOwner = new StreamFollower.Owner() {
        @Override
        public boolean isStopped() {
            return ShardCopy.this.isStopped();
        }

        @Override
        public void diverged(String why) {
            diverged.compareAndSet(null, why);
        }

        @Override
        public void inStep() {
            divergences = 0;
        }

        @Override
        public void stalled(String why) {
            if (!why.equals(stall)) {
                LOG.debug(
                        "Source shard {} is {}", shardNumber, why.isEmpty() ? "no longer stalled" : "stalled: " + why);
            }
            stall = why;
        }
    };

    /**
     * @param shardNumber the number of the shard's record in the target
     * @param source is closed by {@link #release}
     * @param custody null if the source has no slots
     */
    ShardCopy(
            int shardNumber,
            String shard,
            ServerAccess access,
            AbandonmentWatcher abandonment,
            ShardArrival source,
            CopyContext context,
            CopyEvents events,
            CheckBarrier barrier,
            @Nullable Custody custody) {
        super("lockstep-copy-" + shardNumber, "Source shard " + shardNumber);
        this.shardNumber = shardNumber;
        this.shard = shard;
        this.access = access;
        this.abandonment = abandonment;
        this.source = source;
        this.context = context;
        this.barrier = barrier;
        this.custody = custody;
        this.doubts =
                new KeysInDoubt(context.selection(), () -> context.memory().share(MemoryBudget.Use.KEYS_IN_DOUBT));
        this.expiries = new ExpiryTable(context.newHash(), context.memory().share(MemoryBudget.Use.EXPIRY_TIMES));
        this.progress = new ShardProgress(shard, context::now, events);
        this.reader = new SourceReader(shard, newNodes(), () -> context.memory().share(MemoryBudget.Use.REPAIRS));
    }

    int number() {
        return shardNumber;
    }

    String shard() {
        return shard;
    }

    private SourceNodes newNodes() {
        return new SourceNodes(
                access,
                ServerAccess.READER,
                context.timeout(),
                context.selection().share());
    }

    SyncProgress.Lane progress() {
        // Right after a start no stream has arrived, so only the primary's offset shows the lag.
        Position written = ShardNodes.position(access.shard(shard));
        boolean isOfOtherHistory = written != null && !written.history().equals(source.history());
        long sourceOffset = written == null || isOfOtherHistory ? 0 : written.offset();
        progress.sourceHasWritten(sourceOffset);
        return progress.now(sourceOffset, phase -> hindrance(phase, isOfOtherHistory), stall);
    }

    private String hindrance(SyncProgress.Phase phase, boolean isOfOtherHistory) {
        String missing = source.whyNothingArrives(phase);
        String waits = awaiting;
        if (!waits.isEmpty()) {
            return missing.isEmpty() ? waits : waits + "; " + missing;
        }
        return missing.isEmpty() && isOfOtherHistory && phase == SyncProgress.Phase.LIVE
                ? "the source has begun another history"
                : missing;
    }

    /** Reports why this copy, which has been stopped, is not restarted yet. */
    void hindered(String why) {
        progress.phase(ShardRecord.Phase.DIVERGED);
        setback(why);
    }

    /** Frees the spool, once the thread has ended. */
    void release() {
        source.close();
    }

    @Override
    protected List<ShardProgress> shards() {
        return List.of(progress);
    }

    @Override
    protected long achieved() {
        return progress.applied();
    }

    /** If the order between the streams is lost, it only records that. {@code ShardSupervisor} then restarts all shards. */
    @Override
    protected void ended(@Nullable RuntimeException why) {
        reader.close();
        if (!(why instanceof SlotsMovedException)) {
            super.ended(why);
        } else if (custody == null) {
            super.ended(new OperatorNeededException(String.valueOf(why.getMessage()), why));
        } else {
            setback(String.valueOf(why.getMessage()));
            custody.loseOrder(String.valueOf(why.getMessage()));
        }
    }

    @Override
    protected void runSession() throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = context.connect();
                SourceNodes nodes = newNodes()) {
            CopySession session =
                    CopySession.open(shardNumber, source, reader, context, primaries, this::ownedSlots, progress);
            TargetStore store = session.store();
            ShardRecord record = store.record(shardNumber);
            if (record != null && diverged.get() != null) {
                markDiverged(store, record);
                record = store.record(shardNumber);
            }
            try {
                resume(session, record, nodes);
            } catch (RetryLaterException e) {
                throw primaries.blameLargeWrite(e);
            } catch (DivergenceException e) {
                diverged.compareAndSet(null, e.getMessage());
                progress.phase(ShardRecord.Phase.DIVERGED);
                ShardRecord now = store.record(shardNumber);
                if (now != null) {
                    markDiverged(store, now);
                } else {
                    diverged.set(null); // the target has no record to invalidate
                }
                throw new RetryLaterException("the copy differs: " + e.getMessage());
            }
        } catch (IOException e) {
            throw CopySession.unusableSpool(shardNumber, e);
        } finally {
            forbidInterrupt();
            if (custody != null) {
                custody.applied(shardNumber, -1, true);
            }
        }
    }

    /** Marks the record as diverged, which forces a new full copy. */
    private void markDiverged(TargetStore store, ShardRecord record) throws RetryLaterException, InterruptedException {
        String why = String.valueOf(diverged.get());
        store.write(record.in(ShardRecord.Phase.DIVERGED));
        diverged.set(null);
        if (++divergences > MOST_DIVERGENCES) {
            throw new OperatorNeededException(
                    "Source shard " + shardNumber + " was copied from scratch " + MOST_DIVERGENCES
                            + " times, and differs again: " + why + ". Does somebody else write to the target?");
        }
        LOG.warn("Source shard {} is copied anew: {}", shardNumber, why);
    }

    private void resume(CopySession session, @Nullable ShardRecord latest, SourceNodes nodes)
            throws RetryLaterException, InterruptedException, IOException {
        TargetStore store = session.store();
        ShardRecord stored = latest;
        if (latest == null || latest.phase() == ShardRecord.Phase.DIVERGED) {
            session.evictions().awaitEnd(); // before the source makes a snapshot
        } else {
            session.evictions().check();
            stored = store.watch(latest).check();
        }
        ShardRecordWriter recordWriter = new ShardRecordWriter(session, stored);
        ShardGate gate = custody == null ? null : new ShardGate(session, recordWriter, custody, nodes, this::isStopped);
        SlotTakeover takeover = gate == null || ownedSlots().isEmpty() ? null : gate.takeover();
        if (takeover != null && (stored == null || stored.phase() == ShardRecord.Phase.DIVERGED)) {
            takeover.checkSlotsStable(); // before the source makes a snapshot
        } else if (gate != null && stored == null) {
            gate.takeover().checkNoImport();
        }
        allowInterrupt();
        Map<Integer, Long> applied = stored == null ? Map.of() : store.checkpoints(stored);
        ShardArrival.Resumed resumed = source.resume(
                stored,
                applied.values().stream().mapToLong(Long::longValue).max().orElse(-1));
        Generation generation = resumed.generation();
        LOG.debug(
                "Source shard {} ({}) resumes with {}: phase in the target {}, spool {}",
                shardNumber,
                shard,
                resumed.how(),
                stored == null ? "none" : stored.phase(),
                generation);
        try (ShardFullCopy full = new ShardFullCopy(session, generation)) {
            if (resumed.how().startsOver()) {
                if (takeover != null) {
                    takeover.checkSlotsStable();
                }
                full.announce();
                check(session, generation, stored);
                full.begin(recordWriter, doubts);
                expiries.clear();
            } else {
                barrier.follows(shardNumber, () -> source.isStreaming() || source.isSpoolFull());
            }
            source.use(generation);
            store.markRunning();
            if (gate != null) {
                gate.setGeneration(generation);
            }
            if (recordWriter.phase() == ShardRecord.Phase.COPY) {
                if (gate == null || takeover != null) {
                    full.run(recordWriter, gate == null ? null : ownedSlots());
                } else {
                    BitSet taken = join(session, recordWriter, gate);
                    full.run(recordWriter, taken);
                    gate.takeover().checkKept(taken);
                }
            }
            forbidInterrupt();
            new StreamFollower(session, recordWriter, generation, gate, followerOwner)
                    .run(
                            doubts,
                            expiries,
                            full.expiring(),
                            new FlushGuard(session, generation, abandonment, () -> access.shard(shard)));
        } catch (IOException e) {
            throw session.unreadable(generation, e);
        }
    }

    /** Returns when the snapshot may replace the target's keys. */
    private void check(CopySession session, Generation generation, @Nullable ShardRecord stored)
            throws RetryLaterException, InterruptedException {
        abandonment.checkNotAbandoned(); // the snapshot may follow a flush
        SnapshotChecks checks = new SnapshotChecks(session, generation, barrier);
        LOG.debug("Source shard {} checks its snapshot", shardNumber);
        checks.run(stored);
        LOG.debug("Source shard {} waits until the snapshots of all shards are checked", shardNumber);
        try {
            checks.awaitOtherShards(why -> awaiting = why);
        } finally {
            awaiting = "";
        }
    }

    /** Prepares the target for the snapshot of a new shard, and returns the slots that the shard owns or imports. */
    private BitSet join(CopySession session, ShardRecordWriter recordWriter, ShardGate gate)
            throws RetryLaterException, InterruptedException {
        SlotView slots = gate.takeover().join();
        if (recordWriter.record().copiedTo() == 0 && !slots.owned().isEmpty()) {
            // After it has moved whole slots at once, Redis does not replicate the removal of their keys.
            // So the target still has them all, although the new owner may have deleted some since.
            new Sweep(session.primaries(), slots.owned(), context.selection()).all(-1);
        }
        return slots.taken();
    }

    /** The slots that the shard's stream covers now; all if the source has none. */
    private BitSet ownedSlots() {
        return custody == null ? SlotSets.all() : custody.slots(shardNumber);
    }
}
