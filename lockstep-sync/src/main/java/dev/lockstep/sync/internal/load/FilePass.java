package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.SnapshotCopy;
import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.command.AllowedLosses;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.memory.MemoryGuard;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetRefusedException;
import dev.lockstep.sync.internal.rdb.ModuleData;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.StreamStopsException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/** One pass over the files of one server: it checks that the target can take them, or it loads them. Confined to one thread. */
final class FilePass {

    /**
     * Where a server's files go.
     *
     * @param selection the keys that are taken from this server, and their names
     * @param rehearsal null to load
     * @param filter null to replay all selected keys
     * @param mayLackKeys whether the target may evict keys meanwhile
     * @param temporaryKeys is held while a key exists whose name the files of another server may need too
     */
    record Target(
            TargetNodes primaries,
            CopyContext context,
            Selection selection,
            @Nullable TargetCheck rehearsal,
            @Nullable ReplayFilter filter,
            MemoryGuard guard,
            boolean mayLackKeys,
            Lock temporaryKeys) {}

    /**
     * A command reads one of the keys in which a copy builds large values. A load usually skips those, so the check must be repeated
     * with them.
     */
    static final class PartsNeeded extends RuntimeException {}

    private final Target target;
    private final Expiries expiries;
    private final ProgressSink progress;
    private final CommandNames names;
    private final FileLibraries libraries = new FileLibraries();
    private final Map<String, byte[]> renamed = new HashMap<>();
    private final Map<String, byte[]> scripts = new HashMap<>();

    FilePass(Target target, Expiries expiries, ProgressSink progress) {
        this.target = target;
        this.expiries = expiries;
        this.progress = progress;
        this.names = new CommandNames(target.primaries().records());
    }

    /**
     * Returns the function libraries at the end of the files, which it does not load.
     *
     * @throws OperatorNeededException names the file and the place
     */
    Map<String, byte[]> run(SoundData server) throws RetryLaterException, InterruptedException {
        renamed.putAll(names.shared(server.server().secretNames()));
        for (SoundFile file : server.files()) {
            if (file.hasSnapshot()) {
                try {
                    new SnapshotPass().run(file);
                } catch (IOException e) {
                    throw DataFile.failure(file.file().path(), e);
                }
            }
            apply(file);
        }
        return libraries.codes();
    }

    private void apply(SoundFile file) throws RetryLaterException, InterruptedException {
        CopyContext context = target.context();
        FilePlanner planner = new FilePlanner(
                context.shape(),
                context.targetFormat(),
                new AllowedLosses(context.losses(), context.leftOut()),
                target.selection(),
                context.wallClock(),
                expiries.keys(),
                expiries.fields());
        long[] at = {file.snapshotEnd()};
        try (FileCommands commands = new FileCommands(target, planner)) {
            ForeignWrites foreign = new ForeignWrites(target, commands, names, scripts);
            CommandWalk.run(file, (unit, index) -> {
                try {
                    apply(unit, index, commands, foreign);
                } catch (StreamStopsException e) {
                    throw new OperatorNeededException(
                            e.reason()
                                    + (context.selection().isAll()
                                            ? ""
                                            : ". If the selection is the cause, load all keys into a spare server, and sync the selected ones from there"));
                }
                progress.advance(unit.to() - at[0]);
                at[0] = unit.to();
            });
            commands.end();
        } catch (TargetRefusedException e) {
            throw CommandWalk.stop(file, e.place() < 0 ? at[0] : e.place(), e.getMessage());
        }
        expiries.noteFields(planner.timedFields());
    }

    private void apply(Unit unit, int index, FileCommands commands, ForeignWrites foreign)
            throws RetryLaterException, InterruptedException {
        CommandWords written = unit.command(index);
        CommandWords resolved = names.resolved(written);
        ReplayFilter filter = target.filter();
        CommandWords words = filter == null ? resolved : filter.apply(unit.database(index), resolved, names);
        if (words == null) {
            return;
        }
        Unit named = words == written ? unit : unit.with(index, words);
        if (!target.selection().map().staging().parts()
                && unit.database(index) == 0
                && FilePlanner.readsPartKey(words)) {
            throw new PartsNeeded();
        }
        if (!libraries.take(words) && !swapsStaged(words, commands) && !foreign.take(named, index)) {
            commands.apply(named, index, resolved == written ? renamed.get(words.name()) : written.bytes(0));
        }
    }

