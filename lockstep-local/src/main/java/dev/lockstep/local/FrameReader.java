package dev.lockstep.local;

import java.net.ProtocolException;
import org.jspecify.annotations.Nullable;

/** Splits a byte stream into RESP frames. It keeps its scan position, so a large value is not scanned again as it grows. */
final class FrameReader {
    /** As redis-server, which also ends a connection that sends a longer line. */
    private static final int MAX_REQUEST_LINE_BYTES = 64 * 1024;

    private final boolean readsRequests;
    private final StringBuilder unread = new StringBuilder(0);
    private int frameStart;
    private int scanPosition;
    /** How many values the frame at the start still lacks, at any depth. */
    private long missingValues = 1;

    private FrameReader(boolean readsRequests) {
        this.readsRequests = readsRequests;
    }

    static FrameReader ofRequests() {
        return new FrameReader(true);
    }

    static FrameReader ofReplies() {
        return new FrameReader(false);
    }

    /** Adds what has arrived, one character for each byte. */
    void add(String bytes) {
        unread.delete(0, frameStart).append(bytes);
        scanPosition -= frameStart;
        frameStart = 0;
    }

    /** The next frame, or null if it has not arrived in full. */
    @Nullable
    Frame next() throws ProtocolException {
        while (missingValues > 0) {
            if (!scanValue()) {
                return null;
            }
        }
        Frame frame = new Frame(unread.substring(frameStart, scanPosition));
        frameStart = scanPosition;
        missingValues = 1;
        return frame;
    }

    /** Advances past one scalar value or one aggregate header. Returns false if it has not arrived in full. */
    private boolean scanValue() throws ProtocolException {
        int nextPosition = unread.indexOf("\n", scanPosition) + 1;
        if (nextPosition == 0) {
            if (readsRequests && unread.length() - scanPosition > MAX_REQUEST_LINE_BYTES) {
                throw new ProtocolException("too big inline request");
            }
            return false;
        }
        char type = unread.charAt(scanPosition);
        if (readsRequests && scanPosition == frameStart && type != '*') {
            type = '+'; // an inline command is one line, whatever it begins with
        } else if (readsRequests && scanPosition > frameStart && type != '$') {
            throw new ProtocolException("expected '$'");
        }
        // Bulk types ($ = !) have a body and CRLF to skip, unless they are null. Arrays, pushes and sets (* > ~)
        // announce n more values, and maps (%) 2n. All other types are a single line.
        switch (type) {
            case '$', '=', '!' -> {
                int length = parseLength(nextPosition);
                if (length >= 0 && nextPosition + 2L + length > unread.length()) {
                    return false;
                }
                nextPosition += length < 0 ? 0 : length + 2;
            }
            case '*', '>', '~' -> missingValues += Math.max(0, parseLength(nextPosition));
            case '%' -> missingValues += 2L * parseLength(nextPosition);
            case '|' ->
                missingValues += 2L * parseLength(nextPosition) + 1; // attributes precede the value that they describe
            default -> {}
        }
        scanPosition = nextPosition;
        missingValues--;
        return true;
    }

    private int parseLength(int nextLine) throws ProtocolException {
        try {
            return Integer.parseInt(unread, scanPosition + 1, Math.max(scanPosition + 1, nextLine - 2), 10);
        } catch (NumberFormatException _) {
            throw new ProtocolException("invalid length");
        }
    }
}
