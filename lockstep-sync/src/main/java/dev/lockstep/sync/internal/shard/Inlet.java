package dev.lockstep.sync.internal.shard;

import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.source.PsyncSource;
import dev.lockstep.sync.internal.source.SourceListener;
import dev.lockstep.sync.internal.source.SourceState;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.spool.StreamStart;
import dev.lockstep.sync.internal.trouble.Obstacle;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.NodeAddress;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The arrival of one source shard: its spool, and who fills it. Its generations are for one {@link ShardCopy}; thread-safe.
 */
public final class Inlet implements SourceListener, AutoCloseable {

    private final Spool spool;
    private final PsyncSource source;
    private final Duration patience;
    private boolean started;
    private volatile @Nullable Generation used;
    /** What the source was asked to continue last, and did not. */
    private volatile @Nullable Generation refused;

    private volatile String trouble = "";
    /** Why the last snapshot did not arrive; empty once one has. Outlasts the start of the next try. */
    private volatile String snapshotTrouble = "";

    private volatile boolean copying;
    private volatile @Nullable String stopped;

    /**
     * @param source makes the source, which is told to listen to this
     * @param patience how long a source is waited for
     */
    public Inlet(Spool spool, Function<SourceListener, PsyncSource> source, Duration patience) {
        this.spool = spool;
        this.patience = patience;
        this.source = source.apply(this);
    }

    /** What the copy goes on with, and how. */
    record Resumed(ResumeDecision how, Generation generation) {}

    /**
     * Goes on from where the target stands: see {@link ResumeDecision}.
     *
     * @param record what the target remembers; null if nothing
     * @param applied how far any slot of the target has come in the stream since that record's full copy began; -1 if none has
     */
    Resumed resume(@Nullable ShardRecord record, long applied) throws IOException, Setback, InterruptedException {
        checkStopped();
        Generation now = spool.current();
        ResumeDecision how = ResumeDecision.of(record, arrived(record, now), applied >= 0);
        Generation next = switch (how) {
            case FOLLOW, TAKE_THE_REST, BEGIN_ANEW -> Objects.requireNonNull(now);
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

    private Generation snapshotInsteadOf(@Nullable Generation now) throws Setback, InterruptedException {
        if (now != null) {
            spool.abandon(now, "a full copy is needed");
        }
        if (started) {
            source.reconnect("a full copy is needed");
        }
        start();
        return awaitCopy();
    }

    private ResumeDecision.Arrived arrived(@Nullable ShardRecord record, @Nullable Generation now) {
        Generation former = refused;
        boolean wasRefused = record != null && former != null && former.passes(record.history(), record.offset());
        return new ResumeDecision.Arrived(
                record != null && now != null && now.contains(record.history(), record.offset()),
                now == null || now.snapshot() == null ? null : now.id(),
                wasRefused);
    }

    /** What came before it is not needed any more. */
    void use(Generation generation) {
        Generation before = used;
        used = generation;
        if (before != null && before != generation) {
            before.discard("it was replaced");
        }
    }

    /** What has arrived cannot be used: it is asked for anew. */
    void abandon(Generation generation, String why) {
        spool.abandon(generation, why);
    }

    private void start() {
        if (!started) {
            started = true;
            source.start();
        }
    }

    private synchronized Generation awaitCopy() throws Setback, InterruptedException {
        for (long left = patience.toMillis(); left > 0; left -= 100) {
            Generation now = spool.current();
            if (now != null && now.snapshot() != null) {
                return now;
            }
            checkStopped();
            wait(100);
        }
        throw new Setback("no snapshot has begun to arrive within " + patience.toSeconds() + " s"
                + (trouble.isEmpty() ? "" : ": " + trouble));
    }

    /** @throws Setback if this generation has been replaced by another one */
    void check(Generation generation) throws Setback {
        checkStopped();
        if (spool.current() != generation) {
            throw new Setback(snapshotTrouble.isEmpty() ? "the source began a new full copy" : snapshotTrouble);
        }
    }

    private void checkStopped() {
        String why = stopped;
        if (why != null) {
            throw new Obstacle("Sync no longer receives from the source: " + why);
        }
    }

    /** Whether the stream of what is being copied arrives just now, and not that of a newer snapshot. */
    public boolean isStreaming() {
        return source.state() instanceof SourceState.Streaming now && now.generation() == used;
    }

    /** The history of what arrives; empty before anything is copied. */
    public String history() {
        Generation now = used;
        return now == null ? "" : now.history();
    }

    /** Why nothing arrives, for people; empty if that is not known. */
    public String trouble() {
        return trouble.isEmpty() ? snapshotTrouble : trouble;
    }

    @Override
    public synchronized void copyBegan(
            Generation generation, @Nullable Generation former, NodeAddress node, String why) {
        refused = former == null ? refused : former;
        trouble = "";
        copying = true;
        notifyAll();
    }

    @Override
    public void snapshotArrived(Generation generation) {
        copying = false;
        snapshotTrouble = "";
    }

    @Override
    public void continued(Generation generation, NodeAddress node) {
        snapshotTrouble = "";
    }

    @Override
    public void disconnected(String why) {
        trouble = why;
        if (copying) {
            copying = false;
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
