package dev.lockstep.sync.internal.archive;

import dev.lockstep.topology.Position;
import dev.lockstep.topology.SlotRange;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/**
 * The positions of all primaries that have slots, at one time. Immutable.
 *
 * @param time at which the last of them had answered, so the moment holds nothing that was written later
 * @param slots those of each primary, as text
 */
public record Moment(Instant time, List<Position> positions, List<String> slots) {

    public Moment {
        positions = List.copyOf(positions);
        slots = List.copyOf(slots);
    }

    List<SlotRange> slotsOf(int shard) {
        return Stream.of(slots.get(shard).split(" ", -1))
                .map(range -> range.split("-", -1))
                .map(ends -> new SlotRange(Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1])))
                .toList();
    }

    /** The lines that all moments of one file share. */
    String head() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < positions.size(); i++) {
            text.append("shard " + positions.get(i).history() + " " + slots.get(i) + "\n");
        }
        return text.toString();
    }

    String line() {
        StringBuilder text = new StringBuilder().append(time.toEpochMilli());
        positions.forEach(position -> text.append(' ').append(position.offset()));
        return text.append('\n').toString();
    }
}
