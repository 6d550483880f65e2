package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.NodeLine;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The IDs by which a copy recognises its target. They are read on the connection that is about to write, because the topology may follow a
 * rebuilt deployment, and an address may lead to several servers. One common ID is enough. Immutable.
 *
 * @param ids each is a kind and a value: {@code run ID}, {@code history REPLICATION_ID}, {@code node CLUSTER_NODE_ID}, {@code data ID}, or
 *     {@code copy NAME ID} for the data ID of another named copy
 */
public record TargetIdentity(Set<String> ids) {

    /* Each kind survives a different event: run IDs a flush, replication IDs a failover, and the IDs of cluster nodes the loss of a shard.
     * A restart from an append-only file keeps only the data, so the data has an ID too: the leading digits of the lease's epoch. Older
     * releases also increment, restore and remove that key, so the ID survives a downgrade. */

    static final TargetIdentity UNKNOWN = new TargetIdentity(Set.of());

    /** An epoch is the data ID times this, plus the number of acquisitions. Earlier releases begin with the ID 0, which means none. */
    static final long EPOCHS_PER_DATA_ID = 1_000_000_000L;

    private static final String DATA = "data ";
    private static final String RUN = "run ";

    /** Reads the IDs of the server and its cluster. */
    static TargetIdentity ofServers(ServerConnection node, boolean isSharded)
            throws RetryLaterException, InterruptedException {
        if (isSharded) {
            return ofCluster(node.call(RespCommand.CLUSTER_NODES));
        }
        List<Reply> replies =
                node.callAllOrThrow(List.of(RespCommand.of("INFO", "server"), RespCommand.INFO_REPLICATION));
        Set<String> ids = new HashSet<>();
        add(ids, RUN, replies.get(0).info().field("run_id"));
        InfoText replication = replies.get(1).info();
        // A target that was made a replica reports the IDs of its new primary.
        if ("master".equals(replication.field("role"))) {
            add(ids, "history ", replication.field("master_replid"));
            add(ids, "history ", replication.field("master_replid2"));
        }
        return new TargetIdentity(ids);
    }

    static TargetIdentity ofCluster(Reply clusterNodes) {
        return new TargetIdentity(NodeLine.parseAll(String.valueOf(clusterNodes.string())).stream()
                .map(line -> "node " + line.id())
                .collect(Collectors.toSet()));
    }

    /** Adds the data IDs of this copy, of its members, and of the other named copies. Any of them may be the first to refill a target. */
    TargetIdentity withStoredIds(ServerConnection node, MetadataKeys keys, int memberCount)
            throws RetryLaterException, InterruptedException {
        List<RespCommand> commands =
                new ArrayList<>(List.of(RespCommand.of("HGETALL", MetadataKeys.UNNAMED.recordsKey())));
        Set<Member> members = new LinkedHashSet<>(List.of(Member.ONLY));
        IntStream.range(0, memberCount).forEach(index -> members.add(new Member(index, memberCount)));
        members.forEach(member -> commands.add(RespCommand.of("GET", new MemberKeys(keys, member).leaseEpochKey())));
        List<Reply> replies = node.callAllOrThrow(commands);
        Set<String> all = new HashSet<>(ids);
        CopyRegistry.Listing listing = CopyRegistry.Listing.of(replies.get(0), /* lease= */ null);
        for (String name : listing.otherNames(keys)) {
            String epoch = node.get(new MetadataKeys(name).leaseEpochKey());
            add(all, "copy " + name + " ", Long.toString(dataIdOf(epoch)));
        }
        replies.stream().skip(1).forEach(epoch -> add(all, DATA, Long.toString(dataIdOf(epoch.string()))));
        return new TargetIdentity(all);
    }

    private static void add(Set<String> ids, String kind, @Nullable String value) {
        if (value != null && !value.matches("0*")) {
            ids.add(kind + value);
        }
    }

    /** 0 if the epoch is missing, or has none. */
    static long dataIdOf(@Nullable String epoch) {
        return epoch != null && epoch.matches("\\d{1,18}") ? Long.parseLong(epoch) / EPOCHS_PER_DATA_ID : 0;
    }

    OptionalLong dataId() {
        return ids.stream()
                .filter(id -> id.matches(DATA + "\\d{1,9}"))
                .mapToLong(id -> Long.parseLong(id.substring(DATA.length())))
                .min();
    }

    /** Whether run IDs are known, and this one is not among them. */
    boolean hasOnlyOtherRunId(String runId) {
        return !ids.contains(RUN + runId) && ids.stream().anyMatch(id -> id.startsWith(RUN));
    }

    /** Whether the two have an ID in common. Two that have no IDs at all also match, since they cannot be told apart. */
    boolean matches(TargetIdentity other) {
        return ids.equals(other.ids) || !Collections.disjoint(ids, other.ids);
    }

    /** Whether the deployment has any key besides the metadata of copies. If not, a copy can destroy nothing there. */
    public static boolean holdsKeys(ServerAccess target, ServerConnection node)
            throws RetryLaterException, InterruptedException {
        return holdsKeys(node)
                || (target.isSharded()
                        && target.queryEach(target.primaries(), TargetIdentity::holdsKeys)
                                .contains(true));
    }

    private static boolean holdsKeys(ServerConnection node) throws RetryLaterException, InterruptedException {
        if (node.keyspace().stream().anyMatch(line -> line.database() != 0)) {
            return true;
        }
        for (Scan scan = new Scan(0); !scan.isDone(); ) {
            if (!scan.next(node).stream().map(ByteBuffer::wrap).allMatch(MetadataKeys::isMetadataKey)) {
                return true;
            }
        }
        return false;
    }
}
