package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.command.CanonicalForm;
import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.OpenImports;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SlotMigrationEvent;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.failure.StreamStopsException;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.format.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.backup.archive.BackupArchive;
import dev.lockstep.sync.internal.backup.archive.RunWriter;
import dev.lockstep.sync.internal.backup.archive.UnreadableDataException;
import dev.lockstep.sync.internal.transfer.source.PrimaryPoller;
import dev.lockstep.sync.internal.transfer.source.PsyncSource;
import dev.lockstep.sync.internal.transfer.source.SourceListener;
import dev.lockstep.sync.internal.transfer.source.SourceState;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SnapshotAbandonedException;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.SpoolLimits;
import dev.lockstep.sync.internal.transfer.spool.StreamStart;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.FileText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Backs up one shard over one PSYNC connection. The connection fills a spool, from which the recorder writes a run. Each full
 * resynchronization begins a new {@link Generation} in the spool: a snapshot and its stream, which become a new run.
 *
 * <p>The recorder has its own thread, which publishes its state in volatile fields for the supervisor. It retries after every failure: by
 * resuming the run in {@code runFolder}, or with a new snapshot if that is null.
 */
final class ShardRecorder {

    private static final Duration COMMIT_INTERVAL = Duration.ofMillis(500);
    private static final long POLL_MILLIS = 50;
    private static final Duration RETRY_DELAY = Duration.ofSeconds(2);
    private static final Duration MAX_SNAPSHOT_BACKOFF = Duration.ofMinutes(10);
    private static final Duration MAX_BACKOFF_DURING_MIGRATION = Duration.ofMinutes(1);
    /** Practically no size limit but the disk's, with files of 4 MiB. */
    private static final SpoolLimits SPOOL_LIMITS = new SpoolLimits(1L << 50, 4 << 20);

    /**
     * What all recorders of a backup share.
     *
     * @param snapshotInterval the age at which a new snapshot is due
     * @param incidents is notified of flushes, and saves a restore point before each
     * @param events receives a line for each new run
     * @param warnings receives a line for each failure
     */
    record Context(
            BackupArchive archive,
            Duration snapshotInterval,
            Clock clock,
            IncidentTracker incidents,
            RenamedCommandResolver commandResolver,
            Consumer<String> events,
            Consumer<String> warnings) {}

    private final Context context;
    private final int shard;
    private final String shardName;
    private final BiFunction<Spool, SourceListener, PsyncSource> sourceFactory;
    private final BooleanSupplier hasSlots;
    /** Samples the primary's clock and offset. Its timeline tells when the primary ran the write at an offset. */
    private final PrimaryPoller poller;

    private final Thread thread =
            Thread.ofPlatform().daemon().name("lockstep-recorder").unstarted(this::runLoop);
    private volatile @Nullable Path runFolder;
    private volatile boolean resuming;
    private volatile boolean stopped;
    private volatile boolean snapshotDue;
    private volatile boolean streaming;
    private volatile boolean hasUnknownCommand;
    private volatile boolean hasUnreadableData;
    private final AtomicBoolean rotationRequested = new AtomicBoolean();
    /** The replication offset of the last snapshot that this recorder took; -1 if it has taken none. */
    private volatile long snapshotOffset = -1;
    /** The replication offset up to which the run is on disk; -1 until this recorder has written to it. */
    private volatile long endOffset = -1;
    /** False while the thread writes an increment, which an interrupt would close. Guarded by this. */
    private boolean interruptible = true;

    /** The retry delay when the next attempt needs a snapshot. It doubles with each snapshot, and is reset after a minute of streaming. */
    private Duration snapshotBackoff = RETRY_DELAY;

    /** @param poller closed when the recorder ends */
    ShardRecorder(
            Context context,
            int shard,
            String shardName,
            @Nullable Path runFolder,
            BiFunction<Spool, SourceListener, PsyncSource> sourceFactory,
            PrimaryPoller poller,
            BooleanSupplier hasSlots) {
        this.context = context;
        this.shard = shard;
        this.shardName = shardName;
        this.runFolder = runFolder;
        this.resuming = runFolder != null;
        this.sourceFactory = sourceFactory;
        this.poller = poller;
        this.hasSlots = hasSlots;
    }

