package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Decodes RESP replies incrementally, from bytes that may be split at any point. Confined to one thread. */
final class ReplyDecoder {
    /* The decoder keeps its state between calls, and never reads a byte twice. It does not allocate by an announced length: the
     * buffer of a long string doubles as it fills, and an array grows element by element. */

    /** A server repeats the arguments of a command that it does not know. They may hold secret values, so they are cut off. */
    private static final Pattern ECHOED_ARGUMENTS = Pattern.compile(",? with args beginning with:.*", Pattern.DOTALL);

    private static final int MAX_LINE_BYTES = 64 << 10;
    private static final int MAX_DEPTH = 32;
    private static final int FIRST_BUFFER_BYTES = 16 << 10;

    private static final byte[] OK = "+OK".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] QUEUED = "+QUEUED".getBytes(StandardCharsets.US_ASCII);
    // For the fast path: the bytes of frequent replies as big-endian numbers. DIGIT_LINE has 0 in place of the digit.
    private static final long OK_LINE = packed("+OK\r\n");
    private static final long QUEUED_PREFIX = packed("+QUEUED\r");
    private static final long DIGIT_LINE = packed(":\0\r\n");

    private final int maxBulkBytes;
    private final boolean resp3;

    private byte[] line = new byte[128];
    private int lineLength;
    /** The string that is being received, with its CRLF; null outside of one. */
    private byte @Nullable [] bulk;

    private int bulkLength;
    private int bulkFilled;
    private final ArrayDeque<OpenArray> openArrays = new ArrayDeque<>();

    /** An array whose elements are being received. */
    private static final class OpenArray {
        final List<Reply> elements;
        int missing;

        OpenArray(int count) {
            elements = new ArrayList<>(Math.min(count, 1024));
            missing = count;
        }
    }

    /** @param maxBulkBytes how long a string may be, in bytes */
    ReplyDecoder(int maxBulkBytes) {
        this(maxBulkBytes, /* resp3= */ false);
    }

    /** @param resp3 whether to accept the RESP3 types that client tracking needs: null, and pushes and maps, which become arrays */
    ReplyDecoder(int maxBulkBytes, boolean resp3) {
        this.maxBulkBytes = maxBulkBytes;
        this.resp3 = resp3;
    }

    /**
     * The next reply; null until all of it has arrived. Consumes the bytes that it has decoded.
     *
     * @throws OperatorNeededException if the bytes are not a reply; the decoder is then of no further use
     */
    @Nullable
    Reply next(ByteBuf in) {
        while (in.isReadable()) {
            Reply reply = bulk == null && lineLength == 0 ? tryFastPath(in) : null;
            if (reply == null) {
                reply = bulk != null ? readBulk(in, bulk) : readLine(in);
            }
            if (reply != null) {
                reply = addToOpenArrays(reply);
            }
            if (reply != null) {
                return reply;
            }
        }
        return null;
    }

    /**
     * Decodes +OK, +QUEUED or a one-digit integer, the usual replies to writes, by comparing eight bytes as one long. Returns null for any
     * other reply, or if fewer than nine bytes are readable.
     */
    private static @Nullable Reply tryFastPath(ByteBuf in) {
        int at = in.readerIndex();
        if (in.writerIndex() - at <= Long.BYTES) {
            return null;
        }
        long first = in.getLong(at);
        if (first >>> 24 == OK_LINE) { // the first five bytes
            in.readerIndex(at + 5);
            return Reply.Status.OK;
        }
        if (first == QUEUED_PREFIX && in.getByte(at + Long.BYTES) == '\n') {
            in.readerIndex(at + 9);
            return Reply.Status.QUEUED;
        }
        // Tests the first four bytes for ":", a digit and CRLF.
        int digit = (int) (first >>> 48 & 0xff) - '0';
        if ((first >>> 32 & 0xff00ffffL) == DIGIT_LINE && digit >= 0 && digit <= 9) {
            in.readerIndex(at + 4);
            return Reply.Count.of(digit);
        }
        return null;
    }

    private static long packed(String text) {
        return text.chars().asLongStream().reduce(0, (all, next) -> all << 8 | next);
    }

    /** Adds a reply to the open array. Returns the outermost reply if that is now complete, else null. */
    private @Nullable Reply addToOpenArrays(Reply reply) {
        Reply complete = reply;
        while (!openArrays.isEmpty()) {
            OpenArray array = openArrays.getLast();
            array.elements.add(complete);
            if (--array.missing > 0) {
                return null;
            }
            openArrays.removeLast();
            complete = new Reply.Many(array.elements);
        }
        return complete;
    }

    private @Nullable Reply readBulk(ByteBuf in, byte[] partial) {
        byte[] buffer = partial;
        int wanted = Math.min(in.readableBytes(), bulkLength + 2 - bulkFilled);
        if (bulkFilled + wanted > buffer.length) {
            long doubled = Math.max(2L * buffer.length, bulkFilled + (long) wanted);
            buffer = Arrays.copyOf(buffer, (int) Math.min(doubled, bulkLength + 2L));
            bulk = buffer;
        }
        in.readBytes(buffer, bulkFilled, wanted);
        bulkFilled += wanted;
        if (bulkFilled < bulkLength + 2) {
            return null;
        }
        if (buffer[bulkLength] != '\r' || buffer[bulkLength + 1] != '\n') {
            throw malformed("a bulk string longer than its declared length of " + bulkLength + " bytes");
        }
        bulk = null;
        return new Reply.Bulk(Arrays.copyOf(buffer, bulkLength));
    }

    private @Nullable Reply readLine(ByteBuf in) {
        int end = in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n');
        int count = (end < 0 ? in.writerIndex() : end + 1) - in.readerIndex();
        if (lineLength + count > MAX_LINE_BYTES) {
            throw malformed("a line of more than " + MAX_LINE_BYTES + " bytes");
        }
        if (lineLength + count > line.length) {
            line = Arrays.copyOf(line, Math.max(2 * line.length, lineLength + count));
        }
        in.readBytes(line, lineLength, count);
        lineLength += count;
        if (end < 0) {
            return null;
        }
        int length = lineLength;
        lineLength = 0;
        if (length < 3 || line[length - 2] != '\r') {
            throw malformed("a line of " + length + " bytes that does not end with CRLF");
        }
        return parseLine(length - 2);
    }

    /** Null if the line only begins a string or an array. */
    private @Nullable Reply parseLine(int end) {
        boolean isResp3Type = line[0] == '_' || line[0] == '%' || line[0] == '>';
        if (isResp3Type && !resp3) {
            throw unknownType();
        }
        return switch (line[0]) {
            case '+' -> status(end);
            case '-' -> new Reply.Failure(ECHOED_ARGUMENTS.matcher(text(end)).replaceFirst(""));
            case ':' -> Reply.Count.of(number(end));
            case '$' -> beginBulk(length(end, maxBulkBytes, "a string"));
            case '*', '>' -> beginArray(length(end, Integer.MAX_VALUE, "an array"));
            case '%' -> beginArray(2 * length(end, Integer.MAX_VALUE / 2, "a map"));
            case '_' -> Reply.Nil.NIL;
            default -> throw unknownType();
        };
    }

    private Reply status(int end) {
        if (lineIs(OK, end)) {
            return Reply.Status.OK;
        }
        return lineIs(QUEUED, end) ? Reply.Status.QUEUED : new Reply.Status(text(end));
    }

    private @Nullable Reply beginBulk(int length) {
        if (length < 0) {
            return Reply.Nil.NIL;
        }
        bulk = new byte[Math.min(length + 2, FIRST_BUFFER_BYTES)];
        bulkLength = length;
        bulkFilled = 0;
        return null;
    }

    private @Nullable Reply beginArray(int count) {
        if (count <= 0) {
            return count < 0 ? Reply.Nil.NIL : new Reply.Many(List.of());
        }
        if (openArrays.size() == MAX_DEPTH) {
            throw malformed("arrays nested more than " + MAX_DEPTH + " levels deep");
        }
        openArrays.addLast(new OpenArray(count));
        return null;
    }

    private OperatorNeededException unknownType() {
        return malformed(String.format("a reply that begins with the byte 0x%02x", line[0]));
    }

    private boolean lineIs(byte[] expected, int end) {
        return Arrays.equals(line, 0, end, expected, 0, expected.length);
    }

    private String text(int end) {
        return new String(line, 1, end - 1, StandardCharsets.UTF_8);
    }

    private int length(int end, int max, String kind) {
        long length = number(end);
        if (length < -1 || length > max) {
            throw malformed(kind + " of length " + length + " (allowed: 0 to " + max + ")");
        }
        return (int) length;
    }

    private long number(int end) {
        try {
            return Long.parseLong(text(end));
        } catch (NumberFormatException e) {
            throw malformed("a '" + (char) line[0] + "' line without a valid number");
        }
    }

    private static OperatorNeededException malformed(String actual) {
        return new OperatorNeededException("expected a RESP2 reply, got " + actual
                + ". Check that the port belongs to a Redis or Valkey server, and that the URI matches"
                + " its TLS setting");
    }
}
