package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.internal.FolderLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Makes files and folders that only their owner reads, and that outlast a crash of the machine. */
final class PrivateFiles {

    /** No copy of a folder takes longer. A file that seems older comes from a store that keeps no times. */
    private static final Duration LONGEST_COPY = Duration.ofDays(1);

    private PrivateFiles() {}

    /** Makes the folder that the user has named, if there is none. */
    static Path userFolder(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) {
            Files.createDirectories(folder, permissions(folder, "rwx------"));
            force(parent(folder));
        }
        return folder;
    }

    /** Makes a folder within that one, if there is none. */
    static Path folder(Path folder) throws IOException {
        return giveToFolderOwner(userFolder(folder));
    }

    /** Gives a file that root has made to the owner of its folder, who could not read it otherwise. */
    private static Path giveToFolderOwner(Path made) throws IOException {
        PosixFileAttributeView own =
                Files.getFileAttributeView(made, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
        if (own != null) {
            PosixFileAttributes folder = Files.readAttributes(parent(made), PosixFileAttributes.class);
            if (!own.getOwner().equals(folder.owner())) {
                try {
                    own.setOwner(folder.owner());
                    own.setGroup(folder.group());
                } catch (FileSystemException e) {
                    // Only root may. Another user writes here because the folder's owner has allowed it.
                }
            }
        }
        return made;
    }

    /** @param refusal makes the message from the ID of the process that has the folder */
    static FolderLock lock(Path file, UnaryOperator<String> refusal) throws IOException {
        if (Files.notExists(file)) {
            create(file).close(); // only before the lock: closing any channel to the file would release it
        }
        return FolderLock.take(
                        file, pid -> new OperatorNeededException(refusal.apply(pid)), permissions(file, "rw-------"))
                .signed();
    }

    /** Opens an empty file, in place of any that has this name. */
    static FileChannel create(Path file) throws IOException {
        FileChannel channel = FileChannel.open(
                file,
                Set.of(
                        StandardOpenOption.CREATE,
                        StandardOpenOption.TRUNCATE_EXISTING,
                        StandardOpenOption.WRITE,
                        LinkOption.NOFOLLOW_LINKS),
                permissions(file, "rw-------"));
        try {
            giveToFolderOwner(file);
            return channel;
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    /** Replaces a file at once: a reader sees the old text or the new one. */
    static void replace(Path file, String text) throws IOException {
        Path draft = draft(file);
        try (FileChannel channel = create(draft)) {
            write(channel, StandardCharsets.UTF_8.encode(text));
            channel.force(true);
        }
        rename(draft, file);
    }

    static void write(FileChannel channel, ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            channel.write(bytes);
        }
    }

    static void rename(Path from, Path to) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        force(parent(to));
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
     * Whether a file is short or missing only because this is a copy of a running backup, which read the file before it read the list
     * that names it. Whatever cuts or deletes a file leaves a later time on it, or on its folder.
     *
     * @param made a time before which the file did not exist
     * @param written a time before which it was not whole
     */
    static boolean wasCopiedEarly(Path file, Instant made, Instant written) throws IOException {
        Path seen = file.toAbsolutePath();
        while (Files.notExists(seen)) {
            seen = parent(seen);
        }
        long changed = Files.getLastModifiedTime(seen).toInstant().getEpochSecond(); // tar keeps only seconds
        long bound = (seen.equals(file.toAbsolutePath()) ? written : made).getEpochSecond();
        return changed < bound - 1 && changed > bound - LONGEST_COPY.toSeconds();
    }

    /** The entries of a folder; none if there is no such folder. */
    static List<Path> list(Path folder) throws IOException {
        try (Stream<Path> all = Files.list(folder)) {
            return all.sorted().toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    /** The entries of a folder that the user has named. */
    static List<Path> listUserFolder(Path folder) throws IOException {
        if (Files.isRegularFile(folder)) {
            throw new OperatorNeededException(folder + " is a file; expected a new or an empty folder");
        }
        return list(folder);
    }

    /** The name of a file or folder while it is being made or deleted. No reader looks at it. */
    static Path draft(Path path) {
        return path.resolveSibling(path.getFileName() + ".tmp");
    }

    /** Deletes a folder with all that is in it, if there is one. */
    static void delete(Path folder) throws IOException {
        if (Files.exists(folder)) {
            Spool.remove(folder);
        }
    }

    /** Puts a file or the entries of a folder on the disk. */
    static void force(Path path) throws IOException {
        if (isPosix(path)) {
            try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
                channel.force(true);
            }
        }
    }

    private static Path parent(Path path) {
        return Objects.requireNonNull(path.toAbsolutePath().getParent());
    }

    private static FileAttribute<?>[] permissions(Path path, String rights) {
        return isPosix(path)
                ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(rights))}
                : new FileAttribute<?>[0];
    }

    private static boolean isPosix(Path path) {
        return path.getFileSystem().supportedFileAttributeViews().contains("posix");
    }
}
