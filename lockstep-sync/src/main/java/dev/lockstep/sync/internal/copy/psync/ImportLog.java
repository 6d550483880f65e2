package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.SlotMigrationEvent;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.apply.SnapshotInspector;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SnapshotFile;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.FileText;
import java.io.IOException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Records which keys the atomic slot imports in one shard's stream have brought. The exporting shard's copy needs that to tell the
 * deletions of moved keys from real ones. The importing shard's copy may be behind, or waiting for the exporter's. So any copy may advance
 * this log, by reading ahead in the importing shard's spool. Thread-safe.
 */
final class ImportLog {

    private record Completed(ImportedKeys keys, long endOffset) {}

    private final Map<String, ImportedKeys> running = new HashMap<>(); // by the name of the migration
    private final Map<String, Completed> completed = new LinkedHashMap<>();
    private final BitSet restoredSlots = new BitSet();
    private @Nullable Generation generation;
    private boolean awaitsSnapshot;
    private long offset = -1; // the end of the last unit read
    private int database;

    /** Records that the shard is new, and that a snapshot will replace the keys of all slots that it owns by now. */
    synchronized void expectSnapshot() {
        reset(null);
        awaitsSnapshot = true;
    }

    synchronized boolean awaitsSnapshot() {
        return awaitsSnapshot;
    }

    /** Starts at the record's offset, unless this log has followed the same stream beyond that. Only the shard's own copy calls it. */
    void open(Generation next, ShardRecord record, int startDatabase) throws IOException, InterruptedException {
        synchronized (this) {
            if (generation == next && offset >= record.offset()) {
                return;
            }
        }
        Map<String, ImportedKeys> imports = new HashMap<>();
        record.imports().forEach(each -> imports.put(each.name(), new ImportedKeys(each.slotSet())));
        // The keys that running imports have brought before that offset are known only while the snapshot exists.
        SnapshotFile snapshot = record.phase() == ShardRecord.Phase.COPY ? next.snapshot() : null;
        if (snapshot == null) {
            imports.values().forEach(ImportedKeys::markIncomplete);
        } else if (!imports.isEmpty()) {
            new SnapshotInspector(snapshot)
                    .forEachWithExpiry((key, expiry) -> imports.values().forEach(keys -> keys.add(key)));
        }
        synchronized (this) {
            reset(next);
            running.putAll(imports);
            offset = record.offset();
            database = startDatabase;
        }
    }

    private void reset(@Nullable Generation next) {
        generation = next;
        awaitsSnapshot = false;
        offset = -1;
        running.clear();
        completed.clear();
        restoredSlots.clear();
    }

    /** Ignores a unit that it has seen. */
    synchronized void append(Generation origin, ReplicationUnit unit) {
        if (origin != generation || unit.endOffset() <= offset) {
            return;
        }
        offset = unit.endOffset();
        database = unit.databaseAfter();
        for (int i = 0; i < unit.commandCount(); i++) {
            SlotMigrationEvent event = SlotMigrationEvent.of(unit.command(i));
            if (event == null) {
                if (unit.command(i).argEquals(0, "RESTORE-ASKING")) {
                    restoredSlots.set(unit.command(i).slot(1));
                }
                for (ImportedKeys keys : running.values()) {
                    keys.apply(unit.database(i), unit.command(i));
                }
            } else if (event.kind() == SlotMigrationEvent.Kind.IMPORT_STARTED) {
                running.putIfAbsent(
                        event.migration().name(),
                        new ImportedKeys(event.migration().slotSet()));
            } else if (event.startsOrEndsImport()) {
                ImportedKeys keys = running.remove(event.migration().name());
                if (keys != null && event.kind() == SlotMigrationEvent.Kind.IMPORT_SUCCEEDED) {
                    completed.put(event.migration().name(), new Completed(keys, offset));
                }
            }
        }
    }

    /** Appends what the spool has, up to a position. Returns whether the log has reached it. */
    boolean readAhead(Position end) throws RetryLaterException, InterruptedException {
        long endOffset = end.offset();
        Generation origin;
        CommandStream stream;
        synchronized (this) {
            origin = generation;
            if (origin == null || !origin.replicationId().equals(end.replicationId())) {
                return false;
            }
            if (offset >= Math.min(endOffset, origin.endOffset())) {
                return offset >= endOffset;
            }
            stream = origin.commandsFrom(offset, database);
        }
        try {
            for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) { // without waiting
                append(origin, unit);
                if (unit.endOffset() >= endOffset) {
                    return true;
                }
            }
            return false;
        } catch (IOException e) {
            throw new RetryLaterException(Message.of("sync.slots.import-spool-changed", FileText.describeFailure(e)));
        }
    }

    /** The slots into which MIGRATE has brought keys since the log was opened, as a new set. */
    synchronized BitSet restoredSlots() {
        return (BitSet) restoredSlots.clone();
    }

    synchronized long offset() {
        return offset;
    }

    /** The earliest successful import of a slot that has not been taken over; null if there is none. */
    synchronized @Nullable ImportedKeys completedImportOf(int slot) {
        return completed.values().stream()
                .map(Completed::keys)
                .filter(keys -> keys.slots().get(slot))
                .findFirst()
                .orElse(null);
    }

    synchronized boolean hasCompletedImportUpTo(long endOffset) {
        return completed.values().stream().anyMatch(each -> each.endOffset <= endOffset);
    }

    /** Forgets an import whose slots have been taken over. */
    synchronized void remove(String name) {
        completed.remove(name);
    }
}
