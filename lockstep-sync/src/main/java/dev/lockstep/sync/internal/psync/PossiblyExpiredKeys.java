package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.SelectionDecision;
import dev.lockstep.sync.internal.command.TargetShape;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import dev.lockstep.sync.internal.sink.MemoryBudget;
import dev.lockstep.sync.internal.sink.MemoryBudget.Use;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.SlotRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether the target still has the keys that the stream uses, while a copy that has been live is behind.
 * Confined to one thread.
 */
final class PossiblyExpiredKeys {
    /* While a copy is behind, expiry times are written with grace. But a key from before has its true time, and may expire in the
     * target although the source has renewed it. So the target is asked about each key when the stream first names it. An existing
     * key gets grace. A missing key may be new, so that this very command creates it. Or it has expired in the target. A command such
     * as RPUSH then starts a new key there, although it adds to the old one at the source. That does no harm unless the source renews
     * the key: otherwise the key expires at the source too, and the stream deletes it. So a missing key is in doubt only once the
     * source renews it, or computes another key from it. A key that a command replaces as a whole equals the source's.
     *
     * All this happens before the units are applied, so the keys in doubt are stored before any crash can lose them.
     *
     * Memory is bounded. A present key may be forgotten: the target is asked again, and at worst the key counts as missing. A missing
     * key may not, since the target has it once a command has created it. So with too many, all keys but the present ones count as
     * missing. */

    /** With more keys, a scan of all keys restores the true times. */
    private static final int MOST_GRACED = 100_000;

    private static final byte[] PEXPIREAT = ascii("PEXPIREAT");

    private final TargetNodes primaries;
    private final KeysInDoubt doubts;
    private final Selection selection;
    private final TargetShape shape;
    private final CopyContext context;
    private KeyHashes present;

    /** Null once there were too many. */
    private @Nullable KeyHashes missing;

    private final Set<Integer> flushed = new HashSet<>();
    private final BitSet flushedSlots = new BitSet();
    private boolean allFlushed;
    private @Nullable Set<DatabaseKey> withGrace;

    /** @param onlyTheseHaveGrace whether no key has grace when it begins */
    PossiblyExpiredKeys(TargetNodes primaries, KeysInDoubt doubts, CopyContext context, boolean onlyTheseHaveGrace) {
        this.primaries = primaries;
        this.doubts = doubts;
        this.selection = context.selection();
        this.shape = context.shape();
        this.context = context;
        this.present = context.newKeySet();
        this.missing = context.newKeySet();
        this.withGrace = onlyTheseHaveGrace ? new LinkedHashSet<>() : null;
    }

    /**
     * Checks the keys of some units, before any of them is applied.
     *
     * @param addsGrace whether existing keys get grace; false while the true times are being restored
     */
    void check(List<Unit> units, boolean addsGrace) throws RetryLaterException, InterruptedException {
        forgetIfFull();
        ask(units, addsGrace);
        for (Unit unit : units) {
            for (int i = 0; i < unit.count(); i++) {
                CommandWords words = selectedPart(unit, i);
                ReplicatedCommand command = words == null ? null : ReplicatedCommand.of(words);
                if (words != null && command != null && command.sentInstead() == null) {
                    follow(command, words, unit.database(i));
                }
            }
        }
    }

    private void forgetIfFull() {
        if (present.size() > KeyHashes.fitting(context.memory().share(Use.PRESENT_KEYS))) {
            present = context.newKeySet();
        }
        if (missing != null
                && missing.size() > KeyHashes.fitting(context.memory().share(Use.MISSING_KEYS))) {
            missing = null;
        }
    }

