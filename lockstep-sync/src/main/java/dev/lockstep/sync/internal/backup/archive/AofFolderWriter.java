package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.UnitSource;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.DroppedSlots;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.format.internal.rdb.SnapshotMetadata;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.topology.internal.FileText;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** Exports the shards of a backup as Redis data directories: uncompressed AOF files, truncated at the restore point, with a manifest. */
public final class AofFolderWriter {

    private static final int CHUNK_BYTES = 1 << 20;

    private AofFolderWriter() {}

    /**
     * Creates a folder for each shard. They are moved into place only when all are complete, since Redis would start from a partial one.
     *
     * @param names the names of the folders
     * @throws OperatorNeededException if {@code destination} is not empty or cannot be written; no output is left behind
     */
    public static void write(List<String> names, Path destination, ShardsWriter writer) throws InterruptedException {
        Path tempFolder = destination.resolve(".unfinished");
        try {
            if (!PrivateFiles.listRootFolder(destination).isEmpty()) {
                throw new OperatorNeededException(destination + " is not empty; expected a new or empty directory");
            }
            PrivateFiles.createRootFolder(destination);
            PrivateFiles.createSubfolder(tempFolder);
            try {
                writer.writeInto(tempFolder);
                for (String name : names) {
                    PrivateFiles.rename(tempFolder.resolve(name), destination.resolve(name));
                }
            } finally {
                PrivateFiles.deleteRecursively(tempFolder);
            }
        } catch (IOException e) {
            throw failure(destination, e);
        }
    }

    /** Writes the folder of each shard, by {@link #writeShard}. */
    public interface ShardsWriter {
        void writeInto(Path tempFolder) throws InterruptedException;
    }

    private static OperatorNeededException failure(Path destination, IOException cause) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        return new OperatorNeededException(
                "Cannot write to " + destination + ": " + FileText.describeWithPath(cause) + ". Choose another"
                        + " directory",
                cause);
    }

    /** Several threads may write different shards. */
    public static void writeShard(
            VerifiedServerData shard, Path tempFolder, String name, VerifiedServerData.Progress progress)
            throws InterruptedException {
        try {
            writeDataDirectory(shard, tempFolder.resolve(name), progress);
        } catch (IOException e) {
            throw failure(Objects.requireNonNullElse(tempFolder.getParent(), tempFolder), e);
        }
    }

    private static void writeDataDirectory(VerifiedServerData shard, Path folder, VerifiedServerData.Progress progress)
            throws IOException, InterruptedException {
        PrivateFiles.createSubfolder(PrivateFiles.createSubfolder(folder).resolve(RunFile.AOF_FOLDER));
        StringBuilder manifest = new StringBuilder();
        // Each file is copied, unless the files have keys that the shard does not own at the restore point, as after an
        // unfinished slot import. The result is then two files: the snapshot (0) and one filtered increment (1).
        boolean isFiltered = !shard.droppedSlots().isEmpty();
        int fileCount = isFiltered ? 2 : shard.files().size();
        for (int number = 0; number < fileCount; number++) {
            RunFile to = RunFile.withStandardName(folder, number, 0);
            if (isFiltered && number == 1) {
                writeFilteredIncrement(shard, to.uncompressedPath(), progress);
            } else {
                copy(shard.files().get(number), to.uncompressedPath(), progress);
            }
            manifest.append(to.manifestEntry()).append('\n');
        }
        PrivateFiles.replaceAtomically(RunFile.manifestPath(folder), manifest.toString());
    }

    private static void copy(VerifiedFile from, Path to, VerifiedServerData.Progress progress)
            throws IOException, InterruptedException {
        try (FileChannel out = PrivateFiles.create(to)) {
            SnapshotMetadata facts = from.hasSnapshot() ? RdbSplitter.factsOf(from.snapshot()) : new SnapshotMetadata();
            if (facts.importRecordsEnd() == 0) {
                copyRange(from, 0, from.end(), out, progress);
            } else {
                // Leave out Valkey's records of running slot imports, which crash a Valkey that is no cluster node.
                // That invalidates the snapshot's final checksum, so write zero, which means "not computed".
                copyRange(from, 0, facts.importRecordsStart(), out, progress);
                copyRange(from, facts.importRecordsEnd(), from.snapshotEnd() - Long.BYTES, out, progress);
                Disk.write(out, ByteBuffer.allocate(Long.BYTES));
            }
            out.force(true);
        }
        from.file().freeCursors();
    }

    private static void copyRange(
            VerifiedFile from, long start, long end, FileChannel out, VerifiedServerData.Progress progress)
            throws IOException, InterruptedException {
        ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);
        for (long position = start; position < end; position += chunk.limit()) {
            from.file().readFully(position, chunk.clear().limit((int) Math.min(CHUNK_BYTES, end - position)));
            Disk.write(out, chunk.flip());
            progress.onBytesRead(chunk.limit());
        }
    }

    /** Writes a DEL for each snapshot key in a dropped slot, and then the commands of all increments, except those in dropped slots. */
    private static void writeFilteredIncrement(VerifiedServerData shard, Path to, VerifiedServerData.Progress progress)
            throws IOException, InterruptedException {
        DroppedSlots dropped = shard.droppedSlots();
        try (FileChannel channel = PrivateFiles.create(to)) {
            CommandOutput out = new CommandOutput(channel);
            RdbSplitter snapshot = new RdbSplitter(shard.files().getFirst().snapshot());
            for (RdbSplitter.Item item = snapshot.next(); item != RdbSplitter.Item.END; item = snapshot.next()) {
                snapshot.requireWholeKey("");
                if (item == RdbSplitter.Item.KEY && dropped.dropsSnapshotKey(snapshot.key())) {
                    out.write(
                            snapshot.db(),
                            RespCommand.of(Resp.ascii("DEL"), snapshot.key().copy()));
                }
            }
            long commandNumber = 0;
            for (VerifiedFile file : shard.files()) {
                UnitSource stream = file.commands();
                for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                    for (int i = 0; i < unit.commandCount(); i++) {
                        if (!dropped.dropsCommand(unit.command(i), ++commandNumber)) {
                            out.write(unit.database(i), unit.command(i));
                        }
                    }
                    progress.onBytesRead(unit.endOffset() - unit.startOffset());
                }
                file.file().freeCursors();
            }
            out.flush();
            channel.force(true);
        }
    }

    /** Buffers the commands of an AOF file, with a SELECT where the database changes. */
    private static final class CommandOutput {
        private final FileChannel channel;
        private final ByteBuf buffer = Unpooled.buffer();
        private int selectedDatabase = -1;

        CommandOutput(FileChannel channel) {
            this.channel = channel;
        }

        void write(int database, RespCommand command) throws IOException {
            if (database != selectedDatabase) {
                selectedDatabase = database;
                RespCommand.select(database).writeTo(buffer);
            }
            command.writeTo(buffer);
            if (buffer.readableBytes() >= CHUNK_BYTES) {
                flush();
            }
        }

        void flush() throws IOException {
            Disk.write(channel, buffer.nioBuffer());
            buffer.clear();
        }
    }
}
