package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.Manifest;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The index of a backup run, which lists the run's data files. Each process that resumes a run writes an index with a new name. Immutable.
 *
 * <p>The file has these lines, here with the components that they fill, and a final checksum. Format 1 has no checksum, and lists its files
 * in the AOF manifest instead.
 *
 * <pre>
 * begun EPOCH_MILLIS                                                        startedAt
 * history REPLICATION_ID OFFSET                                             lineage
 * renamed NAME                                                              secretNames
 * closed NAME START_OFFSET END_OFFSET DATABASE EPOCH_MILLIS BYTES SHA256    files
 * open NAME START_OFFSET                                                    files
 * file-crc32c SHA256 CRC                                                    crcBySha256
 * end OFFSET DATABASE LAST_INCREMENT BYTES                                  openIncrementEnd, only in format 1
 * </pre>
 *
 * @param startedAt when the snapshot began to arrive
 * @param lineage the run's successive replication IDs, each with the offset from which it applies
 * @param files the snapshot and the contiguous increments. Only the last may be open
 * @param secretNames the names under which the source has run commands renamed by {@code rename-command}
 * @param crcBySha256 the CRC-32C of each closed file, which is far cheaper to check than its SHA-256. Earlier releases drop or omit it
 * @param openIncrementEnd in format 1, how far the open increment is on disk; null if that must be read from the increment itself
 */
