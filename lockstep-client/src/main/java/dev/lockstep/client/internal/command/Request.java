package dev.lockstep.client.internal.command;

import dev.lockstep.client.RefusedException;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A command in its wire format. The caller's thread encodes it once, however often the client sends it. Immutable. */
public final class Request {
    /* Encoding is a large part of a command's cost, so it does not belong on the event loop that all callers share. A failing codec
     * then also fails only its own call, whereas Lettuce would close the shared connection.
     *
     * Netty reserves three bytes for each character, so its buffer is usually too large to keep. Each thread therefore encodes into a
     * scratch buffer, and the request copies only the bytes that it needs. */

    private static final ThreadLocal<Scratch> SCRATCH = ThreadLocal.withInitial(Scratch::new);

    private final byte[] bytes;
    private final int length;

    /** Where the first argument begins, and its length; -1 without arguments. Found once, while the bytes are in the cache. */
    private final int firstAt;

    private final int firstLength;

    private Request(byte[] bytes, int length) {
        this.bytes = bytes;
        this.length = length;
        int size = behindName();
        this.firstAt = size == length ? -1 : nextLine(size);
        this.firstLength = size == length ? 0 : number(size + 1);
    }

    /**
     * Encodes the command.
     *
     * @throws RefusedException if the codec cannot encode the arguments
     */
    public static Request of(RedisCommand<?, ?, ?> command) {
        ByteBuf buffer = scratch();
        try {
            command.encode(buffer);
            return written(buffer);
        } catch (Throwable e) {
            throw new RefusedException(
                    command.getType() + " was not sent: its arguments cannot be encoded ("
                            + e.getClass().getSimpleName() + "). Check them and the codec of the view",
                    e);
        } finally {
            buffer.release();
        }
    }

    private static ByteBuf scratch() {
        Scratch own = SCRATCH.get();
        return (own.isInUse() ? new Scratch() : own).begin();
    }

    private static Request written(ByteBuf buffer) {
        int length = buffer.writerIndex();
        return new Request(Scratch.keeps(buffer) ? Arrays.copyOf(buffer.array(), length) : buffer.array(), length);
    }

    /** A command of this name with these arguments. */
    public static Request of(ProtocolKeyword type, List<ByteBuffer> arguments) {
        ByteBuf buffer = scratch();
        writeNumber(buffer, '*', arguments.size() + 1);
        byte[] name = type.getBytes();
        writeNumber(buffer, '$', name.length);
        buffer.writeBytes(name).writeByte('\r').writeByte('\n');
        for (ByteBuffer argument : arguments) {
            writeNumber(buffer, '$', argument.remaining());
            buffer.writeBytes(argument.duplicate()).writeByte('\r').writeByte('\n');
        }
        Request request = written(buffer);
        buffer.release();
        return request;
    }

    private static void writeNumber(ByteBuf buffer, char kind, int number) {
        buffer.writeByte(kind);
        buffer.writeCharSequence(Integer.toString(number), StandardCharsets.US_ASCII);
        buffer.writeByte('\r').writeByte('\n');
    }

    public int length() {
        return length;
    }

    public void writeTo(ByteBuf target) {
        target.writeBytes(bytes, 0, length);
    }

    /** A hash of the first argument, which is the key of every command that has only one key; 0 if there is none. */
    public int keyHash() {
        return keyHash(bytes, firstAt, firstLength);
    }

    public static int keyHash(byte[] bytes, int from, int length) {
        int hash = 0;
        for (int i = from; i < from + length; i++) {
            hash = 31 * hash + bytes[i];
        }
        return hash;
    }

    /** The slot of the first argument as a key; -1 if there is none. */
    public int firstSlot() {
        return firstAt < 0 ? -1 : KeySlot.of(bytes, firstAt, firstLength);
    }

    /** Takes a key as a range of an array. */
    public interface KeySink {
        void key(byte[] bytes, int from, int length);
    }

    /** Passes each key to the sink, or one empty key if the command has none. */
    public void eachKey(KeySpec spec, KeySink sink) {
        if (spec == KeySpec.FIRST && firstAt >= 0) {
            sink.key(bytes, firstAt, firstLength);
            return;
        }
        List<ByteBuffer> arguments = arguments();
        List<Integer> places = spec.places(arguments);
        for (int place : places) {
            ByteBuffer key = arguments.get(place);
            sink.key(bytes, key.position(), key.remaining());
        }
        if (places.isEmpty()) {
            sink.key(bytes, 0, 0);
        }
    }

    /** The arguments after the command's name, as views of the encoded bytes. */
    public List<ByteBuffer> arguments() {
        List<ByteBuffer> arguments = new ArrayList<>();
        for (int size = behindName(); size < length; ) {
            int start = nextLine(size);
            int count = number(size + 1);
            arguments.add(ByteBuffer.wrap(bytes, start, count));
            size = start + count + 2;
        }
        return arguments;
    }

    /** The arguments as text, with one character for each byte. Too slow for the hot path. */
    public List<String> texts() {
        List<String> texts = new ArrayList<>();
        for (ByteBuffer argument : arguments()) {
            texts.add(StandardCharsets.ISO_8859_1.decode(argument).toString());
        }
        return texts;
    }

    /** Skips the number of words, the length of the name, and the name. */
    private int behindName() {
        return nextLine(nextLine(nextLine(0)));
    }

    private int nextLine(int from) {
        int at = from;
        while (bytes[at] != '\n') {
            at++;
        }
        return at + 1;
    }

    private int number(int from) {
        int number = 0;
        for (int i = from; bytes[i] != '\r'; i++) {
            number = number * 10 + (bytes[i] - '0');
        }
        return number;
    }
}
