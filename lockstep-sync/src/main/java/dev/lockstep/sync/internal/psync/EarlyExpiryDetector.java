package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandEffect;
import dev.lockstep.sync.internal.command.CommandFilter;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.command.TargetCapabilities;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashSet;
import dev.lockstep.sync.internal.server.ExpiryQuery;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import dev.lockstep.sync.internal.sink.MemoryBudget;
import dev.lockstep.sync.internal.sink.MemoryBudget.Use;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.topology.SlotRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Detects keys that expired too early in the target because a copy that had caught up is lagging again. It marks them as suspect, so that
 * they are copied again. Confined to one thread.
 *
 * <p>For example, a key is due to expire at 12:00, and the source renews it at 11:59. If the PEXPIREAT reaches the target at 12:01, the key
 * is already gone there.
 */
final class EarlyExpiryDetector {
    /* A lagging copy adds a long grace period to the expiry times that it writes, but keys written earlier have none. So the first use of
     * each key looks it up in the target, before the command is applied:
     * - Present: the key gets grace.
     * - Missing: it is new, or has expired early. The latter is harmless if it expires at the source too. So it becomes suspect only when
     *   the source renews it, or computes another key from it.
     * - Overwritten as a whole: it is correct again, and counts as present. */

    /** The limit on {@code withGrace}. Beyond it the list is dropped, and removing the grace later takes a scan of the target. */
    private static final int MAX_KEYS_WITH_GRACE = 100_000;

    private static final byte[] PEXPIREAT = ascii("PEXPIREAT");

    private final TargetNodes primaries;
    private final SuspectKeys suspectKeys;
    private final KeySelection selection;
    private final TargetCapabilities targetCapabilities;
    private final CopyContext context;
    private KeyHashSet present;

    /** The keys that the target lacked when they were looked up; null once there were too many. */
    private @Nullable KeyHashSet missing;

    /** The databases that the stream has flushed. A flush makes both sides equal, so the flushed keys need no lookup. */
    private final Set<Integer> flushedDatabases = new HashSet<>();

    private final BitSet flushedSlots = new BitSet();
    private boolean allFlushed;
    private @Nullable Set<DatabaseKey> withGrace;

    /** @param startsWithoutGrace whether no key has grace when it begins */
    EarlyExpiryDetector(
            TargetNodes primaries, SuspectKeys suspectKeys, CopyContext context, boolean startsWithoutGrace) {
        this.primaries = primaries;
        this.suspectKeys = suspectKeys;
        this.selection = context.selection();
        this.targetCapabilities = context.targetCapabilities();
        this.context = context;
        this.present = context.newKeySet();
        this.missing = context.newKeySet();
        this.withGrace = startsWithoutGrace ? new LinkedHashSet<>() : null;
    }

    /**
     * Checks the keys of some units, before any of them is applied. So the suspect keys are stored before a crash can lose them.
     *
     * @param addsGrace whether existing keys get grace; false while the true times are being restored
     */
    void check(List<ReplicationUnit> units, boolean addsGrace) throws RetryLaterException, InterruptedException {
        forgetIfFull();
        lookUp(keysToLookUp(units), addsGrace);
        for (ReplicationUnit unit : units) {
            for (int i = 0; i < unit.commandCount(); i++) {
                RespCommand args = selectedPart(unit, i);
                ReplicatedCommand command = args == null ? null : ReplicatedCommand.of(args);
                // Skip unknown commands, and commands that a server never replicates under this name (replicatedAs()
                // is not null).
                if (args != null && command != null && command.replicatedAs() == null) {
                    track(command, args, unit.database(i));
                }
            }
        }
    }

