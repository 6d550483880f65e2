package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.spool.StreamStart;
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
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.jspecify.annotations.Nullable;

/** Appends the stream of a shard to a run. After a failure it must be dropped; {@link #resume} goes on. Confined to one thread. */
public final class RunWriter implements AutoCloseable {
    /* A mark says how much of the open increment counts, and is written only after those bytes are on the disk. */

    private static final int CHUNK = 256 << 10;
    private static final long MOST_BYTES = 64 << 20;
    private static final CommandWords MULTI = CommandWords.of("MULTI");
    private static final CommandWords EXEC = CommandWords.of("EXEC");

    private final Path folder;
    private final Serial session;
    private final Instant begun;
    private final List<RunFile> files;
    private final List<Position> lineage;
    private final ByteBuf unwritten = Unpooled.buffer(CHUNK);
    private final ByteBuf unit = Unpooled.buffer();
    private final MessageDigest sum = DataFile.newSha256();
    private final CRC32C crc = new CRC32C();
    private final Set<String> secretNames;
    private final Map<String, String> crcBySha256;
    private boolean isIndexStale;
    private EndMark saved;
    private FileChannel out;
    private long bytes;
    private long offset;
    private int database;

    /** The offset and the database that a reader has at the end of the open increment; -1 if the file must state them first. */
    private long offsetInFile = -1;

    private int databaseInFile = -1;

    private RunWriter(Run run, Serial session) throws IOException {
        RunIndex index = run.index();
        this.folder = run.folder();
        this.session = session;
        this.begun = index.begun();
        this.secretNames = new HashSet<>(index.secretNames());
        this.crcBySha256 = new HashMap<>(index.crcBySha256());
        this.files = new ArrayList<>(index.files());
        RunFile former = last();
        if (!former.isClosed()) {
            files.remove(former.number());
            adopt(former, run.end());
        }
        this.saved = last().closedAt();
        this.offset = saved.offset();
        this.database = saved.database();
        this.lineage = new ArrayList<>(index.lineage());
        lineage.removeIf(from -> from.offset() > offset);
        this.out = nextIncrement();
        if (!index.path().equals(indexPath())) {
            Files.deleteIfExists(index.path());
        }
        if (files.stream().noneMatch(file -> file.plain().equals(former.plain()))) {
            Files.deleteIfExists(former.onDisk());
        }
    }

    /**
     * Closes the increment that a failure has left open, as far as it is sound. The increment of another process gets a new name:
     * this may be an old copy of the folder, whose upload must not overwrite the whole increment.
     */
    private void adopt(RunFile former, EndMark listed) throws IOException {
        EndMark end = former.hasMarks() && listed.bytes() > 0
                ? IncrementScan.upTo(former, listed.bytes(), Long.MAX_VALUE).end()
                : listed;
        if (end == null || end.offset() == former.start()) {
            return;
        }
        RunFile own = RunFile.open(folder, former.number(), former.start(), session);
        Path draft = PrivateFiles.draft(own.plain());
        try (FileChannel to = PrivateFiles.create(draft);
                InputStream from = DataFile.stream(former.plain())) {
            while (bytes < end.bytes()) {
                byte[] chunk = from.readNBytes((int) Math.min(CHUNK, end.bytes() - bytes));
                if (chunk.length == 0) {
                    throw new EOFException(former.plain() + " has become shorter");
                }
                put(to, ByteBuffer.wrap(chunk));
            }
            EndMark closing = mark(to, end.offset(), end.database(), end.time());
            PrivateFiles.rename(draft, own.plain());
            files.add(withChecksums(own, closing));
        } finally {
            Files.deleteIfExists(draft);
        }
    }

