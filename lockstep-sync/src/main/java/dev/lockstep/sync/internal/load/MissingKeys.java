package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.load.LinkedKeys.SKIPPED;

import dev.lockstep.sync.internal.command.CommandExpiry;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.PlainForm;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.rdb.ValueSize;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Finds what {@code --existing keep} has to replay: the keys that exist at the end of the files, have not expired and are absent from the
 * target, and the keys that these were made from. Thread-safe once it is read.
 */
final class MissingKeys {
    /* The sets identify a key by DatabaseGenerations, and are bounded by the heap. A key that does not fit is replayed, and is dropped
     * afterwards if the target has it.
     *
     * Each replayed key has a rank, by which a load can be divided into rounds. */

    private static final int RANKS = 1 << 16;
    private static final int MAX_PATTERN_SORTS = 10_000;

    /**
     * @param slots the only slots whose keys are taken from it; null for any
     * @param generations as they are at the end of its files
     */
    private record Source(@Nullable BitSet slots, DatabaseGenerations generations) {}

    private final Selection selection;
    private final BitSet sharedSlots;
    private final long expiredBeforeMillis;
    private final KeyHashes missing;
    private final KeyHashes expired;

    /** Written after they got a time that has passed. They keep it, unless they were emptied and created again. */
    private final KeyHashes probablyExpired;

    private final LinkedKeys linked = new LinkedKeys(Runtime.getRuntime().maxMemory() / 8);
    private final Map<SoundData, Source> sources = new HashMap<>();
    private final AtomicInteger generationCounter = new AtomicInteger();
    private final Set<Integer> finalGenerations = new HashSet<>();
    private final Map<Integer, Long> expiredByGeneration = new HashMap<>();

    /** The outputs of each SORT that reads keys which it does not name. */
    private final Set<DatabaseKey> patternSorts = new HashSet<>();

    private boolean needsAllKeys;

    private boolean selectsAnyKey;

    /** @param sharedSlots those of which several servers have keys */
    MissingKeys(CopyContext context, BitSet sharedSlots, long expiredBeforeMillis) {
        this.selection = context.selection();
        this.sharedSlots = sharedSlots;
        this.expiredBeforeMillis = expiredBeforeMillis;
        this.missing = context.newBoundedKeySet();
        this.probablyExpired = context.newBoundedKeySet();
        this.expired = context.newBoundedKeySet();
    }

    /** @param slots the only slots of which {@code taken} has keys; null for any */
    void readFiles(SoundData server, Selection taken, @Nullable BitSet slots, CommandNames names, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        DatabaseGenerations generations = new DatabaseGenerations(generationCounter);
        new FileReader(taken, generations, names).read(server, names, progress);
        finalGenerations.addAll(generations.current());
        sources.put(server, new Source(slots, generations));
    }

    /**
     * Call it once, after all files.
     *
     * @param kept gets each key that both the target and the files have, once
     */
    void readTarget(TargetNodes primaries, KeyWalk.Step kept, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        progress.follow(KeyWalk.of(primaries, SlotSets.all(), selection, (primary, database, page) -> {
            page.removeIf(name -> !markPresent(DatabaseKey.of(database, name)));
            kept.take(primary, database, page);
        }));
        linked.assignRanks(this::ownRankOf);
        needsAllKeys = patternSorts.size() == MAX_PATTERN_SORTS
                || patternSorts.stream().anyMatch(key -> rankOf(key) != SKIPPED);
        for (DatabaseKey key : linked.keys()) {
            if (rankOf(key) != SKIPPED) {
                setExpired(key, false); // the replay counts it
            }
        }
    }

    /** Returns whether the files have the key too. */
    private boolean markPresent(DatabaseKey atTarget) {
        boolean inFiles = false;
        for (DatabaseKey key : identities(atTarget)) {
            inFiles |= missing.contains(key.database(), key.name());
            missing.remove(key.database(), key.name());
            inFiles |= setExpired(key, false);
        }
        return inFiles;
    }

    private List<DatabaseKey> identities(DatabaseKey atTarget) {
        List<DatabaseKey> keys = new ArrayList<>(1);
        if (!selection.takes(atTarget.database(), atTarget.bytes())) {
            return keys;
        }
        for (DatabaseKey atSource : selection.atSource(atTarget)) {
            int slot = KeySlot.of(atSource.name());
            for (Source source : sources.values()) {
                if (source.slots == null || source.slots.get(slot)) {
                    keys.add(source.generations.identify(atSource));
                }
            }
        }
        return keys;
    }

    /** Returns whether that has changed anything. */
    private boolean setExpired(DatabaseKey key, boolean isExpired) {
        if (isExpired && expired.lacks(key.database(), key.name())) {
            expired.add(key.database(), key.name());
        } else if (!isExpired && expired.size() > 0 && expired.contains(key.database(), key.name())) {
            expired.remove(key.database(), key.name());
        } else {
            return false;
        }
        expiredByGeneration.merge(key.database(), isExpired ? 1L : -1L, Long::sum);
        return true;
    }

    boolean isComplete() {
        return missing.isComplete() && linked.isComplete();
    }

    boolean selectsAnyKey() {
        return selectsAnyKey;
    }

