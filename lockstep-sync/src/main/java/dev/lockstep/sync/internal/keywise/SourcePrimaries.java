package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.sync.internal.server.NoTouch;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One session's connections to the primaries of the source that have some slots, also to those that get them later. They never reconnect, so the feeds, the reads and the cursor of a scan
 * all belong to one process. Confined to one thread.
 */
final class SourcePrimaries implements AutoCloseable {

    private static final CommandWords ROLE = CommandWords.of("INFO", "replication");
    private static final CommandWords ROLE_AND_RUN_ID = CommandWords.of("INFO");
    private static final CommandWords KEYSPACE = CommandWords.of("INFO", "keyspace");
    private static final CommandWords NODES = CommandWords.of("CLUSTER", "NODES");

    /** @param process as the connection found it at first */
    record Primary(String shard, ServerConnection connection, SourceProcess process) {
        NodeAddress address() {
            return connection.node();
        }
    }

    /** Commands for one database of one primary. */
    record Question(Primary primary, int database, List<CommandWords> commands) {}

    /** The result of commands that have been sent. */
    @FunctionalInterface
    interface Pending<T> {
        T await() throws RetryLaterException, InterruptedException;
    }

    private final ServerAccess source;
    private final BitSet slots;
    private final List<Primary> all = new CopyOnWriteArrayList<>();
    private final Map<Primary, SlotView> views = new HashMap<>();
    private final @Nullable Primary[] owners = new Primary[KeySlot.COUNT];

    private long ownerChanges;
    /** Such a service may replace its server, and keep the connections open. */
    private boolean hidesHistory;

    SourcePrimaries(ServerAccess source, BitSet slots) {
        this.source = source;
        this.slots = slots;
    }

    private boolean isWhole() {
        return slots.cardinality() == KeySlot.COUNT;
    }

    private boolean concerns(Shard shard) {
        return isWhole() || SlotRange.toSet(shard.slots()).intersects(slots);
    }

    void connect() throws RetryLaterException, InterruptedException {
        for (Map.Entry<Shard, Node> each : currentPrimaries().entrySet()) {
            if (concerns(each.getKey())) {
                connect(each.getKey(), each.getValue(), null);
            }
        }
        if (all.isEmpty()) {
            throw new RetryLaterException(
                    "no shard of the source has the slots " + SlotRange.text(SlotRange.of(slots)));
        }
        readSlots();
    }

    /** @param ids it keeps the connection only if the node has one of them; null to keep it in any case */
    private boolean connect(Shard shard, Node node, @Nullable Set<String> ids)
            throws RetryLaterException, InterruptedException {
        ServerConnection connection =
                source.connect(node, ServerAccess.READER, source.deployment().timeout());
        boolean kept = false;
        try {
            if (ids != null
                    && !ids.contains(
                            SlotView.of(connection.ask(NODES), node.address()).id())) {
                return false;
            }
            InfoText server = connection.ask("INFO", "server").info();
            if (NoTouch.isSafe(server)) {
                connection.askOrError("CLIENT", "NO-TOUCH", "ON");
            }
            SourceProcess process = SourceProcess.of(
                    server,
                    connection.ask(node.info() == null ? ROLE_AND_RUN_ID : ROLE).info());
            hidesHistory |= node.info() == null;
            kept = all.add(new Primary(shard.name(), connection, process));
            return true;
        } finally {
            if (!kept) {
                connection.close();
            }
        }
    }

    /** Connects to a further primary that has one of these ids; false if there is none. The topology knows no ids, but names a shard after one. */
    private boolean connectToOneOf(Set<String> ids) throws RetryLaterException, InterruptedException {
        List<Map.Entry<Shard, Node>> candidates =
                new ArrayList<>(currentPrimaries().entrySet());
        candidates.removeIf(each -> !each.getValue().reachable()
                || all.stream()
                        .anyMatch(known -> known.shard().equals(each.getKey().name())));
        candidates.sort(Comparator.comparing(
                each -> ids.stream().noneMatch(id -> id.startsWith(each.getKey().name()))));
        for (Map.Entry<Shard, Node> each : candidates) {
            if (connect(each.getKey(), each.getValue(), ids)) {
                return true;
            }
        }
        return false;
    }

