package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.ServerFiles;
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

/** One snapshot of a shard and the stream behind it without a gap, as it was on the disk when it was read. Immutable. */
public final class Run {
    static final String SHARD = "shard-";
    static final String PREFIX = "run-";

    private final int shard;
    private final Serial serial;
    private final RunIndex index;
    private final boolean isNewest;
    /** The files of the index. In a copy of a running backup they may end earlier, with one that was still open. */
    private final List<RunFile> files = new ArrayList<>();

    private final List<RunFile> wholeFiles = new ArrayList<>();

    /** Up to where the files should hold the stream. */
    private final EndMark end;
    /** Up to where they really hold it, as far as that is known; null without the snapshot. */
    private final @Nullable EndMark intact;

    private final @Nullable String damage;

    /**
     * @param isNewest whether no later process has continued the run
     * @param damagedFiles files that were read, and found to be damaged
     */
    Run(int shard, Serial serial, RunIndex index, boolean isNewest, Set<Path> damagedFiles) throws IOException {
        this.shard = shard;
        this.serial = serial;
        this.index = index;
        this.isNewest = isNewest;
        String found = null;
        RunFile damaged = null;
        for (RunFile file : index.files()) {
            String wrong = file.isClosed() ? file.damage() : null;
            if (found == null && wrong != null && wasCopiedEarly(file)) {
                files.add(file.reopened());
                break;
            }
            files.add(file);
            if (file.isClosed() && wrong == null) {
                wholeFiles.add(file);
            }
            if (found == null && (wrong != null || damagedFiles.contains(file.plain()))) {
                found = wrong != null ? wrong : file.onDisk() + " is damaged";
                damaged = file;
            }
        }
        this.damage = found;
        this.end = last().isClosed() ? last().closedAt() : endOfOpen();
        this.intact = damaged == null
                ? end
                : damaged.number() == 0 ? null : soundPart(damaged, damagedFiles.contains(damaged.plain()));
    }

    /** How far the marks of a damaged increment vouch for it. */
    private EndMark soundPart(RunFile file, boolean scans) throws IOException {
        EndMark last = null;
        if (file.hasMarks() && Files.exists(file.onDisk())) {
            last = scans
                    ? IncrementScan.upTo(file, written(file), Long.MAX_VALUE).end()
                    : EndMark.last(file.plain());
        }
        return last != null && last.bytes() < written(file)
                ? last
                : files.get(file.number() - 1).closedAt();
    }

    private boolean wasCopiedEarly(RunFile file) throws IOException {
        return file.hasMarks()
                && Files.notExists(DataFile.packed(file.plain()))
                && PrivateFiles.wasCopiedEarly(
                        file.plain(),
                        index.files().get(file.number() - 1).closedAt().time(),
                        file.closedAt().time());
    }

    private RunFile last() {
        return files.get(files.size() - 1);
    }

    /** A copy of a running backup may lack the open increment, or its end. */
    private EndMark endOfOpen() throws IOException {
        RunFile open = last();
        long size = PrivateFiles.size(open.plain());
        EndMark indexed = index.endOfOpen();
        EndMark found = null;
        if (size < 0 && Files.exists(open.onDisk())) { // it was closed and packed after the index was copied
            found = IncrementScan.upTo(open, Long.MAX_VALUE, Long.MAX_VALUE).end();
        } else if (open.hasMarks()) {
            found = EndMark.last(open.plain());
        } else if (indexed != null && indexed.bytes() <= size) {
            found = indexed;
        } else if (size > 0) {
            found = IncrementScan.upTo(open, size, Long.MAX_VALUE).end();
        }
        EndMark before = files.get(open.number() - 1).closedAt();
        return found != null
                ? found
                : new EndMark(before.offset(), open.hasMarks() ? before.database() : -1, before.time(), 0);
    }

    public Path folder() {
        return index.run();
    }

    public int shard() {
        return shard;
    }

    Serial serial() {
        return serial;
    }

    RunIndex index() {
        return index;
    }

    /** The offset of its snapshot. */
    long start() {
        return files.get(0).start();
    }

    EndMark end() {
        return end;
    }

    /** Up to which offset its files hold the stream, as far as that is known; -1 without the snapshot. */
    long intactEnd() {
        return intact == null ? -1 : intact.offset();
    }

    /** When the backup last wrote to it. */
    Instant writtenAt() {
        EndMark indexed = index.endOfOpen();
        return indexed == null ? end.time() : indexed.time();
    }

    /** Whether any bytes of its snapshot are left. */
    boolean hasSnapshotFile() {
        return files.get(0).onDisk().toFile().length() > 0;
    }

    /** The closed files that are there with their sizes, also those after a damaged one. */
    List<RunFile> wholeFiles() {
        return wholeFiles;
    }

    /** The first closed file that is missing or has another size; null if there is none. */
    @Nullable
    String damage() {
        return damage;
    }

    /** Whether its index names writes that the copy of a running backup has not got. */
    boolean wasCopiedEarly() {
        return !files.equals(index.files());
    }

