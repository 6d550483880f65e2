package dev.lockstep.sync.internal.backup.archive;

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
 * The unique, sortable part of a backup file's name, such as {@code 1798429067-9f3a61c2d05b}. It keeps an upload from overwriting a file of
 * another backup.
 *
 * @param number increases within a folder. It is the epoch second unless the clock is behind, so it also orders the files of two folders
 * @param tag random, and shared by all files of one process; empty in backup format 1, which counted from 1
 */
public record FileId(long number, String tag) implements Comparable<FileId> {
    private static final Pattern PATTERN = Pattern.compile("(0|[1-9]\\d{0,15})(?:-([0-9a-f]{12}))?");
    private static final Comparator<FileId> ORDER =
            Comparator.comparingLong(FileId::number).thenComparing(FileId::tag);

    static FileId withRandomTag(long number) {
        byte[] tag = new byte[6];
        new SecureRandom().nextBytes(tag);
        return new FileId(number, HexFormat.of().formatHex(tag));
    }

    /** Returns null unless the text is the prefix followed by an ID. */
    static @Nullable FileId parse(String text, String prefix) {
        Matcher matcher = PATTERN.matcher(text.startsWith(prefix) ? text.substring(prefix.length()) : "");
        return matcher.matches()
                ? new FileId(Long.parseLong(matcher.group(1)), Objects.toString(matcher.group(2), ""))
                : null;
    }

    /** Lists the entries whose names are the prefix followed by an ID; empty if the folder is missing. */
    static NavigableMap<FileId, Path> listFiles(Path folder, String prefix) throws IOException {
        TreeMap<FileId, Path> pathsById = new TreeMap<>();
        for (Path entry : PrivateFiles.list(folder)) {
            FileId id = parse(entry.getFileName().toString(), prefix);
            if (id != null) {
                pathsById.put(id, entry);
            }
        }
        return pathsById;
    }

    FileId next(Instant now) {
        return new FileId(Math.max(number + 1, now.getEpochSecond()), tag);
    }

    boolean isFormat1() {
        return tag.isEmpty();
    }

    @Override
    public int compareTo(FileId other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return tag.isEmpty() ? Long.toString(number) : number + "-" + tag;
    }
}
