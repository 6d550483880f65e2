package dev.lockstep.readthrough.internal.follow.mysql;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;

/** The payload of one message of the MySQL protocol, which spans several packets from 16 MB on. Closing it skips to the next message. */
final class PacketInputStream extends InputStream {
    private static final int MAX_PACKET_BYTES = 0xffffff;

    private final DataInputStream connection;
    private int remainingBytes;
    private boolean hasNextPacket = true;

    PacketInputStream(InputStream connection) {
        this.connection = new DataInputStream(connection);
    }

    @Override
    public int read() throws IOException {
        if (!advance()) {
            return -1;
        }
        remainingBytes--;
        return connection.readUnsignedByte();
    }

    @Override
    public int read(byte[] target, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        if (!advance()) {
            return -1;
        }
        int count = Math.min(length, remainingBytes);
        connection.readFully(target, offset, count);
        remainingBytes -= count;
        return count;
    }

    /** Reads the next packet's header if necessary. Returns false at the end of the message. */
    private boolean advance() throws IOException {
        if (remainingBytes == 0 && hasNextPacket) {
            // A little-endian length of three bytes, and a sequence number.
            remainingBytes = Integer.reverseBytes(connection.readInt()) & MAX_PACKET_BYTES;
            hasNextPacket = remainingBytes == MAX_PACKET_BYTES;
        }
        return remainingBytes > 0;
    }

    @Override
    public void close() throws IOException {
        while (advance()) {
            skipNBytes(remainingBytes);
        }
    }
}
