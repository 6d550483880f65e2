package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.outlet.KeyWalk;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Set;

/**
 * One walk over both sides. It names every key that may differ: first those that only the target has, which makes room there, then
 * all of the source. Confined to one thread.
 */
final class Round {

    private final SourcePrimaries source;
    private final ValueReader reader;
    /** Receives each database in which the walk over the target meets a key. */
    private final Set<Integer> databases;

    private final ReadPace pace;
    private final long movesBefore;
    private final boolean beganAtRest;
    private final KeyWalk ofTarget;
    private final SourceScan ofSource;
    private final ArrayDeque<DatabaseKey> atTarget = new ArrayDeque<>();
    private final ArrayDeque<DatabaseKey> atSource = new ArrayDeque<>();
    private boolean targetHasMore = true;

    Round(
            SourcePrimaries source,
            ValueReader reader,
            TargetNodes target,
            Selection selection,
            ReadPace pace,
            Set<Integer> databases)
            throws RetryLaterException, InterruptedException {
        this.source = source;
        this.reader = reader;
        this.databases = databases;
        this.pace = pace;
        source.lookAtSlots();
        this.movesBefore = source.moves();
        this.beganAtRest = source.isAtRest();
        this.ofTarget = walk(target, SlotSets.all(), selection, atTarget);
        this.ofSource = new SourceScan(source, source.databases(), selection.atSource());
    }

    /** A walk that adds the target's keys in these slots to a collection, page by page, as the source names them. */
    static KeyWalk walk(TargetNodes target, BitSet slots, Selection selection, Collection<DatabaseKey> into)
            throws RetryLaterException, InterruptedException {
        return new KeyWalk(
                target,
                new KeyWalk.Scope(slots, selection, -1),
                KeyWalk.Wanted.ALL,
                (node, primary, database, keys) ->
                        keys.forEach(key -> into.addAll(selection.atSource(DatabaseKey.of(database, key)))));
    }

    /** The next keys to copy; at most so many, and possibly none. */
    List<DatabaseKey> next(int most) throws RetryLaterException, InterruptedException {
        if (atTarget.isEmpty() && targetHasMore) {
            targetHasMore = ofTarget.page();
        }
        if (!atTarget.isEmpty() || targetHasMore) {
            List<DatabaseKey> some = take(atTarget, most);
            pace.keys(some.size());
            some.forEach(key -> databases.add(key.database()));
            return reader.doubtful(some);
        }
        if (atSource.isEmpty() && !ofSource.isDone()) {
            atSource.addAll(ofSource.page(most));
            // Pages without a chosen key load the source too.
            pace.keys(atSource.isEmpty() ? 1 : 0);
        }
        return take(atSource, most);
    }

    private static List<DatabaseKey> take(ArrayDeque<DatabaseKey> from, int most) {
        List<DatabaseKey> some = new ArrayList<>();
        while (some.size() < most && !from.isEmpty()) {
            some.add(from.remove());
        }
        return some;
    }

    boolean isDone() {
        return !targetHasMore && atTarget.isEmpty() && atSource.isEmpty() && ofSource.isDone();
    }

    /**
     * Whether no key can have escaped, by moving from a node that was still to be scanned to one that had been.
     *
     * @param told whether feeds tell of each key that migrates; of a slot that moves at once they may not
     */
    boolean wasWhole(boolean told) throws RetryLaterException, InterruptedException {
        source.lookAtSlots();
        return source.moves() == movesBefore && (told || (beganAtRest && source.isAtRest()));
    }
}
