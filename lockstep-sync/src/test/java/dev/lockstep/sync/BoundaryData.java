package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.RespSocket;
import dev.lockstep.local.LocalDeployment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Writes each data type at the sizes where an encoding, a length field or a buffer of Lockstep changes. A seed determines the data. */
final class BoundaryData implements AutoCloseable {

    /** With its header, a listpack entry of 16,383 or 2,097,151 bytes, whose backlen differs between releases. */
    private static final int[] AMBIGUOUS_LENGTHS = {16_378, 2_097_146};

    /** Limits of embedded strings, of the length fields in listpacks, ziplists and RDB files, and of nodes. */
    private static final int[] SHORT_LENGTHS = {1, 20, 44, 64, 125, 254, 4_096, 8_192, 16_378, 16_384};

    /** Lockstep's key lists, read buffers, batches and chunks. */
    private static final int[] BUFFER_LENGTHS = {32_760, 64 << 10, 128 << 10, 256 << 10, 512 << 10, 1 << 20};

    /** Limits of length fields, of the compact encodings, of a stream's nodes, and of one command with pieces. */
    private static final int[] SMALL_COUNTS = {2, 64, 100, 128, 512, 1_024};

    /** Here the RDB length and a listpack's count overflow, and a value is written in pieces. */
    private static final int[] LARGE_COUNTS = {16_384, 65_536};

    private static final int[] INTEGER_BITS = {7, 12, 15, 23, 31, 63};
    private static final String YEAR_2100 = "4102444800000";
    private static final int ELEMENTS_PER_COMMAND = 500;

    private enum Type {
        STRING,
        LIST,
        SET,
        SORTED_SET,
        HASH,
        EXPIRING_HASH,
        STREAM
    }

    private final RespSocket server;
    private final Random random;
    private final List<Type> types;
    private final List<byte[]> keys = new ArrayList<>();
    private int dumps;

    BoundaryData(LocalDeployment source, long seed) {
        this.server = new RespSocket(source.primary().port());
        this.random = new Random(seed);
        boolean hasFieldExpiry = Releases.knows(source, "HPEXPIREAT");
        this.types = Stream.of(Type.values())
                .filter(type -> type != Type.EXPIRING_HASH || hasFieldExpiry)
                .toList();
    }

    /** Writes values at the limits of the servers' encodings, under names with this prefix. */
    void writeEncodings(String prefix) {
        setPackedLimits(true);
        for (Type type : types) {
            writeAround(prefix, type, AMBIGUOUS_LENGTHS[1], random.nextInt(4) > 0);
        }
        for (boolean packed : new boolean[] {true, false}) {
            setPackedLimits(packed);
            for (Type type : types) {
                neighbours(SHORT_LENGTHS).forEach(length -> writeAround(prefix, type, length, random.nextBoolean()));
            }
        }
        for (Type type : types) {
            neighbours(SMALL_COUNTS).forEach(count -> writeMany(prefix, type, count));
            for (int bits : INTEGER_BITS) {
                long max = (1L << bits) - 1;
                write(name(prefix, type + " of " + bits + " bits"), type, integers(max, -max - 1, max + 1, -max - 2));
            }
        }
        for (int count : LARGE_COUNTS) {
            writeMany(prefix, types.get(1 + random.nextInt(4)), count - 1 + random.nextInt(3));
        }
        setPackedLimits(true);
        Type inPieces = random.nextBoolean() ? Type.STREAM : Type.LIST;
        write(name(prefix, inPieces + " in pieces"), inPieces, elements(520, i -> bytes(AMBIGUOUS_LENGTHS[0], true)));
    }

    /** Writes values and names at the limits of Lockstep's buffers, and the listpacks that differ between releases. */
    void writeBuffers(String prefix) {
        setPackedLimits(true);
        for (Type type : types) {
            writeAround(prefix, type, AMBIGUOUS_LENGTHS[0], true);
            writeAround(prefix, type, AMBIGUOUS_LENGTHS[0], false);
        }
        for (int length : BUFFER_LENGTHS) {
            // A value's framing takes some bytes of a buffer.
            writeAround(prefix, anyType(), length - random.nextInt(32), random.nextBoolean());
        }
        writeLongNames(prefix);
    }

    private void writeLongNames(String prefix) {
        IntStream.concat(
                        neighbours(new int[] {64, 16_384}),
                        IntStream.of(BUFFER_LENGTHS).map(length -> length - 1 + random.nextInt(3)))
                .forEach(length -> {
                    byte[] key = bytes(length, random.nextBoolean());
                    byte[] start = name(prefix, "name of " + length);
                    System.arraycopy(start, 0, key, 0, start.length);
                    write(key, anyType(), integers(1, 2));
                });
    }

    /**
     * Has the server replicate a RESTORE of some keys so far, and then a RENAME, which crosses slots in a cluster. Those with the shortest
     * ambiguous entries are always among them.
     */
    void restoreCopies(String prefix) {
        for (byte[] key : keys) {
            String name = new String(key, ISO_8859_1);
            if (random.nextInt(4) == 0 || name.contains(" of " + AMBIGUOUS_LENGTHS[0]) || name.contains("in pieces")) {
                byte[] copy = concat(prefix, key);
                call("RESTORE", copy, "0", call("DUMP", key));
                dumps++;
                if (random.nextBoolean()) {
                    call("RENAME", copy, concat("renamed:", copy));
                }
            }
        }
    }

