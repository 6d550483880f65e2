package dev.lockstep.sync.internal.shard;

import dev.lockstep.sync.internal.apply.DoubtStore;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.Evictions;
import dev.lockstep.sync.internal.outlet.Notes;
import dev.lockstep.sync.internal.outlet.Outlets;
import dev.lockstep.sync.internal.outlet.Replicated;
import dev.lockstep.sync.internal.outlet.Sweep;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.rdb.RdbDamage;
import dev.lockstep.sync.internal.source.SourceReader;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.trouble.Divergence;
import dev.lockstep.sync.internal.trouble.Obstacle;
import dev.lockstep.sync.internal.trouble.Setback;
import java.util.BitSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One session of a source shard's copy: from connecting to the target to the next failure.
 *
 * @param lane the number of the source shard
 * @param reader of single keys of the source
 * @param slots the shard's current slots; all if the source has none
 */
record ShardWay(
        int lane,
        Inlet source,
        SourceReader reader,
        CopyContext context,
        Outlets outlets,
        TargetStore store,
        Replicated replicated,
        Evictions evictions,
        Supplier<BitSet> slots,
        CopyProgress progress) {

    static ShardWay open(
            int lane,
            Inlet source,
            SourceReader reader,
            CopyContext context,
            Outlets outlets,
            Supplier<BitSet> slots,
            CopyProgress progress)
            throws Setback, InterruptedException {
        TargetStore store = new TargetStore(outlets);
        Replicated replicated = Replicated.by(outlets, context);
        Evictions evictions = new Evictions(outlets, new Notes(store, lane));
        return new ShardWay(lane, source, reader, context, outlets, store, replicated, evictions, slots, progress);
    }

    /** A sweep over the shard's current slots. */
    Sweep sweep() {
        return new Sweep(outlets, slots.get(), context.selection());
    }

    Notes notes() {
        return new Notes(store, lane);
    }

    DoubtStore doubtStore() {
        return new DoubtStore(store.records(), replicated, context::now, lane);
    }

    /** Discards a snapshot that cannot be read further, since the next one may not have the problem. Returns what to throw. */
    RuntimeException giveUp(Generation generation, Obstacle why) throws Setback {
        context.ownership().check();
        String text = String.valueOf(why.getMessage());
        source.abandon(generation, text);
        return why.getCause() instanceof RdbDamage ? new Divergence(text) : why;
    }

    /**
     * Checks that the connections and the source still work, and that this process still owns the target.
     *
     * @param generation the one that is being copied; null if that is not known yet
     */
    void check(@Nullable Generation generation) throws Setback {
        context.ownership().check();
        outlets.check();
        if (generation != null) {
            source.check(generation);
        }
        evictions.turn(context.now());
        store.turn(context.now());
    }
}
