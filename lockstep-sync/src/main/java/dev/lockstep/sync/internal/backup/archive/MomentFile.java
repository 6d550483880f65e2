package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.sync.internal.backup.archive.RecordedMoment.ShardState;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A text file of consecutive moments with the same replication IDs, summarized by its first and last moment. Immutable.
 *
 * <p>Each line ends with its checksum, except in format 1. The lines are, in this order:
 *
 * <pre>
 * gap REASON                                  only if moments are missing before this file
 * before EPOCH_MILLIS most|some DESCRIPTION   only if this is a named moment before an incident
 * candidate KIND                              optional after "before": how the moment relates to the start of the loss
 * shard REPLICATION_ID SLOTS                  the header, with one line per shard. It recurs between moments when slots have moved
 * EPOCH_MILLIS OFFSET:KEYS ...                one line per moment, with one pair per shard. ":KEYS" is omitted if unknown
 * </pre>
 *
 * @param name the name of a named moment; empty for the periodic moments recorded every second
 * @param last the last moment when the file was read. It may have the slots of the first header; {@link #readAll} gives the correct ones
 * @param sizeBytes the length of the complete lines. An unterminated last line is being written, or was truncated by a crash
 * @param damage describes a damaged line near the end, before which reading stopped; null if there is none
 */
record MomentFile(
        Path path,
        FileId id,
        String name,
        @Nullable String gapReason,
        @Nullable RecordedIncident incident,
        RecordedMoment first,
        RecordedMoment last,
        long sizeBytes,
        @Nullable String damage) {
    /** The folder of the periodic moments. Each file is named by its ID. */
    static final String PERIODIC_FOLDER = "moments";

    /** The folder of the named moments, each in a file {@code NAME@ID}. */
    static final String NAMED_FOLDER = "exact";

    /** A name begins with a letter, so it is never taken for a time. */
    static final Pattern NAME_PATTERN = Pattern.compile("[A-Za-z][A-Za-z0-9_.-]{0,63}(?<!\\.tmp)");

    static final String GAP_PREFIX = "gap ";

    private static final int INITIAL_READ_BYTES = 4 << 10;
    private static final long TAIL_BYTES_PER_SHARD = 100;

    /** The moments of a file up to its first damaged line. {@code damage} describes that line, and is null if the file is intact. */
    record Content(List<RecordedMoment> moments, @Nullable String damage) {}

    /**
     * Reads only the head and the tail of a file, which is fast. Reads all lines only if the last one is damaged or is not a moment.
     *
     * @return null if the file has no moment and is of the older backup format 1
     * @throws IllegalArgumentException if the file is damaged before the end of its first moment
     */
    static @Nullable MomentFile read(Path path, FileId id, String name) throws IOException {
        long sizeBytes = Files.size(path);
        ChecksummedText.checkFileSize(sizeBytes);
        LineParser head = parseFirstMoment(path, id, sizeBytes);
        if (head.moments.isEmpty()) {
            if (id.isFormat1()) {
                return null;
            }
            // A writer creates the file with its first moment.
            throw new IllegalArgumentException("the file contains no restore point");
        }
        RecordedMoment first = head.moments.getFirst();
        long tailBytes =
                INITIAL_READ_BYTES + TAIL_BYTES_PER_SHARD * first.shards().size();
        long tailStart = Math.max(0, sizeBytes - tailBytes);
        String tail = readLatin1(path, tailStart, sizeBytes);
        long completeBytes = tailStart + tail.lastIndexOf('\n') + 1;
        Content found = head.tryAddLastMoment(tail)
                ? new Content(head.moments, /* damage= */ null)
                : readContent(path, id, sizeBytes, /* stride= */ 1);
        RecordedMoment last = found.moments.isEmpty() ? first : found.moments.getLast();
        return new MomentFile(path, id, name, head.gapReason, head.incident, first, last, completeBytes, found.damage);
    }

    /** Parses ever longer prefixes of the file, until one contains a moment or is the whole file. */
    private static LineParser parseFirstMoment(Path path, FileId id, long sizeBytes) throws IOException {
        for (long readBytes = INITIAL_READ_BYTES; ; readBytes *= 8) {
            LineParser parser = new LineParser(path, id);
            String prefix = readLatin1(path, 0, Math.min(sizeBytes, readBytes));
            Iterator<String> lines = completeLines(prefix).iterator();
            while (lines.hasNext() && parser.moments.isEmpty()) {
                parser.parseLine(lines.next());
            }
            if (!parser.moments.isEmpty() || readBytes >= sizeBytes) {
                return parser;
            }
        }
    }

    /** Reads all lines up to {@link #last}. */
    Content readAll() throws IOException {
        return readContent(path, id, sizeBytes, /* stride= */ 1);
    }

    /** As {@link #readAll}, but parses only every {@code stride}th moment, and the last. */
    Content readSampled(int stride) throws IOException {
        return readContent(path, id, sizeBytes, stride);
    }

    private static Content readContent(Path path, FileId id, long sizeBytes, int stride) throws IOException {
        LineParser parser = new LineParser(path, id);
        try {
            int momentsSinceHeader = 0;
            Iterator<String> lines =
                    completeLines(readLatin1(path, 0, sizeBytes)).iterator();
            while (lines.hasNext()) {
                String line = lines.next();
                if (!LineParser.isMoment(line)) {
                    momentsSinceHeader = 0;
                    parser.parseLine(line);
                } else if (momentsSinceHeader++ % stride == 0 || !lines.hasNext()) {
                    parser.parseLine(line);
                }
            }
            return new Content(parser.moments, null);
        } catch (IllegalArgumentException e) {
            String where =
                    parser.moments.isEmpty() ? "" : " after " + parser.last().time();
            return new Content(parser.moments, path + " is damaged" + where + ": " + e.getMessage());
        }
    }

    /** Reads a byte range as ISO-8859-1, so that string indexes equal byte counts. */
    private static String readLatin1(Path path, long from, long to) throws IOException {
        try (InputStream in = Files.newInputStream(path)) {
            return in.skip(from) < from
                    ? ""
                    : new String(in.readNBytes((int) (to - from)), StandardCharsets.ISO_8859_1);
        }
    }

    /** Decodes the result of {@link #readLatin1} as UTF-8, without an unterminated last line or a byte order mark. */
    private static Stream<String> completeLines(String bytes) {
        byte[] lines = bytes.substring(0, bytes.lastIndexOf('\n') + 1).getBytes(StandardCharsets.ISO_8859_1);
        return new String(lines, StandardCharsets.UTF_8)
                .replaceFirst("^\uFEFF", "")
                .lines();
    }

    /** Parses the lines of a file in their order. */
    private static final class LineParser {
        private final String fileName;
        private final boolean haveChecksums;
        private final List<RecordedMoment> moments = new ArrayList<>();
        private final List<ShardState> shards = new ArrayList<>();
        private boolean isAfterMoment;
        private @Nullable String gapReason;
        private @Nullable RecordedIncident incident;

        LineParser(Path path, FileId id) {
            this.fileName = String.valueOf(path.getFileName());
            this.haveChecksums = !id.isFormat1();
        }

        static boolean isMoment(String line) {
            return !line.isEmpty() && Character.isDigit(line.charAt(0));
        }

        RecordedMoment last() {
            return moments.getLast();
        }

        /** Parses the last complete line of the file's tail. Returns false if that line is damaged or is not a moment. */
        boolean tryAddLastMoment(String tail) {
            List<String> lines = completeLines(tail).skip(1).toList(); // the first line may be partial
            if (lines.isEmpty() || !isMoment(lines.getLast())) {
                return false;
            }
            try {
                parseLine(lines.getLast());
                return true;
            } catch (IllegalArgumentException e) {
                return false;
            }
        }

        void parseLine(String rawLine) {
            String line = haveChecksums ? ChecksummedText.verifyAndStripChecksum(rawLine) : rawLine;
            if (isMoment(line)) {
                moments.add(parseMoment(line.split(" ", -1)));
                isAfterMoment = true;
            } else if (line.startsWith("shard ")) {
                if (isAfterMoment) { // a new header begins
                    shards.clear();
                    isAfterMoment = false;
                }
                String[] fields = ChecksummedText.splitFields(line, 3);
                // A template: each moment line supplies the offset and the key count (-1 if unknown).
                shards.add(new ShardState(new Position(fields[1], 0), ShardSlots.parse(fields[2]), -1));
            } else if (line.startsWith(GAP_PREFIX)) {
                gapReason = line.substring(GAP_PREFIX.length());
            } else if (line.startsWith(RecordedIncident.LINE_PREFIX)) {
                incident = RecordedIncident.parse(line, fileName);
            } else if (incident != null && line.startsWith(RecordedIncident.CANDIDATE_LINE_PREFIX)) {
                incident = incident.withCandidate(line);
            }
        }

        private RecordedMoment parseMoment(String[] fields) {
            if (shards.isEmpty() || fields.length != shards.size() + 1) {
                throw new IllegalArgumentException("wrong number of offsets in a line: " + (fields.length - 1)
                        + "; expected one per shard (" + shards.size() + ")");
            }
            List<ShardState> parts = new ArrayList<>();
            for (ShardState template : shards) {
                String[] offsetAndKeys = fields[parts.size() + 1].split(":", 2);
                long offset = ChecksummedText.parseNumber(offsetAndKeys[0]);
                long keys = offsetAndKeys.length == 1 ? -1 : ChecksummedText.parseNumber(offsetAndKeys[1], 1L << 40);
                parts.add(new ShardState(new Position(template.replicationId(), offset), template.slots(), keys));
            }
            RecordedMoment moment = new RecordedMoment(ChecksummedText.parseTime(fields[0]), parts);
            if (!moments.isEmpty()
                    && (moment.time().isBefore(last().time())
                            || parts.size() != last().shards().size())) {
                throw new IllegalArgumentException("restore points are out of order");
            }
            return moment;
        }
    }
}
