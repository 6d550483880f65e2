package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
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

/** The folder of a backup, held by the one process that writes it. Thread-safe. */
public final class Archive implements AutoCloseable {
    private static final String LOCK = ".lock";
    private static final String SPOOL = ".spool";
    private static final Duration USUAL_KEEP = Duration.ofDays(7);

    private final Path folder;
    private final FolderLock lock;
    private final Consumer<String> warnings;
    private final Serial session;
    private Serial last;
    private FolderHead head;
    private int spools;
    private volatile BackupFolder lastRead;

    /**
     * The deployment that is backed up.
     *
     * @param deployment its URI without secrets and options
     * @param histories of its primaries
     */
    public record Source(String deployment, String identity, Predicate<String> hasIdentity, Set<String> histories) {}

    private Archive(
            Path folder,
            FolderLock lock,
            Source source,
            @Nullable Duration keep,
            Instant now,
            Consumer<String> warnings)
            throws IOException {
        this.folder = folder;
        this.lock = lock;
        this.warnings = warnings;
        BackupFolder before = BackupFolder.isOne(folder) ? BackupFolder.open(folder) : null;
        this.session = Serial.random(Math.max(
                now.getEpochSecond(),
                before == null ? 0 : before.files().highestNumber + 2)); // RunIndex.handedAs needs one number below it
        this.last = session;
        this.head = new FolderHead(
                source.deployment,
                source.identity,
                keep != null ? keep : before == null ? USUAL_KEEP : keepOf(before),
                before == null ? Map.of() : before.head().listed(),
                null);
        if (before != null && before.head().damage() != null) {
            warnings.accept(before.head().damage() + ". It is written anew");
        }
        if (before == null || !head.equals(before.head())) { // no needless write, since the disk may be full
            head.write(folder);
        }
        removeUnfinished();
        if (before != null) {
            renameOpenMoments(before);
        }
        this.lastRead = before != null ? before : BackupFolder.open(folder);
    }

    /**
     * Takes a new folder, or one that has a backup of the same deployment.
     *
     * @param keep how long moments are kept from now on; null for as long as before
     * @throws OperatorNeededException if the folder has something else, or another process has it
     */
    public static Archive open(
            Path path, Source source, @Nullable Duration keep, Instant now, Consumer<String> warnings)
            throws IOException {
        if (BackupFolder.isOne(path)) {
            requireSame(path, source);
        } else if (PrivateFiles.listUserFolder(path).stream()
                .anyMatch(
                        file -> !file.getFileName().toString().matches("\\.lock|lost\\+found|lockstep-backup\\.tmp"))) {
            throw new OperatorNeededException(path + " has files, and is no backup; expected a new or an empty folder");
        }
        Path folder = PrivateFiles.userFolder(path).toRealPath();
        FolderLock lock = PrivateFiles.lock(
                folder.resolve(LOCK),
                pid -> "Another backup writes to " + folder + ", in process " + pid
                        + ". Stop it, or choose another folder");
        try {
            return new Archive(folder, lock, source, keep, now, warnings);
        } catch (IOException | RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    /**
     * The backup checks this before it takes the lock, so that it writes nothing into another source's folder. Once it has the lock, it
     * reads the folder again.
     */
    private static void requireSame(Path folder, Source source) throws IOException {
        FolderHead head = FolderHead.read(folder);
        if (!head.deployment().equals(source.deployment)
                && !source.hasIdentity.test(head.identity())
                && BackupFolder.open(folder).runs().stream()
                        .noneMatch(run -> source.histories.contains(run.index().history()))) {
            throw new OperatorNeededException(
                    head.damage() != null
                            ? head.damage()
                                    + ". Take that file from another copy of the backup, or choose another folder"
                            : folder + " is a backup of " + head.deployment() + ", and " + source.deployment
                                    + " has none of its servers. Choose another folder");
        }
    }

    /** A folder of format 1 does not know its retention, but its oldest moment shows it. */
    private Duration keepOf(BackupFolder before) {
        Duration known = before.head().keep();
        if (known != null) {
            return known;
        }
        long days = Duration.between(
                        before.oldestTime().orElse(Instant.EPOCH),
                        before.latestTime().orElse(Instant.EPOCH))
                .toDays();
        if (days <= USUAL_KEEP.toDays()) {
            return USUAL_KEEP;
        }
        warnings.accept("The folder has moments of " + days + " days, and does not know its --keep. It keeps "
                + (days + 1) + "d from now on, until you give another --keep");
        return Duration.ofDays(days + 1);
    }

    /** Gives the last open file of moments a new name. This may be an old copy of the folder, and an upload under the old name would
     * then overwrite the whole file with its beginning. */
    private void renameOpenMoments(BackupFolder before) throws IOException {
        List<MomentFile> all = before.files().byClock;
        MomentFile open = all.isEmpty() ? null : all.get(all.size() - 1);
        if (open != null
                && !open.serial().isOfFormat1()
                && !head.listed().containsKey(folder.relativize(open.path()).toString())) {
            PrivateFiles.force(open.path());
            PrivateFiles.rename(
                    open.path(),
                    open.path()
                            .resolveSibling(
                                    Serial.random(open.serial().number()).toString()));
        }
    }

    private void removeUnfinished() throws IOException {
        removeSpools();
        for (Path shard : Serial.in(folder, Run.SHARD).values()) {
            for (Path run : PrivateFiles.list(shard)) {
                if (run.getFileName().toString().matches(Run.PREFIX + "[\\w-]+\\.tmp")) {
                    PrivateFiles.delete(run);
                }
            }
        }
    }

    private void removeSpools() throws IOException {
        try {
            PrivateFiles.delete(folder.resolve(SPOOL));
        } catch (AccessDeniedException e) {
            warnings.accept(
                    "A backup of another user has left " + e.getFile() + ". Nothing needs it; delete it as that user");
        }
    }

    public Path folder() {
        return folder;
    }

    /** The folder as it is now. All threads share what they have read of its files of moments. */
    public BackupFolder read() {
        BackupFolder now = lastRead.reopen();
        lastRead = now;
        return now;
    }

    /** What {@link #read} returned last, or else the folder as this process found it. */
    public BackupFolder lastRead() {
        return lastRead;
    }

    /** The serial of this process. It sorts after all that the folder had, and before all new ones. */
    public Serial session() {
        return session;
    }

    /** How long moments are kept. */
    public synchronized Duration keep() {
        return Objects.requireNonNull(head.keep());
    }

    /** Replaces the list of what the folder must have. */
    synchronized void updateHead(Map<String, FolderHead.Listed> files) throws IOException {
        if (!files.equals(head.listed()) || !head.equals(FolderHead.read(folder))) {
            FolderHead next = new FolderHead(head.deployment(), head.identity(), head.keep(), files, null);
            next.write(folder);
            head = next;
        }
    }

    /** A new folder for what has arrived and is not in a run yet. */
    public synchronized Path newSpool() throws IOException {
        return PrivateFiles.folder(PrivateFiles.folder(folder.resolve(SPOOL)).resolve(session.tag() + "-" + ++spools));
    }

    synchronized Serial newSerial(Instant now) {
        last = last.next(now);
        return last;
    }

    /** The name for a shard's next run. */
    public Path newRun(int shard, Instant now) throws IOException {
        return PrivateFiles.folder(folder.resolve(Run.SHARD + shard)).resolve(Run.PREFIX + newSerial(now));
    }

    @Override
    public void close() throws IOException {
        try (lock) {
            removeSpools();
        }
    }
}
