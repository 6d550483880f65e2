package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.transfer.server.NoTouch;
import dev.lockstep.sync.internal.transfer.server.Primaries;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.state.SourceProcess;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.Keyspace;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A key-by-key copy's connections to the source primaries that own a given set of slots, including those that get the slots later. It
 * tracks slot ownership and pipelines commands. It never reconnects, so notifications, reads and SCAN cursors all belong to the same server
 * process. Confined to one thread.
 */
final class SourcePrimaries implements AutoCloseable {

    /** @param process the identity of the server process at connect time */
    record Primary(String shard, ServerConnection connection, SourceProcess process) implements Primaries.Connection {
        NodeAddress address() {
            return connection.node();
        }

        @Override
        public RoundTripTime roundTripTime() {
            return connection.roundTripTime();
        }

        @Override
        public void close() {
            connection.close();
        }
    }

    record Request(Primary primary, int database, List<RespCommand> commands) {}

    private final ServerAccess source;
    private final BitSet slots;
    private final Primaries<String, Primary> byShard = new Primaries<>();
    /** What each primary says in CLUSTER NODES: the slots that it owns, imports and migrates away, and those of the other nodes. */
    private final Map<Primary, SlotView> views = new HashMap<>();

    private final @Nullable Primary[] ownerBySlot = new Primary[KeySlot.COUNT];

    private long ownerChanges;
    /**
     * Whether the source is a service that hides its replication ID. It may replace its server while connections stay open, so each
     * pipeline checks the run ID.
     */
    private boolean hidesReplicationId;

    SourcePrimaries(ServerAccess source, BitSet slots) {
        this.source = source;
        this.slots = slots;
    }

    private boolean coversAllSlots() {
        return slots.cardinality() == KeySlot.COUNT;
    }

    private boolean isRelevant(Shard shard) {
        return coversAllSlots() || SlotRange.toSet(shard.slots()).intersects(slots);
    }

    void connect() throws RetryLaterException, InterruptedException {
        for (Map.Entry<Shard, Node> entry : currentPrimaries().entrySet()) {
            if (isRelevant(entry.getKey())) {
                connect(entry.getKey(), entry.getValue(), /* nodeIds= */ null);
            }
        }
        if (primaries().isEmpty()) {
            throw new RetryLaterException(
                    Message.of("sync.source.slots-unowned", SlotRange.abbreviate(SlotRange.of(slots))));
        }
        refreshSlots();
    }

    /** Connects to a node, and returns whether it has added it to the primaries. If cluster node IDs are given, it must have one. */
    private boolean connect(Shard shard, Node node, @Nullable Set<String> nodeIds)
            throws RetryLaterException, InterruptedException {
        ServerConnection connection = source.connect(
                node, ServerAccess.READER_CLIENT_NAME, source.deployment().timeout());
        boolean kept = false;
        try {
            if (nodeIds != null
                    && !nodeIds.contains(SlotView.of(connection.call(RespCommand.CLUSTER_NODES), node.address())
                            .id())) {
                return false;
            }
            InfoText server = connection.call("INFO", "server").info();
            // NO-TOUCH keeps the copy's reads from affecting eviction, but crashes some server versions.
            if (NoTouch.isSafe(server)) {
                connection.callOrError("CLIENT", "NO-TOUCH", "ON");
            }
            boolean hidesId = node.info() == null; // the topology has no replication info of such a node
            Reply replication = connection.call(hidesId ? RespCommand.INFO : RespCommand.INFO_REPLICATION);
            SourceProcess process = SourceProcess.of(server, replication.info());
            hidesReplicationId |= hidesId;
            byShard.put(shard.name(), new Primary(shard.name(), connection, process));
            kept = true;
            return true;
        } finally {
            if (!kept) {
                connection.close();
            }
        }
    }