record RunIndex(
        Path path,
        Instant startedAt,
        List<Position> lineage,
        List<RunFile> files,
        Set<String> secretNames,
        Map<String, String> crcBySha256,
        @Nullable EndMarker openIncrementEnd) {
    static final String PREFIX = "index-";

    /** With the manifest, this file is the index of format 1. */
    private static final String FORMAT_1_FILE_NAME = "run";

    RunIndex {
        lineage = List.copyOf(lineage);
        files = List.copyOf(files);
        secretNames = Set.copyOf(secretNames);
        crcBySha256 = Map.copyOf(crcBySha256);
        if (lineage.isEmpty() || files.isEmpty() || !files.getFirst().isClosed()) {
            throw new IllegalArgumentException("the replication ID or the snapshot entry is missing");
        }
        for (int i = 1; i < files.size(); i++) {
            EndMarker previousEnd = files.get(i - 1).end();
            if (previousEnd == null || previousEnd.offset() != files.get(i).startOffset()) {
                throw new IllegalArgumentException(
                        "AOF file " + i + " does not start at the offset where the previous file ends");
            }
        }
    }

    /**
     * The index files of a run, oldest first. An uploaded backup has one for each process. If there is none, returns the format 1 name or a
     * placeholder, which the caller can report as missing.
     */
    static List<Path> listIndexFiles(Path run) throws IOException {
        Collection<Path> indexFiles = FileId.listFiles(run, PREFIX).values();
        FileId id = FileId.parse(run.getFileName().toString(), BackupRun.RUN_PREFIX);
        String anyId = OwnerOnly.isPosix(run) ? "*" : "ID"; // Windows allows no * in a path
        return !indexFiles.isEmpty()
                ? List.copyOf(indexFiles)
                : List.of(run.resolve(id != null && id.isFormat1() ? FORMAT_1_FILE_NAME : PREFIX + anyId));
    }

    /** @throws IllegalArgumentException if it is damaged */
    static RunIndex read(Path path) throws IOException {
        Path run = Objects.requireNonNull(path.getParent());
        boolean isFormat1 = path.endsWith(FORMAT_1_FILE_NAME);
        List<String> lines = ChecksummedText.readLines(path);
        Instant startedAt = null;
        List<Position> lineage = new ArrayList<>();
        List<RunFile> files = new ArrayList<>();
        Set<String> secretNames = new HashSet<>();
        Map<String, String> crcBySha256 = new HashMap<>();
        String[] endFields = null;
        for (String line : isFormat1 ? lines : ChecksummedText.verifyLines(lines)) {
            switch (line.split(" ", 2)[0]) {
                case "begun" -> startedAt = ChecksummedText.parseTime(ChecksummedText.splitFields(line, 2)[1]);
                case "history" -> {
                    String[] fields = ChecksummedText.splitFields(line, 3);
                    lineage.add(new Position(fields[1], ChecksummedText.parseNumber(fields[2])));
                }
                case "open" -> files.add(parseFile(run, ChecksummedText.splitFields(line, 3), files.size()));
                case "closed" -> {
                    String[] fields = ChecksummedText.splitFields(line, 8);
                    RunFile file = parseFile(run, fields, files.size());
                    EndMarker end = parseMarker(fields[3], fields[4], ChecksummedText.parseTime(fields[5]), fields[6]);
                    files.add(file.asClosed(end, fields[7]));
                }
                case "file-crc32c" -> {
                    String[] fields = ChecksummedText.splitFields(line, 3);
                    crcBySha256.put(fields[1], fields[2]);
                }
                case "renamed" -> secretNames.add(ChecksummedText.splitFields(line, 2)[1]);
                case "end" -> endFields = ChecksummedText.splitFields(line, 5);
                default -> {} // a later release may add lines that a reader can do without
            }
        }
        if (startedAt == null || (isFormat1 && endFields == null)) {
            throw new IllegalArgumentException("the 'begun' or 'end' line is missing");
        }
        return isFormat1 && endFields != null
                ? readFormat1(path, startedAt, lineage, endFields)
                : new RunIndex(path, startedAt, lineage, files, secretNames, crcBySha256, null);
    }

    private static RunFile parseFile(Path run, String[] fields, int number) {
        return RunFile.named(run, fields[1], number, ChecksummedText.parseNumber(fields[2]));
    }

    private static EndMarker parseMarker(String offset, String database, Instant time, String bytes) {
        return new EndMarker(
                ChecksummedText.parseNumber(offset),
                (int) ChecksummedText.parseNumber(database, Integer.MAX_VALUE),
                time,
                ChecksummedText.parseNumber(bytes));
    }

    /** Completes an index of format 1 from the AOF manifest, whose entries have the attributes of the files, and from its "end" line. */
    private static RunIndex readFormat1(Path path, Instant startedAt, List<Position> lineage, String[] endFields)
            throws IOException {
        Path run = Objects.requireNonNull(path.getParent());
        EndMarker recordedEnd = parseMarker(
                endFields[1], endFields[2], Files.getLastModifiedTime(path).toInstant(), endFields[4]);
        List<RunFile> files = new ArrayList<>();
        try {
            Path manifest = RunFile.manifestPath(run);
            ChecksummedText.checkFileSize(Files.size(manifest));
            for (Manifest.Entry entry :
                    Manifest.parse(manifest, Files.readAllBytes(manifest)).entries()) {
                Map<String, String> pairs = entry.attributes();
                long startOffset = ChecksummedText.parseNumber(pairs.getOrDefault("startoffset", ""));
                RunFile file = RunFile.named(run, entry.file(), files.size(), startOffset);
                String sha256 = pairs.get("sha256");
                if (sha256 != null) {
                    long endOffset = ChecksummedText.parseNumber(pairs.getOrDefault("endoffset", ""));
                    long size = ChecksummedText.parseNumber(pairs.getOrDefault("size", ""));
                    // Only the last file is ever continued, so only its database matters.
                    int database = endOffset == recordedEnd.offset() ? recordedEnd.database() : 0;
                    file = file.asClosed(new EndMarker(endOffset, database, startedAt, size), sha256);
                }
                files.add(file);
            }
            RunFile last = files.getLast();
            // The end line and the manifest are written separately, so they may disagree. Trust the line if it is about
            // the open last file. If it only ends where the last file starts or was closed, take it with 0 bytes.
            boolean refersToLastFile = ChecksummedText.parseNumber(endFields[3]) == last.number();
            boolean offsetsMatch =
                    recordedEnd.offset() == (last.isClosed() ? last.closedEnd().offset() : last.startOffset());
            EndMarker knownEnd = null;
            if (refersToLastFile && !last.isClosed()) {
                knownEnd = recordedEnd;
            } else if (offsetsMatch) {
                knownEnd = new EndMarker(recordedEnd.offset(), recordedEnd.database(), recordedEnd.time(), 0);
            }
            return new RunIndex(path, startedAt, lineage, files, Set.of(), Map.of(), knownEnd);
        } catch (OperatorNeededException | IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "its AOF manifest was not written by a backup (" + e.getMessage()
                            + "); a server may have been started in this directory",
                    e);
        }
    }

    Path runFolder() {
        return Objects.requireNonNull(path.getParent());
    }

    boolean isFormat1() {
        return path.endsWith(FORMAT_1_FILE_NAME);
    }

    /**
     * The path under which a frozen copy of this index is uploaded. Its name sorts just before this index's. The live index is not
     * uploaded, since it may by then list increments that the upload lacks.
     */
    Path uploadPath() {
        FileId id = FileId.parse(path.getFileName().toString(), PREFIX);
        return id == null ? path : path.resolveSibling(PREFIX + new FileId(Math.max(0, id.number() - 1), id.tag()));
    }

    String lastReplicationId() {
        return lineage.getLast().replicationId();
    }

    boolean hasReplicationId(String replicationId) {
        return lineage.stream().anyMatch(from -> from.replicationId().equals(replicationId));
    }

    /**
     * Whether the run followed the position's replication ID at that offset, whether or not the stream is stored that far. False for writes
     * that a former primary took after a failover.
     */
    boolean isOnLineage(Position position) {
        for (int i = 0; i < lineage.size(); i++) {
            Position from = lineage.get(i);
            long toOffset = i + 1 < lineage.size() ? lineage.get(i + 1).offset() : Long.MAX_VALUE;
            boolean isInRange = position.offset() >= from.offset() && position.offset() <= toOffset;
            if (isInRange && from.replicationId().equals(position.replicationId())) {
                return true;
            }
        }
        return false;
    }

    /** Whether the later index lists all closed files of this index. */
    boolean isContinuedBy(RunIndex later) {
        return files.stream()
                .filter(RunFile::isClosed)
                .allMatch(file -> file.number() < later.files.size()
                        && later.files.get(file.number()).equals(file));
    }

    /** The AOF manifest. Redis ignores the attributes that it does not know. */
    String manifestText() {
        StringBuilder text = new StringBuilder();
        for (RunFile file : files) {
            text.append(file.manifestEntry())
                    .append(file.isClosed() ? " sha256 " + file.sha256() : "")
                    .append('\n');
        }
        return text.toString();
    }

    /** Also writes the manifest. */
    void write() throws IOException {
        ChecksummedText.write(path, toLines());
        PrivateFiles.replaceAtomically(RunFile.manifestPath(runFolder()), manifestText());
    }

    List<String> toLines() {
        List<String> lines = new ArrayList<>(List.of("begun " + startedAt.toEpochMilli()));
        lineage.forEach(from -> lines.add("history " + from.replicationId() + " " + from.offset()));
        secretNames.stream().sorted().forEach(name -> lines.add("renamed " + name));
        for (RunFile file : files) {
            EndMarker end = file.end();
            String start = file.name() + " " + file.startOffset();
            lines.add(
                    end == null
                            ? "open " + start
                            : "closed " + start + " " + end.offset() + " " + end.database() + " "
                                    + end.time().toEpochMilli() + " " + end.bytes() + " " + file.sha256());
            String crc = crcBySha256.get(file.sha256());
            if (crc != null) {
                lines.add("file-crc32c " + file.sha256() + " " + crc);
            }
        }
        return lines;
    }
}
