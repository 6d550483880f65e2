package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the moment that a restore brings back. Each method throws {@link OperatorNeededException} if the backup does not have it; the
 * message names the nearest ones. Immutable.
 */
public final class MomentChoice {
    private static final String LAST_RESORT = ". As a last resort, --salvage restores each shard as far as it goes";

    private final BackupFolder backup;
    private final Timeline timeline;
    private final boolean salvages;

    /** A sound moment, with the runs that it needs. */
    private record Found(Timeline.Stretch stretch, RecordedMoment moment) {}

    /** The backup lacks the moment, and a salvage may stand in for it. */
    private static final class MomentMissing extends Exception {
        private static final long serialVersionUID = 1;

        MomentMissing(String message) {
            super(message);
        }
    }

    private interface Search {
        RestorePoint run() throws IOException, MomentMissing;
    }

    /** @param salvages whether each shard is taken as far as it goes, if there is no such moment */
    public MomentChoice(BackupFolder backup, boolean salvages) {
        this.backup = backup;
        this.timeline = backup.timeline();
        this.salvages = salvages;
    }

    /**
     * Makes one of the choices below. A salvage first compares the checksums of the files that it would take, since others may be better.
     */
    public RestorePoint make(Function<MomentChoice, RestorePoint> choice) {
        RestorePoint point = choice.apply(this);
        List<Path> damagedFiles = new ArrayList<>();
        for (RestorePoint.Shard shard : salvages ? point.shards() : List.<RestorePoint.Shard>of()) {
            shard.files().parts().stream()
                    .filter(part -> !backup.files().damagedFiles.contains(part.path()) && RunFile.failsChecksum(part))
                    .forEach(part -> damagedFiles.add(part.path()));
        }
        return damagedFiles.isEmpty() ? point : new MomentChoice(backup.withDamaged(damagedFiles), true).make(choice);
    }

    /** The latest moment. It is refused if damage may hide a later one. */
    public RestorePoint latest() {
        return latest(true);
    }

    /** As {@link #latest}, for a caller that reports all damage itself, and needs no warning of it. */
    public RestorePoint latestForCheck() {
        return latest(false);
    }

    private RestorePoint latest(boolean warnsOfDamage) {
        return choose(Instant.MAX, () -> {
            Timeline.Stretch last = timeline.latest()
                    .orElseThrow(() -> lacking(
                            backup.damage().isEmpty() ? "has no moment yet" : "has no sound moment", null, List.of()));
            Instant time = last.last().time();
            if (mayHideLater(last)) {
                throw new MomentMissing(refusalStart("may have lost its latest moments")
                        + "The latest that it can restore is " + time + ": choose that with --until" + orSalvage());
            }
            List<String> warnings = new ArrayList<>();
            Instant written = lastWritten(last);
            if (written.isAfter(time.plus(MomentLimits.GAP_WHEN_READING))) {
                if (salvages) {
                    throw new MomentMissing("");
                }
                warnings.add("The backup ran until " + written + ", but its latest sound moment is " + time
                        + ". --salvage restores each shard as far as it goes");
            }
            if (backup.files().wasCopiedEarly) {
                warnings.add("This folder was copied while its backup ran. The copy reaches up to " + time);
            }
            if (warnsOfDamage && !backup.damage().isEmpty()) {
                warnings.add("The backup has damage that this moment does not need: "
                        + backup.damage().get(0));
            }
            lostKeys(last.last()).ifPresent(warnings::add);
            return pointOf(new Found(last, last.last()), warnings);
        });
    }

    /** Until when the backup has asked for moments, or has recorded writes. */
    private Instant lastWritten(Timeline.Stretch last) {
        return Stream.concat(
                        Stream.of(backup.lastMomentTime()),
                        backup.runs().stream()
                                .filter(run -> last.runs().contains(run) || isLater(run.shard(), run.serial(), last))
                                .filter(run -> !run.index().isOfFormat1())
                                .map(Run::writtenAt)
                                .filter(time -> time.isAfter(last.last().time().plus(MomentLimits.LONGEST_DELAY))))
                .max(Comparator.naturalOrder())
                .orElseThrow();
    }

