package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncProgress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A thread that copies some of the source: one shard as its replica, or all shards key by key. Thread-safe. */
interface Lane {

    /** The number of its record in the target. */
    int number();

    boolean copies(String shard);

    Thread thread();

    /** The progress of each shard that it copies. */
    List<SyncProgress.Lane> progress();

    /** Counts the failures so far. */
    long setbacks();

    /** Why it has ended; null if it runs, or was stopped. */
    @Nullable
    RuntimeException failure();

    /** Asks the thread to end. */
    void stop();

    /** Frees what the thread has used, after it has ended. */
    void release();
}
