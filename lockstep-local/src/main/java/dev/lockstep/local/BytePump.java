package dev.lockstep.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.function.Consumer;

/** Copies the bytes of one direction of a proxied connection without blocking, and can delay them or hold them back. Used by one thread. */
final class BytePump {
    /** Beyond this the source must wait, as with a full network buffer. */
    private static final int MAX_BUFFERED_BYTES = 4 * 1024 * 1024;

    private record Chunk(ByteBuffer bytes, long dueNanos) {}

    private final SocketChannel source;
    private final SocketChannel sink;
    private final Consumer<ByteBuffer> observer;
    private final ArrayDeque<Chunk> chunks = new ArrayDeque<>();
    private int bufferedBytes;
    private boolean sinkIsFull;
    private boolean sourceEnded;
    private long eofDueNanos;
    private boolean finished;

    /** @param observer sees all bytes before they are forwarded, and must not consume them */
    BytePump(SocketChannel source, SocketChannel sink, Consumer<ByteBuffer> observer) {
        this.observer = observer;
        this.source = source;
        this.sink = sink;
    }

    /**
     * Writes the buffered bytes that are due, and reads new bytes. The end of the stream is forwarded with the same delay as data.
     *
     * @param buffer a scratch buffer
     * @param held whether an injected fault currently stops all traffic
     * @return the {@link System#nanoTime} at which to call again; {@code Long.MAX_VALUE} if no timer is needed
     */
    long pump(ByteBuffer buffer, boolean held, long delayNanos) throws IOException {
        if (held || finished) {
            return Long.MAX_VALUE;
        }
        sinkIsFull = false;
        deliver(System.nanoTime());
        if (!sourceEnded && bufferedBytes < MAX_BUFFERED_BYTES) {
            buffer.clear();
            int read = source.read(buffer);
            buffer.flip();
            if (read < 0) {
                sourceEnded = true;
                eofDueNanos = System.nanoTime() + delayNanos;
            } else if (read > 0) {
                observer.accept(buffer);
                if (delayNanos == 0 && chunks.isEmpty()) {
                    sink.write(buffer);
                }
                if (buffer.hasRemaining()) {
                    // Without a delay, bytes remain only because the sink's socket buffer is full.
                    sinkIsFull = delayNanos == 0;
                    enqueue(buffer, System.nanoTime() + delayNanos);
                }
            }
        }
        if (sourceEnded && chunks.isEmpty() && System.nanoTime() - eofDueNanos >= 0) {
            sink.shutdownOutput();
            finished = true;
        }
        return nextDueNanos();
    }

    private void enqueue(ByteBuffer buffer, long dueNanos) {
        ByteBuffer copy = ByteBuffer.allocate(buffer.remaining()).put(buffer).flip();
        bufferedBytes += copy.remaining();
        chunks.add(new Chunk(copy, dueNanos));
    }

    private void deliver(long nowNanos) throws IOException {
        for (Chunk head = chunks.peek(); head != null && nowNanos - head.dueNanos() >= 0; head = chunks.peek()) {
            bufferedBytes -= sink.write(head.bytes());
            if (head.bytes().hasRemaining()) {
                sinkIsFull = true;
                return;
            }
            chunks.remove();
        }
    }

    private long nextDueNanos() {
        Chunk head = chunks.peek();
        if (head != null) {
            return sinkIsFull ? Long.MAX_VALUE : head.dueNanos();
        }
        return sourceEnded && !finished ? eofDueNanos : Long.MAX_VALUE;
    }

    boolean isFinished() {
        return finished;
    }

    int readInterest(boolean held) {
        return held || sourceEnded || bufferedBytes >= MAX_BUFFERED_BYTES ? 0 : SelectionKey.OP_READ;
    }

    int writeInterest(boolean held) {
        return sinkIsFull && !held ? SelectionKey.OP_WRITE : 0;
    }
}
