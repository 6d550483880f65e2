package dev.lockstep.sync.internal.archive;

import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * What a run knows beside its manifest: its histories, and how far it is on the disk. Immutable; replaced as a whole.
 *
 * @param begun when its snapshot began to arrive
 * @param lineage its histories, each with the offset from which the run follows it
 */
record RunRecord(Instant begun, List<Position> lineage, End end) {

    static final String FILE = "run";

    /**
     * The place up to which a run is on the disk, between two units.
     *
     * @param database the one that the source's stream has selected there
     * @param increment the number of the last increment; 0 if there is none
     * @param bytes how many that increment has
     */
    record End(long offset, int database, int increment, long bytes) {}

    RunRecord {
        lineage = List.copyOf(lineage);
    }

    /** The history of its end. */
    String history() {
        return lineage.get(lineage.size() - 1).history();
    }

    /** Whether its stream passes through a position. What an old primary wrote after the run had left its history is not in it. */
    boolean passes(Position position) {
        for (int i = 0; i < lineage.size(); i++) {
            long until = i + 1 < lineage.size() ? lineage.get(i + 1).offset() : end.offset;
            if (position.offset() >= lineage.get(i).offset()
                    && position.offset() <= until
                    && lineage.get(i).history().equals(position.history())) {
                return true;
            }
        }
        return false;
    }

    /** @throws IllegalArgumentException if the file is damaged */
    static RunRecord read(Path run) throws IOException {
        Instant begun = null;
        List<Position> lineage = new ArrayList<>();
        End end = null;
        for (String line : Files.readAllLines(run.resolve(FILE), StandardCharsets.ISO_8859_1)) {
            String[] words = Arrays.copyOf(line.split(" ", -1), 5);
            switch (words[0]) {
                case "begun" -> begun = Instant.ofEpochMilli(Long.parseLong(words[1]));
                case "history" -> lineage.add(new Position(words[1], Long.parseLong(words[2])));
                case "end" ->
                    end = new End(
                            Long.parseLong(words[1]),
                            Integer.parseInt(words[2]),
                            Integer.parseInt(words[3]),
                            Long.parseLong(words[4]));
                default -> {} // a later release may add lines that a reader can do without
            }
        }
        if (begun == null || end == null || lineage.isEmpty()) {
            throw new IllegalArgumentException("its file '" + FILE + "' lacks a line 'begun', 'history' or 'end'");
        }
        return new RunRecord(begun, lineage, end);
    }

    void write(Path run) throws IOException {
        StringBuilder text = new StringBuilder("begun " + begun.toEpochMilli() + "\n");
        lineage.forEach(from -> text.append("history " + from.history() + " " + from.offset() + "\n"));
        text.append("end " + end.offset + " " + end.database + " " + end.increment + " " + end.bytes + "\n");
        PrivateFiles.replace(run.resolve(FILE), text.toString());
    }
}