    private boolean mayHideLater(Timeline.Stretch last) throws IOException {
        if (backup.damage().isEmpty()) {
            return false;
        }
        Timeline.Stretch listed =
                backup.timeline(Run::wouldHold, backup.files().byClock).latest().orElse(last);
        if (backup.head().damage() != null || !listed.last().equals(last.last())) {
            return true;
        }
        MomentFile file = timeline.lastByClock().orElse(last).file();
        for (FolderReader.DamagedPath damage : backup.files().damage) {
            Path place = backup.folder().relativize(damage.path());
            String first = place.getName(0).toString();
            String name = String.valueOf(place.getFileName());
            Serial shard = Serial.parse(first, Run.SHARD);
            Serial serial = Serial.parse(name, shard == null ? "" : Run.PREFIX);
            boolean hides;
            if (shard != null && serial != null) {
                hides = backup.lastMomentTime().isAfter(last.last().time())
                        && isLater((int) shard.number(), serial, last);
            } else {
                hides = first.equals(MomentFile.CLOCK) && (serial == null || serial.compareTo(file.serial()) >= 0);
            }
            if (hides) {
                return true;
            }
        }
        return false;
    }

    /** Whether a run may hold writes that came after a stretch. */
    private static boolean isLater(int shard, Serial run, Timeline.Stretch than) {
        boolean hasShard = than.runs().stream().anyMatch(one -> one.shard() == shard);
        return than.runs().stream()
                .anyMatch(one -> (!hasShard || one.shard() == shard) && run.compareTo(one.serial()) >= 0);
    }

    /** A warning if an earlier moment has far more keys: after a loss, or after an empty server has replaced the source. */
    private Optional<String> lostKeys(RecordedMoment latest) {
        Predicate<Timeline.Stretch> hasFarMoreKeys = one -> latest.keys() >= 0
                && one.last().keys()
                        > (latest.keys() == 0 && !one.file().name().isEmpty()
                                ? 0
                                : 2 * latest.keys() + RecordedIncident.FEW_KEYS);
        Optional<Timeline.Stretch> pinned =
                Retention.pinned(timeline).stream().filter(hasFarMoreKeys).findFirst();
        return Stream.concat(pinned.stream(), timeline.stretches().stream())
                .filter(hasFarMoreKeys)
                .reduce((chosen, later) -> pinned.filter(chosen::equals).orElse(later))
                .map(one ->
                        "The latest moment has only " + RecordedIncident.count(latest.keys()) + " keys, and the moment "
                                + (one.file().name().isEmpty()
                                        ? one.last().time()
                                        : one.file().name()) + " has "
                                + RecordedIncident.count(one.last().keys())
                                + ". --list shows all, and --until chooses one");
    }

    /**
     * The latest moment that is not after a time. A time in a gap, before the first moment or after the last one is refused, and so
     * is a second whose moment came too late. {@link MomentLimits} explains both.
     *
     * @param occurrence which one is meant if the time came several times, from 1; 0 to refuse such a time
     */
    public RestorePoint at(Instant time, int occurrence) {
        return choose(time, () -> {
            List<Found> found = new ArrayList<>();
            List<Instant> near = new ArrayList<>();
            for (Timeline.Stretch around : around(time)) {
                List<RecordedMoment> moments = around.moments();
                moments.forEach(moment -> near.add(moment.time()));
                if (moments.isEmpty()
                        || (time.isAfter(near.get(near.size() - 1))
                                && moments.get(moments.size() - 1)
                                        .time()
                                        .isBefore(around.last().time()))) {
                    throw lacking(
                            "has no moment at " + time + ". "
                                    + around.file().all().damage(),
                            time,
                            near);
                }
                moments.stream()
                        .filter(moment -> !moment.time().isAfter(time))
                        .reduce((earlier, later) -> later)
                        .ifPresent(moment -> found.add(new Found(around, moment)));
            }
            if (found.size() < 2) {
                Instant since = found.isEmpty() ? time : found.get(0).moment.time();
                timeline.exact()
                        .filter(one -> !one.last().time().isBefore(since)
                                && !one.last().time().isAfter(time))
                        .forEach(one -> {
                            found.clear();
                            found.add(new Found(one, one.last()));
                        });
            }
            if (found.isEmpty()) {
                throw lacking("has no moment at " + time + gapAround(time), time, near);
            }
            Found chosen = occurrenceOf(found, time.toString(), occurrence);
            if (chosen.moment
                    .time()
                    .isBefore(time.truncatedTo(ChronoUnit.SECONDS).minus(MomentLimits.BEFORE_A_SECOND))) {
                throw lacking(
                        "has no moment at " + time + ", because the moment of that second came too late", time, near);
            }
            return pointOf(chosen, List.of());
        });
    }

    private String gapAround(Instant time) {
        return backup.gaps().stream()
                .filter(gap -> gap.from().isBefore(time) && gap.to().isAfter(time))
                .map(gap -> ", which is in a gap: " + gap.why())
                .findFirst()
                .orElse("");
    }

