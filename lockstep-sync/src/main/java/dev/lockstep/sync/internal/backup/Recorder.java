package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.Archive;
import dev.lockstep.sync.internal.archive.RunWriter;
import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.PlainForm;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.source.PsyncSource;
import dev.lockstep.sync.internal.source.SourceListener;
import dev.lockstep.sync.internal.source.SourceState;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.spool.SpoolLimits;
import dev.lockstep.sync.internal.spool.StreamStart;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.failure.StreamStopsException;
import dev.lockstep.topology.Position;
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
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes the stream of one replication connection into a run, and begins a new run whenever the source cannot continue. It has its own
 * thread, and retries after every failure.
 */
final class Recorder {

    private static final Duration COMMIT_EVERY = Duration.ofMillis(500);
    private static final long POLL_MILLIS = 50;
    private static final Duration PAUSE = Duration.ofSeconds(2);
    private static final Duration LONGEST_PAUSE = Duration.ofMinutes(10);
    private static final Duration LONGEST_PAUSE_IN_A_MOVE = Duration.ofMinutes(1);
    /** The disk is the only limit. */
    private static final SpoolLimits LIMITS = new SpoolLimits(1L << 50, 16 << 20);

    /**
     * What all recorders of a backup share.
     *
     * @param every the age at which a new snapshot is due
     * @param events receives a line for each new run
     * @param warnings receives a line for each failure
     */
    record Context(
            Archive archive,
            Duration every,
            Clock clock,
            Incidents incidents,
            TrueNames names,
            Consumer<String> events,
            Consumer<String> warnings) {}

    private final Context context;
    private final int shard;
    private final BiFunction<Spool, SourceListener, PsyncSource> connect;
    private final Thread thread = new Thread(this::keepRecording, "lockstep-recorder");
    private volatile @Nullable Path run;
    private volatile boolean resuming;
    private volatile boolean stopped;
    private volatile boolean due;
    private volatile boolean streaming;
    private volatile boolean hasUnknownCommand;
    private final AtomicBoolean closeRequested = new AtomicBoolean();
    private volatile long snapshotOffset = -1;
    private volatile long endOffset = -1;
    /** False while the thread writes an increment, which an interrupt would close. Guarded by this. */
    private boolean interruptible = true;

    private Duration pauseAfterSnapshot = PAUSE;

    /** @param run the one to continue; null to begin with a snapshot */
    Recorder(Context context, int shard, @Nullable Path run, BiFunction<Spool, SourceListener, PsyncSource> connect) {
        this.context = context;
        this.shard = shard;
        this.run = run;
        this.resuming = run != null;
        this.connect = connect;
        thread.setDaemon(true);
    }

    Recorder start() {
        thread.start();
        return this;
    }

    /** The run that it writes; null before its first snapshot is whole. */
    @Nullable
    Path run() {
        return run;
    }

    /** Whether its run should be followed by a new one. Not while it connects: the source may send it a new snapshot anyway. */
    boolean isDue() {
        return due && streaming;
    }

    /** Whether its run has a command that no other server may know. */
    boolean hasUnknownCommand() {
        return hasUnknownCommand;
    }

    /** Makes it close its increment within a second. */
    void closeIncrement() {
        closeRequested.set(true);
    }

    /** Whether it has written to its run, and found that no new one is due. */
    boolean isSettled() {
        return endOffset >= 0 && !due;
    }

    /** Whether its first attempt to continue a run may still replace that run's index. */
    boolean isResuming() {
        return resuming;
    }

    /** Whether an error has ended its thread. */
    boolean hasDied() {
        return !stopped && !thread.isAlive();
    }

    /** Whether a later recorder has a run, and this one has either reached that run's snapshot or has stalled. */
    boolean isReplacedBy(Recorder later) {
        return later.run != null
                && (endOffset >= later.snapshotOffset
                        || later.endOffset - later.snapshotOffset > 1L << 30
                        || run == null
                        || later.due);
    }

