package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.command.UnitMapping;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.source.KeyConflicts;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Translates between the source's keys and the target's, and asks the source where a mapping is ambiguous. Confined to one thread. */
final class MappedKeys {
    /* If several databases become one, a write must not overwrite another database's key. The source can only say what it has now.
     * That is enough: if the other database's key is gone by now, the stream still has its deletion. The check of that deletion then
     * finds the first key, unless that is gone too. */

    private final SourceReader source;
    private final Selection selection;

    MappedKeys(SourceReader source, Selection selection) {
        this.source = source;
        this.selection = selection;
    }

    /** The target's names for keys of a selected database. */
    List<byte[]> names(List<byte[]> atSource) {
        return atSource.stream().map(selection::nameAtTarget).toList();
    }

    /**
     * The units with the target's databases and names.
     *
     * @throws OperatorNeededException if two keys would become one
     * @throws DivergenceException if only a full copy can follow the source
     */
    List<Unit> atTarget(List<Unit> units) throws RetryLaterException, InterruptedException {
        if (selection.map().isNone()) {
            return units;
        }
        if (selection.merges()) {
            check(units);
        }
        return units.stream().map(unit -> UnitMapping.of(unit, selection)).toList();
    }

    private void check(List<Unit> units) throws RetryLaterException, InterruptedException {
        Map<Integer, Set<ByteBuffer>> written = new HashMap<>();
        for (Unit unit : units) {
            for (int i = 0; i < unit.count(); i++) {
                CommandWords words = unit.command(i);
                ReplicatedCommand command = ReplicatedCommand.of(words);
                if (command == null) {
                    continue;
                }
                int other = EffectDecision.otherDatabase(command, words);
                int[] places = command.keys().ifAny(words);
                for (int place : places) {
                    int database = other >= 0 && place == places[places.length - 1] ? other : unit.database(i);
                    if (!selection.mergedWith(database).isEmpty()
                            && selection.takesAtSource(new DatabaseKey(database, words.view(place)))) {
                        written.computeIfAbsent(database, any -> new HashSet<>())
                                .add(ByteBuffer.wrap(words.bytes(place)));
                    }
                }
            }
        }
        for (Map.Entry<Integer, Set<ByteBuffer>> keys : written.entrySet()) {
            check(keys.getKey(), keys.getValue().stream().map(ByteBuffer::array).toList());
        }
    }

    private void check(int database, List<byte[]> keys) throws RetryLaterException, InterruptedException {
        for (int other : selection.mergedWith(database)) {
            List<byte[]> elsewhere = source.existing(other, keys);
            List<byte[]> inBothDatabases = source.existing(database, elsewhere);
            if (!inBothDatabases.isEmpty()) {
                throw new OperatorNeededException("The copy stops, because "
                        + KeyConflicts.inBoth(inBothDatabases.get(0), database, other) + ". " + KeyMap.ADVICE);
            }
            if (!elsewhere.isEmpty()) {
                throw new DivergenceException("the " + DatabaseKey.of(database, elsewhere.get(0)) + " is in database "
                        + other + " now, and both become one");
            }
        }
    }

    /** As {@link SourceReader#read}, but it takes and returns the target's databases and names. */
    List<SourceReader.Value> read(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        if (selection.map().isNone()) {
            return source.read(keys);
        }
        List<SourceReader.Value> read = source.read(atSource(keys));
        List<SourceReader.Value> missing =
                read.stream().filter(value -> value.payload() == null).toList();
        List<DatabaseKey> now = atSource(
                missing.stream().map(value -> selection.atTarget(value.key())).toList());
        for (int i = 0; i < missing.size(); i++) {
            if (!now.get(i).equals(missing.get(i).key())) {
                throw new RetryLaterException(
                        "the " + selection.atTarget(now.get(i)) + " has appeared in another database");
            }
        }
        return read.stream()
                .map(value -> new SourceReader.Value(
                        selection.atTarget(value.key()),
                        value.payload(),
                        value.expireAt(),
                        value.history(),
                        value.offset()))
                .toList();
    }

    /** The source's keys for keys of the target. If several databases may have one, the source is asked which one does. */
    List<DatabaseKey> atSource(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        List<List<DatabaseKey>> candidates =
                keys.stream().map(selection::atSource).toList();
        Map<Integer, List<byte[]>> asked = new HashMap<>();
        candidates.stream()
                .filter(ofOne -> ofOne.size() > 1)
                .flatMap(List::stream)
                .forEach(key -> asked.computeIfAbsent(key.database(), none -> new ArrayList<>())
                        .add(key.bytes()));
        Set<DatabaseKey> existing = new HashSet<>();
        for (Map.Entry<Integer, List<byte[]>> each : asked.entrySet()) {
            source.existing(each.getKey(), each.getValue())
                    .forEach(name -> existing.add(DatabaseKey.of(each.getKey(), name)));
        }
        return candidates.stream()
                .map(ofOne ->
                        ofOne.stream().filter(existing::contains).findFirst().orElse(ofOne.get(0)))
                .toList();
    }
}
