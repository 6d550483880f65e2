package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyNotes;
import dev.lockstep.sync.internal.sink.Evictions;
import dev.lockstep.sync.internal.sink.LossGuard;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.rdb.RdbDamageException;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.BitSet;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One session of a source shard's copy: from connecting to the target to the next failure.
 *
 * @param shardNumber the number of the source shard
 * @param reader reads single keys of the source
 * @param slots the shard's current slots; all if the source has none
 */
record CopySession(
        int shardNumber,
        ShardArrival source,
        SourceReader reader,
        CopyContext context,
        TargetNodes primaries,
        TargetStore store,
        ReplicaWait replicated,
        Evictions evictions,
        Supplier<BitSet> slots,
        ShardProgress progress) {

    static CopySession open(
            int shardNumber,
            ShardArrival source,
            SourceReader reader,
            CopyContext context,
            TargetNodes primaries,
            Supplier<BitSet> slots,
            ShardProgress progress)
            throws RetryLaterException, InterruptedException {
        TargetStore store = new TargetStore(primaries);
        ReplicaWait replicated = ReplicaWait.by(primaries, context);
        Evictions evictions = new Evictions(primaries, new CopyNotes(store, shardNumber));
        return new CopySession(
                shardNumber, source, reader, context, primaries, store, replicated, evictions, slots, progress);
    }

    Trips trips() {
        return new Trips(reader.distance(), primaries.distance());
    }

    /** A sweep over the shard's current slots. */
    Sweep sweep() {
        return new Sweep(primaries, slots.get(), context.selection());
    }

    LossGuard lossGuard() {
        return new LossGuard(context, store, shardNumber);
    }

    /** Notes in the target that the shard has been live. Call it before the progress says so. */
    void armLossGuard() throws RetryLaterException, InterruptedException {
        SourceProcess primary = SourceProcess.UNKNOWN;
        try {
            primary = reader.process();
        } catch (RetryLaterException | OperatorNeededException unreachable) {
            // The stream may come from a replica while the primary is down.
            // Without the run id, the guard counts the keys whenever the source begins a new history.
        }
        lossGuard().arm(reader.deployment(), Map.of(shardNumber, primary));
    }

    /** What to throw if the spool cannot be read. A lost source may have caused that, and then a retry helps. */
    OperatorNeededException unreadable(Generation generation, IOException why) throws RetryLaterException {
        source.check(generation);
        return unusableSpool(shardNumber, why);
    }

    static OperatorNeededException unusableSpool(int shardNumber, IOException why) {
        return new OperatorNeededException(
                "The spool of source shard " + shardNumber + " cannot be used: " + why.getMessage()
                        + ". Repair it, or remove its folder, and start again; the source is asked for what is missing",
                why);
    }

    DoubtStore doubtStore() {
        return new DoubtStore(store, replicated, shardNumber);
    }

    /** Discards a snapshot that cannot be read further, since the next one may not have the problem. Returns what to throw. */
    RuntimeException discardSnapshot(Generation generation, OperatorNeededException why) throws RetryLaterException {
        context.ownership().check();
        String text = String.valueOf(why.getMessage());
        source.abandon(generation, text);
        return why.getCause() instanceof RdbDamageException ? new DivergenceException(text) : why;
    }

    /**
     * Checks that the connections and the source still work, and that this process still owns the target.
     *
     * @param generation the one that is being copied; null if that is not known yet
     */
    void check(@Nullable Generation generation) throws RetryLaterException {
        context.ownership().check();
        primaries.check();
        if (generation != null) {
            source.check(generation);
        }
        evictions.poll(context.now());
        store.pollCanaries(context.now());
    }
}
