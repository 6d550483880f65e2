package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.source.ChangeDetection;
import org.jspecify.annotations.Nullable;

/** Receives the progress of a copy key by key, on that copy's thread. */
public interface KeywiseProgress {

    /** A session has found out how it learns of changes. */
    void news(ChangeDetection news);

    /** A round has found changes of which the feeds did not tell. From now on rounds follow each other. */
    void untold(String example);

    void phase(ShardRecord.Phase phase);

    /** @param marked whether a mark named the key, and not a round */
    void read(String shard, int bytes, boolean marked);

    /**
     * @param told the length of the names of all keys that were marked
     * @param waiting the length of those that still wait
     * @param lagMillis for how long the target may have lacked something
     */
    void backlog(long told, long waiting, long lagMillis);

    /** Reports a failure that may pass. */
    void setback(String why);

    /** This shard holds no key, though the target does. */
    void sourceIsEmpty(String shard);

    /** The copy has ended; {@code why} is null if it was stopped. */
    void ended(@Nullable RuntimeException why);
}
