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
public final class EncodedRequest {
    /* Encoding is a large part of a command's cost, so it does not belong on the event loop that all callers share. A failing codec
     * then also fails only its own call, whereas Lettuce would close the shared connection.
     *
     * Netty reserves three bytes for each character, so its buffer is usually too large to keep. Each thread therefore encodes into a
     * scratch buffer, and the request copies only the bytes that it needs. */

    private static final ThreadLocal<ScratchAllocator> SCRATCH = ThreadLocal.withInitial(ScratchAllocator::new);

    private final byte[] bytes;
    private final int length;

    /** The offset of the first argument; -1 if there is none. Computed once, while the bytes are still in the CPU cache. */
    private final int firstArgOffset;

    private final int firstArgLength;

    private EncodedRequest(byte[] bytes, int length) {
        this.bytes = bytes;
        this.length = length;
        int headerOffset = offsetAfterName();
        this.firstArgOffset = headerOffset == length ? -1 : nextLine(headerOffset);
        this.firstArgLength = headerOffset == length ? 0 : parseNumber(headerOffset + 1);
    }

    /**
     * Encodes the command.
     *
     * @throws RefusedException if the codec cannot encode the arguments
     */
    public static EncodedRequest of(RedisCommand<?, ?, ?> command) {
        ByteBuf buffer = acquireBuffer();
        try {
            command.encode(buffer);
            return fromBuffer(buffer);
        } catch (Throwable e) {
            throw new RefusedException(
                    command.getType() + " was not sent: its arguments cannot be encoded ("
                            + e.getClass().getSimpleName() + "). Check the arguments and the RedisCodec",
                    e);
        } finally {
            buffer.release();
        }
    }

    private static ByteBuf acquireBuffer() {
        ScratchAllocator scratch = SCRATCH.get();
        return (scratch.isInUse() ? new ScratchAllocator() : scratch).acquire();
    }

    private static EncodedRequest fromBuffer(ByteBuf buffer) {
        int length = buffer.writerIndex();
        return new EncodedRequest(
                ScratchAllocator.isReused(buffer) ? Arrays.copyOf(buffer.array(), length) : buffer.array(), length);
    }

    /** A command of this name with these arguments. */
    public static EncodedRequest of(ProtocolKeyword type, List<ByteBuffer> arguments) {
        ByteBuf buffer = acquireBuffer();
        writeNumber(buffer, '*', arguments.size() + 1);
        byte[] name = type.getBytes();
        writeNumber(buffer, '$', name.length);
        buffer.writeBytes(name).writeByte('\r').writeByte('\n');
        for (ByteBuffer argument : arguments) {
            writeNumber(buffer, '$', argument.remaining());
            buffer.writeBytes(argument.duplicate()).writeByte('\r').writeByte('\n');
        }
        EncodedRequest request = fromBuffer(buffer);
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
        return keyHash(bytes, firstArgOffset, firstArgLength);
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
        return firstArgOffset < 0 ? -1 : KeySlot.of(bytes, firstArgOffset, firstArgLength);
    }

    /** Takes a key as a range of an array. */
    public interface KeySink {
        void accept(byte[] bytes, int from, int length);
    }

    /** Passes each key to the sink, or one empty key if the command has none. */
    public void forEachKey(KeySpec spec, KeySink sink) {
        if (spec == KeySpec.FIRST && firstArgOffset >= 0) {
            sink.accept(bytes, firstArgOffset, firstArgLength);
            return;
        }
        if (spec == KeySpec.ALL && firstArgOffset >= 0) { // MGET and DEL are frequent, so allocate nothing
            forEachArgument(sink);
            return;
        }
        List<ByteBuffer> arguments = arguments();
        List<Integer> keyPositions = spec.keyPositions(arguments);
        for (int position : keyPositions) {
            ByteBuffer key = arguments.get(position);
            sink.accept(bytes, key.position(), key.remaining());
        }
        if (keyPositions.isEmpty()) {
            sink.accept(bytes, 0, 0);
        }
    }

    /** The arguments after the command's name, as views of the encoded bytes. */
    public List<ByteBuffer> arguments() {
        List<ByteBuffer> arguments = new ArrayList<>();
        forEachArgument((array, from, count) -> arguments.add(ByteBuffer.wrap(array, from, count)));
        return arguments;
    }

    private void forEachArgument(KeySink sink) {
        for (int headerOffset = offsetAfterName(); headerOffset < length; ) {
            int start = nextLine(headerOffset);
            int count = parseNumber(headerOffset + 1);
            sink.accept(bytes, start, count);
            headerOffset = start + count + 2;
        }
    }

    /** Whether an argument from this index on is the option, in any case. Runs for each reply to SET, so it decodes no values. */
    boolean hasOption(int firstIndex, String option) {
        for (int index = 0, headerOffset = offsetAfterName(); headerOffset < length; index++) {
            int start = nextLine(headerOffset);
            int count = parseNumber(headerOffset + 1);
            if (index >= firstIndex
                    && count == option.length()
                    && option.equalsIgnoreCase(new String(bytes, start, count, StandardCharsets.ISO_8859_1))) {
                return true;
            }
            headerOffset = start + count + 2;
        }
        return false;
    }

    /** The arguments as text, with one character for each byte. Too slow for the hot path. */
    public List<String> argumentStrings() {
        List<String> texts = new ArrayList<>();
        for (ByteBuffer argument : arguments()) {
            texts.add(StandardCharsets.ISO_8859_1.decode(argument).toString());
        }
        return texts;
    }

    /** Skips the RESP array header, the length of the command name, and the name. */
    private int offsetAfterName() {
        return nextLine(nextLine(nextLine(0)));
    }

    private int nextLine(int from) {
        int offset = from;
        while (bytes[offset] != '\n') {
            offset++;
        }
        return offset + 1;
    }

    private int parseNumber(int from) {
        int number = 0;
        for (int i = from; bytes[i] != '\r'; i++) {
            number = number * 10 + (bytes[i] - '0');
        }
        return number;
    }
}