    ShardRecorder start() {
        thread.start();
        return this;
    }

    /** The run being written; null until the first snapshot is complete. */
    @Nullable
    Path runFolder() {
        return runFolder;
    }

    /** Whether a new run should be started. False while connecting, since the source may send a new snapshot anyway. */
    boolean isSnapshotDue() {
        return snapshotDue && streaming;
    }

    /** Whether its run has a command that no other server may know. */
    boolean hasUnknownCommand() {
        return hasUnknownCommand;
    }

    /** Whether it has ever received data that a restore could not read. */
    boolean hasUnreadableData() {
        return hasUnreadableData;
    }

    /** Makes the recorder close its current increment within a second. */
    void requestRotation() {
        rotationRequested.set(true);
    }

    /** Whether this recorder has written to its run, and no new snapshot is due. */
    boolean hasCurrentSnapshot() {
        return endOffset >= 0 && !snapshotDue;
    }

    /** Whether this recorder is still reopening an existing run, which replaces that run's index file. */
    boolean isResuming() {
        return resuming;
    }

    /** Whether an error has ended its thread. */
    boolean hasDied() {
        return !stopped && !thread.isAlive();
    }

    /**
     * Whether this recorder can be stopped in favour of its successor, which starts the shard's next run. The successor must have its
     * snapshot. To avoid a gap, this recorder must also have reached that snapshot's offset, with three exceptions: this recorder has no
     * run, the successor is over 1 GiB past its snapshot, or the successor's next snapshot is already due.
     */
    boolean isReplacedBy(ShardRecorder successor) {
        return successor.runFolder != null
                && (endOffset >= successor.snapshotOffset
                        || successor.endOffset - successor.snapshotOffset > 1L << 30
                        || runFolder == null
                        || successor.snapshotDue);
    }

    private void runLoop() {
        try (poller) {
            while (!stopped) {
                long freeBytesBefore = freeBytes();
                try {
                    connectAndRecord();
                } catch (OutOfMemoryError e) {
                    // A resumed run would get the same command again. A snapshot has its effect, and needs little heap.
                    abandonRun("is taking a new snapshot, because a command does not fit in the heap. Increase the"
                            + " Java heap with -Xmx");
                } catch (UnreadableDataException e) {
                    // The same bytes would be sent again.
                    hasUnreadableData = true;
                    abandonRun("needs a new snapshot. " + e.getMessage());
                } catch (IOException | RetryLaterException | RuntimeException e) {
                    resuming = false; // on a full disk it can resume only after old runs are deleted
                    if (!stopped) {
                        warn(describeProblem(e));
                        long tooFewBytes = Math.min(freeBytesBefore, freeBytes());
                        // Each snapshot costs the source a fork, so a disk that stays full must not ask for many.
                        Thread.sleep(runFolder == null ? snapshotBackoff : RETRY_DELAY);
                        if (runFolder == null && String.valueOf(e.getMessage()).contains("No space left")) {
                            awaitFreeSpaceAbove(tooFewBytes);
                        }
                    }
                }
            }
        } catch (InterruptedException e) {
            // it was stopped
        }
    }

    /** Makes the next attempt begin with a snapshot, and waits until that is due. */
    private void abandonRun(String problem) throws InterruptedException {
        runFolder = null;
        resuming = false;
        warn(problem);
        Thread.sleep(snapshotBackoff);
    }

    /** Waits until 1 MiB more than this is free, but at most for the longest backoff, since the next snapshot may be smaller. */
    private void awaitFreeSpaceAbove(long bytes) throws InterruptedException {
        for (long left = MAX_SNAPSHOT_BACKOFF.minus(snapshotBackoff).dividedBy(RETRY_DELAY);
                left > 0 && !stopped && freeBytes() <= bytes + (1 << 20);
                left--) {
            warn("has no space for a snapshot in " + context.archive.folder() + ". Free up space on that disk");
            Thread.sleep(RETRY_DELAY);
        }
    }

