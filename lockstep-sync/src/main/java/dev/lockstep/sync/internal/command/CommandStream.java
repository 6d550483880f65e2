package dev.lockstep.sync.internal.command;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.StreamStopsException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Cuts a replication stream into units, starting at a boundary between two of them. Confined to one thread. */
public final class CommandStream {
    /* The parser keeps its state, so a unit that arrives in many pieces is not parsed from its beginning each time. The buffer
     * holds one whole unit, and whatever was read with it. So a value of 512 MB is on the heap, and twice while the unit is copied
     * out. The buffer grows as bytes arrive, never because a length was announced.
     *
     * PING, SELECT, REPLCONF GETACK and line feeds count as part of the next unit. If nothing has arrived after them, they form an
     * empty unit, so that the offset of an idle stream advances too. */

    /** The default of proto-max-bulk-len. */
    public static final long MAX_BULK = 512L << 20;

    private static final int FIRST_ROOM = 64 << 10;
    private static final int MAX_UNIT = Integer.MAX_VALUE - 64;
    private static final int LONGEST_ANNOTATION = 1024;
    private static final int NO_BULK = -1;

    /** Says whether the buffer may grow. */
    public interface Growth {
        /** @param bytes by how much the buffer would then exceed its first size */
        boolean allows(int bytes, long waitNanos) throws InterruptedException;
    }

    private final StreamBytes source;
    private final long maxBulk;
    private boolean annotated;
    private Growth growth = (bytes, waitNanos) -> true;

    private byte[] buffer = new byte[FIRST_ROOM];
    /** The offset of the buffer's first byte. */
    private long bufferAt;

    private int filled;
    private int at;
    private int database;

    // The current unit, and its positions in the buffer.
    private int begin;
    private int wordsMissing;
    private int bulk = NO_BULK;
    private int[] bounds = new int[16];
    private int boundCount;
    private boolean transaction;
    /** Where its commands begin, after any PING, SELECT and the like. */
    private int commandsBegin;

    private final List<int[]> commands = new ArrayList<>();
    private int[] databases = new int[4];

    /** What the last command was. The next one often has the same name. */
    private @Nullable ReplicatedCommand last;

    /**
     * @param start between two units of the stream, as {@link Unit#to} and {@link Unit#databaseAfter} are
     * @param maxBulk how long a word may be, in bytes: the source's {@code proto-max-bulk-len} or more
     */
    public CommandStream(StreamBytes source, long start, int database, long maxBulk) {
        this.source = source;
        this.bufferAt = start;
        this.database = database;
        this.maxBulk = Math.min(maxBulk, MAX_UNIT);
    }

    /** The commands of an append-only file, which may have annotations between them. Its offsets are positions in the file. Its server may have had any proto-max-bulk-len. */
    public static CommandStream ofFile(StreamBytes file, long start) {
        CommandStream stream = new CommandStream(file, start, 0, MAX_UNIT);
        stream.annotated = true;
        return stream;
    }

    /** From now on {@link #next} also returns null while the buffer may not grow. */
    public void limit(Growth limit) {
        growth = limit;
    }

    /** By how many bytes the buffer exceeds its first size. */
    public int grownBy() {
        return buffer.length - FIRST_ROOM;
    }

    /** Whether bytes have arrived that are not yet a whole unit. */
    public boolean isWithinUnit() {
        return begin < filled;
    }

    /**
     * The next unit; waits for it if it has not arrived as a whole.
     *
     * @param waitNanos how long to wait for each piece of it; with a unit that arrives in pieces it may take longer
     * @return null if nothing has arrived for that time
     * @throws OperatorNeededException if this is no replication stream; it cannot be read on
     * @throws IOException as the source of the bytes throws it
     */
    public @Nullable Unit next(long waitNanos) throws IOException, InterruptedException {
        while (true) {
            while (at < filled) {
                int before = at;
                if (advance()) {
                    return take();
                }
                if (at == before) {
                    break;
                }
            }
            if (filled == buffer.length && begin == 0 && !growth.allows(doubled() - FIRST_ROOM, waitNanos)) {
                return null;
            }
            makeRoom();
            ByteBuffer room = ByteBuffer.wrap(buffer, filled, buffer.length - filled);
            boolean controlsOnly = commandsBegin == filled && begin < filled;
            int read = source.read(bufferAt + filled, room, controlsOnly ? 0 : waitNanos);
            filled += read;
            if (read == 0) {
                return controlsOnly ? takeControls() : null;
            }
        }
    }

