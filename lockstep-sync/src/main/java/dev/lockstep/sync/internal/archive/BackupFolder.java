package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A backup as it was when it was opened. It writes nothing and takes no lock, so a backup may be running. Opening reads no file of
 * data. Every method throws {@link OperatorNeededException} if the folder cannot be read. Immutable.
 */
public final class BackupFolder {

    /** The writes of a moment usually arrive within a second. */
    public static final Duration LONGEST_DELAY = Duration.ofSeconds(30);

    /** The moment of a full second is at most so long before it. */
    public static final Duration BEFORE_A_SECOND = Duration.ofMillis(100);

    /** A time without a sound moment. It begins at one. */
    public record Gap(Instant from, Instant to, String why) {}

    private final Path folder;
    private final FolderHead head;
    private final List<Run> runs = new ArrayList<>();
    private final List<MomentFile> byClock = new ArrayList<>();
    private final List<MomentFile> named = new ArrayList<>();
    private final List<String> damage = new ArrayList<>();
    private final Set<Path> damagedRuns = new HashSet<>();
    private final Timeline timeline;

    private BackupFolder(Path folder) throws IOException {
        this.folder = folder;
        this.head = FolderHead.read(folder);
        for (Path file :
                PrivateFiles.numbered(folder.resolve(MomentFile.CLOCK), "").values()) {
            readMoments(file, byClock);
        }
        for (Path file : PrivateFiles.list(folder.resolve(MomentFile.EXACT))) {
            if (MomentFile.NAME.matcher(file.getFileName().toString()).matches()) {
                readMoments(file, named);
            }
        }
        for (Map.Entry<Integer, Path> shard :
                PrivateFiles.numbered(folder, Run.SHARD).entrySet()) {
            for (Path run : PrivateFiles.numbered(shard.getValue(), Run.PREFIX).values()) {
                readRun(shard.getKey(), run);
            }
        }
        if (byClock.isEmpty() && !named.isEmpty()) {
            damage.add("The moments in " + folder.resolve(MomentFile.CLOCK) + " are missing");
        }
        this.timeline = new Timeline(runs, Run::holds, byClock, named);
        damage.addAll(timeline.damage());
    }

    /** Whether this is the folder of a backup, of whatever format. */
    public static boolean isOne(Path folder) {
        return Files.isRegularFile(folder.resolve(FolderHead.FILE));
    }

    /** Whether it is known that this is no backup. A folder that may not be read is neither this nor {@link #isOne}. */
    public static boolean isAbsent(Path folder) {
        return Files.notExists(folder.resolve(FolderHead.FILE)) || Files.isRegularFile(folder);
    }

