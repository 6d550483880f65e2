package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.Damage;
import dev.lockstep.format.internal.file.FileSearch;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.FolderCheck;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.KnownLosses;
import dev.lockstep.sync.internal.backup.archive.MomentSelector;
import dev.lockstep.sync.internal.backup.archive.RestorePoint;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Checks a backup, or RDB and AOF files, offline by reading every value and command. Single use. Confined to one thread. */
public final class FolderChecker {

    private final LoadReporter reporter;
    private final Set<String> damage = new LinkedHashSet<>();
    private final List<Path> damagedFiles = new ArrayList<>();

    /** The {@link ServerFiles#name}s of the file sets that a load would refuse. */
    private final Set<Path> unloadable = new HashSet<>();

    private long bytes;
    private long keys;
    private long commands;

    public FolderChecker(LoadListener listener) {
        this.reporter = new LoadReporter(listener);
    }

    public FolderCheck check(Path path) throws InterruptedException {
        try {
            return BackupFolder.isBackup(path) ? checkBackup(BackupFolder.open(path)) : checkServers(path);
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
    }

    private FolderCheck checkServers(Path path) throws InterruptedException {
        reporter.beginPhase(LoadListener.Phase.READ, 0);
        for (ServerFiles server : new FileSearch(reporter::warn, damage::add).find(path)) {
            checkFiles(server);
        }
        return new FolderCheck(result(Optional.empty()), Optional.empty());
    }

    private FolderCheck checkBackup(BackupFolder backup) throws InterruptedException {
        damage.addAll(backup.damage());
        Optional<RestorePoint> latest = findLatestRestorePoint(backup);
        reporter.beginPhase(LoadListener.Phase.READ, 0);
        for (ServerFiles files : backup.checkAndListFiles(this::addDamage, reporter::warn)) {
            checkFiles(files);
        }
        return new FolderCheck(
                result(Optional.of(backup.withDamaged(damagedFiles).state())),
                latest.filter(this::isLoadable).map(RestorePoint::time));
    }

    /** Returns the point in time that a restore without salvage would choose; empty if the restore would refuse the backup. */
    private Optional<RestorePoint> findLatestRestorePoint(BackupFolder backup) {
        try {
            RestorePoint latest = new MomentSelector(backup, /* allowsSalvage= */ false).latestForCheck();
            latest.warnings().forEach(reporter::warn);
            KnownLosses.describe(backup).ifPresent(reporter::warn);
            return Optional.of(latest);
        } catch (OperatorNeededException e) {
            return Optional.empty(); // caused by damage that this check also finds, or there is no restore point
        }
    }

    private boolean isLoadable(RestorePoint point) {
        return point.shards().stream()
                .noneMatch(shard -> unloadable.contains(shard.files().name()));
    }

    /** Checks one server's files in two passes: first that they are intact, and then that a load would accept their content. */
    private void checkFiles(ServerFiles server) throws InterruptedException {
        try (VerifiedServerData data = new VerifiedServerData(server)) {
            data.verify(reporter::advance);
            data.warnings().forEach(reporter::warn);
            String loadError = new OfflineCheck(reporter::warn).findLoadError(data, _ -> reporter.advance(0));
            Damage fileDamage = data.damage();
            if (Files.exists(server.name())) { // a running backup may have deleted expired files meanwhile
                if (fileDamage != null) {
                    addDamage(fileDamage.file(), fileDamage.toString());
                    unloadable.add(server.name());
                } else if (loadError != null) {
                    damage.add(loadError);
                    unloadable.add(server.name());
                }
            }
            bytes += data.intactBytes();
            keys += data.keyCount();
            commands += data.commandCount();
        }
    }

    private void addDamage(Path file, String text) {
        damagedFiles.add(file);
        damage.add(text);
    }

    private FileCheck result(Optional<BackupState> backup) {
        return new FileCheck(backup, bytes, keys, commands, List.copyOf(damage), reporter.warnings());
    }
}
