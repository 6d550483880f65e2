package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** One snapshot of a shard and the stream behind it without a gap, as it was on the disk when it was read. Immutable. */
public final class Run {

    static final String SHARD = "shard-";
    static final String PREFIX = "run-";

    private final int shard;
    private final Path folder;
    private final RunRecord record;
    private final List<RunFile> files;
    /** Up to which offset the files should hold the stream. */
    private final long end;
    /** Up to which offset they do, as far as their sizes tell. */
    private final long intactEnd;

    private final @Nullable String damage;

    private Run(int shard, Path folder, RunRecord record, List<RunFile> files) throws IOException {
        this.shard = shard;
        this.folder = folder;
        this.record = record;
        this.files = List.copyOf(files);
        this.end = listedEnd(record.end(), files);
        long intact = end;
        String found = null;
        for (RunFile file : files) {
            found = file.isClosed() ? damage(file) : null;
            if (found != null) {
                intact = file.number() == 0 ? -1 : Math.min(end, file.start());
                break;
            }
        }
        this.intactEnd = intact;
        this.damage = found;
    }

    /** @throws IllegalArgumentException if its record or its manifest is damaged */
    static Run read(int shard, Path folder) throws IOException {
        // The writer lists a file before the record names it. So in this order the manifest is never the older one.
        RunRecord record = RunRecord.read(folder);
        return new Run(shard, folder, record, RunFile.read(folder));
    }

    /** A copy of a running backup may lack the open increment, or its end. It then ends with the last closed file. */
    private static long listedEnd(RunRecord.End told, List<RunFile> files) throws IOException {
        if (told.increment() < files.size()) {
            RunFile last = files.get(told.increment());
            if (last.isClosed() || size(last.plain()) >= told.bytes()) {
                return told.offset();
            }
        }
        RunFile last = files.get(files.size() - 1);
        return Math.min(told.offset(), last.isClosed() ? last.end() : last.start());
    }

    private static @Nullable String damage(RunFile file) throws IOException {
        long size = size(file.plain());
        if (size < 0) {
            return size(PrivateFiles.packed(file.plain())) < 0 ? file.plain() + " is missing" : null;
        }
        return size == file.size() ? null : file.plain() + " has " + size + " bytes instead of " + file.size();
    }

    private static long size(Path file) throws IOException {
        try {
            return Files.size(file);
        } catch (NoSuchFileException e) {
            return -1;
        }
    }

    public Path folder() {
        return folder;
    }

    /** The closed files that are there with their sizes, also those after a damaged one. */
    List<RunFile> wholeFiles() throws IOException {
        List<RunFile> whole = new ArrayList<>();
        for (RunFile file : files) {
            if (file.isClosed() && damage(file) == null) {
                whole.add(file);
            }
        }
        return whole;
    }

    public int shard() {
        return shard;
    }

    RunRecord record() {
        return record;
    }

    /** The offset of its snapshot. */
    long start() {
        return files.get(0).start();
    }

    /** The first closed file that is missing or has another size; null if there is none. */
    @Nullable
    String damage() {
        return damage;
    }

    /** Whether all that its record names is there, and it ends in one of these histories. */
    public boolean canContinue(Set<String> histories) {
        RunFile last = files.get(files.size() - 1);
        return damage == null
                && end == record.end().offset()
                && histories.contains(record.history())
                && (last.isClosed() || Files.exists(last.plain()));
    }

    /** Whether it would hold a position if no file were damaged. */
    boolean lists(Position position) {
        return position.offset() <= end && record.passes(position);
    }

    boolean holds(Position position) {
        return position.offset() <= intactEnd && record.passes(position);
    }

    /** The files up to an offset that it {@link #holds}. Reads one increment at most. */
    Cut.Shard upTo(long offset, List<SlotRange> slots) throws IOException {
        List<ServerFiles.Part> parts = new ArrayList<>();
        for (RunFile file : files) {
            if (file.number() == 0 || file.start() < offset) {
                long written = file.isClosed() ? file.size() : record.end().bytes();
                parts.add(part(
                        file,
                        offset >= (file.isClosed() ? file.end() : end)
                                ? written
                                : IncrementScan.bytesUpTo(file, written, offset)));
            }
        }
        return new Cut.Shard(SHARD + shard, new ServerFiles(folder, parts, SlotRange.toSet(slots)), slots);
    }

    /** All its files before the first one that is missing or has another size. */
    ServerFiles intactFiles() throws IOException {
        return intactEnd < 0
                ? new ServerFiles(folder, List.of(), null)
                : upTo(intactEnd, List.of(SlotRange.ALL)).files();
    }

    private static ServerFiles.Part part(RunFile file, long length) {
        return new ServerFiles.Part(file.plain(), length, file.isClosed() ? file.sha256() : null);
    }
}
