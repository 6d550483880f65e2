package dev.lockstep.sync.verify;

import java.util.List;

/** Reads the value of one key in pages of bounded size, with as many pages in a round of commands as it is allowed. */
abstract class Content {

    final byte[] key;
    final ElementHasher hasher;

    /** How many elements were read so far; bytes for a string. */
    long elementsRead;

    private Size size;

    Content(byte[] key, Size size, ElementHasher hasher) {
        this.key = key;
        this.size = size;
        this.hasher = hasher;
    }

    /** The next commands, once the previous ones are answered; empty when everything was read. */
    abstract List<ReadCommand> next(Allowance allowed);

    /** Whether some element may have been returned twice. */
    boolean mayHaveDuplicates() {
        return false;
    }

    /** The size, as far as it is known. Call it only between two rounds. */
    Size size() {
        size = size.afterReading(elementsRead, hasher.bytes());
        return size;
    }
}