    /** SWAPDB itself would also swap the keys that are to be left alone. */
    private boolean swapsStaged(CommandWords words, FileCommands commands)
            throws RetryLaterException, InterruptedException {
        Selection selection = target.selection();
        if (!words.is(0, "SWAPDB") || !selection.map().staging().all() || selection.spared() != null) {
            return false;
        }
        int one = selection.databaseAtTarget(Math.toIntExact(words.number(1)));
        int other = selection.databaseAtTarget(Math.toIntExact(words.number(2)));
        if (one == other || Math.max(one, other) >= target.context().databases()) {
            return false;
        }
        TargetCheck rehearsal = target.rehearsal();
        if (rehearsal == null) {
            commands.end();
            new StagedKeys(target.primaries(), selection.map().staging(), progress).swap(one, other);
        } else {
            rehearsal.needOnKeys("RENAME KEY", "MOVE 1");
            rehearsal.memory().forgetAll();
        }
        return true;
    }

    /** The part of the pass that concerns one snapshot. */
    private final class SnapshotPass implements SnapshotCopy.Watch {

        private final CopyContext context = target.context();
        private long at;

        void run(SoundFile file) throws IOException, RetryLaterException, InterruptedException {
            try {
                copy(file.snapshot());
                marked(file.snapshotEnd());
            } catch (TargetRefusedException e) {
                throw new OperatorNeededException(
                        file.file().path() + " cannot be loaded at "
                                + new SnapshotKeys(file.snapshot())
                                        .refusalAt(e.place(), String.valueOf(e.getMessage())),
                        e);
            } catch (OperatorNeededException e) {
                throw new OperatorNeededException(file.file().path() + " cannot be loaded. " + e.getMessage(), e);
            }
        }

        private void copy(SnapshotBytes snapshot) throws IOException, RetryLaterException, InterruptedException {
            SnapshotCopy copy = new SnapshotCopy(
                    snapshot,
                    target.primaries(),
                    context.targetFormat(),
                    context.databases(),
                    target.selection(),
                    context.losses(),
                    context.leftOut());
            copy.times(expiries::inSnapshot, expiries.areProvisional() ? expiries.fields() : null);
            copy.admitBy(target.guard());
            copy.buildLargeValuesUnder(target.temporaryKeys());
            TargetCheck rehearsal = target.rehearsal();
            if (rehearsal != null) {
                copy.rehearse(rehearsal);
            }
            copy.run(0, this);
            if (rehearsal != null) {
                rehearsal.memory().sourceUsed(copy.facts().number("used-mem", 0));
            }
            expiries.noteFields(copy.timedFields());
            copy.facts().leftOut().forEach(type -> context.leftOut().accept(ModuleData.leftOut(type)));
        }

        @Override
        public boolean present(int database, ByteBuffer name) {
            DatabaseKey key = new DatabaseKey(database, name);
            if (target.selection().databaseAtTarget(database) >= context.databases() && !key.isOwn()) {
                throw new OperatorNeededException("The " + key + " has no place: the target has only "
                        + (context.databases() == 1 ? "database 0" : context.databases() + " databases")
                        + ". Choose with --databases and --map-database");
            }
            ReplayFilter filter = target.filter();
            return filter == null || filter.takes(key);
        }

        @Override
        public void library(byte @Nullable [] code) {
            if (code != null) {
                libraries.add(code);
            }
        }

        @Override
        public boolean takesLibrary() {
            return false;
        }

        @Override
        public void marked(long place) throws RetryLaterException, InterruptedException {
            progress.advance(place - at);
            at = place;
        }
    }
}
