package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.Manifest;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.zip.ZipException;

/**
 * A backup run whose index file is missing or damaged. Most of the index can be rebuilt from the manifest, the snapshot and the marker
 * lines in the AOF files. Those do not show failovers of the source, so only {@code --salvage} uses the result.
 */
record UnindexedRun(int shard, FileId id, Path folder) {

    /** Reads all its files. Empty if the manifest or the snapshot cannot be used either. */
    Optional<BackupRun> rebuild(Set<Path> damagedFiles) throws IOException {
        SnapshotOrigin origin = SnapshotOrigin.read(folder).orElse(null);
        try {
            return origin == null
                    ? Optional.empty()
                    : Optional.of(new BackupRun(shard, id, rebuildIndex(origin), /* isNewest= */ false, damagedFiles));
        } catch (OperatorNeededException | IllegalArgumentException | EOFException | ZipException e) {
            return Optional.empty(); // the run is reported as damaged already
        }
    }

    private RunIndex rebuildIndex(SnapshotOrigin origin) throws IOException {
        List<Manifest.Entry> entries =
                Manifest.read(RunFile.manifestPath(folder)).entries();
        EndMarker end;
        try (InputStream snapshot =
                DataFile.openStream(RunFile.withStandardName(folder, 0, 0).uncompressedPath())) {
            long uncompressedBytes = snapshot.transferTo(OutputStream.nullOutputStream());
            end = new EndMarker(origin.position().offset(), /* database= */ 0, origin.createdAt(), uncompressedBytes);
        }
        List<RunFile> files = new ArrayList<>();
        for (Manifest.Entry entry : entries) {
            RunFile file = RunFile.named(folder, entry.file(), files.size(), end.offset());
            if (file.number() > 0) { // an increment
                if (!file.hasMarkers() || Files.notExists(file.actualPath())) {
                    break;
                }
                end = IncrementScanner.lastVerifiedMarker(file, Long.MAX_VALUE);
            }
            String sha256 = entry.attributes().get("sha256");
            if (end == null || sha256 == null || file.asClosed(end, sha256).checkSize() != null) {
                files.add(file); // treated as open, so it is valid up to its last marker
                break;
            }
            files.add(file.asClosed(end, sha256));
        }
        return new RunIndex(
                folder.resolve(RunIndex.PREFIX + id),
                origin.createdAt().plusSeconds(1), // the creation time is rounded down to a second
                List.of(origin.position()),
                files,
                /* secretNames= */ Set.of(),
                /* crcBySha256= */ Map.of(),
                /* openIncrementEnd= */ null);
    }
}
