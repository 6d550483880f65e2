package dev.lockstep.sync.internal.archive;

import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Joins moments and runs: which moments are sound, which runs they need, and where moments are missing. Immutable. */
final class Timeline {

    static final String NO_DATA = "the backup lacks the writes of a shard";

    /**
     * Sound moments of one file that follow each other, and need the same runs.
     *
     * @param gap why moments are missing before it; null if none are
     */
    record Stretch(
            MomentFile file,
            RecordedMoment first,
            RecordedMoment last,
            List<Run> runs,
            @Nullable String gap) {

        /** Reads all its moments, with their true slots. They end before any damage in the file. */
        List<RecordedMoment> moments() throws IOException {
            return file.all().moments().stream()
                    .filter(one ->
                            !one.time().isBefore(first.time()) && !one.time().isAfter(last.time()))
                    .toList();
        }
    }

    private final List<Run> runs;
    private final BiPredicate<Run, Position> holds;
    private final List<Stretch> stretches = new ArrayList<>();
    private final List<Stretch> named = new ArrayList<>();
    private final Map<Path, String> numberedNames = new HashMap<>();
    private final List<String> damage = new ArrayList<>();

    /** Why moments are missing before the next stretch; null if none are. */
    private @Nullable String pendingGap;

    Timeline(List<Run> runs, BiPredicate<Run, Position> holds, List<MomentFile> byClock, List<MomentFile> byName)
            throws IOException {
        this.runs = runs;
        this.holds = holds;
        for (MomentFile file : byClock) {
            try {
                add(file);
            } catch (NoSuchFileException e) {
                pendingGap = NO_DATA; // a running backup has just deleted it
            }
        }
        for (MomentFile file : byName) {
            List<Run> needed = runsOf(file.first());
            if (!needed.isEmpty()) {
                named.add(new Stretch(file, file.first(), file.first(), needed, null));
            }
        }
        named.sort(Comparator.comparing(one -> one.first().time()));
        Map<String, Integer> occurrences = new HashMap<>();
        for (Stretch one : named) {
            int occurrence = occurrences.merge(one.file.name(), 1, Integer::sum);
            if (occurrence > 1 && one.file.incident() != null) {
                numberedNames.put(one.file.path(), one.file.name() + "#" + occurrence);
            }
        }
    }

    private void add(MomentFile file) throws IOException {
        pendingGap = file.gap() == null ? pendingGap : file.gap();
        List<Run> needed = runsOf(file.first());
        if (!needed.isEmpty() && needed.equals(runsOf(file.last()))) {
            begin(file, file.first(), file.last(), needed); // offsets only grow, so these runs hold all between
            return;
        }
        List<Run> before = List.of();
        MomentFile.Content content = file.all();
        Optional.ofNullable(content.damage()).ifPresent(damage::add);
        for (RecordedMoment moment : content.moments()) {
            needed = runsOf(moment);
            if (needed.isEmpty()) {
                pendingGap = pendingGap == null ? NO_DATA : pendingGap;
            } else if (needed.equals(before)) {
                Stretch last = stretches.remove(stretches.size() - 1);
                stretches.add(new Stretch(file, last.first, moment, needed, last.gap));
            } else {
                begin(file, moment, moment, needed);
            }
            before = needed;
        }
    }

    private void begin(MomentFile file, RecordedMoment first, RecordedMoment last, List<Run> needed) {
        String gap = null;
        if (!stretches.isEmpty()) {
            Instant before = stretches.get(stretches.size() - 1).last.time();
            boolean isFar = first.time().isAfter(before.plus(MomentLimits.GAP_WHEN_READING));
            gap = pendingGap == null && isFar ? "the backup has no moment of that time" : pendingGap;
        }
        stretches.add(new Stretch(file, first, last, needed, gap));
        pendingGap = null;
    }

    /** For each position the run with the latest snapshot that holds it; none if one position is in no run. */
    private List<Run> runsOf(RecordedMoment moment) {
        List<Run> needed = new ArrayList<>();
        for (Position position : moment.positions()) {
            Run best = null;
            for (Run run : runs) {
                if ((best == null || run.start() >= best.start()) && holds.test(run, position)) {
                    best = run;
                }
            }
            if (best == null) {
                return List.of();
            }
            needed.add(best);
        }
        return needed;
    }

    /** The moments by the clock, in the order in which they were taken. */
    List<Stretch> stretches() {
        return stretches;
    }

    /** The sound moments that have names, oldest first. */
    List<Stretch> named() {
        return named;
    }

    /** The name of a named moment. 9335e109 could store one name for several losses; the later ones get {@code #2} and so on. */
    String uniqueName(Stretch moment) {
        return uniqueName(moment.file);
    }

    String uniqueName(MomentFile file) {
        return numberedNames.getOrDefault(file.path(), file.name());
    }

    /** The named moments of the same loss as this one, itself included, oldest first. */
    List<Stretch> candidatesWith(Stretch moment) {
        RecordedIncident incident = moment.file.incident();
        return named.stream()
                .filter(one -> incident != null && incident.isSameLoss(one.file.incident()))
                .toList();
    }

    /** The moments that a time can choose. The moment before an incident can be chosen only by its name. */
    Stream<Stretch> reachableByTime() {
        return Stream.concat(stretches.stream(), exact());
    }

    Stream<Stretch> exact() {
        return named.stream().filter(one -> one.file.incident() == null);
    }

    Optional<Stretch> lastByClock() {
        return stretches.isEmpty() ? Optional.empty() : Optional.of(stretches.get(stretches.size() - 1));
    }

    /** The stretch that ends with the latest sound moment. The order counts, since the clock may have been set back. */
    Optional<Stretch> latest() {
        Optional<Stretch> last = lastByClock();
        return Stream.concat(
                        exact().filter(one -> last.isEmpty() || isJustAfter(one.last, last.get().last)), last.stream())
                .max(Comparator.comparing(one -> one.last.time()));
    }

    private static boolean isJustAfter(RecordedMoment later, RecordedMoment earlier) {
        return later.time().isBefore(earlier.time().plus(MomentLimits.GAP_WHEN_READING))
                && later.histories().equals(earlier.histories())
                && IntStream.range(0, later.shards().size())
                        .allMatch(i -> later.positions().get(i).offset()
                                >= earlier.positions().get(i).offset());
    }

    /** How many unpacked bytes a sound moment needs. */
    long bytesOf(RecordedMoment moment) {
        List<Run> needed = runsOf(moment);
        return IntStream.range(0, needed.size())
                .mapToLong(
                        i -> needed.get(i).bytesUpTo(moment.positions().get(i).offset()))
                .sum();
    }

    List<String> damage() {
        return damage;
    }
}