    /** How many keys are not replayed only because they have expired. */
    long skippedAsExpired() {
        return needsAllKeys
                ? 0
                : finalGenerations.stream()
                        .mapToLong(each -> expiredByGeneration.getOrDefault(each, 0L))
                        .sum();
    }

    /** Whether the load surely adds this key to the target. */
    synchronized boolean isMissing(DatabaseKey atTarget) {
        return identities(atTarget).stream()
                .anyMatch(key -> missing.contains(key.database(), key.name())
                        && probablyExpired.lacks(key.database(), key.name()));
    }

    /** False if the target had this key, or the files surely end without it. */
    synchronized boolean mayBeMissing(DatabaseKey atTarget) {
        return identities(atTarget).stream().anyMatch(key -> !missing.lacks(key.database(), key.name()));
    }

    private synchronized int rankOf(DatabaseKey key) {
        return needsAllKeys ? 0 : linked.rankOf(key).orElseGet(() -> ownRankOf(key));
    }

    private int ownRankOf(DatabaseKey key) {
        if (!finalGenerations.contains(key.database()) || missing.lacks(key.database(), key.name())) {
            return SKIPPED;
        }
        // Two servers' versions of a key must meet in one round, in which the slot's owner wins.
        return !sharedSlots.isEmpty() && sharedSlots.get(KeySlot.of(key.name()))
                ? 0
                : ValueSize.hashOf(key.name()) & (RANKS - 1);
    }

    /** @param round counts from 0 */
    ReplayFilter filter(SoundData server, int round, int rounds) {
        return new ReplayFilter(
                Objects.requireNonNull(sources.get(server)).generations.fromStart(),
                key -> (long) rankOf(key) * rounds / RANKS == round);
    }

    /** What a write leaves of a key. CHANGED says nothing about its expiry time. */
    private enum State {
        LIVE,
        CHANGED,
        EXPIRED,
        DELETED
    }

    private final class FileReader implements KeyChanges {
        private final Selection taken;
        private final DatabaseGenerations generations;
        private final CommandNames names;

        FileReader(Selection taken, DatabaseGenerations generations, CommandNames names) {
            this.taken = taken;
            this.generations = generations;
            this.names = names;
        }

        @Override
        public void written(DatabaseKey key) {
            update(key, State.CHANGED);
        }

        @Override
        public void written(DatabaseKey key, long expireAt) {
            update(key, expireAt >= 0 && expireAt < expiredBeforeMillis ? State.EXPIRED : State.LIVE);
        }

        @Override
        public void deleted(DatabaseKey key) {
            update(key, State.DELETED);
        }

        private void update(DatabaseKey atSource, State state) {
            if (!taken.takesAtSource(atSource) || Staging.kind(atSource.bytes()) != null) {
                return;
            }
            selectsAnyKey = true;
            DatabaseKey key = generations.identify(atSource);
            if (state == State.LIVE || state == State.CHANGED) {
                missing.add(key.database(), key.name());
            } else {
                missing.remove(key.database(), key.name());
            }
            if (setExpired(key, state == State.EXPIRED) && state == State.CHANGED) {
                probablyExpired.add(key.database(), key.name());
            } else if (state != State.CHANGED && probablyExpired.size() > 0) {
                probablyExpired.remove(key.database(), key.name());
            }
        }

        @Override
        public void unknown(int database, CommandWords words) throws RetryLaterException, InterruptedException {
            List<DatabaseKey> keys = names.keysOf(words).stream()
                    .map(name -> DatabaseKey.of(database, name))
                    .toList();
            keys.forEach(this::written);
            keys.stream().skip(1).forEach(key -> link(key, keys.get(0), true));
        }

        @Override
        public void known(ReplicatedCommand command, int database, CommandWords words) {
            generations.apply(command, database, words);
            boolean setsExpiry = switch (command) {
                case SET -> !words.is(words.count() - 1, "KEEPTTL");
                case PEXPIREAT, PERSIST, RESTORE -> true;
                default -> false;
            };
            if (setsExpiry) {
                CommandWords plain = PlainForm.of(command, words, database, expiredBeforeMillis);
                written(
                        DatabaseKey.of(database, words.bytes(1)),
                        CommandExpiry.of(command, plain).orElse(-1));
                return;
            }
            KeyChanges.super.known(command, database, words);
            int[] places = command.keys().of(words);
            if (command == ReplicatedCommand.MOVE
                    || (places.length > 1 && command.span() != CrossSlotRule.INDEPENDENT)) {
                DatabaseKey output = ReplayFilter.outputOf(command, database, words);
                boolean changesInputs =
                        command.span() != CrossSlotRule.COMPUTED && command.span() != CrossSlotRule.DUPLICATED;
                for (int place : command == ReplicatedCommand.COPY ? new int[] {1} : places) {
                    link(output, DatabaseKey.of(database, words.bytes(place)), changesInputs);
                }
                if (command == ReplicatedCommand.SORT
                        && EffectDecision.readsUnnamedKeys(words)
                        && patternSorts.size() < MAX_PATTERN_SORTS) {
                    patternSorts.add(generations.identify(output));
                }
            }
        }

        private void link(DatabaseKey output, DatabaseKey input, boolean bothWays) {
            if (!output.equals(input)) {
                linked.link(generations.identify(output), generations.identify(input));
                if (bothWays) {
                    link(input, output, false);
                }
            }
        }
    }
}
