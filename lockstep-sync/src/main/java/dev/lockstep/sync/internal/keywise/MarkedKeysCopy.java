package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.KeyCopier.Large;
import dev.lockstep.sync.internal.keywise.KeyCopier.Outcome;
import dev.lockstep.sync.internal.keywise.KeyCopier.Work;
import dev.lockstep.sync.internal.keywise.Marks.Mark;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiPredicate;

/** Copies the keys that are marked, and the large keys whose rest has ended. It serves one session, and is confined to one thread. */
final class MarkedKeysCopy {

    private final SourcePrimaries source;
    private final KeyCopier copier;
    private final KeywiseCopier.Setup setup;
    private final CopyContext context;
    private final Marks marks;
    private final Set<Integer> databases;

    /** @param databases the source's databases of which the target may have keys; this adds to them */
    MarkedKeysCopy(
            SourcePrimaries source, KeyCopier copier, KeywiseCopier.Setup setup, Marks marks, Set<Integer> databases) {
        this.source = source;
        this.copier = copier;
        this.setup = setup;
        this.context = setup.context();
        this.marks = marks;
        this.databases = databases;
    }

    /**
     * Returns how many marks it took.
     *
     * @param urgent whether large keys are read without a rest
     * @param lastMarkOfRound up to this number a mark may be of a key that the target had before the session, and that a client deleted
     *     before a round could read it. Of later marks, the target has only the keys that the session wrote.
     */
    int copy(int most, boolean urgent, long lastMarkOfRound) throws RetryLaterException, InterruptedException {
        List<Mark> taken = marks.take(most);
        List<Mark> rested = urgent ? marks.takeRested(most, (key, bytes) -> true) : List.of();
        if (taken.stream().anyMatch(mark -> mark.key().database() == Marks.ANY_DATABASE)) {
            source.databases().values().forEach(databases::addAll); // the change may have been a database's first
        }
        Map<DatabaseKey, Mark> keys = byKey(taken);
        keys.keySet()
                .removeAll(copier.unchanged(inOrder(keys).stream()
                        .filter(key -> markOf(key, keys).suspected())
                        .toList()));
        rested.forEach(mark -> keys.merge(mark.key(), mark, Mark::and));
        keys.replaceAll((key, mark) -> mark.confirmed());
        Outcome outcome = copier.copy(
                inOrder(keys),
                true,
                urgent ? Large.READ : Large.REST,
                key -> markOf(key, keys).number() > lastMarkOfRound);
        outcome.unread().forEach(key -> marks.postpone(key, keys.get(key)));
        outcome.resting().forEach((key, bytes) -> marks.rest(markOf(key, keys), bytes));
        marks.finish();
        return taken.size() + rested.size();
    }

    private Map<DatabaseKey, Mark> byKey(List<Mark> taken) {
        Map<DatabaseKey, Mark> keys = new LinkedHashMap<>();
        for (Mark mark : taken) {
            int reported = mark.key().database();
            for (int database : reported == Marks.ANY_DATABASE ? databases : Set.of(reported)) {
                DatabaseKey key = new DatabaseKey(database, mark.key().name());
                if (context.selection().atSource().copies(key)) {
                    keys.merge(key, mark.of(key), Mark::and);
                }
            }
        }
        return keys;
    }

    private static List<DatabaseKey> inOrder(Map<DatabaseKey, Mark> keys) {
        return keys.keySet().stream()
                .sorted(Comparator.comparingInt(DatabaseKey::database))
                .toList();
    }

    private static Mark markOf(DatabaseKey key, Map<DatabaseKey, Mark> keys) {
        return Objects.requireNonNull(keys.get(key));
    }

    /** Admits the large keys that may be read again at this moment, by their sizes. */
    BiPredicate<DatabaseKey, Long> allowance() {
        DumpBudget.Allowance allowance = setup.budget().allowance(context.now());
        return (key, bytes) -> {
            Primary owner = source.ownerOf(key);
            return owner != null && allowance.admits(owner.shard(), bytes);
        };
    }

    /** Copies the marked keys that have rested enough, and names those that rest too long. */
    void copyRested(int most) throws RetryLaterException, InterruptedException {
        Map<DatabaseKey, Mark> keys = byKey(marks.takeRested(most, allowance()));
        if (keys.isEmpty()) {
            return;
        }
        Map<String, Long> restEnded = new HashMap<>();
        source.all()
                .forEach(primary ->
                        restEnded.put(primary.shard(), setup.budget().restsUntil(primary.shard(), context.now())));
        Outcome outcome = copyAndPay(inOrder(keys), true);
        // Confirmed, because a summary does not show all that a round suspects.
        outcome.unread().forEach(key -> marks.postpone(key, markOf(key, keys).confirmed()));
        marks.finish();
        for (Work work : outcome.work()) {
            long since = markOf(work.key(), keys).since();
            long rested = work.differed() ? restEnded.getOrDefault(work.shard(), since) - since : 0;
            String warning = setup.hotKeys().read(work.key(), work.nanos(), rested, context.now() - since);
            if (warning != null) {
                setup.progress().hotKey(warning);
            }
        }
    }

    /** Copies keys that an {@link #allowance} has admitted. */
    Outcome copyAndPay(List<DatabaseKey> keys, boolean marked) throws RetryLaterException, InterruptedException {
        long began = context.now();
        Outcome outcome = copier.copy(keys, marked, Large.MEASURE);
        outcome.work().forEach(work -> setup.budget().pay(work.shard(), work.nanos(), began));
        return outcome;
    }
}
