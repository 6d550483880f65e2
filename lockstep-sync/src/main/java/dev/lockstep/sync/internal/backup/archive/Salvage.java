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

    /** An offset in a run's stream, and the time at which the backup received it. */
    private record StreamPoint(long offset, Instant arrivedAt) {}

    private Salvage() {}

    /** Takes all writes up to {@code until}, which may be {@link Instant#MAX}. Returns null if no snapshot is that old. */
    static @Nullable RestorePoint findRestorePoint(BackupFolder backup, Instant until) throws IOException {
        List<ShardCandidate> candidates = bestCandidatePerShard(backup, until);
        // If several shards claim a slot, the most recent observation wins.
        candidates.sort(Comparator.comparing(ShardCandidate::slotsObservedAt)
                .thenComparing(ShardCandidate::completeUntil)
                .reversed());

        List<RestorePoint.Shard> shards = new ArrayList<>();
        List<ShardCandidate> selected = new ArrayList<>();
        Map<Path, String> readProblems = new LinkedHashMap<>();
        BitSet uncoveredSlots = SlotSets.all();
        Instant latest = Instant.EPOCH;
        for (ShardCandidate candidate : candidates) {
            ShardSlots slots = claimSlots(candidate, uncoveredSlots);
            if (slots != null) {
                List<ServerFiles.Part> parts = candidate.run.filesUpTo(candidate.offset, readProblems::put);
                shards.add(RestorePoint.Shard.of(candidate.run, parts, slots));
                selected.add(candidate);
                latest = candidate.completeUntil.isAfter(latest) ? candidate.completeUntil : latest;
            }
        }
        // Files without markers do not count as new damage, since nothing shows where their damage begins.
        List<Path> newlyDamaged = readProblems.keySet().stream()
                .filter(file -> RunFile.hasMarkers(file)
                        && !backup.metadata().damagedFiles.contains(file))
                .toList();
        if (!newlyDamaged.isEmpty()) { // a candidate ends earlier than assumed, so another run may now reach further
            return findRestorePoint(backup.withDamaged(newlyDamaged), until);
        }
        List<String> losses = describeLosses(backup, candidates, selected, readProblems, uncoveredSlots);
        return shards.isEmpty()
                ? null
                : new RestorePoint(
                        latest, /* exact= */ false, /* name= */ null, shards, flushWarnings(selected), losses);
    }

    private static List<String> describeLosses(
            BackupFolder backup,
            List<ShardCandidate> all,
            List<ShardCandidate> selected,
            Map<Path, String> readProblems,
            BitSet uncoveredSlots) {
        List<String> losses = new ArrayList<>(backup.damage());
        for (ShardCandidate candidate : selected) {
            // The backup lists the damage of its runs, except for runs whose lost index had to be rebuilt.
            Message damageOfRun = candidate.run.damage();
            if (damageOfRun != null && !losses.contains(damageOfRun.toString())) {
                losses.add(damageOfRun.toString());
            }
            boolean isOneOfSeveral = candidate.slots == null ? all.size() > 1 : !candidate.slots.equals(ShardSlots.ALL);
            losses.add("Writes to " + BackupRun.SHARD_PREFIX + candidate.run.shard() + " after "
                    + candidate.completeUntil
                    + (isOneOfSeveral ? ", and any keys that migrated to that shard after that time" : ""));
        }
        losses.addAll(readProblems.values());
        if (!uncoveredSlots.isEmpty() && all.stream().allMatch(candidate -> candidate.slots != null)) {
            losses.add("The keys in slots " + SlotRange.abbreviate(SlotRange.of(uncoveredSlots))
                    + ", which have no usable snapshot, and any keys that were migrating to their shard");
        }
        return losses;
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
        long intactEnd = Math.max(run.startOffset(), run.intactEndOffset());
        StreamPoint arrived = lastArrivalUpTo(run, intactEnd, until);
        if (last == null) {
            return new ShardCandidate(
                    run, arrived.offset, estimateCompleteUntil(run, files, arrived), null, Instant.EPOCH);
        }
        StreamPoint end = isMomentInRun ? extendToMoment(run, arrived, last, intactEnd) : arrived;
        boolean endsAtMoment = isMomentInRun && last.offset() == end.offset;
        Instant completeUntil = endsAtMoment ? last.time : estimateCompleteUntil(run, files, end);
        return new ShardCandidate(run, end.offset, completeUntil, last.state.slots(), last.time);
    }

    /** The end of the run's intact part, or the last marker within the time limit if that comes first. */
    private static StreamPoint lastArrivalUpTo(BackupRun run, long intactEnd, Instant until) throws IOException {
        StreamPoint end = new StreamPoint(intactEnd, run.writtenAt(intactEnd));
        EndMarker marker = run.writtenAt().isAfter(until) ? run.lastMarkerUpTo(until) : null;
        return marker != null && marker.offset() < intactEnd ? new StreamPoint(marker.offset(), marker.time()) : end;
    }

    /** A moment may prove that further writes happened before the time limit, although they arrived after it. */
    private static StreamPoint extendToMoment(BackupRun run, StreamPoint point, Observation moment, long intactEnd) {
        long offset = Math.min(intactEnd, moment.offset());
        return moment.offset() > point.offset ? new StreamPoint(offset, run.writtenAt(offset)) : point;
    }

    /**
     * Estimates the time up to which an offset includes all of the source's writes. If the backup was not lagging, that is the time at
     * which the offset arrived. After a slow snapshot or with a lagging stream, it is the later of the snapshot's creation and the last
     * observation at or below the offset.
     */
    private static Instant estimateCompleteUntil(BackupRun run, List<MomentFile> files, StreamPoint end)
            throws IOException {
        Observation atArrival = lastObservation(run, files, observation -> !observation.time.isAfter(end.arrivedAt));
        if (end.offset > run.startOffset() && (atArrival == null || atArrival.offset() <= end.offset)) {
            return end.arrivedAt;
        }
        Observation covered =
                lastObservation(run, files, each -> !each.time.isAfter(end.arrivedAt) && each.offset() <= end.offset);
        Optional<Instant> snapshotTime = SnapshotOrigin.read(run.folder())
                .map(SnapshotOrigin::createdAt)
                .filter(time -> !time.isAfter(end.arrivedAt));
        return Stream.concat(Stream.ofNullable(covered).map(Observation::time), snapshotTime.stream())
                .max(Comparator.naturalOrder())
                .orElse(end.arrivedAt);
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