    /** Asks the target about the keys that are named for the first time, including those that these units create. */
    private void ask(List<Unit> units, boolean addsGrace) throws RetryLaterException, InterruptedException {
        Map<DatabaseKey, ServerConnection> asked = new LinkedHashMap<>();
        Set<DatabaseKey> replacedHere = new HashSet<>();
        for (Unit unit : units) {
            for (int i = 0; i < unit.count(); i++) {
                CommandWords words = selectedPart(unit, i);
                if (words == null) {
                    continue;
                }
                ReplicatedCommand command = ReplicatedCommand.of(words);
                int[] places = places(command, words);
                Set<Integer> replaced = command == null ? Set.of() : replaced(command, words, places);
                for (int place : places) {
                    DatabaseKey key = new DatabaseKey(unit.database(i), words.view(place));
                    if (!selection.copies(key)) {
                        continue;
                    }
                    if (replaced.contains(place)) {
                        replacedHere.add(key);
                    } else if (!isKnown(key) && !replacedHere.contains(key) && !asked.containsKey(key)) {
                        int slot = primaries.isSharded() ? words.slot(place) : 0;
                        asked.put(
                                DatabaseKey.of(key.database(), words.bytes(place)),
                                primaries.of(slot).connection());
                    }
                }
            }
        }
        if (asked.isEmpty()) {
            return;
        }
        List<ExpiryTimes.Asked> times =
                sendAll(asked, (key, node) -> node.expiries().ask(node, key.bytes()));
        Map<DatabaseKey, ServerConnection> needGrace = new LinkedHashMap<>();
        List<Long> timesWithGrace = new ArrayList<>();
        int at = 0;
        for (Map.Entry<DatabaseKey, ServerConnection> each : asked.entrySet()) {
            long time = times.get(at++).await();
            if (addsGrace && time >= 0 && !ExpiryGrace.isGraced(time)) {
                needGrace.put(each.getKey(), each.getValue());
                timesWithGrace.add(ExpiryGrace.graced(time));
            }
            note(each.getKey(), time != -2);
        }
        int[] next = {0};
        List<CompletableFuture<Reply>> set = sendAll(
                needGrace,
                (key, node) -> node.send(
                        CommandWords.of(PEXPIREAT, key.bytes(), ascii(Long.toString(timesWithGrace.get(next[0]++))))));
        at = 0;
        for (Map.Entry<DatabaseKey, ServerConnection> each : needGrace.entrySet()) {
            noteGrace(each.getKey());
            if (each.getValue().await(set.get(at++), CommandWords.of(PEXPIREAT)).number(-2) == 0) {
                note(each.getKey(), false); // it expired in between
            }
        }
    }

    private static <T> List<T> sendAll(
            Map<DatabaseKey, ServerConnection> keys, BiFunction<DatabaseKey, ServerConnection, T> send) {
        List<T> replies = new ArrayList<>();
        int database = 0;
        ServerConnection last = null;
        for (Map.Entry<DatabaseKey, ServerConnection> each : keys.entrySet()) {
            last = each.getValue();
            if (each.getKey().database() != database) {
                database = each.getKey().database();
                last.send(CommandWords.select(database));
            }
            replies.add(send.apply(each.getKey(), last));
        }
        if (database != 0 && last != null) {
            last.send(CommandWords.select(0)); // only a single node has several databases
        }
        return replies;
    }

    private void note(DatabaseKey key, boolean exists) {
        KeyHashes keys = exists ? present : missing;
        if (keys != null) {
            keys.add(key.database(), key.name().duplicate());
        }
    }

    private boolean isKnown(DatabaseKey key) {
        return missing == null
                || isFlushed(key.database(), key.name())
                || present.contains(key.database(), key.name().duplicate())
                || missing.contains(key.database(), key.name().duplicate());
    }

    private boolean isFlushed(int database, ByteBuffer name) {
        if (allFlushed || flushed.contains(database)) {
            return true;
        }
        DatabaseKey key = new DatabaseKey(database, name);
        return !flushedSlots.isEmpty() && selection.copies(key) && flushedSlots.get(selection.sourceSlot(key.bytes()));
    }

    private boolean isMissing(int database, ByteBuffer name) {
        return !isFlushed(database, name)
                && (missing == null || missing.contains(database, name.duplicate()))
                && !present.contains(database, name.duplicate());
    }

    /** Updates what is known about the keys. Commands must come in stream order. */
    private void follow(ReplicatedCommand command, CommandWords words, int database) {
        switch (command) {
            case FLUSHALL -> allFlushed = true;
            case FLUSHDB -> flushed.add(database);
            case SFLUSH -> {
                // A malformed one stops the copy later.
                if (EffectDecision.of(words, database, shape, 0) instanceof Effect.FlushSlots flush) {
                    flushedSlots.or(SlotRange.toSet(flush.slots()));
                }
            }
            case SWAPDB ->
                throw new DivergenceException(
                        "databases changed places at the source while the copy was behind, and what has"
                                + " expired in them cannot be told");
            default -> onKeys(command, words, database);
        }
    }

