package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.copier.CopyProgress;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.Sweep;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.trouble.DivergenceException;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.sync.internal.trouble.SlotsMovedException;
import java.io.IOException;
import java.util.BitSet;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copy of one source shard: a full copy if need be, then its stream, until it is stopped. Runs on a thread of its own.
 *
 * <pre>
 * COPY      → CATCH_UP   the snapshot has been copied, and the keys that it lacks are removed
 * CATCH_UP  → LIVE       see {@link CatchUp}, also for BEHIND
 * any       → DIVERGED   a key that is known to differ cannot be copied by itself
 * any       → COPY       the source, or the spool, cannot continue from the target's offset; the target has diverged
 * </pre>
 */
public final class ShardCopy implements Runnable {
    /* The copy runs as a series of sessions. Each connects to the target, reads its progress there, and resumes from
     * that. Any failure ends the session. So there is one way to resume, whether a connection was lost, a primary
     * replaced, or this process killed. */

    private static final Logger LOG = LoggerFactory.getLogger(ShardCopy.class);
    private static final int MOST_DIVERGENCES = 3;
    private static final long FIRST_PAUSE_MILLIS = 100;
    private static final long LAST_PAUSE_MILLIS = 3_000;

    /**
     * What is known of the slots, if the source is a Redis Cluster.
     *
     * @param nodes opens connections to the source's primaries, for one session
     */
    public record Sharding(Custody custody, Supplier<SourceNodes> nodes) {}

    private final int lane;
    private final ShardArrival source;
    private final CopyContext context;
    private final CopyProgress progress;
    private final SourceReader reader;
    private final KeysInDoubt doubts;
    private final @Nullable Sharding sharding;
    private volatile boolean stopped;
    /** The copy's thread while it may be interrupted at any point; guarded by this. */
    private @Nullable Thread copying;

    /** Why the target is known to differ, until that has been written there. */
    private final AtomicReference<@Nullable String> diverged = new AtomicReference<>();

    private int divergences;

    private final StreamFollower.Owner following = new StreamFollower.Owner() {
        @Override
        public boolean isStopped() {
            return stopped;
        }

        @Override
        public void diverged(String why) {
            diverged.compareAndSet(null, why);
        }

        @Override
        public void equal() {
            divergences = 0;
        }
    };

    /**
     * @param lane the number of the source shard
     * @param reader of single keys; this object closes it
     * @param sharding null if the source has no slots
     */
    public ShardCopy(
            int lane,
            ShardArrival source,
            CopyContext context,
            CopyProgress progress,
            SourceReader reader,
            @Nullable Sharding sharding) {
        this.lane = lane;
        this.source = source;
        this.context = context;
        this.doubts = new KeysInDoubt(context.selection());
        this.progress = progress;
        this.reader = reader;
        this.sharding = sharding;
    }

    /** Stops a full copy at once, since it can resume anywhere. Stops the stream after the transactions in flight. */
    public synchronized void stop() {
        stopped = true;
        if (copying != null) {
            copying.interrupt();
        }
    }

    private synchronized void mayBeCutShort() throws InterruptedException {
        copying = Thread.currentThread();
        if (stopped) {
            throw new InterruptedException();
        }
    }

    private synchronized void endsOrderly() {
        copying = null;
    }

    @Override
    public void run() {
        long pause = FIRST_PAUSE_MILLIS;
        try (reader) {
            while (!stopped) {
                long before = progress.applied();
                try {
                    runOnce();
                } catch (RetryLaterException e) {
                    LOG.info("Source shard {}: {}; going on soon", lane, e.getMessage());
                    if (!stopped) { // the stop itself may have caused the failure
                        progress.setback(String.valueOf(e.getMessage()));
                    }
                }
                pause = progress.applied() > before ? FIRST_PAUSE_MILLIS : Math.min(LAST_PAUSE_MILLIS, 2 * pause);
                Thread.sleep(stopped ? 0 : pause);
            }
            progress.ended(null);
        } catch (InterruptedException e) {
            progress.ended(null);
        } catch (SlotsMovedException e) {
            moved(e);
        } catch (IOException e) {
            progress.ended(new OperatorNeededException(
                    "The spool of source shard " + lane + " cannot be used: " + e.getMessage()
                            + ". Repair it, or remove its folder, and start again; the source is asked for"
                            + " what is missing",
                    e));
        } catch (RuntimeException e) {
            progress.ended(e);
        } catch (Error e) { // such as OutOfMemoryError: a waiting caller must learn of it
            progress.ended(
                    new OperatorNeededException("Source shard " + lane + " cannot be copied any further: " + e, e));
            throw e;
        }
    }

    /** Records the lost order in the custody. The thread that watches the source then restarts all lanes. */
    private void moved(SlotsMovedException why) {
        String text = String.valueOf(why.getMessage());
        if (sharding == null) {
            progress.ended(new OperatorNeededException(text, why));
            return;
        }
        progress.setback(text);
        sharding.custody().lost(text);
    }

