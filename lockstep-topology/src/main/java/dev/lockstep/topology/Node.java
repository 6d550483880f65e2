package dev.lockstep.topology;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One data node as the topology watcher last observed it.
 *
 * @param address where clients reach it, after address translation
 * @param runId the ID of its process, new at each start; null before its first reply, or if the endpoint reports none
 * @param info its last {@code INFO replication}; null before its first reply, or if the endpoint reports no replication ID
 * @param reachable whether it answered its last poll in time
 * @param problem a message that says why it is unreachable; null while it is reachable
 * @param version the server's name and version such as {@code redis 7.0.15}; null before its first reply, or if the endpoint reports none
 * @param promotable whether it may become the primary of its shard, as far as known. False for a replica whose priority is 0 for every
 *     sentinel, a cluster replica flagged {@code nofailover}, and a tool that receives the replication stream but does not answer as a
 *     server
 * @param cause the category of {@code problem}
 * @param problemMessage <b>Internal:</b> {@code problem} in a form that can be translated
 */
public record Node(
        NodeAddress address,
        @Nullable String runId,
        @Nullable ReplicationInfo info,
        boolean reachable,
        @Nullable String problem,
        @Nullable String version,
        boolean promotable,
        ProblemCause cause,
        @Nullable Message problemMessage) {

    /** The {@link #problem} text of a replica at whose address another server answers. */
    public static final String FOREIGN = "from here, its address leads to another server with other data";

    /** A node whose problem, if it has one, is not classified. */
    public Node(
            NodeAddress address,
            @Nullable String runId,
            @Nullable ReplicationInfo info,
            boolean reachable,
            @Nullable String problem,
            @Nullable String version,
            boolean promotable) {
        this(
                address,
                runId,
                info,
                reachable,
                problem,
                version,
                promotable,
                problem == null ? ProblemCause.NONE : ProblemCause.OTHER,
                problem == null ? null : Message.verbatim(problem));
    }

    /** Whether at least one poll has completed, successfully or not. */
    public boolean wasProbed() {
        return info != null || cause != ProblemCause.NOT_POLLED;
    }

    /** Its replication ID and applied offset at its last reply; null until then, and if the endpoint reports no replication ID. */
    public @Nullable Position position() {
        return info == null ? null : info.position();
    }

    /** Ignores the cause and the message, which only restate the problem. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Node node && comparedFields().equals(node.comparedFields());
    }

    @Override
    public int hashCode() {
        return comparedFields().hashCode();
    }

    private List<@Nullable Object> comparedFields() {
        return Arrays.<@Nullable Object>asList(address, runId, info, reachable, problem, version, promotable);
    }

    /** Its address, role, position and what is wrong with it, for people. */
    @Override
    public String toString() {
        String state = info == null
                ? ""
                : " " + info.role() + " " + info.position().brief() + (info.linkUp() ? "" : " link down");
        return address + state + (problem == null ? "" : " (" + problem + ")");
    }
}
