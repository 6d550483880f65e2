package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.format.internal.rdb.SnapshotMetadata;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;

/**
 * The replication position and creation time of a backed-up RDB snapshot, from its auxiliary fields.
 *
 * @param createdAt by the server's clock, rounded down to a second
 */
record SnapshotOrigin(Position position, Instant createdAt) {

    /** Returns empty if the snapshot lacks these fields or cannot be read. */
    static Optional<SnapshotOrigin> read(Path runFolder) throws InterruptedIOException {
        try (DataFile file = DataFile.openOrCompressed(
                RunFile.withStandardName(runFolder, 0, 0).uncompressedPath())) {
            SnapshotMetadata facts = RdbSplitter.factsOf(file);
            return Optional.of(new SnapshotOrigin(
                    new Position(facts.text("repl-id"), ChecksummedText.parseNumber(facts.text("repl-offset"))),
                    ChecksummedText.parseTime(ChecksummedText.parseNumber(facts.text("ctime")) + "000")));
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }
}
