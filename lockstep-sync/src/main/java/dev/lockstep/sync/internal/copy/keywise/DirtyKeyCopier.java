package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.keywise.DirtyKeyQueue.DirtyKey;
import dev.lockstep.sync.internal.copy.keywise.KeyCopier.LargeKeyMode;
import dev.lockstep.sync.internal.copy.keywise.KeyCopier.Origin;
import dev.lockstep.sync.internal.copy.keywise.KeyCopier.Outcome;
import dev.lockstep.sync.internal.copy.keywise.KeyCopier.ReadCost;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiPredicate;

/**
 * Takes keys from the dirty-key queue, and copies them to the target. It puts two kinds of keys back: a large key is deferred until the
 * {@link DumpBudget} allows another read, and a key whose slot is moving is postponed for a retry. Serves one session, and is confined to
 * one thread.
 */
final class DirtyKeyCopier {

    private final SourcePrimaries source;
    private final KeyCopier copier;
    private final KeywiseCopier.SharedState shared;
    private final KeySelection selection;
    private final Clocks clocks;
    private final DirtyKeyQueue dirtyKeys;
    private final Set<Integer> databases;

    /** @param databases the source databases whose keys the target may hold; this class adds newly found databases to the set */
    DirtyKeyCopier(
            SourcePrimaries source,
            KeyCopier copier,
            KeywiseCopier.SharedState shared,
            DirtyKeyQueue dirtyKeys,
            Set<Integer> databases) {
        this.source = source;
        this.copier = copier;
        this.shared = shared;
        this.selection = shared.parts().selection();
        this.clocks = shared.parts().clocks();
        this.dirtyKeys = dirtyKeys;
        this.databases = databases;
    }

    /**
     * Copies the next batch, and returns how many queue entries it took.
     *
     * @param urgent whether large keys are read without deferral
     * @param sequenceAtRoundEnd the queue's sequence number when a round had removed all stale keys from the target; Long.MAX_VALUE if none
     *     has yet. A key that was queued later can be in the target only if this session wrote it, which saves needless deletions
     */
    int copyBatch(int maxKeys, boolean urgent, long sequenceAtRoundEnd)
            throws RetryLaterException, InterruptedException {
        List<DirtyKey> taken = dirtyKeys.take(maxKeys);
        List<DirtyKey> deferred = urgent ? dirtyKeys.takeDeferred(maxKeys, (key, bytes) -> true) : List.of();
        if (taken.stream().anyMatch(entry -> entry.key().database() == DirtyKeyQueue.ANY_DATABASE)) {
            source.databases().values().forEach(databases::addAll); // the change may be the first key of a new database
        }
        Map<DatabaseKey, DirtyKey> keys = resolveDatabases(taken);
        // A suspected key is a stream or HyperLogLog that may have changed without a notification. Skip it if a cheap
        // summary of its value is unchanged. All remaining keys count as changed.
        List<DatabaseKey> suspected = sortedByDatabase(keys).stream()
                .filter(key -> entryOf(key, keys).suspected())
                .toList();
        keys.keySet().removeAll(copier.findUnchanged(suspected));
        deferred.forEach(entry -> keys.merge(entry.key(), entry, DirtyKey::merge));
        keys.replaceAll((key, entry) -> entry.confirmed());
        Outcome outcome = copier.copy(
                sortedByDatabase(keys),
                Origin.DIRTY,
                urgent ? LargeKeyMode.READ : LargeKeyMode.DEFER,
                /* existsOnlyIfWritten= */ key -> entryOf(key, keys).sequence() > sequenceAtRoundEnd);
        outcome.unread().forEach(key -> dirtyKeys.postpone(key, keys.get(key)));
        outcome.deferred().forEach((key, bytes) -> dirtyKeys.defer(entryOf(key, keys), bytes));
        dirtyKeys.finishBatch();
        return taken.size() + deferred.size();
    }

