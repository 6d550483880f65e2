package dev.lockstep.sync.internal.verify.side;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A streaming RESP2 decoder: it passes each string or integer of a reply to a callback as soon as that element has arrived. Confined to the
 * thread that reads the connection.
 */
public final class StreamedReply {
    /* It builds no reply objects and allocates nothing per element, so long arrays and large elements need no heap. */

    /** Takes the pieces of a reply, on the thread that reads the connection. */
    public interface ReplyHandler {
        /** For a command of which only a refusal matters, and whose reply is a text. */
        ReplyHandler IGNORE_TEXT = (_, _, _) -> {};

        /**
         * @param bytes valid only during the call; null for a null reply
         * @param depth 0 outside any array, 1 within an array, 2 within a nested one
         * @param index its index in its array
         */
        void onText(@Nullable ByteBuffer bytes, int depth, int index);

        /** An integer, with depth and index as for a text. */
        default void number(long number, int depth, int index) {
            throw new IllegalStateException("Unexpected integer reply from the server");
        }

        /** Called when a nested array is complete, with the depth and index that it has as an element of its parent. */
        default void onArrayEnd(int depth, int index) {}

        /** A handler for an integer reply. It passes on 0 for any other reply, such as the null for a missing key. */
        static ReplyHandler ofInteger(LongConsumer consumer) {
            return new ReplyHandler() {
                @Override
                public void onText(@Nullable ByteBuffer text, int depth, int index) {
                    consumer.accept(0);
                }

                @Override
                public void number(long number, int depth, int index) {
                    consumer.accept(number);
                }
            };
        }
    }

    private static final int WINDOW_BYTES = 8 << 10;
    private static final int CRLF_BYTES = 2;

    /** A copy of the input, since each access to a {@link ByteBuf} costs several checks. */
    private final byte[] window = new byte[WINDOW_BYTES];

    private final ByteBuffer view = ByteBuffer.wrap(window);
    private int windowStart;
    private int windowEnd;

    /** The length of the bulk string that is being read; -1 if a header line comes next. */
    private int bulkLength = -1;

    /** Collects a string that does not fit into the window. */
    private @Nullable ByteBuf largeString;

    // The open arrays, at the indexes 1 (outermost) to depth: how many elements each has, and how many are to come.
    private int[] sizeByDepth = new int[4];
    private int[] remainingByDepth = new int[4];
    private int depth;

    /**
     * Decodes more of a command's reply. Returns whether that is complete; if not, the input is used up.
     *
     * @throws IllegalStateException if the bytes are not a reply; only {@link #release} may follow
     */
    public boolean read(ByteBuf in, ReadCommand command) {
        while (true) {
            boolean hadEnoughInput = bulkLength < 0 ? readLine(command) : readString(in, command.handler());
            if (hadEnoughInput) {
                if (depth == 0 && bulkLength < 0) { // no array is open, and no string has only its header
                    return true;
                }
            } else if (in.isReadable()) {
                refill(in);
            } else {
                return false;
            }
        }
    }

    /** Whether the window still holds bytes that have not been decoded. */
    boolean hasInput() {
        return windowStart < windowEnd;
    }

    /** Frees the buffer of a string that has arrived only in part. */
    void release() {
        if (largeString != null) {
            largeString.release();
            largeString = null;
        }
    }

    private void refill(ByteBuf in) {
        int kept = windowEnd - windowStart;
        require(kept < WINDOW_BYTES);
        System.arraycopy(window, windowStart, window, 0, kept);
        int count = Math.min(in.readableBytes(), WINDOW_BYTES - kept);
        in.readBytes(window, kept, count);
        windowStart = 0;
        windowEnd = kept + count;
    }

