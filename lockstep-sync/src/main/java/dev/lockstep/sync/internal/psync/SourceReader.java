package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.KeyConflicts;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.Keyspace;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads single values of a source shard, each with the offset at which it was read. Connects on first use. Confined to one thread. */
final class SourceReader implements AutoCloseable {
    /* One transaction reads the value, its expiry time and the replication offset, so no write comes in between. It runs on the
     * primary, because a replica hides a key that has expired by its own clock before the primary deletes it. */

    private static final long MOST_BYTES = 64L << 20;
    private static final long BATCH_BYTES = 32L << 20;

    /**
     * @param payload as DUMP gives it; null if there is no such key
     * @param expireAt milliseconds since 1970; -1 if it does not expire
     * @param history the replication id to which the offset belongs
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares values
    record Value(DatabaseKey key, byte @Nullable [] payload, long expireAt, String history, long offset) {}

    private final String shard;
    private final SourceNodes nodes;
    private final LongSupplier room;
    private Distance distance = Distance.NONE;

    /**
     * @param nodes are closed by {@link #close}
     * @param room how many bytes of the heap the values of a batch may take
     */
    SourceReader(String shard, SourceNodes nodes, LongSupplier room) {
        this.room = room;
        this.shard = shard;
        this.nodes = nodes;
    }

    /**
     * Reads as many of these keys as fit into memory together, and at least the first. It reads the first one last, so no value has
     * a later offset.
     *
     * @throws RetryLaterException if it may succeed later
     * @throws DivergenceException if it cannot: a value is too large, or the source does not allow it
     */
    List<Value> read(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        ServerConnection node = nodes.of(shard);
        boolean done = false;
        try {
            List<DatabaseKey> batch = fitting(node, keys);
            List<CommandWords> commands = new ArrayList<>();
            int[] execs = new int[batch.size()];
            int database = 0;
            for (int i = batch.size() - 1; i >= 0; i--) {
                DatabaseKey key = batch.get(i);
                if (key.database() != database) {
                    database = key.database();
                    commands.add(CommandWords.select(database));
                }
                // This deletes a key that has expired. Within the transaction, the deletion would come after the
                // value's offset.
                commands.add(node.expiries().about(key.bytes()));
                commands.add(CommandWords.of("MULTI"));
                commands.add(CommandWords.of(ascii("DUMP"), key.bytes()));
                commands.add(node.expiries().about(key.bytes()));
                commands.add(CommandWords.of("INFO", "replication"));
                if (node.expiries() == ExpiryTimes.LEFT) {
                    commands.add(CommandWords.of("TIME"));
                }
                execs[i] = commands.size();
                commands.add(CommandWords.of("EXEC"));
            }
            if (database != 0) {
                commands.add(CommandWords.select(0));
            }
            List<Reply> replies = node.askAll(commands);
            for (Reply each : replies) {
                node.accepted(each, CommandWords.of("DUMP"));
            }
            List<Value> values = new ArrayList<>();
            for (int i = 0; i < batch.size(); i++) {
                values.add(value(batch.get(i), replies.get(execs[i]), node.expiries()));
            }
            done = true;
            return values;
        } catch (OperatorNeededException e) {
            throw new DivergenceException("the source does not let keys be read one by one: " + e.getMessage());
        } finally {
            if (!done) {
                close();
            }
        }
    }

    /** Those of the keys that a database has now. */
    List<byte[]> existing(int database, List<byte[]> keys) throws RetryLaterException, InterruptedException {
        return keys.isEmpty() ? keys : KeyConflicts.existing(nodes.of(shard), database, keys);
    }

    /** See {@link KeyConflicts#find}. */
    @Nullable
    String conflicts(Selection selection) throws RetryLaterException, InterruptedException {
        return KeyConflicts.find(nodes.of(shard), selection);
    }