    /** Parses one step if its bytes have arrived; true if that completes a unit. */
    private boolean advance() {
        if (bulk != NO_BULK) {
            return word();
        }
        byte first = buffer[at];
        if (wordsMissing > 0) {
            if (first != '$') {
                throw malformed(at, seen(first), "'$' and the length of a word");
            }
            long length = header();
            if (length >= 0) {
                if (length > maxBulk) {
                    throw malformed(
                            at,
                            "a word of " + length + " bytes",
                            "at most " + maxBulk + ", as proto-max-bulk-len says");
                }
                bulk = (int) length;
            }
            return false;
        }
        if (first == '*') {
            int place = at;
            long words = header();
            if (words == 0 || words > Integer.MAX_VALUE / 8) {
                throw malformed(place, "a command of " + words + " words", "at least one");
            }
            if (words > 0) {
                wordsMissing = (int) words;
                boundCount = 0;
            }
            return false;
        }
        if (first == '\n' && !transaction) {
            at++;
            commandsBegin = at;
            return false;
        }
        if (first == '#' && annotated) {
            skipAnnotation();
            return false;
        }
        if (first == '-' && !annotated) {
            throw new StreamStopsException(
                    "Offset " + (bufferAt + at) + " of the replication stream has an error reply; expected a"
                            + " command. Some services send one to a replica that they do not know. If a new full copy ends"
                            + " here too, delete the target's keys lockstep:ck:*, and use --way key-by-key",
                    bufferAt + at,
                    "an error reply; expected a command");
        }
        throw malformed(at, seen(first), "'*' and the number of words of a command");
    }

    /** Skips a line such as {@code #TS:1700000000}, once all of it has arrived. */
    private void skipAnnotation() {
        for (int end = at; end < filled; end++) {
            if (end - at > LONGEST_ANNOTATION) {
                throw malformed(at, "an annotation of more than " + LONGEST_ANNOTATION + " bytes", "a command");
            }
            if (buffer[end] == '\n') {
                at = end + 1;
                commandsBegin = transaction ? commandsBegin : at;
                return;
            }
        }
    }

    private boolean word() {
        if (filled - at < bulk + 2L) {
            return false;
        }
        int end = at + bulk;
        if (buffer[end] != '\r' || buffer[end + 1] != '\n') {
            throw malformed(end, "a word of more than the " + bulk + " bytes announced", "its end");
        }
        if (boundCount + 2 > bounds.length) {
            bounds = Arrays.copyOf(bounds, 2 * bounds.length);
        }
        bounds[boundCount++] = at;
        bounds[boundCount++] = bulk;
        at = end + 2;
        bulk = NO_BULK;
        return --wordsMissing == 0 && command();
    }

    /** Consumes the current header and returns its number; -1 if it is incomplete. */
    private long header() {
        int end = at + 1;
        long number = 0;
        while (end < filled && buffer[end] >= '0' && buffer[end] <= '9') {
            if (end - at > 18) {
                throw malformed(at, "a number of more than 18 digits", "a length");
            }
            number = 10 * number + (buffer[end++] - '0');
        }
        if (end == filled || (end + 1 == filled && buffer[end] == '\r')) {
            return -1;
        }
        if (end == at + 1 || buffer[end] != '\r' || buffer[end + 1] != '\n') {
            throw malformed(end, seen(buffer[end]), "a number and the end of its line");
        }
        at = end + 2;
        return number;
    }

    /** Handles a complete command; true if it completes a unit. */
    private boolean command() {
        if (is("SELECT")) {
            select();
            if (!transaction) {
                commandsBegin = at;
            }
            return false;
        }
        if (transaction) {
            if (is("EXEC")) {
                return true;
            }
            if (is("MULTI") || is("DISCARD")) {
                throw malformed(at, "MULTI or DISCARD within a transaction", "its commands or EXEC");
            }
            keep();
            return false;
        }
        if (is("PING") || (is("REPLCONF") && boundCount >= 4 && is(1, "GETACK"))) {
            commandsBegin = at;
            return false;
        }
        if (is("MULTI")) {
            transaction = true;
            return false;
        }
        if (is("EXEC") || is("DISCARD")) {
            throw malformed(
                    at, "the end of a transaction", "its beginning before; was the stream taken up within one?");
        }
        keep();
        return true;
    }

