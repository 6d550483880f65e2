package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.PlainForm;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.MemoryBudget;
import dev.lockstep.sync.internal.failure.DivergenceException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The keys of one source shard that may differ in the target, until they are copied again. Confined to one thread,
 * except {@link #report}.
 */
final class KeysInDoubt {
    /* The target is a primary that expires keys by its own clock, so it may have expired a key that the source renewed. Later
     * commands then have other effects than at the source, which their replies show sooner or later. From then on the key is in
     * doubt. The stream continues for all keys, including this one. A key that is computed from a key in doubt is in doubt too, so
     * all other keys stay exact. In the end KeyRepair reads each such key at the source, with the offset of that value, and writes
     * it when the stream reaches that offset.
     *
     * The keys are stored in the target before the offset from which the stream would be read again. A unit that is read again, and
     * that its slot holds already, spreads doubt as it did the first time. */

    /** With more keys a full copy is cheaper, and needs less memory. */
    static final int MOST = 200_000;

    private static final Set<ReplicatedCommand> RENEWALS = Set.of(
            ReplicatedCommand.PEXPIREAT,
            ReplicatedCommand.PERSIST,
            ReplicatedCommand.HPEXPIREAT,
            ReplicatedCommand.HPERSIST,
            ReplicatedCommand.SPEXPIREAT,
            ReplicatedCommand.SPERSIST);
    private static final int MOST_LOGGED = 10;
    private static final Logger LOG = LoggerFactory.getLogger(KeysInDoubt.class);

    /** In order of insertion, each with the frontier at that time. */
    private final Map<DatabaseKey, Long> keys = new LinkedHashMap<>();

    private long frontier;
    private final List<DatabaseKey> unwritten = new ArrayList<>();
    /** For hashes of which only some fields are in doubt. Some servers replicate the names of fields that never existed. */
    private final Map<DatabaseKey, Set<ByteBuffer>> fields = new HashMap<>();

    private final Queue<Report> reports = new ConcurrentLinkedQueue<>();
    private final Selection selection;
    private boolean renewalsMayHaveFailed;
    private final AtomicInteger logged = new AtomicInteger();
    private final LongSupplier room;

    /** @param fields the fields in doubt; null for the whole key */
    private record Report(DatabaseKey key, @Nullable Set<ByteBuffer> fields) {}

    /**
     * @param selection the keys that are copied; no other key is ever in doubt
     * @param room how many bytes of the heap the keys may take
     */
    KeysInDoubt(Selection selection, LongSupplier room) {
        this.room = room;
        this.selection = selection;
    }

    /** Reports that a command had another effect than at the source. Any thread may call it. */
    void report(TargetCommand command, TargetCommand.Mismatch mismatch) {
        List<DatabaseKey> commandKeys = keysOf(command.database(), command.words());
        Set<ByteBuffer> missingFields =
                mismatch.lacksField() && command.words().is(0, "HPEXPIREAT") ? fieldsOf(command.words()) : null;
        commandKeys.forEach(key -> reports.add(new Report(key, missingFields)));
        if (logged.getAndIncrement() < MOST_LOGGED && !commandKeys.isEmpty()) {
            LOG.info("{}: {}; the {} is copied again", command.words().name(), mismatch.why(), commandKeys.get(0));
        }
    }

    /** The fields of an HPEXPIREAT, the only command whose reply says for each field whether it exists. */
    private static Set<ByteBuffer> fieldsOf(CommandWords words) {
        int index = 3;
        while (!words.is(index, "FIELDS")) {
            index++;
        }
        Set<ByteBuffer> names = new HashSet<>();
        for (int i = index + 2; i < words.count(); i++) {
            names.add(ByteBuffer.wrap(words.bytes(i)));
        }
        return names;
    }

    /** Adds the keys that were {@link #report reported}. */
    void addReported() {
        for (Report next = reports.poll(); next != null; next = reports.poll()) {
            DatabaseKey key = next.key();
            Set<ByteBuffer> before = fields.get(key);
            boolean isWhole = next.fields() == null || (keys.containsKey(key) && before == null);
            add(key);
            if (!isWhole && keys.containsKey(key)) {
                Set<ByteBuffer> all = new HashSet<>(before == null ? Set.of() : before);
                all.addAll(next.fields());
                fields.put(key, all);
            }
        }
    }

    /** The fields in doubt; null if the whole key is. */
    @Nullable
    Set<ByteBuffer> fields(DatabaseKey key) {
        return fields.get(key);
    }

    /** @throws DivergenceException if there are too many */
    void add(DatabaseKey key) {
        fields.remove(key);
        if (selection.copies(key) && keys.putIfAbsent(key, frontier) == null) {
            unwritten.add(key);
            long most = most();
            if (keys.size() > most) {
                throw new DivergenceException("more than " + most + " keys would have to be copied one by one"
                        + (most < MOST ? ". A larger heap (-Xmx) has room for more" : ""));
            }
        }
    }

    private long most() {
        return Math.min(MOST, room.getAsLong() / MemoryBudget.LISTED_KEY_BYTES);
    }

    /** How many keys may be added by choice, so that there are at most so many, and half of the room is left. */
    int roomUpTo(int wanted) {
        return (int) Math.min(wanted, most() / 2) - keys.size();
    }

    /**
     * Handles a command that its slot held before this session, so its reply may never have been checked. A renewal may have missed
     * its key.
     */
    void replayed(int database, CommandWords words) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command != null && renewalsMayHaveFailed && RENEWALS.contains(command)) {
            suspect(database, words);
        } else {
            follow(database, words);
        }
    }

    /** Puts keys with a relative expiry time in doubt, since it is unknown when the source sent the unit. */
    void suspectTimes(Unit unit) {
        for (int i = 0; i < unit.count(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command != null && PlainForm.hasRelativeExpiry(command, unit.command(i))) {
                suspect(unit.database(i), unit.command(i));
            }
        }
    }

    /** Puts all keys of a command in doubt, whether it reads or writes them. */
    void suspect(int database, CommandWords words) {
        keysOf(database, words).forEach(this::add);
    }

    /**
     * Handles a unit that an earlier session has applied in steps. If the user has excluded keys since, the unit has other steps now,
     * and the checkpoints no longer say which of them are done.
     */
    void replayedInSteps(Unit unit) {
        if (!selection.keys().exclude().isEmpty()) {
            for (int i = 0; i < unit.count(); i++) {
                suspect(unit.database(i), unit.command(i));
            }
        }
    }

    /** If a command uses a key in doubt, puts the keys that it writes in doubt too, and returns true. */
    boolean follow(int database, CommandWords words) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (keys.isEmpty() || command == null) {
            return false;
        }
        if (command == ReplicatedCommand.SWAPDB) {
            swap((int) words.number(1), (int) words.number(2));
            return false;
        }
        // SORT may read keys that it does not name.
        boolean doubtful = command == ReplicatedCommand.SORT;
        int other = EffectDecision.otherDatabase(command, words);
        for (int place : command.keys().of(words)) {
            doubtful |= contains(database, words, place) || (other >= 0 && contains(other, words, place));
        }
        if (doubtful) {
            for (int place : command.written(words)) {
                addWritten(database, words, place);
                if (other >= 0) {
                    addWritten(other, words, place);
                }
            }
        }
        return doubtful;
    }

    private void addWritten(int database, CommandWords words, int place) {
        if (!contains(database, words, place)) {
            add(DatabaseKey.of(database, words.bytes(place)));
        }
    }

    /** After a SWAPDB, a key in doubt in one of the two databases is in doubt in both. */
    private void swap(int one, int other) {
        for (DatabaseKey key : List.copyOf(keys.keySet())) {
            if (key.database() == one || key.database() == other) {
                add(new DatabaseKey(key.database() == one ? other : one, key.name()));
            }
        }
    }

    private boolean contains(int database, CommandWords words, int place) {
        return keys.containsKey(new DatabaseKey(database, words.view(place)));
    }

    boolean contains(DatabaseKey key) {
        return keys.containsKey(key);
    }

    private static List<DatabaseKey> keysOf(int database, CommandWords words) {
        List<DatabaseKey> commandKeys = new ArrayList<>();
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command != null) {
            int other = EffectDecision.otherDatabase(command, words);
            for (int place : command.keys().of(words)) {
                DatabaseKey key = DatabaseKey.of(database, words.bytes(place));
                if (!key.isOwn()) {
                    commandKeys.add(key);
                    if (other >= 0) {
                        commandKeys.add(DatabaseKey.of(other, words.bytes(place)));
                    }
                }
            }
        }
        return commandKeys;
    }

    boolean isEmpty() {
        return keys.isEmpty();
    }

    /** The target holds the stream up to this offset, except for the keys that are in doubt. */
    void appliedUpTo(long offset) {
        frontier = offset;
    }

    /** The offset up to which the target holds everything, including the keys in doubt. */
    long heldUpTo() {
        return keys.isEmpty()
                ? frontier
                : Math.min(frontier, keys.values().iterator().next());
    }

    /** The oldest keys in doubt. */
    List<DatabaseKey> first(int most) {
        return keys.keySet().stream().limit(most).toList();
    }

    /** The key equals the source's again. */
    void repaired(DatabaseKey key) {
        fields.remove(key);
        keys.remove(key);
    }

    /**
     * Adds the keys in doubt that the target has stored, and marks those that it lacks as still to be stored.
     *
     * @param timesWereTrue whether keys could expire in the target before this session
     */
    void begin(List<DatabaseKey> stored, boolean timesWereTrue) {
        renewalsMayHaveFailed = timesWereTrue;
        Set<DatabaseKey> inTarget = Set.copyOf(stored);
        unwritten.clear();
        keys.keySet().stream().filter(key -> !inTarget.contains(key)).forEach(unwritten::add);
        stored.forEach(key -> keys.putIfAbsent(key, frontier));
        addReported();
    }

    /** Clears everything, for a new full copy. */
    void forgetAll() {
        reports.clear();
        fields.clear();
        keys.clear();
        unwritten.clear();
    }

    /** Returns the keys that are not stored in the target yet, each only once. */
    List<DatabaseKey> unwritten() {
        List<DatabaseKey> added = List.copyOf(unwritten);
        unwritten.clear();
        return added;
    }
}
