package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.topology.internal.KeySlot;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** A Redis command as raw bytes. Argument 0 is the command name. Immutable as long as the backing array is not modified. */
public final class RespCommand {

    public static final RespCommand MULTI = of("MULTI");
    public static final RespCommand EXEC = of("EXEC");
    public static final RespCommand TIME = of("TIME");
    public static final RespCommand INFO = of("INFO");
    public static final RespCommand INFO_REPLICATION = of("INFO", "replication");
    public static final RespCommand INFO_COMMANDSTATS = of("INFO", "commandstats");
    public static final RespCommand INFO_KEYSPACE = of("INFO", "keyspace");
    public static final RespCommand CLUSTER_NODES = of("CLUSTER", "NODES");

    private final byte[] data;
    /** Start and length of each argument, in pairs. */
    private final int[] bounds;
    /** Whether {@code data} is exactly the command in RESP. */
    private final boolean encoded;

    /** Caches {@link ReplicatedCommand#of}, which is called often. The race is benign: all threads store the same value. */
    @Nullable
    ReplicatedCommand cachedType;

    /** @param bounds start and length of each argument in {@code data}; at least one */
    RespCommand(byte[] data, int[] bounds) {
        this(data, bounds, false);
    }

    private RespCommand(byte[] data, int[] bounds, boolean encoded) {
        this.data = data;
        this.bounds = bounds;
        this.encoded = encoded;
    }

    /** A command whose {@code data} is its complete RESP form, so it can be forwarded without encoding. */
    static RespCommand ofEncoded(byte[] data, int[] bounds) {
        return new RespCommand(data, bounds, true);
    }

    public static RespCommand of(String... args) {
        byte[][] bytes = new byte[args.length][];
        for (int i = 0; i < args.length; i++) {
            bytes[i] = args[i].getBytes(StandardCharsets.UTF_8);
        }
        return of(bytes);
    }

    /** Copies the arguments. */
    public static RespCommand of(byte[]... args) {
        int length = 0;
        for (byte[] arg : args) {
            length += arg.length;
        }
        byte[] data = new byte[length];
        int[] bounds = new int[2 * args.length];
        int position = 0;
        for (int i = 0; i < args.length; i++) {
            System.arraycopy(args[i], 0, data, position, args[i].length);
            bounds[2 * i] = position;
            bounds[2 * i + 1] = args[i].length;
            position += args[i].length;
        }
        return new RespCommand(data, bounds);
    }

    public static RespCommand select(int database) {
        return of("SELECT", Integer.toString(database));
    }

    public static RespCommand dump(byte[] key) {
        return of(ascii("DUMP"), key);
    }

    public static RespCommand memoryUsage(byte[] key) {
        return of(ascii("MEMORY"), ascii("USAGE"), key);
    }

    /** A RESTORE that replaces the key. The time is in milliseconds since 1970; 0 or less if the key does not expire. */
    public static RespCommand restore(byte[] key, long expireAtMillis, byte[] payload) {
        byte[] time = ascii(Math.max(0, expireAtMillis));
        return of(ascii("RESTORE"), key, time, payload, ascii("REPLACE"), ascii("ABSTTL"));
    }

    /** The number of arguments, including the name. */
    public int argCount() {
        return bounds.length / 2;
    }

    /** The total length of all arguments. */
    public int totalBytes() {
        int sum = 0;
        for (int i = 1; i < bounds.length; i += 2) {
            sum += bounds[i];
        }
        return sum;
    }

    /** Enough bytes for {@link #writeTo(ByteBuf)}. The framing of the command, and of each argument, takes at most 16. */
    public int maxEncodedBytes() {
        return encoded ? data.length : totalBytes() + 16 * (argCount() + 1);
    }

    /** The command name in upper case. */
    public String name() {
        return text(0).toUpperCase(Locale.ROOT);
    }

    public String text(int index) {
        return new String(data, bounds[2 * index], bounds[2 * index + 1], StandardCharsets.UTF_8);
    }

