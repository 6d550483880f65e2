package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.Manifest;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * One line of a run's manifest: its snapshot, or an increment. Immutable.
 *
 * @param plain where it is unless it is packed
 * @param number 0 for the snapshot; increments count from 1
 * @param start the source's offset before its first command; that of the snapshot
 * @param end the offset after its last command; -1 while it is open
 * @param size in unpacked bytes; -1 while it is open
 * @param sha256 of the unpacked bytes, in hexadecimal; empty while it is open
 */
record RunFile(Path plain, int number, long start, long end, long size, String sha256) {

    static final String FOLDER = "appendonlydir";
    private static final String PREFIX = "appendonly.aof.";

    static RunFile open(Path run, int number, long start) {
        String name = PREFIX + (number == 0 ? "1.base.rdb" : number + ".incr.aof");
        return new RunFile(run.resolve(FOLDER).resolve(name), number, start, -1, -1, "");
    }

    RunFile closed(long at, long bytes, String sum) {
        return new RunFile(plain, number, start, at, bytes, sum);
    }

    boolean isClosed() {
        return size >= 0;
    }

    /** Where it is now: {@link #plain}, or that with {@code .gz}. */
    Path onDisk() {
        return DataFile.orPacked(plain);
    }

    static Path manifest(Path run) {
        return run.resolve(FOLDER).resolve(PREFIX + "manifest");
    }

    /** @throws IllegalArgumentException if the manifest is not one that {@link #write} wrote */
    static List<RunFile> read(Path run) throws IOException {
        List<RunFile> files = new ArrayList<>();
        for (Manifest.Entry entry : entries(manifest(run))) {
            Map<String, String> pairs = entry.pairs();
            RunFile file = open(run, files.size(), Long.parseLong(pairs.getOrDefault("startoffset", "-1")));
            String sum = pairs.get("sha256");
            boolean follows = files.isEmpty() ? sum != null : files.get(files.size() - 1).end == file.start;
            if (!file.plain.getFileName().toString().equals(entry.file()) || file.start < 0 || !follows) {
                throw new IllegalArgumentException("its manifest does not list " + file.plain.getFileName()
                        + " as a backup does; has a server been started in this folder?");
            }
            files.add(
                    sum == null
                            ? file
                            : file.closed(
                                    Long.parseLong(pairs.getOrDefault("endoffset", "")),
                                    Long.parseLong(pairs.getOrDefault("size", "")),
                                    sum));
        }
        return files;
    }

    private static List<Manifest.Entry> entries(Path manifest) throws IOException {
        try {
            return Manifest.parse(manifest, Files.readAllBytes(manifest)).entries();
        } catch (OperatorNeededException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    /** The part of its line that a server needs. */
    String entry() {
        return "file " + plain.getFileName() + (number == 0 ? " seq 1 type b" : " seq " + number + " type i");
    }

    /** Writes the manifest. Servers ignore the pairs that they do not know. */
    static void write(Path run, List<RunFile> files) throws IOException {
        StringBuilder text = new StringBuilder();
        for (RunFile file : files) {
            text.append(file.entry()).append(" startoffset ").append(file.start);
            if (file.isClosed()) {
                text.append(" endoffset ").append(file.end).append(" size ").append(file.size);
                text.append(" sha256 ").append(file.sha256);
            }
            text.append('\n');
        }
        PrivateFiles.replace(manifest(run), text.toString());
    }
}
