package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.AllowedLosses;
import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.StreamStopsException;
import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.ModuleData;
import dev.lockstep.format.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.backup.memory.MemoryGuard;
import dev.lockstep.sync.internal.transfer.apply.SnapshotCopier;
import dev.lockstep.sync.internal.transfer.apply.SnapshotInspector;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetRefusedException;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One pass over a server's RDB and AOF files: a dry run that checks them against the target, or the actual load. Confined to one thread.
 */
final class FilePass {

    /**
     * The destination and settings of a pass.
     *
     * @param selection the keys to take from this server, and their names in the target
     * @param dryRun receives the writes instead of the target; null to load
     * @param filter restricts the pass to a part of the selected keys; null to replay all of them
     * @param allowsEviction whether the target may evict keys during the load
     * @param tempKeyLock held while a temporary key exists whose name another server's pass may need too
     */
    record Target(
            TargetNodes primaries,
            TargetAccess targetAccess,
            Set<Loss> allowedLosses,
            Clocks clocks,
            Consumer<String> warnings,
            KeySelection selection,
            @Nullable TargetCheck dryRun,
            @Nullable ReplayFilter filter,
            MemoryGuard memoryGuard,
            boolean allowsEviction,
            Lock tempKeyLock) {}

    /**
     * Thrown if an AOF command reads one of Lockstep's temporary keys. That happens if the files' server was itself the target of a copy,
     * which builds large values in such keys. A load normally skips these keys, so the dry run must be repeated with them included.
     */
    static final class TempKeysNeededException extends RuntimeException {}

    private static final String FILTER_ADVICE = ". If your key or database filters are the cause, load the files"
            + " unfiltered into a spare server, and sync the keys you need from there";

    private final Target target;
    private final LoadExpiries expiries;
    private final ProgressSink progress;
    private final CommandResolver resolver;
    private final FunctionLibraryTracker libraries = new FunctionLibraryTracker();
    private final ScriptCache scripts = new ScriptCache();
    /** The target's names for commands renamed by {@code rename-command}, keyed by standard name. */
    private final Map<String, byte[]> targetCommandNames = new HashMap<>();

    /** The position in the current file up to which the progress has been reported. */
    private long reportedPosition;

    FilePass(Target target, LoadExpiries expiries, ProgressSink progress) {
        this.target = target;
        this.expiries = expiries;
        this.progress = progress;
        this.resolver = new CommandResolver(target.primaries().recordsConnection());
    }

    /**
     * Replays each file's snapshot and commands. Function libraries are only collected, not loaded.
     *
     * @return the code of the libraries that exist at the end of the files, by name
     * @throws OperatorNeededException with the file and position of data that cannot be loaded
     */
    Map<String, byte[]> run(VerifiedServerData server) throws RetryLaterException, InterruptedException {
        // The "secret names" are the names that the source assigned with rename-command.
        targetCommandNames.putAll(resolver.findSharedRenames(server.server().secretNames()));
        for (VerifiedFile file : server.files()) {
            if (file.hasSnapshot()) {
                reportedPosition = 0;
                try {
                    new SnapshotPass().run(file);
                } catch (IOException e) {
                    throw DataFile.readFailure(file.file().path(), e);
                }
            }
            applyCommands(file, server.server().slots());
        }
        return libraries.codeByName();
    }

