package dev.lockstep.sync.internal.archive;

import java.time.Instant;
import java.util.Locale;

/**
 * Why a backup has named a moment by itself: the source lost keys just after it. Immutable.
 *
 * @param time at which the backup saw that
 * @param what a sentence without its full stop
 * @param lostMost whether more than half of all keys were gone
 */
public record RecordedIncident(Instant time, String what, boolean lostMost) {
    /** A source with so few keys may lose most of them in its daily work, so that is no incident. */
    public static final int FEW_KEYS = 100;

    static final String WORD = "before ";

    /** A number of keys, for people. */
    public static String count(long keys) {
        return String.format(Locale.ROOT, "%,d", keys);
    }

    static RecordedIncident parse(String line) {
        String[] words = CheckedText.words(line, 4);
        return new RecordedIncident(CheckedText.time(words[1]), words[3], words[2].equals("most"));
    }

    String line() {
        return WORD + time.toEpochMilli() + (lostMost ? " most " : " some ") + CheckedText.oneLine(what);
    }
}