    /**
     * Connects to another primary that has one of these cluster node IDs, and returns whether it found one. The topology has no node IDs,
     * but a shard's name is a prefix of one, so shards with a matching name are tried first.
     */
    private boolean connectToOneOf(Set<String> nodeIds) throws RetryLaterException, InterruptedException {
        List<Map.Entry<Shard, Node>> candidates =
                new ArrayList<>(currentPrimaries().entrySet());
        candidates.removeIf(entry ->
                !entry.getValue().reachable() || byShard.get(entry.getKey().name()) != null);
        candidates.sort(Comparator.comparing(entry ->
                nodeIds.stream().noneMatch(id -> id.startsWith(entry.getKey().name()))));
        for (Map.Entry<Shard, Node> entry : candidates) {
            if (connect(entry.getKey(), entry.getValue(), nodeIds)) {
                return true;
            }
        }
        return false;
    }

    /** The primaries by the topology. A reachable one without slots counts too, since it takes writes as soon as it imports one. */
    private Map<Shard, Node> currentPrimaries() throws RetryLaterException {
        Map<Shard, Node> primaries = new LinkedHashMap<>();
        for (Shard shard : source.shards()) {
            Node primary = shard.primary();
            if (primary != null && (primary.reachable() || !shard.slots().isEmpty())) {
                primaries.put(shard, primary);
            } else if (!shard.slots().isEmpty() && isRelevant(shard)) {
                throw new RetryLaterException(
                        Message.of("sync.source.shard-no-primary", shard.name(), ShardNodes.describe(shard)));
            }
        }
        return primaries;
    }

    /**
     * The primaries that neither owned nor imported any of the slots at the last {@link #refreshSlots}, by their own and the others'
     * accounts. Never returns all primaries, because one is needed to learn the slots' new owners.
     */
    List<Primary> unneeded() {
        if (coversAllSlots()) {
            return List.of();
        }
        Set<String> needed = neededIds();
        return primaries().stream()
                .filter(primary -> {
                    SlotView view = Objects.requireNonNull(views.get(primary));
                    return !view.ownedOrImporting().intersects(slots) && !needed.contains(view.id());
                })
                .limit(primaries().size() - 1L)
                .toList();
    }

    /** Closes the connection. No scan may still need it. */
    void disconnect(Primary primary) {
        byShard.removeIf((_, known) -> known.equals(primary));
        views.remove(primary);
        primary.close();
    }

    List<Primary> primaries() {
        return byShard.all();
    }

    RoundTripTime maxRtt() {
        return byShard.roundTripTime();
    }

    List<NodeAddress> addresses() {
        return primaries().stream().map(Primary::address).toList();
    }

    /** @throws RetryLaterException if a connection is lost, or the source has other primaries now */
    void checkConnections() throws RetryLaterException {
        for (Primary primary : byShard) {
            if (primary.connection().isLost()) {
                throw reportFailure(primary, Message.of("sync.source.connection-lost", primary.address()));
            }
        }
        Set<NodeAddress> current =
                currentPrimaries().values().stream().map(Node::address).collect(Collectors.toSet());
        if (!current.containsAll(addresses())
                || (coversAllSlots() && current.size() != primaries().size())) {
            throw new RetryLaterException(Message.of("sync.source.primaries-changed"));
        }
    }

    /** Makes the topology watcher check the node again, and returns the exception to throw. */
    private RetryLaterException reportFailure(Primary primary, Message reason) {
        source.suspect(primary.address(), reason.toString());
        return new RetryLaterException(reason);
    }

