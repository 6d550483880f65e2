package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One data file of a backup run: a shard's RDB snapshot, or one of the increments that follow it. Immutable.
 *
 * @param uncompressedPath the path without the {@code .gz} suffix
 * @param number 0 for the snapshot; increments count from 1
 * @param startOffset the replication offset of the snapshot, or before the increment's first command
 * @param end the end offset and the uncompressed size; null while the file is open for writing
 * @param sha256 the hex digest of the uncompressed bytes; empty while the file is open
 */
record RunFile(
        Path uncompressedPath,
        int number,
        long startOffset,
        @Nullable EndMarker end,
        String sha256) {
    static final String AOF_FOLDER = "appendonlydir";
    private static final String PREFIX = "appendonly.aof.";

    /** Describes an open file with the name that Redis would give it. */
    static RunFile withStandardName(Path run, int number, long startOffset) {
        return named(run, PREFIX + (number == 0 ? "1.base.rdb" : number + ".incr.aof"), number, startOffset);
    }

    /** An increment with a name that no other process uses, not even one that continues an older copy of the run. */
    static RunFile withSessionName(Path run, int number, long startOffset, FileId sessionId) {
        return named(run, PREFIX + number + "-" + sessionId.tag() + ".incr.aof", number, startOffset);
    }

    /** @throws IllegalArgumentException if the file with that number cannot have that name */
    static RunFile named(Path run, String name, int number, long startOffset) {
        if (!name.matches(
                Pattern.quote(PREFIX) + (number == 0 ? "1\\.base\\.rdb" : number + "(-[0-9a-f]{12})?\\.incr\\.aof"))) {
            throw new IllegalArgumentException("invalid entry for file " + number);
        }
        return new RunFile(run.resolve(AOF_FOLDER).resolve(name), number, startOffset, null, "");
    }

    RunFile asClosed(EndMarker endMarker, String digest) {
        return new RunFile(uncompressedPath, number, startOffset, endMarker, digest);
    }

    RunFile asOpen() {
        return new RunFile(uncompressedPath, number, startOffset, null, "");
    }

    boolean isClosed() {
        return end != null;
    }

    /** The end of the file, which must be closed. */
    EndMarker closedEnd() {
        return Objects.requireNonNull(end);
    }

    /** Whether the file contains {@link EndMarker} lines. Increments of backup format 1, whose names lack the session tag, do not. */
    boolean hasMarkers() {
        return hasMarkers(uncompressedPath);
    }

    static boolean hasMarkers(Path file) {
        return file.getFileName().toString().contains("-");
    }

    String name() {
        return uncompressedPath.getFileName().toString();
    }

    /** Where it is now: {@link #uncompressedPath}, or that with {@code .gz}. */
    Path actualPath() {
        return DataFile.actualPath(uncompressedPath);
    }

    /** Returns an error message if this closed file is missing or has the wrong size; otherwise null. */
    @Nullable
    Message checkSize() throws IOException {
        long expectedBytes = closedEnd().bytes();
        long actualBytes = PrivateFiles.size(uncompressedPath);
        if (actualBytes >= 0) {
            return actualBytes == expectedBytes
                    ? null
                    : Message.of("sync.backup.file-size", uncompressedPath, actualBytes, expectedBytes);
        }
        Path compressed = DataFile.compressedPath(uncompressedPath);
        try (FileChannel file = FileChannel.open(compressed)) {
            // gzip ends with the uncompressed size
            ByteBuffer trailer = ByteBuffer.allocate(4).order(ByteOrder.LITTLE_ENDIAN);
            boolean matches = file.size() > 4
                    && file.read(trailer, file.size() - 4) == 4
                    && trailer.getInt(0) == (int) expectedBytes;
            return matches ? null : Message.of("sync.backup.gzip-size", compressed, expectedBytes);
        } catch (NoSuchFileException e) {
            return Message.of("sync.backup.file-missing", uncompressedPath);
        }
    }

    /**
     * Whether the file fails its SHA-256 check, or cannot be read. Always false for an increment of format 1 (no '-' in its name): it has
     * no markers, so only a load can find where its damage begins.
     */
    static boolean failsChecksum(ServerFiles.Part part) {
        if (part.sha256() == null || part.path().getFileName().toString().matches("[^-]*\\.aof")) {
            return false;
        }
        try (DataFile file = DataFile.openOrCompressed(part.path())) {
            return !file.sha256().equals(part.sha256());
        } catch (IOException e) {
            return true;
        }
    }

    static Path manifestPath(Path run) {
        return run.resolve(AOF_FOLDER).resolve(PREFIX + "manifest");
    }

    /** The part of its line in a manifest that a server needs. */
    String manifestEntry() {
        return "file " + name() + (number == 0 ? " seq 1 type b" : " seq " + number + " type i");
    }
}