    private void applyCommands(VerifiedFile file, @Nullable BitSet slots)
            throws RetryLaterException, InterruptedException {
        FilePlanner planner = new FilePlanner(
                target.targetAccess().capabilities(),
                target.targetAccess().format(),
                new AllowedLosses(target.allowedLosses(), target.warnings()),
                target.selection(),
                target.clocks().wallMillis(),
                expiries.keyTimes(),
                expiries.fieldTimes());
        reportedPosition = file.snapshotEnd();
        try (AofCommandApplier applier = new AofCommandApplier(target, planner)) {
            OpaqueCommandForwarder forwarder = new OpaqueCommandForwarder(target, applier, resolver, scripts);
            AofCommandReader.forEach(file, (unit, index) -> {
                applier.setValueProgress(fraction -> {
                    long position = unit.startOffset() + (long) (fraction * (unit.endOffset() - unit.startOffset()));
                    if (position > reportedPosition) {
                        progress.advanceWithinValue(moveReportedPositionTo(position));
                    }
                });
                try {
                    if (!trimsOnlyOtherSlots(unit.command(index), slots)) {
                        applyCommand(unit, index, applier, forwarder);
                    }
                } catch (StreamStopsException e) {
                    boolean isFiltered = !target.targetAccess().selection().isAll();
                    throw new OperatorNeededException(e.reason() + (isFiltered ? FILTER_ADVICE : ""));
                }
                progress.advance(unit.endOffset() - reportedPosition);
                reportedPosition = unit.endOffset();
            });
            applier.flushAndAwait();
        } catch (TargetRefusedException e) {
            throw AofCommandReader.loadError(file, e.position() < 0 ? reportedPosition : e.position(), e.getMessage());
        }
        expiries.recordFieldTimes(planner.wroteProvisionalFieldTimes());
    }

    /** Returns by how many bytes it has advanced. It never moves back. */
    private long moveReportedPositionTo(long position) {
        long bytes = Math.max(0, position - reportedPosition);
        reportedPosition += bytes;
        return bytes;
    }

    /** Whether this is a TRIMSLOTS for none of the server's loaded slots. It would cost a scan of the target, and remove nothing. */
    private static boolean trimsOnlyOtherSlots(RespCommand args, @Nullable BitSet slots) {
        return slots != null
                && args.argEquals(0, "TRIMSLOTS")
                && !SlotRange.toSet(EffectDecision.slotRanges(args)).intersects(slots);
    }

    private void applyCommand(
            ReplicationUnit unit, int index, AofCommandApplier applier, OpaqueCommandForwarder forwarder)
            throws RetryLaterException, InterruptedException {
        RespCommand original = unit.command(index);
        RespCommand resolved = resolver.resolve(original);
        ReplayFilter filter = target.filter();
        RespCommand command = filter == null ? resolved : filter.apply(unit.database(index), resolved, resolver);
        if (command == null) {
            return;
        }
        ReplicationUnit resolvedUnit = command == original ? unit : unit.withCommand(index, command);
        if (!target.selection().mapping().staging().includesTempKeys()
                && skipsTempKeys(unit.database(index))
                && FilePlanner.readsCopyTempKey(command)) {
            throw new TempKeysNeededException();
        }
        // FUNCTION commands, SWAPDB, scripts and module commands have special handlers.
        if (!libraries.tryApply(command)
                && !trySwapStagedKeys(command, applier)
                && !forwarder.tryForward(resolvedUnit, index)) {
            // If the file has a command under a secret name, the resolver has found that the target knows that name.
            byte[] nameAtTarget = resolved == original ? targetCommandNames.get(command.name()) : original.bytes(0);
            applier.apply(resolvedUnit, index, nameAtTarget);
        }
    }

    /** Whether a copy's temporary keys are left out of this database. Outside database 0, a load of all keys takes them like any others. */
    private boolean skipsTempKeys(int database) {
        return database == 0
                || (!target.selection().isAll() && target.selection().hasSourceDatabase(database));
    }

