package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;

/**
 * Decodes the reply to PSYNC, however its bytes are split: a line, then the snapshot if there is one, then the stream. Confined to
 * one thread.
 */
final class PsyncDecoder {
    /* A snapshot comes in one of two frames. $<length> is followed by so many bytes. $EOF:<40 characters> is followed by bytes
     * until these 40 characters recur. That marker may be split anywhere, and the stream may follow it at once. Bytes that could
     * begin the marker are held back until that is decided.
     *
     * While a server prepares a snapshot, it sends line feeds to show that it is alive. They are ignored. Within the stream they
     * are not: there every byte counts for the offset. */

    /** Receives the decoded parts. An exception that it throws ends the connection. */
    interface PsyncHandler {
        /** The server replied +FULLRESYNC. A snapshot at this replication ID and offset follows. */
        void onFullResync(String replicationId, long offset) throws IOException;

        /** @param length the snapshot's size in bytes; -1 if the server does not announce it */
        void onSnapshotStart(long length) throws IOException;

        void onSnapshotData(ByteBuf bytes) throws IOException;

        void onSnapshotEnd() throws IOException;

        /** The stream continues at the requested offset. An empty replication ID means the requested one. */
        void onContinue(String replicationId) throws IOException;

        void onStreamData(ByteBuf bytes) throws IOException;

        /** The server refused with this error. Nothing follows. */
        void onRefused(String error);

        /**
         * The server treated the command as the legacy SYNC, and sent a snapshot without a reply line. It distinguishes the two by name, so
         * this can happen with a renamed PSYNC.
         */
        void onLegacySyncReply();
    }

    private enum Phase {
        REPLY_LINE,
        SNAPSHOT_HEADER,
        SNAPSHOT_BY_LENGTH,
        SNAPSHOT_UNTIL_MARKER,
        STREAM,
        STOPPED
    }

    private static final int MARKER_LENGTH = 40;
    private static final int MAX_LINE = 1024;

    private final PsyncHandler handler;
    private final StringBuilder line = new StringBuilder();
    private Phase phase = Phase.REPLY_LINE;
    private long snapshotBytesLeft;
    private byte[] marker = new byte[0];
    private int[] kmpTable = new int[0];
    private int matchedMarkerBytes;

    /** The pairs of neighbouring bytes in the marker, each as a 16-bit number. */
    private final BitSet markerBytePairs = new BitSet();

    PsyncDecoder(PsyncHandler handler) {
        this.handler = handler;
    }

    /**
     * Consumes all of these bytes.
     *
     * @throws OperatorNeededException if this is not how a server answers
     * @throws IOException what the handler throws
     */
    void feed(ByteBuf bytes) throws IOException {
        while (bytes.isReadable()) {
            switch (phase) {
                case REPLY_LINE, SNAPSHOT_HEADER -> {
                    if (readLine(bytes)) {
                        parseLine(takeLine());
                    }
                }
                case SNAPSHOT_BY_LENGTH -> readByLength(bytes);
                case SNAPSHOT_UNTIL_MARKER -> readUntilMarker(bytes);
                case STREAM -> {
                    handler.onStreamData(bytes);
                    bytes.skipBytes(bytes.readableBytes());
                }
                case STOPPED -> bytes.skipBytes(bytes.readableBytes());
            }
        }
    }

    /** Ignores all further input, including the rest of the current buffer. */
    void stop() {
        phase = Phase.STOPPED;
    }

    /** Whether a line that is not empty is complete now. */
    private boolean readLine(ByteBuf bytes) {
        while (bytes.isReadable()) {
            char next = (char) (bytes.readByte() & 0xff);
            if (next != '\n') {
                if (line.length() == MAX_LINE) {
                    throw unexpected("more than " + MAX_LINE + " bytes without a line feed");
                }
                line.append(next);
            } else if (!line.isEmpty()) {
                return true;
            }
        }
        return false;
    }

    private String takeLine() {
        int end = line.length();
        String text = line.substring(0, line.charAt(end - 1) == '\r' ? end - 1 : end);
        line.setLength(0);
        return text;
    }

    private void parseLine(String text) throws IOException {
        if (text.isEmpty()) {
            return;
        }
        if (text.startsWith("-")) {
            phase = Phase.STOPPED;
            handler.onRefused(text.substring(1));
        } else if (phase == Phase.REPLY_LINE) {
            parseReply(text);
        } else {
            parseSnapshotHeader(text);
        }
    }

    private void parseReply(String text) throws IOException {
        if (text.matches("\\$(EOF:.{40}|\\d{2,})")) { // a snapshot's header in place of the reply
            phase = Phase.STOPPED;
            handler.onLegacySyncReply();
            return;
        }
        String[] words = text.split(" ", -1);
        if (words[0].equals("+FULLRESYNC") && words.length == 3 && isReplicationId(words[1]) && isNumber(words[2])) {
            phase = Phase.SNAPSHOT_HEADER;
            handler.onFullResync(words[1], Long.parseLong(words[2]));
        } else if (words[0].equals("+CONTINUE")
                && words.length <= 2
                && (words.length == 1 || isReplicationId(words[1]))) {
            phase = Phase.STREAM;
            handler.onContinue(words.length == 1 ? "" : words[1]);
        } else {
            throw unexpected("'" + printable(text) + "'");
        }
    }

