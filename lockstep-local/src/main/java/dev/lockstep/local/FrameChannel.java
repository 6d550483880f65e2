package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.ProtocolException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/** A non-blocking socket that reads and writes whole RESP frames. Used by one thread. */
final class FrameChannel {
    /** Beyond this the producer must wait, as with a full network buffer. */
    private static final int MAX_UNSENT_BYTES = 4 * 1024 * 1024;

    private final SocketChannel socket;
    private final SelectionKey key;
    private final FrameReader reader;
    private final ArrayDeque<ByteBuffer> unsent = new ArrayDeque<>();
    private long unsentBytes;
    private boolean inputEnded;

    FrameChannel(SocketChannel socket, FrameReader reader, Selector selector, ProxyConnection owner)
            throws IOException {
        this.socket = socket;
        this.reader = reader;
        try {
            socket.configureBlocking(false);
            socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
            key = socket.register(selector, 0, owner);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    void connect(int port) throws IOException {
        socket.connect(PortLease.loopback(port));
    }

    /** Reads the available bytes into the frame parser, from which {@code next} takes complete frames. The buffer is only scratch space. */
    void read(ByteBuffer buffer) throws IOException {
        if (inputEnded || !socket.finishConnect()) {
            return;
        }
        int count = socket.read(buffer.clear());
        inputEnded = count < 0;
        if (count > 0) {
            byte[] bytes = new byte[count];
            buffer.flip().get(bytes);
            reader.add(new String(bytes, ISO_8859_1));
        }
    }

    /** Returns the next complete frame, or null if more bytes are needed. */
    @Nullable
    Frame next() throws ProtocolException {
        return reader.next();
    }

    /** Whether the other side will send no more. */
    boolean hasInputEnded() {
        return inputEnded;
    }

    void send(Frame frame) {
        unsent.add(ByteBuffer.wrap(frame.bytes()));
        unsentBytes += frame.wire().length();
    }

    /** Writes as much as the socket takes, many small frames at a time. */
    void flush(ByteBuffer buffer) throws IOException {
        while (!unsent.isEmpty() && socket.finishConnect()) {
            buffer.clear();
            for (var frames = unsent.iterator(); frames.hasNext() && buffer.hasRemaining(); ) {
                ByteBuffer frame = frames.next();
                buffer.put(frame.slice(frame.position(), Math.min(frame.remaining(), buffer.remaining())));
            }
            discardWritten(socket.write(buffer.flip()));
            if (buffer.hasRemaining()) {
                return;
            }
        }
    }

    private void discardWritten(int written) {
        unsentBytes -= written;
        for (int left = written; left > 0; ) {
            ByteBuffer head = unsent.element();
            int part = Math.min(left, head.remaining());
            head.position(head.position() + part);
            left -= part;
            if (!head.hasRemaining()) {
                unsent.remove();
            }
        }
    }

    boolean isFlushed() {
        return unsent.isEmpty();
    }

    boolean isFull() {
        return unsentBytes >= MAX_UNSENT_BYTES;
    }

    void shutdownOutputIfFlushed() throws IOException {
        if (isFlushed() && socket.isConnected()) {
            socket.shutdownOutput();
        }
    }

    void updateInterestOps(boolean wantsInput) {
        key.interestOps(
                socket.isConnectionPending()
                        ? SelectionKey.OP_CONNECT
                        : (wantsInput && !inputEnded ? SelectionKey.OP_READ : 0)
                                | (isFlushed() ? 0 : SelectionKey.OP_WRITE));
    }

    void close(boolean reset) {
        try (socket) {
            if (reset) {
                socket.setOption(StandardSocketOptions.SO_LINGER, 0);
            }
        } catch (IOException _) {
            key.cancel(); // already closed
        }
    }
}
