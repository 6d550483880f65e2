package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.sync.internal.backup.load.KeyDependencyGraph.SKIPPED;

import dev.lockstep.format.internal.command.CanonicalForm;
import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.CrossSlotRule;
import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.format.internal.rdb.ValueSize;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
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
 * Determines what a load with {@code --existing keep} must replay: the keys that exist at the end of the files, have not expired and are
 * absent from the target, plus the keys from which those were derived. Thread-safe after {@link #readTarget}.
 */
final class MissingKeys {
    /* readFiles() first adds every key that exists at the end of the files to "missing" or "expired". readTarget() then removes the keys
     * that the target has.
     *
     * In these sets, a key's database number is replaced by a generation (by generations.identify). A generation numbers the content of a
     * database: a flush starts a new generation, and SWAPDB exchanges two. So flushed keys need not be removed from the sets; their
     * generation is just not among the final ones.
     *
     * The sets are bounded by the heap, so for some keys neither contains() nor isKnownAbsent() is true. Such a key is replayed, and
     * dropped afterwards if the target has it.
     *
     * To save target memory, a load can be split into rounds (passes over the files). Each replayed key has a rank, a hash below
     * RANK_COUNT, and each round replays an equal range of ranks. All other keys have the rank SKIPPED, which is in no round. */

    private static final int RANK_COUNT = 1 << 16;
    private static final int MAX_PATTERN_SORTS = 10_000;

    /**
     * One server whose files are loaded.
     *
     * @param slots the slots whose keys are taken from this server; null for all
     * @param generations the generations at the end of the server's files
     */
    private record Source(@Nullable BitSet slots, DatabaseGenerations generations) {}

    private final KeySelection selection;
    private final BitSet sharedSlots;
    private final long expiredBeforeMillis;
    private final KeyHashSet missing;
    private final KeyHashSet expired;

    /**
     * Keys that were modified after they got an expiry time that has now passed. They are replayed, and will then expire, unless they were
     * emptied and recreated without that time.
     */
    private final KeyHashSet probablyExpired;

    /** Which keys are derived from which, as by RENAME. It gives a replayed key and its inputs the same rank. */
    private final KeyDependencyGraph dependencies =
            new KeyDependencyGraph(Runtime.getRuntime().maxMemory() / 8);

    private final Map<VerifiedServerData, Source> sources = new HashMap<>();
    private final AtomicInteger generationCounter = new AtomicInteger();
    private final Set<Integer> finalGenerations = new HashSet<>();
    private final Map<Integer, Long> expiredByGeneration = new HashMap<>();

    /** The destinations of SORT commands that read other keys through BY or GET patterns. */
    private final Set<DatabaseKey> patternSorts = new HashSet<>();

    /** Whether every key must be replayed, because such a SORT may be replayed and its inputs are unknown. */
    private boolean needsAllKeys;

    private boolean selectsAnyKey;

    /** @param sharedSlots the slots that have keys in the files of several servers */
    MissingKeys(TargetAccess targetAccess, BitSet sharedSlots, long expiredBeforeMillis) {
        this.selection = targetAccess.selection();
        this.sharedSlots = sharedSlots;
        this.expiredBeforeMillis = expiredBeforeMillis;
        this.missing = KeyHashes.newBoundedSet(targetAccess.memory());
        this.probablyExpired = KeyHashes.newBoundedSet(targetAccess.memory());
        this.expired = KeyHashes.newBoundedSet(targetAccess.memory());
    }

    /** @param slots the only slots in which the selection has keys; null for any */
    void readFiles(
            VerifiedServerData server,
            KeySelection serverSelection,
            @Nullable BitSet slots,
            CommandResolver resolver,
            ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        DatabaseGenerations generations = new DatabaseGenerations(generationCounter);
        new KeyStateCollector(serverSelection, generations, resolver).visitFiles(server, resolver, progress);
        finalGenerations.addAll(generations.current());
        sources.put(server, new Source(slots, generations));
    }

    /** Call it once, after all files. {@code keptKeys} gets each key that both the target and the files have, once. */
    void readTarget(TargetNodes primaries, TargetKeyScan.PageHandler keptKeys, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        progress.runScan(TargetKeyScan.of(primaries, SlotSets.all(), selection, (primary, database, page) -> {
            page.removeIf(name -> !removeFromSets(DatabaseKey.of(database, name)));
            keptKeys.onPage(primary, database, page);
        }));
        dependencies.assignRanks(this::rankIgnoringDependencies);
        needsAllKeys = patternSorts.size() == MAX_PATTERN_SORTS
                || patternSorts.stream().anyMatch(key -> rankOf(key) != SKIPPED);
        for (DatabaseKey key : dependencies.keys()) {
            if (rankOf(key) != SKIPPED) {
                setExpired(key, /* isExpired= */ false); // the replay will count it, so do not count it twice
            }
        }
    }

    /** Records that the target has this key. Returns whether the files have it too. */
    private boolean removeFromSets(DatabaseKey targetKey) {
        boolean inFiles = false;
        for (DatabaseKey key : generationKeysOf(targetKey)) {
            inFiles |= missing.contains(key.database(), key.name());
            missing.remove(key.database(), key.name());
            inFiles |= setExpired(key, /* isExpired= */ false);
        }
        return inFiles;
    }

    /** Returns the entries (generation and source name) under which the sets may hold this target key. */
    private List<DatabaseKey> generationKeysOf(DatabaseKey targetKey) {
        List<DatabaseKey> keys = new ArrayList<>(1);
        if (!selection.selects(targetKey.database(), targetKey.bytes())) {
            return keys;
        }
        for (DatabaseKey sourceKey : selection.toSourceKeys(targetKey)) {
            int slot = KeySlot.of(sourceKey.name());
            for (Source source : sources.values()) {
                if (source.slots == null || source.slots.get(slot)) {
                    keys.add(source.generations.identify(sourceKey));
                }
            }
        }
        return keys;
    }

    /** Adds the key to the expired keys, or removes it. Returns whether the set has changed. */
    private boolean setExpired(DatabaseKey key, boolean isExpired) {
        if (isExpired && expired.isKnownAbsent(key.database(), key.name())) {
            expired.add(key.database(), key.name());
        } else if (!isExpired && expired.size() > 0 && expired.contains(key.database(), key.name())) {
            expired.remove(key.database(), key.name());
        } else {
            return false;
        }
        expiredByGeneration.merge(key.database(), isExpired ? 1L : -1L, Long::sum);
        return true;
    }

    /** Whether all missing keys and dependencies have fitted into memory. */
    boolean isComplete() {
        return missing.isComplete() && dependencies.isComplete();
    }

    boolean selectsAnyKey() {
        return selectsAnyKey;
    }

    /** How many keys are not replayed only because they have expired. */
    long skippedAsExpired() {
        return needsAllKeys
                ? 0
                : finalGenerations.stream()
                        .mapToLong(generation -> expiredByGeneration.getOrDefault(generation, 0L))
                        .sum();
    }

    /** Whether the load surely adds this key to the target. */
    synchronized boolean isMissing(DatabaseKey targetKey) {
        return generationKeysOf(targetKey).stream()
                .anyMatch(key -> missing.contains(key.database(), key.name())
                        && probablyExpired.isKnownAbsent(key.database(), key.name()));
    }

    /** False if the target had this key, or the files surely end without it. */
    synchronized boolean mayBeMissing(DatabaseKey targetKey) {
        return generationKeysOf(targetKey).stream().anyMatch(key -> !missing.isKnownAbsent(key.database(), key.name()));
    }

    private synchronized int rankOf(DatabaseKey key) {
        return needsAllKeys ? 0 : dependencies.rankOf(key).orElseGet(() -> rankIgnoringDependencies(key));
    }

    private int rankIgnoringDependencies(DatabaseKey key) {
        if (!finalGenerations.contains(key.database()) || missing.isKnownAbsent(key.database(), key.name())) {
            return SKIPPED;
        }
        // Several servers may have a version of a key in a shared slot. All versions go into the first round, where
        // the version of the slot's owner wins.
        return !sharedSlots.isEmpty() && sharedSlots.get(KeySlot.of(key.name()))
                ? 0
                : ValueSize.hashOf(key.name()) & (RANK_COUNT - 1);
    }

    /** @param round counts from 0 */
    ReplayFilter filterForRound(VerifiedServerData server, int round, int rounds) {
        return new ReplayFilter(
                Objects.requireNonNull(sources.get(server)).generations.fromStart(),
                key -> (long) rankOf(key) * rounds / RANK_COUNT == round);
    }

    /** A key's state after a write. LIVE is known not to have expired; CHANGED was written by a command that shows no expiry time. */
    private enum State {
        LIVE,
        CHANGED,
        EXPIRED,
        DELETED
    }

    private final class KeyStateCollector implements KeyChangeVisitor {
        private final KeySelection serverSelection;
        private final DatabaseGenerations generations;
        private final CommandResolver resolver;

        KeyStateCollector(KeySelection serverSelection, DatabaseGenerations generations, CommandResolver resolver) {
            this.serverSelection = serverSelection;
            this.generations = generations;
            this.resolver = resolver;
        }

        @Override
        public void onWrite(DatabaseKey key) {
            update(key, State.CHANGED);
        }

        @Override
        public void onWrite(DatabaseKey key, long expireAtMillis) {
            update(key, expireAtMillis >= 0 && expireAtMillis < expiredBeforeMillis ? State.EXPIRED : State.LIVE);
        }

        @Override
        public void onDelete(DatabaseKey key) {
            update(key, State.DELETED);
        }

        private void update(DatabaseKey sourceKey, State state) {
            // Ignore keys that are not selected, and the temporary keys of an earlier load.
            if (!serverSelection.selectsSourceKey(sourceKey) || Staging.kindOf(sourceKey.bytes()) != null) {
                return;
            }
            selectsAnyKey = true;
            DatabaseKey key = generations.identify(sourceKey);
            if (state == State.LIVE || state == State.CHANGED) {
                missing.add(key.database(), key.name());
            } else {
                missing.remove(key.database(), key.name());
            }
            boolean hasExpiredSetChanged = setExpired(key, state == State.EXPIRED);
            if (state == State.CHANGED && hasExpiredSetChanged) { // it counted as expired before this write
                probablyExpired.add(key.database(), key.name());
            } else if (state != State.CHANGED && probablyExpired.size() > 0) {
                probablyExpired.remove(key.database(), key.name());
            }
        }

        @Override
        public void onUnknownCommand(int database, RespCommand args) throws RetryLaterException, InterruptedException {
            // A module command's effect is unknown, so assume that it writes each of its keys from all the others.
            List<DatabaseKey> keys = resolver.keysOf(args).stream()
                    .map(name -> DatabaseKey.of(database, name))
                    .toList();
            keys.forEach(this::onWrite);
            keys.stream().skip(1).forEach(key -> addDependency(key, keys.getFirst(), /* bothWays= */ true));
        }

        @Override
        public void onKnownCommand(ReplicatedCommand command, int database, RespCommand args) {
            generations.apply(command, database, args);
            boolean setsExpiry = switch (command) {
                case SET -> !args.argEquals(args.argCount() - 1, "KEEPTTL");
                case PEXPIREAT, PERSIST, RESTORE -> true;
                default -> false;
            };
            if (setsExpiry) {
                // The canonical form of a command has an absolute expiry time.
                RespCommand canonical = CanonicalForm.of(command, args, database, expiredBeforeMillis);
                onWrite(
                        DatabaseKey.of(database, args.bytes(1)),
                        CommandExpiry.expireAtMillis(command, canonical).orElse(-1));
                return;
            }
            KeyChangeVisitor.super.onKnownCommand(command, database, args);
            addDependencies(command, database, args);
        }

        /** Records which keys the output is derived from, unless the command treats its keys independently, as MSET does. */
        private void addDependencies(ReplicatedCommand command, int database, RespCommand args) {
            int[] keyIndexes = command.keyPositions().indexesIn(args);
            CrossSlotRule rule = command.crossSlotRule();
            if (command != ReplicatedCommand.MOVE && (keyIndexes.length <= 1 || rule == CrossSlotRule.INDEPENDENT)) {
                return;
            }
            DatabaseKey output = ReplayFilter.outputOf(command, database, args);
            // COMPUTED (ZUNIONSTORE) and DUPLICATED (COPY) only read their inputs. RENAME and the like change them too.
            boolean changesInputs = rule != CrossSlotRule.COMPUTED && rule != CrossSlotRule.DUPLICATED;
            for (int keyIndex : command == ReplicatedCommand.COPY ? new int[] {1} : keyIndexes) {
                addDependency(output, DatabaseKey.of(database, args.bytes(keyIndex)), /* bothWays= */ changesInputs);
            }
            if (command == ReplicatedCommand.SORT
                    && EffectDecision.readsUnnamedKeys(args)
                    && patternSorts.size() < MAX_PATTERN_SORTS) {
                patternSorts.add(generations.identify(output));
            }
        }

        private void addDependency(DatabaseKey output, DatabaseKey input, boolean bothWays) {
            if (!output.equals(input)) {
                dependencies.addDependency(generations.identify(output), generations.identify(input));
                if (bothWays) {
                    addDependency(input, output, /* bothWays= */ false);
                }
            }
        }
    }
}
