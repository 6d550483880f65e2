package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.StreamStopsException;
import dev.lockstep.format.internal.rdb.RdbDamageException;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;

/**
 * Verifies one server's RDB and AOF files by reading them to their end or first damage, and keeps the intact parts open for loading.
 * Confined to one thread.
 */
public final class VerifiedServerData implements AutoCloseable {
    /* Later passes over the files stop where the verification stopped, so they ignore whatever a running server appends meanwhile. */

    /** The length of the hexadecimal EOF mark of a diskless transfer, which {@code redis-cli --rdb -} leaves at the end of its output. */
    private static final int EOF_MARK_LENGTH = 40;

    private final ServerFiles server;
    private final List<DataFile> opened = new ArrayList<>();
    private final List<VerifiedFile> files = new ArrayList<>();
    private final Set<String> warnings = new LinkedHashSet<>();
    private final DroppedSlots droppedSlots;
    private @Nullable Damage damage;
    private long keyCount;
    private long commandCount;
    private long intactBytes;
    private long maxCommandBytes;

    public interface Progress {
        void onBytesRead(long bytes) throws InterruptedException;

        /** Reports how many bytes of one command or transaction are on the heap, before more are read. */
        default void onBuffered(long bytes) throws InterruptedException {}
    }

    public VerifiedServerData(ServerFiles server) {
        this.server = server;
        this.droppedSlots = new DroppedSlots(server.slots());
    }

    /** @throws OperatorNeededException if a file is not a server's, may not be read, or has a command that exceeds the heap */
    public void verify(Progress progress) throws InterruptedException {
        for (ServerFiles.Part part : server.parts()) {
            try {
                DataFile file = DataFile.openOrCompressed(part.path());
                opened.add(file);
                if (part.sha256() != null) {
                    file.startHash();
                }
                new FileVerifier(file, part, progress).run();
                file.freeCursors();
            } catch (NoSuchFileException e) {
                recordDamage(part, Damage.WHOLE_FILE, "is missing, but is listed in " + server.name());
            } catch (IOException e) {
                throw DataFile.readFailure(part.path(), e);
            }
            if (damage != null) {
                return;
            }
        }
    }

    private void recordDamage(ServerFiles.Part part, long position, String description) {
        int laterFiles = server.parts().size() - 1 - server.parts().indexOf(part);
        damage = new Damage(part.path(), position, description, laterFiles);
    }

    public ServerFiles server() {
        return server;
    }

    public List<VerifiedFile> files() {
        return files;
    }

    /** The first damage that was found; null if all files are intact. */
    public @Nullable Damage damage() {
        return damage;
    }

    public DroppedSlots droppedSlots() {
        return droppedSlots;
    }

    public Set<String> warnings() {
        return warnings;
    }

    public long keyCount() {
        return keyCount;
    }

    public long commandCount() {
        return commandCount;
    }

    /** The size of the largest command or transaction. */
    public long maxCommandBytes() {
        return maxCommandBytes;
    }

    /** The uncompressed size of the intact data. */
    public long intactBytes() {
        return intactBytes;
    }

    @Override
    public void close() {
        for (DataFile file : opened) {
            try {
                file.close();
            } catch (IOException e) {
                // nothing was written to it
            }
        }
    }

    private final class FileVerifier {
        private final DataFile file;
        private final ServerFiles.Part part;
        private final Progress progress;
        private boolean isSnapshotComplete;
        private boolean hasEmbeddedCommand;

        // A file has up to three sections, which end at these positions: the keys of a snapshot; the rest of the
        // snapshot, if Valkey has embedded commands in it; and AOF commands. Each end advances as far as all is intact.
        private long snapshotEnd;
        private long replayEnd;
        private long intactEnd;

        FileVerifier(DataFile file, ServerFiles.Part part, Progress progress) {
            this.file = file;
            this.part = part;
            this.progress = progress;
        }

        void run() throws IOException, InterruptedException {
            try {
                boolean isStandalone = server.name().equals(part.path()); // no manifest lists it
                if (FileKind.isSnapshot(file, isStandalone)) {
                    readSnapshot();
                }
                if (damage == null && !skipPadding()) {
                    readCommandsWithinHeap();
                }
                if (damage == null && part.sha256() != null) {
                    verifyChecksum();
                }
            } catch (ZipException e) {
                recordDamage(part, intactEnd, "its gzip data is damaged (" + e.getMessage() + ")");
            }
            boolean keysEndWithTrailer = isSnapshotComplete && !hasEmbeddedCommand;
            files.add(new VerifiedFile(file, snapshotEnd, keysEndWithTrailer, replayEnd, intactEnd));
        }

