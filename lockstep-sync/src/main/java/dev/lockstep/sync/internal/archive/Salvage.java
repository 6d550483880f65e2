package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The last resort where a backup has no moment: each shard by itself, as far as its runs go. */
final class Salvage {

    /**
     * @param slots as last seen; null if no moment names its history
     * @param seenAt the time of that moment
     */
    private record Piece(
            Run run, long offset, Instant time, @Nullable ShardSlots slots, Instant seenAt) {}

    private Salvage() {}

    /**
     * @param until no write is taken that came after this time; {@link Instant#MAX} to take all
     * @return null if no snapshot is that old
     */
    static @Nullable RestorePoint of(BackupFolder backup, Instant until) throws IOException {
        Map<Integer, Piece> furthest = new TreeMap<>();
        for (Run run : backup.runs()) {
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
                    piece.run.upTo(piece.offset, (file, damage) -> leftOut.add(damage)),
                    new ShardSlots(SlotRange.of(owned), SlotRange.of(others))));
            leftOut.add("What was written to " + Run.SHARD + piece.run.shard() + " after " + piece.time);
            latest = piece.time.isAfter(latest) ? piece.time : latest;
        }
        if (!lacking.isEmpty() && pieces.stream().allMatch(piece -> piece.slots != null)) {
            leftOut.add("The keys of the slots " + SlotRange.text(SlotRange.of(lacking))
                    + ", of which there is no whole snapshot");
        }
        return shards.isEmpty() ? null : new RestorePoint(latest, false, null, shards, List.of(), leftOut);
    }

    /** Runs overlap, so a damaged or a late one may end before the one that it followed. */
    private static boolean isBetter(Piece older, Piece newer, Instant until) {
        boolean mayEndEarly = newer.run.damage() != null || isLate(newer.run, until);
        return older.run.intactEnd() >= 0
                && (newer.run.intactEnd() < 0 || (mayEndEarly && older.time.isAfter(newer.time)));
    }

    private static boolean isLate(Run run, Instant until) {
        return run.index().begun().isAfter(until);
    }

    /** Null for a late run, unless it holds an earlier moment: a snapshot arrives some time after the server took it. */
    private static @Nullable Piece piece(Run run, List<MomentFile> files, Instant until) throws IOException {
        boolean isLate = isLate(run, until);
        EndMark closed = run.lastClosed(mark -> !mark.time().isAfter(until));
        long offset = Math.min(
                Math.max(run.start(), run.intactEnd()),
                run.writtenAt().isAfter(until) ? closed.offset() : Long.MAX_VALUE);
        for (int i = files.size() - 1; i >= 0; i--) {
            MomentFile file = files.get(i);
            List<String> histories = file.first().histories();
            int shard = IntStream.range(0, histories.size())
                    .filter(place -> run.index().follows(histories.get(place)))
                    .findFirst()
                    .orElse(-1);
            if (shard < 0 || file.first().time().isAfter(until)) {
                continue;
            }
            RecordedMoment moment = file.all().moments().stream()
                    .filter(one -> !one.time().isAfter(until))
                    .reduce((earlier, later) -> later)
                    .orElse(file.first());
            RecordedMoment.Part part = moment.shards().get(shard);
            long atMoment = part.position().offset();
            boolean goesFurther =
                    atMoment > offset || (atMoment == offset && moment.time().isAfter(run.writtenAt(offset)));
            if (run.holds(part.position()) && (isLate || goesFurther)) {
                return new Piece(run, atMoment, moment.time(), part.slots(), moment.time());
            }
            return isLate ? null : new Piece(run, offset, run.writtenAt(offset), part.slots(), moment.time());
        }
        return isLate ? null : new Piece(run, offset, run.writtenAt(offset), null, Instant.EPOCH);
    }
}
