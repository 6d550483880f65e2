package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.topology.internal.AtomicRename;
import dev.lockstep.topology.internal.FolderLock;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** File operations for backups. Files and folders are readable only by their owner, and are synced to survive a machine crash. */
final class PrivateFiles {

    /** The assumed limit for copying a backup folder. A file that seems older comes from storage that does not preserve timestamps. */
    private static final Duration MAX_COPY_DURATION = Duration.ofDays(1);

    private PrivateFiles() {}

    /** Creates the folder that the user specified, if it is missing. */
    static Path createRootFolder(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) {
            OwnerOnly.createDirectories(folder);
            Disk.forceDirectory(parent(folder));
        }
        return folder;
    }

    /** Creates a folder with its parent's owner, if it is missing. */
    static Path createSubfolder(Path folder) throws IOException {
        return inheritParentOwner(createRootFolder(folder));
    }

    /** Gives a file that root has made to the owner of its folder, who could not read it otherwise. */
    private static Path inheritParentOwner(Path created) throws IOException {
        PosixFileAttributeView attributes =
                Files.getFileAttributeView(created, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
        if (attributes != null) {
            PosixFileAttributes parentAttributes = Files.readAttributes(parent(created), PosixFileAttributes.class);
            if (!attributes.getOwner().equals(parentAttributes.owner())) {
                try {
                    attributes.setOwner(parentAttributes.owner());
                    attributes.setGroup(parentAttributes.group());
                } catch (FileSystemException e) {
                    // only root may change the owner; another user has the folder owner's permission
                }
            }
        }
        return created;
    }

    /** @param errorForPid builds the error message from the PID of the process that holds the lock */
    static FolderLock lock(Path file, UnaryOperator<String> errorForPid) throws IOException {
        if (Files.notExists(file)) {
            create(file).close(); // only before the lock: closing any channel to the file would release it
        }
        return FolderLock.acquire(file, pid -> new OperatorNeededException(errorForPid.apply(pid)))
                .writePid();
    }

    /** Opens an empty file, in place of any that has this name. */
    static FileChannel create(Path file) throws IOException {
        FileChannel channel = OwnerOnly.open(
                file,
                StandardOpenOption.CREATE,
                StandardOpenOption.TRUNCATE_EXISTING,
                StandardOpenOption.WRITE,
                LinkOption.NOFOLLOW_LINKS);
        try {
            inheritParentOwner(file);
            return channel;
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    static void replaceAtomically(Path file, String text) throws IOException {
        Path tempFile = tempPath(file);
        try (FileChannel channel = create(tempFile)) {
            Disk.write(channel, StandardCharsets.UTF_8.encode(text));
            channel.force(true);
        }
        rename(tempFile, file);
    }

    static void rename(Path from, Path to) throws IOException {
        AtomicRename.rename(from, to);
        Disk.forceDirectory(parent(to));
    }

    /** -1 if there is no such file. */
    static long size(Path file) throws IOException {
        try {
            return Files.size(file);
        } catch (NoSuchFileException e) {
            return -1;
        }
    }

    /**
     * Whether a file is short or missing only because the backup folder was copied while the backup ran.
     *
     * <p>In such a copy, a short file has a modification time before {@code earliestCompletion}. If the file is missing, its folder has a
     * modification time before {@code earliestCreation}. A real truncation or deletion leaves a later time.
     */
    static boolean wasCopiedWhileRunning(Path file, Instant earliestCreation, Instant earliestCompletion)
            throws IOException {
        Path nearestExisting = file.toAbsolutePath();
        while (Files.notExists(nearestExisting)) {
            nearestExisting = parent(nearestExisting);
        }
        long modifiedSeconds =
                Files.getLastModifiedTime(nearestExisting).toInstant().getEpochSecond(); // tar keeps only seconds
        long expectedSeconds = (nearestExisting.equals(file.toAbsolutePath()) ? earliestCompletion : earliestCreation)
                .getEpochSecond();
        return modifiedSeconds < expectedSeconds - 1
                && modifiedSeconds > expectedSeconds - MAX_COPY_DURATION.toSeconds();
    }

    /** The entries of a folder; none if there is no such folder. */
    static List<Path> list(Path folder) throws IOException {
        try (Stream<Path> entries = Files.list(folder)) {
            return entries.sorted().toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    /** The entries of a folder that the user has named. */
    static List<Path> listRootFolder(Path folder) throws IOException {
        if (Files.isRegularFile(folder)) {
            throw new OperatorNeededException(folder + " is a file; expected a new or empty directory");
        }
        return list(folder);
    }

    /** The path of a file or folder while it is being created or deleted. Readers ignore it. */
    static Path tempPath(Path path) {
        return path.resolveSibling(path.getFileName() + ".tmp");
    }

    static void deleteRecursively(Path folder) throws IOException {
        if (Files.exists(folder)) {
            Spool.remove(folder);
        }
    }

    /** The name under which a backup lists and uploads a file. It has forward slashes on every system. */
    static String relativeName(Path folder, Path file) {
        return folder.relativize(file).toString().replace(folder.getFileSystem().getSeparator(), "/");
    }

    private static Path parent(Path path) {
        return Objects.requireNonNull(path.toAbsolutePath().getParent());
    }
}
