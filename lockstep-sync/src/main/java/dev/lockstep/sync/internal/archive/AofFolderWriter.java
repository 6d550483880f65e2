package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.file.VerifiedFile;
import dev.lockstep.sync.internal.file.VerifiedServerData;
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
                throw new OperatorNeededException(destination + " has files; expected a new or an empty folder");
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
                destination + " cannot be written: " + cause + ". Choose another folder", cause);
    }

    /** Several threads may write different shards. */
    public static void writeShard(
            VerifiedServerData shard, Path tempFolder, String name, VerifiedServerData.Progress progress)
            throws InterruptedException {
        try {
            write(shard, tempFolder.resolve(name), progress);
        } catch (IOException e) {
            throw failure(Objects.requireNonNullElse(tempFolder.getParent(), tempFolder), e);
        }
    }

    private static void write(VerifiedServerData shard, Path folder, VerifiedServerData.Progress progress)
            throws IOException, InterruptedException {
        PrivateFiles.createSubfolder(PrivateFiles.createSubfolder(folder).resolve(RunFile.AOF_FOLDER));
        StringBuilder manifest = new StringBuilder();
        for (int number = 0; number < shard.files().size(); number++) {
            RunFile to = RunFile.withStandardName(folder, number, 0);
            copy(shard.files().get(number), to.uncompressedPath(), progress);
            manifest.append(to.manifestEntry()).append('\n');
        }
        PrivateFiles.replaceAtomically(RunFile.manifestPath(folder), manifest.toString());
    }

    private static void copy(VerifiedFile from, Path to, VerifiedServerData.Progress progress)
            throws IOException, InterruptedException {
        try (FileChannel out = PrivateFiles.create(to)) {
            ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);
            for (long position = 0; position < from.end(); position += chunk.limit()) {
                from.file().readFully(position, chunk.clear().limit((int)
                        Math.min(CHUNK_BYTES, from.end() - position)));
                PrivateFiles.write(out, chunk.flip());
                progress.onBytesRead(chunk.limit());
            }
            out.force(true);
        }
        from.file().freeCursors();
    }
}