    /**
     * Bounds the memory. A present key can be forgotten and looked up again. A missing key cannot, since a second lookup could find it
     * recreated. So once there are too many, lookups stop, and every key not known to be present counts as missing.
     */
    private void forgetIfFull() {
        if (present.size() > KeyHashSet.maxKeysForTable(context.memory().bytesPerShard(Use.PRESENT_KEYS))) {
            present = context.newKeySet();
        }
        if (missing != null
                && missing.size() > KeyHashSet.maxKeysForTable(context.memory().bytesPerShard(Use.MISSING_KEYS))) {
            missing = null;
        }
    }

    /** The keys that the stream uses for the first time, except those that it overwrites as a whole, each with its target node. */
    private Map<DatabaseKey, ServerConnection> keysToLookUp(List<ReplicationUnit> units) {
        Map<DatabaseKey, ServerConnection> nodeByKey = new LinkedHashMap<>();
        Set<DatabaseKey> replacedHere = new HashSet<>();
        for (ReplicationUnit unit : units) {
            for (int i = 0; i < unit.commandCount(); i++) {
                RespCommand args = selectedPart(unit, i);
                if (args == null) {
                    continue;
                }
                ReplicatedCommand command = ReplicatedCommand.of(args);
                int[] keyIndexes = keyIndexes(command, args);
                Set<Integer> replaced = command == null ? Set.of() : replacedKeyIndexes(command, args, keyIndexes);
                for (int keyIndex : keyIndexes) {
                    DatabaseKey key = new DatabaseKey(unit.database(i), args.view(keyIndex));
                    if (!selection.selectsUserKey(key)) {
                        continue;
                    }
                    if (replaced.contains(keyIndex)) {
                        replacedHere.add(key);
                    } else if (needsLookup(key) && !replacedHere.contains(key) && !nodeByKey.containsKey(key)) {
                        int slot = primaries.isSharded() ? args.slot(keyIndex) : 0;
                        nodeByKey.put(
                                DatabaseKey.of(key.database(), args.bytes(keyIndex)),
                                primaries.nodeOf(slot).connection());
                    }
                }
            }
        }
        return nodeByKey;
    }

    private void lookUp(Map<DatabaseKey, ServerConnection> nodeByKey, boolean addsGrace)
            throws RetryLaterException, InterruptedException {
        if (nodeByKey.isEmpty()) {
            return;
        }
        List<ExpiryQuery.PendingExpiry> pendingExpiries =
                sendAll(nodeByKey, (key, node) -> node.expiryQuery().send(node, key.bytes()));
        Map<DatabaseKey, ServerConnection> needGrace = new LinkedHashMap<>();
        List<Long> timesWithGrace = new ArrayList<>();
        int index = 0;
        for (Map.Entry<DatabaseKey, ServerConnection> each : nodeByKey.entrySet()) {
            long expireAtMillis = pendingExpiries.get(index++).awaitMillis();
            if (addsGrace && expireAtMillis >= 0 && !ExpiryGrace.hasGrace(expireAtMillis)) {
                needGrace.put(each.getKey(), each.getValue());
                timesWithGrace.add(ExpiryGrace.withGrace(expireAtMillis));
            }
            recordExistence(each.getKey(), expireAtMillis != ExpiryQuery.NO_SUCH_KEY);
        }
        addGrace(needGrace, timesWithGrace.iterator());
    }