    private void keepRecording() {
        try {
            while (!stopped) {
                try {
                    connectOnce();
                } catch (OutOfMemoryError e) {
                    // The same command would come again. A snapshot passes it, and needs no room for its values.
                    run = null;
                    resuming = false;
                    warn("takes a new snapshot, because a command does not fit into the heap. Raise -Xmx");
                    Thread.sleep(pauseAfterSnapshot.toMillis());
                } catch (IOException | RetryLaterException | RuntimeException e) {
                    resuming = false; // on a full disk it can resume only after old runs are deleted
                    if (!stopped) {
                        warn(
                                e instanceof IOException
                                        ? "cannot be written: " + e.getMessage()
                                        : "is held up: " + e.getMessage());
                        // Each snapshot costs the source a fork, so a disk that stays full must not ask for many.
                        Thread.sleep((run == null ? pauseAfterSnapshot : PAUSE).toMillis());
                    }
                }
            }
        } catch (InterruptedException e) {
            // it was stopped
        }
    }

    private void warn(String what) {
        context.warnings.accept("The backup of shard-" + shard + " " + what);
    }

    private void connectOnce() throws IOException, RetryLaterException, InterruptedException {
        Path folder = context.archive.newSpool();
        SourceListener listener = new SourceListener() {
            @Override
            public void refused(String why) {
                warn("receives nothing: " + why);
            }

            @Override
            public void waiting(String why) {
                refused(why);
            }
        };
        try (Spool spool = Spool.open(folder, LIMITS);
                PsyncSource source = connect.apply(spool, listener)) {
            Path former = run;
            if (former == null) {
                source.start();
            } else {
                try (RunWriter writer = RunWriter.resume(former, context.archive.session())) {
                    resuming = false;
                    Generation generation = spool.beginStream(writer.end());
                    source.start();
                    if (endOffset < 0) { // another process wrote this run. The spool takes the stream meanwhile
                        requireWhole(writer);
                    }
                    follow(writer, generation, spool, source);
                }
            }
            while (!stopped) {
                Generation generation = awaitSnapshot(spool, source);
                try (RunWriter writer = begin(generation)) {
                    follow(writer, generation, spool, source);
                }
            }
        } finally {
            Spool.remove(folder);
        }
    }

    private void requireWhole(RunWriter writer) throws IOException {
        Path damaged = writer.findDamagedFile().orElse(null);
        if (damaged != null && !stopped) { // an interrupt also fails the read
            writer.finish(context.clock.instant());
            run = null;
            throw new IOException(damaged + " is damaged, so it takes a new snapshot");
        }
    }

