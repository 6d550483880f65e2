package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.ExpiryQuery;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.RoundTripTime;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.source.KeyConflicts;
import dev.lockstep.sync.internal.source.SourceNodes;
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

    private static final long MAX_VALUE_BYTES = 64L << 20;
    private static final long BATCH_BYTES = 32L << 20;

    /**
     * @param payload as DUMP gives it; null if there is no such key
     * @param expireAtMillis milliseconds since 1970; -1 if it does not expire
     * @param replicationId the replication id to which the offset belongs
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares values
    record Value(DatabaseKey key, byte @Nullable [] payload, long expireAtMillis, String replicationId, long offset) {}

    private final String shard;
    private final SourceNodes nodes;
    private final LongSupplier maxHeapBytes;
    private RoundTripTime roundTripTime = RoundTripTime.ZERO;

    /**
     * @param nodes are closed by {@link #close}
     * @param maxHeapBytes how many bytes of the heap the values of a batch may take
     */
    SourceReader(String shard, SourceNodes nodes, LongSupplier maxHeapBytes) {
        this.maxHeapBytes = maxHeapBytes;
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
        ServerConnection node = nodes.connectionTo(shard);
        boolean done = false;
        try {
            List<DatabaseKey> batch = keysFittingInMemory(node, keys);
            List<RespCommand> commands = new ArrayList<>();
            int[] execIndexes = new int[batch.size()];
            int database = 0;
            for (int i = batch.size() - 1; i >= 0; i--) {
                DatabaseKey key = batch.get(i);
                if (key.database() != database) {
                    database = key.database();
                    commands.add(RespCommand.select(database));
                }
                // Reading the key before MULTI makes the server delete it if it has expired. Inside the transaction,
                // that deletion would be replicated after the offset that INFO reports.
                commands.add(node.expiryQuery().commandFor(key.bytes()));
                commands.add(RespCommand.of("MULTI"));
                commands.add(RespCommand.of(ascii("DUMP"), key.bytes()));
                commands.add(node.expiryQuery().commandFor(key.bytes()));
                commands.add(RespCommand.of("INFO", "replication"));
                if (node.expiryQuery() == ExpiryQuery.RELATIVE) {
                    commands.add(RespCommand.of("TIME"));
                }
                execIndexes[i] = commands.size();
                commands.add(RespCommand.of("EXEC"));
            }
            if (database != 0) {
                commands.add(RespCommand.select(0));
            }
            List<Reply> replies = node.callAll(commands);
            for (Reply each : replies) {
                node.requireSuccess(each, RespCommand.of("DUMP"));
            }
            List<Value> values = new ArrayList<>();
            for (int i = 0; i < batch.size(); i++) {
                values.add(parseValue(batch.get(i), replies.get(execIndexes[i]), node.expiryQuery()));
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
    List<byte[]> existingKeys(int database, List<byte[]> keys) throws RetryLaterException, InterruptedException {
        return keys.isEmpty() ? keys : KeyConflicts.existingKeys(nodes.connectionTo(shard), database, keys);
    }

    /** Describes the keys that the selection's mapping would merge into one; null if there are none. */
    @Nullable
    String findMappingConflicts(KeySelection selection) throws RetryLaterException, InterruptedException {
        return KeyConflicts.find(nodes.connectionTo(shard), selection);
    }

    /**
     * Returns for each hash whether all of its given fields are missing now, as they are if the key does not exist. An error reply, such as
     * NOPERM, gives false.
     */
    List<Boolean> areFieldsMissing(List<DatabaseKey> keys, List<Set<ByteBuffer>> fields)
            throws RetryLaterException, InterruptedException {
        List<RespCommand> commands = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            List<byte[]> args =
                    new ArrayList<>(List.of(ascii("HMGET"), keys.get(i).bytes()));
            for (ByteBuffer field : fields.get(i)) {
                byte[] name = new byte[field.remaining()];
                field.duplicate().get(name);
                args.add(name);
            }
            commands.add(RespCommand.select(keys.get(i).database()));
            commands.add(RespCommand.of(args.toArray(byte[][]::new)));
        }
        if (keys.stream().anyMatch(key -> key.database() != 0)) {
            commands.add(RespCommand.select(0));
        }
        List<Reply> replies = callAll(commands);
        return IntStream.range(0, keys.size())
                .mapToObj(i -> replies.get(2 * i) instanceof Reply.Status
                        && replies.get(2 * i + 1) instanceof Reply.Many many
                        && many.elements().stream().allMatch(value -> value instanceof Reply.Nil))
                .toList();
    }

    /** The keys that fit into memory together. */
    private List<DatabaseKey> keysFittingInMemory(ServerConnection node, List<DatabaseKey> keys)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> sizes = new ArrayList<>();
        int database = 0;
        for (DatabaseKey key : keys) {
            if (key.database() != database) {
                database = key.database();
                node.send(RespCommand.select(database));
            }
            sizes.add(node.send(RespCommand.of(ascii("MEMORY"), ascii("USAGE"), key.bytes())));
        }
        if (database != 0) {
            node.send(RespCommand.select(0));
        }
        List<DatabaseKey> batch = new ArrayList<>();
        long sum = 0;
        for (int i = 0; i < keys.size(); i++) {
            long size =
                    node.await(sizes.get(i), RespCommand.of("MEMORY", "USAGE")).number(0);
            if (size > MAX_VALUE_BYTES) {
                throw new DivergenceException("the " + keys.get(i) + " has " + size + " bytes, more than the "
                        + MAX_VALUE_BYTES + " up to which a key is copied by itself");
            }
            sum += size;
            if (sum <= Math.min(BATCH_BYTES, maxHeapBytes.getAsLong()) || batch.isEmpty()) {
                batch.add(keys.get(i));
            }
        }
        return batch;
    }

    /** The primary's position, which is past every write that preceded this call. */
    Position position() throws RetryLaterException, InterruptedException {
        return positionIn(nodes.connectionTo(shard).call(RespCommand.of("INFO", "replication")));
    }

    /** The primary's reply to a command, which may be an error. */
    Reply call(RespCommand command) throws RetryLaterException, InterruptedException {
        return nodes.connectionTo(shard).callOrError(command);
    }

    boolean isRedisBefore7() {
        return nodes.isRedisBefore7(shard);
    }

    /** As {@link #call}, in one round trip. */
    List<Reply> callAll(List<RespCommand> commands) throws RetryLaterException, InterruptedException {
        return commands.isEmpty() ? List.of() : nodes.connectionTo(shard).callAll(commands);
    }

    /** Measures twice, since a single reply may be slow by chance. */
    void measureRoundTripTime() throws InterruptedException {
        try {
            position();
            position();
        } catch (RetryLaterException | OperatorNeededException e) {
            // The stream may come from a replica while the primary is down. Later commands measure too.
        }
    }

    /** The round-trip time to the primary when it last answered. */
    RoundTripTime roundTripTime() {
        roundTripTime = nodes.isConnected() ? nodes.roundTripTime() : roundTripTime;
        return roundTripTime;
    }

    Deployment deployment() {
        return nodes.deployment();
    }

    /** The address of the shard's primary, as text for the user. */
    String primary() throws RetryLaterException, InterruptedException {
        return nodes.connectionTo(shard).toString();
    }

    SourceProcess process() throws RetryLaterException, InterruptedException {
        return SourceProcess.of(
                call(RespCommand.of("INFO", "server")).info(),
                call(RespCommand.of("INFO", "replication")).info());
    }

    /** How many keys the shard has now, in all databases. */
    long keyCount() throws RetryLaterException, InterruptedException {
        return Keyspace.totalKeys(nodes.connectionTo(shard).keyspace());
    }

    private static Value parseValue(DatabaseKey key, Reply reply, ExpiryQuery expiryQuery) throws RetryLaterException {
        // The replies are DUMP, the expiry, INFO replication, and TIME if the expiry is relative.
        List<Reply> replies = reply.elements();
        for (Reply each : replies) {
            if (each instanceof Reply.Failure failure) {
                throw new OperatorNeededException("it answered with " + failure.text());
            }
        }
        int expected = expiryQuery == ExpiryQuery.RELATIVE ? 4 : 3;
        if (replies.size() != expected) {
            throw new OperatorNeededException(
                    "its transaction had " + replies.size() + " answers; expected " + expected);
        }
        Position position = positionIn(replies.get(2));
        return new Value(
                key,
                replies.get(0).bytes(),
                Math.max(
                        -1,
                        expiryQuery.toEpochMillis(
                                replies.get(1), expected == 4 ? ExpiryQuery.parseTimeMillis(replies.get(3)) : 0)),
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
