package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The last-resort restore for a backup without a usable moment. It restores each shard independently, from the run that reaches furthest.
 * For example, if one shard's files are damaged after 10:00 and the others reach 10:30, only that shard loses the last half hour. The
 * result describes each such loss for the user.
 *
 * <p>The recorded moments still serve as <em>observations</em> of a shard's offset and slots at a known time.
 */
final class Salvage {

    /**
     * How far one run can restore its shard.
     *
     * @param completeUntil the time up to which {@code offset} includes all writes
     * @param slots the shard's last recorded slots; null if no moment has one of the run's replication IDs
     */
    private record ShardCandidate(
            BackupRun run,
            long offset,
            Instant completeUntil,
            @Nullable ShardSlots slots,
            Instant slotsObservedAt) {}

    private record Observation(Instant time, RecordedMoment.ShardState state) {
        static Observation of(RecordedMoment moment, int shard) {
            return new Observation(moment.time(), moment.shards().get(shard));
        }

        long offset() {
            return state.position().offset();
        }
    }

    private Salvage() {}

    /** Takes all writes up to {@code until}, which may be {@link Instant#MAX}. Returns null if no snapshot is that old. */
    static @Nullable RestorePoint findRestorePoint(BackupFolder backup, Instant until) throws IOException {
        List<ShardCandidate> candidates = bestCandidatePerShard(backup, until);
        // If several shards claim a slot, the most recent observation wins.
        candidates.sort(Comparator.comparing(ShardCandidate::slotsObservedAt)
                .thenComparing(ShardCandidate::completeUntil)
                .reversed());

        List<RestorePoint.Shard> shards = new ArrayList<>();
        List<String> losses = new ArrayList<>(backup.damage());
        List<ShardCandidate> selected = new ArrayList<>();
        Map<Path, String> damage = new LinkedHashMap<>();
        BitSet uncoveredSlots = SlotSets.all();
        Instant latest = Instant.EPOCH;
        for (ShardCandidate candidate : candidates) {
            ShardSlots slots = claimSlots(candidate, uncoveredSlots);
            if (slots == null) {
                continue;
            }
            List<ServerFiles.Part> parts = candidate.run.filesUpTo(candidate.offset, damage::put);
            shards.add(RestorePoint.Shard.of(candidate.run, parts, slots));
            // The backup's damage list does not cover runs whose lost index had to be rebuilt.
            Optional.ofNullable(candidate.run.damage())
                    .map(Message::toString)
                    .filter(text -> !losses.contains(text))
                    .ifPresent(losses::add);
            boolean isOneOfSeveral =
                    candidate.slots == null ? candidates.size() > 1 : !candidate.slots.equals(ShardSlots.ALL);
            losses.add("Writes to " + BackupRun.SHARD_PREFIX + candidate.run.shard() + " after "
                    + candidate.completeUntil
                    + (isOneOfSeveral ? ", and any keys that migrated to that shard after that time" : ""));
            selected.add(candidate);
            latest = candidate.completeUntil.isAfter(latest) ? candidate.completeUntil : latest;
        }
        // If reading has revealed new damage, start again: that candidate ends earlier than assumed, and another run
        // may now reach further. Files without markers do not count, since nothing shows where their damage begins.
        List<Path> newlyDamaged = damage.keySet().stream()
                .filter(file -> RunFile.hasMarkers(file)
                        && !backup.metadata().damagedFiles.contains(file))
                .toList();
        if (!newlyDamaged.isEmpty()) {
            return findRestorePoint(backup.withDamaged(newlyDamaged), until);
        }
        losses.addAll(damage.values());
        if (!uncoveredSlots.isEmpty() && candidates.stream().allMatch(candidate -> candidate.slots != null)) {
            losses.add("The keys in slots " + SlotRange.abbreviate(SlotRange.of(uncoveredSlots))
                    + ", which have no usable snapshot, and any keys that were migrating to their shard");
        }
        return shards.isEmpty()
                ? null
                : new RestorePoint(
                        latest, /* exact= */ false, /* name= */ null, shards, flushWarnings(selected), losses);
    }

    /** Removes the candidate's slots from the uncovered ones, and returns them. Returns null if other shards have claimed all of them. */
    private static @Nullable ShardSlots claimSlots(ShardCandidate candidate, BitSet uncoveredSlots) {
        ShardSlots knownSlots = candidate.slots == null ? new ShardSlots(List.of(), List.of()) : candidate.slots;
        BitSet owned = SlotRange.toSet(knownSlots.owned());
        owned.and(uncoveredSlots);
        if (owned.isEmpty() && !knownSlots.owned().isEmpty()) {
            return null;
        }
        uncoveredSlots.andNot(owned);
        // If the data goes well beyond the shard's last moment, the shard may have gained any slot since.
        boolean extendsPastLastMoment =
                candidate.completeUntil.isAfter(candidate.slotsObservedAt.plus(MomentLimits.READER_GAP_THRESHOLD));
        BitSet possiblyImported = extendsPastLastMoment ? SlotSets.all() : SlotRange.toSet(knownSlots.importing());
        possiblyImported.andNot(owned);
        return new ShardSlots(SlotRange.of(owned), SlotRange.of(possiblyImported));
    }

    private static List<ShardCandidate> bestCandidatePerShard(BackupFolder backup, Instant until) throws IOException {
        Map<Integer, ShardCandidate> best = new TreeMap<>();
        for (BackupRun run : allRuns(backup)) {
            ShardCandidate candidate =
                    run.hasSnapshotFile() ? candidateOf(run, backup.metadata().periodicMomentFiles, until) : null;
            if (candidate != null) {
                best.merge(
                        run.shard(), candidate, (older, newer) -> isOlderBetter(older, newer, until) ? older : newer);
            }
        }
        return new ArrayList<>(best.values());
    }

