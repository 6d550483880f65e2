package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.ServerFiles;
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
 * One file of a run: its snapshot, or an increment. Immutable.
 *
 * @param plain where it is unless it is packed
 * @param number 0 for the snapshot; increments count from 1
 * @param start the source's offset before its first command; that of the snapshot
 * @param end with its size in unpacked bytes; null while it is open
 * @param sha256 of the unpacked bytes, in hexadecimal; empty while it is open
 */
record RunFile(Path plain, int number, long start, @Nullable EndMark end, String sha256) {
    static final String FOLDER = "appendonlydir";
    private static final String PREFIX = "appendonly.aof.";

    /** With the name that a server would give it. */
    static RunFile open(Path run, int number, long start) {
        return named(run, PREFIX + (number == 0 ? "1.base.rdb" : number + ".incr.aof"), number, start);
    }

    /** An increment with a name that no other process uses, not even one that continues an older copy of the run. */
    static RunFile open(Path run, int number, long start, Serial session) {
        return named(run, PREFIX + number + "-" + session.tag() + ".incr.aof", number, start);
    }

    /** @throws IllegalArgumentException if the file with that number cannot have that name */
    static RunFile named(Path run, String name, int number, long start) {
        if (!name.matches(
                Pattern.quote(PREFIX) + (number == 0 ? "1\\.base\\.rdb" : number + "(-[0-9a-f]{12})?\\.incr\\.aof"))) {
            throw new IllegalArgumentException("it does not list file " + number + " as a backup does");
        }
        return new RunFile(run.resolve(FOLDER).resolve(name), number, start, null, "");
    }

    RunFile closed(EndMark at, String sum) {
        return new RunFile(plain, number, start, at, sum);
    }

    RunFile reopened() {
        return new RunFile(plain, number, start, null, "");
    }

    boolean isClosed() {
        return end != null;
    }

    /** Of a closed file. */
    EndMark closedAt() {
        return Objects.requireNonNull(end);
    }

    /** The increments of format 1 have none. */
    boolean hasMarks() {
        return hasMarks(plain);
    }

    static boolean hasMarks(Path file) {
        return file.getFileName().toString().contains("-");
    }

    String name() {
        return plain.getFileName().toString();
    }

    /** Where it is now: {@link #plain}, or that with {@code .gz}. */
    Path onDisk() {
        return DataFile.orPacked(plain);
    }

    /** Why a closed file is not there with its size; null if it is. */
    @Nullable
    String damage() throws IOException {
        long size = closedAt().bytes();
        long seen = PrivateFiles.size(plain);
        if (seen >= 0) {
            return seen == size ? null : plain + " has " + seen + " bytes instead of " + size;
        }
        Path packed = DataFile.packed(plain);
        try (FileChannel file = FileChannel.open(packed)) {
            ByteBuffer last = ByteBuffer.allocate(4).order(ByteOrder.LITTLE_ENDIAN); // gzip ends with the unpacked size
            boolean fits = file.size() > 4 && file.read(last, file.size() - 4) == 4 && last.getInt(0) == (int) size;
            return fits ? null : packed + " does not unpack to " + size + " bytes";
        } catch (NoSuchFileException e) {
            return plain + " is missing";
        }
    }

    /** Whether it fails its checksum. An increment of format 1 never does: only a load can find out where its damage begins. */
    static boolean failsChecksum(ServerFiles.Part part) {
        if (part.sha256() == null || part.path().getFileName().toString().matches("[^-]*\\.aof")) {
            return false;
        }
        try (DataFile file = DataFile.openOrPacked(part.path())) {
            return !file.sha256().equals(part.sha256());
        } catch (IOException e) {
            return true;
        }
    }

    static Path manifest(Path run) {
        return run.resolve(FOLDER).resolve(PREFIX + "manifest");
    }

    /** The part of its line in a manifest that a server needs. */
    String entry() {
        return "file " + name() + (number == 0 ? " seq 1 type b" : " seq " + number + " type i");
    }
}
