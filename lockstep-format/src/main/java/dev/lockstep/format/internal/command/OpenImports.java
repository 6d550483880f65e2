package dev.lockstep.format.internal.command;

import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.key.SlotImport;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which atomic slot imports of a shard have started but not ended at the current offset of its replication stream. Such an import
 * may still fail, so the data in its slots is provisional. Confined to one thread.
 */
public final class OpenImports {

    private final Map<String, SlotImport> byName = new LinkedHashMap<>();
    private final BitSet slots = new BitSet();
    private int database;
    private boolean databaseHasChanged;

    /** Takes the imports and the selected database at the offset from which the stream is read. */
    public OpenImports(List<SlotImport> imports, int database) {
        imports.forEach(this::add);
        this.database = database;
    }

    private void add(SlotImport started) {
        byName.put(started.name(), started);
        slots.or(started.slotSet());
    }

    /** Records the start or end of an import. Returns the open import that the event ends; null if there is none. */
    public @Nullable SlotImport apply(SlotMigrationEvent event) {
        if (event.kind() == SlotMigrationEvent.Kind.IMPORT_STARTED) {
            add(event.migration());
            return null;
        }
        if (!event.startsOrEndsImport()) {
            return null;
        }
        SlotImport ended = byName.remove(event.migration().name());
        if (ended != null) {
            slots.andNot(ended.slotSet());
        } else if (databaseHasChanged) {
            throw mixedDatabases(); // the import began before this stream, so it was open at that change
        }
        return ended;
    }

    /**
     * Call it with each unit, before that unit's events.
     *
     * @throws SlotsMovedException if the database changes during an import. Valkey 9.1 interleaves the import's commands with the
     *     shard's own, and omits the SELECT between them
     */
    public void checkDatabase(ReplicationUnit unit) {
        if (!isEmpty() && unit.databaseAfter() != database) {
            throw mixedDatabases();
        }
        databaseHasChanged |= unit.databaseAfter() != database;
        database = unit.databaseAfter();
    }

    private static SlotsMovedException mixedDatabases() {
        return new SlotsMovedException(
                "an atomic slot migration ran while several databases were in use, so Valkey may have replicated"
                        + " writes to the wrong database");
    }

    public boolean isEmpty() {
        return byName.isEmpty();
    }

    /** Whether the command has keys in a slot that is being imported. */
    public boolean contains(RespCommand args) {
        int slot = isEmpty() ? -1 : ReplicatedCommand.slotOf(args);
        return slot >= 0 && slots.get(slot);
    }

    public List<SlotImport> toList() {
        return List.copyOf(byName.values());
    }
}
