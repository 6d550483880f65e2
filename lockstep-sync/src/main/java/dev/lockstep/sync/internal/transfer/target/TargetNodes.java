package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.BacklenForm;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.Primaries;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A writer: the connections with which one source shard is copied. It has one to each primary of the target, and an extra one to the owner
 * of slot 0, which stores the copy's progress (its records). Confined to one thread.
 *
 * <p>The slot routing is fixed. After a failure or a change of primary, the caller closes this object and opens a new instance.
 */
public final class TargetNodes implements SlotRouting, AutoCloseable {

    private static final String CONTROL_CLIENT_NAME = "lockstep-keeper";

    private final TargetAccess access;
    private final ServerAccess target;
    private final boolean sharded;

    private final Primaries<NodeAddress, TargetNode> byNode = new Primaries<>();
    private final TargetNode[] bySlot;
    private final TargetNode recordsNode;

    private final Fence fence;
    private final String clientName;
    /** Whether these connections may write: the lease was confirmed, and former writers were fenced. */
    private boolean isAdmitted;

    /** The last topology in which all nodes were primaries, so that {@link #throwIfFailed} checks each topology only once. */
    private @Nullable Topology checkedTopology;

    private TargetNodes(TargetAccess access) throws RetryLaterException {
        this.target = access.servers();
        this.access = access;
        this.sharded = target.isSharded();
        List<NodeAddress> owners = slotOwners(target);
        // Limits the unanswered bytes of all these connections together.
        RequestBudget budget = new RequestBudget(access.memory());
        this.recordsNode = access.newUnconnectedNode(owners.getFirst(), budget);
        owners.stream().distinct().forEach(owner -> byNode.put(owner, access.newUnconnectedNode(owner, budget)));
        this.bySlot = owners.stream().map(byNode::get).toArray(TargetNode[]::new);

        this.fence = access.fence();
        this.clientName = fence.registerWriter();
    }

    /** The address of each slot's primary, indexed by slot. An unsharded target has a single entry. */
    public static List<NodeAddress> slotOwners(ServerAccess target) throws RetryLaterException {
        Topology topology = target.topology();
        for (Shard shard : topology.shards()) {
            if (shard.primary() == null || !shard.primary().reachable()) {
                throw new RetryLaterException(
                        Message.of("sync.target.shard-unreachable", shard.name(), ShardNodes.describe(shard)));
            }
        }
        List<NodeAddress> owners = new ArrayList<>();
        for (int slot = 0; slot < (target.isSharded() ? KeySlot.COUNT : 1); slot++) {
            Shard shard = target.isSharded()
                    ? topology.shardOf(slot)
                    : topology.shards().getFirst();
            if (shard == null) {
                throw new RetryLaterException(Message.of("sync.target.slot-unowned", slot));
            }
            owners.add(ShardNodes.primary(shard).address());
        }
        return owners;
    }

    /** Connects, and fences former writers between two renewals of the lease. The order of these steps matters. */
    static TargetNodes open(TargetAccess access) throws RetryLaterException, InterruptedException {
        TargetNodes primaries = new TargetNodes(access);
        List<TargetNode> nodes = primaries.allWithRecordsNode();
        try {
            connect(nodes, access, primaries.clientName);
            // A Valkey in import mode expires no keys for a client that sends this. Other servers refuse it.
            nodes.forEach(primary -> primary.link().call(RespCommand.of("CLIENT", "IMPORT-SOURCE", "ON")));
            WriteLease lease = primaries.fence.lease();
            ServerConnection records = primaries.recordsConnection();
            lease.renew(records); // only the lease holder may fence others
            lease.requireSameTarget(primaries.connections());
            // A failover may have brought another release, with another encoding of listpacks.
            access.setBacklenForm(BacklenForm.of(
                    primaries.readFacts().stream().map(ServerFacts::version).toList()));
            primaries.fence.admit(primaries);
            lease.renew(records); // again, now that a successor can find and fence these connections
            primaries.isAdmitted = true;
            return primaries;
        } finally {
            if (!primaries.isAdmitted) {
                primaries.close();
            }
        }
    }