    private boolean readLine(ReadCommand command) {
        int start = windowStart + 1;
        int end = start;
        while (end < windowEnd && window[end] != '\r') {
            end++;
        }
        if (end + CRLF_BYTES > windowEnd) {
            return false;
        }
        require(window[end + 1] == '\n');
        byte type = window[windowStart];
        windowStart = end + CRLF_BYTES;
        ReplyHandler handler = command.handler();
        switch (type) {
            case '+' -> emitText(handler, view.limit(end).position(start));
            case '-' -> {
                command.setRefusal(new String(window, start, end - start, StandardCharsets.UTF_8));
                completeElement(handler);
            }
            case ':' -> {
                handler.number(parseNumber(start, end), depth, index());
                completeElement(handler);
            }
            default -> {
                long length = parseNumber(start, end);
                require((type == '$' || type == '*') && length >= -1 && length <= Integer.MAX_VALUE - CRLF_BYTES);
                if (length < 0) {
                    emitText(handler, null);
                } else if (type == '$') {
                    bulkLength = (int) length;
                } else {
                    openArray(handler, (int) length);
                }
            }
        }
        return true;
    }

    private long parseNumber(int start, int end) {
        boolean negative = window[start] == '-';
        int at = negative ? start + 1 : start;
        long number = 0;
        do {
            int digit = window[at] - '0';
            require(digit >= 0 && digit <= 9);
            number = 10 * number + digit;
        } while (++at < end);
        return negative ? -number : number;
    }

    private boolean readString(ByteBuf in, ReplyHandler handler) {
        int bytes = bulkLength + CRLF_BYTES;
        if (bytes > windowEnd - windowStart) {
            // A string that can fit into the window waits for a refill.
            return bytes > WINDOW_BYTES && readLargeString(in, handler, bytes);
        }
        int end = windowStart + bulkLength;
        require(window[end] == '\r' && window[end + 1] == '\n');
        emitText(handler, view.limit(end).position(windowStart));
        windowStart += bytes;
        return true;
    }

    private boolean readLargeString(ByteBuf in, ReplyHandler handler, int bytes) {
        if (largeString == null) {
            largeString = in.alloc().directBuffer(bytes).writeBytes(window, windowStart, windowEnd - windowStart);
            windowStart = windowEnd;
        }
        largeString.writeBytes(in, Math.min(in.readableBytes(), bytes - largeString.readableBytes()));
        if (largeString.readableBytes() < bytes) {
            return false;
        }
        require(largeString.getByte(bulkLength) == '\r' && largeString.getByte(bulkLength + 1) == '\n');
        emitText(handler, largeString.nioBuffer(0, bulkLength));
        release();
        return true;
    }

    private static void require(boolean wellFormed) {
        if (!wellFormed) {
            throw new IllegalStateException("the server sent a reply that is not valid RESP2");
        }
    }

    private void emitText(ReplyHandler handler, @Nullable ByteBuffer bytes) {
        bulkLength = -1;
        handler.onText(bytes, depth, index());
        completeElement(handler);
    }

    private void openArray(ReplyHandler handler, int count) {
        depth++;
        if (depth == remainingByDepth.length) {
            remainingByDepth = Arrays.copyOf(remainingByDepth, 2 * depth);
            sizeByDepth = Arrays.copyOf(sizeByDepth, 2 * depth);
        }
        remainingByDepth[depth] = count;
        sizeByDepth[depth] = count;
        closeCompletedArrays(handler); // it may be empty
    }

    private int index() {
        return depth == 0 ? 0 : sizeByDepth[depth] - remainingByDepth[depth];
    }

    private void completeElement(ReplyHandler handler) {
        if (depth > 0) {
            remainingByDepth[depth]--;
            closeCompletedArrays(handler);
        }
    }

    private void closeCompletedArrays(ReplyHandler handler) {
        while (depth > 0 && remainingByDepth[depth] == 0) {
            depth--;
            if (depth > 0) { // a nested array is a completed element of its parent
                handler.onArrayEnd(depth, index());
                remainingByDepth[depth]--;
            }
        }
    }
}