    private Generation awaitSnapshot(Spool spool, PsyncSource source) throws RetryLaterException, InterruptedException {
        run = null;
        due = false;
        hasUnknownCommand = false;
        pauseAfterSnapshot = Collections.min(List.of(pauseAfterSnapshot.multipliedBy(2), LONGEST_PAUSE));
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
            throw new RetryLaterException(stop.why());
        }
    }

    private RunWriter begin(Generation generation) throws IOException, InterruptedException {
        SnapshotBytes snapshot = Objects.requireNonNull(generation.snapshot());
        StreamStart origin = generation.origin();
        Path folder = context.archive.newRun(shard, context.clock.instant());
        RunWriter writer = RunWriter.begin(
                folder,
                context.archive.session(),
                snapshot,
                new StreamStart(
                        origin.history(),
                        origin.offset(),
                        RdbSplitter.factsOf(snapshot).streamDatabase()),
                context.clock.instant());
        snapshotOffset = origin.offset();
        endOffset = snapshotOffset;
        run = folder;
        context.events.accept("A new snapshot is in " + folder);
        return writer;
    }

    /** Returns when it is stopped, or when the source has begun a new snapshot. */
    private void follow(RunWriter writer, Generation generation, Spool spool, PsyncSource source)
            throws IOException, RetryLaterException, InterruptedException {
        setInterruptible(false);
        try {
            generation.releaseSnapshot();
            StreamStart from = writer.end();
            CommandStream stream =
                    new CommandStream(generation.stream(), from.offset(), from.database(), Long.MAX_VALUE);
            Instant began = context.clock.instant();
            for (boolean more = true; more && !stopped; ) {
                boolean replaced = spool.current() != generation;
                more = !readAWhile(stream, writer, generation) || !replaced;
                Instant now = context.clock.instant();
                writer.commit(now, closeRequested.getAndSet(false));
                streaming = source.state() instanceof SourceState.Streaming state && state.generation() == generation;
                due = writer.isDue(context.every, now);
                endOffset = writer.end().offset();
                pauseAfterSnapshot = now.isAfter(began.plusSeconds(60)) ? PAUSE : pauseAfterSnapshot;
                generation.release(endOffset);
                throwIfStopped(source);
            }
            writer.finish(context.clock.instant());
            if (!stopped) { // else the source still writes to it
                generation.discard("its run has ended");
            }
        } catch (SlotsMovedException | StreamStopsException e) {
            writer.finish(context.clock.instant());
            run = null;
            pauseAfterSnapshot = Collections.min(List.of(pauseAfterSnapshot, LONGEST_PAUSE_IN_A_MOVE));
            throw e;
        } finally {
            setInterruptible(true);
        }
    }

    /** Returns whether it has reached the end of what has arrived. */
    private boolean readAWhile(CommandStream stream, RunWriter writer, Generation generation)
            throws IOException, InterruptedException {
        long since = context.clock.millis();
        boolean atEnd = false;
        while (!stopped && Math.abs(context.clock.millis() - since) < COMMIT_EVERY.toMillis()) {
            Unit next = stream.next(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
            atEnd = next == null;
            if (next != null) {
                Unit unit = examine(next, writer);
                writer.follow(generation.historyAt(unit.to()));
                writer.append(unit, i -> storedForm(unit, i, generation));
            }
        }
        String history = generation.history(); // a new primary may have written nothing yet
        if (generation.end() == writer.end().offset()) {
            writer.follow(history);
        }
        return atEnd;
    }

    /** Reports its flushes, and returns it with the true names of its commands. */
    private Unit examine(Unit next, RunWriter writer) throws InterruptedException {
        Unit unit = next;
        for (int i = 0; i < unit.count(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command == null) {
                CommandWords seen = unit.command(i);
                CommandWords named = context.names.of(seen, this::unknownCommand);
                if (!named.name().equals(seen.name())) {
                    writer.renamed(seen.text(0));
                    unit = unit.with(i, named);
                    command = ReplicatedCommand.of(named);
                }
            }
            if (command == ReplicatedCommand.UNLINK
                    && Staging.kind(unit.command(i).bytes(1)) != null) {
                context.incidents.seeCleanUp(Instant.ofEpochMilli(context.clock.millis()));
            } else if (command == ReplicatedCommand.FLUSHALL || command == ReplicatedCommand.FLUSHDB) {
                StreamStart before = writer.end();
                context.incidents.see(new Incidents.Flush(
                        shard,
                        Objects.requireNonNull(run),
                        new Position(before.history(), before.offset()),
                        command.words(),
                        unit.database(i),
                        Instant.ofEpochMilli(context.clock.millis())));
            }
        }
        return unit;
    }

    private void unknownCommand() {
        hasUnknownCommand = true;
        warn("has a command that may be renamed, and that only a server with the same names can restore. It takes a new"
                + " snapshot. To record such commands under their true names, grant the user +command|info");
    }

    /** The command as a plain server can load it at any later time; null if it changes no data. */
    private @Nullable CommandWords storedForm(Unit unit, int index, Generation generation) {
        CommandWords words = unit.command(index);
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            return words;
        }
        return switch (command) {
            case PUBLISH, SPUBLISH, PING, REPLCONF, OPINFO, CLUSTER_SETSLOT -> null;
            case TRIMSLOTS, CLUSTER_SYNCSLOTS, CLUSTER_FLUSHSLOT ->
                throw new SlotsMovedException("the source moves whole slots at once, which needs a new snapshot");
            default ->
                PlainForm.hasRelativeExpiry(command, words)
                        ? PlainForm.of(
                                command,
                                words,
                                unit.database(index),
                                generation.arrivals().of(unit.to()).at().orElse(context.clock.millis()))
                        : words;
        };
    }

    private synchronized void setInterruptible(boolean now) throws InterruptedException {
        interruptible = now;
        if (!now && Thread.interrupted()) {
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
}
