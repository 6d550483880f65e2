package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.command.UnitSource;
import dev.lockstep.format.internal.rdb.SnapshotBytes;

/**
 * The intact prefix of an RDB or AOF file. Positions are in uncompressed bytes.
 *
 * @param snapshotEnd the end of the snapshot, or of its last key before damage or an embedded command; 0 if there is none
 * @param isSnapshotComplete whether the snapshot has its own trailer before {@code snapshotEnd}
 * @param replayEnd the end of the rest of the snapshot, which is read as commands; {@code snapshotEnd} if it embeds none
 * @param end the end of the last complete command; {@code snapshotEnd} if there is none
 */
public record VerifiedFile(DataFile file, long snapshotEnd, boolean isSnapshotComplete, long replayEnd, long end) {

    /** The EOF opcode, and the all-zero checksum that means "not computed". */
    private static final byte[] RDB_TRAILER = {-1, 0, 0, 0, 0, 0, 0, 0, 0};

    public boolean hasSnapshot() {
        return snapshotEnd > 0;
    }

    /** The snapshot. An incomplete one gets a synthetic trailer after its last key. */
    public SnapshotBytes snapshot() {
        SnapshotBytes intact = file.slice(0, snapshotEnd);
        SnapshotBytes trailer = SnapshotBytes.of(RDB_TRAILER, 0, isSnapshotComplete ? 0 : RDB_TRAILER.length);
        return (position, into) ->
                position < snapshotEnd ? intact.read(position, into) : trailer.read(position - snapshotEnd, into);
    }

    public UnitSource commands() {
        UnitSource following = file.commands(replayEnd, end);
        return replayEnd == snapshotEnd ? following : new SnapshotReplay(file, snapshotEnd, replayEnd, following);
    }
}
