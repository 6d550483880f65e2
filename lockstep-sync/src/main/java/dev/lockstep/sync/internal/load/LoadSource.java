package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentChoice;
import dev.lockstep.sync.internal.file.FileSearch;
import dev.lockstep.sync.internal.file.ServerFiles;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** Where the files of a load come from. */
@FunctionalInterface
public interface LoadSource {

    /** @param warnings learns of the files that are passed over */
    List<ServerFiles> find(Consumer<String> warnings);

    /** What to do if some of the files are damaged. */
    default String advice(List<Path> damaged) {
        return "Take another copy of the files, or load what is before the damage with --salvage";
    }

    /** The files of the servers at these paths. Of a backup, those of its latest moment. */
    static LoadSource at(List<Path> paths) {
        return warnings -> paths.stream()
                .flatMap(path -> BackupFolder.isOne(path)
                        ? new MomentChoice(BackupFolder.open(path), false).latest().files(warnings).stream()
                        : new FileSearch(warnings, warnings).at(path).stream())
                .toList();
    }
}