    /** A primary without slots counts too, since it takes writes as soon as it imports one. */
    private Map<Shard, Node> currentPrimaries() throws RetryLaterException {
        Map<Shard, Node> primaries = new LinkedHashMap<>();
        for (Shard shard : source.shards()) {
            Node primary = shard.primary();
            if (primary != null && (primary.reachable() || !shard.slots().isEmpty())) {
                primaries.put(shard, primary);
            } else if (!shard.slots().isEmpty() && concerns(shard)) {
                throw new RetryLaterException(
                        "source shard " + shard.name() + " has no primary: " + ShardNodes.describe(shard));
            }
        }
        return primaries;
    }

    /** The primaries that had none of the slots at the last {@link #readSlots}, and were getting none. One stays, to tell who gets them. */
    List<Primary> unneeded() {
        if (isWhole()) {
            return List.of();
        }
        Set<String> needed = neededIds();
        return all.stream()
                .filter(primary -> {
                    SlotView view = Objects.requireNonNull(views.get(primary));
                    return !view.taken().intersects(slots) && !needed.contains(view.id());
                })
                .limit(all.size() - 1L)
                .toList();
    }

    /** Closes the connection. No scan may still need it. */
    void leave(Primary primary) {
        all.remove(primary);
        views.remove(primary);
        primary.connection().close();
    }

    List<Primary> all() {
        return all;
    }

    /** Of the farthest primary. */
    Distance distance() {
        return all.stream().map(primary -> primary.connection().distance()).reduce(Distance.NONE, Distance::max);
    }

    List<NodeAddress> addresses() {
        return all.stream().map(Primary::address).toList();
    }

    /** @throws RetryLaterException if a connection is lost, or the source has other primaries now */
    void check() throws RetryLaterException {
        for (Primary primary : all) {
            if (primary.connection().isLost()) {
                throw suspect(primary, "the connection to " + primary.address() + " of the source was lost");
            }
        }
        Set<NodeAddress> current =
                currentPrimaries().values().stream().map(Node::address).collect(Collectors.toSet());
        if (!current.containsAll(addresses()) || (isWhole() && current.size() != all.size())) {
            throw new RetryLaterException("the source has other primaries now");
        }
    }

    private RetryLaterException suspect(Primary primary, String why) {
        source.suspect(primary.address(), why);
        return new RetryLaterException(why);
    }

    /** Asks all primaries at once. Returns the replies to each question, which may be errors. */
    List<List<Reply>> ask(List<Question> questions) throws RetryLaterException, InterruptedException {
        return send(questions).await();
    }

    /** As {@link #ask}, without waiting. Other questions may be asked meanwhile, and the replies may be ignored. */
    Pending<List<List<Reply>>> send(List<Question> questions) {
        Map<Primary, Pipeline> pipelines = new HashMap<>();
        Pipeline[] carriers = new Pipeline[questions.size()];
        int[] positions = new int[questions.size()];
        for (int i = 0; i < positions.length; i++) {
            Question question = questions.get(i);
            carriers[i] = i > 0
                            && carriers[i - 1].primary.connection()
                                    == question.primary().connection()
                    ? carriers[i - 1]
                    : pipelines.computeIfAbsent(question.primary(), Pipeline::new);
            positions[i] = carriers[i].add(question);
        }
        pipelines.values().forEach(Pipeline::send);
        return () -> {
            for (Pipeline pipeline : pipelines.values()) {
                pipeline.await();
            }
            List<List<Reply>> replies = new ArrayList<>();
            for (int i = 0; i < positions.length; i++) {
                replies.add(carriers[i].replies.subList(
                        positions[i], positions[i] + questions.get(i).commands().size()));
            }
            return replies;
        };
    }

    /** Each primary's reply to one command, in the order of {@link #all}. */
    List<Reply> askAll(CommandWords command) throws RetryLaterException, InterruptedException {
        return ask(all.stream()
                        .map(primary -> new Question(primary, 0, List.of(command)))
                        .toList())
                .stream()
                .map(replies -> replies.get(0))
                .toList();
    }

    /** The databases of each primary that have keys now. */
    Map<Primary, List<Integer>> databases() throws RetryLaterException, InterruptedException {
        List<Reply> replies = askAll(KEYSPACE);
        Map<Primary, List<Integer>> databases = new LinkedHashMap<>();
        for (int i = 0; i < replies.size(); i++) {
            Primary primary = all.get(i);
            databases.put(
                    primary,
                    Keyspace.of(primary.connection()
                                    .accepted(replies.get(i), KEYSPACE)
                                    .info())
                            .stream()
                            .map(Keyspace::database)
                            .toList());
        }
        return databases;
    }

