package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import java.util.List;

/**
 * Reads the value of one key for a comparison, in pages of bounded size, and hashes its elements. The caller sends the commands in rounds,
 * one round trip each.
 */
abstract class ContentReader {

    final byte[] key;
    final ElementHasher hasher;

    /** How many elements were read so far; bytes for a string. */
    long elementsRead;

    private ContentSize size;

    ContentReader(byte[] key, ContentSize size, ElementHasher hasher) {
        this.key = key;
        this.size = size;
        this.hasher = hasher;
    }

    /** The next commands, once the previous ones are answered; empty when everything was read. */
    abstract List<ReadCommand> nextCommands(ReadBudget budget);

    /** Whether some element may have been returned twice. */
    boolean mayHaveDuplicates() {
        return false;
    }

    /** The size, as far as it is known. Call it only between two rounds. */
    ContentSize size() {
        size = size.afterReading(elementsRead, hasher.bytes());
        return size;
    }
}
