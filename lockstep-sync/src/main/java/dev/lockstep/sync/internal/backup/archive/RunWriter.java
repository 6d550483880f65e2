package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.StreamStopsException;
import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.sync.internal.transfer.spool.StreamStart;
import dev.lockstep.topology.Position;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Creates or resumes a backup run, and appends a shard's replication stream to it. After a failure, discard the writer and call
 * {@link #resume}: the open increment is valid up to its last {@link EndMarker}. Confined to one thread.
 *
 * <p>Each snapshot and each command must first pass the parser of a restore, so a run never has data that a restore cannot read.
 */
public final class RunWriter implements AutoCloseable {
    private static final int CHUNK_BYTES = 256 << 10;
    private static final long MAX_INCREMENT_BYTES = 64 << 20;

    private final Path folder;
    /** Identifies this backup process in the names of the files that it writes. */
    private final FileId sessionId;

    private final Instant startedAt;
    private final List<RunFile> files;
    private final List<Position> lineage;

    private final ByteBuf writeBuffer = Unpooled.buffer(CHUNK_BYTES);
    private final ByteBuf unitBuffer = Unpooled.buffer();
    /** Like {@code crc} and {@code incrementBytes}, this covers the bytes written to the open increment so far. */
    private final MessageDigest digest = DataFile.newSha256();

    private final CRC32C crc = new CRC32C();
    /** The source's names for commands that it has renamed with {@code rename-command}. */
    private final Set<String> secretNames;

    private final Map<String, String> crcBySha256;
    private boolean isIndexStale;
    private EndMarker lastMarker;
    private FileChannel out;
    private long incrementBytes;
    /** The source's offset after the last appended unit. {@code database} is what its stream has selected there. */
    private long offset;

    private int database;

    /** The offset that a reader computes by adding up the lengths of the commands. An #OFFSET line corrects it where it would be wrong. */
    private long offsetInFile;

    /** The database selected at the end of the open increment; -1 until its first SELECT. */
    private int databaseInFile = -1;

    /** Closes the increment that the last writer may have left open, and opens a new one under a new index. */
    private RunWriter(BackupRun run, FileId sessionId) throws IOException {
        RunIndex index = run.index();
        this.folder = run.folder();
        this.sessionId = sessionId;
        this.startedAt = index.startedAt();
        this.secretNames = new HashSet<>(index.secretNames());
        this.crcBySha256 = new HashMap<>(index.crcBySha256());
        this.files = new ArrayList<>(index.files());
        RunFile previous = lastFile();
        if (!previous.isClosed()) {
            files.removeLast();
            recoverOpenIncrement(previous, run.end());
        }
        this.lastMarker = lastFile().closedEnd();
        this.offset = lastMarker.offset();
        this.database = lastMarker.database();
        this.lineage = new ArrayList<>(index.lineage());
        lineage.removeIf(from -> from.offset() > offset); // a failure may have lost the end of the stream
        this.out = openNextIncrement();
        // The new index is on disk, so the old index and a replaced open increment can be deleted.
        if (!index.path().equals(indexPath())) {
            Files.deleteIfExists(index.path());
        }
        if (files.stream().noneMatch(file -> file.uncompressedPath().equals(previous.uncompressedPath()))) {
            Files.deleteIfExists(previous.actualPath());
        }
    }

    /**
     * Closes an increment that a failure left open, by copying the part up to its last valid marker. The result is named after this
     * process. This folder may be an old copy of a backup that later completed and uploaded the increment, and an upload under the old name
     * would overwrite that complete file.
     */
    private void recoverOpenIncrement(RunFile previous, EndMarker expectedEnd) throws IOException {
        EndMarker end = previous.hasMarkers() && expectedEnd.bytes() > 0
                ? IncrementScanner.lastVerifiedMarker(previous, expectedEnd.bytes())
                : expectedEnd;
        if (end == null || end.offset() == previous.startOffset()) {
            return;
        }
        RunFile recovered = RunFile.withSessionName(folder, previous.number(), previous.startOffset(), sessionId);
        Path tempPath = PrivateFiles.tempPath(recovered.uncompressedPath());
        try (FileChannel to = PrivateFiles.create(tempPath);
                InputStream from = DataFile.openStream(previous.uncompressedPath())) {
            while (incrementBytes < end.bytes()) {
                byte[] chunk = from.readNBytes((int) Math.min(CHUNK_BYTES, end.bytes() - incrementBytes));
                if (chunk.length == 0) {
                    throw new EOFException(previous.uncompressedPath() + " has been truncated");
                }
                writeAndHash(to, ByteBuffer.wrap(chunk));
            }
            EndMarker closing = writeMarker(to, end.offset(), end.database(), end.time());
            PrivateFiles.rename(tempPath, recovered.uncompressedPath());
            files.add(finishChecksums(recovered, closing));
        } finally {
            Files.deleteIfExists(tempPath);
        }
    }

    /**
     * Creates a run from a snapshot, which may still be arriving. The folder is moved into place only when the snapshot is complete.
     *
     * @param sessionId the file ID of this backup process
     * @param start the position of the snapshot, and the database that its stream has selected
     * @throws UnreadableDataException if a restore could not read the snapshot
     */
    public static RunWriter create(
            Path folder, FileId sessionId, SnapshotBytes snapshot, StreamStart start, Instant now)
            throws IOException, InterruptedException {
        Path tempPath = PrivateFiles.tempPath(folder);
        try {
            PrivateFiles.createSubfolder(PrivateFiles.createSubfolder(tempPath).resolve(RunFile.AOF_FOLDER));
            RunFile base = RunFile.withStandardName(tempPath, 0, start.offset());
            MessageDigest hash = DataFile.newSha256();
            CRC32C crc = new CRC32C();
            long size = 0;
            try (FileChannel to = PrivateFiles.create(base.uncompressedPath())) {
                for (ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES); snapshot.read(size, chunk.clear()) >= 0; ) {
                    size += chunk.position();
                    hash.update(chunk.array(), 0, chunk.position());
                    crc.update(chunk.array(), 0, chunk.position());
                    Disk.write(to, chunk.flip());
                }
                to.force(true);
            }
            // If a restore cannot read the snapshot, this moves it aside and throws.
            new UnreadableSnapshot(Objects.requireNonNull(folder.getParent())).check(base.uncompressedPath());
            EndMarker end = new EndMarker(start.offset(), start.database(), now, size);
            String sha256 = HexFormat.of().formatHex(hash.digest());
            RunIndex index = new RunIndex(
                    tempPath.resolve(RunIndex.PREFIX + sessionId),
                    now,
                    List.of(new Position(start.replicationId(), start.offset())),
                    List.of(base.asClosed(end, sha256)),
                    /* secretNames= */ Set.of(),
                    Map.of(sha256, ChecksummedText.hex(crc.getValue())),
                    /* openIncrementEnd= */ null);
            index.write();
            PrivateFiles.rename(tempPath, folder);
        } finally {
            PrivateFiles.deleteRecursively(tempPath);
        }
        return resume(folder, sessionId);
    }

    /** Resumes at the end of a run, in a new increment. */
    public static RunWriter resume(Path folder, FileId sessionId) throws IOException {
        RunIndex index = RunIndex.read(RunIndex.listIndexFiles(folder).getLast());
        // The writer does not use the run's shard number and ID, so they are placeholders.
        return new RunWriter(new BackupRun(0, sessionId, index, /* isNewest= */ true, Set.of()), sessionId);
    }

    private RunFile lastFile() {
        return files.getLast();
    }

    private Path indexPath() {
        return folder.resolve(RunIndex.PREFIX + sessionId);
    }

    private void writeIndex() throws IOException {
        new RunIndex(indexPath(), startedAt, lineage, files, secretNames, crcBySha256, null).write();
        isIndexStale = false;
    }

    private FileChannel openNextIncrement() throws IOException {
        files.add(RunFile.withSessionName(folder, files.size(), offset, sessionId));
        PrivateFiles.create(lastFile().uncompressedPath()).close();
        writeIndex();
        crc.reset();
        incrementBytes = 0;
        offsetInFile = offset;
        databaseInFile = -1;
        return FileChannel.open(lastFile().uncompressedPath(), StandardOpenOption.WRITE);
    }

    /** Reads its closed files, and returns the first that fails its checksum. */
    public Optional<Path> findDamagedFile() {
        return files.stream()
                .filter(file -> file.isClosed() && failsChecksum(file))
                .map(RunFile::actualPath)
                .findFirst();
    }

    private boolean failsChecksum(RunFile file) {
        String expected = crcBySha256.get(file.sha256());
        if (expected == null) {
            return RunFile.failsChecksum(
                    new ServerFiles.Part(file.uncompressedPath(), ServerFiles.Part.WHOLE, file.sha256()));
        }
        try (CheckedInputStream in =
                new CheckedInputStream(DataFile.openStream(file.uncompressedPath()), new CRC32C())) {
            in.transferTo(OutputStream.nullOutputStream());
            return !expected.equals(ChecksummedText.hex(in.getChecksum().getValue()));
        } catch (IOException e) {
            return true;
        }
    }

    /** The position at which replication must resume. */
    public StreamStart endPosition() {
        return new StreamStart(lineage.getLast().replicationId(), offset, database);
    }

    /** Sets the replication ID that applies from the current offset on. */
    public void setReplicationId(String replicationId) {
        if (!replicationId.equals(lineage.getLast().replicationId())) {
            lineage.add(new Position(replicationId, offset));
            isIndexStale = true;
        }
    }

    /** Records the name under which the source ran a renamed command. A target with the same configuration knows only that name. */
    public void recordRenamedCommand(String secretName) {
        isIndexStale |= secretNames.add(ChecksummedText.toSingleLine(secretName));
    }

    /** Appends a unit: a command or a transaction. {@code storedForm} gives the command to store for each index, or null to omit it. */
    public void append(ReplicationUnit unit, IntFunction<@Nullable RespCommand> storedForm) throws IOException {
        unitBuffer.clear();
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand command = storedForm.apply(i);
            if (command == null) {
                continue;
            }
            boolean isFirst = !unitBuffer.isReadable();
            if (databaseInFile != unit.database(i)) {
                databaseInFile = unit.database(i);
                RespCommand.select(databaseInFile).writeTo(unitBuffer);
            }
            if (isFirst && unit.isTransaction()) {
                RespCommand.MULTI.writeTo(unitBuffer);
            }
            command.writeTo(unitBuffer);
        }
        if (unitBuffer.isReadable()) {
            if (unit.isTransaction()) {
                RespCommand.EXEC.writeTo(unitBuffer);
            }
            if (offsetInFile + unitBuffer.readableBytes() != unit.endOffset()) {
                writeBuffer.writeCharSequence(
                        IncrementScanner.OFFSET_PREFIX + unit.endOffset() + "\r\n", StandardCharsets.US_ASCII);
            }
            offsetInFile = unit.endOffset();
            writeBuffer.writeBytes(unitBuffer);
        }
        offset = unit.endOffset();
        database = unit.databaseAfter();
        if (writeBuffer.readableBytes() >= CHUNK_BYTES) {
            flushBuffer();
        }
    }

    private void flushBuffer() throws IOException {
        // Fail if another program has changed the file, since writes after a hole could never be restored. If the
        // index is gone too, the whole run was deleted, and the backup takes a new snapshot anyway.
        if (PrivateFiles.size(lastFile().uncompressedPath()) != incrementBytes && Files.exists(indexPath())) {
            throw new IOException("another program has truncated, extended or deleted "
                    + lastFile().uncompressedPath());
        }
        try {
            CommandStream.checkFile(writeBuffer.array(), writeBuffer.writerIndex(), incrementBytes);
        } catch (StreamStopsException e) {
            throw new UnreadableDataException("Lockstep could not restore the writes that follow byte " + incrementBytes
                    + " of " + lastFile().uncompressedPath() + ": found " + e.reason());
        }
        writeAndHash(out, writeBuffer.nioBuffer());
        writeBuffer.clear();
        if (writeBuffer.capacity() > 4 * CHUNK_BYTES) { // shrink after a large value
            writeBuffer.capacity(CHUNK_BYTES);
            unitBuffer.clear().capacity(CHUNK_BYTES);
        }
    }

    private void writeAndHash(FileChannel to, ByteBuffer data) throws IOException {
        Disk.write(to, data.duplicate());
        digest.update(data.duplicate());
        crc.update(data.duplicate());
        incrementBytes += data.remaining();
    }

    private EndMarker writeMarker(FileChannel to, long endOffset, int selectedDatabase, Instant now)
            throws IOException {
        String line = EndMarker.formatLine(endOffset, selectedDatabase, now, incrementBytes, crc.getValue());
        writeAndHash(to, StandardCharsets.US_ASCII.encode(line));
        to.force(false);
        return new EndMarker(endOffset, selectedDatabase, now, incrementBytes);
    }

    /** Syncs to disk, and starts a new increment if the current one is full or {@code rotate} is set. */
    public void commit(Instant now, boolean rotate) throws IOException {
        syncToDisk(now);
        if (incrementBytes >= MAX_INCREMENT_BYTES || (incrementBytes > 0 && rotate)) {
            closeIncrement();
            out = openNextIncrement();
        }
    }

    private void syncToDisk(Instant now) throws IOException {
        flushBuffer();
        if (isIndexStale) {
            writeIndex();
        }
        if (offset != lastMarker.offset()) {
            out.force(false);
            lastMarker = writeMarker(out, offset, database, now);
        }
    }

    private void closeIncrement() throws IOException {
        out.close();
        files.set(files.size() - 1, finishChecksums(lastFile(), lastMarker));
    }

    private RunFile finishChecksums(RunFile increment, EndMarker end) {
        String sha256 = HexFormat.of().formatHex(digest.digest());
        crcBySha256.put(sha256, ChecksummedText.hex(crc.getValue()));
        return increment.asClosed(end, sha256);
    }

    /** Syncs to disk, and closes the last increment. */
    public void finish(Instant now) throws IOException {
        syncToDisk(now);
        if (incrementBytes > 0) {
            closeIncrement();
            writeIndex();
        } else {
            Path empty = files.removeLast().uncompressedPath();
            writeIndex();
            Files.deleteIfExists(empty);
        }
    }

    /** Whether a new snapshot is due: this one is old or from the future, or a restore would spend most of its time on the increments. */
    public boolean isSnapshotDue(Duration snapshotInterval, Instant now) {
        long streamBytes = offset - files.getFirst().startOffset();
        long snapshotBytes = files.getFirst().closedEnd().bytes();
        return Duration.between(startedAt, now).abs().compareTo(snapshotInterval) > 0
                || streamBytes > Math.max(1L << 30, 3 * snapshotBytes);
    }

    @Override
    public void close() throws IOException {
        out.close();
    }
}
