package dev.lockstep.sync.internal.archive;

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
 * A file of moments that follow each other without a gap, with the same histories. Immutable.
 *
 * @param name of a named moment; empty for moments by the clock
 * @param gap why moments are missing before its first one; null if none are
 * @param incident null unless the backup has named this moment for one
 * @param last the last one when the file was read. Its slots may be those of the first; {@link #all} has the true ones
 * @param size of its whole lines. A last line without its end is being written, or was cut by a crash
 * @param damage of a line at its end, before which it then ends; null if there is none
 */
record MomentFile(
        Path path,
        Serial serial,
        String name,
        @Nullable String gap,
        @Nullable RecordedIncident incident,
        RecordedMoment first,
        RecordedMoment last,
        long size,
        @Nullable String damage) {
    /** The folder of the moments by the clock, each file named by a serial. */
    static final String CLOCK = "moments";

    /** The folder of the named moments, each in a file {@code NAME@SERIAL}. */
    static final String EXACT = "exact";

    /** A name begins with a letter, so it is never taken for a time. */
    static final Pattern NAME = Pattern.compile("[A-Za-z][A-Za-z0-9_.-]{0,63}(?<!\\.tmp)");

    static final String GAP = "gap ";

    private static final int FIRST_READ = 4 << 10;

    /** The moments of a file up to its first damage, which is null if there is none. */
    record Content(List<RecordedMoment> moments, @Nullable String damage) {}

    /**
     * Reads the beginning and the end of a file.
     *
     * @return null if it is of format 1, and has no moment
     * @throws IllegalArgumentException if it is damaged before its first moment ends
     */
    static @Nullable MomentFile read(Path path, Serial serial, String name) throws IOException {
        long size = Files.size(path);
        CheckedText.requireSmall(size);
        Lines head = new Lines(path, serial);
        for (long most = FIRST_READ; head.moments.isEmpty(); most *= 8) {
            head = new Lines(path, serial);
            for (Iterator<String> lines =
                            wholeLines(bytes(path, 0, Math.min(size, most))).iterator();
                    lines.hasNext() && head.moments.isEmpty(); ) {
                head.take(lines.next());
            }
            if (head.moments.isEmpty() && most >= size) {
                if (serial.isOfFormat1()) {
                    return null;
                }
                throw new IllegalArgumentException("it has no moment"); // a writer creates it with its first moment
            }
        }
        RecordedMoment first = head.moments.get(0);
        long from = Math.max(0, size - FIRST_READ - 100L * first.shards().size());
        String tail = bytes(path, from, size);
        long wholeSize = from + tail.lastIndexOf('\n') + 1;
        try {
            String line =
                    wholeLines(tail).skip(1).reduce((earlier, later) -> later).orElse("");
            if (Lines.isMoment(line)) {
                head.take(line);
                return new MomentFile(path, serial, name, head.gap, head.incident, first, head.last(), wholeSize, null);
            }
        } catch (IllegalArgumentException e) {
            // reading all lines, below, finds where the damage begins
        }
        Content all = content(path, serial, size, 1);
        RecordedMoment last = all.moments.isEmpty() ? first : all.moments.get(all.moments.size() - 1);
        return new MomentFile(path, serial, name, head.gap, head.incident, first, last, wholeSize, all.damage);
    }

    /** Reads all lines up to {@link #last}. */
    Content all() throws IOException {
        return content(path, serial, size, 1);
    }

    /** As {@link #all}, but parses only one in so many moments, and the last. */
    Content sampled(int stride) throws IOException {
        return content(path, serial, size, stride);
    }

    private static Content content(Path path, Serial serial, long size, int stride) throws IOException {
        Lines lines = new Lines(path, serial);
        try {
            int sinceHeader = 0;
            for (Iterator<String> all = wholeLines(bytes(path, 0, size)).iterator(); all.hasNext(); ) {
                String line = all.next();
                if (!Lines.isMoment(line)) {
                    sinceHeader = 0;
                    lines.take(line);
                } else if (sinceHeader++ % stride == 0 || !all.hasNext()) {
                    lines.take(line);
                }
            }
            return new Content(lines.moments, null);
        } catch (IllegalArgumentException e) {
            return new Content(
                    lines.moments,
                    path + " is damaged"
                            + (lines.moments.isEmpty()
                                    ? ""
                                    : " after " + lines.last().time()) + ": " + e.getMessage());
        }
    }

    /** One character for each byte. */
    private static String bytes(Path path, long from, long to) throws IOException {
        try (InputStream in = Files.newInputStream(path)) {
            return in.skip(from) < from
                    ? ""
                    : new String(in.readNBytes((int) (to - from)), StandardCharsets.ISO_8859_1);
        }
    }

    private static Stream<String> wholeLines(String bytes) {
        byte[] lines = bytes.substring(0, bytes.lastIndexOf('\n') + 1).getBytes(StandardCharsets.ISO_8859_1);
        return new String(lines, StandardCharsets.UTF_8)
                .replaceFirst("^\uFEFF", "")
                .lines();
    }

    /** Parses the lines of a file in their order. */
    private static final class Lines {
        private final String fileName;
        private final boolean haveChecksums;
        private final List<RecordedMoment> moments = new ArrayList<>();
        private final List<RecordedMoment.Part> shards = new ArrayList<>();
        private boolean isAfterMoment;
        private @Nullable String gap;
        private @Nullable RecordedIncident incident;

        Lines(Path path, Serial serial) {
            this.fileName = String.valueOf(path.getFileName());
            this.haveChecksums = !serial.isOfFormat1();
        }

        static boolean isMoment(String line) {
            return !line.isEmpty() && Character.isDigit(line.charAt(0));
        }

        RecordedMoment last() {
            return moments.get(moments.size() - 1);
        }

        void take(String written) {
            String line = haveChecksums ? CheckedText.withoutChecksum(written) : written;
            if (isMoment(line)) {
                moments.add(moment(line.split(" ", -1)));
                isAfterMoment = true;
            } else if (line.startsWith("shard ")) {
                if (isAfterMoment) {
                    shards.clear();
                    isAfterMoment = false;
                }
                String[] words = CheckedText.words(line, 3);
                shards.add(new RecordedMoment.Part(new Position(words[1], 0), ShardSlots.parse(words[2]), -1));
            } else if (line.startsWith(GAP)) {
                gap = line.substring(GAP.length());
            } else if (line.startsWith(RecordedIncident.WORD)) {
                incident = RecordedIncident.parse(line, fileName);
            } else if (incident != null && line.startsWith(RecordedIncident.CANDIDATE)) {
                incident = incident.withCandidate(line);
            }
        }

        private RecordedMoment moment(String[] words) {
            if (shards.isEmpty() || words.length != shards.size() + 1) {
                throw new IllegalArgumentException(
                        "a line has " + (words.length - 1) + " offsets for " + shards.size() + " shards");
            }
            List<RecordedMoment.Part> parts = new ArrayList<>();
            for (RecordedMoment.Part like : shards) {
                String[] numbers = words[parts.size() + 1].split(":", 2);
                parts.add(new RecordedMoment.Part(
                        new Position(like.position().history(), CheckedText.number(numbers[0])),
                        like.slots(),
                        numbers.length == 1 ? -1 : CheckedText.number(numbers[1], 1L << 40)));
            }
            RecordedMoment moment = new RecordedMoment(CheckedText.time(words[0]), parts);
            if (!moments.isEmpty()
                    && (moment.time().isBefore(last().time())
                            || parts.size() != last().shards().size())) {
                throw new IllegalArgumentException("a moment does not follow the one before it");
            }
            return moment;
        }
    }
}
