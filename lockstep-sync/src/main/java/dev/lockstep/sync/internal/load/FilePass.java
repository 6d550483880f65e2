package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.FileCommands;
import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetRefusedException;
import dev.lockstep.sync.internal.trouble.DivergenceException;
import dev.lockstep.sync.internal.trouble.KeyDiffersException;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.sync.internal.trouble.SlotsMovedException;
import dev.lockstep.sync.internal.trouble.StreamStopsException;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** One pass over the files of one server: it checks that the target can take them, or it loads them. Confined to one thread. */
final class FilePass {

    /**
     * Where a server's files go.
     *
     * @param selection the keys that are taken from this server
     * @param keepsLibraries whether the target's function libraries must stay as they are
     * @param sends false to check only
     */
    record Target(
            TargetNodes primaries, CopyContext context, Selection selection, boolean keepsLibraries, boolean sends) {

        /** Whether a change of function libraries in the files is loaded. Warns if not. */
        boolean takesLibrary() {
            if (keepsLibraries) {
                context.leftOut()
                        .accept(
                                "The function libraries of the files are left out, because the target has libraries, and the options select or map keys");
            }
            return !keepsLibraries;
        }
    }

    private final Target target;
    private final Expiries expiries;
    private final Pulse pulse;
    private final Map<String, byte[]> scripts = new HashMap<>();

    FilePass(Target target, Expiries expiries, Pulse pulse) {
        this.target = target;
        this.expiries = expiries;
        this.pulse = pulse;
    }

    /** @throws OperatorNeededException names the file and the place */
    void run(SoundData server) throws RetryLaterException, InterruptedException {
        for (SoundFile file : server.files()) {
            try {
                if (file.hasSnapshot()) {
                    new SnapshotPass(target, expiries, pulse).run(file);
                }
                commands(file);
                file.file().rest();
            } catch (IOException e) {
                throw DataFile.failure(file.file().path(), e);
            }
        }
    }

    private void commands(SoundFile file) throws IOException, RetryLaterException, InterruptedException {
        long at = file.snapshotEnd();
        try (FileCommands commands =
                new FileCommands(target.primaries(), target.context(), target.selection(), target.sends())) {
            ForeignWrites foreign = new ForeignWrites(target, commands, scripts);
            CommandStream stream = file.commands();
            for (Unit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                for (int i = 0; i < unit.count(); i++) {
                    boolean isLeftOut = unit.command(i).is(0, "FUNCTION") && !target.takesLibrary();
                    if (!isLeftOut && !foreign.take(unit, i)) {
                        commands.apply(unit, i);
                    }
                }
                pulse.advance(unit.to() - at);
                at = unit.to();
            }
            commands.end();
            expiries.noteFields(commands.timedFields());
        } catch (TargetRefusedException e) {
            throw stop(file, e.place() < 0 ? at : e.place(), e.getMessage());
        } catch (StreamStopsException e) {
            throw stop(
                    file,
                    at,
                    e.reason()
                            + (target.context().selection().isAll()
                                    ? ""
                                    : ". If the selection is the cause, load all keys into a spare server, and sync the selected ones from there"));
        } catch (OperatorNeededException | KeyDiffersException e) {
            throw stop(file, at, e.getMessage());
        } catch (DivergenceException | SlotsMovedException e) {
            throw stop(file, at, e.getMessage() + ". Have a server load the files, and use its snapshot");
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            throw stop(file, at, "its words do not fit its name. Check the file with redis-check-aof");
        }
        if (at < file.end()) {
            throw stop(file, at, "the file has become shorter. Load a copy that no server writes to");
        }
    }

    private static OperatorNeededException stop(SoundFile file, long at, @Nullable String why) {
        return new OperatorNeededException(
                "The command after byte " + at + " of " + file.file().path() + " cannot be loaded: "
                        + String.valueOf(why).replace(". The copy then continues from here", ""));
    }
}
