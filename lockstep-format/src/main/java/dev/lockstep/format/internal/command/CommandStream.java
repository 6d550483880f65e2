package dev.lockstep.format.internal.command;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.StreamStopsException;
import dev.lockstep.topology.internal.Plural;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An incremental RESP parser that splits a replication stream or AOF file into units: single commands or whole transactions. Confined to
 * one thread.
 */
public final class CommandStream implements UnitSource {
    /* The parser keeps its state, so a unit that arrives in many pieces is not parsed from the start each time. The buffer holds one whole
     * unit, plus whatever was read with it. So a value of 512 MB is on the heap, and twice while the unit is copied out. The buffer grows
     * as bytes arrive, never because of an announced length. Its layout is:
     *
     *     taken | control commands | the unit's parsed commands | not yet parsed | free
     *           unitStart          commandsStart                readIndex        writeIndex
     *
     * Control commands (PING, SELECT, REPLCONF GETACK) and line feeds count as part of the next unit. If nothing follows them yet, they
     * form an empty unit, so that the offset of an idle stream advances too. */

    /** The default of proto-max-bulk-len. */
    public static final long MAX_BULK_BYTES = 512L << 20;

    private static final int INITIAL_BUFFER_BYTES = 64 << 10;
    private static final int MAX_UNIT_BYTES = Integer.MAX_VALUE - 64;
    private static final int MAX_ANNOTATION_BYTES = 1024;
    private static final int NO_BULK = -1;
    private static final long INCOMPLETE = -1;

    /** Says whether the buffer may grow, and may wait for memory. */
    public interface GrowthLimit {
        /** @param bytes by how much the buffer would then exceed its first size */
        boolean allows(int bytes, long waitNanos) throws InterruptedException;
    }

    private final StreamBytes source;
    private final long maxBulkBytes;
    private boolean allowsAnnotations;
    private GrowthLimit growthLimit = (bytes, waitNanos) -> true;

    private byte[] buffer;
    /** The stream offset of the buffer's first byte. */
    private long bufferOffset;

    private int writeIndex;
    private int readIndex;
    private int database;

    private int unitStart;
    private int commandsStart;
    private boolean inTransaction;

    // The command that is being parsed. bulkLength is set between an argument's header and its bytes.
    private int argsRemaining;
    private int bulkLength = NO_BULK;
    private int boundCount;
    /** Start and length of each parsed argument, in pairs. The first {@code boundCount} entries are in use. */
    private int[] argBounds = new int[16];

    /** The argument bounds of each complete command in the current unit. */
    private final List<int[]> commands = new ArrayList<>();
    /** The selected database for each entry of {@code commands}. */
    private int[] databases = new int[4];

    /** Saves a lookup, since consecutive commands often have the same name. */
    private @Nullable ReplicatedCommand lastType;

    /**
     * @param startOffset must be a boundary between two units
     * @param database the database selected at that offset
     * @param maxBulkBytes the maximum argument length: at least the source's {@code proto-max-bulk-len}
     */
    public CommandStream(StreamBytes source, long startOffset, int database, long maxBulkBytes) {
        this(source, startOffset, database, maxBulkBytes, new byte[INITIAL_BUFFER_BYTES]);
    }

    private CommandStream(StreamBytes source, long startOffset, int database, long maxBulkBytes, byte[] buffer) {
        this.buffer = buffer;
        this.source = source;
        this.bufferOffset = startOffset;
        this.database = database;
        this.maxBulkBytes = Math.min(maxBulkBytes, MAX_UNIT_BYTES);
    }

    /**
     * Creates a parser for an append-only file, which may have annotation lines between its commands. Offsets are positions in the file.
     * Arguments may have any length that fits the buffer, since the {@code proto-max-bulk-len} of the file's server is unknown.
     */
    public static CommandStream ofFile(StreamBytes file, long startOffset) {
        CommandStream stream = new CommandStream(file, startOffset, 0, MAX_UNIT_BYTES);
        stream.allowsAnnotations = true;
        return stream;
    }

