package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.KeyDiffersException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.failure.StreamStopsException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Goes through the commands of a file, and says where one has failed. */
final class CommandWalk {

    /** Handles one command of a file. */
    interface Step {
        void take(Unit unit, int index) throws RetryLaterException, InterruptedException;
    }

    private CommandWalk() {}

    /** @throws OperatorNeededException names the file and the place at which the step has failed */
    static void run(SoundFile file, Step step) throws RetryLaterException, InterruptedException {
        long at = file.snapshotEnd();
        try {
            CommandStream stream = file.commands();
            for (Unit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                for (int i = 0; i < unit.count(); i++) {
                    step.take(unit, i);
                }
                at = unit.to();
            }
            file.file().freeCursors();
        } catch (IOException e) {
            throw DataFile.failure(file.file().path(), e);
        } catch (OutOfMemoryError e) {
            throw file.file().exceedsHeap(at, e);
        } catch (StreamStopsException e) {
            throw stop(file, at, e.reason());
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

    static OperatorNeededException stop(SoundFile file, long at, @Nullable String why) {
        return new OperatorNeededException(
                "The command after byte " + at + " of " + file.file().path() + " cannot be loaded: " + why);
    }
}
