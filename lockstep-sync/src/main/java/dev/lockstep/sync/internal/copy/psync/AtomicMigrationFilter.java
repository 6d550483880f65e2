package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.OpenImports;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SlotMigrationEvent;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Message;
import java.io.IOException;

/** Removes from one source shard's stream all that an atomic slot migration adds, and takes imported slots over. Confined to one thread. */
final class AtomicMigrationFilter {

    /* While slots move from shard A to shard B, A serves them, and its stream has their writes. B's stream marks the start and the end
     * of the import by special commands (markers). In between it creates each key, and then repeats A's writes. The target needs none of
     * that, since it gets the same data from A's stream. So at the end marker B's copy only takes the slots over. A's copy skips the
     * cleanup, in which A deletes the moved keys. Redis marks A's export and cleanup too, but Valkey does not. */

    static final RespCommand NO_OP = RespCommand.of("PING");

    private final Generation generation;
    private final SlotCoverage coverage;
    private final SlotTakeover takeover;
    private final SlotExports exports;
    private final ImportLog importLog;
    private final ShardRecordWriter recordWriter;
    private final KeySelection selection;
    private final SourceNodes nodes;
    private final OpenImports imports;

    /** The replication ID under which the open imports have started. */
    private String importReplicationId;

    private boolean hasUnmarkedCleanups; // as Valkey 9 has: they look like ordinary deletions
    private boolean expectsFunctionRestore;
    private boolean positionDue; // an import has started or ended, or a cleanup has ended
    private int successMarkerBytes;

    AtomicMigrationFilter(
            CopySession session,
            ShardRecordWriter recordWriter,
            Generation generation,
            SlotCoverage coverage,
            SourceNodes nodes,
            SlotTakeover takeover,
            SlotExports exports) {
        this.generation = generation;
        this.coverage = coverage;
        this.takeover = takeover;
        this.exports = exports;
        this.nodes = nodes;
        this.recordWriter = recordWriter;
        this.importLog = coverage.importLog(session.shardNumber());
        this.selection = session.parts().selection();
        this.imports = new OpenImports(
                recordWriter.record().imports(), recordWriter.record().database());
        this.importReplicationId = recordWriter.record().replicationId();
        refreshSourceVersion();
    }

    /** Call it from time to time, since the source may be upgraded. */
    void refreshSourceVersion() {
        hasUnmarkedCleanups =
                hasUnmarkedCleanups || nodes.hasVersion(version -> version.isValkey() && version.atLeast(9, 0));
    }

    boolean hasUnmarkedCleanups() {
        return hasUnmarkedCleanups;
    }

    /** Whether the unit makes {@link #filter} take slots over. The caller must then apply all earlier units first. */
    static boolean completesImport(ReplicationUnit unit) {
        for (int i = 0; i < unit.commandCount(); i++) {
            SlotMigrationEvent event = SlotMigrationEvent.of(unit.command(i));
            if (event != null && event.kind() == SlotMigrationEvent.Kind.IMPORT_SUCCEEDED) {
                return true;
            }
        }
        return false;
    }

    /**
     * Replaces each command of a migration by {@link #NO_OP}, and acts on the markers. Units must come in stream order.
     *
     * @throws SlotsMovedException if the migration cannot be followed
     */
    ReplicationUnit filter(ReplicationUnit unit) throws RetryLaterException, InterruptedException, IOException {
        imports.checkDatabase(unit); // throws if the database changes during an import
        if (!imports.isEmpty() && !generation.replicationIdAt(unit.endOffset()).equals(importReplicationId)) {
            throw new SlotsMovedException(Message.of("sync.slots.import-failover"));
        }
        importLog.append(generation, unit); // for the exporting shard's copy
        ReplicationUnit filtered = unit;
        for (int i = 0; i < unit.commandCount(); i++) {
            SlotMigrationEvent event = SlotMigrationEvent.of(unit.command(i));
            if (event != null) {
                onEvent(event, unit, unit.command(i));
            }
            if (event != null || imports.contains(unit.command(i)) || consumeFunctionRestore(unit.command(i))) {
                filtered = filtered.withCommand(i, NO_OP);
            }
        }
        if (hasUnmarkedCleanups && exports.decideSkip(filtered)) {
            positionDue = exports.endsCleanup(unit);
            return unit.withCommand(0, NO_OP);
        }
        return filtered;
    }

    /** Redis begins each import with the exporter's function libraries, which the target has from that shard. */
    private boolean consumeFunctionRestore(RespCommand args) {
        if (expectsFunctionRestore && ReplicatedCommand.of(args) == ReplicatedCommand.FUNCTION_RESTORE) {
            expectsFunctionRestore = false;
            return true;
        }
        return false;
    }

    private void onEvent(SlotMigrationEvent event, ReplicationUnit unit, RespCommand args)
            throws RetryLaterException, InterruptedException {
        SlotImport ended = imports.apply(event); // null unless the event ends an open import
        positionDue |= event.startsOrEndsImport();
        expectsFunctionRestore = event.kind() == SlotMigrationEvent.Kind.IMPORT_STARTED;
        switch (event.kind()) {
            case IMPORT_STARTED -> importReplicationId = generation.replicationIdAt(unit.endOffset());
            case IMPORT_SUCCEEDED -> {
                if (ended == null) {
                    throw missingStart(unit);
                }
                takeover.takeOverImported(
                        ended, selection.restrictToSlots(ended.slotSet()).slots(), unit.startOffset());
                importLog.remove(ended.name());
            }
            case PROGRESS -> {
                if (imports.isEmpty()) {
                    throw missingStart(unit);
                }
            }
            case EXPORT_STARTED -> {
                coverage.failedExports().remove(event.migration().name()); // a retry keeps its name
                successMarkerBytes = SlotMigrationEvent.successMarkerBytes(args);
            }
            case EXPORT_FAILED -> {
                coverage.failedExports().add(event.migration().name());
                successMarkerBytes = 0;
            }
            case EXPORT_SUCCEEDED -> {
                exports.requireImported(event.migration(), unit);
                successMarkerBytes = 0;
            }
            case IMPORT_FAILED, TRIM -> {}
        }
    }

    private static SlotsMovedException missingStart(ReplicationUnit unit) {
        return new SlotsMovedException(Message.of("sync.slots.migration-start-missing", unit.endOffset()));
    }

    /** Whether the caller must apply the last unit, and then call {@link #storePosition}, before it goes on. */
    boolean isPositionDue() {
        return positionDue;
    }

    /** Makes later sessions resume after the unit, with the imports that are open there. */
    void storePosition(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        positionDue = false;
        recordWriter.writeDurably(recordWriter
                .record()
                .withPosition(generation.replicationIdAt(unit.endOffset()), unit.endOffset(), unit.databaseAfter())
                .withImports(imports.toList()));
    }

    /** The length of the marker that will end the running export; 0 if there is none. */
    int successMarkerBytes() {
        return successMarkerBytes;
    }
}
