package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A run of a backup, as read from disk: one shard's snapshot, followed by its gapless replication stream in increments. This class
 * determines up to which replication offset the run can be restored, and from which files. Immutable.
 *
 * <p>A run has two ends. If increments cover the offsets 100 to 200 and 200 to 300, and the second file is lost, then {@code end} is at 300
 * and {@code intactEnd} is at 200.
 */
public final class BackupRun {
    static final String SHARD_PREFIX = "shard-";
    static final String RUN_PREFIX = "run-";

    private final int shard;
    private final FileId id;
    private final RunIndex index;
    private final boolean isNewest;
    /**
     * The files listed in the index: number 0 is the snapshot, and the others are increments. If the folder was copied while the backup
     * ran, the list ends at the first increment that is incomplete in the copy, and treats that increment as open.
     */
    private final List<RunFile> files = new ArrayList<>();

    private final List<RunFile> completeFiles = new ArrayList<>();

    /** How far the backup has written the stream, regardless of later damage. */
    private final EndMarker end;
    /** The end of the part that is not known to be damaged; null if the snapshot is unusable. */
    private final @Nullable EndMarker intactEnd;

    private final @Nullable Message damage;

    /**
     * @param isNewest whether {@code index} is the newest index in the run's folder. Each restarted backup that appends to a run writes a
     *     new index
     * @param damagedFiles files that were read, and found to be damaged
     */
    BackupRun(int shard, FileId id, RunIndex index, boolean isNewest, Set<Path> damagedFiles) throws IOException {
        this.shard = shard;
        this.id = id;
        this.index = index;
        this.isNewest = isNewest;
        // Collect the files, and find the first damaged one: it is missing, has the wrong size, or is in damagedFiles.
        Message firstDamage = null;
        RunFile damaged = null;
        for (RunFile file : index.files()) {
            Message sizeError = file.isClosed() ? file.checkSize() : null;
            if (firstDamage == null && sizeError != null && wasCopiedWhileRunning(file)) {
                files.add(file.asOpen());
                break;
            }
            files.add(file);
            if (file.isClosed() && sizeError == null) {
                completeFiles.add(file);
            }
            if (firstDamage == null && (sizeError != null || damagedFiles.contains(file.uncompressedPath()))) {
                firstDamage = sizeError != null ? sizeError : Message.of("sync.backup.data-damaged", file.actualPath());
                damaged = file;
            }
        }
        this.damage = firstDamage;
        this.end = lastFile().isClosed() ? lastFile().closedEnd() : findOpenIncrementEnd();
        if (damaged == null) {
            this.intactEnd = end;
        } else if (damaged.number() == 0) {
            this.intactEnd = null;
        } else {
            this.intactEnd = endOfIntactPart(damaged, damagedFiles.contains(damaged.uncompressedPath()));
        }
    }

    /** The last valid marker of a damaged increment, or else the end of the previous file. A merely truncated file needs no checksums. */
    private EndMarker endOfIntactPart(RunFile file, boolean verifyChecksums) throws IOException {
        EndMarker last = null;
        if (file.hasMarkers() && Files.exists(file.actualPath())) {
            last = verifyChecksums
                    ? IncrementScanner.lastVerifiedMarker(file, validBytes(file))
                    : EndMarker.findLast(file.uncompressedPath());
        }
        return last != null && last.bytes() < validBytes(file) ? last : endBefore(file);
    }

    /** The end of the file before this increment. */
    private EndMarker endBefore(RunFile increment) {
        return index.files().get(increment.number() - 1).closedEnd();
    }

    /**
     * Whether modification times show that this increment is short or missing only because the folder was copied before it was finished.
     */
    private boolean wasCopiedWhileRunning(RunFile file) throws IOException {
        return file.hasMarkers()
                && Files.notExists(DataFile.compressedPath(file.uncompressedPath()))
                && PrivateFiles.wasCopiedWhileRunning(
                        file.uncompressedPath(),
                        endBefore(file).time(),
                        file.closedEnd().time());
    }

    private RunFile lastFile() {
        return files.getLast();
    }

