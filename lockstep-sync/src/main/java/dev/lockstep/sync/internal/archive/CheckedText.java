package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;

/** The small files of a backup: lines of words, with a CRC-32C of the whole file, or of each line if the file grows. */
final class CheckedText {
    /** No backup writes a larger file. */
    static final int MOST_BYTES = 64 << 20;

    private static final String SUM = "crc32c ";
    private static final int DIGITS = 8;
    /** The year 9999, so that no sum of times overflows. */
    private static final long LAST_MILLIS = 253_402_300_799_999L;

    private CheckedText() {}

    static String hex(long crc) {
        return HexFormat.of().toHexDigits((int) crc);
    }

    static String sum(String text) {
        CRC32C crc = new CRC32C();
        crc.update(text.getBytes(StandardCharsets.UTF_8));
        return hex(crc.getValue());
    }

    /** A line with its checksum, and without its end. */
    static String withChecksum(String line) {
        return line + " " + sum(line);
    }

    /** @throws IllegalArgumentException unless {@link #withChecksum} made this line */
    static String withoutChecksum(String line) {
        String text = line.substring(0, Math.max(0, line.length() - DIGITS - 1));
        if (!line.equals(withChecksum(text))) {
            throw new IllegalArgumentException("a line does not fit its checksum");
        }
        return text;
    }

    /** Replaces a file at once. */
    static void write(Path file, List<String> lines) throws IOException {
        String text = String.join("\n", lines) + "\n";
        PrivateFiles.replace(file, text + SUM + sum(text) + "\n");
    }

    /** The lines of a file, which an editor may have saved with other ends and a byte order mark. */
    static List<String> lines(Path file) throws IOException {
        requireSmall(Files.size(file));
        return new String(Files.readAllBytes(file), StandardCharsets.UTF_8)
                .replaceFirst("^\uFEFF", "")
                .lines()
                .toList();
    }

    static void requireSmall(long bytes) {
        if (bytes > MOST_BYTES) {
            throw new IllegalArgumentException("it has " + bytes + " bytes; expected " + MOST_BYTES + " at most");
        }
    }

    /**
     * The lines that were given to {@link #write}.
     *
     * @throws IllegalArgumentException if these are not all lines that it wrote
     */
    static List<String> checked(List<String> lines) {
        List<String> text = lines.subList(0, Math.max(0, lines.size() - 1));
        if (lines.isEmpty() || !lines.get(text.size()).equals(SUM + sum(String.join("\n", text) + "\n"))) {
            throw new IllegalArgumentException("its last line is not the checksum of the others");
        }
        return text;
    }

    /** @throws IllegalArgumentException if the line has fewer words. The last word takes the rest of the line */
    static String[] words(String line, int count) {
        String[] words = line.split(" ", count);
        if (words.length < count) {
            throw new IllegalArgumentException("a line has " + words.length + " words; expected " + count);
        }
        return words;
    }

    /** @throws IllegalArgumentException unless the word is a number from 0 to a limit */
    static long number(String word, long most) {
        boolean isOne = !word.isEmpty() && word.length() <= 18 && word.chars().allMatch(c -> c >= '0' && c <= '9');
        if (!isOne || Long.parseLong(word) > most) {
            throw new IllegalArgumentException("a word is not a number from 0 to " + most);
        }
        return Long.parseLong(word);
    }

    static long number(String word) {
        return number(word, 1L << 56);
    }

    static Instant time(String millis) {
        return Instant.ofEpochMilli(number(millis, LAST_MILLIS));
    }

    /** Text of any origin, as a part of one line. */
    static String oneLine(String text) {
        return text.replaceAll("\\p{Cntrl}", " ");
    }
}
