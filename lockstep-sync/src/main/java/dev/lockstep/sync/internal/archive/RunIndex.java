package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.Manifest;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.Position;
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
 * What a run consists of. Each process that continues a run gives it an index with a new name. Immutable; replaced as a whole.
 *
 * @param begun when its snapshot began to arrive
 * @param lineage its histories, each with the offset from which the run follows it
 * @param files the snapshot, and the increments without a gap. Only the last may be open
 * @param secretNames under which its source has run renamed commands
 * @param crcBySha256 the CRC-32C of closed files, which is far cheaper to check. Earlier releases neither write nor keep it
 * @param endOfOpen how far the open increment is on the disk, in format 1; null if only the increment itself shows that
 */
record RunIndex(
        Path path,
        Instant begun,
        List<Position> lineage,
        List<RunFile> files,
        Set<String> secretNames,
        Map<String, String> crcBySha256,
        @Nullable EndMark endOfOpen) {
    static final String PREFIX = "index-";

    /** With the manifest, this file is the index of format 1. */
    private static final String OF_FORMAT_1 = "run";

    RunIndex {
        lineage = List.copyOf(lineage);
        files = List.copyOf(files);
        secretNames = Set.copyOf(secretNames);
        crcBySha256 = Map.copyOf(crcBySha256);
        if (lineage.isEmpty() || files.isEmpty() || !files.get(0).isClosed()) {
            throw new IllegalArgumentException("it lacks a history or the snapshot");
        }
        for (int i = 1; i < files.size(); i++) {
            EndMark before = files.get(i - 1).end();
            if (before == null || before.offset() != files.get(i).start()) {
                throw new IllegalArgumentException("its file " + i + " does not follow the one before it");
            }
        }
    }

    /** The files that are indexes of a run, oldest first. An uploaded copy has one for each process. */
    static List<Path> of(Path run) throws IOException {
        Collection<Path> all = Serial.in(run, PREFIX).values();
        Serial serial = Serial.parse(run.getFileName().toString(), Run.PREFIX);
        return !all.isEmpty()
                ? List.copyOf(all)
                : List.of(run.resolve(serial != null && serial.isOfFormat1() ? OF_FORMAT_1 : PREFIX + "*"));
    }

    /** @throws IllegalArgumentException if it is damaged */
    static RunIndex read(Path path) throws IOException {
        Path run = Objects.requireNonNull(path.getParent());
        boolean isOld = path.endsWith(OF_FORMAT_1);
        List<String> lines = CheckedText.lines(path);
        Instant begun = null;
        List<Position> lineage = new ArrayList<>();
        List<RunFile> files = new ArrayList<>();
        Set<String> secretNames = new HashSet<>();
        Map<String, String> crcBySha256 = new HashMap<>();
        String[] end = null;
        for (String line : isOld ? lines : CheckedText.checked(lines)) {
            switch (line.split(" ", 2)[0]) {
                case "begun" -> begun = CheckedText.time(CheckedText.words(line, 2)[1]);
                case "history" -> {
                    String[] words = CheckedText.words(line, 3);
                    lineage.add(new Position(words[1], CheckedText.number(words[2])));
                }
                case "open" -> files.add(file(run, CheckedText.words(line, 3), files.size()));
                case "closed" -> {
                    String[] words = CheckedText.words(line, 8);
                    files.add(file(run, words, files.size())
                            .closed(mark(words[3], words[4], CheckedText.time(words[5]), words[6]), words[7]));
                }
                case "file-crc32c" -> {
                    String[] words = CheckedText.words(line, 3);
                    crcBySha256.put(words[1], words[2]);
                }
                case "renamed" -> secretNames.add(CheckedText.words(line, 2)[1]);
                case "end" -> end = CheckedText.words(line, 5);
                default -> {} // a later release may add lines that a reader can do without
            }
        }
        if (begun == null || (isOld && end == null)) {
            throw new IllegalArgumentException("it lacks a line 'begun' or 'end'");
        }
        return isOld && end != null
                ? withManifest(path, begun, lineage, end)
                : new RunIndex(path, begun, lineage, files, secretNames, crcBySha256, null);
    }

    private static RunFile file(Path run, String[] words, int number) {
        return RunFile.named(run, words[1], number, CheckedText.number(words[2]));
    }

    private static EndMark mark(String offset, String database, Instant time, String bytes) {
        return new EndMark(
                CheckedText.number(offset),
                (int) CheckedText.number(database, Integer.MAX_VALUE),
                time,
                CheckedText.number(bytes));
    }

    /** @param end the words of the line that has the offset, the database, the last increment and its bytes */
    private static RunIndex withManifest(Path path, Instant begun, List<Position> lineage, String[] end)
            throws IOException {
        Path run = Objects.requireNonNull(path.getParent());
        EndMark endOfOpen = mark(end[1], end[2], Files.getLastModifiedTime(path).toInstant(), end[4]);
        List<RunFile> files = new ArrayList<>();
        try {
            Path manifest = RunFile.manifest(run);
            CheckedText.requireSmall(Files.size(manifest));
            for (Manifest.Entry entry :
                    Manifest.parse(manifest, Files.readAllBytes(manifest)).entries()) {
                Map<String, String> pairs = entry.pairs();
                RunFile file = RunFile.named(
                        run, entry.file(), files.size(), CheckedText.number(pairs.getOrDefault("startoffset", "")));
                String sum = pairs.get("sha256");
                if (sum != null) {
                    long offset = CheckedText.number(pairs.getOrDefault("endoffset", ""));
                    int database = offset == endOfOpen.offset()
                            ? endOfOpen.database()
                            : 0; // only the last one is ever continued
                    file = file.closed(
                            new EndMark(offset, database, begun, CheckedText.number(pairs.getOrDefault("size", ""))),
                            sum);
                }
                files.add(file);
            }
            RunFile last = files.get(files.size() - 1);
            // The writer lists an increment before this file names it, and a copy may have either from an earlier time.
            boolean namesLast = CheckedText.number(end[3]) == last.number();
            boolean agrees =
                    endOfOpen.offset() == (last.isClosed() ? last.closedAt().offset() : last.start());
            return new RunIndex(
                    path,
                    begun,
                    lineage,
                    files,
                    Set.of(),
                    Map.of(),
                    namesLast && !last.isClosed()
                            ? endOfOpen
                            : agrees
                                    ? new EndMark(endOfOpen.offset(), endOfOpen.database(), endOfOpen.time(), 0)
                                    : null);
        } catch (OperatorNeededException | IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "its manifest is not that of a backup (" + e.getMessage()
                            + "); has a server been started in this folder?",
                    e);
        }
    }

    Path run() {
        return Objects.requireNonNull(path.getParent());
    }

    boolean isOfFormat1() {
        return path.endsWith(OF_FORMAT_1);
    }

    /**
     * The name of the frozen copy that is uploaded in its place, which sorts just before its own. The index itself could name further
     * increments by the time that the upload reads it, and the upload would lack those.
     */
    Path handedAs() {
        Serial serial = Serial.parse(path.getFileName().toString(), PREFIX);
        return serial == null
                ? path
                : path.resolveSibling(PREFIX + new Serial(Math.max(0, serial.number() - 1), serial.tag()));
    }

    /** The history of its end. */
    String history() {
        return lineage.get(lineage.size() - 1).history();
    }

    boolean follows(String history) {
        return lineage.stream().anyMatch(from -> from.history().equals(history));
    }

    /** Whether its stream passes through a position, if it is long enough. What an old primary wrote after the run had left its history is not in it. */
    boolean passes(Position position) {
        for (int i = 0; i < lineage.size(); i++) {
            if (position.offset() >= lineage.get(i).offset()
                    && (i + 1 == lineage.size()
                            || position.offset() <= lineage.get(i + 1).offset())
                    && lineage.get(i).history().equals(position.history())) {
                return true;
            }
        }
        return false;
    }

    /** Whether a later index has all its closed files. */
    boolean isContinuedBy(RunIndex later) {
        return files.stream()
                .filter(RunFile::isClosed)
                .allMatch(file -> file.number() < later.files.size()
                        && later.files.get(file.number()).equals(file));
    }

    /** For a plain server, which ignores the pairs that it does not know. */
    String manifest() {
        StringBuilder text = new StringBuilder();
        for (RunFile file : files) {
            text.append(file.entry())
                    .append(file.isClosed() ? " sha256 " + file.sha256() : "")
                    .append('\n');
        }
        return text.toString();
    }

    /** Also writes the manifest. */
    void write() throws IOException {
        CheckedText.write(path, lines());
        PrivateFiles.replace(RunFile.manifest(run()), manifest());
    }

    List<String> lines() {
        List<String> lines = new ArrayList<>(List.of("begun " + begun.toEpochMilli()));
        lineage.forEach(from -> lines.add("history " + from.history() + " " + from.offset()));
        secretNames.stream().sorted().forEach(name -> lines.add("renamed " + name));
        for (RunFile file : files) {
            EndMark end = file.end();
            String start = file.name() + " " + file.start();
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