    /** Sends the requests to their primaries in parallel. Returns the replies to each, which may be errors. */
    List<List<Reply>> execute(List<Request> requests) throws RetryLaterException, InterruptedException {
        Map<Primary, Pipeline> pipelines = new HashMap<>();
        // For each request: the pipeline of its primary, and the index of its first reply there.
        Pipeline[] pipelineByRequest = new Pipeline[requests.size()];
        int[] positions = new int[requests.size()];
        for (int i = 0; i < positions.length; i++) {
            Request request = requests.get(i);
            Pipeline previous = i == 0 ? null : pipelineByRequest[i - 1]; // saves most map lookups
            pipelineByRequest[i] = previous != null
                            && previous.primary.connection()
                                    == request.primary().connection()
                    ? previous
                    : pipelines.computeIfAbsent(request.primary(), Pipeline::new);
            positions[i] = pipelineByRequest[i].add(request);
        }
        pipelines.values().forEach(Pipeline::send);
        for (Pipeline pipeline : pipelines.values()) {
            pipeline.await();
        }
        List<List<Reply>> replies = new ArrayList<>();
        for (int i = 0; i < positions.length; i++) {
            replies.add(pipelineByRequest[i].replies.subList(
                    positions[i], positions[i] + requests.get(i).commands().size()));
        }
        return replies;
    }

    /** Each primary's reply to one command, in the order of {@link #primaries}. */
    List<Reply> executeOnAll(RespCommand command) throws RetryLaterException, InterruptedException {
        List<Request> requests = primaries().stream()
                .map(primary -> new Request(primary, 0, List.of(command)))
                .toList();
        return execute(requests).stream().map(List::getFirst).toList();
    }

    /** The databases of each primary that have keys now. */
    Map<Primary, List<Integer>> databases() throws RetryLaterException, InterruptedException {
        List<Reply> replies = executeOnAll(RespCommand.INFO_KEYSPACE);
        Map<Primary, List<Integer>> databases = new LinkedHashMap<>();
        for (int i = 0; i < replies.size(); i++) {
            Primary primary = primaries().get(i);
            Reply info = primary.connection().requireSuccess(replies.get(i), RespCommand.INFO_KEYSPACE);
            List<Keyspace> keyspaces = Keyspace.of(info.info());
            databases.put(primary, keyspaces.stream().map(Keyspace::database).toList());
        }
        return databases;
    }

    /** Asks the primaries who owns the slots, since the topology lags while slots move. Connects to each new owner or importer. */
    void refreshSlots() throws RetryLaterException, InterruptedException {
        if (!source.isSharded()) {
            Arrays.fill(ownerBySlot, primaries().getFirst());
            return;
        }
        for (Set<String> unknown = refreshViews(); !unknown.isEmpty(); unknown = refreshViews()) {
            // With all slots, all primaries were connected at the start, so a new one calls for a new session.
            if (coversAllSlots() || !connectToOneOf(unknown)) {
                throw reportFailure(primaries().getFirst(), Message.of("sync.source.unknown-primary"));
            }
            ownerChanges++;
        }
        Arrays.fill(ownerBySlot, null);
        for (Map.Entry<Primary, SlotView> entry : views.entrySet()) {
            SlotView view = entry.getValue();
            // At the end of a migration both nodes briefly claim the slot. The receiving node wins.
            view.owned().stream()
                    .filter(slot ->
                            ownerBySlot[slot] == null || !view.migrating().containsKey(slot))
                    .forEach(slot -> ownerBySlot[slot] = entry.getKey());
        }
    }

    /** Reads CLUSTER NODES from each primary, and counts changes of owner. Returns the IDs of the needed nodes that are not connected. */
    private Set<String> refreshViews() throws RetryLaterException, InterruptedException {
        List<Reply> replies = executeOnAll(RespCommand.CLUSTER_NODES);
        for (int i = 0; i < replies.size(); i++) {
            Primary primary = primaries().get(i);
            Reply nodeList = primary.connection().requireSuccess(replies.get(i), RespCommand.CLUSTER_NODES);
            SlotView view = SlotView.of(nodeList, primary.address());
            SlotView before = views.put(primary, view);
            if (before != null) {
                BitSet changed = (BitSet) before.owned().clone();
                changed.xor(view.owned());
                ownerChanges += changed.intersects(slots) ? 1 : 0;
            }
        }
        Set<String> unknown = neededIds();
        views.values().forEach(view -> unknown.remove(view.id()));
        return unknown;
    }