    /**
     * Parses the first bytes of an array as {@link #ofFile} would, but in place, and without building the units.
     *
     * @param startOffset the position of these bytes in their file
     * @throws StreamStopsException unless they are whole units
     */
    public static void checkFile(byte[] data, int length, long startOffset) {
        CommandStream stream = new CommandStream((offset, into, waitNanos) -> 0, startOffset, 0, MAX_UNIT_BYTES, data);
        stream.allowsAnnotations = true;
        stream.writeIndex = length;
        while (stream.parseUnit()) {
            stream.beginUnit();
        }
        if (stream.commandsStart < length) {
            throw stream.malformed(length, "the end of the file", "the rest of a command or transaction");
        }
    }

    /** From now on {@link #next} also returns null while the buffer may not grow. */
    public void setGrowthLimit(GrowthLimit limit) {
        growthLimit = limit;
    }

    /** By how many bytes the buffer exceeds its first size. */
    public int extraBufferBytes() {
        return buffer.length - INITIAL_BUFFER_BYTES;
    }

    /** Whether bytes have arrived that are not yet a whole unit. */
    public boolean hasPartialUnit() {
        return unitStart < writeIndex;
    }

    /**
     * Returns the next unit, waiting until it has arrived completely.
     *
     * @param waitNanos the timeout of each read; a unit that arrives in pieces may take longer
     * @return null if nothing arrived within that time
     * @throws OperatorNeededException if the stream is malformed, after which it cannot be read further
     * @throws IOException if the byte source fails
     */
    @Override
    public @Nullable ReplicationUnit next(long waitNanos) throws IOException, InterruptedException {
        while (true) {
            if (parseUnit()) {
                return takeUnit();
            }
            boolean unitFillsBuffer = unitStart == 0 && writeIndex == buffer.length;
            if (unitFillsBuffer && !growthLimit.allows(doubledCapacity() - INITIAL_BUFFER_BYTES, waitNanos)) {
                return null;
            }
            ensureWritable();
            ByteBuffer free = ByteBuffer.wrap(buffer, writeIndex, buffer.length - writeIndex);
            // Control commands alone are not worth a wait. If nothing follows at once, they become an empty unit.
            boolean controlsOnly = commandsStart == writeIndex && unitStart < writeIndex;
            int read = source.read(bufferOffset + writeIndex, free, controlsOnly ? 0 : waitNanos);
            writeIndex += read;
            if (read == 0) {
                return controlsOnly ? takeControlUnit() : null;
            }
        }
    }

    /** Parses the bytes that have arrived, up to the end of the current unit; false if they end before it. */
    private boolean parseUnit() {
        while (readIndex < writeIndex) {
            int before = readIndex;
            if (parseStep()) {
                return true;
            }
            if (readIndex == before) {
                break; // the next step's bytes have arrived only in part
            }
        }
        return false;
    }

    /** Parses one header, argument or skipped line, if all its bytes have arrived. Returns true if that completes a unit. */
    private boolean parseStep() {
        if (bulkLength != NO_BULK) {
            return parseBulk();
        }
        byte first = buffer[readIndex];
        if (argsRemaining > 0) {
            parseArgumentHeader(first);
        } else if (first == '*') {
            parseCommandHeader();
        } else if (first == '\n' && !inTransaction) {
            readIndex++;
            commandsStart = readIndex;
        } else if (first == '#' && allowsAnnotations) {
            skipAnnotation();
        } else if (first == '-' && !allowsAnnotations) {
            throw new StreamStopsException(
                    "The replication stream contains an error reply at offset " + (bufferOffset + readIndex)
                            + "; expected a command. Some managed services reject external replicas this way. Start a new full"
                            + " copy. If the error recurs, delete sync's progress keys (lockstep:ck:*) from the target, and"
                            + " restart with --way key-by-key --existing replace",
                    bufferOffset + readIndex,
                    "an error reply; expected a command");
        } else {
            throw malformed(readIndex, describeByte(first), "'*' and an argument count");
        }
        return false;
    }

    private void parseCommandHeader() {
        int index = readIndex;
        long argCount = parseHeader();
        if (argCount == 0 || argCount > Integer.MAX_VALUE / 8) {
            throw malformed(index, "a command with " + argCount + " arguments", "at least one");
        }
        if (argCount != INCOMPLETE) {
            argsRemaining = (int) argCount;
            boundCount = 0;
        }
    }

