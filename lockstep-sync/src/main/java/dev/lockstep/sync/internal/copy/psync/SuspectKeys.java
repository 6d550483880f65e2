package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CanonicalForm;
import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks one source shard's suspect keys. Confined to one thread, except {@code reportMismatch}.
 *
 * <p>For example, the source renews a key's TTL, but the target has expired the key by its own clock when the PEXPIREAT arrives. The reply
 * 0 reveals this, and the key becomes suspect. Repairing only such keys avoids a new full copy.
 */
final class SuspectKeys {
    /* The replication stream continues for all keys, including suspect keys. A key that is computed from a suspect key, as by SUNIONSTORE,
     * becomes suspect too, so all other keys stay exact. KeyRepair later reads each suspect key at the source, and writes it when the
     * stream reaches the offset of that read.
     *
     * The keys are stored in the target before the resume offset passes them. After a reconnect, a part of the stream is read again. A unit
     * that the target has already applied is then called replayed. It is not sent again, but makes keys suspect as it did the first time. */

    /** With more keys a full copy is cheaper, and needs less memory. */
    static final int MAX_KEYS = 200_000;

    private static final Set<ReplicatedCommand> RENEWALS = Set.of(
            ReplicatedCommand.PEXPIREAT,
            ReplicatedCommand.PERSIST,
            ReplicatedCommand.HPEXPIREAT,
            ReplicatedCommand.HPERSIST,
            ReplicatedCommand.SPEXPIREAT,
            ReplicatedCommand.SPERSIST);
    private static final int MAX_LOGGED = 10;
    private static final Logger LOG = LoggerFactory.getLogger(SuspectKeys.class);

    /** The suspect keys, oldest first. The value is the stream offset that had been applied when the key became suspect. */
    private final Map<DatabaseKey, Long> offsetBySuspectKey = new LinkedHashMap<>();

    private long appliedOffset;
    private final List<DatabaseKey> unpersisted = new ArrayList<>();
    /**
     * The suspect fields of hashes that are only partly suspect. A field that the target lacks does not prove a difference, since some
     * servers replicate the names of fields that never existed.
     */
    private final Map<DatabaseKey, Set<ByteBuffer>> fields = new HashMap<>();

    private final Queue<Report> reports = new ConcurrentLinkedQueue<>();
    private final KeySelection selection;

    /** The suspect keys whose large values another sync, which writes to this source, has built under a temporary name. */
    private final Set<DatabaseKey> upstreamValues = new HashSet<>();
    /** Whether keys could expire in the target before the reconnect, so that a replayed TTL renewal may have come too late. */
    private boolean renewalsMayHaveFailed;

    private final AtomicInteger logged = new AtomicInteger();
    private final LongSupplier maxHeapBytes;

    /** @param fields the suspect fields; null for the whole key */
    private record Report(DatabaseKey key, @Nullable Set<ByteBuffer> fields) {}

    /** @param selection the keys that are copied; no other key is ever suspect */
    SuspectKeys(KeySelection selection, LongSupplier maxHeapBytes) {
        this.maxHeapBytes = maxHeapBytes;
        this.selection = selection;
    }

    /** Reports that a command had another effect than at the source. Any thread may call it. */
    void reportMismatch(TargetCommand command, TargetCommand.Mismatch mismatch) {
        List<DatabaseKey> commandKeys = keysOf(command.database(), command.args());
        Set<ByteBuffer> missingFields =
                mismatch.lacksField() && command.args().argEquals(0, "HPEXPIREAT") ? fieldsOf(command.args()) : null;
        commandKeys.forEach(key -> reports.add(new Report(key, missingFields)));
        if (logged.getAndIncrement() < MAX_LOGGED && !commandKeys.isEmpty()) {
            // Without the key's name, which may be a session's ID.
            LOG.info(
                    "Replicated command {} had an unexpected result ({}). Sync will copy the key from the source again",
                    command.args().name(),
                    mismatch.reason());
        }
    }

    /** The fields of an HPEXPIREAT, the only command whose reply says for each field whether it exists. */
    private static Set<ByteBuffer> fieldsOf(RespCommand args) {
        Set<ByteBuffer> names = new HashSet<>();
        for (int i = FieldExpiries.firstFieldIndex(args); i < args.argCount(); i++) {
            names.add(ByteBuffer.wrap(args.bytes(i)));
        }
        return names;
    }

