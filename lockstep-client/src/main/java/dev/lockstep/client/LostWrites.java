package dev.lockstep.client;

import dev.lockstep.topology.Position;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Acknowledged writes that a failover or a restart took back, or that Lockstep cannot show to have survived it.
 *
 * @param shard the shard's name
 * @param history the history that is valid now
 * @param writes the lost writes, in the order of their execution. The writes of one batch share a position, so the list has the whole
 *     batch if the surviving history ends within it
 * @param forgotten how many acknowledged writes the full journal forgot before they were known to be on all replicas. Some of them may
 *     be lost too
 * @param confirmedToo whether earlier writes that every replica had held are lost too, or may be, because a server came back with less
 *     data than it had reported, or with a history that Lockstep cannot trace. Lockstep does not remember those writes, so it
 *     cannot list them
 */
public record LostWrites(String shard, String history, List<Write> writes, long forgotten, boolean confirmedToo) {

    /**
     * One lost write. A command with several keys is listed once for each key.
     *
     * @param key the key, read-only; empty for a command without keys, such as FLUSHALL
     * @param position the end of the write's batch; null if the primary never reported it
     * @param certain false if Lockstep cannot tell whether the present history has the write
     * @param repaired whether Lockstep deletes the key on the new primary because of {@link RepairPolicy#INVALIDATE}
     */
    public record Write(ByteBuffer key, @Nullable Position position, boolean certain, boolean repaired) {

        /** The key, decoded as UTF-8. */
        public String keyText() {
            return StandardCharsets.UTF_8.decode(key.duplicate()).toString();
        }

        @Override
        public String toString() {
            return keyText() + (position == null ? "" : " at " + position.brief()) + (certain ? "" : " perhaps");
        }
    }

    public LostWrites {
        writes = List.copyOf(writes);
    }

    /** A readable summary: the number of writes, and the first keys. */
    @Override
    public String toString() {
        if (writes.isEmpty() && (confirmedToo || forgotten > 0)) {
            return "Lockstep cannot confirm that shard " + shard + " still has "
                    + (confirmedToo ? "its earlier writes" : forgotten + " earlier writes")
                    + ", and cannot name their keys. After a restart, it has what it had saved to disk";
        }
        String keys =
                String.join(", ", writes.stream().limit(5).map(Write::keyText).toList());
        long certain = writes.stream().filter(Write::certain).count();
        boolean doubtful = certain < writes.size();
        String listed = (doubtful ? "Possibly " : "") + writes.size() + " writes lost in shard " + shard
                + (writes.isEmpty() ? "" : " (" + keys + (writes.size() > 5 ? ", …" : "") + ")")
                + (doubtful ? ", " + certain + " of them for certain" : "")
                + (forgotten == 0 ? "" : ", and " + forgotten + " whose keys are unknown");
        return confirmedToo
                ? listed + "; and any that all its replicas had held may be lost too: a server came back with less,"
                        + " or Lockstep cannot tell whether the new history continues the old one"
                : listed;
    }
}