    private void select() {
        int index = -1;
        if (boundCount == 4 && bounds[3] >= 1 && bounds[3] <= 9) {
            index = 0;
            for (int i = bounds[2]; i < bounds[2] + bounds[3] && index >= 0; i++) {
                index = buffer[i] >= '0' && buffer[i] <= '9' ? 10 * index + (buffer[i] - '0') : -1;
            }
        }
        if (index < 0) {
            throw malformed(at, "a SELECT that names no database", "its number");
        }
        database = index;
    }

    private void keep() {
        if (commands.size() == databases.length) {
            databases = Arrays.copyOf(databases, 2 * databases.length);
        }
        databases[commands.size()] = database;
        commands.add(Arrays.copyOf(bounds, boundCount));
    }

    private boolean is(String name) {
        return is(0, name);
    }

    private boolean is(int word, String name) {
        return CommandWords.is(buffer, bounds[2 * word], bounds[2 * word + 1], name);
    }

    private Unit take() {
        byte[] data = Arrays.copyOfRange(buffer, commandsBegin, at);
        CommandWords[] words = new CommandWords[commands.size()];
        for (int i = 0; i < words.length; i++) {
            int[] places = moved(commands.get(i), commands.get(i).length, commandsBegin);
            words[i] = transaction ? new CommandWords(data, places) : CommandWords.encoded(data, places);
            if (last != null && words[i].is(0, last.words())) {
                words[i].known = last;
            } else {
                last = ReplicatedCommand.of(words[i]);
            }
        }
        Unit unit = new Unit(
                bufferAt + begin, bufferAt + at, words, Arrays.copyOf(databases, words.length), database, transaction);
        commands.clear();
        transaction = false;
        begin = at;
        commandsBegin = at;
        return unit;
    }

    private Unit takeControls() {
        Unit unit = Unit.empty(bufferAt + begin, bufferAt + at, database);
        begin = at;
        return unit;
    }

    /** Shifts the starts of words, which are at the even indexes, after so many bytes before them were dropped. */
    private static int[] moved(int[] places, int count, int by) {
        for (int i = 0; i < count; i += 2) {
            places[i] -= by;
        }
        return places;
    }

    private int doubled() {
        return (int) Math.min(2L * buffer.length, MAX_UNIT);
    }

    /** Makes room to read into, by dropping the consumed bytes or else by a larger buffer. */
    private void makeRoom() {
        if (filled < buffer.length && begin < filled) {
            return;
        }
        int kept = filled - begin;
        int size = buffer.length;
        if (kept < FIRST_ROOM / 2) {
            size = FIRST_ROOM; // a large unit is over
        } else if (begin == 0) {
            size = doubled();
            if (size == buffer.length) {
                throw malformed(
                        at, "a transaction of more than " + size + " bytes", "a smaller one; it cannot be kept");
            }
        }
        byte[] room = size == buffer.length ? buffer : new byte[size];
        System.arraycopy(buffer, begin, room, 0, kept);
        buffer = room;
        moved(bounds, boundCount, begin);
        for (int[] places : commands) {
            moved(places, places.length, begin);
        }
        bufferAt += begin;
        at -= begin;
        filled -= begin;
        commandsBegin -= begin;
        begin = 0;
    }

    /** Shows a single byte only, since a stream may hold secrets. */
    private static String seen(byte found) {
        return found > ' ' && found < 127 ? "'" + (char) found + "'" : String.format("the byte 0x%02x", found);
    }

    private OperatorNeededException malformed(int place, String seen, String expected) {
        String reason = seen + "; expected " + expected;
        return new StreamStopsException(
                "Offset " + (bufferAt + place) + " of the replication stream has " + reason
                        + ". Nothing behind it can be trusted: start a new full copy",
                bufferAt + place,
                reason);
    }
}
