package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.FolderLock;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An on-disk buffer that keeps one source shard's snapshot and replication stream until the target has applied them. One process at a time
 * may use its folder. Thread-safe.
 */
public final class Spool implements AutoCloseable {
    /* Each full copy begins a generation. The previous one stays readable until it is discarded, so that its reader can finish. It is
     * discarded at once only if its snapshot is incomplete, and so useless. When the spool is opened, only the latest complete generation
     * is kept, since a source that answered with a full copy cannot continue an earlier one.
     *
     * All files together stay within the limit. A full spool refuses bytes, and never drops them. The receiver must then close its
     * connection: with an unread socket the source would buffer the stream in its own memory. When there is room again, the source is asked
     * to continue. If its backlog no longer reaches back that far, it sends a full copy. */

    private static final Logger LOG = LoggerFactory.getLogger(Spool.class);
    private static final String FOLDER_PREFIX = "generation-";
    private static final String LOCK = "lock";

    private final Path folder;
    private final Shared shared;
    private final ExecutorService housekeeping;
    private final FolderLock lock;
    private final PollsFile pollsFile;
    private final List<String> recoveryWarnings = new ArrayList<>();

    // Guarded by this.
    private int lastGenerationNumber;
    private final List<Generation> opened = new ArrayList<>();
    private volatile @Nullable Generation current;

    /** What the generations of one spool share. */
    record Shared(SpoolSpace space, int segmentBytes, long marginBytes, Executor housekeeping) {}

    private Spool(Path folder, SpoolLimits limits, FolderLock lock) {
        this.folder = folder;
        this.lock = lock;
        this.pollsFile = new PollsFile(folder.resolve("polls"));
        this.housekeeping = Executors.newSingleThreadExecutor(
                Thread.ofPlatform().daemon().name("lockstep-spool").factory());
        this.shared = new Shared(
                new SpoolSpace(limits.maxBytes()), limits.segmentBytes(), limits.marginBytes(), this::runInBackground);
    }

    /**
     * Opens the spool in a folder, which is made if it is missing.
     *
     * @throws OperatorNeededException if another process has the folder, or it cannot be used
     */
    public static Spool open(Path folder, SpoolLimits limits) {
        try {
            OwnerOnly.createDirectories(folder);
            Path real = folder.toRealPath();
            FolderLock lock = FolderLock.acquire(real.resolve(LOCK), pid -> {
                String reason = "The spool directory " + real + " is in use by process " + pid + ". Stop that process";
                return cannotOpen(reason, null);
            });
            Spool spool = new Spool(real, limits, lock.writePid());
            try {
                spool.recover();
                return spool;
            } catch (IOException | RuntimeException e) {
                spool.close();
                throw e;
            }
        } catch (IOException e) {
            String reason = e instanceof FileAlreadyExistsException
                    ? e.getMessage() + " is not a directory"
                    : FileText.describeFailure(e).toString();
            throw cannotOpen(
                    "Cannot use the spool directory " + folder + ": " + reason
                            + ". Check its permissions and free space",
                    e);
        }
    }

    /** The advice to use another directory is kept out of the exception's reason, for callers that need this very folder. */
    private static OperatorNeededException cannotOpen(String reason, @Nullable IOException cause) {
        return new OperatorNeededException(reason + ", or use another directory.", reason, cause);
    }

    /** Runs a task in the background. If the spool is closed, the task is skipped, and the next {@link #open} cleans up instead. */
    private void runInBackground(Runnable task) {
        try {
            housekeeping.execute(task);
        } catch (RejectedExecutionException closed) {
            LOG.debug("The spool {} is closed", folder);
        }
    }

    /** The latest comes first. */
    private static List<Path> generationFolders(Path folder) throws IOException {
        try (Stream<Path> all = Files.list(folder)) {
            return all.filter(path -> path.getFileName().toString().matches(FOLDER_PREFIX + "\\d{6}"))
                    .sorted(Comparator.reverseOrder())
                    .toList();
        }
    }

    private void recover() throws IOException {
        for (Path candidate : generationFolders(folder)) {
            if (lastGenerationNumber == 0) {
                lastGenerationNumber =
                        Integer.parseInt(candidate.getFileName().toString().substring(FOLDER_PREFIX.length()));
            }
            if (current != null || !tryReopen(candidate)) {
                remove(candidate);
            }
        }
        recoveryWarnings.forEach(LOG::info);
    }

