package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.file.FileSearch;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MomentSelector;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** Supplies the RDB and AOF files for a load. */
@FunctionalInterface
public interface LoadSource {

    /** @param warnings receives a message for each skipped file */
    List<ServerFiles> findFiles(Consumer<String> warnings);

    /** What to do if some of the files are damaged. */
    default String damageAdvice(List<Path> damaged) {
        return "Use another copy of the files, or use --salvage to load the data up to the point of corruption";
    }

    /** The files at these paths. For a backup folder, those of its latest restore point. */
    static LoadSource fromPaths(List<Path> paths) {
        return warnings -> paths.stream()
                .flatMap(path -> BackupFolder.isBackup(path)
                        ? new MomentSelector(BackupFolder.open(path), false).latest().files(warnings).stream()
                        : new FileSearch(warnings, warnings).find(path).stream())
                .toList();
    }
}