    private void parseArgumentHeader(byte first) {
        if (first != '$') {
            throw malformed(readIndex, describeByte(first), "'$' and a bulk length");
        }
        long length = parseHeader();
        if (length != INCOMPLETE) {
            if (length > maxBulkBytes) {
                String limit = "at most " + maxBulkBytes + " (proto-max-bulk-len)";
                throw malformed(readIndex, "an argument of " + length + " bytes", limit);
            }
            bulkLength = (int) length;
        }
    }

    /** Skips a line such as {@code #TS:1700000000}, once all of it has arrived. */
    private void skipAnnotation() {
        for (int end = readIndex; end < writeIndex; end++) {
            if (end - readIndex > MAX_ANNOTATION_BYTES) {
                throw malformed(
                        readIndex, "an annotation of more than " + MAX_ANNOTATION_BYTES + " bytes", "a command");
            }
            if (buffer[end] == '\n') {
                readIndex = end + 1;
                if (!inTransaction) {
                    commandsStart = readIndex;
                }
                return;
            }
        }
    }

    private boolean parseBulk() {
        if (writeIndex - readIndex < bulkLength + 2L) {
            return false;
        }
        int end = readIndex + bulkLength;
        if (buffer[end] != '\r' || buffer[end + 1] != '\n') {
            throw malformed(
                    end, "an argument longer than its declared length of " + Plural.of(bulkLength, "byte"), "CRLF");
        }
        if (boundCount + 2 > argBounds.length) {
            argBounds = Arrays.copyOf(argBounds, 2 * argBounds.length);
        }
        argBounds[boundCount++] = readIndex;
        argBounds[boundCount++] = bulkLength;
        readIndex = end + 2;
        bulkLength = NO_BULK;
        return --argsRemaining == 0 && onCommandComplete();
    }

    /** Consumes a line such as {@code *3} or {@code $5}, and returns its number; {@link #INCOMPLETE} if it has not arrived in full. */
    private long parseHeader() {
        int end = readIndex + 1;
        long number = 0;
        while (end < writeIndex && buffer[end] >= '0' && buffer[end] <= '9') {
            if (end - readIndex > 18) {
                throw malformed(readIndex, "a number of more than 18 digits", "a length");
            }
            number = 10 * number + (buffer[end++] - '0');
        }
        if (end == writeIndex || (end + 1 == writeIndex && buffer[end] == '\r')) {
            return INCOMPLETE;
        }
        if (end == readIndex + 1 || buffer[end] != '\r' || buffer[end + 1] != '\n') {
            throw malformed(end, describeByte(buffer[end]), "a number followed by CRLF");
        }
        readIndex = end + 2;
        return number;
    }

    /** Handles a complete command; true if it completes a unit. */
    private boolean onCommandComplete() {
        if (isCommand("SELECT")) {
            parseSelect();
            if (!inTransaction) {
                commandsStart = readIndex;
            }
            return false;
        }
        if (inTransaction) {
            if (isCommand("EXEC")) {
                return true;
            }
            if (isCommand("MULTI") || isCommand("DISCARD")) {
                throw malformed(readIndex, "MULTI or DISCARD within a transaction", "a queued command or EXEC");
            }
            addCommandToUnit();
            return false;
        }
        if (isCommand("PING") || (isCommand("REPLCONF") && boundCount >= 4 && argEquals(1, "GETACK"))) {
            commandsStart = readIndex;
            return false;
        }
        if (isCommand("MULTI")) {
            inTransaction = true;
            return false;
        }
        if (isCommand("EXEC") || isCommand("DISCARD")) {
            throw malformed(
                    readIndex,
                    "EXEC or DISCARD without MULTI",
                    "a preceding MULTI (the stream may have been resumed inside a transaction)");
        }
        addCommandToUnit();
        return true;
    }

    private void parseSelect() {
        int index = -1;
        // Expect exactly one argument of 1 to 9 digits. argBounds[2] is its start, and argBounds[3] its length.
        if (boundCount == 4 && argBounds[3] >= 1 && argBounds[3] <= 9) {
            index = 0;
            for (int i = argBounds[2]; i < argBounds[2] + argBounds[3] && index >= 0; i++) {
                index = buffer[i] >= '0' && buffer[i] <= '9' ? 10 * index + (buffer[i] - '0') : -1;
            }
        }
        if (index < 0) {
            throw malformed(readIndex, "a SELECT without a valid database", "a database number");
        }
        database = index;
    }