    /** The stretches that contain a time, or are followed by the next one without a gap at that time. */
    private List<Timeline.Stretch> around(Instant time) {
        List<Timeline.Stretch> all = timeline.stretches();
        List<Timeline.Stretch> around = new ArrayList<>();
        for (int i = 0; i < all.size(); i++) {
            Timeline.Stretch next = i + 1 < all.size() ? all.get(i + 1) : null;
            boolean goesOn = next != null
                    && next.gap() == null
                    && time.isBefore(next.first().time());
            if (!time.isBefore(all.get(i).first().time())
                    && (goesOn || !time.isAfter(all.get(i).last().time()))) {
                around.add(all.get(i));
            }
        }
        return around;
    }

    /**
     * The moment that has this name.
     *
     * @param occurrence as for {@link #at}
     */
    public RestorePoint named(String name, int occurrence) {
        if (name.matches("[^#]+#[1-9]\\d{0,5}")) { // as Timeline.uniqueName gives it
            int sign = name.indexOf('#');
            return named(name.substring(0, sign), Integer.parseInt(name.substring(sign + 1)));
        }
        List<Found> found = timeline.named().stream()
                .filter(one -> one.file().name().equals(name))
                .map(one -> new Found(one, one.last()))
                .toList();
        Optional<Instant> listed = backup.files().named.stream()
                .filter(file -> file.name().equals(name))
                .map(file -> file.first().time())
                .findFirst();
        if (listed.isEmpty()) {
            List<String> names =
                    backup.named().stream().map(BackupFolder.Named::name).toList();
            throw new OperatorNeededException(refusalStart("has no moment with the name '" + name + "'")
                    + (names.isEmpty()
                            ? "It has no named moments; give a time"
                            : "Give a time, or a name such as "
                                    + String.join(", ", names.subList(Math.max(0, names.size() - 5), names.size()))));
        }
        return choose(listed.get(), () -> {
            if (found.isEmpty()) {
                throw lacking(
                        "lacks the writes of a shard up to the moment '" + name + "', " + listed.get(),
                        listed.get(),
                        List.of());
            }
            boolean areLosses =
                    found.stream().allMatch(one -> one.stretch.file().incident() != null);
            Found chosen = occurrenceOf(found, name, areLosses ? Math.max(1, occurrence) : occurrence);
            return pointOf(chosen, alternativesTo(chosen.stretch));
        });
    }

    /** Warnings if another moment may be nearer to the start of the loss. */
    private List<String> alternativesTo(Timeline.Stretch chosen) throws IOException {
        RecordedIncident incident = chosen.file().incident();
        if (incident == null) {
            return List.of();
        }
        List<String> warnings = new ArrayList<>();
        if (incident.candidate() == LossCandidate.PEAK) {
            warnings.add(
                    "An earlier release has named this moment at the last peak of the key count, so a later moment may be better. The loss was seen at "
                            + incident.time()
                            + backup.lastBefore((moment, runs) -> moment.time().isBefore(incident.time()))
                                    .filter(moment ->
                                            moment.time().isAfter(chosen.last().time()))
                                    .map(moment -> ". The last moment before that has "
                                            + RecordedIncident.count(moment.keys()) + " keys: --until " + moment.time())
                                    .orElse(", and the backup has no moment in between"));
        } else if (incident.candidate() != LossCandidate.LAST) {
            warnings.add("It is not known when this loss began. This moment is the " + incident.candidateWord()
                    + " candidate, with " + RecordedIncident.count(chosen.last().keys())
                    + " keys. If you know the time, give it to --until");
        }
        for (Timeline.Stretch other : timeline.named()) {
            if (!other.equals(chosen)
                    && (incident.isSameLoss(other.file().incident())
                            || other.file().name().equals(chosen.file().name()))) {
                warnings.add("Another candidate for this loss is '" + timeline.uniqueName(other) + "', "
                        + other.last().time() + ", with "
                        + RecordedIncident.count(other.last().keys()) + " keys");
            }
        }
        return warnings;
    }

    /** A time or a name may occur twice: a clock may have been set back, or a copy may have the files of two backups. */
    private Found occurrenceOf(List<Found> found, String asked, int occurrence) {
        boolean agree =
                found.stream().map(one -> one.moment.positions()).distinct().count() == 1;
        if (occurrence > found.size() || (occurrence == 0 && !agree)) {
            throw new OperatorNeededException(refusalStart(
                            "has " + asked + (found.size() == 1 ? " once" : " " + found.size() + " times"))
                    + "In the order in which they were taken, choose "
                    + IntStream.range(0, found.size())
                            .mapToObj(i -> "'" + asked + "#" + (i + 1) + "'"
                                    + (found.get(i).moment.keys() < 0
                                            ? ""
                                            : " with "
                                                    + RecordedIncident.count(
                                                            found.get(i).moment.keys()) + " keys"))
                            .collect(Collectors.joining(", or ")));
        }
        return found.get(Math.max(0, occurrence - 1));
    }

