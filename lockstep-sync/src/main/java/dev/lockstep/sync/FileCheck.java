package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * What a walk over every value and command of a backup, or of the files of servers, has found. It needs no server.
 *
 * @param backup empty unless the path is the folder of a backup
 * @param bytes of the files, unpacked
 * @param keys in all snapshots
 * @param damage a sentence for each file that is missing, cut short or changed
 */
public record FileCheck(
        Optional<BackupState> backup,
        long bytes,
        long keys,
        long commands,
        List<String> damage,
        List<String> warnings) {

    /** The worst that was found. */
    public enum Verdict {
        SOUND,
        /** The files are whole, but some times cannot be restored. */
        GAPS,
        /** The backup has no moment that can be restored. */
        EMPTY,
        DAMAGED
    }

    public FileCheck {
        damage = List.copyOf(damage);
        warnings = List.copyOf(warnings);
    }

    /**
     * Reads all files. A backup may be running meanwhile.
     *
     * @throws SyncException if the path has no files of a server, or they may not be read
     */
    public static FileCheck of(Path path, LoadListener listener) throws InterruptedException {
        LoadReport report = new LoadReport(listener, System::nanoTime);
        try {
            boolean isBackup = BackupFolder.isOne(path);
            Set<String> damage = new LinkedHashSet<>();
            long bytes = 0;
            long keys = 0;
            long commands = 0;
            report.begin(LoadListener.Phase.READ, 0);
            for (ServerFiles server :
                    isBackup ? BackupFolder.open(path).intactFiles() : LoadFiles.at(List.of(path), report::warn)) {
                try (SoundData data = new SoundData(server)) {
                    data.read(report::advance);
                    data.warnings().forEach(report::warn);
                    // A running backup may have deleted an old run meanwhile.
                    if (data.damage() != null && Files.exists(server.name())) {
                        damage.add(String.valueOf(data.damage()));
                    }
                    bytes += data.bytes();
                    keys += data.keys();
                    commands += data.commands();
                }
            }
            Optional<BackupState> backup = isBackup ? Optional.of(BackupState.of(path)) : Optional.empty();
            backup.ifPresent(state -> damage.addAll(state.damage()));
            return new FileCheck(backup, bytes, keys, commands, List.copyOf(damage), report.warnings());
        } catch (OperatorNeededException e) {
            throw SyncException.of(e);
        }
    }

    public Verdict verdict() {
        if (!damage.isEmpty()) {
            return Verdict.DAMAGED;
        }
        return backup.map(state -> state.latest().isEmpty()
                        ? Verdict.EMPTY
                        : state.gaps().isEmpty() ? Verdict.SOUND : Verdict.GAPS)
                .orElse(Verdict.SOUND);
    }
}
