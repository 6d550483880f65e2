package dev.lockstep.sync.verify;

import java.util.List;

/** Reads the value of one key in pages of bounded size, with one round of commands for each page. */
abstract class Content {

    final byte[] key;
    final Size size;
    final ElementHasher hasher;

    /** How many elements were read so far; bytes for a string. */
    long elementsRead;

    Content(byte[] key, Size size, ElementHasher hasher) {
        this.key = key;
        this.size = size;
        this.hasher = hasher;
    }

    /** The next commands, once the previous ones are answered; empty when everything was read. */
    abstract List<ReadCommand> next();

    /** Whether some element may have been returned twice. */
    boolean mayHaveDuplicates() {
        return false;
    }

    /** The estimated size of the next replies. */
    long expectedBytes() {
        return size.expectedBytes();
    }
}
