package dev.lockstep.topology;

/**
 * A point in a shard's replication stream: a replication ID and an offset.
 *
 * <p>Offsets of different replication IDs are not directly comparable; {@link HistoryGraph} records how IDs descend from each other.
 *
 * @param replicationId the replication ID, 40 hexadecimal digits
 * @param offset bytes of the replication stream; on a replica the bytes it has applied, not merely received
 */
public record Position(String replicationId, long offset) {

    /** {@code replicationId@offset} with the ID shortened to its first eight digits, for people. */
    public String brief() {
        return replicationId.substring(0, Math.min(8, replicationId.length())) + "@" + offset;
    }
}