    private void addCommandToUnit() {
        if (commands.size() == databases.length) {
            databases = Arrays.copyOf(databases, 2 * databases.length);
        }
        databases[commands.size()] = database;
        commands.add(Arrays.copyOf(argBounds, boundCount));
    }

    private boolean isCommand(String name) {
        return argEquals(0, name);
    }

    private boolean argEquals(int argIndex, String name) {
        return RespCommand.argEquals(buffer, argBounds[2 * argIndex], argBounds[2 * argIndex + 1], name);
    }

    private ReplicationUnit takeUnit() {
        byte[] data = Arrays.copyOfRange(buffer, commandsStart, readIndex);
        RespCommand[] parsed = new RespCommand[commands.size()];
        for (int i = 0; i < parsed.length; i++) {
            int[] bounds = shiftStarts(commands.get(i), commands.get(i).length, commandsStart);
            // The data of a single command are exactly its RESP form, so it can be forwarded without encoding.
            parsed[i] = inTransaction ? new RespCommand(data, bounds) : RespCommand.ofEncoded(data, bounds);
            if (lastType != null && parsed[i].argEquals(0, lastType.commandName())) {
                parsed[i].cachedType = lastType;
            } else {
                lastType = ReplicatedCommand.of(parsed[i]);
            }
        }
        ReplicationUnit unit = new ReplicationUnit(
                bufferOffset + unitStart,
                bufferOffset + readIndex,
                parsed,
                Arrays.copyOf(databases, parsed.length),
                database,
                inTransaction);
        beginUnit();
        return unit;
    }

    private void beginUnit() {
        commands.clear();
        inTransaction = false;
        unitStart = readIndex;
        commandsStart = readIndex;
    }

    private ReplicationUnit takeControlUnit() {
        ReplicationUnit unit = ReplicationUnit.empty(bufferOffset + unitStart, bufferOffset + readIndex, database);
        unitStart = readIndex;
        return unit;
    }

    /** Adjusts the argument starts, at the even indexes, for bytes dropped before them. */
    private static int[] shiftStarts(int[] bounds, int count, int droppedBytes) {
        for (int i = 0; i < count; i += 2) {
            bounds[i] -= droppedBytes;
        }
        return bounds;
    }

    private int doubledCapacity() {
        return (int) Math.min(2L * buffer.length, MAX_UNIT_BYTES);
    }

    /** Makes room to read into. If the buffer is full or has no pending bytes, it drops the taken units, and grows or shrinks. */
    private void ensureWritable() {
        if (writeIndex < buffer.length && unitStart < writeIndex) {
            return;
        }
        int kept = writeIndex - unitStart;
        int size = buffer.length;
        if (kept < INITIAL_BUFFER_BYTES / 2) {
            size = INITIAL_BUFFER_BYTES; // shrink after a large unit
        } else if (unitStart == 0) {
            size = doubledCapacity();
            if (size == buffer.length) {
                throw malformed(
                        readIndex,
                        "a transaction of more than " + size + " bytes",
                        "a transaction that fits into the read buffer");
            }
        }
        byte[] newBuffer = size == buffer.length ? buffer : new byte[size];
        System.arraycopy(buffer, unitStart, newBuffer, 0, kept);
        buffer = newBuffer;
        shiftStarts(argBounds, boundCount, unitStart);
        for (int[] bounds : commands) {
            shiftStarts(bounds, bounds.length, unitStart);
        }
        bufferOffset += unitStart;
        readIndex -= unitStart;
        writeIndex -= unitStart;
        commandsStart -= unitStart;
        unitStart = 0;
    }

    /** Shows a single byte only, since a stream may hold secrets. */
    private static String describeByte(byte value) {
        return value > ' ' && value < 127 ? "'" + (char) value + "'" : String.format("the byte 0x%02x", value);
    }

    private OperatorNeededException malformed(int index, String actual, String expected) {
        String reason = actual + "; expected " + expected;
        return new StreamStopsException(
                "Invalid replication stream at offset " + (bufferOffset + index) + ": found " + reason
                        + ". The rest of the stream cannot be trusted: start a new full copy",
                bufferOffset + index,
                reason);
    }
}