    static TargetNodes openWithoutLease(TargetAccess access) throws RetryLaterException, InterruptedException {
        TargetNodes primaries = new TargetNodes(access);
        connect(primaries.allWithRecordsNode(), access, CONTROL_CLIENT_NAME);
        return primaries;
    }

    /** A single connection that carries no copied data. */
    public static TargetNode open(NodeAddress node, TargetAccess access)
            throws RetryLaterException, InterruptedException {
        TargetNode primary = access.newUnconnectedNode(node, new RequestBudget(access.memory()));
        connect(List.of(primary), access, CONTROL_CLIENT_NAME);
        return primary;
    }

    private static void connect(List<TargetNode> primaries, TargetAccess access, String clientName)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<ServerLink>> links = primaries.stream()
                .map(primary -> access.servers().openLink(primary.address(), clientName, primary))
                .toList();
        ServerAccess.initializeAllOrClose(links, i -> {
            ServerLink link = awaitLink(primaries.get(i).address(), links.get(i), access);
            link.setExpiryQuery(access.expiryQuery());
            link.keepAlive();
            primaries.get(i).setLink(link);
        });
    }

    private static ServerLink awaitLink(NodeAddress node, CompletableFuture<ServerLink> link, TargetAccess access)
            throws RetryLaterException, InterruptedException {
        try {
            return ServerAccess.await(link, node, access.timeout());
        } catch (RetryLaterException e) {
            if (link.isCompletedExceptionally()) {
                // Reports the node to the topology discovery as possibly down.
                access.servers().suspect(node, String.valueOf(e.getMessage()));
            }
            throw e;
        }
    }

    @Override
    public boolean isSharded() {
        return sharded;
    }

    @Override
    public TargetNode nodeOf(int slot) {
        return bySlot[sharded ? slot : 0];
    }

    public boolean owns(TargetNode primary, int slot) {
        return nodeOf(slot) == primary;
    }

    @Override
    public List<TargetNode> all() {
        return new ArrayList<>(byNode.all());
    }

    public List<ServerConnection> connections() {
        return byNode.all().stream().map(TargetNode::connection).toList();
    }

    /** The longest round-trip time to any primary. */
    public RoundTripTime roundTripTime() {
        return byNode.roundTripTime();
    }

    /**
     * Sends a command for each of these slots, in one write to each node. The replies, which may be errors, are in the order of the
     * slots. The future fails if a connection is lost.
     */
    public CompletableFuture<List<Reply>> sendToSlots(int[] slots, IntFunction<RespCommand> command) {
        Map<TargetNode, List<Integer>> indexesByNode = new HashMap<>();
        for (int index = 0; index < slots.length; index++) {
            indexesByNode
                    .computeIfAbsent(nodeOf(slots[index]), node -> new ArrayList<>())
                    .add(index);
        }
        Reply[] replies = new Reply[slots.length];
        List<CompletableFuture<Void>> answered = new ArrayList<>();
        indexesByNode.forEach((node, indexes) -> {
            List<RespCommand> commands =
                    indexes.stream().map(index -> command.apply(slots[index])).toList();
            answered.add(node.connection().sendAll(commands).thenAccept(nodeReplies -> {
                for (int i = 0; i < nodeReplies.size(); i++) {
                    replies[indexes.get(i)] = nodeReplies.get(i);
                }
            }));
        });
        return CompletableFuture.allOf(answered.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> Arrays.asList(replies));
    }

    /** Waits for the replies to {@link #sendToSlots}, and throws the first error. The records connection only supplies the timeout. */
    public List<Reply> await(CompletableFuture<List<Reply>> sent, String commandName)
            throws RetryLaterException, InterruptedException {
        RespCommand command = RespCommand.of(commandName);
        ServerConnection connection = recordsConnection();
        for (Reply reply :
                connection.await(sent.thenApply(Reply.Many::new), command).elements()) {
            connection.requireSuccess(reply, command);
        }
        return sent.join();
    }

    /** Reads INFO from each primary. */
    public List<ServerFacts> readFacts() throws RetryLaterException, InterruptedException {
        List<ServerFacts> facts = new ArrayList<>();
        List<ServerConnection> primaries = connections();
        List<Reply> replies = ServerConnection.callEach(primaries, RespCommand.INFO);
        for (int i = 0; i < primaries.size(); i++) {
            facts.add(ServerFacts.of(primaries.get(i).node(), replies.get(i), Map.of()));
        }
        return facts;
    }

    /** How many keys the target has in all its databases. */
    public long keyCount() throws RetryLaterException, InterruptedException {
        return readFacts().stream().mapToLong(ServerFacts::keyCount).sum();
    }

    /** Selects a database on the connections to all primaries. The caller must {@link #resetDatabase} afterwards. */
    public void selectDatabase(int database) throws RetryLaterException, InterruptedException {
        if (database != 0) {
            ServerConnection.callEach(connections(), RespCommand.select(database));
        }
    }

    public void resetDatabase(int database) throws RetryLaterException, InterruptedException {
        if (database != 0) {
            ServerConnection.callEach(connections(), RespCommand.select(0));
        }
    }

    /** The connection for the copy's records: to the owner of slot 0, always in database 0. */
    public ServerConnection recordsConnection() {
        return recordsNode.connection();
    }

    /** {@link #all}, and the connection for the records. */
    List<TargetNode> allWithRecordsNode() {
        List<TargetNode> nodes = all();
        nodes.add(recordsNode);
        return nodes;
    }

    TargetAccess access() {
        return access;
    }

    public MetadataKeys metadataKeys() {
        return access.metadataKeys();
    }

    /** This process's identity among the processes that share the copy. */
    public Member member() {
        return fence.lease().member();
    }

    /** The format that RESTORE takes. */
    public RdbFormat format() {
        return access.format();
    }

    public KeySelection selection() {
        return access.selection();
    }

    public int anySlotOf(TargetNode primary) {
        return sharded ? Arrays.asList(bySlot).indexOf(byNode.get(primary.address())) : 0;
    }

    int lastSlotOf(TargetNode primary) {
        return sharded ? Arrays.asList(bySlot).lastIndexOf(byNode.get(primary.address())) : 0;
    }

    String clientName() {
        return clientName;
    }

    boolean mayHaveRequestsInTransit() {
        return !allWithRecordsNode().stream().allMatch(primary -> primary.link().isClosedWithNothingPending());
    }

    /**
     * Returns an exception that names the large key whose write may have caused the failure, or {@code cause} if there is no such key. Call
     * it before {@link #close}.
     *
     * @throws OperatorNeededException if that key has failed too often
     */
    public RetryLaterException attributeToLargeWrite(RetryLaterException cause) {
        for (TargetNode primary : byNode) {
            RetryLaterException attributed = primary.attributeToLargeWrite(cause);
            if (!attributed.equals(cause)) {
                return attributed;
            }
        }
        return cause;
    }

    /** @throws RetryLaterException if a connection has failed, or a shard has another primary now */
    @SuppressWarnings("ReferenceEquality") // a topology is immutable, and a comparison would cost more than the check
    public void throwIfFailed() throws RetryLaterException {
        recordsNode.throwIfFailed();
        Topology topology = target.topology();
        for (TargetNode primary : byNode) {
            primary.throwIfFailed();
            if (topology != checkedTopology && target.shardOf(primary.address()) == null) {
                throw new RetryLaterException(Message.of("sync.target.not-primary", primary.address()));
            }
        }
        checkedTopology = topology;
    }

    /** The run IDs of the primaries that hide their replication ID, each after a space. A change shows a failover. Usually empty. */
    public String runIdsWithoutReplicationId() {
        return target.shardsWithSlots().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .filter(primary -> primary.info() == null && primary.runId() != null)
                .map(primary -> " " + primary.runId())
                .collect(Collectors.joining());
    }

    @Override
    public void close() {
        recordsNode.close();
        byNode.close();
        fence.onWriterClosed(this, isAdmitted);
    }
}
