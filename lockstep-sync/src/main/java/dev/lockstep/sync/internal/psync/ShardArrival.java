package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.source.PsyncSource;
import dev.lockstep.sync.internal.source.SourceListener;
import dev.lockstep.sync.internal.source.SourceState;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.spool.StreamStart;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The data that arrives from one source shard: its spool, and the source that fills it. Serves one {@link ShardCopy}. Thread-safe. */
final class ShardArrival implements SourceListener, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ShardArrival.class);

    /** How long to wait for the first byte of a snapshot. */
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Spool spool;
    private final PsyncSource source;

    private boolean started;
    private volatile @Nullable Generation used;
    /** The generation that the source last refused to continue. */
    private volatile @Nullable Generation refused;

    private volatile String trouble = "";
    /** Why the last snapshot did not arrive; empty once one has. Outlasts the start of the next try. */
    private volatile String snapshotTrouble = "";

    private volatile boolean snapshotArriving;
    private volatile @Nullable String stopped;

    /** @param source makes the source, with this object as its listener */
    ShardArrival(Spool spool, Function<SourceListener, PsyncSource> source) {
        this.spool = spool;
        this.source = source.apply(this);
    }

    /** The generation from which the copy resumes, and how. */
    record Resumed(ResumeDecision how, Generation generation) {}

    /**
     * Resumes from the target's record: see {@link ResumeDecision}.
     *
     * @param record null if the target has none
     * @param applied how far any slot of the target has come in the stream since that record's full copy began; -1 if none has
     */
    Resumed resume(@Nullable ShardRecord record, long applied)
            throws IOException, RetryLaterException, InterruptedException {
        checkStopped();
        Generation now = spool.current();
        ResumeDecision how = ResumeDecision.of(record, arrived(record, now), applied >= 0);
        Generation next = switch (how) {
            case FOLLOW, TAKE_THE_REST, START_OVER -> Objects.requireNonNull(now);
            case ASK_FOR_STREAM -> streamFrom(Objects.requireNonNull(record), now);
            case ASK_FOR_SNAPSHOT -> snapshotInsteadOf(now);
        };
        if (how == ResumeDecision.FOLLOW || how == ResumeDecision.ASK_FOR_STREAM) {
            next.appliedUpTo(applied);
        }
        if (how == ResumeDecision.ASK_FOR_STREAM && started) {
            source.reconnect("the target stands elsewhere");
        }
        start();
        return new Resumed(how, next);
    }

    private Generation streamFrom(ShardRecord record, @Nullable Generation now) throws IOException {
        if (now != null) {
            spool.abandon(now, "the target stands elsewhere");
        }
        return spool.beginStream(new StreamStart(record.history(), record.offset(), record.database()));
    }

    private Generation snapshotInsteadOf(@Nullable Generation now) throws RetryLaterException, InterruptedException {
        if (now != null) {
            spool.abandon(now, "a full copy is needed");
        }
        if (started) {
            source.reconnect("a full copy is needed");
        }
        start();
        return awaitSnapshot();
    }

    private ResumeDecision.Arrived arrived(@Nullable ShardRecord record, @Nullable Generation now) {
        Generation former = refused;
        boolean wasRefused = record != null && former != null && former.passes(record.history(), record.offset());
        return new ResumeDecision.Arrived(
                record != null && now != null && now.contains(record.history(), record.offset()),
                now == null || now.snapshot() == null ? null : now.id(),
                wasRefused);
    }

    /** Switches to this generation, and discards the one that was used before. */
    void use(Generation generation) {
        Generation before = used;
        used = generation;
        if (before != null && before != generation) {
            before.discard("it was replaced");
        }
    }

    /** Discards an unusable generation, so that the source is asked again. */
    void abandon(Generation generation, String why) {
        spool.abandon(generation, why);
    }

    private void start() {
        if (!started) {
            started = true;
            source.start();
        }
    }

    private synchronized Generation awaitSnapshot() throws RetryLaterException, InterruptedException {
        for (long left = TIMEOUT.toMillis(); left > 0; left -= 100) {
            Generation now = spool.current();
            if (now != null && now.snapshot() != null) {
                return now;
            }
            checkStopped();
            wait(100);
        }
        throw new RetryLaterException("no snapshot has begun to arrive within " + TIMEOUT.toSeconds() + " s"
                + (trouble.isEmpty() ? "" : ": " + trouble));
    }

    /** @throws RetryLaterException if this generation has been replaced by another one */
    void check(Generation generation) throws RetryLaterException {
        checkStopped();
        if (!isCurrent(generation)) {
            throw new RetryLaterException(
                    snapshotTrouble.isEmpty() ? "the source began a new full copy" : snapshotTrouble);
        }
    }

    boolean isCurrent(Generation generation) {
        return spool.current() == generation;
    }

    private void checkStopped() {
        String why = stopped;
        if (why != null) {
            throw new OperatorNeededException("Sync no longer receives from the source: " + why);
        }
    }

    /** Whether the stream of the generation in use is arriving now, and not that of a newer snapshot. */
    boolean isStreaming() {
        return source.state() instanceof SourceState.Streaming now && now.generation() == used;
    }

    /** Whether nothing arrives because the spool cannot take it. */
    boolean isSpoolFull() {
        return source.state() instanceof SourceState.Waiting;
    }

    /** The replication id of the generation in use; empty before there is one. */
    String history() {
        Generation now = used;
        return now == null ? "" : now.history();
    }

    /** Why the data for a phase of the copy does not arrive, as text for the user; empty if it does, or if that is not known. */
    String whyNothingArrives(SyncProgress.Phase phase) {
        String why = trouble.isEmpty() ? snapshotTrouble : trouble;
        return switch (phase) {
            case CONNECTING -> why;
            case FULL_COPY -> "";
            case CATCH_UP, LIVE -> isStreaming() ? "" : "no stream from the source" + (why.isEmpty() ? "" : ": " + why);
        };
    }

    @Override
    public synchronized void copyBegan(
            Generation generation, @Nullable Generation former, NodeAddress node, String why) {
        if (former != null) {
            refused = former;
            LOG.info("A new full copy begins, because {}", why);
        }
        trouble = "";
        snapshotArriving = true;
        notifyAll();
    }

    @Override
    public void snapshotArrived(Generation generation) {
        snapshotArriving = false;
        snapshotTrouble = "";
    }

    @Override
    public void continued(Generation generation, NodeAddress node) {
        snapshotTrouble = "";
    }

    @Override
    public void disconnected(String why) {
        trouble = why;
        if (snapshotArriving) {
            snapshotArriving = false;
            snapshotTrouble = why;
        }
    }

    @Override
    public void refused(String why) {
        trouble = why;
    }

    @Override
    public void waiting(String why) {
        trouble = why;
    }

    @Override
    public void stopped(String why) {
        stopped = why;
    }

    @Override
    public void close() {
        source.close();
        spool.close();
    }
}
