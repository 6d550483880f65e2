package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.verify.side.StreamedReply.ReplyHandler;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.Keyspace;
import io.lettuce.core.RedisException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Queries the primaries of one side for metadata, such as key counts, command statistics and slots, and retries if they cannot be reached.
 * It also reads and compares function libraries.
 */
public final class SideInspector {

    private final Side side;

    public SideInspector(Side side) {
        this.side = side;
    }

    /** The number of keys in each database, including expired keys that have not been removed yet. */
    public Map<Integer, Long> keysByDatabase() throws InterruptedException {
        Map<Integer, Long> keys = new TreeMap<>();
        for (InfoText info : info("keyspace")) {
            Keyspace.of(info).forEach(line -> keys.merge(line.database(), line.keys(), Long::sum));
        }
        return keys;
    }

    /** How often the primaries have run each of these commands, whose names are in lower case. */
    public Map<String, Long> callCounts(Set<String> commands) throws InterruptedException {
        Map<String, Long> calls = new TreeMap<>();
        for (String text : queryText("INFO", "commandstats").values()) {
            CommandStats.calls(text).forEach((name, count) -> calls.merge(name, count, Long::sum));
        }
        calls.keySet().retainAll(commands);
        return calls;
    }

    public Set<String> runIds() throws InterruptedException {
        Set<String> ids = new HashSet<>();
        for (String shard : side.shards()) {
            ids.add(primary(shard).runId());
        }
        ids.remove("");
        return ids;
    }

    /** Tests with SELECT whether a cluster has this database, as one of Valkey 9 may. If so, it records that in the side. */
    public void probeDatabase(int database) throws InterruptedException {
        if (side.hasDatabase(database) || side.shards().isEmpty()) {
            return;
        }
        String shard = side.shards().getFirst();
        boolean exists = withRetries(() -> {
            ReadCommand select = ReadCommand.ifAllowed(ReplyHandler.IGNORE_TEXT, "SELECT", database);
            ReadCommand selectBack = ReadCommand.ifAllowed(ReplyHandler.IGNORE_TEXT, "SELECT", 0);
            side.primary(shard, 0).execute(List.of(select, selectBack));
            return select.refusal() == null;
        });
        if (exists) {
            side.addDatabase(database);
        }
    }

    /** Whether all primaries report the stream counters of Redis 7.0, such as {@code entries-added}. */
    public boolean haveStreamCounters() throws InterruptedException {
        boolean all = true;
        for (String shard : side.shards()) {
            all &= primary(shard).traits().streamCounters();
        }
        return all;
    }

    public List<InfoText> info(String section) throws InterruptedException {
        return queryText("INFO", section).values().stream().map(InfoText::new).toList();
    }

    /** A value that differs after any write; null if a primary does not report its writes. */
    public @Nullable List<String> writeCounters() throws InterruptedException {
        List<String> counters = new ArrayList<>();
        for (InfoText info : info("persistence")) {
            String changes = info.field("rdb_changes_since_last_save");
            if (changes == null) {
                return null;
            }
            // A save or a restart resets the counter, so the fields that show those are included.
            counters.add(changes + " " + info.field("rdb_saves") + " " + info.field("rdb_last_save_time"));
        }
        return counters;
    }

    /** The reply to HGETALL of a small hash in database 0; empty while the server redirects or loads, and null if it refuses. */
    public @Nullable Reply hash(String key) throws InterruptedException {
        byte[] name = key.getBytes(StandardCharsets.UTF_8);
        return withRetries(() -> readHash(name)).orElse(null);
    }

    private Optional<Reply> readHash(byte[] name) throws InterruptedException {
        List<Reply> fields = new ArrayList<>();
        ReplyHandler handler =
                (bytes, _, _) -> fields.add(bytes == null ? Reply.Nil.NIL : new Reply.Bulk(ReadConnection.copy(bytes)));
        ReadCommand command = ReadCommand.of(handler, "HGETALL", name);
        side.connection(side.route(name), 0).execute(List.of(command));
        String refusal = command.refusal();
        boolean isRefused = refusal != null && !ErrorCode.of(refusal).isTransientForReads();
        return isRefused ? Optional.empty() : Optional.of(new Reply.Many(fields));
    }

    public SlotOwners slotOwners() throws InterruptedException {
        return side.isCluster()
                ? SlotOwners.parse(queryText("CLUSTER", "NODES"))
                : SlotOwners.ofUnsharded(side.shards());
    }

    /** The shards that own or import any of these slots. The primaries are queried, since the cached topology may lag. */
    public List<String> shardsWith(BitSet slots) throws InterruptedException {
        return slots.cardinality() == KeySlot.COUNT
                ? side.shards()
                : slotOwners().shardsWith(slots);
    }

