package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** Writes the data of one shard as the folder of a server, unpacked and cut off at a moment. */
public final class PlainFolder {

    private static final int CHUNK = 1 << 20;

    private PlainFolder() {}

    /**
     * Makes a folder for each shard. They get their names only when all are whole, since a server would start from half of one.
     *
     * @param names of the folders
     * @throws OperatorNeededException if {@code into} is not empty or cannot be written; nothing is left in it then
     */
    public static void write(List<String> names, Path into, Shards shards) throws InterruptedException {
        Path draft = into.resolve(".unfinished");
        try {
            if (!PrivateFiles.listUserFolder(into).isEmpty()) {
                throw new OperatorNeededException(into + " has files; expected a new or an empty folder");
            }
            PrivateFiles.userFolder(into);
            PrivateFiles.folder(draft);
            try {
                shards.writeInto(draft);
                for (String name : names) {
                    PrivateFiles.rename(draft.resolve(name), into.resolve(name));
                }
            } finally {
                PrivateFiles.delete(draft);
            }
        } catch (IOException e) {
            throw failure(into, e);
        }
    }

    /** Writes the folder of each shard, by {@link #writeShard}. */
    public interface Shards {
        void writeInto(Path draft) throws InterruptedException;
    }

    private static OperatorNeededException failure(Path into, IOException why) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        return new OperatorNeededException(into + " cannot be written: " + why + ". Choose another folder", why);
    }

    /** Several threads may write different shards. */
    public static void writeShard(SoundData shard, Path draft, String name, SoundData.Progress progress)
            throws InterruptedException {
        try {
            write(shard, draft.resolve(name), progress);
        } catch (IOException e) {
            throw failure(Objects.requireNonNullElse(draft.getParent(), draft), e);
        }
    }

    private static void write(SoundData shard, Path folder, SoundData.Progress progress)
            throws IOException, InterruptedException {
        PrivateFiles.folder(PrivateFiles.folder(folder).resolve(RunFile.FOLDER));
        StringBuilder manifest = new StringBuilder();
        for (int number = 0; number < shard.files().size(); number++) {
            RunFile to = RunFile.open(folder, number, 0);
            copy(shard.files().get(number), to.plain(), progress);
            manifest.append(to.entry()).append('\n');
        }
        PrivateFiles.replace(RunFile.manifest(folder), manifest.toString());
    }

    private static void copy(SoundFile from, Path to, SoundData.Progress progress)
            throws IOException, InterruptedException {
        try (FileChannel out = PrivateFiles.create(to)) {
            ByteBuffer chunk = ByteBuffer.allocate(CHUNK);
            for (long at = 0; at < from.end(); at += chunk.limit()) {
                from.file().fill(at, chunk.clear().limit((int) Math.min(CHUNK, from.end() - at)));
                PrivateFiles.write(out, chunk.flip());
                progress.read(chunk.limit());
            }
            out.force(true);
        }
        from.file().freeCursors();
    }
}
