package dev.lockstep.sync.internal.command;

import dev.lockstep.topology.internal.KeySlot;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The name and the arguments of one command, as the bytes that were sent. Immutable as long as nobody changes those bytes. */
public final class CommandWords {

    private final byte[] data;
    /** Start and length of each word. */
    private final int[] bounds;
    /** Whether {@code data} is exactly the command in RESP. */
    private final boolean encoded;

    /** The result of {@link ReplicatedCommand#of}, which each step of a copy asks for. Threads that race store the same. */
    @Nullable
    ReplicatedCommand known;

    /** @param bounds start and length of each word in {@code data}; at least one word */
    CommandWords(byte[] data, int[] bounds) {
        this(data, bounds, false);
    }

    private CommandWords(byte[] data, int[] bounds, boolean encoded) {
        this.data = data;
        this.bounds = bounds;
        this.encoded = encoded;
    }

    /** A command whose {@code data} is its complete RESP form, so it can be forwarded without encoding. */
    static CommandWords encoded(byte[] data, int[] bounds) {
        return new CommandWords(data, bounds, true);
    }

    public static CommandWords of(String... words) {
        byte[][] bytes = new byte[words.length][];
        for (int i = 0; i < words.length; i++) {
            bytes[i] = words[i].getBytes(StandardCharsets.UTF_8);
        }
        return of(bytes);
    }

    /** Copies the words. */
    public static CommandWords of(byte[]... words) {
        int length = 0;
        for (byte[] word : words) {
            length += word.length;
        }
        byte[] data = new byte[length];
        int[] bounds = new int[2 * words.length];
        int at = 0;
        for (int i = 0; i < words.length; i++) {
            System.arraycopy(words[i], 0, data, at, words[i].length);
            bounds[2 * i] = at;
            bounds[2 * i + 1] = words[i].length;
            at += words[i].length;
        }
        return new CommandWords(data, bounds);
    }

    public static CommandWords select(int database) {
        return of("SELECT", Integer.toString(database));
    }

    public int count() {
        return bounds.length / 2;
    }

    /** The length of all words together. */
    public int bytes() {
        int sum = 0;
        for (int i = 1; i < bounds.length; i += 2) {
            sum += bounds[i];
        }
        return sum;
    }

    /** Enough bytes for {@link #writeTo(ByteBuf)}. */
    public int encodedBytes() {
        return encoded ? data.length : bytes() + 16 * (count() + 1);
    }

    /** The first word in upper case. */
    public String name() {
        return text(0).toUpperCase(Locale.ROOT);
    }

    public String text(int word) {
        return new String(data, bounds[2 * word], bounds[2 * word + 1], StandardCharsets.UTF_8);
    }

    public byte[] bytes(int word) {
        return Arrays.copyOfRange(data, bounds[2 * word], bounds[2 * word] + bounds[2 * word + 1]);
    }

    /** A read-only view of a word. */
    public ByteBuffer view(int word) {
        return ByteBuffer.wrap(data, bounds[2 * word], bounds[2 * word + 1])
                .slice()
                .asReadOnlyBuffer();
    }

    /** Whether a word begins with these bytes. */
    public boolean begins(int word, byte[] beginning) {
        int from = bounds[2 * word];
        return bounds[2 * word + 1] >= beginning.length
                && Arrays.equals(data, from, from + beginning.length, beginning, 0, beginning.length);
    }

    /** Whether a word is this option, in whatever case. */
    public boolean is(int word, String upperCase) {
        return is(data, bounds[2 * word], bounds[2 * word + 1], upperCase);
    }

    static boolean is(byte[] data, int from, int length, String upperCase) {
        if (length != upperCase.length()) {
            return false;
        }
        for (int i = 0; i < length; i++) {
            int letter = data[from + i];
            int upper = letter >= 'a' && letter <= 'z' ? letter - 32 : letter;
            if (upper != upperCase.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    /** @throws NumberFormatException if the word is not an integer */
    public long number(int word) {
        return Long.parseLong(text(word));
    }

    /** The slot of a Redis Cluster that a key belongs to. */
    public int slot(int word) {
        return KeySlot.of(data, bounds[2 * word], bounds[2 * word + 1]);
    }

    public CommandWords with(int word, byte[] other) {
        byte[][] words = new byte[count()][];
        for (int i = 0; i < words.length; i++) {
            words[i] = i == word ? other : bytes(i);
        }
        return of(words);
    }

    /** A command that takes this one as its last arguments, such as {@code COMMAND GETKEYS}. */
    public CommandWords prefixedWith(String... first) {
        byte[][] words = new byte[first.length + count()][];
        Arrays.setAll(
                words, i -> i < first.length ? first[i].getBytes(StandardCharsets.UTF_8) : bytes(i - first.length));
        return of(words);
    }

    /** Appends it as a server expects it: an array of bulk strings. */
    public void writeTo(ByteBuf out) {
        if (encoded) {
            out.writeBytes(data);
            return;
        }
        Resp.header(out, '*', count());
        for (int i = 0; i < count(); i++) {
            Resp.bulk(out, data, bounds[2 * i], bounds[2 * i + 1]);
        }
    }

    /** As {@link #writeTo(ByteBuf)}, by way of collected bytes that the caller moves to the buffer in the end. */
    public void writeTo(RespBytes collected, ByteBuf out) {
        if (data.length >= RespBytes.PIECE) {
            collected.moveTo(out);
            writeTo(out);
            return;
        }
        if (encoded) {
            collected.add(data);
        } else {
            collected.header('*', count());
            for (int i = 0; i < count(); i++) {
                collected.bulk(data, bounds[2 * i], bounds[2 * i + 1]);
            }
        }
        if (collected.length() >= RespBytes.PIECE) {
            collected.moveTo(out);
        }
    }

    /** The name and the number of words. The arguments may be secret. */
    @Override
    public String toString() {
        return name() + " (" + count() + " words)";
    }
}
