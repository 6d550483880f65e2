package dev.lockstep.topology;

/**
 * A point in a shard's replication stream: a replication ID ("history") and an offset.
 *
 * <p>Offsets of different histories are not directly comparable; {@link HistoryGraph} records how histories descend from each other.
 *
 * @param history the replication ID, 40 hexadecimal digits
 * @param offset bytes of the replication stream; on a replica the bytes it has applied, not merely received
 */
public record Position(String history, long offset) {

    /** {@code history@offset} with the history shortened to its first eight digits, for people. */
    public String brief() {
        return history.substring(0, Math.min(8, history.length())) + "@" + offset;
    }
}