    private void addGrace(Map<DatabaseKey, ServerConnection> needGrace, Iterator<Long> timesWithGrace)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> replies = sendAll(
                needGrace,
                (key, node) ->
                        node.send(RespCommand.of(PEXPIREAT, key.bytes(), ascii(Long.toString(timesWithGrace.next())))));
        int index = 0;
        for (Map.Entry<DatabaseKey, ServerConnection> each : needGrace.entrySet()) {
            recordGrace(each.getKey());
            Reply reply = each.getValue().await(replies.get(index++), RespCommand.of(PEXPIREAT));
            boolean expiredSinceLookup = reply.number(-1) == 0;
            if (expiredSinceLookup) {
                recordExistence(each.getKey(), /* exists= */ false);
            }
        }
    }

    private static <T> List<T> sendAll(
            Map<DatabaseKey, ServerConnection> keys, BiFunction<DatabaseKey, ServerConnection, T> send) {
        List<T> replies = new ArrayList<>();
        Map<ServerConnection, Integer> selected = new HashMap<>();
        keys.forEach((key, node) -> {
            if (key.database() != selected.getOrDefault(node, 0)) {
                selected.put(node, key.database());
                node.send(RespCommand.select(key.database()));
            }
            replies.add(send.apply(key, node));
        });
        selected.keySet().forEach(node -> node.send(RespCommand.select(0)));
        return replies;
    }

    private void recordExistence(DatabaseKey key, boolean exists) {
        KeyHashSet keys = exists ? present : missing;
        if (keys != null) {
            keys.add(key.database(), key.name().duplicate());
        }
    }

    private boolean needsLookup(DatabaseKey key) {
        return missing != null
                && !isFlushed(key.database(), key.name())
                && !present.contains(key.database(), key.name().duplicate())
                && !missing.contains(key.database(), key.name().duplicate());
    }

    private boolean isFlushed(int database, ByteBuffer name) {
        if (allFlushed || flushedDatabases.contains(database)) {
            return true;
        }
        DatabaseKey key = new DatabaseKey(database, name);
        return !flushedSlots.isEmpty()
                && selection.selectsUserKey(key)
                && flushedSlots.get(selection.sourceSlot(key.bytes()));
    }

    private boolean isMissing(int database, ByteBuffer name) {
        return !isFlushed(database, name)
                && (missing == null || missing.contains(database, name.duplicate()))
                && !present.contains(database, name.duplicate());
    }

    /** Updates what is known about the keys. Commands must come in stream order. */
    private void track(ReplicatedCommand command, RespCommand args, int database) {
        switch (command) {
            case FLUSHALL -> allFlushed = true;
            case FLUSHDB -> flushedDatabases.add(database);
            case SFLUSH -> {
                // A malformed one stops the copy later.
                if (EffectDecision.of(args, database, targetCapabilities, 0)
                        instanceof CommandEffect.FlushSlots flush) {
                    flushedSlots.or(SlotRange.toSet(flush.slots()));
                }
            }
            case SWAPDB ->
                throw new DivergenceException(
                        "databases changed places at the source while the copy was behind, and what has"
                                + " expired in them cannot be told");
            default -> trackKeys(command, args, database);
        }
    }

    /** Marks a missing key as suspect if the command renews it or uses it as an input. */
    private void trackKeys(ReplicatedCommand command, RespCommand args, int database) {
        int[] keys = keyIndexes(command, args);
        boolean renews = setsExpiry(command, args) || command == ReplicatedCommand.PERSIST;
        boolean passesExpiryOn = transfersExpiry(command);
        boolean readsAllKeys = command.crossSlotRule() == CrossSlotRule.COMPUTED; // such as ZUNIONSTORE
        boolean movesElements = command.crossSlotRule() == CrossSlotRule.TRANSFERRED; // such as LMOVE
        boolean readsFirstKey = passesExpiryOn || movesElements;
        Set<Integer> replaced = replacedKeyIndexes(command, args, keys);
        int destinationDatabase = EffectDecision.destinationDatabaseOf(command, args);
        for (int i = 0; i < keys.length; i++) {
            int keyIndex = keys[i];
            boolean isInput = readsAllKeys || (readsFirstKey && i == 0);
            if (replaced.contains(keyIndex)) {
                present.add(database, args.view(keyIndex));
            } else if ((renews || isInput) && isMissing(database, args.view(keyIndex))) {
                suspectKeys.add(DatabaseKey.of(database, args.bytes(keyIndex)));
                // The keys that this command writes become suspect too.
                suspectKeys.propagate(database, args);
            }
            if (renews || passesExpiryOn) {
                recordGrace(DatabaseKey.of(database, args.bytes(keyIndex)));
                if (destinationDatabase >= 0) {
                    recordGrace(DatabaseKey.of(destinationDatabase, args.bytes(keyIndex)));
                }
            }
        }
    }

    /** Whether the command gives the expiry time of one key to another, as RENAME, COPY and MOVE do. */
    static boolean transfersExpiry(ReplicatedCommand command) {
        return command.crossSlotRule() == CrossSlotRule.RELOCATED
                || command.crossSlotRule() == CrossSlotRule.DUPLICATED
                || command == ReplicatedCommand.MOVE;
    }

    /** The argument indexes of the keys that the command replaces as a whole. */
    static Set<Integer> replacedKeyIndexes(ReplicatedCommand command, RespCommand args, int[] keys) {
        Set<Integer> keyIndexes = new HashSet<>();
        switch (command) {
            case SET, MSETEX -> {
                if (!hasOption(args, "KEEPTTL")) {
                    addAll(keyIndexes, keys);
                }
            }
            case SETEX,
                    PSETEX,
                    SETNX,
                    GETSET,
                    MSET,
                    MSETNX,
                    DEL,
                    UNLINK,
                    GETDEL,
                    DELEX,
                    DELIFEQ,
                    RESTORE,
                    RESTORE_ASKING -> addAll(keyIndexes, keys);
            case RENAME, RENAMENX, COPY -> {
                if (EffectDecision.destinationDatabaseOf(command, args) < 0) {
                    keyIndexes.add(keys[1]);
                }
            }
            case PFMERGE -> {
                // it merges into its destination, and does not replace it
            }
            default -> {
                if (command.crossSlotRule() == CrossSlotRule.COMPUTED && keys.length > 1) {
                    int destination = command.keyPositions().destinationIndex(keys);
                    keyIndexes.add(destination);
                    for (int keyIndex : keys) {
                        if (keyIndex != destination && args.view(keyIndex).equals(args.view(destination))) {
                            keyIndexes.remove(destination);
                        }
                    }
                }
            }
        }
        return keyIndexes;
    }

    private static void addAll(Set<Integer> keyIndexes, int[] keys) {
        for (int key : keys) {
            keyIndexes.add(key);
        }
    }

    static boolean setsExpiry(ReplicatedCommand command, RespCommand args) {
        return switch (command) {
            case EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT, SETEX, PSETEX, GETEX, RESTORE, RESTORE_ASKING, MSETEX -> true;
            case SET -> args.argCount() > 3;
            default -> false;
        };
    }

    private static boolean hasOption(RespCommand args, String option) {
        for (int i = 3; i < args.argCount(); i++) {
            if (args.argEquals(i, option)) {
                return true;
            }
        }
        return false;
    }

    /** The argument indexes of a command's keys; none if it is malformed, which stops the copy later. */
    private static int[] keyIndexes(@Nullable ReplicatedCommand command, RespCommand args) {
        return command == null || command.replicatedAs() != null
                ? new int[0]
                : command.keyPositions().indexesOrEmpty(args);
    }

    /** The part of a command that concerns the selected keys; null if there is none. */
    private @Nullable RespCommand selectedPart(ReplicationUnit unit, int commandIndex) {
        return CommandFilter.filter(unit.command(commandIndex), unit.database(commandIndex), selection)
                .args();
    }

    private void recordGrace(DatabaseKey key) {
        if (!selection.selectsUserKey(key)) {
            return;
        }
        Set<DatabaseKey> listed = withGrace;
        long maxKeys = Math.min(
                MAX_KEYS_WITH_GRACE, context.memory().bytesPerShard(Use.GRACED_KEYS) / MemoryBudget.LISTED_KEY_BYTES);
        if (listed != null && listed.add(key) && listed.size() > maxKeys) {
            withGrace = null;
        }
    }

    /** The keys that may have grace; null if any key may. */
    @Nullable
    Set<DatabaseKey> keysWithGrace() {
        return withGrace;
    }
}