    /**
     * Finds how far the open increment is complete. If the file is missing or has nothing complete, as may happen in a copy of a running
     * backup, the result has the previous file's end offset and 0 bytes.
     */
    private EndMarker findOpenIncrementEnd() throws IOException {
        RunFile openFile = lastFile();
        long size = PrivateFiles.size(openFile.uncompressedPath());
        // Only an index of format 1 records how far the open increment was written; otherwise this is null.
        EndMarker indexed = index.openIncrementEnd();
        EndMarker marker = null;
        if (size < 0 && Files.exists(openFile.actualPath())) {
            // It was closed and compressed after the index was copied.
            marker = IncrementScanner.lastVerifiedMarker(openFile, Long.MAX_VALUE);
        } else if (openFile.hasMarkers()) {
            marker = EndMarker.findLast(openFile.uncompressedPath());
        } else if (indexed != null && indexed.bytes() <= size) {
            marker = indexed;
        } else if (size > 0) { // format 1, and the index does not match the file: find the last complete command
            marker = IncrementScanner.lastVerifiedMarker(openFile, size);
        }
        EndMarker previous = endBefore(openFile);
        int database = openFile.hasMarkers() ? previous.database() : EndMarker.UNKNOWN_DATABASE;
        return marker != null ? marker : new EndMarker(previous.offset(), database, previous.time(), /* bytes= */ 0);
    }

    public Path folder() {
        return index.runFolder();
    }

    public int shard() {
        return shard;
    }

    FileId id() {
        return id;
    }

    RunIndex index() {
        return index;
    }

    /** The offset of its snapshot. */
    long startOffset() {
        return files.getFirst().startOffset();
    }

    EndMarker end() {
        return end;
    }

    /** The offset up to which the stream is not known to be damaged; -1 if the snapshot is unusable. */
    long intactEndOffset() {
        return intactEnd == null ? -1 : intactEnd.offset();
    }

    boolean hasUsableSnapshot() {
        return intactEnd != null;
    }

    /** When the backup last wrote to this run. */
    Instant writtenAt() {
        EndMarker indexed = index.openIncrementEnd();
        return indexed == null ? end.time() : indexed.time();
    }

    /** Whether any bytes of its snapshot are left. */
    boolean hasSnapshotFile() {
        try {
            return Files.size(files.getFirst().actualPath()) > 0;
        } catch (IOException e) {
            return false;
        }
    }

    /** The closed files that exist with the expected size, including those after a damaged one. */
    List<RunFile> completeFiles() {
        return completeFiles;
    }

    /** Describes the first closed file that is missing or has the wrong size; null if there is none. */
    @Nullable
    Message damage() {
        return damage;
    }

    /** Whether the run ends early at an unfinished increment, because this folder was copied while the backup ran. */
    boolean wasCopiedWhileRunning() {
        return !files.equals(index.files());
    }

    /** Whether a writer can append to this run: no data is missing, and the run ends under one of these replication IDs. */
    public boolean canResume(Set<String> replicationIds) {
        // The writer must know which database the stream has selected at the end. In format 1, only the index has that.
        boolean knowsDatabase = end.database() >= 0 && (index.openIncrementEnd() != null || !index.isFormat1());
        return isNewest
                && damage == null
                && !wasCopiedWhileRunning()
                && knowsDatabase
                && replicationIds.contains(index.lastReplicationId());
    }

    /** Whether the run would contain the position if no file were damaged. */
    boolean containsIgnoringDamage(Position position) {
        return position.offset() <= end.offset() && index.isOnLineage(position);
    }

    /** Whether the position is in the intact part of the stream, under one of this run's replication IDs. */
    boolean contains(Position position) {
        return position.offset() <= intactEndOffset() && index.isOnLineage(position);
    }

    boolean containsInClosedFiles(Position position) {
        return contains(position)
                && (lastFile().isClosed() || position.offset() <= lastFile().startOffset());
    }

    /** The uncompressed size of the files needed to restore an offset. */
    long bytesUpTo(long offset) {
        return filesNeededFor(offset).stream().mapToLong(this::validBytes).sum();
    }

    private List<RunFile> filesNeededFor(long offset) {
        return files.stream()
                .filter(file -> file.number() == 0 || file.startOffset() < offset)
                .toList();
    }

    /** The number of bytes to read from a file: its recorded size if it is closed, and otherwise the length up to its last marker. */
    private long validBytes(RunFile file) {
        return (file.isClosed() ? file.closedEnd() : end).bytes();
    }

