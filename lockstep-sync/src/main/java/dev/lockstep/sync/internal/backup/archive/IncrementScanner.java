package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.DataFile;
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

/**
 * Scans an increment of a backup for the file position of a replication offset, so that a restore knows where to stop reading. On the way
 * it verifies the checksum of each {@link EndMarker}, and notes the first flush, of which a salvage warns.
 */
final class IncrementScanner {
    /* A unit is a command or a transaction, with any SELECT before it. It advances the offset by its length. Where the file differs from
     * the stream, because something was omitted or rewritten, an #OFFSET line before the unit gives the unit's end offset. Lines that begin
     * with '#' do not advance the offset.
     *
     * CommandStream is not used because it skips those lines and holds each unit on the heap. Inspecting a folder must not need that much
     * memory. */

    static final String OFFSET_PREFIX = "#OFFSET:";

    private static final int MAX_LINE_BYTES = 1024;

    /**
     * The result of a scan.
     *
     * @param intactBytes the length of the verified units that end at or before the requested offset
     * @param lastMarker the last verified marker; null if there is none
     * @param damage why the scan ended early; null if it did not
     * @param flush the first flush within {@code intactBytes}; null if there is none
     */
    record Result(
            long intactBytes,
            @Nullable EndMarker lastMarker,
            @Nullable String damage,
            @Nullable Flush flush) {}

    /** A FLUSHALL or FLUSHDB at a position in the file. {@code precedingMarker} is null if the file has no marker before it. */
    record Flush(String command, long position, @Nullable EndMarker precedingMarker) {}

    private final RunFile file;
    private long position;
    private long intactBytes;
    private @Nullable EndMarker lastMarker;
    private @Nullable Flush flush;

    private IncrementScanner(RunFile file) {
        this.file = file;
    }

    /** The last marker in the first {@code lengthBytes} that precedes any damage; null if there is none. */
    static @Nullable EndMarker lastVerifiedMarker(RunFile file, long lengthBytes) throws IOException {
        return scanTo(file, lengthBytes, Long.MAX_VALUE).lastMarker();
    }

    /** @param lengthBytes the valid length of the file */
    static Result scanTo(RunFile file, long lengthBytes, long offset) throws IOException {
        return scanTo(file, lengthBytes, offset, Instant.MAX);
    }

    /** @param until the scan also stops before the first marker written after this time */
    static Result scanTo(RunFile file, long lengthBytes, long offset, Instant until) throws IOException {
        IncrementScanner scan = new IncrementScanner(file);
        try (InputStream in = DataFile.openStream(file.uncompressedPath())) {
            scan.readTo(new CheckedInputStream(in, new CRC32C()), lengthBytes, offset, until);
            return scan.result(/* damage= */ null);
        } catch (IllegalArgumentException | EOFException | ZipException e) {
            String reason = e instanceof EOFException ? "unexpected end of file inside a command" : e.getMessage();
            return scan.result(file.actualPath() + " is damaged after byte " + scan.intactBytes + ": " + reason);
        }
    }

    private Result result(@Nullable String damage) {
        boolean hasIntactFlush = flush != null && flush.position < intactBytes;
        return new Result(intactBytes, lastMarker, damage, hasIntactFlush ? flush : null);
    }

    /** Reads up to the first marker at or after {@code targetOffset}. A unit counts as intact only once a later marker has verified it. */
    private void readTo(CheckedInputStream in, long lengthBytes, long targetOffset, Instant until) throws IOException {
        // The file position after the last unit that ends at or before targetOffset.
        long lastUnitEndPosition = 0;
        long offset = file.startOffset();
        // The value of the #OFFSET line before the current unit; -1 if there is none.
        long statedOffset = -1;
        boolean inTransaction = false;
        while (position < lengthBytes) {
            long lineStart = position;
            long crc = in.getChecksum().getValue();
            String line = readLine(in);
            if (line.startsWith(EndMarker.PREFIX)) {
                EndMarker marker = EndMarker.parse(line, lineStart, OptionalLong.of(crc));
                if (marker.time().isAfter(until)) {
                    return;
                }
                lastMarker = marker;
                intactBytes = lastUnitEndPosition;
                if (marker.offset() >= targetOffset) {
                    return;
                }
            } else if (line.startsWith(OFFSET_PREFIX)) {
                statedOffset = ChecksummedText.parseNumber(line.substring(OFFSET_PREFIX.length()));
            } else if (!line.startsWith("#")) {
                String name = skipCommand(in, parseLength(line, '*'));
                if (flush == null && (name.equalsIgnoreCase("FLUSHALL") || name.equalsIgnoreCase("FLUSHDB"))) {
                    flush = new Flush(name.toUpperCase(Locale.ROOT), lineStart, lastMarker);
                }
                offset += position - lineStart;
                inTransaction = name.equalsIgnoreCase("MULTI") || (inTransaction && !name.equalsIgnoreCase("EXEC"));
                if (inTransaction || name.equalsIgnoreCase("SELECT")) {
                    continue;
                }
                // The unit is complete.
                offset = statedOffset >= 0 ? statedOffset : offset;
                statedOffset = -1;
                lastUnitEndPosition = offset > targetOffset ? lastUnitEndPosition : position;
                // Files of backup format 1 have no markers. Each complete unit counts as intact, and gets a synthetic
                // marker without database or time.
                if (!file.hasMarkers()) {
                    intactBytes = lastUnitEndPosition;
                    lastMarker = new EndMarker(offset, EndMarker.UNKNOWN_DATABASE, Instant.EPOCH, position);
                    if (offset > targetOffset) {
                        return;
                    }
                }
            }
        }
        boolean endsWithMarker = (lastMarker == null ? 0 : lastMarker.bytes()) == lengthBytes;
        if (file.hasMarkers() && !endsWithMarker) {
            throw new IllegalArgumentException("a checksum is missing");
        }
    }

    /** Skips a command, and returns its name, or an empty string if that is longer than FLUSHALL. */
    private String skipCommand(InputStream in, long argCount) throws IOException {
        String name = "";
        for (long i = 0; i < argCount; i++) {
            long length = parseLength(readLine(in), '$');
            if (i == 0 && length <= "FLUSHALL".length()) {
                name = new String(in.readNBytes((int) length), StandardCharsets.ISO_8859_1);
            } else {
                in.skipNBytes(length);
            }
            position += length;
            if (!readLine(in).isEmpty()) {
                throw new IllegalArgumentException("an argument is longer than its declared length");
            }
        }
        return name;
    }

    private static long parseLength(String line, char typeByte) {
        if (line.isEmpty() || line.charAt(0) != typeByte) {
            throw new IllegalArgumentException("a command is malformed"); // the line may be part of a secret
        }
        return ChecksummedText.parseNumber(line.substring(1));
    }

    private String readLine(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0 || line.length() > MAX_LINE_BYTES) {
                throw new EOFException("unterminated line");
            }
            position++;
            if (next != '\r') {
                line.append((char) next);
            }
        }
        position++;
        return line.toString();
    }
}
