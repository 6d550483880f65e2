package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.failure.StreamStopsException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;

/** Reads the files of one server to their end or their first damage, and keeps them open. Confined to one thread. */
public final class SoundData implements AutoCloseable {
    /* Later readings stop where this one did, so they ignore what a running server appends meanwhile. */

    /** So many hexadecimal digits end a diskless transfer. {@code redis-cli --rdb -} cannot cut them off. */
    private static final int EOF_MARK_LENGTH = 40;

    private final ServerFiles server;
    private final List<DataFile> opened = new ArrayList<>();
    private final List<SoundFile> files = new ArrayList<>();
    private final Set<String> warnings = new LinkedHashSet<>();
    private @Nullable Damage damage;
    private long keys;
    private long commands;
    private long bytes;
    private long largestCommand;

    /** Learns how far the reading is. */
    public interface Progress {
        void read(long bytes) throws InterruptedException;

        /** So many bytes of one command or transaction are in the heap, and more are about to be read. */
        default void holds(long bytes) throws InterruptedException {}
    }

    public SoundData(ServerFiles server) {
        this.server = server;
    }

    /** @throws OperatorNeededException if a file is not a server's, may not be read, or has a command that exceeds the heap */
    public void read(Progress progress) throws InterruptedException {
        for (ServerFiles.Part part : server.parts()) {
            try {
                DataFile file = DataFile.openOrPacked(part.path());
                opened.add(file);
                if (part.sha256() != null) {
                    file.startHash();
                }
                new Reading(file, part, progress).run();
                file.freeCursors();
            } catch (NoSuchFileException e) {
                damaged(part, 0, "it is missing, although " + server.name() + " names it");
            } catch (IOException e) {
                throw DataFile.failure(part.path(), e);
            }
            if (damage != null) {
                return;
            }
        }
    }

    private void damaged(ServerFiles.Part part, long at, String what) {
        damage = new Damage(
                part.path(),
                at,
                what,
                server.parts().size() - 1 - server.parts().indexOf(part));
    }

    public ServerFiles server() {
        return server;
    }

    public List<SoundFile> files() {
        return files;
    }

    /** Null if all files are whole. */
    public @Nullable Damage damage() {
        return damage;
    }

    public Set<String> warnings() {
        return warnings;
    }

    /** How many keys its snapshots have. */
    public long keys() {
        return keys;
    }

    public long commands() {
        return commands;
    }

    /** The bytes of its largest command or transaction. */
    public long largestCommand() {
        return largestCommand;
    }

    /** How many unpacked bytes are sound. */
    public long bytes() {
        return bytes;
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

    /** The reading of one file. */
    private final class Reading {
        private final DataFile file;
        private final ServerFiles.Part part;
        private final Progress progress;
        private long snapshotEnd;
        private boolean snapshotIsWhole;
        private long end;

        Reading(DataFile file, ServerFiles.Part part, Progress progress) {
            this.file = file;
            this.part = part;
            this.progress = progress;
        }

        void run() throws IOException, InterruptedException {
            try {
                if (FileKind.isSnapshot(file, server.name().equals(part.path()))) {
                    snapshot();
                }
                if (damage == null && !endsWithPadding()) {
                    commandsWithinHeap();
                }
                if (damage == null && part.sha256() != null) {
                    checksum();
                }
            } catch (ZipException e) {
                damaged(part, end, "gzip says: " + e.getMessage());
            }
            files.add(new SoundFile(file, snapshotEnd, snapshotIsWhole, end));
        }

        private void snapshot() throws IOException, InterruptedException {
            RdbSplitter splitter = new RdbSplitter(file);
            try {
                for (RdbSplitter.Item item = null; item != RdbSplitter.Item.END; ) {
                    item = splitter.next();
                    keys += item == RdbSplitter.Item.KEY ? 1 : 0;
                    snapshotEnd = splitter.position();
                    advance(snapshotEnd);
                }
                snapshotIsWhole = true;
            } catch (OperatorNeededException e) {
                damaged(part, end, e.reason());
            } catch (SlotsMovedException e) {
                throw new OperatorNeededException(
                        part.path() + " was saved while whole slots were on their way to its server. Save it again", e);
            }
        }

        /** A server ignores what follows a snapshot that is a file of its own, such as the mark of a diskless transfer. */
        private boolean endsWithPadding() throws IOException {
            if (!snapshotIsWhole) {
                return false;
            }
            String next = new String(file.bytes(end, EOF_MARK_LENGTH + 1), StandardCharsets.ISO_8859_1);
            if (next.matches("[0-9a-f]{" + EOF_MARK_LENGTH + "}")) {
                return true;
            }
            // Under another name it may be an append-only file, whose first command is damaged.
            if (next.isEmpty()
                    || next.startsWith("*")
                    || next.startsWith("#")
                    || !String.valueOf(part.path()).matches("(?is).*\\.rdb(\\.gz)?")) {
                return false;
            }
            warnings.add(part.path() + " has more bytes after its snapshot, which ends at byte " + end
                    + ". They are ignored, as a server would ignore them");
            return true;
        }

        private void commandsWithinHeap() throws IOException, InterruptedException {
            try {
                commands();
            } catch (OutOfMemoryError e) {
                if (part.sha256() != null) {
                    checksum(); // a damaged length looks like a large command
                }
                if (damage == null) {
                    throw file.exceedsHeap(end, e);
                }
            }
        }

        private void commands() throws IOException, InterruptedException {
            CommandStream stream = file.commands(end, part.length(), position -> progress.holds(position - end));
            try {
                for (Unit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                    commands += unit.count();
                    largestCommand = Math.max(largestCommand, unit.to() - end);
                    advance(unit.to());
                }
            } catch (StreamStopsException e) {
                damaged(part, end, "byte " + e.offset() + " has " + e.reason());
                return;
            }
            if (stream.isWithinUnit()) {
                damaged(part, end, "it ends within a command or a transaction, as after a crash");
            } else if (part.length() != ServerFiles.Part.WHOLE && end < part.length()) {
                damaged(part, end, "it ends there; expected " + part.length() + " bytes");
            }
        }

        private void checksum() throws IOException {
            String seen = file.sha256();
            if (!seen.equalsIgnoreCase(part.sha256())) {
                damaged(
                        part,
                        end,
                        "its SHA-256 is " + seen + ", and the manifest says " + part.sha256()
                                + ", so any of its bytes may be wrong or missing");
            }
        }

        private void advance(long to) throws InterruptedException {
            bytes += to - end;
            progress.read(to - end);
            end = to;
        }
    }
}
