package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.transfer.source.PrimaryPoller;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.source.PsyncSource;
import dev.lockstep.sync.internal.transfer.source.PsyncSourceFactory;
import dev.lockstep.sync.internal.transfer.source.SourceListener;
import dev.lockstep.sync.internal.transfer.source.SourceState;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.StreamStart;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Receives one source shard's snapshot and stream into its spool, polls its primary, and explains why nothing arrives. Thread-safe. */
final class ShardReceiver implements SourceListener, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ShardReceiver.class);

    /** How long to wait for the first byte of a snapshot. */
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final long POLL_MILLIS = 100;

    private final Spool spool;
    private final PsyncSource source;
    private final PrimaryPoller poller;

    private boolean started;
    private volatile @Nullable Generation activeGeneration;
    /** The generation that the source last refused to continue. */
    private volatile @Nullable Generation refusedGeneration;

    private volatile Message lastError = Message.EMPTY;
    /** Why the last snapshot did not arrive; empty once one has. Unlike {@code lastError}, it outlasts the start of the next attempt. */
    private volatile Message snapshotError = Message.EMPTY;

    private volatile boolean snapshotArriving;
    private volatile @Nullable String stopReason;

    /** @param polls what is known of the shard's primary so far */
    ShardReceiver(PsyncSourceFactory psync, String shard, Spool spool, PrimaryPolls polls) {
        this.spool = spool;
        this.poller = psync.pollPrimary(shard, polls, spool);
        this.source = psync.create(shard, spool, this);
    }

    PrimaryTimeline timeline() {
        return poller.timeline();
    }

    PrimaryPolls polls() {
        return poller.polls();
    }

    void pollSoon() {
        poller.pollSoon();
    }

    /** How long {@link #pollSoon} may wait. */
    long pollIntervalMillis() {
        return poller.extraIntervalMillis();
    }

    record Resumed(ResumeDecision decision, Generation generation) {}

    /**
     * Chooses the generation from which the copy continues, as {@link ResumeDecision} says, and starts the replication connection.
     *
     * @param record the shard's progress record in the target; null if there is none
     * @param maxAppliedOffset the highest stream offset that any target slot has applied since that record's snapshot; -1 if none has
     *     applied anything
     */
    Resumed resume(@Nullable ShardRecord record, long maxAppliedOffset)
            throws IOException, RetryLaterException, InterruptedException {
        throwIfStopped();
        Generation current = spool.current();
        ResumeDecision decision =
                ResumeDecision.of(record, spoolState(record, current, refusedGeneration), maxAppliedOffset >= 0);
        Generation next = switch (decision) {
            case CONTINUE_STREAM, RESUME_SNAPSHOT, START_OVER -> Objects.requireNonNull(current);
            case REQUEST_STREAM -> requestStream(Objects.requireNonNull(record), current);
            case REQUEST_SNAPSHOT -> requestSnapshot(current);
        };
        if (decision == ResumeDecision.CONTINUE_STREAM || decision == ResumeDecision.REQUEST_STREAM) {
            next.setAppliedOffset(maxAppliedOffset); // only a server that has these writes may continue the stream
        }
        if (decision == ResumeDecision.REQUEST_STREAM && started) {
            source.reconnect(Message.of("sync.link.other-offset"));
        }
        start();
        return new Resumed(decision, next);
    }

    private Generation requestStream(ShardRecord record, @Nullable Generation current) throws IOException {
        if (current != null) {
            spool.abandon(current, "the target is at a different replication offset");
        }
        return spool.beginStream(new StreamStart(record.replicationId(), record.offset(), record.database()));
    }

    private Generation requestSnapshot(@Nullable Generation current) throws RetryLaterException, InterruptedException {
        if (current != null) {
            spool.abandon(current, "a full copy is needed");
        }
        if (started) {
            source.reconnect(Message.of("sync.link.full-copy-needed"));
        }
        start();
        return awaitSnapshot();
    }

    /** @param refused the generation that the source last refused to continue; null if there is none */
    static ResumeDecision.SpoolState spoolState(
            @Nullable ShardRecord record, @Nullable Generation current, @Nullable Generation refused) {
        boolean wasRefused =
                record != null && refused != null && refused.hasPassed(record.replicationId(), record.offset());
        return new ResumeDecision.SpoolState(
                record != null && current != null && current.contains(record.replicationId(), record.offset()),
                current == null || current.snapshot() == null ? null : current.id(),
                wasRefused);
    }

    /** Switches to this generation, and discards the one that was used before. */
    void activate(Generation generation) {
        Generation before = activeGeneration;
        activeGeneration = generation;
        if (before != null && before != generation) {
            before.discard("a newer snapshot or replication stream replaced it");
        }
    }

    /** Discards an unusable generation, so that the source is asked again. */
    void abandon(Generation generation, String reason) {
        spool.abandon(generation, reason);
    }

    private void start() {
        if (!started) {
            started = true;
            source.start();
        }
    }

    private synchronized Generation awaitSnapshot() throws RetryLaterException, InterruptedException {
        for (long remainingMillis = TIMEOUT.toMillis(); remainingMillis > 0; remainingMillis -= POLL_MILLIS) {
            Generation current = spool.current();
            if (current != null && current.snapshot() != null) {
                return current;
            }
            throwIfStopped();
            wait(POLL_MILLIS);
        }
        throw new RetryLaterException(Message.join(
                Message.Separator.SEMICOLON,
                Message.of("sync.psync.snapshot-timeout", TIMEOUT.toSeconds()),
                lastError));
    }

    /** @throws RetryLaterException if this generation has been replaced by another one */
    void requireCurrent(Generation generation) throws RetryLaterException {
        throwIfStopped();
        if (!isCurrent(generation)) {
            throw new RetryLaterException(
                    snapshotError.isEmpty() ? Message.of("sync.psync.full-resync") : snapshotError);
        }
    }

    /** The generation that the spool continues; null if there is none. */
    @Nullable
    Generation currentGeneration() {
        return spool.current();
    }

    boolean isCurrent(Generation generation) {
        return spool.current() == generation;
    }

    private void throwIfStopped() {
        String reason = stopReason;
        if (reason != null) {
            throw new OperatorNeededException("Replication from the source has stopped: " + reason);
        }
    }

    /** Whether the stream of the generation in use is arriving now, and not that of a newer snapshot. */
    boolean isStreaming() {
        return source.state() instanceof SourceState.Streaming current && current.generation() == activeGeneration;
    }

    boolean awaitsSnapshot() {
        return source.state() instanceof SourceState.Copying;
    }

    void setSuspended(boolean suspend) {
        source.setSuspended(suspend);
    }

    void suspendBeforeStart() {
        source.suspendBeforeStart();
    }

    /** Whether a promotion of the target has stopped the reception. */
    boolean isSuspended() {
        return source.isSuspended();
    }

    /** Null before the first {@link #activate}. */
    @Nullable
    Generation activeGeneration() {
        return activeGeneration;
    }

    /** Whether nothing arrives because the spool cannot take it. */
    boolean isSpoolFull() {
        return source.state() instanceof SourceState.Waiting;
    }

    /** The replication id of the generation in use; empty before there is one. */
    String replicationId() {
        Generation current = activeGeneration;
        return current == null ? "" : current.replicationId();
    }

    /** Why the data for a phase of the copy does not arrive, as text for the user; empty if it does, or if that is not known. */
    Message stallReason(SyncProgress.Phase phase) {
        Message reason = lastError.isEmpty() ? snapshotError : lastError;
        return switch (phase) {
            case CONNECTING -> reason;
            case FULL_COPY -> Message.EMPTY;
            case CATCH_UP, LIVE ->
                isStreaming()
                        ? Message.EMPTY
                        : Message.join(Message.Separator.SEMICOLON, Message.of("sync.psync.no-stream"), reason);
        };
    }

    @Override
    public synchronized void onFullCopyStarted(
            Generation generation, @Nullable Generation former, NodeAddress node, String reason) {
        if (former != null) {
            refusedGeneration = former;
            LOG.info("Starting a new full copy, because {}", reason);
        }
        lastError = Message.EMPTY;
        snapshotArriving = true;
        notifyAll();
    }

    @Override
    public void onSnapshotReceived(Generation generation) {
        snapshotArriving = false;
        snapshotError = Message.EMPTY;
    }

    @Override
    public void onStreamResumed(Generation generation, NodeAddress node) {
        snapshotError = Message.EMPTY;
    }

    @Override
    public void onDisconnected(Message reason) {
        lastError = reason;
        if (snapshotArriving) {
            snapshotArriving = false;
            snapshotError = reason;
        }
    }

    @Override
    public void onRefused(Message reason) {
        lastError = reason;
    }

    @Override
    public void onPaused(Message reason) {
        lastError = reason;
    }

    @Override
    public void onStopped(String reason) {
        stopReason = reason;
    }

    @Override
    public void close() {
        poller.close();
        source.close();
        spool.close();
    }
}
