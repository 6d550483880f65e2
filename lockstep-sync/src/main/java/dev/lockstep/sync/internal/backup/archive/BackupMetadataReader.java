package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads a backup folder's metadata: the header, the moment files and the index of each run. It then checks that the files which the header
 * requires exist. Of data files, only the last bytes are read. The constructor does all this, and leaves the results in fields.
 */
final class BackupMetadataReader {

    /**
     * A file that is missing, has the wrong size or cannot be parsed.
     *
     * @param path the file, or the folder of its run
     * @param message a sentence that names the file
     */
    record DamagedPath(Path path, Message message) {}

    final BackupHeader header;
    final List<BackupRun> runs = new ArrayList<>();
    /** The run folders that have no readable index. */
    final List<UnindexedRun> unindexedRuns = new ArrayList<>();

    final List<MomentFile> periodicMomentFiles = new ArrayList<>();
    final List<MomentFile> namedMomentFiles = new ArrayList<>();
    /** The files that are missing or cannot be read to their end. A run with a readable index reports its own damage. */
    final List<DamagedPath> damage = new ArrayList<>();
    /** A sentence for each {@link UnreadableSnapshot}, by the shard's number. No restore point depends on those. */
    final Map<Integer, Message> unreadableSnapshots = new TreeMap<>();
    /** The files that the header requires and that are missing or too short. */
    final Map<String, BackupHeader.RequiredFile> missingRequiredFiles = new HashMap<>();

    /** The data files that the caller has already found to be damaged. */
    final Set<Path> damagedFiles;
    /** Whether files are incomplete only because this folder is a copy of a running backup. */
    boolean wasCopiedWhileRunning;

    /** The highest sequence number in the names of periodic moment files, runs and indexes. New files must get higher numbers. */
    long maxFileNumber;

    private final Path folder;
    private final Map<Path, MomentFile> cachedMomentFiles;

    /** @param cachedMomentFiles moment files that need not be read again if their sizes are unchanged */
    BackupMetadataReader(Path folder, Map<Path, MomentFile> cachedMomentFiles, Set<Path> damagedFiles)
            throws IOException {
        this.folder = folder;
        this.cachedMomentFiles = cachedMomentFiles;
        this.damagedFiles = damagedFiles;
        // A backup may be running. Read the header first, so that each file that it lists has been created. Read the
        // runs last, since they get the writes of a moment only after that moment is stored.
        this.header = BackupHeader.read(folder);
        Path periodicFolder = folder.resolve(MomentFile.PERIODIC_FOLDER);
        for (Map.Entry<FileId, Path> file : listAndTrackIds(periodicFolder, "").entrySet()) {
            readMoments(file.getValue(), file.getKey(), "", periodicMomentFiles);
        }
        for (Path file : PrivateFiles.list(folder.resolve(MomentFile.NAMED_FOLDER))) {
            // The file name is NAME@ID. A name without an ID gets ID 0.
            String[] parts = file.getFileName().toString().split("@", 2);
            FileId id = FileId.parse(parts.length == 1 ? "0" : parts[1], "");
            if (id != null && MomentFile.NAME_PATTERN.matcher(parts[0]).matches()) {
                readMoments(file, id, parts[0], namedMomentFiles);
            }
        }
        for (Map.Entry<FileId, Path> shard :
                FileId.listFiles(folder, BackupRun.SHARD_PREFIX).entrySet()) {
            readShard((int) shard.getKey().number(), shard.getValue());
        }
        if (periodicMomentFiles.isEmpty() && !namedMomentFiles.isEmpty()) {
            Message message = Message.of("sync.backup.restore-points-missing", periodicFolder);
            damage.add(new DamagedPath(periodicFolder, message));
        }
        checkRequiredFiles();
        dropPartialCopies();
    }

    private void readShard(int shard, Path shardFolder) throws IOException {
        NavigableMap<FileId, Path> runFolders = listAndTrackIds(shardFolder, BackupRun.RUN_PREFIX);
        for (Map.Entry<FileId, Path> run : runFolders.entrySet()) {
            readRun(shard, run.getKey(), run.getValue());
        }
        new UnreadableSnapshot(shardFolder).describe().ifPresent(message -> unreadableSnapshots.put(shard, message));
    }

    /**
     * Drops the shorter of two moment files that begin with the same moment. An uploaded backup has both if an older copy of the folder
     * uploaded its incomplete version too.
     */
    private void dropPartialCopies() {
        for (int i = periodicMomentFiles.size() - 1; i > 0; i--) {
            MomentFile before = periodicMomentFiles.get(i - 1);
            if (before.first().equals(periodicMomentFiles.get(i).first())) {
                periodicMomentFiles.remove(
                        before.sizeBytes() < periodicMomentFiles.get(i).sizeBytes() ? i - 1 : i);
            }
        }
    }

    private NavigableMap<FileId, Path> listAndTrackIds(Path directory, String prefix) throws IOException {
        NavigableMap<FileId, Path> pathsById = FileId.listFiles(directory, prefix);
        maxFileNumber = Math.max(
                maxFileNumber, pathsById.isEmpty() ? 0 : pathsById.lastKey().number());
        return pathsById;
    }