    /** The nodes that own or import some of the slots, according to another node. */
    private Set<String> neededIds() {
        Set<String> nodeIds = new HashSet<>();
        for (SlotView view : views.values()) {
            view.migrating().forEach((slot, id) -> {
                if (slots.get(slot)) {
                    nodeIds.add(id);
                }
            });
            view.others().forEach((id, owned) -> {
                if (owned.intersects(slots)) {
                    nodeIds.add(id);
                }
            });
        }
        return nodeIds;
    }

    /** Grows whenever a slot is seen to have another owner. */
    long ownerChanges() {
        return ownerChanges;
    }

    /** Whether none of the slots was migrating or importing at the last {@link #refreshSlots}. */
    boolean areSlotsStable() {
        return views.values().stream()
                .flatMap(view -> Stream.concat(view.migrating().keySet().stream(), view.importing().keySet().stream()))
                .noneMatch(slots::get);
    }

    /** Null while no primary claims the key's slot. */
    @Nullable
    Primary ownerOf(DatabaseKey key) {
        return ownerBySlot[source.isSharded() ? KeySlot.of(key.bytes()) : 0];
    }

    /** Null unless a primary imports the key's slot. */
    @Nullable
    Primary importerOf(DatabaseKey key) {
        int slot = KeySlot.of(key.bytes());
        return views.entrySet().stream()
                .filter(entry -> entry.getValue().importing().containsKey(slot))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }

    /** The slots that a primary owns; all slots if the source is no Redis Cluster. */
    BitSet slotsOf(Primary primary) {
        SlotView view = views.get(primary);
        return view == null ? SlotSets.all() : view.owned();
    }

    @Override
    public void close() {
        byShard.close();
    }

    /** The requests for one primary, followed by an INFO that shows whether it still is that primary. It leaves database 0 selected. */
    private final class Pipeline {
        private final Primary primary;
        private final List<RespCommand> commands = new ArrayList<>();
        private final List<Integer> selectPositions = new ArrayList<>();
        private int database;
        private @Nullable CompletableFuture<List<Reply>> sent;
        private List<Reply> replies = List.of();

        Pipeline(Primary primary) {
            this.primary = primary;
        }

        /** Returns the index of the request's first reply. */
        int add(Request request) {
            select(request.database());
            commands.addAll(request.commands());
            return commands.size() - request.commands().size();
        }

        private void select(int next) {
            if (next != database) {
                database = next;
                selectPositions.add(commands.size());
                commands.add(RespCommand.select(next));
            }
        }

        void send() {
            select(0);
            commands.add(hidesReplicationId ? RespCommand.INFO : RespCommand.INFO_REPLICATION);
            sent = primary.connection().sendAll(commands);
        }

        /**
         * Waits for the replies, and checks the trailing INFO: a primary that has become a replica may have been emptied by its new
         * primary, so its replies are rejected.
         */
        void await() throws RetryLaterException, InterruptedException {
            replies = primary.connection().awaitAll(Objects.requireNonNull(sent));
            for (int position : selectPositions) {
                primary.connection().requireSuccess(replies.get(position), RespCommand.of("SELECT"));
            }
            InfoText info = primary.connection()
                    .requireSuccess(replies.getLast(), RespCommand.INFO_REPLICATION)
                    .info();
            String role = info.field("role");
            if (role != null && !role.equals("master")) {
                throw reportFailure(primary, Message.of("sync.source.not-primary", primary.address()));
            }
            if (hidesReplicationId && !primary.process().runId().equals(info.field("run_id"))) {
                throw reportFailure(primary, Message.of("sync.source.other-server", primary.address()));
            }
            // Keys that the server loaded while it was a replica cause no change notifications.
            if (SourceProcess.of(info, info).wasPromotedSince(primary.process())) {
                throw reportFailure(primary, Message.of("sync.source.was-replica", primary.address()));
            }
        }
    }
}