    private void onKeys(ReplicatedCommand command, CommandWords words, int database) {
        int[] keys = places(command, words);
        boolean renews = setsTime(command, words) || command == ReplicatedCommand.PERSIST;
        boolean moves = movesTime(command);
        boolean reads =
                moves || command.span() == CrossSlotRule.COMPUTED || command.span() == CrossSlotRule.TRANSFERRED;
        Set<Integer> replaced = replaced(command, words, keys);
        int other = EffectDecision.otherDatabase(command, words);
        for (int i = 0; i < keys.length; i++) {
            int place = keys[i];
            boolean isInput = reads && (i == 0 || command.span() == CrossSlotRule.COMPUTED);
            if (replaced.contains(place)) {
                present.add(database, words.view(place));
            } else if ((renews || isInput) && isMissing(database, words.view(place))) {
                doubts.add(DatabaseKey.of(database, words.bytes(place)));
                doubts.follow(database, words);
            }
            if (renews || moves) {
                noteGrace(DatabaseKey.of(database, words.bytes(place)));
                if (other >= 0) {
                    noteGrace(DatabaseKey.of(other, words.bytes(place)));
                }
            }
        }
    }

    /** Whether the command gives the expiry time of one key to another. */
    static boolean movesTime(ReplicatedCommand command) {
        return command.span() == CrossSlotRule.RELOCATED
                || command.span() == CrossSlotRule.DUPLICATED
                || command == ReplicatedCommand.MOVE;
    }

    /** The places of the keys that the command replaces as a whole. */
    static Set<Integer> replaced(ReplicatedCommand command, CommandWords words, int[] keys) {
        Set<Integer> places = new HashSet<>();
        switch (command) {
            case SET, MSETEX -> {
                if (!has(words, "KEEPTTL")) {
                    addAll(places, keys);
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
                    RESTORE_ASKING -> addAll(places, keys);
            case RENAME, RENAMENX, COPY -> {
                if (EffectDecision.otherDatabase(command, words) < 0) {
                    places.add(keys[1]);
                }
            }
            case PFMERGE -> {
                // it merges into its destination, and does not replace it
            }
            default -> {
                if (command.span() == CrossSlotRule.COMPUTED && keys.length > 1) {
                    int destination = command.keys().destination(keys);
                    places.add(destination);
                    for (int place : keys) {
                        if (place != destination && words.view(place).equals(words.view(destination))) {
                            places.remove(destination);
                        }
                    }
                }
            }
        }
        return places;
    }

    private static void addAll(Set<Integer> places, int[] keys) {
        for (int key : keys) {
            places.add(key);
        }
    }

    static boolean setsTime(ReplicatedCommand command, CommandWords words) {
        return switch (command) {
            case EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT, SETEX, PSETEX, GETEX, RESTORE, RESTORE_ASKING, MSETEX -> true;
            case SET -> words.count() > 3;
            default -> false;
        };
    }

    private static boolean has(CommandWords words, String option) {
        for (int i = 3; i < words.count(); i++) {
            if (words.is(i, option)) {
                return true;
            }
        }
        return false;
    }

    /** The places of a command's keys; none if it is malformed, which stops the copy later. */
    private static int[] places(@Nullable ReplicatedCommand command, CommandWords words) {
        return command == null || command.sentInstead() != null
                ? new int[0]
                : command.keys().ifAny(words);
    }

    /** The part of a command that concerns the selected keys; null if there is none. */
    private @Nullable CommandWords selectedPart(Unit unit, int command) {
        return SelectionDecision.of(unit.command(command), unit.database(command), selection)
                .words();
    }

    private void noteGrace(DatabaseKey key) {
        if (!selection.copies(key)) {
            return;
        }
        Set<DatabaseKey> listed = withGrace;
        long most = Math.min(MOST_GRACED, context.memory().share(Use.GRACED_KEYS) / MemoryBudget.LISTED_KEY_BYTES);
        if (listed != null && listed.add(key) && listed.size() > most) {
            withGrace = null;
        }
    }

    /** The keys that may have grace; null if any key may. */
    @Nullable
    Set<DatabaseKey> keysWithGrace() {
        return withGrace;
    }
}
