package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.server.ServerLink;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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
 * One source shard's connections to all primaries of the target. The first failure or change of topology ends them all. Confined to
 * one thread.
 */
public final class TargetNodes implements SlotRouting, AutoCloseable {

    private static final String KEEPER = "lockstep-keeper";

    private final ServerAccess target;
    private final boolean sharded;

    private final Map<NodeAddress, TargetNode> byNode = new HashMap<>();
    private final TargetNode[] bySlot;
    private final List<TargetNode> all;
    private final TargetNode records;
    private final Selection selection;
    private final Fence fence;
    private final String name;
    private boolean isAdmitted;

    /** The last topology in which all nodes were primaries. */
    private @Nullable Topology checked;

    private TargetNodes(CopyContext context) throws RetryLaterException {
        this.target = context.target();
        this.selection = context.selection();
        this.sharded = target.isSharded();
        List<NodeAddress> owners = owners(target);
        RequestRoom room = new RequestRoom(context.memory());
        this.records = context.unconnected(owners.get(0), room);
        for (NodeAddress owner : owners) {
            byNode.computeIfAbsent(owner, node -> context.unconnected(node, room));
        }
        this.bySlot = owners.stream().map(byNode::get).toArray(TargetNode[]::new);
        this.all = List.copyOf(byNode.values());
        this.fence = context.fence();
        this.name = fence.newWriter();
    }

    /** For each slot the primary that owns it; one for a target that is not sharded. */
    static List<NodeAddress> owners(ServerAccess target) throws RetryLaterException {
        Topology now = target.topology();
        for (Shard shard : now.shards()) {
            if (shard.primary() == null || !shard.primary().reachable()) {
                throw new RetryLaterException("shard " + shard.name() + " of the target has no primary that answers: "
                        + ShardNodes.describe(shard));
            }
        }
        List<NodeAddress> owners = new ArrayList<>();
        for (int slot = 0; slot < (target.isSharded() ? KeySlot.COUNT : 1); slot++) {
            Shard shard = target.isSharded() ? now.shardOf(slot) : now.shards().get(0);
            if (shard == null) {
                throw new RetryLaterException("no shard owns slot " + slot + " of the target");
            }
            owners.add(ShardNodes.primary(shard).address());
        }
        return owners;
    }

    /** Connects to all primaries as the target's owner, and shuts out the former writers. */
    static TargetNodes open(CopyContext context) throws RetryLaterException, InterruptedException {
        TargetNodes primaries = new TargetNodes(context);
        List<TargetNode> every = primaries.withRecords();
        try {
            connect(every, context, primaries.name);
            // A Valkey in import mode expires no keys for a client that sends this. Other servers refuse it.
            every.forEach(primary -> primary.link().call(CommandWords.of("CLIENT", "IMPORT-SOURCE", "ON")));
            ServerConnection records = primaries.records();
            context.ownership().renew(records); // only the owner may shut out others
            context.fence().admit(primaries);
            context.ownership().renew(records); // after all connections have their names and permits
            primaries.isAdmitted = true;
            return primaries;
        } finally {
            if (!primaries.isAdmitted) {
                primaries.close();
            }
        }
    }

    /** Connections to all primaries that carry no copied data. */
    public static TargetNodes openWithoutLease(CopyContext context) throws RetryLaterException, InterruptedException {
        TargetNodes primaries = new TargetNodes(context);
        connect(primaries.withRecords(), context, KEEPER);
        return primaries;
    }

    /** A single connection that carries no copied data. */
    static TargetNode open(NodeAddress node, CopyContext context) throws RetryLaterException, InterruptedException {
        TargetNode primary = context.unconnected(node, new RequestRoom(context.memory()));
        connect(List.of(primary), context, KEEPER);
        return primary;
    }

