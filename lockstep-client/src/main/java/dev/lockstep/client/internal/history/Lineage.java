package dev.lockstep.client.internal.history;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Position;
import org.jspecify.annotations.Nullable;

/**
 * The history of a shard's primary, with all histories that it descends from. Immutable, except that the graph keeps learning. A new
 * primary or a new history makes a new lineage.
 *
 * @param start the first position that the primary reported in this history. It includes all that has survived of earlier ones
 */
public record Lineage(Position start, HistoryGraph graph) {

    public String history() {
        return start.history();
    }

    /** Whether {@code seen} has survived in this lineage. */
    public HistoryGraph.Fate fate(Position seen) {
        return graph.fate(seen, history());
    }

    /** Whether {@code copy} belongs to this lineage and is at or past {@code required}. */
    public boolean reaches(Position copy, Position required) {
        if (copy.history().equals(required.history()) && copy.history().equals(history())) {
            return copy.offset() >= required.offset();
        }
        // Offsets keep counting across promotions, so positions in different histories of one lineage are comparable.
        return survives(copy) && survives(required) && copy.offset() >= required.offset();
    }

    /** Whether a copy at this position may answer a read. If the read requires no position, any position of this lineage will do. */
    public boolean satisfies(Position copy, @Nullable Position required) {
        return required == null ? survives(copy) : reaches(copy, required);
    }

    public boolean survives(Position seen) {
        return fate(seen) == HistoryGraph.Fate.SURVIVED;
    }
}