    /** Warns of each candidate that replays a flush. Reads all their AOF files. */
    private static List<String> flushWarnings(List<ShardCandidate> candidates) throws IOException {
        List<String> warnings = new ArrayList<>();
        for (ShardCandidate candidate : candidates) {
            candidate.run.findFlush(
                    candidate.offset,
                    (command, before) -> warnings.add("Restoring with --salvage replays a " + command + " on "
                            + BackupRun.SHARD_PREFIX
                            + candidate.run.shard() + ", which deletes keys. To stop before that command, choose "
                            + before.time() + " or an earlier time with --until"));
        }
        return warnings;
    }

    /** Oldest first, including those that have lost their index. */
    private static List<BackupRun> allRuns(BackupFolder backup) throws IOException {
        List<BackupRun> runs = new ArrayList<>(backup.runs());
        for (UnindexedRun run : backup.metadata().unindexedRuns) {
            run.rebuild(backup.metadata().damagedFiles).ifPresent(runs::add);
        }
        runs.sort(Comparator.comparing(BackupRun::id));
        return runs;
    }

    /**
     * Whether the older of a shard's two runs restores more. Runs overlap, so the newer may end first. Offsets are compared under the same
     * replication ID, and times otherwise.
     */
    private static boolean isOlderBetter(ShardCandidate older, ShardCandidate newer, Instant until) {
        boolean mayEndEarly = newer.run.damage() != null || startedAfter(newer.run, until);
        boolean goesFurther =
                older.run.index().lastReplicationId().equals(newer.run.index().lastReplicationId())
                        ? older.offset > newer.offset
                        : mayEndEarly && older.completeUntil.isAfter(newer.completeUntil);
        return older.run.hasUsableSnapshot() && (!newer.run.hasUsableSnapshot() || goesFurther);
    }

    private static boolean startedAfter(BackupRun run, Instant until) {
        return run.index().startedAt().isAfter(until);
    }

    /**
     * Determines how far a run can restore its shard without writes after {@code until}. Returns null if the run started later, unless an
     * earlier moment lies within it: a snapshot arrives some time after the server took it.
     */
    private static @Nullable ShardCandidate candidateOf(BackupRun run, List<MomentFile> files, Instant until)
            throws IOException {
        Observation last = lastObservation(run, files, observation -> !observation.time.isAfter(until));
        boolean isMomentInRun = last != null && run.index().isOnLineage(last.state.position());
        if (startedAfter(run, until) && !isMomentInRun) {
            return null;
        }
        // Take the end of the run's intact part, or the last marker within the time limit if that comes first.
        long end = Math.max(run.startOffset(), run.intactEndOffset());
        long offset = end;
        Instant arrivedAt = run.writtenAt(end);
        EndMarker marker = run.writtenAt().isAfter(until) ? run.lastMarkerUpTo(until) : null;
        if (marker != null && marker.offset() < end) {
            offset = marker.offset();
            arrivedAt = marker.time();
        }
        if (last == null) {
            return new ShardCandidate(
                    run, offset, estimateCompleteUntil(run, files, offset, arrivedAt), null, Instant.EPOCH);
        }
        // A moment may prove that further writes happened before the limit, although they arrived after it.
        if (isMomentInRun && last.offset() > offset) {
            offset = Math.min(end, last.offset());
            arrivedAt = run.writtenAt(offset);
        }
        boolean endsAtMoment = isMomentInRun && last.offset() == offset;
        return new ShardCandidate(
                run,
                offset,
                endsAtMoment ? last.time : estimateCompleteUntil(run, files, offset, arrivedAt),
                last.state.slots(),
                last.time);
    }

    /**
     * Estimates the time up to which an offset includes all of the source's writes. If the backup was not lagging, that is the time at
     * which the offset arrived. After a slow snapshot or with a lagging stream, it is the later of the snapshot's creation and the last
     * observation at or below the offset.
     */
    private static Instant estimateCompleteUntil(BackupRun run, List<MomentFile> files, long offset, Instant arrivedAt)
            throws IOException {
        Observation atArrival = lastObservation(run, files, observation -> !observation.time.isAfter(arrivedAt));
        if (offset > run.startOffset() && (atArrival == null || atArrival.offset() <= offset)) {
            return arrivedAt;
        }
        Observation covered = lastObservation(
                run, files, observation -> !observation.time.isAfter(arrivedAt) && observation.offset() <= offset);
        Optional<Instant> snapshotTime = SnapshotOrigin.read(run.folder())
                .map(SnapshotOrigin::createdAt)
                .filter(time -> !time.isAfter(arrivedAt));
        return Stream.concat(Stream.ofNullable(covered).map(Observation::time), snapshotTime.stream())
                .max(Comparator.naturalOrder())
                .orElse(arrivedAt);
    }

    /**
     * The last observation of the run's shard that meets the condition; null if there is none. Within a file, once the condition is false
     * it must be false for all later moments.
     */
    private static @Nullable Observation lastObservation(
            BackupRun run, List<MomentFile> files, Predicate<Observation> condition) throws IOException {
        for (MomentFile file : files.reversed()) {
            List<String> replicationIds = file.first().replicationIds();
            int shard = IntStream.range(0, replicationIds.size())
                    .filter(index -> run.index().hasReplicationId(replicationIds.get(index)))
                    .findFirst()
                    .orElse(-1);
            if (shard >= 0 && condition.test(Observation.of(file.first(), shard))) {
                return file.readAll().moments().stream()
                        .map(moment -> Observation.of(moment, shard))
                        .filter(condition)
                        .reduce(Observation.of(file.first(), shard), (earlier, later) -> later);
            }
        }
        return null;
    }
}
