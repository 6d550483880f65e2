package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.topology.internal.FolderLock;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Exclusive write access to a backup folder: holds its lock, maintains its header file, and allocates file names. Thread-safe. */
public final class BackupArchive implements AutoCloseable {
    private static final String LOCK_FILE = ".lock";
    private static final String SPOOL_FOLDER = ".spool";
    private static final Duration DEFAULT_RETENTION = Duration.ofDays(7);

    private final Path folder;
    private final FolderLock lock;
    private final Consumer<String> warnings;
    private final FileId sessionId;
    private FileId lastId;
    private BackupHeader header;
    private int spoolCount;
    private volatile BackupFolder lastRead;

    /**
     * The deployment that is backed up.
     *
     * @param deployment its URI without secrets and options
     * @param identity a text, stored in the header, by which a later process recognises the deployment
     * @param matchesIdentity tests whether a stored identity belongs to this deployment
     * @param replicationIds the replication IDs of its primaries
     */
    public record Source(
            String deployment, String identity, Predicate<String> matchesIdentity, Set<String> replicationIds) {}

    private BackupArchive(
            Path folder,
            FolderLock lock,
            Source source,
            @Nullable Duration retention,
            Instant now,
            Consumer<String> warnings)
            throws IOException {
        this.folder = folder;
        this.lock = lock;
        this.warnings = warnings;
        BackupFolder existing = BackupFolder.isBackup(folder) ? BackupFolder.open(folder) : null;
        // Start above all existing files. One number stays free, for uploaded indexes: they get the session's minus
        // one.
        long minNumber = existing == null ? 0 : existing.metadata().maxFileNumber + 2;
        this.sessionId = FileId.withRandomTag(Math.max(now.getEpochSecond(), minNumber));
        this.lastId = sessionId;
        this.header = new BackupHeader(
                source.deployment,
                source.identity,
                retention != null ? retention : retentionOf(existing),
                existing == null ? Map.of() : existing.header().requiredFiles(),
                /* damage= */ null);
        if (existing != null && existing.header().damage() != null) {
            warnings.accept(existing.header().damage() + ". Recreating the file");
        }
        if (existing == null || !header.equals(existing.header())) { // no needless write, since the disk may be full
            header.write(folder);
        }
        removeUnfinished();
        if (existing != null) {
            renameOpenMomentFile(existing);
        }
        this.lastRead = existing != null ? existing : BackupFolder.open(folder);
    }