    /**
     * Makes a run from a snapshot, which may still be arriving. The folder gets its name only when the snapshot is whole.
     *
     * @param session as {@link Archive#session}
     * @param start the position of the snapshot, and the database that its stream has selected
     */
    public static RunWriter begin(Path folder, Serial session, SnapshotBytes snapshot, StreamStart start, Instant now)
            throws IOException, InterruptedException {
        Path draft = PrivateFiles.draft(folder);
        try {
            PrivateFiles.folder(PrivateFiles.folder(draft).resolve(RunFile.FOLDER));
            RunFile base = RunFile.open(draft, 0, start.offset());
            MessageDigest hash = DataFile.newSha256();
            CRC32C crc = new CRC32C();
            long size = 0;
            try (FileChannel to = PrivateFiles.create(base.plain())) {
                for (ByteBuffer chunk = ByteBuffer.allocate(CHUNK); snapshot.read(size, chunk.clear()) >= 0; ) {
                    size += chunk.position();
                    hash.update(chunk.array(), 0, chunk.position());
                    crc.update(chunk.array(), 0, chunk.position());
                    PrivateFiles.write(to, chunk.flip());
                }
                to.force(true);
            }
            EndMark end = new EndMark(start.offset(), start.database(), now, size);
            String sha256 = HexFormat.of().formatHex(hash.digest());
            new RunIndex(
                            draft.resolve(RunIndex.PREFIX + session),
                            now,
                            List.of(new Position(start.history(), start.offset())),
                            List.of(base.closed(end, sha256)),
                            Set.of(),
                            Map.of(sha256, CheckedText.hex(crc.getValue())),
                            null)
                    .write();
            PrivateFiles.rename(draft, folder);
        } finally {
            PrivateFiles.delete(draft);
        }
        return resume(folder, session);
    }

    /** Goes on where a run ends, in a new increment. */
    public static RunWriter resume(Path folder, Serial session) throws IOException {
        List<Path> indexes = RunIndex.of(folder);
        return new RunWriter(
                new Run(0, session, RunIndex.read(indexes.get(indexes.size() - 1)), true, Set.of()), session);
    }

    private RunFile last() {
        return files.get(files.size() - 1);
    }

    private Path indexPath() {
        return folder.resolve(RunIndex.PREFIX + session);
    }

    private void writeIndex() throws IOException {
        new RunIndex(indexPath(), begun, lineage, files, secretNames, crcBySha256, null).write();
        isIndexStale = false;
    }

    private FileChannel nextIncrement() throws IOException {
        files.add(RunFile.open(folder, files.size(), offset, session));
        PrivateFiles.create(last().plain()).close();
        writeIndex();
        crc.reset();
        bytes = 0;
        offsetInFile = offset;
        databaseInFile = -1;
        return FileChannel.open(last().plain(), StandardOpenOption.WRITE);
    }

    /** Reads its closed files, and returns the first that fails its checksum. */
    public Optional<Path> findDamagedFile() {
        return files.stream()
                .filter(file -> file.isClosed() && failsChecksum(file))
                .map(RunFile::onDisk)
                .findFirst();
    }

    private boolean failsChecksum(RunFile file) {
        String expected = crcBySha256.get(file.sha256());
        if (expected == null) {
            return RunFile.failsChecksum(new ServerFiles.Part(file.plain(), ServerFiles.Part.WHOLE, file.sha256()));
        }
        try (CheckedInputStream in = new CheckedInputStream(DataFile.stream(file.plain()), new CRC32C())) {
            in.transferTo(OutputStream.nullOutputStream());
            return !expected.equals(CheckedText.hex(in.getChecksum().getValue()));
        } catch (IOException e) {
            return true;
        }
    }

    /** Where its stream goes on. */
    public StreamStart end() {
        return new StreamStart(lineage.get(lineage.size() - 1).history(), offset, database);
    }

    /** The stream is in this history from the present end on. */
    public void follow(String history) {
        if (!history.equals(lineage.get(lineage.size() - 1).history())) {
            lineage.add(new Position(history, offset));
            isIndexStale = true;
        }
    }

    /** The source has run a command under this name. A target with the same settings knows it only by that. */
    public void renamed(String secretName) {
        isIndexStale |= secretNames.add(CheckedText.oneLine(secretName));
    }