    /** Whether all that its index names is there, and it ends in one of these histories. */
    public boolean canContinue(Set<String> histories) {
        boolean knowsDatabase = end.database() >= 0 && (index.endOfOpen() != null || !index.isOfFormat1());
        return isNewest && damage == null && !wasCopiedEarly() && knowsDatabase && histories.contains(index.history());
    }

    /** Whether it would hold a position if no file were damaged. */
    boolean wouldHold(Position position) {
        return position.offset() <= end.offset() && index.passes(position);
    }

    boolean holds(Position position) {
        return position.offset() <= intactEnd() && index.passes(position);
    }

    /** Whether it holds a position without its open increment. */
    boolean holdsClosed(Position position) {
        return holds(position) && (last().isClosed() || position.offset() <= last().start());
    }

    /** The unpacked size of the files that an offset needs. */
    long bytesUpTo(long offset) {
        return needed(offset).stream().mapToLong(this::written).sum();
    }

    private List<RunFile> needed(long offset) {
        return files.stream()
                .filter(file -> file.number() == 0 || file.start() < offset)
                .toList();
    }

    private long written(RunFile file) {
        return (file.isClosed() ? file.closedAt() : end).bytes();
    }

    /**
     * The files up to an offset that it {@link #holds}. Reads one increment at most.
     *
     * @param damaged learns of damage in that one, before which the files then end
     */
    List<ServerFiles.Part> upTo(long offset, BiConsumer<Path, String> damaged) throws IOException {
        List<ServerFiles.Part> parts = new ArrayList<>();
        for (RunFile file : needed(offset)) {
            long length = ServerFiles.Part.WHOLE;
            if (!file.isClosed() || offset < file.closedAt().offset()) {
                IncrementScan.Result scan = IncrementScan.upTo(file, written(file), offset);
                Optional.ofNullable(scan.damage()).ifPresent(text -> damaged.accept(file.plain(), text));
                length = scan.bytes();
            }
            // Marks vouch for the beginning of a file, so damage after the offset does no harm.
            boolean needsSum = file.isClosed() && (length == ServerFiles.Part.WHOLE || !file.hasMarks());
            parts.add(new ServerFiles.Part(file.plain(), length, needsSum ? file.sha256() : null));
        }
        return parts;
    }

    /** Why a plain server would not load what the index lists; null if it would, or the run is being written. */
    @Nullable
    String wrongManifest() throws IOException {
        Path manifest = RunFile.manifest(folder());
        if (!isNewest || !last().isClosed() || index.isOfFormat1()) {
            return null;
        }
        long size = PrivateFiles.size(manifest);
        return size >= 0
                        && size <= CheckedText.MOST_BYTES
                        && CheckedText.lines(manifest)
                                .equals(index.manifest().lines().toList())
                ? null
                : manifest
                        + " is missing, or does not list the files of its run. Only a plain server needs it; restore --into writes a new one";
    }

    /** When the backup wrote the last closed file that ends at an offset or before it, or else its end. */
    Instant writtenAt(long offset) {
        if (offset >= end.offset()) {
            return writtenAt();
        }
        return (intact != null && intact.offset() == offset ? intact : lastClosed(mark -> mark.offset() <= offset))
                .time();
    }

    /** The last mark that the backup wrote up to a time, or else the end of the snapshot. Reads one increment at most. */
    EndMark lastMark(Instant until) throws IOException {
        EndMark closed = lastClosed(mark -> !mark.time().isAfter(until));
        for (RunFile file : needed(intactEnd())) {
            if (file.hasMarks() && file.start() == closed.offset()) {
                return Objects.requireNonNullElse(
                        IncrementScan.upTo(file, written(file), intactEnd(), until)
                                .end(),
                        closed);
            }
        }
        return closed;
    }

    /** The first flush up to an offset that it {@link #holds}, with the last mark before it. Reads all increments up to there. */
    void findFlush(long offset, BiConsumer<String, EndMark> found) throws IOException {
        for (RunFile file : needed(offset)) {
            IncrementScan.Flush flush = file.hasMarks()
                    ? IncrementScan.upTo(file, written(file), offset).flush()
                    : null;
            if (flush != null) {
                found.accept(
                        flush.command(),
                        Objects.requireNonNullElse(
                                flush.after(), files.get(file.number() - 1).closedAt()));
                return;
            }
        }
    }

    /** The last end of a closed file that meets a condition, or else that of the snapshot. */
    private EndMark lastClosed(Predicate<EndMark> wanted) {
        return files.stream()
                .filter(file ->
                        file.number() == 0 || (file.isClosed() && file.hasMarks() && wanted.test(file.closedAt())))
                .reduce((earlier, later) -> later)
                .orElseThrow()
                .closedAt();
    }

    /** Puts the open increment on the disk, which its writer does a little after a reader can see a mark. */
    void force() throws IOException {
        if (!last().isClosed() && end.bytes() > 0) {
            PrivateFiles.force(last().plain());
        }
    }
}
