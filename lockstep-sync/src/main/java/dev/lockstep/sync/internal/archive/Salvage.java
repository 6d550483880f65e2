package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.key.SlotSets;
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

/** The last resort where a backup has no moment: each shard by itself, as far as its runs go. */
final class Salvage {

    /**
     * @param slots as last seen; null if no moment names its history
     * @param seenAt the time of that moment
     */
    private record Piece(
            Run run, long offset, Instant time, @Nullable ShardSlots slots, Instant seenAt) {}

    /** One shard of a moment. */
    private record Seen(Instant time, RecordedMoment.Part part) {
        static Seen in(RecordedMoment moment, int shard) {
            return new Seen(moment.time(), moment.shards().get(shard));
        }

        long offset() {
            return part.position().offset();
        }
    }

    private Salvage() {}

    /**
     * @param until no write is taken that came after this time; {@link Instant#MAX} to take all
     * @return null if no snapshot is that old
     */
    static @Nullable RestorePoint of(BackupFolder backup, Instant until) throws IOException {
        Map<Integer, Piece> furthest = new TreeMap<>();
        for (Run run : runs(backup)) {
            Piece piece = run.hasSnapshotFile() ? piece(run, backup.files().byClock, until) : null;
            if (piece != null) {
                furthest.merge(run.shard(), piece, (older, newer) -> isBetter(older, newer, until) ? older : newer);
            }
        }
        List<Piece> pieces = new ArrayList<>(furthest.values());
        pieces.sort(
                Comparator.comparing(Piece::seenAt).thenComparing(Piece::time).reversed());

        List<RestorePoint.Shard> shards = new ArrayList<>();
        List<String> leftOut = new ArrayList<>(backup.damage());
        List<Piece> taken = new ArrayList<>();
        Map<Path, String> damage = new LinkedHashMap<>();
        BitSet lacking = SlotSets.all();
        Instant latest = Instant.EPOCH;
        for (Piece piece : pieces) {
            ShardSlots known = piece.slots == null ? new ShardSlots(List.of(), List.of()) : piece.slots;
            BitSet owned = SlotRange.toSet(known.owned());
            owned.and(lacking);
            if (owned.isEmpty() && !known.owned().isEmpty()) {
                continue; // its slots went to other shards later
            }
            lacking.andNot(owned);
            // Slots may have come to it since its last moment.
            boolean ranOn = piece.time.isAfter(piece.seenAt.plus(MomentLimits.GAP_WHEN_READING));
            BitSet others = ranOn ? SlotSets.all() : SlotRange.toSet(known.importing());
            others.andNot(owned);
            shards.add(RestorePoint.Shard.of(
                    piece.run,
                    piece.run.upTo(piece.offset, damage::put),
                    new ShardSlots(SlotRange.of(owned), SlotRange.of(others))));
            // The folder does not know the damage of a run without an index.
            Optional.ofNullable(piece.run.damage())
                    .filter(text -> !leftOut.contains(text))
                    .ifPresent(leftOut::add);
            boolean isOneOfSeveral = piece.slots == null ? pieces.size() > 1 : !known.equals(ShardSlots.ALL);
            leftOut.add("What was written to " + Run.SHARD + piece.run.shard() + " after " + piece.time
                    + (isOneOfSeveral ? ", and any keys that moved there since" : ""));
            taken.add(piece);
            latest = piece.time.isAfter(latest) ? piece.time : latest;
        }
        // A piece ends before such damage, so its time is wrong, and another run may go further.
        List<Path> unforeseen = damage.keySet().stream()
                .filter(file ->
                        RunFile.hasMarks(file) && !backup.files().damagedFiles.contains(file))
                .toList();
        if (!unforeseen.isEmpty()) {
            return of(backup.withDamaged(unforeseen), until);
        }
        leftOut.addAll(damage.values());
        if (!lacking.isEmpty() && pieces.stream().allMatch(piece -> piece.slots != null)) {
            leftOut.add("The keys of the slots " + SlotRange.text(SlotRange.of(lacking))
                    + ", of which no snapshot can be used, and any keys that were moving to their shard");
        }
        return shards.isEmpty() ? null : new RestorePoint(latest, false, null, shards, flushWarnings(taken), leftOut);
    }

