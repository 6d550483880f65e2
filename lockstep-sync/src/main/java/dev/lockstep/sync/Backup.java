package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.backup.archive.BackupArchive;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MomentLog;
import dev.lockstep.sync.internal.backup.archive.Retention;
import dev.lockstep.sync.internal.backup.recorder.BackupOptions;
import dev.lockstep.sync.internal.backup.recorder.BackupSource;
import dev.lockstep.sync.internal.backup.recorder.BackupSupervisor;
import dev.lockstep.sync.internal.backup.recorder.ExactMoment;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.NetworkThreads;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/**
 * A continuous backup: stores a snapshot of each shard and every later write in a folder. {@link Restore} restores any recorded point in
 * time, called a <em>moment</em>. Immutable; every setter returns a new object.
 *
 * <pre>{@code
 * Backup.of(Deployment.parse("redis-cluster://10.0.0.1:7000"), Path.of("backup")).once();
 * }</pre>
 *
 * <p>A backup writes nothing to the source. It resumes when it is restarted with the same folder.
 */
public final class Backup {

    private final Deployment source;
    private final Path folder;
    private final BackupOptions options;

    private Backup(Deployment source, Path folder, BackupOptions options) {
        this.source = source;
        this.folder = folder;
        this.options = options;
    }

    /**
     * Creates a backup of {@code source} with the default options.
     *
     * @param folder a new or empty folder, or an existing backup of the same deployment
     * @throws IllegalArgumentException if the URI names a database
     */
    public static Backup of(Deployment source, Path folder) {
        if (source.database() != 0) {
            throw new IllegalArgumentException("The URI selects database " + source.database()
                    + ", but a backup includes all databases; remove the database from the URI");
        }
        return new Backup(source, folder, new BackupOptions());
    }

    /** How often each shard gets a new snapshot; 24 hours if not set. A shard with many writes gets its next snapshot sooner. */
    public Backup every(Duration time) {
        return with(next -> next.snapshotInterval = requireAtLeastOneSecond("The snapshot interval", time));
    }

    /**
     * How long moments stay restorable. It is stored in the folder; a new folder defaults to 7 days. The two latest snapshots and their
     * writes are always kept. If the source loses many keys, the moment before its largest loss is <em>pinned</em>: kept until
     * {@link #release} is called.
     */
    public Backup keep(Duration time) {
        return with(next -> next.retention = requireAtLeastOneSecond("The retention period", time));
    }

    /** Whether data older than {@link #keep} is deleted; on if not set. This setting is not stored in the folder. */
    public Backup delete(boolean delete) {
        return with(next -> next.deletesExpired = delete);
    }

    /**
     * How far the uploads made by the {@link #after} program may lag; an hour if not set. Files are finished for upload after two thirds of
     * that time.
     */
    public Backup uploadLag(Duration time) {
        return with(next -> next.maxUploadLag = requireAtLeastOneSecond("The maximum upload lag", time));
    }

    /** How often to record an exact moment, as {@link #moment} does; never if not set. */
    public Backup momentEvery(Duration time) {
        return with(next -> next.exactMomentInterval = requireAtLeastOneSecond("The restore point interval", time));
    }

    private static Duration requireAtLeastOneSecond(String name, Duration time) {
        if (time.toSeconds() < 1) {
            throw new IllegalArgumentException(name + " must be at least 1 s, but was " + time.toMillis() + " ms");
        }
        return time;
    }

    /**
     * Compresses each finished file with gzip. Redis cannot load such files directly, but {@link Restore#into} decompresses them. Off if
     * not set.
     */
    public Backup pack(boolean pack) {
        return with(next -> next.compresses = pack);
    }

    /**
     * Runs a program, typically an upload, for each finished file. It runs in the backup folder, without a shell, and is retried if it
     * fails.
     *
     * @param command the program and its arguments; the file's relative path is appended
     */
    public Backup after(List<String> command) {
        return with(next -> next.uploadCommand = List.copyOf(command));
    }

