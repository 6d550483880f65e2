package dev.lockstep.sync.internal.transfer.source;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.transfer.server.Primaries;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.NodeLine;
import dev.lockstep.topology.internal.ServerVersion;
import dev.lockstep.topology.internal.SlotMigration;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs single queries at the primaries of a source: for their slots, their positions and their keys. Connections are opened on first use
 * and cached, even after {@link #close}. Confined to one thread.
 */
public final class SourceNodes implements AutoCloseable {

    private static final byte[] EXISTS = ascii("EXISTS");

    /** A primary's slots, and its replication ID and offset, read in one transaction. */
    public record SlotsAtPosition(SlotView slots, Position position) {}

    private final ServerAccess source;
    private final String connectionName;
    private final Duration timeout;
    private final @Nullable BitSet slotFilter;
    private final Primaries<NodeAddress, ServerConnection> connected = new Primaries<>();

    /** @param timeout for a connection, and for each reply */
    public SourceNodes(ServerAccess source, String connectionName, Duration timeout) {
        this(source, connectionName, timeout, /* slotFilter= */ null);
    }

    /** @param slotFilter the only slots that a {@link #readSlots} shows; null for all */
    public SourceNodes(ServerAccess source, String connectionName, Duration timeout, @Nullable BitSet slotFilter) {
        this.slotFilter = slotFilter;
        this.source = source;
        this.connectionName = connectionName;
        this.timeout = timeout;
    }

    /**
     * The current slots and position of a Redis Cluster shard's primary.
     *
     * @throws RetryLaterException if it does not answer, or no primary is known
     * @throws SlotsMovedException if there is no such shard any more
     */
    public SlotsAtPosition readSlots(String shard) throws RetryLaterException, InterruptedException {
        List<Reply> replies = readNodesAndReplication(connectionToClusterShard(shard), shard);
        try {
            SlotView slots = SlotView.parse(String.valueOf(replies.get(0).string()));
            Position position = replies.get(1).primaryPosition();
            if (!slots.isPrimary() || position == null) {
                throw new RetryLaterException(Message.of("sync.source.failing-over", shard));
            }
            return new SlotsAtPosition(slotFilter == null ? slots : slots.restrictedTo(slotFilter), position);
        } catch (IllegalArgumentException e) {
            throw new OperatorNeededException(
                    "Source shard " + shard + " sent an unexpected reply to CLUSTER NODES: " + e.getMessage(), e);
        }
    }

    private static List<Reply> readNodesAndReplication(ServerConnection node, String shard)
            throws RetryLaterException, InterruptedException {
        node.send(RespCommand.MULTI);
        node.send(RespCommand.CLUSTER_NODES);
        node.send(RespCommand.INFO_REPLICATION);
        List<Reply> replies = node.call("EXEC").elements();
        if (replies.size() != 2) {
            throw new OperatorNeededException("The primary of source shard " + shard
                    + " rejected CLUSTER NODES and INFO in a transaction. Grant the source user +multi,"
                    + " +exec, +info and +cluster|nodes");
        }
        return replies;
    }

    /**
     * Reads where a shard's stream ends, after its primary has given away its last slot and become a replica in another shard. The node
     * still reports its former position until it has loaded that shard's snapshot.
     *
     * @param earlier what the node reported while it was a primary
     * @return null if the node has not joined another shard, or no longer reports that position
     */
    public @Nullable SlotsAtPosition readFinalPosition(String shard, Node formerPrimary, SlotsAtPosition earlier)
            throws RetryLaterException, InterruptedException {
        List<Reply> replies = readNodesAndReplication(connectionTo(formerPrimary), shard);
        SlotView view = SlotView.of(replies.get(0), formerPrimary.address());
        // The node has joined another shard if its new primary had slots before. After a failover, it had none.
        Map<String, BitSet> earlierSlots = earlier.slots().others();
        List<NodeLine> lines = NodeLine.parseAll(String.valueOf(replies.get(0).string()));
        boolean joinedOtherShard = lines.stream()
                .filter(line -> line.isMyself() && line.primaryId() != null)
                .map(line -> earlierSlots.getOrDefault(line.primaryId(), new BitSet()))
                .anyMatch(slots -> !slots.isEmpty());
        InfoText info = replies.get(1).info();
        String replicationId = earlier.position().replicationId();
        long offset = info.number("master_repl_offset", -1);
        if (!joinedOtherShard
                || !replicationId.equals(info.fields().get("master_replid"))
                || offset < earlier.position().offset()) {
            return null;
        }
        SlotView none = new SlotView(earlier.slots().id(), new BitSet(), Map.of(), Map.of(), view.others());
        return new SlotsAtPosition(none, new Position(replicationId, offset));
    }

    /** Whether a shard is running an atomic slot import; false if its primary refuses to say. */
    public boolean isImportingAtomically(String shard) throws RetryLaterException, InterruptedException {
        Node primary = primaryOf(shard);
        List<String> command =
                SlotMigration.statusCommand(ServerVersion.parse(primary == null ? null : primary.version()));
        if (command.isEmpty()) {
            return false;
        }
        List<List<String>> migrations =
                connectionTo(shard).callOrError(RespCommand.of(command.toArray(String[]::new))).elements().stream()
                        .map(fields -> fields.elements().stream()
                                .map(field -> String.valueOf(field.string()))
                                .toList())
                        .toList();
        return SlotMigration.parseRunning(migrations).stream().anyMatch(SlotMigration::isImport);
    }

    /** Whether the primary of a shard of a Redis Cluster has a key. */
    public boolean hasKey(String shard, int database, byte[] key) throws RetryLaterException, InterruptedException {
        ServerConnection node = connectionToClusterShard(shard);
        node.selectDatabase(database);
        Reply reply = node.callOrError(RespCommand.of(EXISTS, key));
        node.resetDatabase(database);
        if (reply instanceof Reply.Failure failure) {
            if (failure.code().isRedirect()) {
                return false; // the node lacks the key, or its whole slot
            }
            throw new RetryLaterException(Message.of("sync.source.exists-rejected", shard, failure.text()));
        }
        return reply.number(0) > 0;
    }

    private ServerConnection connectionToClusterShard(String shard) throws RetryLaterException, InterruptedException {
        if (source.shard(shard) == null) {
            throw new SlotsMovedException(Message.of("sync.source.shard-gone", shard));
        }
        return connectionTo(shard);
    }

    /** The connection to the primary of the shard with this name. Throws if none is known, or it cannot be connected to. */
    public ServerConnection connectionTo(String name) throws RetryLaterException, InterruptedException {
        Node primary = primaryOf(name);
        if (primary == null || !primary.reachable()) {
            throw new RetryLaterException(Message.of("sync.source.shard-unreachable", name));
        }
        return connectionTo(primary);
    }

    public @Nullable Node primaryOf(String name) {
        return source.primaryOf(name);
    }

    /** Returns the cached connection to a node, or a new connection if it is missing or lost. */
    public ServerConnection connectionTo(Node node) throws RetryLaterException, InterruptedException {
        return connectionTo(List.of(node)).get(0);
    }

    /** As {@link #connectionTo(Node)}, for several nodes at once. */
    public List<ServerConnection> connectionTo(List<Node> nodes) throws RetryLaterException, InterruptedException {
        connected.removeIf((_, connection) -> connection.isLost());
        List<Node> missing = nodes.stream()
                .filter(node -> connected.get(node.address()) == null)
                .toList();
        source.connect(missing, connectionName, timeout)
                .forEach(connection -> connected.put(connection.node(), connection));
        return nodes.stream()
                .map(node -> Objects.requireNonNull(connected.get(node.address())))
                .toList();
    }

    public boolean isConnected() {
        return !connected.all().isEmpty();
    }

    /** The longest round-trip time to any connected node. */
    public RoundTripTime roundTripTime() {
        return connected.roundTripTime();
    }

    /** Whether any node of a shard was last seen with a release before 7.0. It asks no server. */
    public boolean isRedisBefore7(String name) {
        Shard shard = source.shard(name);
        return shard != null
                && shard.nodes()
                        .anyMatch(node -> ServerVersion.parse(node.version()).isRedisBefore(7, 0));
    }

    /** Whether any node of the source was last seen with such a release. It asks no server. */
    public boolean hasVersion(Predicate<ServerVersion> condition) {
        return source.nodes().map(node -> ServerVersion.parse(node.version())).anyMatch(condition);
    }

    public boolean mayMigrateAtomically() {
        return hasVersion(version -> !SlotMigration.statusCommand(version).isEmpty());
    }

    public Deployment deployment() {
        return source.deployment();
    }

    @Override
    public void close() {
        connected.removeIf((_, _) -> true).forEach(ServerConnection::close);
    }
}
