package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.sync.LossCandidate;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * A key loss at a backup's source. It is stored with the moment before the loss, which the backup names automatically. Immutable.
 *
 * @param time when the loss was detected
 * @param description a sentence without its full stop
 * @param lostMostKeys whether more than half of all keys were lost
 * @param candidate how the named moment relates to the start of the loss
 */
public record RecordedIncident(Instant time, String description, boolean lostMostKeys, LossCandidate candidate) {
    /** A source with this few keys may lose most of them in normal operation, so that is not an incident. */
    public static final int SMALL_KEY_COUNT = 100;

    /** The name prefix of a moment before a loss other than a flush. */
    public static final String BEFORE_LOSS_PREFIX = "before-loss";

    /** The name prefix of a moment before a restore into the source removed its temporary keys, which only looks like a loss. */
    public static final String BEFORE_CLEAN_UP_PREFIX = "before-cleanup";

    /** The name prefix of the last moment before another server took the source's address. */
    static final String BEFORE_REPLACEMENT_PREFIX = "before-replacement";

    static final String LINE_PREFIX = "before ";

    /** Starts an optional second line, which older releases neither read nor write. */
    static final String CANDIDATE_LINE_PREFIX = "candidate ";

    public static String formatCount(long keys) {
        return String.format(Locale.ROOT, "%,d", keys);
    }

    /** Parses a line of the form {@code before EPOCH_MILLIS most|some DESCRIPTION}. */
    static RecordedIncident parse(String line, String fileName) {
        String[] fields = ChecksummedText.splitFields(line, 4);
        return new RecordedIncident(
                ChecksummedText.parseTime(fields[1]),
                fields[3],
                fields[2].equals("most"),
                fileName.startsWith(BEFORE_LOSS_PREFIX) ? LossCandidate.PEAK : LossCandidate.LAST);
    }

    /** Applies a candidate line. An unknown value, from a later release, is ignored. */
    RecordedIncident withCandidate(String line) {
        for (LossCandidate known : LossCandidate.values()) {
            if (line.equalsIgnoreCase(CANDIDATE_LINE_PREFIX + known)) {
                return new RecordedIncident(time, description, lostMostKeys, known);
            }
        }
        return this;
    }

    public String candidateLabel() {
        return candidate.name().toLowerCase(Locale.ROOT);
    }

    /** Whether both describe the same loss, which may have several candidate moments. */
    boolean isSameLoss(@Nullable RecordedIncident other) {
        return other != null && time.equals(other.time) && description.equals(other.description);
    }

    List<String> toLines() {
        return List.of(
                LINE_PREFIX
                        + time.toEpochMilli()
                        + (lostMostKeys ? " most " : " some ")
                        + ChecksummedText.toSingleLine(description),
                CANDIDATE_LINE_PREFIX + candidateLabel());
    }
}
