package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.CutOver;

/** One process's part in a cut-over, as its leader or as a follower. */
public interface CutOverTask extends AutoCloseable {

    CutOver run() throws InterruptedException;

    /** Does the clean-up that would lengthen the source's write pause. After a success it may therefore be called much later. */
    @Override
    void close();
}
