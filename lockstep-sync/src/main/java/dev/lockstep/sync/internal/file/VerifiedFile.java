package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;

/**
 * The intact prefix of an RDB or AOF file. Positions are in uncompressed bytes.
 *
 * @param snapshotEnd the end of the snapshot, or of its last intact key; 0 if the file has no snapshot
 * @param isSnapshotComplete whether the snapshot has its own trailer
 * @param end the end of the last complete command; {@code snapshotEnd} if there is none
 */
public record VerifiedFile(DataFile file, long snapshotEnd, boolean isSnapshotComplete, long end) {

    /** The EOF opcode, and the all-zero checksum that means "not computed". */
    private static final byte[] RDB_TRAILER = {-1, 0, 0, 0, 0, 0, 0, 0, 0};

    public boolean hasSnapshot() {
        return snapshotEnd > 0;
    }

    /** The snapshot. A damaged one gets a synthetic trailer after its last intact key. */
    public SnapshotBytes snapshot() {
        SnapshotBytes intact = file.slice(0, snapshotEnd);
        SnapshotBytes trailer = SnapshotBytes.of(RDB_TRAILER, 0, isSnapshotComplete ? 0 : RDB_TRAILER.length);
        return (position, into) ->
                position < snapshotEnd ? intact.read(position, into) : trailer.read(position - snapshotEnd, into);
    }

    public CommandStream commands() {
        return file.commands(snapshotEnd, end);
    }
}
