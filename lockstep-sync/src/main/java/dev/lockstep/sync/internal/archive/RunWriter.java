package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.spool.StreamStart;
import dev.lockstep.topology.Position;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Appends the stream of a shard to a run. After a failure it must be dropped; {@link #resume} goes on. Confined to one thread. */
public final class RunWriter implements AutoCloseable {
    /* The record says how much of the open increment counts, and is replaced only after those bytes are on the disk. */

    private static final int CHUNK = 256 << 10;
    private static final long MOST_BYTES = 64 << 20;
    private static final Duration LONGEST = Duration.ofHours(1);
    private static final CommandWords MULTI = CommandWords.of("MULTI");
    private static final CommandWords EXEC = CommandWords.of("EXEC");

    private final Path folder;
    private final List<RunFile> files;
    private final List<Position> lineage;
    private final ByteBuf waiting = Unpooled.buffer(CHUNK);
    private final ByteBuf unit = Unpooled.buffer();
    private final MessageDigest sum = DataFile.newSha256();
    private RunRecord record;
    private FileChannel out;
    private Instant openedAt;
    private long bytes;
    private long offset;
    private int database;
    /** What a reader of the open increment knows at its end; -1 if it must be told. */
    private long offsetInFile = -1;

    private int databaseInFile = -1;

    private RunWriter(Path folder, RunRecord record, List<RunFile> files, Instant now) throws IOException {
        this.folder = folder;
        this.record = record;
        this.files = new ArrayList<>(files);
        this.lineage = new ArrayList<>(record.lineage());
        this.offset = record.end().offset();
        this.database = record.end().database();
        this.openedAt = now;
        this.out = last().isClosed() ? nextIncrement() : reopen();
    }

    /**
     * Makes a run from a snapshot, which may still be arriving. The folder gets its name only when the snapshot is whole.
     *
     * @param start the position of the snapshot, and the database that its stream has selected
     */
    public static RunWriter begin(Path folder, SnapshotBytes snapshot, StreamStart start, Instant now)
            throws IOException, InterruptedException {
        Path draft = PrivateFiles.draft(folder);
        try {
            PrivateFiles.folder(draft.resolve(RunFile.FOLDER));
            RunFile base = RunFile.open(draft, 0, start.offset());
            MessageDigest hash = DataFile.newSha256();
            long size = 0;
            try (FileChannel to = PrivateFiles.create(base.plain())) {
                for (ByteBuffer chunk = ByteBuffer.allocate(CHUNK); snapshot.read(size, chunk.clear()) >= 0; ) {
                    size += chunk.position();
                    hash.update(chunk.array(), 0, chunk.position());
                    PrivateFiles.write(to, chunk.flip());
                }
                to.force(true);
            }
            RunFile.write(
                    draft,
                    List.of(base.closed(start.offset(), size, HexFormat.of().formatHex(hash.digest()))));
            new RunRecord(
                            now,
                            List.of(new Position(start.history(), start.offset())),
                            new RunRecord.End(start.offset(), start.database(), 0, 0))
                    .write(draft);
            PrivateFiles.rename(draft, folder);
        } finally {
            PrivateFiles.delete(draft);
        }
        return resume(folder, now);
    }

    /** Goes on where the record of a run ends. */
    public static RunWriter resume(Path folder, Instant now) throws IOException {
        return new RunWriter(folder, RunRecord.read(folder), RunFile.read(folder), now);
    }

    private RunFile last() {
        return files.get(files.size() - 1);
    }

    private FileChannel reopen() throws IOException {
        bytes = record.end().increment() == last().number() ? record.end().bytes() : 0;
        FileChannel file = FileChannel.open(last().plain(), StandardOpenOption.READ, StandardOpenOption.WRITE);
        try {
            file.truncate(bytes);
            for (ByteBuffer chunk = ByteBuffer.allocate(CHUNK); file.read(chunk.clear()) >= 0; ) {
                sum.update(chunk.flip());
            }
            return file;
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    private FileChannel nextIncrement() throws IOException {
        files.add(RunFile.open(folder, files.size(), offset));
        PrivateFiles.create(last().plain()).close();
        RunFile.write(folder, files);
        bytes = 0;
        offsetInFile = offset;
        databaseInFile = -1;
        return FileChannel.open(last().plain(), StandardOpenOption.WRITE);
    }

    /** Where its stream goes on. */
    public StreamStart end() {
        return new StreamStart(lineage.get(lineage.size() - 1).history(), offset, database);
    }

    /** The stream is in this history from the present end on. */
    public void follow(String history) {
        if (!history.equals(lineage.get(lineage.size() - 1).history())) {
            lineage.add(new Position(history, offset));
        }
    }

    /** @param kept gives each command as it is written, or null to leave it out */
    public void append(Unit next, IntFunction<@Nullable CommandWords> kept) throws IOException {
        unit.clear();
        for (int i = 0; i < next.count(); i++) {
            CommandWords words = kept.apply(i);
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
                waiting.writeCharSequence(IncrementScan.OFFSET + next.to() + "\r\n", StandardCharsets.US_ASCII);
            }
            offsetInFile = next.to();
            waiting.writeBytes(unit);
        }
        offset = next.to();
        database = next.databaseAfter();
        if (waiting.readableBytes() >= CHUNK) {
            write();
        }
    }

    private void write() throws IOException {
        PrivateFiles.write(out, waiting.nioBuffer());
        sum.update(waiting.nioBuffer());
        bytes += waiting.readableBytes();
        waiting.clear();
        if (waiting.capacity() > 4 * CHUNK) { // a large value is over
            waiting.capacity(CHUNK);
            unit.clear().capacity(CHUNK);
        }
    }

    /** Puts all on the disk, and begins the next increment if this one is large or old. */
    public void commit(Instant now) throws IOException {
        save();
        if (bytes >= MOST_BYTES || (bytes > 0 && now.isAfter(openedAt.plus(LONGEST)))) {
            closeIncrement();
            out = nextIncrement();
            openedAt = now;
        }
    }

    private void save() throws IOException {
        write();
        RunRecord next =
                new RunRecord(record.begun(), lineage, new RunRecord.End(offset, database, last().number(), bytes));
        if (!next.equals(record)) {
            out.force(false);
            next.write(folder);
            record = next;
        }
    }

    private void closeIncrement() throws IOException {
        out.close();
        files.set(files.size() - 1, last().closed(offset, bytes, HexFormat.of().formatHex(sum.digest())));
    }

    /** Puts all on the disk, and gives the last increment its checksum. */
    public void finish() throws IOException {
        save();
        closeIncrement();
        RunFile.write(folder, files);
    }

    /** Whether a new snapshot is due: this one is old, or a restore would spend most of its time on the increments. */
    public boolean isDue(Duration every, Instant now) {
        long stream = offset - files.get(0).start();
        return now.isAfter(record.begun().plus(every))
                || stream > Math.max(1L << 30, 3 * files.get(0).size());
    }

    @Override
    public void close() throws IOException {
        out.close();
    }
}
