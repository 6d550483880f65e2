package dev.lockstep.sync.internal.transfer.spool;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * The metadata file of a {@link Generation}. Immutable; replaced atomically on disk.
 *
 * @param origin where its stream begins, which is the position of its snapshot
 * @param snapshotBytes the size of the snapshot; {@link #ARRIVING}, or {@link #NONE} if the stream began without one or the snapshot is not
 *     needed any more
 * @param id a random id of the snapshot
 * @param lineage the replication IDs that its stream has had, in order
 */
public record SpoolRecord(StreamStart origin, long snapshotBytes, String id, List<Section> lineage) {

    static final long ARRIVING = -1;
    static final long NONE = -2;

    private static final SecureRandom IDS = new SecureRandom();
    private static final String FILE = "record";
    private static final String FORMAT = "lockstep-spool 1";

    /** From this offset on, the stream has this replication ID. */
    record Section(String replicationId, long from) {}

    public SpoolRecord {
        lineage = List.copyOf(lineage);
    }

    static SpoolRecord initial(StreamStart origin, long snapshotBytes) {
        String id = Long.toHexString(IDS.nextLong());
        return new SpoolRecord(
                origin, snapshotBytes, id, List.of(new Section(origin.replicationId(), origin.offset())));
    }

    boolean hasSnapshot() {
        return snapshotBytes != NONE;
    }

    /** True until all of the snapshot is synced to disk. */
    boolean isSnapshotArriving() {
        return snapshotBytes == ARRIVING;
    }

    SpoolRecord withSnapshot(long bytes) {
        return new SpoolRecord(origin, bytes, id, lineage);
    }

    SpoolRecord withReplicationId(String replicationId, long from) {
        List<Section> longer = new ArrayList<>(lineage);
        longer.add(new Section(replicationId, from));
        return new SpoolRecord(origin, snapshotBytes, id, longer);
    }

    String replicationId() {
        return lineage.getLast().replicationId();
    }

    /** The latest replication ID that begins at or before an offset. */
    String replicationIdAt(long offset) {
        String replicationId = lineage.getFirst().replicationId();
        for (Section section : lineage) {
            replicationId = section.from() <= offset ? section.replicationId() : replicationId;
        }
        return replicationId;
    }

    /** Whether the stream passes through a position, at or before {@code end}. */
    boolean contains(String replicationId, long offset, long end) {
        for (int i = 0; i < lineage.size(); i++) {
            long until = i + 1 < lineage.size() ? lineage.get(i + 1).from() : end;
            if (lineage.get(i).replicationId().equals(replicationId)
                    && offset >= lineage.get(i).from()
                    && offset <= until) {
                return true;
            }
        }
        return false;
    }

    /** Replaces the file atomically. It has the format's name, lines of a keyword and its values, and the checksum of all that. */
    void write(Path folder) throws IOException {
        List<String> lines = new ArrayList<>();
        lines.add(FORMAT);
        lines.add("origin " + origin.replicationId() + " " + origin.offset() + " " + origin.database());
        lines.add("snapshot " + snapshotBytes);
        lines.add("id " + id);
        lineage.forEach(section -> lines.add("history " + section.replicationId() + " " + section.from()));
        String content = String.join("\n", lines) + "\n";
        String text = content + "crc32c " + checksum(content) + "\n";
        Disk.replaceAtomically(folder.resolve(FILE), StandardCharsets.US_ASCII.encode(text));
    }

    /** Reads the record in a folder; throws if it is missing or damaged. */
    public static SpoolRecord read(Path folder) throws IOException {
        Path file = folder.resolve(FILE);
        String text = Files.readString(file, StandardCharsets.US_ASCII);
        int checksumIndex = text.lastIndexOf("crc32c ");
        if (!text.startsWith(FORMAT + "\n")) {
            throw new IOException(
                    file + " does not begin with '" + FORMAT + "'; it was written by another version of Lockstep");
        }
        String content = text.substring(0, Math.max(0, checksumIndex));
        if (checksumIndex < 0 || !text.substring(checksumIndex).equals("crc32c " + checksum(content) + "\n")) {
            throw new IOException(file + " is corrupt: checksum mismatch");
        }
        List<Section> lineage = new ArrayList<>();
        StreamStart origin = new StreamStart("", 0, 0);
        long snapshotBytes = NONE;
        String id = "";
        for (String line : content.lines().skip(1).toList()) {
            String[] words = line.split(" ", -1);
            switch (words[0]) {
                case "origin" ->
                    origin = new StreamStart(words[1], Long.parseLong(words[2]), Integer.parseInt(words[3]));
                case "snapshot" -> snapshotBytes = Long.parseLong(words[1]);
                case "id" -> id = words[1];
                case "history" -> lineage.add(new Section(words[1], Long.parseLong(words[2])));
                default -> throw new IOException(file + " has an unknown entry '" + words[0] + "'");
            }
        }
        if (lineage.isEmpty()) {
            throw new IOException(file + " has no replication ID");
        }
        return new SpoolRecord(origin, snapshotBytes, id, lineage);
    }

    private static String checksum(String text) {
        CRC32C crc = new CRC32C();
        crc.update(text.getBytes(StandardCharsets.US_ASCII));
        return Long.toHexString(crc.getValue());
    }
}
