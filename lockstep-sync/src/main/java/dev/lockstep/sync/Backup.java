package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.Archive;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.archive.Retention;
import dev.lockstep.sync.internal.backup.BackupOptions;
import dev.lockstep.sync.internal.backup.BackupSource;
import dev.lockstep.sync.internal.backup.BackupSupervisor;
import dev.lockstep.sync.internal.backup.ExactMoment;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.NodeAddress;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/**
 * Keeps a snapshot of each shard of a deployment and every later write in a folder, from which {@link Restore} brings back a moment.
 * Immutable; every setter returns a new object.
 *
 * <pre>{@code
 * Backup.of(Deployment.parse("redis-cluster://10.0.0.1:7000"), Path.of("backup")).once();
 * }</pre>
 *
 * <p>It writes nothing to the source. Started again with the same folder, it continues.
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
     * @param folder a new or an empty one, or a backup of the same deployment
     * @throws IllegalArgumentException if the URI names a database
     */
    public static Backup of(Deployment source, Path folder) {
        if (source.database() != 0) {
            throw new IllegalArgumentException(
                    "The URI names database " + source.database() + ", and a backup takes all databases; leave it out");
        }
        return new Backup(source, folder, new BackupOptions());
    }

    /** How often each shard gets a new snapshot; 24 hours if not set. It gets one sooner if much is written. */
    public Backup every(Duration time) {
        return with(next -> next.every = checked(time));
    }

    /**
     * How long moments are kept. The folder remembers it, and a new one keeps 7 days. The two latest runs always stay, and so does
     * the moment before the source's largest loss of keys, until {@link #release}.
     */
    public Backup keep(Duration time) {
        return with(next -> next.keep = checked(time));
    }

    /** Whether it deletes what is older than {@link #keep}; on if not set. The folder does not remember this. */
    public Backup delete(boolean delete) {
        return with(next -> next.deletes = delete);
    }

    /** By how much the copy of {@link #after} may be behind; an hour if not set. It closes its files after two thirds of that time. */
    public Backup uploadLag(Duration time) {
        return with(next -> next.uploadLag = checked(time));
    }

    /** How often it makes an exact moment, as {@link #moment} does; never if not set. */
    public Backup momentEvery(Duration time) {
        return with(next -> next.momentEvery = checked(time));
    }

    private static Duration checked(Duration time) {
        if (time.toSeconds() < 1) {
            throw new IllegalArgumentException("A time of " + time.toMillis() + " ms; expected a second or more");
        }
        return time;
    }

    /** Packs each closed file with gzip. A server cannot load it then, but {@link Restore#into} unpacks it. Off if not set. */
    public Backup pack(boolean pack) {
        return with(next -> next.packs = pack);
    }

    /**
     * Runs a program in the folder for each closed file, without a shell, and again later if it fails.
     *
     * @param command the program and its arguments; the file's path within the folder is added
     */
    public Backup after(List<String> command) {
        return with(next -> next.after = List.copyOf(command));
    }

    /** As {@link SyncSettings#ignoreSourceMemory}. */
    public Backup ignoreSourceMemory(boolean ignore) {
        return with(next -> next.ignoresSourceMemory = ignore);
    }

    /** As {@link SyncSettings#psyncCommand(String)}. */
    public Backup psyncCommand(String name) {
        return with(next -> next.psync = next.psync.with(name));
    }

    /** As {@link SyncSettings#psyncCommand(NodeAddress, String)}. */
    public Backup psyncCommand(NodeAddress node, String name) {
        return with(next -> next.psync = next.psync.with(node, name));
    }

    public Backup listener(BackupListener listener) {
        return with(next -> next.listener = listener);
    }

    private Backup with(Consumer<BackupOptions> change) {
        return new Backup(source, folder, options.with(change));
    }

    /**
     * Backs up until the thread is interrupted. No failure of the source or the disk ends it once it has begun.
     *
     * @throws dev.lockstep.topology.TopologyException if the source cannot be reached at the start
     * @throws SyncException if the source refuses PSYNC, or the folder is in use or has something else
     */
    public void run() throws InterruptedException {
        backUp(false);
    }

    /**
     * As {@link #run}, but returns as soon as the disk has a sound moment of this call.
     *
     * @throws SyncException also if it is held up for five minutes, or a file could not be handed on
     */
    public BackupState once() throws InterruptedException {
        backUp(true);
        return BackupState.of(folder);
    }

    /**
     * Adds an exact moment to a running backup, of this process or another. It pauses the source's writes, usually for 25 ms and a tick
     * of the server's timer, and waits until the folder has all earlier writes.
     *
     * @throws IllegalArgumentException unless the name has 1 to 64 of ASCII's letters and digits, '_', '.' and '-', the first a letter
     * @throws SyncException if the name is taken, or no backup of this source is running
     */
    public BackupState moment(String name) throws InterruptedException {
        MomentLog.checkName(name);
        connected(servers -> ExactMoment.add(servers, folder, name, Clock.systemUTC()));
        return BackupState.of(folder);
    }

    /**
     * Lets a {@linkplain BackupListing.Incident#pinned pinned} moment expire as any other. It asks no server, and a backup may be running.
     *
     * @throws SyncException if no incident has a moment of this name
     */
    public static void release(Path folder, String name) {
        try {
            Retention.release(BackupFolder.open(folder), name);
        } catch (OperatorNeededException e) {
            throw e.forUser();
        } catch (IOException e) {
            throw new SyncException("The backup in " + folder + " cannot be written: " + e, e);
        }
    }

    private void backUp(boolean once) throws InterruptedException {
        Clock clock = Clock.systemUTC();
        connected(servers -> {
            try (Archive archive = servers.open(folder, clock.instant())) {
                new BackupSupervisor(servers, archive, options, clock).backUp(once);
            }
        });
    }

    private interface Task {
        void run(BackupSource servers) throws IOException, RetryLaterException, InterruptedException;
    }

    private void connected(Task task) throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(source, threads, "lockstep-moments");
                BackupSource servers = new BackupSource(access, options, System::nanoTime)) {
            task.run(servers);
        } catch (OperatorNeededException e) {
            throw SyncException.atStart(e);
        } catch (RetryLaterException e) {
            throw SyncException.atStart(
                    new SyncException("The source is not ready: " + e.getMessage() + ". Try again", e));
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            throw new SyncException("The backup in " + folder + " failed: " + e, e);
        }
    }
}