    private long freeBytes() {
        return Disk.freeBytes(context.archive.folder());
    }

    private void warn(String problem) {
        context.warnings.accept("The backup of shard " + shardName + " " + problem);
    }

    private SourceListener newWarningListener() {
        return new SourceListener() {
            @Override
            public void onRefused(Message reason) {
                if (hasSlots.getAsBoolean()) { // otherwise its node may just have joined another shard
                    warn("is not receiving data: " + reason);
                }
            }

            @Override
            public void onFullCopyStarted(
                    Generation generation, @Nullable Generation former, NodeAddress node, String reason) {
                if (former != null && !former.replicationId().equals(generation.replicationId())) {
                    warn("is taking a new snapshot, because the replication ID of " + node
                            + " has changed. This is normal after a restart or a failover, or when repl-backlog-ttl"
                            + " has expired. If none of these applies, check that the address still points to the same"
                            + " server");
                }
            }

            @Override
            public void onPaused(Message reason) {
                onRefused(reason);
            }
        };
    }

    /** Resumes the run, if there is one, and then writes a new run for each snapshot that the source sends, until it is stopped. */
    private void connectAndRecord() throws IOException, RetryLaterException, InterruptedException {
        Path folder = context.archive.createSpoolFolder();
        try (Spool spool = Spool.open(folder, SPOOL_LIMITS);
                PsyncSource source = sourceFactory.apply(spool, newWarningListener())) {
            Path runToResume = runFolder;
            if (runToResume == null) {
                source.start();
            } else {
                try (RunWriter writer = RunWriter.resume(runToResume, context.archive.sessionId())) {
                    resuming = false;
                    Generation generation = spool.beginStream(writer.endPosition());
                    source.start();
                    if (endOffset < 0) { // an earlier process wrote this run; the spool buffers during the check
                        requireIntact(writer);
                    }
                    recordStream(writer, generation, spool, source);
                }
            }
            while (!stopped) {
                Generation generation = awaitSnapshot(spool, source);
                try (RunWriter writer = createRun(generation)) {
                    recordStream(writer, generation, spool, source);
                }
            }
        } finally {
            Spool.remove(folder);
        }
    }

    private void requireIntact(RunWriter writer) throws IOException {
        Path damaged = writer.findDamagedFile().orElse(null);
        if (damaged != null && !stopped) { // an interrupt also fails the read
            writer.finish(context.clock.instant());
            runFolder = null;
            throw new DamagedRunException(damaged + " is damaged");
        }
    }

