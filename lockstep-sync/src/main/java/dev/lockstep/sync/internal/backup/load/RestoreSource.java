package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.backup.archive.AofFolderWriter;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MomentSelector;
import dev.lockstep.sync.internal.backup.archive.RestorePoint;
import dev.lockstep.sync.internal.backup.archive.StaleMarkerFile;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** Supplies the files of one restore point of a backup, for a load or an export. Immutable. */
public record RestoreSource(BackupFolder backup, RestorePoint point) implements LoadSource {

    @Override
    public List<ServerFiles> findFiles(Consumer<String> warnings) {
        StaleMarkerFile.read(backup.folder()).ifPresent(reason -> warnings.accept("The backup is stale: " + reason));
        return point.files(warnings);
    }

    @Override
    public String damageAdvice(List<Path> damaged) {
        return MomentSelector.damageAdvice(backup, damaged, point.time());
    }

    /** Verifies the files, and writes a Redis data directory for each shard. */
    public void exportTo(Path folder, LoadListener listener) throws InterruptedException {
        LoadReporter reporter = new LoadReporter(listener);
        try (LoadFiles files = new LoadFiles(findFiles(reporter::warn), reporter)) {
            files.verify();
            if (!files.damageMessages().isEmpty()) {
                throw new SyncException(
                        String.join(".\n", files.damageMessages()) + ".\n" + damageAdvice(files.damagedFiles()));
            }
            List<String> names =
                    point.shards().stream().map(RestorePoint.Shard::name).toList();
            reporter.beginPhase(LoadListener.Phase.LOAD, files.totalBytes());
            AofFolderWriter.write(
                    names,
                    folder,
                    tempFolder -> files.forEachServer(
                            ParallelRunner.forHeap(Runtime.getRuntime().maxMemory(), 0),
                            (shard, progress) -> AofFolderWriter.writeShard(
                                    shard, tempFolder, names.get(files.servers().indexOf(shard)), progress)));
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
    }
}