    private static void connect(List<TargetNode> primaries, CopyContext context, String name)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<ServerLink>> links = primaries.stream()
                .map(primary -> context.target().link(primary.node(), name, primary))
                .toList();
        ServerAccess.takeAllOrNone(links, i -> {
            ServerLink link = opened(primaries.get(i).node(), links.get(i), context);
            link.useExpiries(context.expiries());
            link.keepAlive();
            primaries.get(i).use(link);
        });
    }

    private static ServerLink opened(NodeAddress node, CompletableFuture<ServerLink> link, CopyContext context)
            throws RetryLaterException, InterruptedException {
        try {
            return ServerAccess.await(link, node, context.timeout());
        } catch (RetryLaterException e) {
            if (link.isCompletedExceptionally()) {
                context.target().suspect(node, String.valueOf(e.getMessage()));
            }
            throw e;
        }
    }

    @Override
    public boolean isSharded() {
        return sharded;
    }

    @Override
    public TargetNode of(int slot) {
        return bySlot[sharded ? slot : 0];
    }

    public boolean owns(TargetNode primary, int slot) {
        return of(slot) == primary;
    }

    @Override
    public List<TargetNode> all() {
        return new ArrayList<>(all);
    }

    public List<ServerConnection> connections() {
        return byNode.values().stream().map(TargetNode::connection).toList();
    }

    /** Of the farthest primary. */
    public Distance distance() {
        Distance farthest = Distance.NONE;
        for (TargetNode primary : all) {
            farthest = farthest.max(primary.link().distance());
        }
        return farthest;
    }

    /**
     * Sends a command for each of these slots, in one write to each node. The replies, which may be errors, are in the order of the
     * slots. The future fails if a connection is lost.
     */
    CompletableFuture<List<Reply>> sendToSlots(int[] slots, IntFunction<CommandWords> command) {
        Map<TargetNode, List<Integer>> places = new HashMap<>();
        for (int place = 0; place < slots.length; place++) {
            places.computeIfAbsent(of(slots[place]), node -> new ArrayList<>()).add(place);
        }
        Reply[] replies = new Reply[slots.length];
        List<CompletableFuture<Void>> answered = new ArrayList<>();
        places.forEach((node, its) -> answered.add(node.connection()
                .sendAll(its.stream().map(place -> command.apply(slots[place])).toList())
                .thenAccept(theirs -> {
                    for (int i = 0; i < theirs.size(); i++) {
                        replies[its.get(i)] = theirs.get(i);
                    }
                })));
        return CompletableFuture.allOf(answered.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> Arrays.asList(replies));
    }

    /** Waits for the replies to {@link #sendToSlots}, and throws each error as {@link ServerConnection#await} does. */
    List<Reply> await(CompletableFuture<List<Reply>> sent, String name)
            throws RetryLaterException, InterruptedException {
        CommandWords command = CommandWords.of(name);
        ServerConnection any = records();
        for (Reply reply : any.await(sent.thenApply(Reply.Many::new), command).elements()) {
            any.accepted(reply, command);
        }
        return sent.join();
    }

    /** What INFO of each primary says now. */
    public List<ServerFacts> facts() throws RetryLaterException, InterruptedException {
        List<ServerFacts> facts = new ArrayList<>();
        List<ServerConnection> primaries = connections();
        List<Reply> replies = ServerConnection.askEach(primaries, CommandWords.of("INFO"));
        for (int i = 0; i < primaries.size(); i++) {
            facts.add(ServerFacts.of(primaries.get(i).node(), replies.get(i), Map.of()));
        }
        return facts;
    }

    /** How many keys the target has in all its databases. */
    public long keyCount() throws RetryLaterException, InterruptedException {
        return facts().stream().mapToLong(ServerFacts::keyCount).sum();
    }

    /** The connection for the copy's records: to the owner of slot 0, always in database 0. */
    public ServerConnection records() {
        return records.connection();
    }

    /** {@link #all}, and the connection for the records. */
    List<TargetNode> withRecords() {
        List<TargetNode> every = all();
        every.add(records);
        return every;
    }

    public OwnKeys own() {
        return selection.own();
    }

    Member member() {
        return fence.member();
    }

    Selection selection() {
        return selection;
    }

    /** Any slot that this node owns. */
    public int slotOf(TargetNode primary) {
        return sharded ? Arrays.asList(bySlot).indexOf(byNode.get(primary.node())) : 0;
    }

    int lastSlotOf(TargetNode primary) {
        return sharded ? Arrays.asList(bySlot).lastIndexOf(byNode.get(primary.node())) : 0;
    }

    /** The name of the connections. */
    String name() {
        return name;
    }

    boolean mayHaveRequestsInTransit() {
        return !withRecords().stream().allMatch(primary -> primary.link().hasEndedAnswered());
    }

    /**
     * Returns the failure that ends a session, with the key whose size may have caused it. Call it before {@link #close}.
     *
     * @throws OperatorNeededException if that key has failed too often
     */
    public RetryLaterException blameLargeWrite(RetryLaterException why) {
        for (TargetNode primary : byNode.values()) {
            RetryLaterException blamed = primary.blameLargeWrite(why);
            if (!blamed.equals(why)) {
                return blamed;
            }
        }
        return why;
    }

    /** @throws RetryLaterException if a connection has failed, or a shard has another primary now */
    @SuppressWarnings("ReferenceEquality") // a topology is immutable, and a comparison would cost more than the check
    public void check() throws RetryLaterException {
        records.check();
        Topology now = target.topology();
        for (TargetNode primary : all) {
            primary.check();
            if (now != checked && target.shardOf(primary.node()) == null) {
                throw new RetryLaterException(primary.node() + " is not a primary of the target any more");
            }
        }
        checked = now;
    }

    /** Of the primaries that show no replication ID, each after a blank. Usually empty. */
    String runIdsWithoutHistory() {
        return target.shardsWithSlots().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .filter(primary -> primary.info() == null && primary.runId() != null)
                .map(primary -> " " + primary.runId())
                .collect(Collectors.joining());
    }

    @Override
    public void close() {
        records.close();
        byNode.values().forEach(TargetNode::close);
        fence.closed(this, isAdmitted);
    }
}
