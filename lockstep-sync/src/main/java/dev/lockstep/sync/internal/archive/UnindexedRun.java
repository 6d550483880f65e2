package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.Manifest;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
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
 * A run whose index is missing or damaged. Its manifest, its snapshot and its marks say most of the same. They do not show the
 * failovers of the source, so only a salvage uses them.
 */
record UnindexedRun(int shard, Serial serial, Path folder) {

    /** Reads all its files. Empty if the manifest or the snapshot cannot be used either. */
    Optional<Run> rebuild(Set<Path> damagedFiles) throws IOException {
        SnapshotOrigin origin = SnapshotOrigin.of(folder).orElse(null);
        try {
            return origin == null
                    ? Optional.empty()
                    : Optional.of(new Run(shard, serial, index(origin), false, damagedFiles));
        } catch (OperatorNeededException | IllegalArgumentException | EOFException | ZipException e) {
            return Optional.empty(); // the run is reported as damaged already
        }
    }

    private RunIndex index(SnapshotOrigin origin) throws IOException {
        List<Manifest.Entry> entries = Manifest.read(RunFile.manifest(folder)).entries();
        EndMark end;
        try (InputStream snapshot = DataFile.stream(RunFile.open(folder, 0, 0).plain())) {
            end = new EndMark(
                    origin.position().offset(),
                    0,
                    origin.taken(),
                    snapshot.transferTo(OutputStream.nullOutputStream()));
        }
        List<RunFile> files = new ArrayList<>();
        for (Manifest.Entry entry : entries) {
            RunFile file = RunFile.named(folder, entry.file(), files.size(), end.offset());
            if (file.number() > 0) {
                if (!file.hasMarks() || Files.notExists(file.onDisk())) {
                    break;
                }
                end = IncrementScan.upTo(file, Long.MAX_VALUE, Long.MAX_VALUE).end();
            }
            String sum = entry.pairs().get("sha256");
            if (end == null || sum == null || file.closed(end, sum).damage() != null) {
                files.add(file); // as an open one, it counts as far as its marks vouch for it
                break;
            }
            files.add(file.closed(end, sum));
        }
        return new RunIndex(
                folder.resolve(RunIndex.PREFIX + serial),
                origin.taken().plusSeconds(1),
                List.of(origin.position()),
                files,
                Set.of(),
                Map.of(),
                null);
    }
}
