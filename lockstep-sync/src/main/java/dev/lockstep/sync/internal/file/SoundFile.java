package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;

/**
 * The part of a file that was read without damage.
 *
 * @param snapshotEnd where the last whole key of its snapshot ends, or the snapshot itself; 0 if it has none
 * @param snapshotIsWhole whether the snapshot has its own end
 * @param end where its last whole command ends; {@code snapshotEnd} if it has none
 */
public record SoundFile(DataFile file, long snapshotEnd, boolean snapshotIsWhole, long end) {

    /** The opcode of the end, and the zeros of a server that computes no checksum. */
    private static final byte[] ENDING = {-1, 0, 0, 0, 0, 0, 0, 0, 0};

    public boolean hasSnapshot() {
        return snapshotEnd > 0;
    }

    /** Its snapshot. A damaged one ends in good order after its last whole key. */
    public SnapshotBytes snapshot() {
        SnapshotBytes sound = file.part(0, snapshotEnd);
        SnapshotBytes ending = SnapshotBytes.of(ENDING, 0, snapshotIsWhole ? 0 : ENDING.length);
        return (position, into) ->
                position < snapshotEnd ? sound.read(position, into) : ending.read(position - snapshotEnd, into);
    }

    public CommandStream commands() {
        return file.commands(snapshotEnd, end);
    }
}