    /** Adds the keys that were {@link #reportMismatch reported}. A hash stays partly suspect only while all its reports name fields. */
    void addReported() {
        for (Report next = reports.poll(); next != null; next = reports.poll()) {
            DatabaseKey key = next.key();
            Set<ByteBuffer> before = fields.get(key);
            boolean isWhole = next.fields() == null || (contains(key) && before == null);
            add(key); // makes the whole key suspect, if it is copied at all
            if (!isWhole && contains(key)) {
                Set<ByteBuffer> all = new HashSet<>(before == null ? Set.of() : before);
                all.addAll(next.fields());
                fields.put(key, all);
            }
        }
    }

    /** The suspect fields; null if the whole key is suspect. */
    @Nullable
    Set<ByteBuffer> fields(DatabaseKey key) {
        return fields.get(key);
    }

    /** As {@link #add}, for a key under its name in the source. */
    void addSourceKey(DatabaseKey key) {
        if (selection.selectsSourceKey(key)) {
            add(selection.toTargetKey(key));
        }
    }

    /**
     * Makes the whole key suspect.
     *
     * @throws DivergenceException if there are too many suspect keys, so that a new full copy is needed
     */
    void add(DatabaseKey key) {
        fields.remove(key);
        if (selection.selectsUserKey(key) && offsetBySuspectKey.putIfAbsent(key, appliedOffset) == null) {
            unpersisted.add(key);
            long maxKeys = maxKeys();
            if (offsetBySuspectKey.size() > maxKeys) {
                throw new DivergenceException("more than " + maxKeys
                        + " keys may differ from the source, too many to repair one by one"
                        + (maxKeys < MAX_KEYS ? ". A larger heap (-Xmx) raises this limit" : ""));
            }
        }
    }

    /** Adds the keys that a command writes. A hash that is partly suspect stays so. */
    void addWritten(int database, RespCommand args) {
        ReplicatedCommand command = Objects.requireNonNull(ReplicatedCommand.of(args));
        for (DatabaseKey key : keysAt(command.writtenKeyIndexes(args), command, database, args)) {
            if (!contains(key)) {
                add(key);
            }
        }
    }

    private long maxKeys() {
        return Math.min(MAX_KEYS, maxHeapBytes.getAsLong() / MemoryBudget.LISTED_KEY_BYTES);
    }

    /** How many optional keys may be added, so that there are at most {@code wanted} in total and half of the capacity stays free. */
    int spareCapacity(int wanted) {
        return (int) Math.min(wanted, maxKeys() / 2) - offsetBySuspectKey.size();
    }

