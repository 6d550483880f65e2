package dev.lockstep.sync.verify;

import java.util.List;

/** Reads the value of one key in pages of bounded size, with one round of commands for each page. */
interface Content {

    /** The next commands, once the previous ones are answered; empty when everything was read. */
    List<ReadCommand> next();

    /** Whether some element may have been returned twice. */
    default boolean mayHaveDuplicates() {
        return false;
    }

    /** How many elements were read so far; bytes for a string. */
    long elementsRead();

    /** The estimated size of the next replies. */
    long expectedBytes();
}
