package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.PsyncSourceFactory;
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

/**
 * Manages one {@link ShardRecorder} per shard of a backup. Each writes a run. While a new snapshot arrives, a shard has two recorders, so
 * that its runs overlap. Confined to one thread.
 */
final class RecorderGroup {

    /** Each snapshot costs the source a fork, and something may keep deleting the backup's files. */
    private static final Duration MIN_REPAIR_INTERVAL = Duration.ofMinutes(10);

    /** The recorder of one shard, and its successor while a new snapshot arrives. */
    private static final class Recording {
        final int shardNumber; // the N of the folder shard-N
        ShardRecorder current;
        /** Whether a successor with a new snapshot has taken over at least once. */
        boolean renewed;
        /** The earliest time for another snapshot to replace a run that is damaged or has an unknown command. */
        Instant nextRepairAt = Instant.MIN;

        @Nullable
        ShardRecorder next;

        Recording(int shardNumber, ShardRecorder current) {
            this.shardNumber = shardNumber;
            this.current = current;
        }

        Stream<ShardRecorder> recorders() {
            return Stream.concat(Stream.of(current), Stream.ofNullable(next));
        }
    }

    private final ShardRecorder.Context context;
    private final PsyncSourceFactory sources;
    private final Map<String, Recording> recordingsByShard = new HashMap<>();

    RecorderGroup(ShardRecorder.Context context, PsyncSourceFactory sources) {
        this.context = context;
        this.sources = sources;
    }

    /** Whether the shard needs a recorder. A primary without slots does too, since a migration gives it keys before it owns their slot. */
    static boolean mayHaveKeys(Shard shard) {
        Node primary = shard.primary();
        return !shard.slots().isEmpty() || (primary != null && primary.reachable());
    }

    /** Starts, renews and stops recorders to match the shards that may have keys. */
    void reconcile(List<Shard> shards, BackupFolder backup) throws InterruptedException {
        List<Shard> withKeys =
                shards.stream().filter(RecorderGroup::mayHaveKeys).toList();
        for (String name : List.copyOf(recordingsByShard.keySet())) {
            if (withKeys.stream().noneMatch(shard -> shard.name().equals(name))) {
                Recording ended = Objects.requireNonNull(recordingsByShard.remove(name));
                stopAndJoin(ended.recorders().toList());
            }
        }
        // Resume runs first, so that no new recording takes the shard number of a run that can be resumed.
        withKeys.forEach(shard -> resumeRunIfPossible(shard, backup));
        for (Shard shard : withKeys) {
            Recording recording = recordingsByShard.get(shard.name());
            if (recording == null) {
                int shardNumber = IntStream.iterate(0, i -> i + 1)
                        .filter(this::isShardNumberFree)
                        .findFirst()
                        .orElseThrow();
                ShardRecorder recorder = start(shard, shardNumber, /* run= */ null);
                recordingsByShard.put(shard.name(), new Recording(shardNumber, recorder));
            } else {
                renewSnapshotIfDue(shard, recording, backup);
            }
        }
    }

    private void resumeRunIfPossible(Shard shard, BackupFolder backup) {
        if (recordingsByShard.containsKey(shard.name())) {
            return;
        }
        Set<String> replicationIds = ShardNodes.replicationIds(shard);
        backup.runs().stream()
                .filter(run -> isShardNumberFree(run.shard()) && run.canResume(replicationIds))
                .reduce((earlier, later) -> later)
                .ifPresent(run -> recordingsByShard.put(
                        shard.name(), new Recording(run.shard(), start(shard, run.shard(), run.folder()))));
    }

    /**
     * Starts a successor if the shard needs a new snapshot, or switches to the successor once it can take over. Only one shard at a time
     * renews its snapshot, since the source's nodes may share machines.
     */
    private void renewSnapshotIfDue(Shard shard, Recording recording, BackupFolder backup) throws InterruptedException {
        ShardRecorder next = recording.next;
        Path run = recording.current.runFolder();
        boolean isBroken = run != null && backup.isRunBroken(run);
        Instant now = context.clock().instant();
        // An unknown command may be a renamed one, which other servers cannot replay. A new snapshot has its effect.
        boolean needsRepair = isBroken
                || recording.current.hasUnknownCommand()
                || (run != null && backup.unreadableSnapshots().containsKey(recording.shardNumber));
        boolean isDue = recording.current.isSnapshotDue() || (needsRepair && now.isAfter(recording.nextRepairAt));
        // Switch once the runs overlap. A broken run is of no use, so the successor then only needs its snapshot.
        if (next != null && (recording.current.isReplacedBy(next) || (isBroken && next.runFolder() != null))) {
            stopAndJoin(List.of(recording.current));
            recording.current = next;
            recording.next = null;
            recording.renewed = true;
        } else if (isDue && recordingsByShard.values().stream().allMatch(other -> other.next == null)) {
            recording.next = start(shard, recording.shardNumber, /* run= */ null);
            recording.nextRepairAt = needsRepair ? now.plus(MIN_REPAIR_INTERVAL) : recording.nextRepairAt;
        }
    }

    private boolean isShardNumberFree(int shardNumber) {
        return recordingsByShard.values().stream().noneMatch(recording -> recording.shardNumber == shardNumber);
    }

    /** Starts a recorder that resumes {@code run}, or begins with a snapshot if that is null. */
    private ShardRecorder start(Shard shard, int shardNumber, @Nullable Path run) {
        ShardRecorder recorder = new ShardRecorder(
                context,
                shardNumber,
                shard.name(),
                run,
                (spool, listener) -> sources.create(shard.name(), spool, listener),
                sources.pollPrimary(shard.name()),
                () -> sources.hasSlots(shard.name()));
        return recorder.start();
    }

    /** Whether every shard either has a snapshot that needs no renewal, or has renewed its snapshot since this process started. */
    boolean haveCurrentSnapshots() {
        return recordingsByShard.values().stream()
                .allMatch(recording ->
                        recording.renewed || (recording.next == null && recording.current.hasCurrentSnapshot()));
    }

    /** Whether any recorder is still reopening an existing run, and so may replace that run's index file. */
    boolean isAnyResuming() {
        return allRecorders().anyMatch(ShardRecorder::isResuming);
    }

    /** Makes each recorder close its current AOF file within a second. */
    void requestRotation() {
        allRecorders().forEach(ShardRecorder::requestRotation);
    }

    /** Whether an error has ended any recorder's thread. */
    boolean hasAnyDied() {
        return allRecorders().anyMatch(ShardRecorder::hasDied);
    }

    /** Whether any recorder has received data that a restore could not read. */
    boolean hasAnyUnreadableData() {
        return allRecorders().anyMatch(ShardRecorder::hasUnreadableData);
    }

    /** The runs that are being written. */
    Set<Path> activeRuns() {
        return allRecorders()
                .map(ShardRecorder::runFolder)
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
    }

    void stopAll() throws InterruptedException {
        stopAndJoin(allRecorders().toList());
    }

    private Stream<ShardRecorder> allRecorders() {
        return recordingsByShard.values().stream().flatMap(Recording::recorders);
    }

    private static void stopAndJoin(List<ShardRecorder> recorders) throws InterruptedException {
        recorders.forEach(ShardRecorder::stop);
        for (ShardRecorder recorder : recorders) {
            recorder.join();
        }
    }
}