    /** Runs one session, from connecting to the target to the first failure. */
    private void runOnce() throws RetryLaterException, InterruptedException, IOException {
        try (TargetNodes primaries = context.connect();
                SourceNodes nodes = sharding == null ? null : sharding.nodes().get()) {
            CopySession session = CopySession.open(lane, source, reader, context, primaries, this::bits, progress);
            TargetStore store = session.store();
            ShardRecord record = store.record(lane);
            if (record != null && diverged.get() != null) {
                giveUp(store, record);
                record = store.record(lane);
            }
            try {
                goOn(
                        session,
                        record,
                        nodes == null || sharding == null ? null : gate(session, sharding.custody(), nodes));
            } catch (DivergenceException e) {
                diverged.compareAndSet(null, e.getMessage());
                progress.phase(ShardRecord.Phase.DIVERGED);
                ShardRecord now = store.record(lane);
                if (now != null) {
                    giveUp(store, now);
                } else {
                    diverged.set(null); // the target has no record to invalidate
                }
                throw new RetryLaterException("the copy differs: " + e.getMessage());
            }
        } finally {
            endsOrderly();
            if (sharding != null) {
                sharding.custody().applied(lane, -1, true);
            }
        }
    }

    private ShardGate gate(CopySession session, Custody custody, SourceNodes nodes) {
        return new ShardGate(lane, custody, nodes, source, progress, context::now, generation -> {
            if (stopped) {
                throw new RetryLaterException("it is being stopped");
            }
            session.check(generation);
        });
    }

    /** Marks the record as diverged, which forces a new full copy. */
    private void giveUp(TargetStore store, ShardRecord record) throws RetryLaterException, InterruptedException {
        String why = String.valueOf(diverged.get());
        store.write(record.in(ShardRecord.Phase.DIVERGED));
        diverged.set(null);
        if (++divergences > MOST_DIVERGENCES) {
            throw new OperatorNeededException("Source shard " + lane + " was copied from scratch " + MOST_DIVERGENCES
                    + " times, and differs again: " + why + ". Does somebody else write to the target?");
        }
        LOG.warn("Source shard {} is copied anew: {}", lane, why);
    }

    /** @param atGate null if the source has no slots */
    private void goOn(CopySession session, @Nullable ShardRecord latest, @Nullable ShardGate atGate)
            throws RetryLaterException, InterruptedException, IOException {
        TargetStore store = session.store();
        ShardRecord remembered = latest;
        if (latest == null || latest.phase() == ShardRecord.Phase.DIVERGED) {
            session.evictions().awaitEnd(); // before the source makes a snapshot
        } else {
            session.evictions().check();
            remembered = store.watch(latest).check();
        }
        ShardRecordWriter memory = new ShardRecordWriter(session, remembered);
        if (atGate != null) {
            atGate.remembers(memory);
        }
        SlotTakeover owning = atGate == null || bits().isEmpty() ? null : atGate.takeover();
        if (owning != null && (remembered == null || remembered.phase() == ShardRecord.Phase.DIVERGED)) {
            owning.checkRest(); // before the source makes a snapshot
        } else if (atGate != null && remembered == null) {
            atGate.takeover().checkNoImport();
        }
        mayBeCutShort();
        Map<Integer, Long> applied = remembered == null ? Map.of() : store.checkpoints(remembered);
        ShardArrival.Resumed resumed = source.resume(
                remembered,
                applied.values().stream().mapToLong(Long::longValue).max().orElse(-1));
        Generation generation = resumed.generation();
        FullCopy full = new FullCopy(session, generation);
        if (resumed.how().startsOver()) {
            if (owning != null) {
                owning.checkRest();
            }
            full.begin(remembered, memory, doubts);
        }
        source.use(generation);
        if (atGate != null) {
            atGate.reads(generation);
        }
        try {
            if (memory.phase() == ShardRecord.Phase.COPY) {
                if (atGate == null || owning != null) {
                    full.run(memory, atGate == null ? null : bits());
                } else {
                    BitSet taken = join(session, memory, atGate);
                    full.run(memory, taken);
                    atGate.takeover().checkKept(taken);
                }
            }
            endsOrderly();
            new StreamFollower(session, memory, generation, atGate, following).run(doubts);
        } catch (IOException e) {
            source.check(generation); // a lost source may have caused the generation to be discarded
            throw e;
        }
    }

    /** Prepares the target for the snapshot of a new shard, and returns the slots that the shard owns or imports. */
    private BitSet join(CopySession session, ShardRecordWriter memory, ShardGate atGate)
            throws RetryLaterException, InterruptedException {
        SlotView slots = atGate.takeover().join();
        if (memory.record().copiedTo() == 0 && !slots.owned().isEmpty()) {
            // Redis replicates no removal of the keys that it has moved at once, and the new owner may have deleted
            // some since.
            new Sweep(session.primaries(), slots.owned(), context.selection()).all(-1);
        }
        return slots.taken();
    }

    /** The slots that are the lane's now; all if the source has none. */
    private BitSet bits() {
        return sharding == null ? SlotSets.all() : sharding.custody().slots(lane);
    }
}
