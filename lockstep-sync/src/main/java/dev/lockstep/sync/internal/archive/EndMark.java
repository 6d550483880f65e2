package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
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
 * A place in an increment, between two units. The writer appends it as a line after each piece that is on the disk. So an open
 * increment, and any copy of it, shows how far it is whole, with a checksum up to there. Servers skip such lines. Immutable.
 *
 * @param offset of the source's stream
 * @param database the one that this stream has selected there; -1 if that is not known
 * @param time at which the backup wrote it
 * @param bytes how many of the file count, with the line itself
 */
record EndMark(long offset, int database, Instant time, long bytes) {
    static final String WORD = "#END:";
    private static final int LONGEST = 128;

    /** The line for a place that has so many bytes before it, with this CRC-32C. */
    static String line(long offset, int database, Instant time, long at, long crc) {
        return CheckedText.withChecksum(WORD + offset + " " + database + " " + time.toEpochMilli() + " " + at + " "
                        + CheckedText.hex(crc))
                + "\r\n";
    }

    /**
     * @param line without its end
     * @param crc of the bytes before it; empty if they were not read
     * @throws IllegalArgumentException if it is no mark of this place
     */
    static EndMark parse(String line, long at, OptionalLong crc) {
        String[] words = CheckedText.words(CheckedText.withoutChecksum(line).substring(WORD.length()), 5);
        if (CheckedText.number(words[3]) != at
                || (crc.isPresent() && !words[4].equals(CheckedText.hex(crc.getAsLong())))) {
            throw new IllegalArgumentException("the bytes do not fit their checksum");
        }
        return new EndMark(
                CheckedText.number(words[0]),
                (int) CheckedText.number(words[1], Integer.MAX_VALUE),
                CheckedText.time(words[2]),
                at + line.length() + 2);
    }

    /** The last one of a file; null if it has none. Reads only what follows it. */
    static @Nullable EndMark last(Path increment) throws IOException {
        try (DataFile file = DataFile.open(increment)) {
            int piece = LONGEST;
            for (long to = Files.size(increment); to > 0; to -= piece) {
                piece = Math.min(piece * 8, 1 << 20);
                long from = Math.max(0, to - piece);
                String text = new String(file.bytes(from, (int) (to - from) + LONGEST), StandardCharsets.ISO_8859_1);
                for (int at = text.lastIndexOf(WORD); at >= 0; at = text.lastIndexOf(WORD, at - 1)) {
                    String rest = text.substring(at, Math.min(text.length(), at + LONGEST));
                    try {
                        return parse(
                                rest.substring(0, Math.max(0, rest.indexOf("\r\n"))), from + at, OptionalLong.empty());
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
