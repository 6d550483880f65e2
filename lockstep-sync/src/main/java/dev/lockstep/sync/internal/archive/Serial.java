package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The part of a file's name that no other backup uses, such as {@code 1798429067-9f3a61c2d05b}. So an upload never overwrites
 * the file of another backup.
 *
 * @param number grows within a folder. It is the second of the clock unless that is behind, so it also orders the files of two folders
 * @param tag random, and the same for all files of one process; empty in format 1, which counted from 1
 */
public record Serial(long number, String tag) implements Comparable<Serial> {
    private static final Pattern FORM = Pattern.compile("(0|[1-9]\\d{0,15})(?:-([0-9a-f]{12}))?");
    private static final Comparator<Serial> ORDER =
            Comparator.comparingLong(Serial::number).thenComparing(Serial::tag);

    static Serial random(long number) {
        byte[] tag = new byte[6];
        new SecureRandom().nextBytes(tag);
        return new Serial(number, HexFormat.of().formatHex(tag));
    }

    /** Null unless the text is the prefix and a serial. */
    static @Nullable Serial parse(String text, String prefix) {
        Matcher parts = FORM.matcher(text.startsWith(prefix) ? text.substring(prefix.length()) : "");
        return parts.matches()
                ? new Serial(Long.parseLong(parts.group(1)), Objects.toString(parts.group(2), ""))
                : null;
    }

    /** The entries of a folder whose names are a prefix and a serial; none if there is no such folder. */
    static NavigableMap<Serial, Path> in(Path folder, String prefix) throws IOException {
        TreeMap<Serial, Path> found = new TreeMap<>();
        for (Path entry : PrivateFiles.list(folder)) {
            Serial serial = parse(entry.getFileName().toString(), prefix);
            if (serial != null) {
                found.put(serial, entry);
            }
        }
        return found;
    }

    Serial next(Instant now) {
        return new Serial(Math.max(number + 1, now.getEpochSecond()), tag);
    }

    boolean isOfFormat1() {
        return tag.isEmpty();
    }

    @Override
    public int compareTo(Serial other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return tag.isEmpty() ? Long.toString(number) : number + "-" + tag;
    }
}