    private RestorePoint choose(Instant salvageUntil, Search search) {
        try {
            try {
                return search.run();
            } catch (MomentMissing e) {
                RestorePoint salvaged = salvages ? Salvage.of(backup, salvageUntil) : null;
                if (salvaged == null) {
                    throw new OperatorNeededException(String.valueOf(e.getMessage()), e);
                }
                return salvaged;
            }
        } catch (IOException e) {
            throw BackupFolder.unreadable(backup.folder(), e);
        }
    }

    private RestorePoint pointOf(Found found, List<String> given) throws IOException, MomentMissing {
        MomentFile file = found.stretch.file();
        Instant time = found.moment.time();
        MomentFile.Content content = file.all();
        RecordedMoment moment = content.moments().stream()
                .filter(one -> one.time().equals(time))
                .findFirst()
                .orElseThrow(() -> new MomentMissing(refusalStart("cannot restore its moment " + time)
                        + content.damage() + ". Choose an earlier time" + orSalvage()));
        Map<Path, String> damage = new LinkedHashMap<>();
        List<RestorePoint.Shard> shards = new ArrayList<>();
        BitSet lacking = SlotSets.all();
        for (Run run : found.stretch.runs()) {
            RecordedMoment.Part shard = moment.shards().get(shards.size());
            shards.add(RestorePoint.Shard.of(
                    run, run.upTo(shard.position().offset(), (path, text) -> damage.put(path, text)), shard.slots()));
            lacking.andNot(shard.slots().all());
        }
        if (!damage.isEmpty()) {
            throw new MomentMissing(refusalStart("cannot restore its moment " + time)
                    + String.join(". ", damage.values()) + ". " + advice(backup, damage.keySet(), time));
        }
        List<String> warnings = new ArrayList<>(given);
        if (!lacking.isEmpty()) {
            warnings.add("No shard of this moment has the slots " + SlotRange.text(SlotRange.of(lacking))
                    + ". Unless the source lacked them too, " + file.path() + " is damaged");
        }
        boolean isNamed = !file.name().isEmpty();
        return new RestorePoint(
                time, isNamed && file.incident() == null, isNamed ? file.name() : null, shards, warnings, List.of());
    }

    /** What to do about a moment whose files have turned out to be damaged. */
    public static String advice(BackupFolder backup, Collection<Path> damagedFiles, Instant moment) {
        Instant other = backup.withDamaged(damagedFiles).latestUpTo(moment).orElse(null);
        if (moment.equals(other)) {
            return "An older snapshot has this moment too: add --salvage to use that";
        }
        return "Take another copy of the files"
                + (other == null ? "" : ", or choose an earlier moment: the latest that does without them is " + other)
                + LAST_RESORT;
    }

    /** The first sentences of a refusal. */
    private String refusalStart(String what) {
        StringBuilder text = new StringBuilder("The backup in " + backup.folder() + " " + what + ". ");
        backup.damage().stream().limit(3).forEach(line -> text.append(line).append(". "));
        return text.toString();
    }

    private String orSalvage() {
        return salvages || (backup.runs().isEmpty() && backup.files().unindexed.isEmpty()) ? "" : LAST_RESORT;
    }

    /** @param near the times of moments within a stretch, of which the timeline has only the ends */
    private MomentMissing lacking(String what, @Nullable Instant time, List<Instant> near) {
        TreeSet<Instant> usable = new TreeSet<>(near);
        timeline.reachableByTime()
                .forEach(one ->
                        usable.addAll(List.of(one.first().time(), one.last().time())));
        if (time == null || usable.isEmpty()) {
            return new MomentMissing(
                    refusalStart(what) + "Expected a snapshot of every shard, and a moment after it" + orSalvage());
        }
        String nearest = Stream.concat(
                        Stream.ofNullable(usable.floor(time)).map(before -> "the nearest before it is " + before),
                        Stream.ofNullable(usable.ceiling(time)).map(after -> "the nearest after it is " + after))
                .collect(Collectors.joining(", "));
        return new MomentMissing(refusalStart(what) + "Choose another time: " + nearest
                + (backup.damage().isEmpty() ? "" : orSalvage()));
    }
}