    /**
     * Emulates SWAPDB on the staged keys only, since the real command would also swap the existing keys of the target. Returns false, and
     * leaves the command to the planner, if keys are not staged, other servers hold some of them, or the databases are equal or invalid.
     */
    private boolean trySwapStagedKeys(RespCommand command, AofCommandApplier applier)
            throws RetryLaterException, InterruptedException {
        KeySelection selection = target.selection();
        if (!command.argEquals(0, "SWAPDB")
                || !selection.mapping().staging().stagesAllKeys()
                || selection.skippedKeys() != null) {
            return false;
        }
        int first = selection.databaseAtTarget(Math.toIntExact(command.number(1)));
        int second = selection.databaseAtTarget(Math.toIntExact(command.number(2)));
        if (first == second || Math.max(first, second) >= target.targetAccess().databaseCount()) {
            return false;
        }
        TargetCheck dryRun = target.dryRun();
        if (dryRun == null) {
            applier.flushAndAwait();
            new StagedKeys(target.primaries(), selection.mapping().staging(), progress).swapDatabases(first, second);
        } else {
            // Check the permissions that the emulation needs. After a swap, the memory estimate can no longer track
            // individual keys.
            dryRun.requireKeyCommands("RENAME KEY", "MOVE 1");
            dryRun.memory().forgetAll();
        }
        return true;
    }

    /** The part of the pass that concerns one snapshot. */
    private final class SnapshotPass implements SnapshotCopier.Callbacks {

        void run(VerifiedFile file) throws IOException, RetryLaterException, InterruptedException {
            try {
                copy(file.snapshot());
                onAcknowledged(file.snapshotEnd());
            } catch (TargetRefusedException e) {
                throw new OperatorNeededException(
                        file.file().path() + " cannot be loaded at "
                                + new SnapshotInspector(file.snapshot())
                                        .describeErrorAt(e.position(), String.valueOf(e.getMessage())),
                        e);
            } catch (OperatorNeededException e) {
                throw new OperatorNeededException(file.file().path() + " cannot be loaded. " + e.getMessage(), e);
            }
        }

        private void copy(SnapshotBytes snapshot) throws IOException, RetryLaterException, InterruptedException {
            SnapshotCopier copier = new SnapshotCopier(
                    snapshot,
                    target.primaries(),
                    target.targetAccess().format(),
                    target.targetAccess().databaseCount(),
                    target.selection(),
                    target.allowedLosses(),
                    target.warnings());
            copier.setExpiryMapping(
                    expiries::mapSnapshotExpiry, expiries.areProvisional() ? expiries.fieldTimes() : null);
            copier.setAdmission(target.memoryGuard());
            copier.setLargeValueLocks(target.targetAccess()::largeValueLock);
            TargetCheck dryRun = target.dryRun();
            if (dryRun != null) {
                copier.enableDryRun(dryRun);
            }
            copier.run(/* resumePosition= */ 0, this);
            if (dryRun != null) {
                dryRun.memory().addSourceUsedBytes(copier.facts().number("used-mem", 0));
            }
            expiries.recordFieldTimes(copier.wroteProvisionalFieldTimes());
            copier.facts()
                    .skippedModuleTypes()
                    .forEach(type -> target.warnings().accept(ModuleData.notCopiedWarning(type)));
        }

        @Override
        public boolean acceptKey(int database, ByteBuffer name) {
            DatabaseKey key = new DatabaseKey(database, name);
            int databaseCount = target.targetAccess().databaseCount();
            if (target.selection().databaseAtTarget(database) >= databaseCount && !key.isMetadataKey()) {
                throw new OperatorNeededException("There is no database for the " + key + ": the target has only "
                        + (databaseCount == 1 ? "database 0" : databaseCount + " databases")
                        + ". Map the key's database to another with --map-database, or leave it out of --databases");
            }
            ReplayFilter filter = target.filter();
            return filter == null || filter.replays(key);
        }

        @Override
        public void onLibrary(byte[] code) {
            libraries.add(code);
        }

        @Override
        public boolean shouldSendLibrary() {
            return false;
        }

        @Override
        public void onAcknowledged(long position) throws RetryLaterException, InterruptedException {
            progress.advance(moveReportedPositionTo(position));
        }

        @Override
        public void onValueSent(long start, long end, double fraction)
                throws RetryLaterException, InterruptedException {
            progress.advanceWithinValue(moveReportedPositionTo(start + (long) ((end - start) * fraction)));
        }
    }
}