    /** Reads all their increments. */
    private static List<String> flushWarnings(List<Piece> pieces) throws IOException {
        List<String> warnings = new ArrayList<>();
        for (Piece piece : pieces) {
            piece.run.findFlush(
                    piece.offset,
                    (command, before) -> warnings.add("This salvage repeats a " + command + " of " + Run.SHARD
                            + piece.run.shard() + ". To leave it out, choose " + before.time()
                            + " or an earlier time with --until"));
        }
        return warnings;
    }

    /** Oldest first, including those that have lost their index. */
    private static List<Run> runs(BackupFolder backup) throws IOException {
        List<Run> runs = new ArrayList<>(backup.runs());
        for (UnindexedRun run : backup.files().unindexed) {
            run.rebuild(backup.files().damagedFiles).ifPresent(runs::add);
        }
        runs.sort(Comparator.comparing(Run::serial));
        return runs;
    }

    /** Runs overlap, so one may end before the one that it followed. */
    private static boolean isBetter(Piece older, Piece newer, Instant until) {
        boolean mayEndEarly = newer.run.damage() != null || isLate(newer.run, until);
        boolean goesFurther =
                older.run.index().history().equals(newer.run.index().history())
                        ? older.offset > newer.offset
                        : mayEndEarly && older.time.isAfter(newer.time);
        return older.run.intactEnd() >= 0 && (newer.run.intactEnd() < 0 || goesFurther);
    }

    private static boolean isLate(Run run, Instant until) {
        return run.index().begun().isAfter(until);
    }

    /** Null for a late run, unless an earlier moment has reached it: a snapshot arrives some time after the server took it. */
    private static @Nullable Piece piece(Run run, List<MomentFile> files, Instant until) throws IOException {
        Seen last = lastSeen(run, files, seen -> !seen.time.isAfter(until));
        boolean isReached = last != null && run.index().passes(last.part.position());
        if (isLate(run, until) && !isReached) {
            return null;
        }
        long end = Math.max(run.start(), run.intactEnd());
        long offset = end;
        Instant arrived = run.writtenAt(end);
        EndMark mark = run.writtenAt().isAfter(until) ? run.lastMark(until) : null;
        if (mark != null && mark.offset() < end) {
            offset = mark.offset();
            arrived = mark.time();
        }
        if (last == null) {
            return new Piece(run, offset, wholeUntil(run, files, offset, arrived), null, Instant.EPOCH);
        }
        if (isReached && last.offset() > offset) {
            offset = Math.min(end, last.offset());
            arrived = run.writtenAt(offset);
        }
        boolean endsAtMoment = isReached && last.offset() == offset;
        return new Piece(
                run,
                offset,
                endsAtMoment ? last.time : wholeUntil(run, files, offset, arrived),
                last.part.slots(),
                last.time);
    }

    /** Until when an offset has all writes. That is long before it arrived if the snapshot was slow, or the stream was behind. */
    private static Instant wholeUntil(Run run, List<MomentFile> files, long offset, Instant arrived)
            throws IOException {
        Seen atArrival = lastSeen(run, files, seen -> !seen.time.isAfter(arrived));
        if (offset > run.start() && (atArrival == null || atArrival.offset() <= offset)) {
            return arrived;
        }
        Seen covered = lastSeen(run, files, seen -> !seen.time.isAfter(arrived) && seen.offset() <= offset);
        Optional<Instant> taken =
                SnapshotOrigin.of(run.folder()).map(SnapshotOrigin::taken).filter(time -> !time.isAfter(arrived));
        return Stream.concat(Stream.ofNullable(covered).map(Seen::time), taken.stream())
                .max(Comparator.naturalOrder())
                .orElse(arrived);
    }

    /** The last moment of a run's histories that meets a condition. In each file, the moments that meet it must come first. */
    private static @Nullable Seen lastSeen(Run run, List<MomentFile> files, Predicate<Seen> wanted) throws IOException {
        for (int i = files.size() - 1; i >= 0; i--) {
            MomentFile file = files.get(i);
            List<String> histories = file.first().histories();
            int shard = IntStream.range(0, histories.size())
                    .filter(place -> run.index().follows(histories.get(place)))
                    .findFirst()
                    .orElse(-1);
            if (shard >= 0 && wanted.test(Seen.in(file.first(), shard))) {
                return file.all().moments().stream()
                        .map(moment -> Seen.in(moment, shard))
                        .filter(wanted)
                        .reduce(Seen.in(file.first(), shard), (earlier, later) -> later);
            }
        }
        return null;
    }
}
