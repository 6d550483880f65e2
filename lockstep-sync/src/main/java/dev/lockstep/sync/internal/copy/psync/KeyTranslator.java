package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.UnitMapping;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.sync.internal.transfer.source.KeyConflicts;
import dev.lockstep.topology.Message;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Applies the user's mapping of databases and key prefixes to replicated commands and keys, in both directions. It queries the source where
 * merged databases make the mapping ambiguous. Confined to one thread.
 */
final class KeyTranslator {
    /* If source databases A and B are merged into one, a write to a key in A must not overwrite the key of the same name from B. So the
     * source is asked whether B has that key. It reports only its current state. If B's key has been deleted since, that DEL
     * comes later in the stream, and is checked against A in the same way. */

    private final SourceReader source;
    private final KeySelection selection;

    KeyTranslator(SourceReader source, KeySelection selection) {
        this.source = source;
        this.selection = selection;
    }

    /** The target's names for keys of a selected database. */
    List<byte[]> targetNames(List<byte[]> sourceNames) {
        return sourceNames.stream().map(selection::nameAtTarget).toList();
    }

    /**
     * Rewrites units to the target's databases and key names.
     *
     * @throws OperatorNeededException if two keys would become one
     * @throws DivergenceException if a new full copy is needed
     */
    List<ReplicationUnit> toTarget(List<ReplicationUnit> units) throws RetryLaterException, InterruptedException {
        if (selection.mapping().isIdentity()) {
            return units;
        }
        if (selection.mergesDatabases()) {
            requireNoCollision(units);
        }
        return units.stream().map(unit -> UnitMapping.map(unit, selection)).toList();
    }

    private void requireNoCollision(List<ReplicationUnit> units) throws RetryLaterException, InterruptedException {
        Map<Integer, Set<ByteBuffer>> written = new HashMap<>();
        for (ReplicationUnit unit : units) {
            for (int i = 0; i < unit.commandCount(); i++) {
                RespCommand args = unit.command(i);
                ReplicatedCommand command = ReplicatedCommand.of(args);
                if (command == null) {
                    continue;
                }
                int destinationDatabase = EffectDecision.destinationDatabaseOf(command, args);
                int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
                for (int keyIndex : keyIndexes) {
                    boolean isDestinationOfMoveOrCopy =
                            destinationDatabase >= 0 && keyIndex == keyIndexes[keyIndexes.length - 1];
                    int database = isDestinationOfMoveOrCopy ? destinationDatabase : unit.database(i);
                    if (!selection.mergedWith(database).isEmpty()
                            && selection.selectsSourceKey(new DatabaseKey(database, args.view(keyIndex)))) {
                        written.computeIfAbsent(database, any -> new HashSet<>())
                                .add(ByteBuffer.wrap(args.bytes(keyIndex)));
                    }
                }
            }
        }
        for (Map.Entry<Integer, Set<ByteBuffer>> keys : written.entrySet()) {
            requireAbsentFromMergedDatabases(
                    keys.getKey(),
                    keys.getValue().stream().map(ByteBuffer::array).toList());
        }
    }

    /**
     * Checks keys written in one database against the databases merged with it. A key in both is a conflict that the user must resolve. A
     * key that is now only in the other database could be overwritten by this write, so a new full copy is needed.
     */
    private void requireAbsentFromMergedDatabases(int database, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        for (int otherDatabase : selection.mergedWith(database)) {
            List<byte[]> inOtherDatabase = source.existingKeys(otherDatabase, keys);
            List<byte[]> inBothDatabases = source.existingKeys(database, inOtherDatabase);
            if (!inBothDatabases.isEmpty()) {
                throw new OperatorNeededException("Sync stopped because "
                        + KeyConflicts.describeCollision(inBothDatabases.getFirst(), database, otherDatabase) + ". "
                        + KeyMapping.CONFLICT_ADVICE);
            }
            if (!inOtherDatabase.isEmpty()) {
                throw new DivergenceException("a write to the " + DatabaseKey.of(database, inOtherDatabase.getFirst())
                        + " could overwrite the key of the same name from database " + otherDatabase
                        + ", because both databases are mapped to the same target database");
            }
        }
    }

    /** Reads the current values of keys from the source. The keys are given and returned with the target's databases and names. */
    List<SourceReader.Value> read(List<DatabaseKey> keys)
            throws SourceReader.ValueTooLargeException, RetryLaterException, InterruptedException {
        if (selection.mapping().isIdentity()) {
            return source.read(keys);
        }
        List<SourceReader.Value> values = source.read(toSource(keys));
        requireMissingKeysNotMoved(values);
        return values.stream()
                .map(value -> new SourceReader.Value(
                        selection.toTargetKey(value.key()),
                        value.payload(),
                        value.expireAtMillis(),
                        value.replicationId(),
                        value.offset()))
                .toList();
    }

    /** A key that was not found may have moved to another of the merged databases since it was located. */
    private void requireMissingKeysNotMoved(List<SourceReader.Value> values)
            throws RetryLaterException, InterruptedException {
        List<SourceReader.Value> missing =
                values.stream().filter(value -> value.payload() == null).toList();
        List<DatabaseKey> currentKeys = toSource(missing.stream()
                .map(value -> selection.toTargetKey(value.key()))
                .toList());
        for (int i = 0; i < missing.size(); i++) {
            if (!currentKeys.get(i).equals(missing.get(i).key())) {
                throw new RetryLaterException(
                        Message.of("sync.source.key-in-other-database", selection.toTargetKey(currentKeys.get(i))));
            }
        }
    }

    /** The source's keys for keys of the target. If several databases may have one, the source is asked which one does. */
    List<DatabaseKey> toSource(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        List<List<DatabaseKey>> candidates =
                keys.stream().map(selection::toSourceKeys).toList();
        Map<Integer, List<byte[]>> ambiguousByDatabase = new HashMap<>();
        candidates.stream()
                .filter(keyCandidates -> keyCandidates.size() > 1)
                .flatMap(List::stream)
                .forEach(key -> ambiguousByDatabase
                        .computeIfAbsent(key.database(), none -> new ArrayList<>())
                        .add(key.bytes()));
        Set<DatabaseKey> existing = new HashSet<>();
        for (Map.Entry<Integer, List<byte[]>> each : ambiguousByDatabase.entrySet()) {
            source.existingKeys(each.getKey(), each.getValue())
                    .forEach(name -> existing.add(DatabaseKey.of(each.getKey(), name)));
        }
        return candidates.stream()
                .map(keyCandidates -> keyCandidates.stream()
                        .filter(existing::contains)
                        .findFirst()
                        .orElse(keyCandidates.getFirst()))
                .toList();
    }
}
