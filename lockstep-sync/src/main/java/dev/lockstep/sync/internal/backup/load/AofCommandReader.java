package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.UnitSource;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.KeyDiffersException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.failure.StreamStopsException;
import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.VerifiedFile;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Passes each command of an AOF file to a handler, and adds the file name and byte position to any failure. */
final class AofCommandReader {

    /** Handles one command, given as its index in a unit. */
    interface Handler {
        void onCommand(ReplicationUnit unit, int index) throws RetryLaterException, InterruptedException;
    }

    private AofCommandReader() {}

    /** @throws OperatorNeededException names the file and the position at which the handler failed */
    static void forEach(VerifiedFile file, Handler handler) throws RetryLaterException, InterruptedException {
        long position = file.snapshotEnd();
        try {
            UnitSource stream = file.commands();
            for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                for (int i = 0; i < unit.commandCount(); i++) {
                    handler.onCommand(unit, i);
                }
                position = unit.endOffset();
            }
            file.file().freeCursors();
        } catch (IOException e) {
            throw DataFile.readFailure(file.file().path(), e);
        } catch (OutOfMemoryError e) {
            throw file.file().exceedsHeap(position, e);
        } catch (StreamStopsException e) {
            throw loadError(file, position, e.reason());
        } catch (OperatorNeededException | KeyDiffersException e) {
            throw loadError(file, position, e.getMessage());
        } catch (DivergenceException | SlotsMovedException e) {
            throw loadError(
                    file,
                    position,
                    e.getMessage() + ". Start a Redis server with these files, and load its RDB snapshot instead");
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            throw loadError(file, position, "its arguments are invalid. Check the file with redis-check-aof");
        }
        if (position < file.end()) {
            throw loadError(
                    file,
                    position,
                    "the file was truncated during the load. Use a copy of the file that no server is writing to");
        }
    }

    static OperatorNeededException loadError(VerifiedFile file, long position, @Nullable String reason) {
        return new OperatorNeededException(
                "The command after byte " + position + " of " + file.file().path() + " cannot be loaded: " + reason);
    }
}
