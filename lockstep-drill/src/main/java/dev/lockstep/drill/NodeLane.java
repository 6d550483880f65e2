package dev.lockstep.drill;

import java.util.List;

/**
 * The states of one data node over the course of a drill, drawn as one lane of the report's timeline.
 *
 * @param name such as {@code node-1}, or {@code shard 1 node-1} where there are several shards
 * @param spans the states in time order, without gaps
 */
public record NodeLane(String name, List<Span> spans) {

    /** The role that a data node reports, or why it reports none. */
    public enum State {
        PRIMARY,
        /** The node still reports that it is the primary, but another node has taken over. */
        OUSTED,
        REPLICA,
        /** A replica without a link to its primary, or receiving a full copy. */
        CATCHING_UP,
        /** The node's process is alive, but does not answer. */
        SILENT,
        DOWN
    }

    /** A state and how long it lasted, in nanoseconds since the first call. */
    public record Span(State state, long fromNanos, long toNanos) {}

    public NodeLane {
        spans = List.copyOf(spans);
    }
}
