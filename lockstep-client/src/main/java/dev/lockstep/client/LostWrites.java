package dev.lockstep.client;

import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.KeyNames;
import dev.lockstep.topology.internal.Plural;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A report of acknowledged writes that were, or may have been, lost in a failover or a restart. It comes from the client's bounded journal
 * of writes that have not reached all replicas yet.
 *
 * @param shard the shard's name
 * @param replicationId the current primary's replication ID
 * @param writes the lost writes, in execution order. Writes sent in one batch share a replication position, so the whole batch is listed
 *     even if only a part was lost
 * @param forgotten how many acknowledged writes the full journal evicted before they were known to be on all replicas. Some of them may be
 *     lost too
 * @param confirmedToo whether earlier, fully replicated writes are or may be lost too, because a server came back with less data than it
 *     had reported, or with a replication ID of unknown ancestry, or because the new primary may lack the keys of slots that had just
 *     migrated to the shard. Those writes have left the journal, so they are not listed
 */
public record LostWrites(String shard, String replicationId, List<Write> writes, long forgotten, boolean confirmedToo) {

    /**
     * One lost write. A command with several keys is listed once for each key.
     *
     * @param key the key, read-only; empty for a command without keys, such as FLUSHALL
     * @param position the replication position at the end of the write's batch; null if the primary never reported it
     * @param certain false if Lockstep cannot determine whether the current primary has the write
     * @param repaired whether Lockstep deletes the key on the new primary because of {@link RepairPolicy#INVALIDATE}
     */
    public record Write(ByteBuffer key, @Nullable Position position, boolean certain, boolean repaired) {

        /** The key, decoded as UTF-8. */
        public String keyText() {
            return StandardCharsets.UTF_8.decode(key.duplicate()).toString();
        }

        @Override
        public String toString() {
            return keyText()
                    + (position == null ? "" : " at " + position.brief())
                    + (certain ? "" : " (possibly lost)");
        }
    }

    public LostWrites {
        writes = List.copyOf(writes);
    }

    /** A summary for logs: the number of writes, and the first keys. These are shortened, since a key may hold a session's ID. */
    @Override
    public String toString() {
        if (writes.isEmpty()) {
            return confirmedToo || forgotten > 0 ? describeUnlisted() : "No writes were lost in shard " + shard;
        }
        String summary = describeCounts() + " lost in shard " + shard + describeKeys();
        if (forgotten > 0) {
            summary +=
                    ". Up to " + Plural.of(forgotten, "earlier write") + " with unknown keys may also have been lost";
        }
        if (confirmedToo) {
            summary += ". Even fully replicated writes may be missing. Possible causes: a restart with older data,"
                    + " a recent slot migration, or a new primary with an unknown replication history";
        }
        return summary;
    }

    private String describeUnlisted() {
        return "Shard " + shard + " may have lost "
                + (confirmedToo ? "earlier writes" : "up to " + Plural.of(forgotten, "earlier write"))
                + "; the affected keys are unknown. This can happen when a server restarts with older data"
                + (confirmedToo
                        ? ", or when a replica is promoted soon after a slot migration"
                        : ", or when a primary fails with more unreplicated writes than Lockstep can track");
    }

    /** The words before "lost", such as "2 writes were" or "1 write may have been". */
    private String describeCounts() {
        long certain = writes.stream().filter(Write::certain).count();
        long uncertain = writes.size() - certain;
        if (certain == 0) {
            return Plural.of(uncertain, "write") + " may have been";
        }
        String definite = Plural.of(certain, "write") + (certain == 1 ? " was" : " were");
        return uncertain == 0 ? definite : definite + " lost and " + uncertain + " more may have been";
    }

    private String describeKeys() {
        List<String> keys = writes.stream()
                .map(Write::keyText)
                .filter(key -> !key.isEmpty())
                .distinct()
                .limit(6)
                .map(key -> KeyNames.shorten(key).replaceAll("\\p{Cc}", "?"))
                .toList();
        String examples = keys.size() > 5 ? String.join(", ", keys.subList(0, 5)) + ", …" : String.join(", ", keys);
        return keys.isEmpty() ? "" : (keys.size() == 1 ? " (key: " : " (keys: ") + examples + ")";
    }
}
