package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;

/** Finds the place in an increment that an offset of the source stands for, and compares the checksums up to there. */
final class IncrementScan {
    /* A unit is a command or a transaction, with any SELECT before it. It advances the offset by its length. Where the file differs
     * from the stream, because something was left out or rewritten, a line before the unit gives the offset of the unit's end. Lines
     * that begin with '#' have no length.
     *
     * CommandStream cannot do this: it skips those lines, and holds each unit on the heap. A look at a folder must not need that room. */

    static final String OFFSET = "#OFFSET:";

    private static final int LONGEST_LINE = 1024;

    /**
     * What a scan has found.
     *
     * @param bytes how many hold the sound units that end at the offset or before it
     * @param end the last place that is known to be sound; null if there is none
     * @param damage why the scan ended early; null if it did not
     * @param flush the first one in those bytes; null if they have none
     */
    record Result(
            long bytes,
            @Nullable EndMark end,
            @Nullable String damage,
            @Nullable Flush flush) {}

    /**
     * A FLUSHALL or a FLUSHDB.
     *
     * @param at its first byte
     * @param after the last mark before it; null if the file has none there
     */
    record Flush(String command, long at, @Nullable EndMark after) {}

    private final RunFile file;
    private final CheckedInputStream in;
    private long at;
    private long soundBytes;
    private @Nullable EndMark end;
    private @Nullable Flush flush;

    private IncrementScan(RunFile file, InputStream in) {
        this.file = file;
        this.in = new CheckedInputStream(in, new CRC32C());
    }

    /** @param written how many bytes of the file count */
    static Result upTo(RunFile file, long written, long offset) throws IOException {
        return upTo(file, written, offset, Instant.MAX);
    }

    /** @param time it also stops before the first mark that was written later */
    static Result upTo(RunFile file, long written, long offset, Instant time) throws IOException {
        IncrementScan scan = null;
        try (InputStream in = DataFile.stream(file.plain())) {
            scan = new IncrementScan(file, in);
            scan.find(written, offset, time);
            return new Result(scan.soundBytes, scan.end, null, scan.soundFlush());
        } catch (IllegalArgumentException | EOFException | ZipException e) {
            long soundBytes = scan == null ? 0 : scan.soundBytes;
            return new Result(
                    soundBytes,
                    scan == null ? null : scan.end,
                    file.onDisk() + " is damaged after byte " + soundBytes + ": "
                            + (e instanceof EOFException ? "it ends within a command" : e.getMessage()),
                    scan == null ? null : scan.soundFlush());
        }
    }

    private @Nullable Flush soundFlush() {
        return flush != null && flush.at < soundBytes ? flush : null;
    }

    private void find(long written, long wanted, Instant time) throws IOException {
        long found = 0;
        long offset = file.start();
        long statedOffset = -1;
        boolean transaction = false;
        while (at < written) {
            long from = at;
            long crc = in.getChecksum().getValue();
            String line = line();
            if (line.startsWith(EndMark.WORD)) {
                EndMark mark = EndMark.parse(line, from, OptionalLong.of(crc));
                if (mark.time().isAfter(time)) {
                    return;
                }
                end = mark;
                soundBytes = found;
                if (mark.offset() >= wanted) {
                    return;
                }
            } else if (line.startsWith(OFFSET)) {
                statedOffset = CheckedText.number(line.substring(OFFSET.length()));
            } else if (!line.startsWith("#")) {
                String name = command(number(line, '*'));
                if (flush == null && (name.equalsIgnoreCase("FLUSHALL") || name.equalsIgnoreCase("FLUSHDB"))) {
                    flush = new Flush(name.toUpperCase(Locale.ROOT), from, end);
                }
                offset += at - from;
                transaction = name.equalsIgnoreCase("MULTI") || (transaction && !name.equalsIgnoreCase("EXEC"));
                if (transaction || name.equalsIgnoreCase("SELECT")) {
                    continue;
                }
                offset = statedOffset >= 0 ? statedOffset : offset;
                statedOffset = -1;
                found = offset > wanted ? found : at;
                if (!file.hasMarks()) {
                    soundBytes = found;
                    end = new EndMark(offset, -1, Instant.EPOCH, at);
                    if (offset > wanted) {
                        return;
                    }
                }
            }
        }
        if (file.hasMarks() && (end == null ? 0 : end.bytes()) != written) {
            throw new IllegalArgumentException("a checksum is missing");
        }
    }

    /** Skips the words of a command, and returns the first if it is short. */
    private String command(long words) throws IOException {
        String name = "";
        for (long i = 0; i < words; i++) {
            long length = number(line(), '$');
            if (i == 0 && length <= "FLUSHALL".length()) {
                name = new String(in.readNBytes((int) length), StandardCharsets.ISO_8859_1);
            } else {
                in.skipNBytes(length);
            }
            at += length;
            if (!line().isEmpty()) {
                throw new IllegalArgumentException("a word is longer than announced");
            }
        }
        return name;
    }

    private static long number(String line, char sign) {
        if (line.isEmpty() || line.charAt(0) != sign) {
            throw new IllegalArgumentException("a command is malformed"); // the line may be part of a secret
        }
        return CheckedText.number(line.substring(1));
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0 || line.length() > LONGEST_LINE) {
                throw new EOFException("a line has no end");
            }
            at++;
            if (next != '\r') {
                line.append((char) next);
            }
        }
        at++;
        return line.toString();
    }
}
