package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.topology.Position;
import java.time.Instant;
import java.util.List;

/**
 * A restore point of a backup: the replication positions, at one time, of all primaries that have slots. Immutable.
 *
 * @param time when the last primary replied, so the moment contains no later write
 */
public record RecordedMoment(Instant time, List<RecordedMoment.ShardState> shards) {

    /** @param keyCount -1 if unknown, as in backup format 1 */
    public record ShardState(Position position, ShardSlots slots, long keyCount) {
        public String replicationId() {
            return position.replicationId();
        }
    }

    public RecordedMoment {
        shards = List.copyOf(shards);
    }

    List<Position> positions() {
        return shards.stream().map(ShardState::position).toList();
    }

    /** @param shard an index into {@link #shards} */
    public long offsetOf(int shard) {
        return shards.get(shard).position.offset();
    }

    public List<String> replicationIds() {
        return shards.stream().map(ShardState::replicationId).toList();
    }

    /** The total over all shards; -1 if unknown. */
    public long keyCount() {
        return shards.stream().anyMatch(shard -> shard.keyCount < 0)
                ? -1
                : shards.stream().mapToLong(ShardState::keyCount).sum();
    }

    /** The lines of a moment file that give each shard's replication ID and slots. Later moments share them until slots move. */
    List<String> headerLines() {
        return shards.stream()
                .map(shard -> "shard " + shard.replicationId() + " " + shard.slots)
                .toList();
    }

    /** Formats the moment as {@code EPOCH_MILLIS OFFSET:KEYS ...}, with one pair per shard. */
    String toLine() {
        StringBuilder text = new StringBuilder().append(time.toEpochMilli());
        shards.forEach(shard -> text.append(' ')
                .append(shard.position.offset())
                .append(shard.keyCount < 0 ? "" : ":" + shard.keyCount));
        return text.toString();
    }
}
