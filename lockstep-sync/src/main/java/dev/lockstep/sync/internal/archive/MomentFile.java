package dev.lockstep.sync.internal.archive;

import dev.lockstep.topology.Position;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A file of moments that follow each other without a gap, with the same histories and slots. Immutable.
 *
 * @param gap why moments are missing before its first one; null if none are
 * @param last the last one when the file was read
 */
record MomentFile(Path path, @Nullable String gap, Moment first, Moment last) {

    /** The folder of the moments by the clock, in numbered files. */
    static final String CLOCK = "moments";

    /** The folder of the exact moments, each in a file that has its name. */
    static final String EXACT = "exact";

    /** A name begins with a letter, so it is never taken for a time. */
    static final Pattern NAME = Pattern.compile("[A-Za-z][A-Za-z0-9_.-]{0,63}(?<!\\.tmp)");

    private static final int LONGEST_NUMBER = 21;

    /**
     * Reads the beginning and the end of a file.
     *
     * @return null if it has no moment
     * @throws IllegalArgumentException if it is damaged
     */
    static @Nullable MomentFile read(Path path) throws IOException {
        String gap = null;
        List<Position> histories = new ArrayList<>();
        List<String> slots = new ArrayList<>();
        String line;
        try (BufferedReader in =
                new BufferedReader(new InputStreamReader(Files.newInputStream(path), StandardCharsets.UTF_8))) {
            for (line = in.readLine(); line != null && !isMoment(line); line = in.readLine()) {
                String[] words = line.split(" ", 3);
                if (words[0].equals("shard") && words.length == 3) {
                    histories.add(new Position(words[1], 0));
                    slots.add(words[2]);
                } else if (line.startsWith("gap ")) {
                    gap = line.substring("gap ".length());
                }
            }
        }
        if (line == null) {
            return null;
        }
        Moment first = parse(line, new Moment(Instant.EPOCH, histories, slots));
        List<Moment> tail = from(path, Files.size(path) - 3L * LONGEST_NUMBER * (slots.size() + 1), first);
        if (tail.isEmpty()) {
            tail = from(path, 0, first);
        }
        return tail.isEmpty() ? null : new MomentFile(path, gap, first, tail.get(tail.size() - 1));
    }

    String name() {
        return path.getFileName().toString();
    }

    /** All moments up to {@link #last}. */
    List<Moment> all() throws IOException {
        return from(path, 0, first).stream()
                .filter(moment -> !moment.time().isAfter(last.time()))
                .toList();
    }

    /** The moments whose lines begin after a place. A last line without its end is being written, or was cut by a crash. */
    private static List<Moment> from(Path path, long place, Moment like) throws IOException {
        String text;
        try (InputStream in = Files.newInputStream(path)) {
            in.skipNBytes(Math.max(0, place));
            text = new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
        }
        return text.substring(0, text.lastIndexOf('\n') + 1)
                .lines()
                .skip(1)
                .filter(MomentFile::isMoment)
                .map(line -> parse(line, like))
                .toList();
    }

    private static boolean isMoment(String line) {
        return !line.isEmpty() && Character.isDigit(line.charAt(0));
    }

    private static Moment parse(String line, Moment like) {
        String[] words = line.split(" ", -1);
        if (words.length < 2 || words.length != like.positions().size() + 1) {
            throw new IllegalArgumentException("a line has " + (words.length - 1) + " offsets for "
                    + like.positions().size() + " shards");
        }
        List<Position> positions = new ArrayList<>();
        for (int i = 1; i < words.length; i++) {
            positions.add(new Position(like.positions().get(i - 1).history(), Long.parseLong(words[i])));
        }
        return new Moment(Instant.ofEpochMilli(Long.parseLong(words[0])), positions, like.slots());
    }
}
