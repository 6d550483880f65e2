package dev.lockstep.local;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Unpacks the bundled redis-server from the class path, so that it can be executed.
 *
 * <p>The file goes to the user's cache folder, or to the temporary folder if the cache folder is mounted noexec or is not writable. Its
 * name contains a hash of its content, so versions never collide. For security, a folder that other users can write to is rejected.
 */
final class EmbeddedBinary {
    static final String RESOURCE = "/redis-server-7.0.15-" + platform();

    private static @Nullable Path unpacked;

    private EmbeddedBinary() {}

    /**
     * The executable file; null when there is none for this platform.
     *
     * @throws LocalRedisException when it may be run from none of the folders
     */
    static synchronized @Nullable Path path() {
        if (unpacked == null || !Files.isExecutable(unpacked)) {
            unpacked = unpack(candidateFolders());
        }
        return unpacked;
    }

    private static String platform() {
        String os = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        String arch = System.getProperty("os.arch").toLowerCase(Locale.ROOT);
        return (os.startsWith("mac") ? "darwin" : os)
                + "-"
                + switch (arch) {
                    case "x86_64" -> "amd64";
                    case "aarch64" -> "arm64";
                    case "x86", "i386", "i686" -> "386";
                    default -> arch;
                };
    }

    private static List<Path> candidateFolders() {
        String xdg = System.getenv().getOrDefault("XDG_CACHE_HOME", "");
        Path cache = xdg.isEmpty() ? Path.of(System.getProperty("user.home", ""), ".cache") : Path.of(xdg);
        Path temporary = Path.of(System.getProperty("java.io.tmpdir"), "lockstep-" + System.getProperty("user.name"));
        return Stream.of(cache, temporary)
                .filter(Path::isAbsolute) // a user without a home has "?"
                .map(parent -> parent.resolve("lockstep"))
                .toList();
    }

    /** Unpacks the server into the first of these folders from which it may be run. */
    static @Nullable Path unpack(List<Path> folders) {
        byte[] content = readResource();
        if (content == null) {
            return null;
        }
        String name = "redis-server-" + sha256(content).substring(0, 16);
        StringBuilder failures = new StringBuilder();
        for (Path folder : folders) {
            try {
                Files.createDirectories(folder, ownerOnly());
                requirePrivateFolder(folder);
                return unpack(content, folder.resolve(name));
            } catch (IOException e) {
                // Some exceptions have only a file name as their message.
                failures.append("\n  ").append(folder).append(": ").append(e.getMessage());
                failures.append(
                        e instanceof FileSystemException ? " (" + e.getClass().getSimpleName() + ")" : "");
            }
        }
        throw new LocalRedisException("Cannot run the bundled redis-server from any of these directories:" + failures
                + "\nSet XDG_CACHE_HOME to a private directory that allows execution, or"
                + " specify an installed redis-server or valkey-server with serverBin (--server-bin).");
    }

    private static byte @Nullable [] readResource() {
        try (InputStream in = EmbeddedBinary.class.getResourceAsStream(RESOURCE)) {
            return in == null ? null : in.readAllBytes();
        } catch (IOException e) {
            throw new LocalRedisException("Cannot read " + RESOURCE + " from the class path", e);
        }
    }

    private static Path unpack(byte[] content, Path file) throws IOException {
        if (Files.isExecutable(file) && Files.size(file) == content.length) {
            return file;
        }
        // Another JVM may do the same now: each writes its own file, and the rename is atomic.
        Path tempFile = Files.createTempFile(file.getParent(), "part-", null);
        try {
            Files.write(tempFile, content);
            Files.setPosixFilePermissions(tempFile, PosixFilePermissions.fromString("rwx------"));
            if (!Files.isExecutable(tempFile)) {
                throw new IOException("the file system is mounted noexec");
            }
            return Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } finally {
            Files.deleteIfExists(tempFile);
        }
    }

    private static FileAttribute<Set<PosixFilePermission>> ownerOnly() {
        return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
    }

    /**
     * Throws unless the current user owns the folder and nobody else may write to it. The current user is determined from a newly created
     * file, because a user ID may have no name.
     */
    private static void requirePrivateFolder(Path folder) throws IOException {
        Path probeFile = Files.createTempFile(folder, "part-", null);
        try {
            Set<PosixFilePermission> permissions = Files.getPosixFilePermissions(folder);
            if (!Files.getOwner(probeFile).equals(Files.getOwner(folder))
                    || permissions.contains(PosixFilePermission.GROUP_WRITE)
                    || permissions.contains(PosixFilePermission.OTHERS_WRITE)) {
                throw new IOException("the directory is owned or writable by another user");
            }
        } finally {
            Files.delete(probeFile);
        }
    }

    private static String sha256(byte[] content) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(content));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