    /**
     * Locks a new folder, or an existing backup of the same deployment.
     *
     * @param retention how long moments are kept from now on; null to leave it unchanged
     * @throws OperatorNeededException if the folder has other content, or another process has locked it
     */
    public static BackupArchive open(
            Path path, Source source, @Nullable Duration retention, Instant now, Consumer<String> warnings)
            throws IOException {
        if (BackupFolder.isBackup(path)) {
            requireSameSource(path, source);
        } else if (!PrivateFiles.listRootFolder(path).stream().allMatch(BackupArchive::mayBeInNewFolder)) {
            throw new OperatorNeededException(
                    path + " is not empty and is not a backup; expected a new or empty directory");
        }
        Path folder = PrivateFiles.createRootFolder(path).toRealPath();
        FolderLock lock = PrivateFiles.lock(
                folder.resolve(LOCK_FILE),
                pid -> "Another backup (process " + pid + ") is writing to " + folder
                        + ". Stop it, or choose another directory");
        try {
            return new BackupArchive(folder, lock, source, retention, now, warnings);
        } catch (IOException | RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    private static boolean mayBeInNewFolder(Path file) {
        return file.getFileName().toString().matches("\\.lock|lost\\+found|lockstep-backup\\.tmp");
    }

    /**
     * Checks that the folder is a backup of this source: the URI, the identity or a replication ID must match. Called before the lock is
     * taken, so that nothing is written into another source's folder.
     */
    private static void requireSameSource(Path folder, Source source) throws IOException {
        BackupHeader header = BackupHeader.read(folder);
        if (!header.deployment().equals(source.deployment)
                && !source.matchesIdentity.test(header.identity())
                && BackupFolder.open(folder).runs().stream()
                        .noneMatch(run ->
                                source.replicationIds.contains(run.index().lastReplicationId()))) {
            throw new OperatorNeededException(
                    header.damage() != null
                            ? header.damage()
                                    + ". Restore that file from another copy of the backup, or choose another directory"
                            : folder + " is a backup of " + header.deployment()
                                    + ", not of " + source.deployment + " (they have no server in common)"
                                    + ". Choose another directory");
        }
    }

    /** The folder's retention. Format 1 does not store it, so it is then inferred from the time span of the moments. */
    private Duration retentionOf(@Nullable BackupFolder existing) {
        if (existing == null) {
            return DEFAULT_RETENTION;
        }
        Duration stored = existing.header().retention();
        if (stored != null) {
            return stored;
        }
        long days = Duration.between(
                        existing.oldestTime().orElse(Instant.EPOCH),
                        existing.latestTime().orElse(Instant.EPOCH))
                .toDays();
        if (days <= DEFAULT_RETENTION.toDays()) {
            return DEFAULT_RETENTION;
        }
        warnings.accept("This backup has no saved retention period, and its restore points span " + days
                + " days. Defaulting to --keep " + (days + 1) + "d so that none are deleted");
        return Duration.ofDays(days + 1);
    }

    /**
     * Gives a new name to the moment file that the previous process left open. This folder may be an old copy of a backup that later
     * completed and uploaded that file. An upload under the old name would then replace the complete file with this shorter one.
     */
    private void renameOpenMomentFile(BackupFolder existing) throws IOException {
        List<MomentFile> momentFiles = existing.metadata().periodicMomentFiles;
        MomentFile openFile = momentFiles.isEmpty() ? null : momentFiles.getLast();
        // The header lists only closed moment files, so an unlisted last file counts as open.
        if (openFile != null
                && !openFile.id().isFormat1()
                && !header.requiredFiles().containsKey(PrivateFiles.relativeName(folder, openFile.path()))) {
            FileId newId = FileId.withRandomTag(openFile.id().number());
            Disk.forceFile(openFile.path());
            PrivateFiles.rename(openFile.path(), openFile.path().resolveSibling(newId.toString()));
        }
    }

    /** Deletes what a killed process has left: its spools, and the runs that it was creating or deleting. */
    private void removeUnfinished() throws IOException {
        removeSpools();
        for (Path shard : FileId.listFiles(folder, BackupRun.SHARD_PREFIX).values()) {
            for (Path run : PrivateFiles.list(shard)) {
                if (run.getFileName().toString().matches(BackupRun.RUN_PREFIX + "[\\w-]+\\.tmp")) {
                    PrivateFiles.deleteRecursively(run);
                }
            }
        }
    }

    private void removeSpools() throws IOException {
        try {
            PrivateFiles.deleteRecursively(folder.resolve(SPOOL_FOLDER));
        } catch (AccessDeniedException e) {
            warnings.accept("An earlier backup process, run as another user, left " + e.getFile()
                    + " behind. It is not needed; delete it as that user");
        }
    }

    public Path folder() {
        return folder;
    }

    /** Reads the current state of the folder. Parsed moment files are cached across threads. */
    public BackupFolder read() {
        BackupFolder current = lastRead.reopen();
        lastRead = current;
        return current;
    }

    /** What {@link #read} returned last, or else the folder as this process found it. */
    public BackupFolder lastRead() {
        return lastRead;
    }

    /** The ID of this backup process, which is called a session. It sorts after all earlier file IDs, and before all new ones. */
    public FileId sessionId() {
        return sessionId;
    }

    /** How long moments are kept. */
    public synchronized Duration retention() {
        return Objects.requireNonNull(header.retention());
    }

    /** Replaces the header's list of files that must exist, from which a reader detects lost files. */
    synchronized void updateHeader(Map<String, BackupHeader.RequiredFile> files) throws IOException {
        if (!files.equals(header.requiredFiles()) || !header.equals(BackupHeader.read(folder))) {
            BackupHeader next = new BackupHeader(
                    header.deployment(), header.identity(), header.retention(), files, /* damage= */ null);
            next.write(folder);
            header = next;
        }
    }

    /** Creates a folder that buffers replication data until it is written to a run. */
    public synchronized Path createSpoolFolder() throws IOException {
        return PrivateFiles.createSubfolder(PrivateFiles.createSubfolder(folder.resolve(SPOOL_FOLDER))
                .resolve(sessionId.tag() + "-" + ++spoolCount));
    }

    synchronized FileId nextFileId(Instant now) {
        lastId = lastId.next(now);
        return lastId;
    }

    /** The name for a shard's next run. */
    public Path newRunPath(int shard, Instant now) throws IOException {
        return PrivateFiles.createSubfolder(folder.resolve(BackupRun.SHARD_PREFIX + shard))
                .resolve(BackupRun.RUN_PREFIX + nextFileId(now));
    }

    @Override
    public void close() throws IOException {
        try (lock) {
            removeSpools();
        }
    }
}
