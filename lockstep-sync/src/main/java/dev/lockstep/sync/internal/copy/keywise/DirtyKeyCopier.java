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
 * Drains the queue of changed ("dirty") keys of a key-by-key copy, and copies them to the target. A large key is <em>deferred</em> until
 * the {@link DumpBudget}, which limits the load on the source, allows another read. A key that cannot be read right now is
 * <em>postponed</em> for a retry. Serves one session, and is confined to one thread.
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
     * @param sequenceAtRoundEnd the queue's latest sequence number at the end of a complete scan of all keys. It is used to skip needless
     *     deletions. If a key was queued after that scan, the target can have it only if this session wrote it. If it was queued earlier,
     *     the target may still have it from before this session, because a client deleted it at the source before the scan read it
     */
    int copyBatch(int maxKeys, boolean urgent, long sequenceAtRoundEnd)
            throws RetryLaterException, InterruptedException {
        List<DirtyKey> taken = dirtyKeys.take(maxKeys);
        List<DirtyKey> deferred = urgent ? dirtyKeys.takeDeferred(maxKeys, (key, bytes) -> true) : List.of();
        if (taken.stream().anyMatch(entry -> entry.key().database() == DirtyKeyQueue.ANY_DATABASE)) {
            source.databases().values().forEach(databases::addAll); // the change may be the first key of a new database
        }
        Map<DatabaseKey, DirtyKey> keys = resolveDatabases(taken);
        // An entry is either confirmed (the key has changed) or suspected (a stream or HyperLogLog that may have
        // changed without a notification). Skip a suspected key if a cheap fingerprint of its value is unchanged.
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

    /** Expands entries without a database to all known databases, and drops the keys that are not selected. */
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
        // After a large read, a shard has a cooldown in which the budget admits no further large key. Note when each
        // cooldown ended, to compute below how long it delayed each change.
        Map<String, Long> cooldownEndByShard = new HashMap<>();
        for (Primary primary : source.primaries()) {
            long endNanos = shared.dumpBudget().cooldownEndNanos(primary.shard(), clocks.nowNanos());
            cooldownEndByShard.put(primary.shard(), endNanos);
        }
        Outcome outcome = copyAndCharge(sortedByDatabase(keys), Origin.DIRTY);
        // Requeue as confirmed changes, to force a full read: the cheap summary check could miss the change.
        outcome.unread()
                .forEach(key -> dirtyKeys.postpone(key, entryOf(key, keys).confirmed()));
        dirtyKeys.finishBatch();
        // Warn of hot keys, which are too large for how often they change. A wait counts only if the value really
        // differed.
        for (ReadCost cost : outcome.costs()) {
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