    /** Forgets the previous run, and waits until a snapshot begins to arrive. */
    private Generation awaitSnapshot(Spool spool, PsyncSource source) throws RetryLaterException, InterruptedException {
        runFolder = null;
        snapshotDue = false;
        hasUnknownCommand = false;
        snapshotBackoff = Collections.min(List.of(snapshotBackoff.multipliedBy(2), MAX_SNAPSHOT_BACKOFF));
        while (true) {
            throwIfStopped(source);
            Generation generation = spool.current();
            if (generation != null && generation.snapshot() != null) {
                return generation;
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    private static void throwIfStopped(PsyncSource source) throws RetryLaterException {
        if (source.state() instanceof SourceState.Stopped stop) {
            throw new RetryLaterException(stop.reason());
        }
    }

    private RunWriter createRun(Generation generation) throws IOException, InterruptedException {
        SnapshotBytes snapshot = Objects.requireNonNull(generation.snapshot());
        StreamStart origin = generation.origin();
        Path folder = context.archive.newRunPath(shard, context.clock.instant());
        int database = RdbSplitter.factsOf(snapshot).streamDatabase();
        StreamStart start = new StreamStart(origin.replicationId(), origin.offset(), database);
        RunWriter writer =
                RunWriter.create(folder, context.archive.sessionId(), snapshot, start, context.clock.instant());
        snapshotOffset = origin.offset();
        endOffset = snapshotOffset;
        runFolder = folder;
        context.events.accept("Saved a new snapshot in " + folder);
        return writer;
    }

    /**
     * Appends the generation's stream to the run, and frees the spool's data once it is in the run. Returns when the recorder is stopped,
     * or the source has begun a new snapshot.
     */
    private void recordStream(RunWriter writer, Generation generation, Spool spool, PsyncSource source)
            throws IOException, RetryLaterException, InterruptedException {
        setInterruptible(false);
        try {
            StreamStart from = writer.endPosition();
            SnapshotBytes snapshot = generation.snapshot();
            // Follows atomic slot imports, to throw SlotsMovedException if one makes the stream's database ambiguous.
            OpenImports imports = new OpenImports(
                    snapshot == null ? List.of() : RdbSplitter.factsOf(snapshot).slotImports(), from.database());
            generation.releaseSnapshot();
            CommandStream stream =
                    new CommandStream(generation.stream(), from.offset(), from.database(), Long.MAX_VALUE);
            Instant startedAt = context.clock.instant();
            boolean hasEnded = false;
            while (!hasEnded && !stopped) {
                // Check this before reading: once a newer generation exists, this one gets no more data.
                boolean hasNewerGeneration = spool.current() != generation;
                boolean hasReadAll = appendUntilCommitDue(stream, writer, generation, imports);
                hasEnded = hasNewerGeneration && hasReadAll;
                Instant now = context.clock.instant();
                writer.commit(now, rotationRequested.getAndSet(false));
                // Publish the new state, and free what the run now has on disk.
                streaming = source.state() instanceof SourceState.Streaming state && state.generation() == generation;
                snapshotDue = writer.isSnapshotDue(context.snapshotInterval, now);
                endOffset = writer.endPosition().offset();
                snapshotBackoff = now.isAfter(startedAt.plusSeconds(60)) ? RETRY_DELAY : snapshotBackoff;
                generation.release(endOffset);
                poller.timeline().release(endOffset);
                throwIfStopped(source);
            }
            writer.finish(context.clock.instant());
            if (!stopped) { // after a stop, the connection still writes to the generation
                generation.discard("its run has ended");
            }
        } catch (SlotsMovedException | StreamStopsException e) {
            // The stream cannot be followed past this point, so the next attempt takes a snapshot.
            writer.finish(context.clock.instant());
            runFolder = null;
            snapshotBackoff = Collections.min(List.of(snapshotBackoff, MAX_BACKOFF_DURING_MIGRATION));
            throw e;
        } finally {
            setInterruptible(true);
        }
    }

    /** Appends units for one commit interval. Returns whether all data received so far has been read. */
    private boolean appendUntilCommitDue(
            CommandStream stream, RunWriter writer, Generation generation, OpenImports imports)
            throws IOException, InterruptedException {
        long startMillis = context.clock.millis();
        boolean atEnd = false;
        while (!stopped && Math.abs(context.clock.millis() - startMillis) < COMMIT_INTERVAL.toMillis()) {
            ReplicationUnit next = stream.next(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
            atEnd = next == null;
            if (next != null) {
                imports.checkDatabase(next);
                ReplicationUnit unit = reportAndResolve(next, writer, imports);
                writer.setReplicationId(generation.replicationIdAt(unit.endOffset()));
                writer.append(unit, i -> storedForm(unit, i, generation));
            }
        }
        String replicationId = generation.replicationId(); // a new primary may have written nothing yet
        if (generation.endOffset() == writer.endPosition().offset()) {
            writer.setReplicationId(replicationId);
        }
        return atEnd;
    }

    /** Reports the unit's flushes and slot imports, and returns it with renamed commands under their standard names. */
    private ReplicationUnit reportAndResolve(ReplicationUnit next, RunWriter writer, OpenImports imports)
            throws InterruptedException {
        ReplicationUnit unit = next;
        for (int i = 0; i < unit.commandCount(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command == null) {
                RespCommand original = unit.command(i);
                RespCommand resolved = context.commandResolver.resolve(original, this::onUnknownCommand);
                if (!resolved.name().equals(original.name())) {
                    writer.recordRenamedCommand(original.text(0));
                    unit = unit.withCommand(i, resolved);
                    command = ReplicatedCommand.of(resolved);
                }
            }
            SlotMigrationEvent event = SlotMigrationEvent.of(unit.command(i));
            if (event != null) {
                imports.apply(event);
            }

            // A restore into the source deletes its temporary keys with UNLINK, which must not count as a key loss.
            if (command == ReplicatedCommand.UNLINK
                    && Staging.kindOf(unit.command(i).bytes(1)) != null) {
                context.incidents.onStagingKeyDeleted(executedAt(unit));
            } else if (command == ReplicatedCommand.FLUSHALL || command == ReplicatedCommand.FLUSHDB) {
                StreamStart before = writer.endPosition();
                context.incidents.onFlush(new IncidentTracker.Flush(
                        shard,
                        Objects.requireNonNull(runFolder),
                        new Position(before.replicationId(), before.offset()),
                        command.commandName(),
                        unit.database(i),
                        executedAt(unit),
                        Instant.ofEpochMilli(context.clock.millis())));
            }
        }
        return unit;
    }

    /** When the primary ran the unit, which may be long before it arrived. */
    private Instant executedAt(ReplicationUnit unit) {
        return Instant.ofEpochMilli(context.clock.millis() - poller.timeline().lagMillis(unit.endOffset() - 1));
    }

    private void onUnknownCommand() {
        hasUnknownCommand = true;
        warn("is taking a new snapshot, because the source replicated an unknown command, which may have been"
                + " renamed. Restore points recorded in the meantime can be restored only to a server with the"
                + " same rename-command settings. To avoid this, grant the source user +command|info");
    }

    /**
     * Returns the command to store; null if it changes no data. A relative expiry time is made absolute, based on when the primary ran
     * it, so that any server can load the command later.
     */
    private @Nullable RespCommand storedForm(ReplicationUnit unit, int index, Generation generation) {
        RespCommand args = unit.command(index);
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            return args;
        }
        return switch (command) {
            case PUBLISH, SPUBLISH, PING, REPLCONF, OPINFO, CLUSTER_SETSLOT, CLUSTER_SYNCSLOTS -> null;
            default -> {
                if (!CanonicalForm.hasRelativeExpiry(command, args)) {
                    yield args;
                }
                long executedAtMillis = poller.timeline()
                        .partAt(unit.endOffset(), generation.arrivals())
                        .arrivalMillis()
                        .orElse(context.clock.millis());
                yield CanonicalForm.of(command, args, unit.database(index), executedAtMillis);
            }
        };
    }

    /** Disabling interrupts throws if {@link #stop} has just interrupted the thread. */
    private synchronized void setInterruptible(boolean enabled) throws InterruptedException {
        interruptible = enabled;
        if (!enabled && Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    /** Gives up a snapshot that is arriving, and closes the last increment. */
    synchronized void stop() {
        stopped = true;
        if (interruptible) {
            thread.interrupt();
        }
    }

    void join() throws InterruptedException {
        thread.join();
    }

    private static String describeProblem(Exception failure) {
        String text = FileText.describeWithPath(failure);
        return switch (failure) {
            case DamagedRunException _ -> "is taking a new snapshot, because " + text;
            case IOException _ when !(failure instanceof SnapshotAbandonedException) -> "cannot be written: " + text;
            default -> "is stalled: " + text;
        };
    }

    /** A file of the run fails its checksum, so the run cannot be continued. */
    private static final class DamagedRunException extends IOException {
        DamagedRunException(String message) {
            super(message);
        }
    }
}