    public byte[] bytes(int index) {
        return Arrays.copyOfRange(data, bounds[2 * index], bounds[2 * index] + bounds[2 * index + 1]);
    }

    /** A read-only view of an argument. */
    public ByteBuffer view(int index) {
        return ByteBuffer.wrap(data, bounds[2 * index], bounds[2 * index + 1])
                .slice()
                .asReadOnlyBuffer();
    }

    public boolean argStartsWith(int index, byte[] prefix) {
        int from = bounds[2 * index];
        return bounds[2 * index + 1] >= prefix.length
                && Arrays.equals(data, from, from + prefix.length, prefix, 0, prefix.length);
    }

    /** Compares an argument with a keyword, ignoring case. */
    public boolean argEquals(int index, String upperCase) {
        return argEquals(data, bounds[2 * index], bounds[2 * index + 1], upperCase);
    }

    static boolean argEquals(byte[] data, int from, int length, String upperCase) {
        if (length != upperCase.length()) {
            return false;
        }
        for (int i = 0; i < length; i++) {
            int letter = data[from + i];
            int upper = letter >= 'a' && letter <= 'z' ? letter - ('a' - 'A') : letter;
            if (upper != upperCase.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    /** Whether an argument from this index on is the keyword. */
    boolean hasKeyword(int from, String upperCase) {
        for (int i = from; i < argCount(); i++) {
            if (argEquals(i, upperCase)) {
                return true;
            }
        }
        return false;
    }

    /** @throws IndexOutOfBoundsException if no argument from this index on is the keyword */
    int indexOfKeyword(int from, String upperCase) {
        int index = from;
        while (!argEquals(index, upperCase)) {
            index++;
        }
        return index;
    }

    /** @throws NumberFormatException if the argument is not an integer */
    public long number(int index) {
        return Long.parseLong(text(index));
    }

    /** The cluster slot of the key at this index. */
    public int slot(int index) {
        return KeySlot.of(data, bounds[2 * index], bounds[2 * index + 1]);
    }

    public RespCommand withArg(int index, byte[] replacement) {
        byte[][] args = new byte[argCount()][];
        for (int i = 0; i < args.length; i++) {
            args[i] = i == index ? replacement : bytes(i);
        }
        return of(args);
    }

    /** A command that takes this one as its last arguments, such as {@code COMMAND GETKEYS}. */
    public RespCommand prefixedWith(String... prefix) {
        byte[][] args = new byte[prefix.length + argCount()][];
        Arrays.setAll(
                args, i -> i < prefix.length ? prefix[i].getBytes(StandardCharsets.UTF_8) : bytes(i - prefix.length));
        return of(args);
    }

    /** Appends it as a server expects it: an array of bulk strings. */
    public void writeTo(ByteBuf out) {
        if (encoded) {
            out.writeBytes(data);
            return;
        }
        Resp.writeHeader(out, '*', argCount());
        for (int i = 0; i < argCount(); i++) {
            Resp.writeBulk(out, data, bounds[2 * i], bounds[2 * i + 1]);
        }
    }

    /** As {@link #writeTo(ByteBuf)}, but stages small commands in a heap buffer, which the caller must finally drain to {@code out}. */
    public void writeTo(RespBuffer staging, ByteBuf out) {
        if (data.length >= RespBuffer.DIRECT_WRITE_BYTES) {
            staging.drainTo(out);
            writeTo(out);
            return;
        }
        if (encoded) {
            staging.writeBytes(data);
        } else {
            staging.writeHeader('*', argCount());
            for (int i = 0; i < argCount(); i++) {
                staging.writeBulk(data, bounds[2 * i], bounds[2 * i + 1]);
            }
        }
        if (staging.length() >= RespBuffer.DIRECT_WRITE_BYTES) {
            staging.drainTo(out);
        }
    }

    /** Omits the arguments, which may be secret. */
    @Override
    public String toString() {
        return name() + " (argc=" + argCount() + ")";
    }
}
