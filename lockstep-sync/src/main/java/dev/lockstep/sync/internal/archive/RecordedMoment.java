package dev.lockstep.sync.internal.archive;

import dev.lockstep.topology.Position;
import java.time.Instant;
import java.util.List;

/**
 * The positions of all primaries that have slots, at one time. Immutable.
 *
 * @param time at which the last of them had answered, so the moment holds nothing that was written later
 */
public record RecordedMoment(Instant time, List<RecordedMoment.Part> shards) {

    /** @param keys how many the primary had; -1 if that is not known, as in format 1 */
    public record Part(Position position, ShardSlots slots, long keys) {}

    public RecordedMoment {
        shards = List.copyOf(shards);
    }

    List<Position> positions() {
        return shards.stream().map(Part::position).toList();
    }

    public List<String> histories() {
        return shards.stream().map(shard -> shard.position.history()).toList();
    }

    /** Of all shards; -1 if that is not known. */
    public long keys() {
        return shards.stream().anyMatch(shard -> shard.keys < 0)
                ? -1
                : shards.stream().mapToLong(Part::keys).sum();
    }

    /** The lines with its histories and slots. The moments after it share them until slots move. */
    List<String> head() {
        return shards.stream()
                .map(shard -> "shard " + shard.position.history() + " " + shard.slots)
                .toList();
    }

    String line() {
        StringBuilder text = new StringBuilder().append(time.toEpochMilli());
        shards.forEach(shard ->
                text.append(' ').append(shard.position.offset()).append(shard.keys < 0 ? "" : ":" + shard.keys));
        return text.toString();
    }
}
