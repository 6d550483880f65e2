package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.source.PsyncSources;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Keeps a {@link Recorder} for each shard, and two while a new snapshot arrives, so that runs overlap. Confined to one thread. */
final class Recorders {

    /** Each snapshot costs the source a fork, and something may keep deleting the backup's files. */
    private static final Duration BETWEEN_REPAIRS = Duration.ofMinutes(10);

    /** The recorder of one shard, and its successor while a new snapshot arrives. */
    private static final class Recording {
        final int shardNumber;
        Recorder current;
        boolean renewed;
        Instant nextRepair = Instant.MIN;

        @Nullable
        Recorder next;

        Recording(int shardNumber, Recorder current) {
            this.shardNumber = shardNumber;
            this.current = current;
        }

        Stream<Recorder> recorders() {
            return Stream.concat(Stream.of(current), Stream.ofNullable(next));
        }
    }

    private final Recorder.Context context;
    private final PsyncSources sources;
    private final Map<String, Recording> recordings = new HashMap<>();

    Recorders(Recorder.Context context, PsyncSources sources) {
        this.context = context;
        this.sources = sources;
    }

    /** A primary without slots gets keys before it gets its first slot. */
    static boolean mayHaveKeys(Shard shard) {
        Node primary = shard.primary();
        return !shard.slots().isEmpty() || (primary != null && primary.reachable());
    }

    /** Follows the shards that may have keys now. */
    void follow(List<Shard> shards, BackupFolder backup) throws InterruptedException {
        List<Shard> withKeys = shards.stream().filter(Recorders::mayHaveKeys).toList();
        for (String name : List.copyOf(recordings.keySet())) {
            if (withKeys.stream().noneMatch(shard -> shard.name().equals(name))) {
                end(Objects.requireNonNull(recordings.remove(name)).recorders().toList());
            }
        }
        withKeys.forEach(shard -> continueRun(shard, backup));
        for (Shard shard : withKeys) {
            Recording recording = recordings.get(shard.name());
            if (recording == null) {
                int shardNumber = IntStream.iterate(0, i -> i + 1)
                        .filter(this::isFree)
                        .findFirst()
                        .orElseThrow();
                recordings.put(shard.name(), new Recording(shardNumber, start(shard, shardNumber, null)));
            } else {
                renew(shard, recording, backup);
            }
        }
    }

    private void continueRun(Shard shard, BackupFolder backup) {
        if (recordings.containsKey(shard.name())) {
            return;
        }
        Set<String> histories = ShardNodes.histories(shard);
        backup.runs().stream()
                .filter(run -> isFree(run.shard()) && run.canContinue(histories))
                .reduce((earlier, later) -> later)
                .ifPresent(run -> recordings.put(
                        shard.name(), new Recording(run.shard(), start(shard, run.shard(), run.folder()))));
    }

    /** One shard at a time renews its snapshot, since the nodes of a source may share their machines. */
    private void renew(Shard shard, Recording recording, BackupFolder backup) throws InterruptedException {
        Recorder next = recording.next;
        Path run = recording.current.run();
        boolean isBroken = run != null && backup.isBroken(run);
        Instant now = context.clock().instant();
        boolean needsRepair = isBroken || recording.current.hasUnknownCommand();
        boolean isDue = recording.current.isDue() || (needsRepair && now.isAfter(recording.nextRepair));
        if (next != null && (recording.current.isReplacedBy(next) || (isBroken && next.run() != null))) {
            end(List.of(recording.current));
            recording.current = next;
            recording.next = null;
            recording.renewed = true;
        } else if (isDue && recordings.values().stream().allMatch(other -> other.next == null)) {
            recording.next = start(shard, recording.shardNumber, null);
            recording.nextRepair = needsRepair ? now.plus(BETWEEN_REPAIRS) : recording.nextRepair;
        }
    }

    private boolean isFree(int shardNumber) {
        return recordings.values().stream().noneMatch(recording -> recording.shardNumber == shardNumber);
    }

    private Recorder start(Shard shard, int shardNumber, @Nullable Path run) {
        return new Recorder(context, shardNumber, run, (spool, listener) -> sources.of(shard.name(), spool, listener))
                .start();
    }

    /** Whether each shard has a snapshot that is not due for a new one, or has just got one. */
    boolean areSettled() {
        return recordings.values().stream()
                .allMatch(recording -> recording.renewed || (recording.next == null && recording.current.isSettled()));
    }

    /** Whether one of them may still replace the index of the run that it continues. */
    boolean areResuming() {
        return recordings.values().stream().flatMap(Recording::recorders).anyMatch(Recorder::isResuming);
    }

    /** Each closes its increment within a second. */
    void closeIncrements() {
        recordings.values().stream().flatMap(Recording::recorders).forEach(Recorder::closeIncrement);
    }

    /** Whether an error has ended the thread of one of them. */
    boolean hasOneDied() {
        return recordings.values().stream().flatMap(Recording::recorders).anyMatch(Recorder::hasDied);
    }

    /** The runs that are being written. */
    Set<Path> runs() {
        return recordings.values().stream()
                .flatMap(Recording::recorders)
                .map(Recorder::run)
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
    }

    void endAll() throws InterruptedException {
        end(recordings.values().stream().flatMap(Recording::recorders).toList());
    }

    private static void end(List<Recorder> recorders) throws InterruptedException {
        recorders.forEach(Recorder::stop);
        for (Recorder recorder : recorders) {
            recorder.join();
        }
    }
}