    private void readMoments(Path path, FileId id, String name, List<MomentFile> result) throws IOException {
        try {
            MomentFile file = cachedMomentFiles.get(path);
            if (file == null || file.sizeBytes() != Files.size(path)) {
                file = MomentFile.read(path, id, name);
            }
            if (file != null) {
                result.add(file);
                Optional.ofNullable(file.damage())
                        .ifPresent(message -> damage.add(new DamagedPath(path, Message.verbatim(message))));
            }
        } catch (NoSuchFileException e) {
            // a running backup has just deleted it
        } catch (IllegalArgumentException e) {
            damage.add(new DamagedPath(path, Message.of("sync.backup.file-damaged", path, Message.from(e))));
        }
    }

    /**
     * Reads a run's indexes, of which each backup process that wrote to it may have left one. Each index becomes a {@link BackupRun},
     * unless a newer index lists all of its closed files.
     */
    private void readRun(int shard, FileId id, Path run) throws IOException {
        List<Path> indexPaths = RunIndex.listIndexFiles(run);
        listAndTrackIds(run, RunIndex.PREFIX); // only to raise maxFileNumber
        List<BackupRun> parsedRuns = new ArrayList<>();
        List<DamagedPath> indexDamage = new ArrayList<>();
        for (Path path : indexPaths.reversed()) {
            try {
                RunIndex index = RunIndex.read(path);
                if (parsedRuns.stream().noneMatch(later -> index.isContinuedBy(later.index()))) {
                    boolean isNewest = path.equals(indexPaths.getLast());
                    parsedRuns.addFirst(new BackupRun(shard, id, index, isNewest, damagedFiles));
                }
            } catch (NoSuchFileException e) {
                indexDamage.add(new DamagedPath(run, Message.of("sync.backup.file-missing", e.getFile())));
            } catch (IllegalArgumentException e) {
                indexDamage.add(new DamagedPath(run, Message.of("sync.backup.file-damaged", path, Message.from(e))));
            }
        }
        if (!indexDamage.isEmpty() && !indexPaths.equals(RunIndex.listIndexFiles(run))) {
            readRun(shard, id, run); // a running backup has just replaced an index
        } else if (Files.exists(run)) {
            runs.addAll(parsedRuns);
            if (parsedRuns.isEmpty()) {
                unindexedRuns.add(new UnindexedRun(shard, id, run));
            }
            damage.addAll(indexDamage);
            wasCopiedWhileRunning |= parsedRuns.stream().anyMatch(BackupRun::wasCopiedWhileRunning);
        }
    }

    /** Records damage for each required file that is missing or too short, unless the folder was merely copied while the backup ran. */
    private void checkRequiredFiles() throws IOException {
        Map<Path, Long> sizes = new HashMap<>();
        Stream.concat(periodicMomentFiles.stream(), namedMomentFiles.stream())
                .forEach(file -> sizes.put(file.path(), file.sizeBytes()));
        Map<String, DamagedPath> damageByName = new TreeMap<>();
        for (Map.Entry<String, BackupHeader.RequiredFile> entry :
                header.requiredFiles().entrySet()) {
            Path path = folder.resolve(entry.getKey());
            BackupHeader.RequiredFile required = entry.getValue();
            boolean isIndex = entry.getKey().startsWith(BackupRun.SHARD_PREFIX);
            Long size = sizes.get(path);
            // An index may have been replaced by a newer one. A moment file may be longer than listed, as when an
            // editor has changed its line endings; each line has its own checksum.
            boolean isPresent = isIndex ? hasSameOrNewerIndex(path) : size != null && size >= required.sizeBytes();
            if (isPresent) {
                continue;
            }
            // Judged by modification time: the copy was made before the backup created or completed this file.
            if (PrivateFiles.wasCopiedWhileRunning(path, required.first(), required.last())) {
                wasCopiedWhileRunning = true;
            } else if (isIndex) {
                Path run = Objects.requireNonNull(path.getParent());
                damageByName.put(entry.getKey(), new DamagedPath(run, Message.of("sync.backup.run-missing", run)));
            } else {
                Message message = size == null
                        ? Message.of("sync.backup.file-missing", path)
                        : Message.of("sync.backup.file-truncated", path, size, required.sizeBytes());
                damageByName.put(entry.getKey(), new DamagedPath(path, message));
            }
        }
        if (!damageByName.isEmpty()) {
            // A running backup may have unlisted and deleted these files since the header was read.
            BackupHeader current = BackupHeader.read(folder);
            damageByName.keySet().retainAll(current.requiredFiles().keySet());
        }
        Set<Path> reported = damage.stream().map(DamagedPath::path).collect(Collectors.toSet());
        damageByName.forEach((name, damaged) -> {
            missingRequiredFiles.put(
                    name, Objects.requireNonNull(header.requiredFiles().get(name)));
            if (!reported.contains(damaged.path)) {
                damage.add(damaged);
            }
        });
    }

    private static boolean hasSameOrNewerIndex(Path required) throws IOException {
        FileId id = FileId.parse(required.getFileName().toString(), RunIndex.PREFIX);
        NavigableMap<FileId, Path> pathsById =
                FileId.listFiles(Objects.requireNonNull(required.getParent()), RunIndex.PREFIX);
        return Files.exists(required) || !(id == null ? pathsById : pathsById.tailMap(id)).isEmpty();
    }
}