    /** Starts even if the replication backlog would fill the source's {@code maxmemory}; see {@link SyncSettings#ignoreSourceMemory}. */
    public Backup ignoreSourceMemory(boolean ignore) {
        return with(next -> next.ignoresSourceMemory = ignore);
    }

    /** The name of PSYNC, if the source has renamed it; see {@link SyncSettings#psyncCommand(String)}. */
    public Backup psyncCommand(String name) {
        return with(next -> next.psyncName = next.psyncName.with(name));
    }

    /** The name of PSYNC at one node; see {@link SyncSettings#psyncCommand(NodeAddress, String)}. */
    public Backup psyncCommand(NodeAddress node, String name) {
        return with(next -> next.psyncName = next.psyncName.with(node, name));
    }

    public Backup listener(BackupListener listener) {
        return with(next -> next.listener = listener);
    }

    private Backup with(Consumer<BackupOptions> change) {
        return new Backup(source, folder, options.with(change));
    }

    /**
     * Backs up until the thread is interrupted. Once started, the backup survives failures of the source and the disk.
     *
     * @throws dev.lockstep.topology.TopologyException if the source cannot be reached at the start
     * @throws SyncException if the source refuses PSYNC, or the folder is in use or has other content
     */
    public void run() throws InterruptedException {
        backUp(/* once= */ false);
    }

    /**
     * As {@link #run}, but returns as soon as a restorable moment recorded by this call is on disk.
     *
     * @throws SyncException also if the backup stalls for five minutes, the source sends data that a restore could not read, or the
     *     {@link #after} program fails
     */
    public BackupState once() throws InterruptedException {
        backUp(/* once= */ true);
        return BackupState.of(folder);
    }

    /**
     * Adds an exact moment (one that is consistent across all shards) to a backup running in this or another process. Pauses the source's
     * writes, usually for 25 ms plus a tick of the server's timer, and waits until the folder has all earlier writes.
     *
     * @throws IllegalArgumentException unless the name consists of 1 to 64 ASCII letters, digits, '_', '.' and '-', and starts with a
     *     letter
     * @throws SyncException if the name is taken, or no backup of this source is running
     */
    public BackupState moment(String name) throws InterruptedException {
        MomentLog.checkName(name);
        withSource(backupSource -> ExactMoment.add(backupSource, folder, name, Clock.systemUTC()));
        return BackupState.of(folder);
    }

    /**
     * Unpins a {@linkplain BackupListing.Incident#pinned pinned} moment, so that it expires normally. Contacts no server, and is safe while
     * a backup runs.
     *
     * @throws SyncException if no recorded loss of keys has a moment of this name
     */
    public static void release(Path folder, String name) {
        try {
            Retention.release(BackupFolder.open(folder), name);
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        } catch (IOException e) {
            throw new SyncException(
                    "Cannot unpin '" + name + "' in the backup " + folder + ": " + FileText.describeWithPath(e), e);
        }
    }

    private void backUp(boolean once) throws InterruptedException {
        Clock clock = Clock.systemUTC();
        withSource(backupSource -> {
            try (BackupArchive archive = backupSource.openArchive(folder, clock.instant())) {
                new BackupSupervisor(backupSource, archive, options, clock).backUp(once);
            }
        });
    }

    private interface SourceTask {
        void run(BackupSource backupSource) throws IOException, RetryLaterException, InterruptedException;
    }

    private void withSource(SourceTask task) throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(source, threads, "lockstep-moments");
                BackupSource backupSource = new BackupSource(access, options, System::nanoTime)) {
            task.run(backupSource);
        } catch (OperatorNeededException e) {
            throw SyncException.fromStartupFailure(e);
        } catch (RetryLaterException e) {
            throw SyncException.fromStartupFailure(
                    new SyncException("The source is not ready: " + e.getMessage() + ". Try again", e));
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            throw new SyncException("The backup in " + folder + " failed: " + FileText.describeWithPath(e), e);
        }
    }
}