    public static BackupFolder open(Path folder) {
        try {
            return new BackupFolder(folder);
        } catch (NoSuchFileException e) {
            throw new OperatorNeededException(
                    folder + " is no backup: it has no file " + FolderHead.FILE
                            + ". Name the folder that lockstep backup got as --dir",
                    e);
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
    }

    private static OperatorNeededException unreadable(Path folder, IOException e) {
        return new OperatorNeededException(
                "The backup in " + folder + " cannot be read: " + e + ". Only the user who made it may read it", e);
    }

    private void readMoments(Path file, List<MomentFile> into) throws IOException {
        try {
            Optional.ofNullable(MomentFile.read(file)).ifPresent(into::add);
        } catch (NoSuchFileException e) {
            // a running backup has just deleted it
        } catch (IllegalArgumentException e) {
            damage.add(file + " is damaged: " + e.getMessage());
        }
    }

    private void readRun(int shard, Path path) throws IOException {
        String found;
        try {
            Run run = Run.read(shard, path);
            runs.add(run);
            found = run.damage();
        } catch (NoSuchFileException e) {
            found = e.getFile() + " is missing";
        } catch (IllegalArgumentException e) {
            found = path + " is damaged: " + e.getMessage();
        }
        if (found != null && Files.exists(path)) { // else a running backup has just deleted it
            damage.add(found);
            damagedRuns.add(path);
        }
    }

    /** The latest moment. It is refused if one of its files is missing or has another size. */
    public Cut latest() {
        try {
            Timeline.Stretch last = timeline.latest().orElseThrow(() -> refusal("has no moment yet", null));
            if (!damage.isEmpty()) {
                Timeline listed = new Timeline(runs, Run::lists, byClock, named);
                Instant time = listed.latest().orElse(last).last().time();
                if (time.isAfter(last.last().time())) {
                    throw refusal("cannot restore its latest moment, " + time, time);
                }
            }
            return cut(last, last.last());
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
    }

    /**
     * The latest moment that is not after a time. A time in a gap, before the first moment or after the last one is refused, and so
     * is a second whose moment came too late.
     */
    public Cut at(Instant time) {
        try {
            Timeline.Stretch exact = null;
            for (Timeline.Stretch one : timeline.exact()) {
                exact = one.last().time().isAfter(time) ? exact : one;
            }
            Timeline.Stretch around = around(time);
            NavigableMap<Instant, Moment> near = around == null ? new TreeMap<>() : momentsOf(around);
            Map.Entry<Instant, Moment> found = near.floorEntry(time);
            Cut cut;
            if (exact != null && !exact.last().time().isBefore(found == null ? time : found.getKey())) {
                cut = cut(exact, exact.last());
            } else if (around != null && found != null) {
                cut = cut(around, found.getValue());
            } else {
                throw refusal("has no moment at " + time + gapAround(time), time);
            }
            if (cut.time().isBefore(time.truncatedTo(ChronoUnit.SECONDS).minus(BEFORE_A_SECOND))) {
                throw refusal(
                        "has no moment at " + time + ", because the moment of that second came too late",
                        time,
                        near.keySet());
            }
            return cut;
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
    }

    private String gapAround(Instant time) {
        return gaps().stream()
                .filter(gap -> gap.from.isBefore(time) && gap.to.isAfter(time))
                .map(gap -> ", which is in a gap: " + gap.why)
                .findFirst()
                .orElse("");
    }

    /** The last stretch that contains a time, or is followed by the next one without a gap at that time. */
    private Timeline.@Nullable Stretch around(Instant time) {
        List<Timeline.Stretch> all = timeline.stretches();
        for (int i = all.size() - 1; i >= 0; i--) {
            Timeline.Stretch next = i + 1 < all.size() ? all.get(i + 1) : null;
            boolean goesOn = next != null
                    && next.gap() == null
                    && time.isBefore(next.first().time());
            if (!time.isBefore(all.get(i).first().time())
                    && (goesOn || !time.isAfter(all.get(i).last().time()))) {
                return all.get(i);
            }
        }
        return null;
    }

    private static NavigableMap<Instant, Moment> momentsOf(Timeline.Stretch stretch) throws IOException {
        NavigableMap<Instant, Moment> all = new TreeMap<>();
        try {
            stretch.file().all().forEach(moment -> all.put(moment.time(), moment));
        } catch (IllegalArgumentException e) {
            throw new OperatorNeededException(
                    stretch.file().path() + " is damaged: " + e.getMessage()
                            + ". Delete that line, or choose another time",
                    e);
        }
        return all.tailMap(stretch.first().time(), true).headMap(stretch.last().time(), true);
    }

    /** The exact moment that has this name. */
    public Cut named(String name) {
        for (Timeline.Stretch one : timeline.exact()) {
            if (one.file().name().equals(name)) {
                try {
                    return cut(one, one.last());
                } catch (IOException e) {
                    throw unreadable(folder, e);
                }
            }
        }
        for (MomentFile file : named) {
            if (file.name().equals(name)) {
                Instant time = file.first().time();
                throw refusal("lacks the writes of a shard up to the moment '" + name + "', " + time, time);
            }
        }
        List<String> names = List.copyOf(exactMoments().keySet());
        throw new OperatorNeededException("The backup in " + folder + " has no moment with the name '" + name + "'. "
                + (names.isEmpty()
                        ? "It has no named moments; give a time"
                        : "Give a time, or a name such as "
                                + String.join(", ", names.subList(Math.max(0, names.size() - 5), names.size()))));
    }

    private Cut cut(Timeline.Stretch stretch, Moment moment) throws IOException {
        List<Cut.Shard> shards = new ArrayList<>();
        for (int i = 0; i < stretch.runs().size(); i++) {
            shards.add(stretch.runs().get(i).upTo(moment.positions().get(i).offset(), moment.slotsOf(i)));
        }
        boolean isExact = named.contains(stretch.file());
        return new Cut(moment.time(), isExact, isExact ? stretch.file().name() : null, shards);
    }

    private OperatorNeededException refusal(String what, @Nullable Instant time) {
        return refusal(what, time, Set.of());
    }

    /** @param near the times of moments within a stretch, of which the timeline has only the ends */
    private OperatorNeededException refusal(String what, @Nullable Instant time, Set<Instant> near) {
        StringBuilder text = new StringBuilder("The backup in " + folder + " " + what + ". ");
        damage.stream().limit(3).forEach(line -> text.append(line).append(". "));
        TreeSet<Instant> usable = new TreeSet<>(near);
        timeline.all()
                .forEach(one ->
                        usable.addAll(List.of(one.first().time(), one.last().time())));
        if (time == null || usable.isEmpty()) {
            return new OperatorNeededException(
                    text
                            + "Expected a snapshot of every shard, and a moment after it: let lockstep backup run until it reports one");
        }
        Instant before = usable.floor(time);
        Instant after = usable.ceiling(time);
        return new OperatorNeededException(text + "Choose another time: the nearest before it is "
                + (before == null ? "none" : before) + ", the nearest after it is "
                + (after == null ? "none" : after));
    }

    /** The deployment's name, without secrets. */
    public String deployment() {
        return head.deployment();
    }

    public Optional<Instant> oldestTime() {
        return timeline.all().map(one -> one.first().time()).min(Comparator.naturalOrder());
    }

    public Optional<Instant> latestTime() {
        return timeline.latest().map(one -> one.last().time());
    }

    /** The times of the sound exact moments by their names, oldest first. */
    public Map<String, Instant> exactMoments() {
        Map<String, Instant> times = new LinkedHashMap<>();
        timeline.exact().forEach(one -> times.put(one.file().name(), one.last().time()));
        return times;
    }

    /** The gaps between the moments by the clock, oldest first. The last one ends at no sound moment if writes have stopped arriving. */
    public List<Gap> gaps() {
        List<Gap> gaps = new ArrayList<>();
        List<Timeline.Stretch> all = timeline.stretches();
        for (int i = 1; i < all.size(); i++) {
            String why = all.get(i).gap();
            if (why != null) {
                gaps.add(
                        new Gap(all.get(i - 1).last().time(), all.get(i).first().time(), why));
            }
        }
        Instant asked = byClock.isEmpty()
                ? Instant.MIN
                : byClock.get(byClock.size() - 1).last().time();
        latestTime()
                .filter(latest -> asked.isAfter(latest.plus(LONGEST_DELAY)))
                .ifPresent(latest -> gaps.add(new Gap(latest, asked, Timeline.NO_DATA)));
        return gaps;
    }

    /** The runs whose record and manifest can be read, by shard and then oldest first. */
    public List<Run> runs() {
        return List.copyOf(runs);
    }

    /** What is missing, has another size or cannot be parsed, each as a sentence that names the file. No checksum is compared. */
    public List<String> damage() {
        return List.copyOf(damage);
    }

    /** Whether a run has lost a file or is gone, so that writing to it adds no sound moment. */
    public boolean isBroken(Path run) {
        return damagedRuns.contains(run) || Files.notExists(run);
    }

    /** The size of all files, now. */
    public long bytes() {
        long[] sum = {0};
        try {
            Files.walkFileTree(folder.toRealPath(), new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes facts) {
                    sum[0] += facts.size();
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFileFailed(Path file, IOException e) {
                    return FileVisitResult.CONTINUE; // a running backup has just deleted it
                }
            });
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
        return sum[0];
    }

    /** The files of each run, as far as their sizes are right. */
    public List<ServerFiles> intactFiles() {
        try {
            List<ServerFiles> all = new ArrayList<>();
            for (Run run : runs) {
                all.add(run.intactFiles());
            }
            return all;
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
    }

    /** The file of the latest moments by the clock; null if there is none. */
    @Nullable
    Path lastMomentFile() {
        return byClock.isEmpty() ? null : byClock.get(byClock.size() - 1).path();
    }

    Timeline timeline() {
        return timeline;
    }

    /** All files of moments, sound or not. */
    List<MomentFile> momentFiles() {
        return Stream.concat(byClock.stream(), named.stream()).toList();
    }
}