    /** Drops the keys that are not selected. Client tracking names no database, so such an entry stands for that name in each database. */
    private Map<DatabaseKey, DirtyKey> resolveDatabases(List<DirtyKey> taken) {
        Map<DatabaseKey, DirtyKey> keys = new LinkedHashMap<>();
        for (DirtyKey entry : taken) {
            int reportedDatabase = entry.key().database();
            for (int database : reportedDatabase == DirtyKeyQueue.ANY_DATABASE ? databases : Set.of(reportedDatabase)) {
                DatabaseKey key = new DatabaseKey(database, entry.key().name());
                if (selection.withoutMapping().selectsUserKey(key)) {
                    keys.merge(key, entry.withKey(key), DirtyKey::merge);
                }
            }
        }
        return keys;
    }

    private static List<DatabaseKey> sortedByDatabase(Map<DatabaseKey, DirtyKey> keys) {
        return keys.keySet().stream()
                .sorted(Comparator.comparingInt(DatabaseKey::database))
                .toList();
    }

    private static DirtyKey entryOf(DatabaseKey key, Map<DatabaseKey, DirtyKey> keys) {
        return Objects.requireNonNull(keys.get(key));
    }

    /** Returns a test, for one batch, of whether the budget allows reading a large key of the given size in bytes now. */
    BiPredicate<DatabaseKey, Long> largeKeyAllowance() {
        DumpBudget.Allowance allowance = shared.dumpBudget().allowance(clocks.nowNanos());
        return (key, bytes) -> {
            Primary owner = source.ownerOf(key);
            return owner != null && allowance.admits(owner.shard(), bytes);
        };
    }

    /** Copies the deferred large keys that the budget now admits, and warns of those that wait too long. */
    void copyDeferred(int maxKeys) throws RetryLaterException, InterruptedException {
        Map<DatabaseKey, DirtyKey> keys = resolveDatabases(dirtyKeys.takeDeferred(maxKeys, largeKeyAllowance()));
        if (keys.isEmpty()) {
            return;
        }
        // The reads below start new cooldowns, so first note the end of those that these keys have waited for.
        Map<String, Long> cooldownEndByShard = new HashMap<>();
        for (Primary primary : source.primaries()) {
            long endNanos = shared.dumpBudget().cooldownEndNanos(primary.shard(), clocks.nowNanos());
            cooldownEndByShard.put(primary.shard(), endNanos);
        }
        Outcome outcome = copyAndCharge(sortedByDatabase(keys), Origin.DIRTY);
        // Requeue as confirmed changes, since the summary of a merely suspected key could miss the change.
        outcome.unread()
                .forEach(key -> dirtyKeys.postpone(key, entryOf(key, keys).confirmed()));
        dirtyKeys.finishBatch();
        warnOfHotKeys(outcome.costs(), keys, cooldownEndByShard);
    }

    /** A hot key is too large for how often it changes. Its wait for the cooldown counts only if its value really differed. */
    private void warnOfHotKeys(
            List<ReadCost> costs, Map<DatabaseKey, DirtyKey> keys, Map<String, Long> cooldownEndByShard) {
        for (ReadCost cost : costs) {
            long dirtySinceNanos = entryOf(cost.key(), keys).sinceNanos();
            long waitedNanos = cost.differed()
                    ? cooldownEndByShard.getOrDefault(cost.shard(), dirtySinceNanos) - dirtySinceNanos
                    : 0;
            String warning = shared.hotKeys()
                    .onLargeKeyRead(cost.key(), cost.nanos(), waitedNanos, clocks.nowNanos() - dirtySinceNanos);
            if (warning != null) {
                shared.progress().warnHotKey(warning);
            }
        }
    }

    /** Copies keys that a {@link #largeKeyAllowance} has admitted, and charges the read time to the budget. */
    Outcome copyAndCharge(List<DatabaseKey> keys, Origin origin) throws RetryLaterException, InterruptedException {
        long startNanos = clocks.nowNanos();
        Outcome outcome = copier.copy(keys, origin, LargeKeyMode.MEASURE);
        outcome.costs().forEach(cost -> shared.dumpBudget().charge(cost.shard(), cost.nanos(), startNanos));
        return outcome;
    }
}
