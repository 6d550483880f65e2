package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.rdb.SnapshotFacts;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;

/**
 * Where and when a server took the snapshot of a run, as the snapshot itself says.
 *
 * @param taken by the server's clock, rounded down to a second
 */
record SnapshotOrigin(Position position, Instant taken) {

    /** Empty if the snapshot does not say, or cannot be read. */
    static Optional<SnapshotOrigin> of(Path run) throws InterruptedIOException {
        try (DataFile file = DataFile.openOrPacked(RunFile.open(run, 0, 0).plain())) {
            SnapshotFacts facts = RdbSplitter.factsOf(file);
            return Optional.of(new SnapshotOrigin(
                    new Position(facts.text("repl-id"), CheckedText.number(facts.text("repl-offset"))),
                    CheckedText.time(CheckedText.number(facts.text("ctime")) + "000")));
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }
}
