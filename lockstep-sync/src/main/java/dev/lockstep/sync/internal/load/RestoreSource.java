package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentChoice;
import dev.lockstep.sync.internal.archive.PlainFolder;
import dev.lockstep.sync.internal.archive.RestorePoint;
import dev.lockstep.sync.internal.archive.StaleNote;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** The files of one moment of a backup. Immutable. */
public record RestoreSource(BackupFolder backup, RestorePoint point) implements LoadSource {

    @Override
    public List<ServerFiles> find(Consumer<String> warnings) {
        StaleNote.read(backup.folder()).ifPresent(reason -> warnings.accept("The backup is stale: " + reason));
        return point.files(warnings);
    }

    @Override
    public String advice(List<Path> damaged) {
        return MomentChoice.advice(backup, damaged, point.time());
    }

    /** Searches the files for damage, and writes a server's folder for each shard. */
    public void writeInto(Path folder, LoadListener listener) throws InterruptedException {
        LoadReport report = new LoadReport(listener);
        try (LoadFiles files = new LoadFiles(find(report::warn), report)) {
            files.read();
            if (!files.damage().isEmpty()) {
                throw new SyncException(String.join(".\n", files.damage()) + ".\n" + advice(files.damaged()));
            }
            List<String> names =
                    point.shards().stream().map(shard -> shard.name()).toList();
            report.begin(LoadListener.Phase.LOAD, files.bytes());
            PlainFolder.write(
                    names,
                    folder,
                    draft -> files.onEach(
                            SideBySide.within(Runtime.getRuntime().maxMemory(), 0),
                            (shard, progress) -> PlainFolder.writeShard(
                                    shard, draft, names.get(files.servers().indexOf(shard)), progress)));
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }
}