    /** @param storedForm gives each command as it is written, or null to leave it out */
    public void append(Unit next, IntFunction<@Nullable CommandWords> storedForm) throws IOException {
        unit.clear();
        for (int i = 0; i < next.count(); i++) {
            CommandWords words = storedForm.apply(i);
            if (words == null) {
                continue;
            }
            boolean isFirst = !unit.isReadable();
            if (databaseInFile != next.database(i)) {
                databaseInFile = next.database(i);
                CommandWords.select(databaseInFile).writeTo(unit);
            }
            if (isFirst && next.isTransaction()) {
                MULTI.writeTo(unit);
            }
            words.writeTo(unit);
        }
        if (unit.isReadable()) {
            if (next.isTransaction()) {
                EXEC.writeTo(unit);
            }
            if (offsetInFile < 0 || offsetInFile + unit.readableBytes() != next.to()) {
                unwritten.writeCharSequence(IncrementScan.OFFSET + next.to() + "\r\n", StandardCharsets.US_ASCII);
            }
            offsetInFile = next.to();
            unwritten.writeBytes(unit);
        }
        offset = next.to();
        database = next.databaseAfter();
        if (unwritten.readableBytes() >= CHUNK) {
            write();
        }
    }

    private void write() throws IOException {
        // Writes after a hole could never be restored. A run that is gone as a whole gets a new snapshot anyway.
        if (PrivateFiles.size(last().plain()) != bytes && Files.exists(indexPath())) {
            throw new IOException("another program has cut, extended or deleted " + last().plain());
        }
        put(out, unwritten.nioBuffer());
        unwritten.clear();
        if (unwritten.capacity() > 4 * CHUNK) { // a large value is over
            unwritten.capacity(CHUNK);
            unit.clear().capacity(CHUNK);
        }
    }

    private void put(FileChannel to, ByteBuffer piece) throws IOException {
        PrivateFiles.write(to, piece.duplicate());
        sum.update(piece.duplicate());
        crc.update(piece.duplicate());
        bytes += piece.remaining();
    }

    private EndMark mark(FileChannel to, long at, int selected, Instant now) throws IOException {
        put(to, StandardCharsets.US_ASCII.encode(EndMark.line(at, selected, now, bytes, crc.getValue())));
        to.force(false);
        return new EndMark(at, selected, now, bytes);
    }

    /** Puts everything on the disk, and begins the next increment if this one is large, or is to be closed. */
    public void commit(Instant now, boolean closes) throws IOException {
        save(now);
        if (bytes >= MOST_BYTES || (bytes > 0 && closes)) {
            closeIncrement();
            out = nextIncrement();
        }
    }

    private void save(Instant now) throws IOException {
        write();
        if (isIndexStale) {
            writeIndex();
        }
        if (offset != saved.offset()) {
            out.force(false);
            saved = mark(out, offset, database, now);
        }
    }

    private void closeIncrement() throws IOException {
        out.close();
        files.set(files.size() - 1, withChecksums(last(), saved));
    }

    private RunFile withChecksums(RunFile increment, EndMark end) {
        String sha256 = HexFormat.of().formatHex(sum.digest());
        crcBySha256.put(sha256, CheckedText.hex(crc.getValue()));
        return increment.closed(end, sha256);
    }

    /** Puts everything on the disk, and closes the last increment. */
    public void finish(Instant now) throws IOException {
        save(now);
        if (bytes > 0) {
            closeIncrement();
            writeIndex();
        } else {
            Path empty = files.remove(files.size() - 1).plain();
            writeIndex();
            Files.deleteIfExists(empty);
        }
    }

    /** Whether a new snapshot is due: this one is old or from the future, or a restore would spend most of its time on the increments. */
    public boolean isDue(Duration every, Instant now) {
        long stream = offset - files.get(0).start();
        return Duration.between(begun, now).abs().compareTo(every) > 0
                || stream > Math.max(1L << 30, 3 * files.get(0).closedAt().bytes());
    }

    @Override
    public void close() throws IOException {
        out.close();
    }
}