    /**
     * The files up to an offset that the run {@link #contains}. Reads at most one increment.
     *
     * @param onDamage is notified of damage in that increment; the result then ends before the damage
     */
    List<ServerFiles.Part> filesUpTo(long offset, BiConsumer<Path, String> onDamage) throws IOException {
        List<ServerFiles.Part> parts = new ArrayList<>();
        for (RunFile file : filesNeededFor(offset)) {
            long length = ServerFiles.Part.WHOLE;
            if (!file.isClosed() || offset < file.closedEnd().offset()) {
                IncrementScanner.Result scan = IncrementScanner.scanTo(file, validBytes(file), offset);
                Optional.ofNullable(scan.damage()).ifPresent(text -> onDamage.accept(file.uncompressedPath(), text));
                length = scan.intactBytes();
            }
            // For a prefix of the file, rely on the markers instead of the SHA-256, so that later damage does no harm.
            boolean needsSha256 = file.isClosed() && (length == ServerFiles.Part.WHOLE || !file.hasMarkers());
            parts.add(new ServerFiles.Part(file.uncompressedPath(), length, needsSha256 ? file.sha256() : null));
        }
        return parts;
    }

    /** Why Redis itself would not load the files that the index lists; null if it would, or the run is being written. */
    @Nullable
    String manifestProblem() throws IOException {
        Path manifest = RunFile.manifestPath(folder());
        if (!isNewest || !lastFile().isClosed() || index.isFormat1()) {
            return null;
        }
        long size = PrivateFiles.size(manifest);
        boolean isIntact = size >= 0
                && size <= ChecksummedText.MAX_FILE_BYTES
                && ChecksummedText.readLines(manifest)
                        .equals(index.manifestText().lines().toList());
        return isIntact
                ? null
                : manifest + " is missing, or does not list the AOF files next to it. Restores are not affected. To"
                        + " start Redis from these files, first export them with 'lockstep restore --into', which"
                        + " writes a new manifest";
    }

    /**
     * Estimates when the backup wrote an offset. The time is known for the end of the run and the end of its intact part. For other
     * offsets, this is the time of the last file that was closed at or before the offset.
     */
    Instant writtenAt(long offset) {
        if (offset >= end.offset()) {
            return writtenAt();
        }
        if (intactEnd != null && intactEnd.offset() == offset) {
            return intactEnd.time();
        }
        return lastClosedFileEnd(marker -> marker.offset() <= offset).time();
    }

    /** The last marker written at or before a time, or else the end of the snapshot. Reads at most one increment. */
    EndMarker lastMarkerUpTo(Instant until) throws IOException {
        EndMarker closed = lastClosedFileEnd(marker -> !marker.time().isAfter(until));
        for (RunFile file : filesNeededFor(intactEndOffset())) {
            if (file.hasMarkers() && file.startOffset() == closed.offset()) {
                return Objects.requireNonNullElse(
                        IncrementScanner.scanTo(file, validBytes(file), intactEndOffset(), until)
                                .lastMarker(),
                        closed);
            }
        }
        return closed;
    }

    /** Reports the first FLUSHALL or FLUSHDB up to an offset, with the last marker before it. Reads all increments up to there. */
    void findFlush(long offset, BiConsumer<String, EndMarker> onFlush) throws IOException {
        for (RunFile file : filesNeededFor(offset)) {
            IncrementScanner.Flush flush = file.hasMarkers()
                    ? IncrementScanner.scanTo(file, validBytes(file), offset).flush()
                    : null;
            if (flush != null) {
                onFlush.accept(flush.command(), Objects.requireNonNullElse(flush.precedingMarker(), endBefore(file)));
                return;
            }
        }
    }

    /** The end marker of the last closed increment that meets the condition, or else the end of the snapshot. */
    private EndMarker lastClosedFileEnd(Predicate<EndMarker> condition) {
        for (RunFile file : files.reversed()) {
            if (file.isClosed() && file.hasMarkers() && condition.test(file.closedEnd())) {
                return file.closedEnd();
            }
        }
        return files.getFirst().closedEnd();
    }

    /** Fsyncs the open increment. Its writer does so only shortly after a marker becomes visible to readers. */
    void force() throws IOException {
        if (!lastFile().isClosed() && end.bytes() > 0) {
            Disk.forceFile(lastFile().uncompressedPath());
        }
    }
}
