package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentChoice;
import dev.lockstep.sync.internal.archive.RestorePoint;
import dev.lockstep.sync.internal.file.Damage;
import dev.lockstep.sync.internal.file.FileSearch;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.load.Findings;
import dev.lockstep.sync.internal.load.LoadReport;
import dev.lockstep.sync.internal.load.TargetLoad;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A {@link FileCheck}, with what a restore would bring back now. That is the question of a monitor.
 *
 * @param restores the time of the latest moment, if a restore would take it and its files are whole; empty unless the path is a backup
 */
public record FolderCheck(FileCheck files, Optional<Instant> restores) {

    /** As {@link FileCheck#of}. */
    public static FolderCheck of(Path path, LoadListener listener) throws InterruptedException {
        LoadReport report = new LoadReport(listener, System::nanoTime);
        try {
            BackupFolder backup = BackupFolder.isOne(path) ? BackupFolder.open(path) : null;
            Set<String> damage = new LinkedHashSet<>();
            RestorePoint latest = backup == null ? null : latest(backup, damage, report);
            Set<Path> needed = latest == null
                    ? Set.of()
                    : latest.shards().stream()
                            .map(shard -> shard.files().name())
                            .collect(Collectors.toSet());
            boolean restores = latest != null;
            List<Path> spoiled = new ArrayList<>();
            BiConsumer<Path, String> found = (file, text) -> {
                spoiled.add(file);
                damage.add(text);
            };
            long bytes = 0;
            long keys = 0;
            long commands = 0;
            report.begin(LoadListener.Phase.READ, 0);
            for (ServerFiles server : backup != null
                    ? backup.examine(found, report::warn)
                    : new FileSearch(report::warn, damage::add).at(path)) {
                try (SoundData data = new SoundData(server)) {
                    data.read(report::advance);
                    data.warnings().forEach(report::warn);
                    Findings refused = TargetLoad.checkAlone(data, more -> report.advance(0));
                    refused.warnings().forEach(report::warn);
                    // A running backup may have deleted an old run meanwhile.
                    if ((data.damage() != null || !refused.damage().isEmpty()) && Files.exists(server.name())) {
                        damage.addAll(
                                data.damage() != null ? List.of(data.damage().toString()) : refused.damage());
                        Optional.ofNullable(data.damage()).map(Damage::file).ifPresent(spoiled::add);
                        restores &= !needed.contains(server.name());
                    }
                    bytes += data.bytes();
                    keys += data.keys();
                    commands += data.commands();
                }
            }
            return new FolderCheck(
                    new FileCheck(
                            Optional.ofNullable(backup).map(whole -> BackupState.of(whole.without(spoiled))),
                            bytes,
                            keys,
                            commands,
                            List.copyOf(damage),
                            report.warnings()),
                    restores ? Optional.ofNullable(latest).map(RestorePoint::time) : Optional.empty());
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }

    /** What a restore would choose; null if it would refuse. */
    private static @Nullable RestorePoint latest(BackupFolder backup, Set<String> damage, LoadReport report) {
        damage.addAll(backup.damage());
        try {
            RestorePoint latest = new MomentChoice(backup, false).latestForCheck();
            latest.warnings().forEach(report::warn);
            return latest;
        } catch (OperatorNeededException e) {
            return null; // its cause is damage that the walk finds too, or there is no moment
        }
    }
}