    /** Makes the generation in this folder the current one, if it is usable. */
    private boolean tryReopen(Path candidate) {
        long usedBefore = shared.space().usedBytes();
        try {
            Generation found = Generation.reopen(candidate, shared);
            current = found;
            opened.add(found);
            recoveryWarnings.addAll(found.recoveryWarnings());
            return true;
        } catch (IOException e) {
            shared.space().release(shared.space().usedBytes() - usedBefore);
            recoveryWarnings.add("Discarded " + candidate.getFileName()
                    + " from the spool directory, because it cannot be reused: " + e.getMessage());
            return false;
        }
    }

    /** Removes a folder and the files in it. */
    public static void remove(Path folder) throws IOException {
        try (Stream<Path> all = Files.walk(folder)) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(path);
            }
        }
    }

    /** Describes the damaged or unfinished data that was dropped when the spool was opened. */
    public List<String> recoveryWarnings() {
        return List.copyOf(recoveryWarnings);
    }

    public Path folder() {
        return folder;
    }

    public PollsFile pollsFile() {
        return pollsFile;
    }

    /** Whether the spool in a folder has followed this replication ID. It changes nothing, and takes no lock. */
    public static boolean hasFollowed(Path folder, String replicationId) throws IOException {
        for (Path generation : generationFolders(folder)) {
            try {
                if (SpoolRecord.read(generation).lineage().stream()
                        .anyMatch(section -> section.replicationId().equals(replicationId))) {
                    return true;
                }
            } catch (NoSuchFileException e) {
                // It is being created or removed.
            }
        }
        return false;
    }

    /** The generation to continue; null if there is none. */
    public @Nullable Generation current() {
        return current;
    }

    public long usedBytes() {
        return shared.space().usedBytes();
    }

    long limitBytes() {
        return shared.space().limitBytes();
    }

    /** Whether a spool that was full should receive again: an eighth of it is free. */
    public boolean hasRoom() {
        return shared.space().hasRoom();
    }

    /** Begins a generation for a full resynchronization, whose snapshot has this replication ID and offset. */
    public Generation beginCopy(String replicationId, long offset) throws IOException {
        // Database 0, since a SELECT follows each snapshot.
        return begin(new StreamStart(replicationId, offset, 0), /* withSnapshot= */ true);
    }

    /** Begins a generation without a snapshot, because the target has everything before this position. */
    public Generation beginStream(StreamStart start) throws IOException {
        return begin(start, /* withSnapshot= */ false);
    }

    private synchronized Generation begin(StreamStart origin, boolean withSnapshot) throws IOException {
        Generation before = current;
        if (before != null && !before.canContinue()) {
            current = null;
            before.discard("the source started another full resync before this one was complete");
        }
        lastGenerationNumber++;
        Generation next = Generation.create(
                folder.resolve(String.format("%s%06d", FOLDER_PREFIX, lastGenerationNumber)),
                origin,
                withSnapshot,
                shared);
        opened.removeIf(Generation::isDiscarded);
        opened.add(next);
        current = next;
        return next;
    }

    /** Discards a generation, and leaves the spool without a current one if it was that. */
    public synchronized void abandon(Generation generation, String reason) {
        if (current == generation) {
            current = null;
        }
        generation.discard(reason);
    }

    /** Finishes the background tasks, and releases the folder. Readers get an exception. */
    @Override
    public void close() {
        boolean interrupted = stopHousekeeping();
        try (lock;
                pollsFile) {
            synchronized (this) {
                for (Generation generation : opened) {
                    generation.close();
                }
            }
        } catch (IOException e) {
            throw new OperatorNeededException("Cannot close the spool directory " + folder + ": " + e, e);
        } finally {
            if (interrupted) { // only now, since an interrupt would fail the last writes
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Lets pending writes finish, also in an interrupted thread. Clears the interrupt, and returns whether there was one. */
    private boolean stopHousekeeping() {
        boolean interrupted = Thread.interrupted();
        housekeeping.shutdown();
        try {
            housekeeping.awaitTermination(60, TimeUnit.SECONDS);
            return interrupted;
        } catch (InterruptedException _) {
            return true;
        } finally {
            housekeeping.shutdownNow();
        }
    }
}
