package dev.lockstep.sync.internal.copier;

import dev.lockstep.sync.internal.outlet.ShardRecord;
import org.jspecify.annotations.Nullable;

/** Receives the progress of one source shard's copy, on that copy's thread. */
public interface CopyProgress {

    void phase(ShardRecord.Phase phase);

    void snapshot(long done, long total, long keys);

    /**
     * @param held the offset up to which the target holds everything; less than {@code applied} while keys are in doubt
     * @return for how long the target has lacked something, in milliseconds
     */
    long stream(long held, long applied, long end, long units);

    /** Reports a failure that may pass. */
    void setback(String why);

    /** The source holds no key, though the target does. */
    void sourceIsEmpty();

    /** How much has been applied so far, of the snapshot and of the stream. */
    long applied();

    /** The copy has ended; {@code why} is null if it was stopped. */
    void ended(@Nullable RuntimeException why);
}