        private void readSnapshot() throws IOException, InterruptedException {
            RdbSplitter splitter = RdbSplitter.withCommands(file, /* verifiesChecksum= */ true);
            try {
                for (RdbSplitter.Item item = null; item != RdbSplitter.Item.END; ) {
                    item = splitter.next();
                    if (item == RdbSplitter.Item.KEY) {
                        keyCount++;
                        droppedSlots.onSnapshotKey(splitter.key());
                    } else if (item == RdbSplitter.Item.COMMAND) {
                        commandCount++;
                        hasEmbeddedCommand = true;
                    }
                    replayEnd = splitter.position();
                    if (hasEmbeddedCommand) {
                        maxCommandBytes = Math.max(maxCommandBytes, replayEnd - intactEnd);
                    } else {
                        snapshotEnd = replayEnd;
                    }
                    markIntactUpTo(replayEnd);
                }
                isSnapshotComplete = true;
            } catch (OperatorNeededException e) {
                if (e.getCause() instanceof RdbDamageException cause && cause.isChecksumMismatch()) {
                    recordDamage(part, Damage.WHOLE_FILE, "is corrupt: " + e.reason());
                } else {
                    recordDamage(part, intactEnd, e.reason());
                }
            }
            // Only a backup knows the slots or checksums of its files, and it leaves out half-imported slots itself.
            boolean isFromBackup = server.slots() != null || part.sha256() != null;
            if (!isFromBackup && !splitter.facts().slotImports().isEmpty()) {
                warnings.add(part.path()
                        + " was saved while the server was importing slots, so the data in those slots is incomplete. Save"
                        + " a new snapshot after the migration has finished");
            }
        }

        /** Returns true if the rest is ignored, as by a server: an EOF mark, or (with a warning) anything but commands in an .rdb file. */
        private boolean skipPadding() throws IOException {
            if (!isSnapshotComplete) {
                return false;
            }
            String next = new String(file.readBytes(intactEnd, EOF_MARK_LENGTH + 1), StandardCharsets.ISO_8859_1);
            if (next.matches("[0-9a-f]{" + EOF_MARK_LENGTH + "}")) {
                return true;
            }
            // Without the .rdb extension, this may be an AOF file with an RDB preamble and a damaged first command.
            boolean beginsCommand = next.startsWith("*") || next.startsWith("#");
            if (next.isEmpty() || beginsCommand || !FileKind.hasRdbExtension(part.path())) {
                return false;
            }
            warnings.add(part.path() + " has trailing data after the RDB, which ends at byte " + intactEnd
                    + ". Like Redis, Lockstep ignores the trailing data");
            return true;
        }

        private void readCommandsWithinHeap() throws IOException, InterruptedException {
            try {
                readCommands();
            } catch (OutOfMemoryError e) {
                if (part.sha256() != null) {
                    verifyChecksum(); // a damaged length looks like a large command
                }
                if (damage == null) {
                    throw file.exceedsHeap(intactEnd, e);
                }
            }
        }

        private void readCommands() throws IOException, InterruptedException {
            CommandStream stream =
                    file.commands(intactEnd, part.length(), position -> progress.onBuffered(position - intactEnd));
            try {
                for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                    for (int i = 0; i < unit.commandCount(); i++) {
                        droppedSlots.onCommand(unit.command(i), ++commandCount);
                    }
                    maxCommandBytes = Math.max(maxCommandBytes, unit.endOffset() - intactEnd);
                    markIntactUpTo(unit.endOffset());
                }
            } catch (StreamStopsException e) {
                recordDamage(part, intactEnd, "at byte " + e.offset() + ", found " + e.reason());
                return;
            }
            if (stream.hasPartialUnit()) {
                recordDamage(
                        part, intactEnd, "the file ends in the middle of a command or transaction, as after a crash");
            } else if (part.length() != ServerFiles.Part.WHOLE && intactEnd < part.length()) {
                recordDamage(part, intactEnd, "the file is truncated; expected " + part.length() + " bytes");
            }
        }

        private void verifyChecksum() throws IOException {
            String actual = file.sha256();
            if (!actual.equalsIgnoreCase(part.sha256())) {
                recordDamage(
                        part,
                        Damage.WHOLE_FILE,
                        "is corrupt: its SHA-256 is " + actual + ", but the manifest lists " + part.sha256()
                                + ". The damage may be anywhere in the file");
            }
        }

        private void markIntactUpTo(long to) throws InterruptedException {
            intactBytes += to - intactEnd;
            progress.onBytesRead(to - intactEnd);
            intactEnd = to;
        }
    }
}