    /** Whether a hash has none of these fields now, or is not there at all; false if the user may not ask. One answer for each. */
    List<Boolean> lack(List<DatabaseKey> keys, List<Set<ByteBuffer>> fields)
            throws RetryLaterException, InterruptedException {
        List<CommandWords> commands = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            List<byte[]> words =
                    new ArrayList<>(List.of(ascii("HMGET"), keys.get(i).bytes()));
            for (ByteBuffer field : fields.get(i)) {
                byte[] name = new byte[field.remaining()];
                field.duplicate().get(name);
                words.add(name);
            }
            commands.add(CommandWords.select(keys.get(i).database()));
            commands.add(CommandWords.of(words.toArray(byte[][]::new)));
        }
        if (keys.stream().anyMatch(key -> key.database() != 0)) {
            commands.add(CommandWords.select(0));
        }
        List<Reply> replies = askAll(commands);
        return IntStream.range(0, keys.size())
                .mapToObj(i -> replies.get(2 * i) instanceof Reply.Status
                        && replies.get(2 * i + 1) instanceof Reply.Many many
                        && many.elements().stream().allMatch(value -> value instanceof Reply.Nil))
                .toList();
    }

    /** The keys that fit into memory together. */
    private List<DatabaseKey> fitting(ServerConnection node, List<DatabaseKey> keys)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> sizes = new ArrayList<>();
        int database = 0;
        for (DatabaseKey key : keys) {
            if (key.database() != database) {
                database = key.database();
                node.send(CommandWords.select(database));
            }
            sizes.add(node.send(CommandWords.of(ascii("MEMORY"), ascii("USAGE"), key.bytes())));
        }
        if (database != 0) {
            node.send(CommandWords.select(0));
        }
        List<DatabaseKey> batch = new ArrayList<>();
        long sum = 0;
        for (int i = 0; i < keys.size(); i++) {
            long size =
                    node.await(sizes.get(i), CommandWords.of("MEMORY", "USAGE")).number(0);
            if (size > MOST_BYTES) {
                throw new DivergenceException("the " + keys.get(i) + " has " + size + " bytes, more than the "
                        + MOST_BYTES + " up to which a key is copied by itself");
            }
            sum += size;
            if (sum <= Math.min(BATCH_BYTES, room.getAsLong()) || batch.isEmpty()) {
                batch.add(keys.get(i));
            }
        }
        return batch;
    }

    /** The primary's position, which is past every write that preceded this call. */
    Position position() throws RetryLaterException, InterruptedException {
        return positionIn(nodes.of(shard).ask(CommandWords.of("INFO", "replication")));
    }

    /** The primary's reply to a command, which may be an error. */
    Reply ask(CommandWords question) throws RetryLaterException, InterruptedException {
        return nodes.of(shard).askOrError(question);
    }

    boolean isRedisBefore7() {
        return nodes.isRedisBefore7(shard);
    }

    /** As {@link #ask}, in one round trip. */
    List<Reply> askAll(List<CommandWords> questions) throws RetryLaterException, InterruptedException {
        return questions.isEmpty() ? List.of() : nodes.of(shard).askAll(questions);
    }

    /** Finds out how far the primary is, if it answers. A single reply may be slow by chance. */
    void measure() throws InterruptedException {
        try {
            position();
            position();
        } catch (RetryLaterException | OperatorNeededException e) {
            // The stream may come from a replica while the primary is down. Later questions measure too.
        }
    }

    /** Of the primary, when it last answered. */
    Distance distance() {
        distance = nodes.isConnected() ? nodes.distance() : distance;
        return distance;
    }

    Deployment deployment() {
        return nodes.deployment();
    }

    /** The address of the shard's primary, as text for the user. */
    String primary() throws RetryLaterException, InterruptedException {
        return nodes.of(shard).toString();
    }

    SourceProcess process() throws RetryLaterException, InterruptedException {
        return SourceProcess.of(
                ask(CommandWords.of("INFO", "server")).info(),
                ask(CommandWords.of("INFO", "replication")).info());
    }

    /** How many keys the shard has now, in all databases. */
    long keys() throws RetryLaterException, InterruptedException {
        return Keyspace.keysIn(nodes.of(shard).keyspace());
    }

    private static Value value(DatabaseKey key, Reply reply, ExpiryTimes expiries) throws RetryLaterException {
        List<Reply> replies = reply.elements();
        for (Reply each : replies) {
            if (each instanceof Reply.Failure failure) {
                throw new OperatorNeededException("it answered with " + failure.text());
            }
        }
        int expected = expiries == ExpiryTimes.LEFT ? 4 : 3;
        if (replies.size() != expected) {
            throw new OperatorNeededException(
                    "its transaction had " + replies.size() + " answers; expected " + expected);
        }
        Position position = positionIn(replies.get(2));
        return new Value(
                key,
                replies.get(0).bytes(),
                Math.max(-1, expiries.of(replies.get(1), expected == 4 ? ExpiryTimes.millis(replies.get(3)) : 0)),
                position.history(),
                position.offset());
    }

    private static Position positionIn(Reply info) throws RetryLaterException {
        Position position = info.primaryPosition();
        if (position == null) {
            throw new RetryLaterException("the source shard has another primary");
        }
        return position;
    }

    @Override
    public void close() {
        nodes.close();
    }
}
