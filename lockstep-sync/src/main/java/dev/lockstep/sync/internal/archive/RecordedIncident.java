package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.LossCandidate;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Why a backup has named a moment by itself: the source lost keys just after it. Immutable.
 *
 * @param time at which the backup saw that
 * @param what a sentence without its full stop
 * @param lostMost whether more than half of all keys were gone
 * @param candidate how the named moment relates to the loss
 */
public record RecordedIncident(Instant time, String what, boolean lostMost, LossCandidate candidate) {
    /** A source with so few keys may lose most of them in its daily work, so that is no incident. */
    public static final int FEW_KEYS = 100;

    /** Begins the name of a moment before a loss that was no flush. */
    public static final String BEFORE_LOSS = "before-loss";

    static final String WORD = "before ";

    /** Begins a second line, which 9335e109 ignores and does not write. */
    static final String CANDIDATE = "candidate ";

    /** A number of keys, for people. */
    public static String count(long keys) {
        return String.format(Locale.ROOT, "%,d", keys);
    }

    /** @param name of the moment's file */
    static RecordedIncident parse(String line, String name) {
        String[] words = CheckedText.words(line, 4);
        return new RecordedIncident(
                CheckedText.time(words[1]),
                words[3],
                words[2].equals("most"),
                name.startsWith(BEFORE_LOSS) ? LossCandidate.PEAK : LossCandidate.LAST);
    }

    /** Ignores a word of a later release. */
    RecordedIncident withCandidate(String line) {
        for (LossCandidate known : LossCandidate.values()) {
            if (line.equalsIgnoreCase(CANDIDATE + known)) {
                return new RecordedIncident(time, what, lostMost, known);
            }
        }
        return this;
    }

    public String candidateWord() {
        return candidate.name().toLowerCase(Locale.ROOT);
    }

    /** The candidates of one loss differ in nothing else. */
    boolean isSameLoss(@Nullable RecordedIncident other) {
        return other != null && time.equals(other.time) && what.equals(other.what);
    }

    List<String> lines() {
        return List.of(
                WORD + time.toEpochMilli() + (lostMost ? " most " : " some ") + CheckedText.oneLine(what),
                CANDIDATE + candidateWord());
    }
}