    /** Asks each primary which slots it has, because the topology lags while slots move. Connects to those that get some. */
    void readSlots() throws RetryLaterException, InterruptedException {
        if (!source.isSharded()) {
            Arrays.fill(owners, all.get(0));
            return;
        }
        for (Set<String> unknown = readViews(); !unknown.isEmpty(); unknown = readViews()) {
            if (isWhole() || !connectToOneOf(unknown)) {
                throw suspect(all.get(0), "slots of the source belong, or move, to a primary that is not known yet");
            }
            ownerChanges++;
        }
        Arrays.fill(owners, null);
        for (Map.Entry<Primary, SlotView> each : views.entrySet()) {
            SlotView view = each.getValue();
            // At the end of a move both claim the slot for a moment.
            view.owned().stream()
                    .filter(slot -> owners[slot] == null || !view.leaving().containsKey(slot))
                    .forEach(slot -> owners[slot] = each.getKey());
        }
    }

    /** Returns the ids of the nodes that it must know, and does not. */
    private Set<String> readViews() throws RetryLaterException, InterruptedException {
        List<Reply> replies = askAll(NODES);
        for (int i = 0; i < replies.size(); i++) {
            Primary primary = all.get(i);
            SlotView view = SlotView.of(primary.connection().accepted(replies.get(i), NODES), primary.address());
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

    /** The nodes that have or get some of the slots, by the word of another.  */
    private Set<String> neededIds() {
        Set<String> ids = new HashSet<>();
        for (SlotView view : views.values()) {
            view.leaving().forEach((slot, id) -> {
                if (slots.get(slot)) {
                    ids.add(id);
                }
            });
            view.others().forEach((id, owned) -> {
                if (owned.intersects(slots)) {
                    ids.add(id);
                }
            });
        }
        return ids;
    }

    /** Grows whenever a slot is seen to have another owner. */
    long ownerChanges() {
        return ownerChanges;
    }

    /** Whether none of the slots was migrating or importing at the last {@link #readSlots}. */
    boolean isAtRest() {
        return views.values().stream()
                .flatMap(view -> Stream.concat(view.leaving().keySet().stream(), view.arriving().keySet().stream()))
                .noneMatch(slots::get);
    }

    /** Null while no primary claims the key's slot. */
    @Nullable
    Primary ownerOf(DatabaseKey key) {
        return owners[source.isSharded() ? KeySlot.of(key.bytes()) : 0];
    }

    /** Null unless a primary imports the key's slot. */
    @Nullable
    Primary importerOf(DatabaseKey key) {
        int slot = KeySlot.of(key.bytes());
        return views.entrySet().stream()
                .filter(each -> each.getValue().arriving().containsKey(slot))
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
        all.forEach(primary -> primary.connection().close());
    }

    /** The questions for one primary. It leaves database 0 selected. */
    private final class Pipeline {
        private final Primary primary;
        private final List<CommandWords> commands = new ArrayList<>();
        private final List<Integer> selects = new ArrayList<>();
        private int database;
        private @Nullable CompletableFuture<List<Reply>> sent;
        private List<Reply> replies = List.of();

        Pipeline(Primary primary) {
            this.primary = primary;
        }

        /** Returns the position of the question's first reply. */
        int add(Question question) {
            select(question.database());
            commands.addAll(question.commands());
            return commands.size() - question.commands().size();
        }

        private void select(int next) {
            if (next != database) {
                database = next;
                selects.add(commands.size());
                commands.add(CommandWords.select(next));
            }
        }

        void send() {
            select(0);
            commands.add(hidesHistory ? ROLE_AND_RUN_ID : ROLE);
            sent = primary.connection().sendAll(commands);
        }

        /** A primary that has become a replica may be emptied by its new primary, so its answers do not count. */
        void await() throws RetryLaterException, InterruptedException {
            replies = primary.connection().awaitAll(Objects.requireNonNull(sent));
            for (int position : selects) {
                primary.connection().accepted(replies.get(position), CommandWords.of("SELECT"));
            }
            InfoText info = primary.connection()
                    .accepted(replies.get(replies.size() - 1), ROLE)
                    .info();
            String role = info.field("role");
            if (role != null && !role.equals("master")) {
                throw suspect(primary, primary.address() + " is not a primary of the source any more");
            }
            if (hidesHistory && !primary.process().runId().equals(info.field("run_id"))) {
                throw suspect(primary, "another server answers at " + primary.address() + " of the source");
            }
            // No feed reports the keys that the server loaded while it was a replica.
            if (SourceProcess.of(info, info).wasPromotedSince(primary.process())) {
                throw suspect(primary, primary.address() + " of the source has been a replica meanwhile");
            }
        }
    }
}
