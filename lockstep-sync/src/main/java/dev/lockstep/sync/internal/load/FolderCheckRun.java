package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.FolderCheck;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentChoice;
import dev.lockstep.sync.internal.archive.RestorePoint;
import dev.lockstep.sync.internal.file.Damage;
import dev.lockstep.sync.internal.file.FileSearch;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Reads every value and command of a backup, or of the files of servers. Serves once. Confined to one thread. */
public final class FolderCheckRun {

    private final LoadReport report;
    private final Set<String> damage = new LinkedHashSet<>();
    private final List<Path> damagedFiles = new ArrayList<>();

    /** The {@link ServerFiles#name}s of the runs or servers that a load would refuse. */
    private final Set<Path> refused = new HashSet<>();

    private long bytes;
    private long keys;
    private long commands;

    public FolderCheckRun(LoadListener listener) {
        this.report = new LoadReport(listener);
    }

    public FolderCheck check(Path path) throws InterruptedException {
        try {
            return BackupFolder.isOne(path) ? checkBackup(BackupFolder.open(path)) : checkServers(path);
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }

    private FolderCheck checkServers(Path path) throws InterruptedException {
        report.begin(LoadListener.Phase.READ, 0);
        for (ServerFiles server : new FileSearch(report::warn, damage::add).at(path)) {
            read(server);
        }
        return new FolderCheck(result(Optional.empty()), Optional.empty());
    }

    private FolderCheck checkBackup(BackupFolder backup) throws InterruptedException {
        damage.addAll(backup.damage());
        Optional<RestorePoint> latest = latest(backup);
        report.begin(LoadListener.Phase.READ, 0);
        for (ServerFiles run : backup.examine(this::addDamage, report::warn)) {
            read(run);
        }
        return new FolderCheck(
                result(Optional.of(backup.withDamaged(damagedFiles).state())),
                latest.filter(this::isLoadable).map(RestorePoint::time));
    }

    /** What a restore would choose; empty if it would refuse. */
    private Optional<RestorePoint> latest(BackupFolder backup) {
        try {
            RestorePoint latest = new MomentChoice(backup, false).latestForCheck();
            latest.warnings().forEach(report::warn);
            return Optional.of(latest);
        } catch (OperatorNeededException e) {
            return Optional.empty(); // its cause is damage that this check finds too, or there is no moment
        }
    }

    private boolean isLoadable(RestorePoint point) {
        return point.shards().stream()
                .noneMatch(shard -> refused.contains(shard.files().name()));
    }

    private void read(ServerFiles server) throws InterruptedException {
        try (SoundData data = new SoundData(server)) {
            data.read(report::advance);
            data.warnings().forEach(report::warn);
            String refusal = new OfflineCheck(report::warn).refusal(data, more -> report.advance(0));
            Damage found = data.damage();
            if (Files.exists(server.name())) { // a running backup may have deleted an old run meanwhile
                if (found != null) {
                    addDamage(found.file(), found.toString());
                    refused.add(server.name());
                } else if (refusal != null) {
                    damage.add(refusal);
                    refused.add(server.name());
                }
            }
            bytes += data.bytes();
            keys += data.keys();
            commands += data.commands();
        }
    }

    private void addDamage(Path file, String text) {
        damagedFiles.add(file);
        damage.add(text);
    }

    private FileCheck result(Optional<BackupState> backup) {
        return new FileCheck(backup, bytes, keys, commands, List.copyOf(damage), report.warnings());
    }
}
