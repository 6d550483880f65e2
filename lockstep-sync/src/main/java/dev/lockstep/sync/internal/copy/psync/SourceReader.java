package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.KeyConflicts;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.state.SourceProcess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads single values of a source shard, each with the offset at which it was read. Connects on first use. Confined to one thread. */
final class SourceReader implements AutoCloseable {
    /* It reads at the primary, because a replica hides a key that has expired by its own clock before the primary deletes it.
     *
     * A batch is read in one pipeline, from its last key to its first. For the first key, one transaction reads the replication offset
     * (INFO), the value (DUMP) and the expiry time, so no write comes in between. INFO costs far more than a small DUMP, so each other
     * key gets the offset of the last INFO before it. Such a value is valid only if the stream does not use its key between that offset
     * and the first key's. */

    private static final long MAX_VALUE_BYTES = 64L << 20;
    private static final long BATCH_BYTES = 32L << 20;
    private static final int KEYS_PER_OFFSET = 32;

    /** A value does not fit into the memory for repairs. */
    static final class ValueTooLargeException extends Exception {

        ValueTooLargeException(DatabaseKey key, long bytes) {
            super("the " + key + " must be copied again, but is too large to re-read from the source (" + bytes
                    + " bytes; the limit is " + MAX_VALUE_BYTES + ")");
        }
    }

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
     * @throws DivergenceException if the source does not allow it
     */
    List<Value> read(List<DatabaseKey> keys) throws ValueTooLargeException, RetryLaterException, InterruptedException {
        ServerConnection node = nodes.connectionTo(shard);
        boolean done = false;
        try {
            List<DatabaseKey> batch = keysFittingInMemory(node, keys);
            List<RespCommand> commands = new ArrayList<>();
            int[] dumpIndexes = addReads(batch, node.expiryQuery(), commands);
            int execIndex = commands.size();
            commands.add(RespCommand.EXEC);
            select(0, batch.getFirst().database(), commands);
            List<Reply> replies = new ArrayList<>(node.callAll(commands));
            // The transaction's results take the places of its QUEUED replies, which begin with that to INFO.
            Collections.copy(
                    replies.subList(dumpIndexes[0] - 1, execIndex),
                    replies.get(execIndex).elements());
            for (Reply each : replies) {
                node.requireSuccess(each, RespCommand.of("DUMP"));
            }
            List<Value> values = new ArrayList<>();
            Position position = null;
            for (int i = batch.size() - 1; i >= 0; i--) {
                if (position == null || followsInfo(i, batch.size())) {
                    position = positionIn(replies.get(dumpIndexes[i] - 1));
                }
                values.add(parseValue(
                        batch.get(i), replies.subList(dumpIndexes[i], execIndex), node.expiryQuery(), position));
            }
            done = true;
            return values;
        } catch (OperatorNeededException e) {
            throw new DivergenceException(
                    "the source does not allow reading individual keys. Cause: " + e.getMessage());
        } finally {
            if (!done) {
                close();
            }
        }
    }

    /** Adds the pipeline up to its EXEC. Returns for each key the index of its DUMP among the commands. */
    private static int[] addReads(List<DatabaseKey> batch, ExpiryQuery expiryQuery, List<RespCommand> commands) {
        int[] dumpIndexes = new int[batch.size()];
        int database = 0;
        // Reading an expired key deletes it, which would outdate the value. So touch each key before any INFO.
        for (DatabaseKey key : batch.subList(1, batch.size())) {
            database = select(key.database(), database, commands);
            commands.add(expiryQuery.commandFor(key.bytes()));
        }
        for (int i = batch.size() - 1; i >= 0; i--) {
            DatabaseKey key = batch.get(i);
            database = select(key.database(), database, commands);
            if (i == 0) {
                // Touch it too. Inside the transaction, its deletion would be replicated after the offset.
                commands.add(expiryQuery.commandFor(key.bytes()));
                commands.add(RespCommand.MULTI);
            }
            if (followsInfo(i, batch.size())) {
                commands.add(RespCommand.INFO_REPLICATION);
            }
            dumpIndexes[i] = commands.size();
            commands.add(RespCommand.dump(key.bytes()));
            commands.addAll(expiryQuery.commandsFor(key.bytes()));
        }
        return dumpIndexes;
    }

    /** Adds a SELECT if one is needed, and returns the database. */
    private static int select(int database, int selected, List<RespCommand> commands) {
        if (database != selected) {
            commands.add(RespCommand.select(database));
        }
        return database;
    }

    private static boolean followsInfo(int keyIndex, int keyCount) {
        return keyIndex % KEYS_PER_OFFSET == 0 || keyIndex == keyCount - 1;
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

    /** Returns for each hash whether all its given fields are missing now, as they are without the key. An error reply gives false. */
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
        // Each key has two replies: to its SELECT and to its HMGET.
        List<Reply> replies = callAll(commands);
        return IntStream.range(0, keys.size())
                .mapToObj(i -> replies.get(2 * i) instanceof Reply.Status
                        && replies.get(2 * i + 1) instanceof Reply.Many many
                        && many.elements().stream().allMatch(value -> value instanceof Reply.Nil))
                .toList();
    }

    private List<DatabaseKey> keysFittingInMemory(ServerConnection node, List<DatabaseKey> keys)
            throws ValueTooLargeException, RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> sizes = new ArrayList<>();
        int database = 0;
        for (DatabaseKey key : keys) {
            if (key.database() != database) {
                database = key.database();
                node.send(RespCommand.select(database));
            }
            sizes.add(node.send(RespCommand.memoryUsage(key.bytes())));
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
                throw new ValueTooLargeException(keys.get(i), size);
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
        return positionIn(nodes.connectionTo(shard).call(RespCommand.INFO_REPLICATION));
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

    /** The connection to the shard's primary. */
    ServerConnection connection() throws RetryLaterException, InterruptedException {
        return nodes.connectionTo(shard);
    }

    SourceProcess process() throws RetryLaterException, InterruptedException {
        return SourceProcess.of(
                call(RespCommand.of("INFO", "server")).info(),
                call(RespCommand.INFO_REPLICATION).info());
    }

    /** @param replies begin with those to DUMP, the expiry query, and TIME if the expiry is relative */
    private static Value parseValue(DatabaseKey key, List<Reply> replies, ExpiryQuery expiryQuery, Position position) {
        long expireAtMillis = expiryQuery.parseEpochMillis(replies.subList(1, replies.size()));
        byte[] payload = expireAtMillis == ExpiryQuery.NO_SUCH_KEY
                ? null
                : replies.get(0).bytes();
        return new Value(key, payload, Math.max(-1, expireAtMillis), position.replicationId(), position.offset());
    }

    private static Position positionIn(Reply info) throws RetryLaterException {
        Position position = info.primaryPosition();
        if (position == null) {
            throw new RetryLaterException(Message.of("sync.source.primary-changed"));
        }
        return position;
    }

    @Override
    public void close() {
        nodes.close();
    }
}
