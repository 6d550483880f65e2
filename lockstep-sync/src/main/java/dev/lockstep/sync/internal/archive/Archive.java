package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.outlet.DeploymentIdentity;
import dev.lockstep.sync.internal.spool.FolderLock;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/** The folder of a backup, held by the one process that writes it. Thread-safe. */
public final class Archive implements AutoCloseable {

    private static final String LOCK = ".lock";
    private static final String SPOOL = ".spool";

    private final Path folder;
    private final FolderLock lock;
    private final Map<Integer, Integer> lastRun = new HashMap<>();
    private final AtomicInteger spools = new AtomicInteger();

    private Archive(Path folder, FolderLock lock) {
        this.folder = folder;
        this.lock = lock;
    }

    /**
     * Takes a new folder, or one that has a backup of the same deployment.
     *
     * @param deployment its URI without secrets and options
     * @param histories of its primaries
     * @throws OperatorNeededException if the folder has something else, or another process has it
     */
    public static Archive open(Path path, String deployment, DeploymentIdentity identity, Set<String> histories)
            throws IOException {
        if (BackupFolder.isOne(path)) {
            requireSame(path, deployment, identity, histories);
        } else if (PrivateFiles.listChosen(path).stream()
                .anyMatch(
                        file -> !file.getFileName().toString().matches("\\.lock|lost\\+found|lockstep-backup\\.tmp"))) {
            throw new OperatorNeededException(path + " has files, and is no backup; expected a new or an empty folder");
        }
        Path folder = PrivateFiles.folder(path).toRealPath();
        Archive archive = new Archive(
                folder,
                PrivateFiles.lock(
                        folder.resolve(LOCK),
                        pid -> "Another backup writes to " + folder + ", in process " + pid
                                + ". Stop it, or choose another folder"));
        try {
            FolderHead head = new FolderHead(deployment, identity.toString());
            if (!BackupFolder.isOne(folder) || !head.equals(FolderHead.read(folder))) { // the disk may be full
                head.write(folder);
            }
            archive.removeUnfinished();
            return archive;
        } catch (IOException e) {
            archive.close();
            throw e;
        }
    }

    private static void requireSame(Path folder, String deployment, DeploymentIdentity identity, Set<String> histories)
            throws IOException {
        FolderHead head = FolderHead.read(folder);
        if (!head.deployment().equals(deployment)
                && !identity.isSameAs(head.identity())
                && BackupFolder.open(folder).runs().stream()
                        .noneMatch(run -> histories.contains(run.record().history()))) {
            throw new OperatorNeededException(folder + " is a backup of " + head.deployment() + ", and " + deployment
                    + " has none of its servers. Choose another folder");
        }
    }

    private void removeUnfinished() throws IOException {
        PrivateFiles.delete(folder.resolve(SPOOL));
        for (Path shard : PrivateFiles.numbered(folder, Run.SHARD).values()) {
            for (Path run : PrivateFiles.list(shard)) {
                if (run.getFileName().toString().matches(Run.PREFIX + "\\d+\\.tmp")) {
                    PrivateFiles.delete(run);
                }
            }
        }
    }

    public Path folder() {
        return folder;
    }

    /** A new folder for what has arrived and is not in a run yet. */
    public Path newSpool() throws IOException {
        return PrivateFiles.folder(folder.resolve(SPOOL).resolve(Integer.toString(spools.incrementAndGet())));
    }

    /** The name for a shard's next run. */
    public synchronized Path newRun(int shard) throws IOException {
        Path its = PrivateFiles.folder(folder.resolve(Run.SHARD + shard));
        NavigableMap<Integer, Path> runs = PrivateFiles.numbered(its, Run.PREFIX);
        int number = Math.max(lastRun.getOrDefault(shard, 0), runs.isEmpty() ? 0 : runs.lastKey()) + 1;
        lastRun.put(shard, number);
        return its.resolve(Run.PREFIX + number);
    }

    @Override
    public void close() throws IOException {
        try (lock) {
            PrivateFiles.delete(folder.resolve(SPOOL));
        }
    }
}
