package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** Applies the spools that a dead process has left, without the source. A promotion uses it. Confined to one thread. */
public interface SpoolReplay extends AutoCloseable {

    /**
     * The spools that were found for a copy.
     *
     * @param unappliedBytes about how much of them the target lacks
     * @param missingSlots the slots of the shards that have no spool which continues the target's data
     * @param problems why a directory, or a spool of this copy in it, cannot be used, as sentences for the operator
     */
    record Found(int count, long unappliedBytes, BitSet missingSlots, List<String> problems) {}

    /**
     * @param problem why it has stopped early; empty if all is applied that can be without the source
     */
    record Result(long unappliedBytes, String problem) {}

    /**
     * Finds and locks the spools of a copy's shards. Call it once.
     *
     * @param isRunning by shard number: whether a process applies that spool itself
     */
    Found open(CopyRecord copy, IntPredicate isRunning);

    /**
     * Applies what {@link #open} has found.
     *
     * @param parts holds the target's lease
     * @param assignment null unless members have shared the copy
     */
    Result apply(CopyParts parts, @Nullable SlotAssignment assignment, Consumer<String> progress)
            throws RetryLaterException, InterruptedException;

    @Override
    void close();
}