    /** Maps each shard to its function libraries, and each library's name to its engine and code. */
    public Map<String, Map<String, String>> functions() throws InterruptedException {
        Map<String, Map<String, String>> functions = new TreeMap<>();
        queryAll(ServerTraits::functions, Libraries::new, "FUNCTION", "LIST", "WITHCODE")
                .forEach((shard, libraries) -> functions.put(shard, libraries.code));
        return functions;
    }

    /** Compares the function libraries of every shard with those of the source's first shard. Returns one message per difference. */
    public static List<String> differences(
            Map<String, Map<String, String>> source, Map<String, Map<String, String>> target) {
        Map<String, String> expected =
                source.isEmpty() ? Map.of() : source.values().iterator().next();
        List<String> differences = new ArrayList<>();
        source.forEach((shard, libraries) -> compare(expected, libraries, "source shard " + shard, differences));
        target.forEach((shard, libraries) ->
                compare(expected, libraries, target.size() == 1 ? "the target" : "target shard " + shard, differences));
        return differences;
    }

    private static void compare(
            Map<String, String> expected, Map<String, String> actual, String where, List<String> differences) {
        TreeSet<String> names = new TreeSet<>(expected.keySet());
        names.addAll(actual.keySet());
        for (String name : names) {
            String library = "library " + KeyText.of(name.getBytes(StandardCharsets.UTF_8));
            if (!actual.containsKey(name)) {
                differences.add(library + ": missing in " + where);
            } else if (!expected.containsKey(name)) {
                differences.add(library + ": only in " + where);
            } else if (!actual.get(name).equals(expected.get(name))) {
                differences.add(library + ": different code in " + where);
            }
        }
    }

    /** Each primary's reply, by shard. */
    private Map<String, String> queryText(String... command) throws InterruptedException {
        Map<String, String> texts = new TreeMap<>();
        queryAll(_ -> true, Text::new, command).forEach((shard, reply) -> texts.put(shard, reply.text));
        return texts;
    }

    /**
     * Sends a command to all primaries in parallel, with retries. Returns the reply handlers by shard.
     *
     * @param isSupported whether a server has the command; if not, its handler receives nothing
     */
    private <T extends ReplyHandler> Map<String, T> queryAll(
            Predicate<ServerTraits> isSupported, Supplier<T> newHandler, String... args) throws InterruptedException {
        return withRetries(() -> {
            Map<String, T> answers = new TreeMap<>();
            List<PendingQuery> queries = new ArrayList<>();
            for (String shard : side.shards()) {
                ReadConnection node = side.primary(shard, 0);
                T ofShard = newHandler.get();
                answers.put(shard, ofShard);
                if (isSupported.test(node.traits())) {
                    ReadCommand command = ReadCommand.of(ofShard, (Object[]) args);
                    queries.add(new PendingQuery(node.address(), command, node.send(List.of(command))));
                }
            }
            for (PendingQuery query : queries) {
                query.sent.await();
                if (query.command.refusal() != null) {
                    throw new SyncException("Cannot read the " + side + ": " + query.address + " rejected "
                            + String.join(" ", args) + " (" + query.command.refusal() + ")");
                }
            }
            return answers;
        });
    }

    private record PendingQuery(NodeAddress address, ReadCommand command, ReadConnection.PendingBatch sent) {}

    private ReadConnection primary(String shard) throws InterruptedException {
        return withRetries(() -> side.primary(shard, 0));
    }

    private interface Attempt<T> {
        T run() throws InterruptedException;
    }

    /** Repeats an attempt while a server cannot be reached, until the deployment's timeout. */
    private <T> T withRetries(Attempt<T> attempt) throws InterruptedException {
        Retries retries = new Retries(side);
        while (true) {
            try {
                return attempt.run();
            } catch (RedisException e) {
                retries.backOffOrThrow(String.valueOf(e.getMessage()));
            }
        }
    }

    private static final class Text implements ReplyHandler {
        private String text = "";

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            text = ReadConnection.text(bytes);
        }
    }

    /** Parses the reply to FUNCTION LIST WITHCODE. At nesting depth 2, each library has alternating field names and values. */
    private static final class Libraries implements ReplyHandler {
        private final Map<String, String> code = new TreeMap<>();
        private String field = "";
        private String name = "";
        private String engine = "";

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            if (depth != 2) {
                return;
            }
            String text = ReadConnection.text(bytes);
            if (index % 2 == 0) {
                field = text;
                return;
            }
            switch (field) {
                case "library_name" -> name = text;
                case "engine" -> engine = text;
                case "library_code" -> code.put(name, engine + "\n" + text);
                default -> {}
            }
        }
    }
}
