package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;

/** What one process does in one cut-over. */
interface Ending extends AutoCloseable {

    CutOver run() throws InterruptedException;

    /** After a success it may come much later, since it does what would lengthen the pause. */
    @Override
    void close();
}
