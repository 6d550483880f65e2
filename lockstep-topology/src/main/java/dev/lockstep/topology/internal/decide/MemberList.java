package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The servers that one sentinel or cluster node counts as its deployment.
 *
 * @param reporter the address that answered
 * @param ids identifies the reporter and the servers that it lists. Unlike addresses, IDs do not pass to other servers
 * @param primary the primary that a sentinel monitors; null in a cluster
 * @param replicas the replicas that a sentinel monitors
 */
public record MemberList(
        NodeAddress reporter, Set<String> ids, @Nullable NodeAddress primary, List<NodeAddress> replicas, Stage stage) {

    /** Begins the ID of a sentinel that another one lists. */
    public static final String PEER_PREFIX = "peer ";

    /** How much of a deployment the reporter knows. */
    public enum Stage {
        /** A sentinel that has reached no server, as after a start without state or {@code SENTINEL RESET}. */
        BLANK,
        /**
         * A sentinel that knows only a primary, and has seen no failover. Pods that start at once may each end up so. They count as one
         * group with several primaries, and have no epochs to compare.
         */
        UNFORMED,
        /** Any other sentinel that knows no peer. */
        ALONE,
        JOINED
    }

    /** Leaves out the nodes that know no slots, since they belong to no cluster yet. */
    public static List<MemberList> ofCluster(List<ClusterReply> replies) {
        return replies.stream()
                .filter(SlotDecision::knowsSlots)
                .map(reply -> new MemberList(
                        reply.polledAddress(),
                        reply.slotMap().nodes().stream().map(ClusterNode::id).collect(Collectors.toSet()),
                        null,
                        List.of(),
                        Stage.JOINED))
                .toList();
    }

    /** Whether two current lists describe one deployment. */
    boolean isRelatedTo(MemberList other) {
        return sharesMembersWith(other)
                || monitorsNodeOf(other)
                || other.monitorsNodeOf(this)
                || (stage == Stage.UNFORMED && other.stage == Stage.UNFORMED);
    }

    /** One replica or cluster node does not join two formed deployments: it may have moved, or have a reused address. */
    private boolean sharesMembersWith(MemberList other) {
        List<String> shared = ids.stream().filter(other.ids::contains).limit(2).toList();
        boolean bothFormed =
                stage == Stage.JOINED && other.stage == Stage.JOINED && Math.min(ids.size(), other.ids.size()) > 2;
        return shared.size() == 1
                ? !bothFormed
                        || shared.getFirst().startsWith(PEER_PREFIX)
                        || monitorsReplicaOf(other)
                        || other.monitorsReplicaOf(this)
                : !shared.isEmpty();
    }

    private boolean monitorsReplicaOf(MemberList other) {
        return primary != null && other.replicas.contains(primary);
    }

    /** Sentinels list dead replicas for ever, so a replica's address counts only for a sentinel that has nothing better to show. */
    private boolean monitorsNodeOf(MemberList other) {
        return primary != null
                && (primary.equals(other.primary) || (stage != Stage.JOINED && monitorsReplicaOf(other)));
    }
}
