package dev.lockstep.format.internal.command;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Random access, by replication offset, to the bytes of a replication stream that have arrived so far. Thread-safe. */
public interface StreamBytes {

    /**
     * Reads the available bytes after an offset, and waits if there are none. The first byte is the one that takes the source's
     * offset to {@code offset + 1}.
     *
     * @return how many bytes were read; 0 if the wait timed out
     * @throws IOException if the bytes are not kept any more, or cannot be read
     */
    int read(long offset, ByteBuffer into, long waitNanos) throws IOException, InterruptedException;
}
