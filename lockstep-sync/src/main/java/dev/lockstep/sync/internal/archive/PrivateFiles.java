package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.spool.FolderLock;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;

/** Makes files and folders that only their owner reads, and that outlast a crash of the machine. */
final class PrivateFiles {

    private PrivateFiles() {}

    static Path folder(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) {
            Files.createDirectories(folder, only(folder, "rwx------"));
            force(parent(folder));
        }
        return folder;
    }

    /** @param refusal as for {@link FolderLock#take} */
    static FolderLock lock(Path file, UnaryOperator<String> refusal) throws IOException {
        return FolderLock.take(file, refusal, only(file, "rw-------"));
    }

    /** Opens an empty file, in place of any that has this name. */
    static FileChannel create(Path file) throws IOException {
        return FileChannel.open(
                file,
                Set.of(StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.WRITE),
                only(file, "rw-------"));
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

    /** The entries of a folder whose names are a prefix and a number, by that number; none if there is no such folder. */
    static NavigableMap<Integer, Path> numbered(Path folder, String prefix) throws IOException {
        TreeMap<Integer, Path> found = new TreeMap<>();
        for (Path entry : list(folder)) {
            String name = entry.getFileName().toString();
            if (name.startsWith(prefix) && name.substring(prefix.length()).matches("\\d{1,9}")) {
                found.put(Integer.parseInt(name.substring(prefix.length())), entry);
            }
        }
        return found;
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
    static List<Path> listChosen(Path folder) throws IOException {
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

    static Path packed(Path file) {
        return file.resolveSibling(file.getFileName() + ".gz");
    }

    /** Reads a file, or the packed one that has taken its place. */
    static InputStream read(Path file) throws IOException {
        try {
            return new BufferedInputStream(Files.newInputStream(file), 1 << 16);
        } catch (NoSuchFileException e) {
            return new BufferedInputStream(new GZIPInputStream(Files.newInputStream(packed(file)), 1 << 16), 1 << 16);
        }
    }

    private static void force(Path folder) throws IOException {
        if (isPosix(folder)) {
            try (FileChannel channel = FileChannel.open(folder, StandardOpenOption.READ)) {
                channel.force(true);
            }
        }
    }

    private static Path parent(Path path) {
        return Objects.requireNonNull(path.toAbsolutePath().getParent());
    }

    private static FileAttribute<?>[] only(Path path, String rights) {
        return isPosix(path)
                ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(rights))}
                : new FileAttribute<?>[0];
    }

    private static boolean isPosix(Path path) {
        return path.getFileSystem().supportedFileAttributeViews().contains("posix");
    }
}
