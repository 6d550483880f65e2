package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.DataFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.OptionalLong;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;

/**
 * A marker line in an increment of a backup, between two commands or transactions. The writer appends one after each fsync,
 * so an open file, or any copy of it, shows how far it is complete, with a checksum up to there. Redis skips such lines. Immutable.
 *
 * <p>Format: {@code #END:offset database epochMillis filePosition fileCrc lineCrc}.
 *
 * @param offset the source's replication offset
 * @param database the database that the stream has selected there, or {@link #UNKNOWN_DATABASE}
 * @param time when the backup wrote the marker
 * @param bytes the valid length of the file, including this line
 */
record EndMarker(long offset, int database, Instant time, long bytes) {
    static final String PREFIX = "#END:";
    static final int UNKNOWN_DATABASE = -1;
    private static final int MAX_LINE_BYTES = 128;

    /** Formats the marker for a file position, given the CRC-32C of the bytes before it. */
    static String formatLine(long offset, int database, Instant time, long position, long crc) {
        return ChecksummedText.withChecksum(PREFIX + offset + " " + database + " " + time.toEpochMilli() + " "
                        + position + " " + ChecksummedText.hex(crc))
                + "\r\n";
    }

    /**
     * @param line without its line terminator
     * @param crc the checksum of the preceding bytes; empty if they were not read
     * @throws IllegalArgumentException if the line is not a valid marker for this position
     */
    static EndMarker parse(String line, long position, OptionalLong crc) {
        String[] fields = ChecksummedText.splitFields(
                ChecksummedText.verifyAndStripChecksum(line).substring(PREFIX.length()), 5);
        if (ChecksummedText.parseNumber(fields[3]) != position
                || (crc.isPresent() && !fields[4].equals(ChecksummedText.hex(crc.getAsLong())))) {
            throw new IllegalArgumentException("checksum mismatch");
        }
        return new EndMarker(
                ChecksummedText.parseNumber(fields[0]),
                (int) ChecksummedText.parseNumber(fields[1], Integer.MAX_VALUE),
                ChecksummedText.parseTime(fields[2]),
                position + line.length() + "\r\n".length());
    }

    /** Searches a file backwards for its last marker, in growing chunks that overlap by one line. Returns null if it has none. */
    static @Nullable EndMarker findLast(Path increment) throws IOException {
        try (DataFile file = DataFile.open(increment)) {
            int chunkBytes = MAX_LINE_BYTES;
            for (long to = Files.size(increment); to > 0; to -= chunkBytes) {
                chunkBytes = Math.min(chunkBytes * 8, 1 << 20);
                long from = Math.max(0, to - chunkBytes);
                String text = new String(
                        file.readBytes(from, (int) (to - from) + MAX_LINE_BYTES), StandardCharsets.ISO_8859_1);
                for (int position = text.lastIndexOf(PREFIX);
                        position >= 0;
                        position = text.lastIndexOf(PREFIX, position - 1)) {
                    String candidate = text.substring(position, Math.min(text.length(), position + MAX_LINE_BYTES));
                    try {
                        return parse(
                                candidate.substring(0, Math.max(0, candidate.indexOf("\r\n"))),
                                from + position,
                                OptionalLong.empty());
                    } catch (IllegalArgumentException e) {
                        // a part of a value, or a line that is being written
                    }
                }
            }
            return null;
        } catch (NoSuchFileException | ZipException e) {
            return null;
        }
    }
}