    /** How many DUMP commands it has sent. */
    int dumps() {
        return dumps;
    }

    /** By default, a long element makes a server give up the listpack. A release ignores the settings that it lacks. */
    private void setPackedLimits(boolean packsLongElements) {
        for (String setting : List.of("hash-max-ziplist-value", "zset-max-ziplist-value", "set-max-listpack-value")) {
            server.call("CONFIG", "SET", setting, packsLongElements ? "4000000" : "64");
        }
        server.ok("CONFIG", "SET", "list-max-ziplist-size", packsLongElements ? "-5" : "-2");
    }

    /** The element has neighbours, which a reader misses if it misjudges the element's end. */
    private void writeAround(String prefix, Type type, int length, boolean compressible) {
        write(
                name(prefix, type + " of " + length + " bytes"),
                type,
                List.of(bytes(3, false), bytes(length, compressible), bytes(5, false)));
    }

    private void writeMany(String prefix, Type type, int count) {
        String start = random.nextBoolean() ? "" : "e";
        write(name(prefix, type + " of " + count + " elements"), type, elements(count, i -> ascii(start + i)));
    }

    private void write(byte[] key, Type type, List<byte[]> elements) {
        keys.add(key);
        switch (type) {
            case STRING -> call("SET", key, elements.get(elements.size() / 2));
            case LIST -> add("RPUSH", key, elements.size(), i -> List.of(elements.get(i)));
            case SET -> add("SADD", key, elements.size(), i -> List.of(elements.get(i)));
            case SORTED_SET -> add("ZADD", key, elements.size(), i -> List.of(i / 2.0, elements.get(i)));
            case HASH, EXPIRING_HASH -> add("HSET", key, elements.size(), pairs(elements));
            case STREAM -> {
                IntFunction<List<Object>> pairs = pairs(elements);
                for (int i = 0; i < elements.size(); i++) {
                    call(
                            "XADD",
                            key,
                            "1-" + (i + 1),
                            pairs.apply(i).get(0),
                            pairs.apply(i).get(1));
                }
            }
        }
        if (type == Type.EXPIRING_HASH) {
            call("HSET", key, "expiring", "1");
            call("HPEXPIREAT", key, YEAR_2100, "FIELDS", "1", "expiring");
        }
        if (random.nextBoolean()) {
            call("PEXPIREAT", key, YEAR_2100);
        }
    }

    /** The elements as either the fields or the values. */
    private IntFunction<List<Object>> pairs(List<byte[]> elements) {
        return random.nextBoolean() ? i -> List.of(elements.get(i), i) : i -> List.of(i, elements.get(i));
    }

    private void add(String command, byte[] key, int count, IntFunction<List<Object>> arguments) {
        for (int from = 0; from < count; from += ELEMENTS_PER_COMMAND) {
            List<Object> words = new ArrayList<>(List.of(command, key));
            IntStream.range(from, Math.min(count, from + ELEMENTS_PER_COMMAND))
                    .forEach(i -> words.addAll(arguments.apply(i)));
            call(words.toArray());
        }
    }

    private Object call(Object... words) {
        Object reply = server.call(RespCommand.of(Stream.of(words)
                .map(word -> word instanceof byte[] bytes ? bytes : ascii(word.toString()))
                .toArray(byte[][]::new)));
        if (reply instanceof RespSocket.ErrorReply error) {
            throw new AssertionError(words[0] + ": " + error.text());
        }
        return reply;
    }

    private Type anyType() {
        return types.get(random.nextInt(types.size()));
    }

    private byte[] name(String prefix, String description) {
        return ascii(prefix + keys.size() + " " + description + " ");
    }

    /** Compressible bytes repeat at a random distance, up to the farthest that LZF reaches. */
    private byte[] bytes(int length, boolean compressible) {
        byte[] pattern = new byte[compressible ? 1 + random.nextInt(Math.min(8_192, 1 + length / 8)) : length];
        random.nextBytes(pattern);
        byte[] bytes = Arrays.copyOf(pattern, length);
        for (int i = pattern.length; i < length; i++) {
            bytes[i] = bytes[i - pattern.length];
        }
        return bytes;
    }

    private static IntStream neighbours(int[] limits) {
        return IntStream.of(limits).flatMap(limit -> IntStream.rangeClosed(limit - 1, limit + 1));
    }

    private static List<byte[]> elements(int count, IntFunction<byte[]> element) {
        return IntStream.range(0, count).mapToObj(element).toList();
    }

    private static List<byte[]> integers(long... numbers) {
        return elements(numbers.length, i -> ascii(Long.toString(numbers[i])));
    }

    private static byte[] concat(String prefix, byte[] key) {
        return ascii(prefix + new String(key, ISO_8859_1));
    }

    private static byte[] ascii(String text) {
        return text.getBytes(ISO_8859_1);
    }

    @Override
    public void close() {
        server.close();
    }
}
