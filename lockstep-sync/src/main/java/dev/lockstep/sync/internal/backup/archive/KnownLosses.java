package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.Timeline.Segment;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Finds out whether a backup's source has lost keys before the latest moment, so that a restore does not choose that moment unawares. */
public final class KnownLosses {

    private KnownLosses() {}

    /**
     * Describes the largest open loss that has a named moment, or else a loss that only the key counts show, and how to restore the keys.
     */
    public static Optional<String> describe(BackupFolder backup) {
        Timeline timeline = backup.timeline();
        return timeline.latest()
                .flatMap(latest -> namedLoss(timeline, latest.last()).or(() -> unnamedLoss(timeline, latest.last())));
    }

    private static Optional<String> namedLoss(Timeline timeline, RecordedMoment latest) {
        return timeline.namedSegments().stream()
                .filter(segment -> isOpenLoss(segment, latest))
                .reduce(Segment::withMoreKeys)
                .map(segment -> {
                    String name = timeline.uniqueName(segment);
                    return text(segment.last(), name, latest)
                            + ". If the loss was intended or is repaired, run lockstep backup --dir DIR --release "
                            + name;
                });
    }

    private static boolean isOpenLoss(Segment segment, RecordedMoment latest) {
        RecordedIncident incident = segment.file().incident();
        // A sudden loss (LAST) stays open even if new keys have made up for it. A slow decline is open only while the
        // count is still low, since one that has reversed was most likely the daily rise and fall of the count.
        return incident != null
                && !isSettled(segment.file())
                && segment.last().keyCount() != 0
                && (incident.candidate() == LossCandidate.LAST || hasFarMoreKeys(segment.last(), latest));
    }

    /** Whether the incident needs no attention: a restore only deleted its temporary keys, or the user has released the moment. */
    private static boolean isSettled(MomentFile file) {
        return file.name().startsWith(RecordedIncident.BEFORE_CLEAN_UP_PREFIX) || Retention.isReleased(file);
    }

    /** A loss has no name if it took more than a day, or if the backup was killed right after it. */
    private static Optional<String> unnamedLoss(Timeline timeline, RecordedMoment latest) {
        Instant settledUntil = timeline.namedSegments().stream()
                .filter(segment -> isSettled(segment.file()))
                .flatMap(segment -> Stream.ofNullable(segment.file().incident()))
                .map(RecordedIncident::time)
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
        Predicate<RecordedMoment> precedesLoss =
                moment -> moment.time().isAfter(settledUntil) && hasFarMoreKeys(moment, latest);
        // Find the last such moment.
        return timeline.periodicSegments().stream()
                .filter(segment -> precedesLoss.test(segment.first()) || precedesLoss.test(segment.last()))
                .reduce((earlier, later) -> later)
                .flatMap(segment -> momentsOf(segment).filter(precedesLoss).reduce((earlier, later) -> later))
                .map(moment -> text(moment, moment.time().toString(), latest));
    }

    private static Stream<RecordedMoment> momentsOf(Segment segment) {
        try {
            return segment.readMoments().stream();
        } catch (IOException e) {
            return Stream.of(segment.first(), segment.last()); // a running backup has just deleted the file
        }
    }

    private static boolean hasFarMoreKeys(RecordedMoment moment, RecordedMoment latest) {
        return latest.keyCount() >= 0 && moment.keyCount() > 2 * latest.keyCount() + RecordedIncident.SMALL_KEY_COUNT;
    }

    private static String text(RecordedMoment before, String name, RecordedMoment latest) {
        String counts = before.keyCount() < 0 || latest.keyCount() < 0
                ? ""
                : ", when it had " + RecordedIncident.formatCount(before.keyCount())
                        + " keys; the latest restore point has " + RecordedIncident.formatCount(latest.keyCount());
        return "The source has lost keys after " + before.time() + counts
                + ". To restore the data before the loss, use restore --until " + name;
    }
}