    private void parseSnapshotHeader(String text) throws IOException {
        if (text.startsWith("$EOF:") && text.length() == 5 + MARKER_LENGTH) {
            marker = text.substring(5).getBytes(StandardCharsets.ISO_8859_1);
            kmpTable = buildKmpTable(marker);
            for (int i = 1; i < MARKER_LENGTH; i++) {
                markerBytePairs.set((marker[i - 1] & 0xff) << 8 | (marker[i] & 0xff));
            }
            matchedMarkerBytes = 0;
            phase = Phase.SNAPSHOT_UNTIL_MARKER;
            handler.onSnapshotStart(-1);
        } else if (text.startsWith("$") && isNumber(text.substring(1))) {
            snapshotBytesLeft = Long.parseLong(text.substring(1));
            phase = Phase.SNAPSHOT_BY_LENGTH;
            handler.onSnapshotStart(snapshotBytesLeft);
            if (snapshotBytesLeft == 0) {
                throw unexpected("an empty snapshot");
            }
        } else {
            throw unexpected("'" + printable(text) + "' instead of the start of a snapshot");
        }
    }

    private void readByLength(ByteBuf bytes) throws IOException {
        int count = (int) Math.min(snapshotBytesLeft, bytes.readableBytes());
        handler.onSnapshotData(bytes.readSlice(count));
        snapshotBytesLeft -= count;
        if (snapshotBytesLeft == 0) {
            phase = Phase.STREAM;
            handler.onSnapshotEnd();
        }
    }

    /**
     * Passes on snapshot bytes while it searches for the end marker with Knuth-Morris-Pratt. A shortcut looks at the 39th and 40th byte
     * ahead. A marker that began within the next 39 bytes would cover both, so if the marker has no such pair, those 39 are skipped.
     */
    private void readUntilMarker(ByteBuf bytes) throws IOException {
        int from = bytes.readerIndex();
        int end = bytes.writerIndex();
        int heldBefore = matchedMarkerBytes; // bytes of earlier buffers that may begin the marker
        int at = from;
        while (at < end && matchedMarkerBytes < MARKER_LENGTH) {
            if (matchedMarkerBytes == 0
                    && end - at >= MARKER_LENGTH
                    && !markerBytePairs.get(bytes.getUnsignedShort(at + MARKER_LENGTH - 2))) {
                at += MARKER_LENGTH - 1;
            } else if (bytes.getByte(at) == marker[matchedMarkerBytes]) {
                at++;
                matchedMarkerBytes++;
            } else if (matchedMarkerBytes == 0) {
                at++;
            } else {
                matchedMarkerBytes = kmpTable[matchedMarkerBytes - 1];
            }
        }
        // Everything before the current match is snapshot content: first the bytes held back, then the new ones.
        int contentBytes = heldBefore + (at - from) - matchedMarkerBytes;
        int heldContentBytes = Math.min(heldBefore, contentBytes);
        if (heldContentBytes > 0) {
            // The held bytes matched the start of the marker, so they can be taken from it.
            handler.onSnapshotData(Unpooled.wrappedBuffer(marker, 0, heldContentBytes));
        }
        if (contentBytes > heldContentBytes) {
            handler.onSnapshotData(bytes.slice(from, contentBytes - heldContentBytes));
        }
        bytes.readerIndex(at);
        if (matchedMarkerBytes == MARKER_LENGTH) {
            phase = Phase.STREAM;
            handler.onSnapshotEnd();
        }
    }

    /** The Knuth-Morris-Pratt table: for each length of a match, the longest shorter one that ends with the same bytes. */
    private static int[] buildKmpTable(byte[] marker) {
        int[] kmpTable = new int[marker.length];
        for (int i = 1, length = 0; i < marker.length; ) {
            if (marker[i] == marker[length]) {
                kmpTable[i++] = ++length;
            } else if (length > 0) {
                length = kmpTable[length - 1];
            } else {
                i++;
            }
        }
        return kmpTable;
    }

    private static boolean isReplicationId(String word) {
        return word.matches("[0-9a-zA-Z]{40}");
    }

    private static boolean isNumber(String word) {
        return word.matches("\\d{1,18}");
    }

    private static String printable(String text) {
        String start = text.length() <= 60 ? text : text.substring(0, 60) + "…";
        return start.replaceAll("[^ -~…]", "?");
    }

    private static OperatorNeededException unexpected(String actual) {
        return new OperatorNeededException("the server replied to PSYNC with " + actual + ". If the connection goes"
                + " through a proxy, connect directly to the Redis or Valkey node");
    }
}
