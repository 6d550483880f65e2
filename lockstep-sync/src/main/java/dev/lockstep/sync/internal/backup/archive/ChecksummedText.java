package dev.lockstep.sync.internal.backup.archive;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * Reads and writes a backup's metadata files, which are lines of space-separated fields. A file that is replaced as a whole ends with a
 * line {@code crc32c HEX}. In a file that is appended to, each line ends with its own CRC-32C instead.
 */
final class ChecksummedText {
    /** No backup writes a larger file. */
    static final int MAX_FILE_BYTES = 64 << 20;

    private static final String CHECKSUM_PREFIX = "crc32c ";
    private static final int CHECKSUM_DIGITS = 8;
    /** The year 9999, so that no sum of times overflows. */
    private static final long MAX_EPOCH_MILLIS = 253_402_300_799_999L;

    private ChecksummedText() {}

    static String hex(long crc) {
        return HexFormat.of().toHexDigits((int) crc);
    }

    static String checksum(String text) {
        CRC32C crc = new CRC32C();
        crc.update(text.getBytes(StandardCharsets.UTF_8));
        return hex(crc.getValue());
    }

    /** Appends the checksum to a line that has no line terminator. */
    static String withChecksum(String line) {
        return line + " " + checksum(line);
    }

    /** @throws IllegalArgumentException unless {@link #withChecksum} made this line */
    static String verifyAndStripChecksum(String line) {
        String text = line.substring(0, Math.max(0, line.length() - CHECKSUM_DIGITS - 1));
        if (!line.equals(withChecksum(text))) {
            throw new IllegalArgumentException("checksum mismatch in a line");
        }
        return text;
    }

    /** Replaces a file atomically, adding a checksum line. */
    static void write(Path file, List<String> lines) throws IOException {
        String text = String.join("\n", lines) + "\n";
        PrivateFiles.replaceAtomically(file, text + CHECKSUM_PREFIX + checksum(text) + "\n");
    }

    /** Reads what {@link #write} has written. Throws {@link IllegalArgumentException} if the file is damaged. */
    static List<String> read(Path file) throws IOException {
        return verifyLines(readLines(file));
    }

    /** Reads the lines, tolerating the line endings and byte order mark that an editor may have added. */
    static List<String> readLines(Path file) throws IOException {
        checkFileSize(Files.size(file));
        return new String(Files.readAllBytes(file), StandardCharsets.UTF_8)
                .replaceFirst("^\uFEFF", "")
                .lines()
                .toList();
    }

    static void checkFileSize(long bytes) {
        if (bytes > MAX_FILE_BYTES) {
            throw new IllegalArgumentException("the file is " + bytes + " bytes; expected at most " + MAX_FILE_BYTES);
        }
    }

    /**
     * Returns the lines without the checksum line of {@link #write}. Throws {@link IllegalArgumentException} if that is missing or wrong.
     */
    static List<String> verifyLines(List<String> lines) {
        List<String> text = lines.subList(0, Math.max(0, lines.size() - 1));
        if (lines.isEmpty()
                || !lines.get(text.size()).equals(CHECKSUM_PREFIX + checksum(String.join("\n", text) + "\n"))) {
            throw new IllegalArgumentException("the checksum in the last line does not match the content");
        }
        return text;
    }

    /**
     * Splits a line into {@code count} fields, of which the last takes the rest. Throws {@link IllegalArgumentException} if it has fewer.
     */
    static String[] splitFields(String line, int count) {
        String[] fields = line.split(" ", count);
        if (fields.length < count) {
            throw new IllegalArgumentException(
                    "wrong number of fields in a line: " + fields.length + "; expected " + count);
        }
        return fields;
    }

    /** @throws IllegalArgumentException unless the field is a number from 0 to {@code max} */
    static long parseNumber(String field, long max) {
        boolean isNumeric =
                !field.isEmpty() && field.length() <= 18 && field.chars().allMatch(c -> c >= '0' && c <= '9');
        if (!isNumeric || Long.parseLong(field) > max) {
            throw new IllegalArgumentException("a numeric field is invalid or out of range");
        }
        return Long.parseLong(field);
    }

    static long parseNumber(String field) {
        return parseNumber(field, 1L << 56);
    }

    static Instant parseTime(String millis) {
        return Instant.ofEpochMilli(parseNumber(millis, MAX_EPOCH_MILLIS));
    }

    static String toSingleLine(String text) {
        return text.replaceAll("\\p{Cntrl}", " ");
    }
}