    /** Handles a replayed command, whose reply may be unchecked. A renewal may have come too late, so its keys become suspect. */
    void onReplayed(int database, RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command != null && renewalsMayHaveFailed && RENEWALS.contains(command)) {
            addKeysOf(database, args);
        } else {
            propagate(database, args);
        }
    }

    /** Adds the keys with a relative expiry time, since it is unknown when the source sent the unit. */
    void addKeysWithRelativeExpiry(ReplicationUnit unit) {
        for (int i = 0; i < unit.commandCount(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command != null && CanonicalForm.hasRelativeExpiry(command, unit.command(i))) {
                addKeysOf(unit.database(i), unit.command(i));
            }
        }
    }

    /** Adds all keys of a command, whether it reads or writes them. */
    private void addKeysOf(int database, RespCommand args) {
        keysOf(database, args).forEach(this::add);
    }

    /**
     * Handles a replayed unit that spans several target slots, and was therefore applied in several steps. If the user has excluded keys
     * since, the unit now splits into different steps, and it is unknown which are done. So if any exclusion is configured, all keys of the
     * unit become suspect.
     */
    void onReplayedInSteps(ReplicationUnit unit) {
        if (!selection.filter().exclude().isEmpty()) {
            for (int i = 0; i < unit.commandCount(); i++) {
                addKeysOf(unit.database(i), unit.command(i));
            }
        }
    }

    /** If a command uses a suspect key, adds the keys that it writes, and returns true. */
    boolean propagate(int database, RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (offsetBySuspectKey.isEmpty() || command == null) {
            return false;
        }
        if (command == ReplicatedCommand.SWAPDB) {
            swap((int) args.number(1), (int) args.number(2));
            return false;
        }
        // SORT may read keys that it does not name.
        boolean usesSuspectKey = command == ReplicatedCommand.SORT;
        for (DatabaseKey key : keysOf(database, args)) {
            usesSuspectKey |= contains(key);
        }
        if (usesSuspectKey) {
            addWritten(database, args);
        }
        return usesSuspectKey;
    }

    /** After a SWAPDB, a key that is suspect in one of the two databases is suspect in both. */
    private void swap(int database, int otherDatabase) {
        for (DatabaseKey key : List.copyOf(offsetBySuspectKey.keySet())) {
            if (key.database() == database || key.database() == otherDatabase) {
                add(new DatabaseKey(key.database() == database ? otherDatabase : database, key.name()));
            }
        }
    }

    boolean contains(DatabaseKey key) {
        return offsetBySuspectKey.containsKey(key);
    }

    private static List<DatabaseKey> keysOf(int database, RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        return command == null ? List.of() : keysAt(command.keyPositions().indexesIn(args), command, database, args);
    }

    /** The keys of a MOVE or COPY count in both of its databases. */
    private static List<DatabaseKey> keysAt(
            int[] keyIndexes, ReplicatedCommand command, int database, RespCommand args) {
        List<DatabaseKey> commandKeys = new ArrayList<>(keyIndexes.length);
        int otherDatabase = EffectDecision.destinationDatabaseOf(command, args);
        for (int keyIndex : keyIndexes) {
            DatabaseKey key = DatabaseKey.of(database, args.bytes(keyIndex));
            if (!key.isMetadataKey()) {
                commandKeys.add(key);
                if (otherDatabase >= 0) {
                    commandKeys.add(new DatabaseKey(otherDatabase, key.name()));
                }
            }
        }
        return commandKeys;
    }

    int size() {
        return offsetBySuspectKey.size();
    }

    boolean isEmpty() {
        return offsetBySuspectKey.isEmpty();
    }

    /** Records that the target has the stream up to this offset, except for the suspect keys. */
    void setAppliedOffset(long offset) {
        appliedOffset = offset;
    }

    /** The offset up to which all keys are up to date: where the oldest suspect key became suspect, or else the applied offset. */
    long consistentOffset() {
        return offsetBySuspectKey.isEmpty()
                ? appliedOffset
                : Math.min(appliedOffset, offsetBySuspectKey.values().iterator().next());
    }

    List<DatabaseKey> oldest(int maxKeys) {
        return offsetBySuspectKey.keySet().stream().limit(maxKeys).toList();
    }

    /** The key equals the source's again. */
    void markRepaired(DatabaseKey key) {
        fields.remove(key);
        offsetBySuspectKey.remove(key);
        upstreamValues.remove(key);
    }

    /**
     * Merges this set with the one stored in the target, at the start of a session. Keys that the stored set lacks become unpersisted.
     *
     * @param keysCouldExpire whether keys could expire in the target before this session
     */
    void restore(List<DatabaseKey> stored, boolean keysCouldExpire) {
        renewalsMayHaveFailed = keysCouldExpire;
        Set<DatabaseKey> inTarget = Set.copyOf(stored);
        unpersisted.clear();
        offsetBySuspectKey.keySet().stream()
                .filter(key -> !inTarget.contains(key))
                .forEach(unpersisted::add);
        stored.forEach(key -> offsetBySuspectKey.putIfAbsent(key, appliedOffset));
        addReported();
    }

    /** Clears everything, for a new full copy. */
    void clear() {
        reports.clear();
        upstreamValues.clear();
        fields.clear();
        offsetBySuspectKey.clear();
        unpersisted.clear();
    }

    /** Returns the keys that are not stored in the target yet, each only once. */
    List<DatabaseKey> takeUnpersisted() {
        List<DatabaseKey> added = List.copyOf(unpersisted);
        unpersisted.clear();
        return added;
    }

    /**
     * Notes the suspect keys to which another sync renames one of its temporary keys, whose value only a repair can bring.
     *
     * @param sourceUnit the same unit before the mapping, which hides the names of temporary keys
     */
    void noteUpstreamValues(ReplicationUnit unit, ReplicationUnit sourceUnit) {
        for (int i = 0; !isEmpty() && i < unit.commandCount(); i++) {
            RespCommand original = sourceUnit.command(i);
            if (original.argEquals(0, "RENAME") && Staging.isCopyTempKey(original.bytes(1))) {
                DatabaseKey key =
                        DatabaseKey.of(unit.database(i), unit.command(i).bytes(2));
                if (contains(key)) {
                    upstreamValues.add(key);
                }
            }
        }
    }

    /** Whether a value that another sync has built still awaits its repair, for which it may be too large. */
    boolean hasUpstreamValue() {
        return !upstreamValues.isEmpty();
    }
}
