package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.RdbDamageException;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.format.internal.rdb.RdbType;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.target.SlotRouting;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Writes values that are too large for one RESTORE, because it would block the target, or exceed its {@code proto-max-bulk-len} or
 * {@code client-query-buffer-limit}. Such a value is built with several ordinary commands instead. The connections must have database 0
 * selected, and have it selected again afterwards. Confined to one thread.
 */
public final class LargeValueWriter {
    /* The value is built piece by piece under a temporary key in the same slot and then renamed, so no reader sees a partial value. Each
     * source slot has one temporary key, which a lock guards. While that key exists, a registry hash in slot 0 lists it, so that it can be
     * deleted after a crash. A retry alone would leave it behind if the source has deleted the value meanwhile.
     *
     * Pieces need more permissions and memory than RESTORE. If they fail and the value fits into one payload, this class warns and returns
     * false, and the caller sends a blocking RESTORE after all. */

    /** The lowest possible {@code proto-max-bulk-len} and {@code client-query-buffer-limit}. A shorter payload always fits. */
    private static final long MIN_LIMIT_BYTES = 1 << 20;

    private static final int RESTORE_PAYLOAD_INDEX = 3;

    private static final int LAZY_FREE_POLL_MILLIS = 10;
    private static final int MAX_LAZY_FREE_POLLS = 500;

    /**
     * Shows whether a partial value was evicted. Usually its length does, but not if its elements expire. Such a value gets this extra
     * element, without a TTL, until it is renamed.
     */
    private static final byte[] MARKER = ascii("lockstep:incomplete:6f1d0c52b7e94a38");

    private static final String BACKLOG_OBSTACLE =
            "the target may not have enough memory to keep the chunks in its replication backlog. Raise its"
                    + " maxmemory";

    private final SlotRouting routing;
    private final KeySelection selection;
    private final String registryKey;
    private final Map<TargetNode, Long> limitBytesByNode = new HashMap<>();
    private final Set<TargetNode> nodesWithUnknownLimit = new HashSet<>();
    /** Checks the target's free memory before each write; null if that is not checked. */
    private @Nullable WriteAdmission admission;

    private final OptionalCommands optionalCommands;
    private final IntFunction<Lock> locks;
    private final Consumer<String> warnings;

    interface Publisher {
        /** Runs the commands that rename a complete value into place, in one transaction, and waits for it. */
        void publish(List<RespCommand> commands) throws RetryLaterException, InterruptedException;
    }

    /**
     * A large value, and the key that it overwrites.
     *
     * @param expireAtMillis milliseconds since 1970; negative if it does not expire
     * @param mayWriteWhole whether the caller can fall back to one RESTORE
     */
    record Write(DatabaseKey key, ConvertedValue value, long expireAtMillis, boolean mayWriteWhole) {}

    /** For a caller that only checks sizes or removes leftovers. */
    public LargeValueWriter(SlotRouting routing, KeySelection selection) {
        this(routing, selection, slot -> new ReentrantLock(), _ -> {});
    }

    /** @param locks gives the lock of a source slot's temporary key */
    LargeValueWriter(SlotRouting routing, KeySelection selection, IntFunction<Lock> locks, Consumer<String> warnings) {
        this.optionalCommands = new OptionalCommands(routing, selection.metadataKeys());
        this.locks = locks;
        this.warnings = warnings;
        this.selection = selection;
        this.registryKey = selection.metadataKeys().largeValueRegistryKey();
        this.routing = routing;
    }

    OptionalCommands optionalCommands() {
        return optionalCommands;
    }

    void setAdmission(WriteAdmission newAdmission) {
        admission = newAdmission;
    }

    /**
     * A temporary key. {@code slot} (in the target) and {@code sourceSlot} differ if a mapping renames the key. {@code toString} gives its
     * field in the registry hash.
     */
    private record TempKey(int database, int slot, int sourceSlot) {
        static TempKey of(int database, byte[] key, KeySelection selection) {
            return new TempKey(database, KeySlot.of(key), selection.sourceSlot(key));
        }

        static TempKey parse(String field) {
            String[] parts = field.split(" ", -1);
            return new TempKey(Integer.parseInt(parts[0]), Integer.parseInt(parts[1]), Integer.parseInt(parts[2]));
        }

        String name(MetadataKeys metadataKeys) {
            return metadataKeys.largeValueTempKey(slot) + (slot == sourceSlot ? "" : ":" + sourceSlot);
        }

        @Override
        public String toString() {
            return database + " " + slot + " " + sourceSlot;
        }
    }

    boolean fitsInOnePayload(TargetNode primary, long length) throws RetryLaterException, InterruptedException {
        return length <= MIN_LIMIT_BYTES || length <= maxPayloadBytes(primary);
    }

    /**
     * If the command is a RESTORE that is too long or too slow for the target, returns it as a write for {@code tryPut}; otherwise null.
     * The RESTORE must have an absolute expiry time, and a payload in the target's format.
     */
    @Nullable
    Write asLargeWrite(int database, RespCommand command, RdbFormat format)
            throws RetryLaterException, InterruptedException {
        if (!DumpPayload.mayBeSlowToRestore(command.totalBytes()) || !command.argEquals(0, "RESTORE")) {
            return null;
        }
        ByteBuffer payload = command.view(RESTORE_PAYLOAD_INDEX);
        boolean fits = fitsInOnePayload(routing.nodeOf(command.slot(1)), payload.remaining());
        try {
            ConvertedValue value = DumpPayload.view(payload, format);
            long expireAtMillis = command.number(2) > 0 ? command.number(2) : -1; // RESTORE has 0 for no expiry
            return fits && value.slowRestoreBytes() == 0
                    ? null
                    : new Write(DatabaseKey.of(database, command.bytes(1)), value, expireAtMillis, fits);
        } catch (IOException | OperatorNeededException | RdbDamageException e) {
            return null; // the target may know a type that sync cannot take apart
        }
    }

    /** Whether to send a seemingly oversized payload anyway: its type cannot be built by commands, and the node's real limit is unknown. */
    boolean shouldTryOversizedPayload(TargetNode primary, RdbType type) {
        return nodesWithUnknownLimit.contains(primary) && (type == RdbType.STRING || type == RdbType.MODULE_2);
    }

    /** Returns a hint to append to a server error that was caused by an oversized payload; otherwise an empty string. */
    static String errorHint(String error) {
        return error.contains("invalid bulk length")
                ? " (the value is longer than the target's proto-max-bulk-len)"
                : "";
    }

    /** Falls back to the Redis default where CONFIG is unavailable, as on managed services. */
    private long maxPayloadBytes(TargetNode primary) throws RetryLaterException, InterruptedException {
        Long limitBytes = limitBytesByNode.get(primary);
        if (limitBytes == null) {
            primary.drain();
            String maxBulkLen = primary.connection().setting("proto-max-bulk-len");
            limitBytes = maxBulkLen == null ? CommandStream.MAX_BULK_BYTES : Long.parseLong(maxBulkLen);
            String queryBufferLimit = primary.connection().setting("client-query-buffer-limit");
            limitBytes = queryBufferLimit == null ? limitBytes : Math.min(limitBytes, Long.parseLong(queryBufferLimit));
            limitBytesByNode.put(primary, limitBytes);
            if (maxBulkLen == null) {
                nodesWithUnknownLimit.add(primary);
            }
        }
        return limitBytes;
    }

    /** Builds a value, and renames it into place in a transaction of its own. Returns false if the caller must send a RESTORE instead. */
    boolean tryPut(Write write, ValueProgress progress) throws IOException, RetryLaterException, InterruptedException {
        AtomicBoolean isRenamed = new AtomicBoolean();
        boolean isBuilt = tryPut(write, progress, commands -> isRenamed.set(rename(write.key(), commands)));
        if (isBuilt && !isRenamed.get()) {
            TargetNode primary = routing.nodeOf(KeySlot.of(write.key().name()));
            warnOfFallbackOrThrow(write, valueLost(primary));
        }
        return isRenamed.get();
    }

    /**
     * Builds a value, and has it renamed into place.
     *
     * @return false if the caller must send a RESTORE after all
     * @throws OperatorNeededException if the value can be written in neither way
     */
    boolean tryPut(Write write, ValueProgress progress, Publisher publisher)
            throws IOException, RetryLaterException, InterruptedException {
        byte[] key = write.key().bytes();
        TempKey tempKey = TempKey.of(write.key().database(), key, selection);
        String obstacle = write.mayWriteWhole() ? findObstacle(routing.nodeOf(tempKey.slot()), write) : null;
        if (obstacle != null) {
            warnOfBlocking(obstacle);
            return false;
        }
        Lock lock = locks.apply(tempKey.sourceSlot());
        lock.lockInterruptibly();
        try {
            if (!tryBuild(tempKey, write, progress)) {
                return false;
            }
            List<RespCommand> commands = publishCommands(write, ascii(tempKey.name(selection.metadataKeys())));
            try {
                publisher.publish(commands);
            } catch (ErrorReplyException e) {
                remove(tempKey);
                throw SnapshotInspector.errorForKey(tempKey.database(), key, e);
            }
            unregister(tempKey);
            return true;
        } finally {
            lock.unlock();
        }
    }

    private static List<RespCommand> publishCommands(Write write, byte[] tempName) {
        byte[] key = write.key().bytes();
        List<RespCommand> commands = new ArrayList<>();
        commands.add(RespCommand.of(ascii("UNLINK"), key)); // RENAME would free the old value while clients wait
        if (write.value().mayHaveExpiringElements()) {
            String removal = write.value().family() == RdbType.Family.HASH ? "HDEL" : "SREM";
            commands.add(RespCommand.of(ascii(removal), tempName, MARKER));
        }
        if (write.expireAtMillis() >= 0) {
            // After the RENAME, a PEXPIREAT would look like the renewal of an expired key, which causes a repair.
            commands.add(RespCommand.of(ascii("PEXPIREAT"), tempName, ascii(write.expireAtMillis())));
        }
        commands.add(RespCommand.of(ascii("RENAME"), tempName, key));
        return commands;
    }

    /** Returns why pieces could fail where a RESTORE works; null if nothing is known. */
    private @Nullable String findObstacle(TargetNode primary, Write write)
            throws IOException, RetryLaterException, InterruptedException {
        if (!optionalCommands.canRename()) {
            return "the target rejects at least one required command (MULTI, EXEC, UNLINK, RENAME, HDEL,"
                    + " PEXPIREAT). Grant the target user these commands, so that other clients are not blocked";
        }
        if (admission != null && !admission.allowsPieces()) {
            return BACKLOG_OBSTACLE;
        }
        ServerConnection node = primary.connection();
        ServerFacts facts = node.facts();
        long maxBytes = facts.number("maxmemory");
        long usedBytes = facts.number("used_memory") - facts.number("mem_not_counted_for_evict");
        if (maxBytes == 0) {
            return null;
        }
        // Pieces need room for the value, and grow the replication backlog. A target that evicts reports no error, so
        // the estimate has a margin of a quarter.
        long valueMemoryBytes = write.value().slowRestoreBytes() * 5 / 4;
        long backlogBytes =
                Math.min(facts.unallocatedBacklogBytes(), write.value().estimatedPieceBytes());
        if (usedBytes + valueMemoryBytes + backlogBytes <= maxBytes) {
            return null;
        }
        // Memory is short. A RESTORE needs less if it grows the backlog less, or if it frees an old value first.
        if (backlogBytes > write.value().length()) {
            return BACKLOG_OBSTACLE;
        }
        RespCommand exists = RespCommand.of(ascii("EXISTS"), write.key().bytes());
        List<Reply> replies =
                node.callInDatabase(write.key().database(), List.of(exists), error -> !error.isTransient());
        return replies.get(0).number(0) == 0
                ? null
                : primary.address()
                        + " may not have enough memory for both the old and the new value. Raise its maxmemory";
    }

    private void warnOfBlocking(String reason) {
        warnings.accept(
                "Writing a large collection with a single blocking RESTORE instead of in chunks, because " + reason);
    }

    /** Builds the value under its temporary key. Returns false, with that key removed, if the caller must send a RESTORE instead. */
    private boolean tryBuild(TempKey tempKey, Write write, ValueProgress progress)
            throws IOException, RetryLaterException, InterruptedException {
        TargetNode primary = routing.nodeOf(tempKey.slot());
        ServerConnection node = primary.connection();
        byte[] tempName = ascii(tempKey.name(selection.metadataKeys()));
        long limitBytes = maxPayloadBytes(primary);
        primary.throttleKeys(1);
        try {
            registryNode().call("HSET", registryKey, tempKey.toString(), "");
            node.selectDatabase(tempKey.database());
            node.call(RespCommand.of(ascii("UNLINK"), tempName));
            build(primary, tempName, write.value(), limitBytes, progress);
        } catch (OperatorNeededException e) {
            abandon(tempKey);
            warnOfFallbackOrThrow(write, e);
            return false;
        } catch (RetryLaterException e) {
            if (e.code() != ErrorCode.OOM) {
                throw e;
            }
            abandon(tempKey);
            if (!write.mayWriteWhole()) {
                throw e;
            }
            warnOfBlocking(primary.address()
                    + " does not have enough memory to write the value in chunks. Raise its maxmemory");
            return false;
        }
        node.resetDatabase(tempKey.database());
        return true;
    }

    private void warnOfFallbackOrThrow(Write write, OperatorNeededException failure) {
        if (!write.mayWriteWhole() || failure.getCause() instanceof RdbDamageException) {
            throw SnapshotInspector.errorForKey(
                    write.key().database(), write.key().bytes(), failure);
        }
        warnOfBlocking(String.valueOf(failure.getMessage()));
    }

    /** Removes a partial value, and gives the server time to free it, since a RESTORE may need that memory. */
    private void abandon(TempKey tempKey) throws RetryLaterException, InterruptedException {
        TargetNode primary = routing.nodeOf(tempKey.slot());
        ServerConnection node = primary.connection();
        primary.drain();
        node.resetDatabase(tempKey.database());
        remove(tempKey);
        for (int i = 0; i < MAX_LAZY_FREE_POLLS && node.facts().number("lazyfree_pending_objects") > 0; i++) {
            Thread.sleep(LAZY_FREE_POLL_MILLIS);
        }
    }

    /** Passes the commands that {@code tryPut} needs to a sink that checks them, and writes nothing. */
    void dryRun(int database, byte[] key, ConvertedValue value, DryRunSink sink)
            throws IOException, RetryLaterException, InterruptedException {
        TempKey tempKey = TempKey.of(database, key, selection);
        byte[] tempName = ascii(tempKey.name(selection.metadataKeys()));
        int slot = routing.isSharded() ? tempKey.slot() : 0;
        sink.onSnapshotCommand(/* slot= */ 0, /* database= */ 0, RespCommand.of("HSET", registryKey, "field", ""), 0);
        sink.onSnapshotCommand(/* slot= */ 0, /* database= */ 0, RespCommand.of("HDEL", registryKey, "field"), 0);
        sink.onSnapshotCommand(slot, database, RespCommand.MULTI, 0);
        sink.onSnapshotCommand(slot, database, RespCommand.of(ascii("UNLINK"), key), 0);
        sink.onSnapshotCommand(slot, database, RespCommand.of(ascii("RENAME"), tempName, key), 0);
        try {
            value.buildByCommands(
                    tempName,
                    maxPayloadBytes(routing.nodeOf(slot)),
                    args -> sink.onSnapshotCommand(slot, database, RespCommand.of(args.toArray(byte[][]::new)), 0));
        } catch (OperatorNeededException e) {
            throw SnapshotInspector.errorForKey(database, key, e);
        }
    }

    /** Pipelines the commands that build the value under its temporary name, waits for all replies, and throws the first error. */
    private void build(
            TargetNode primary, byte[] tempName, ConvertedValue value, long limitBytes, ValueProgress progress)
            throws IOException, RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        if (value.mayHaveExpiringElements()) {
            addMarker(node, tempName, value);
        }
        PieceSender sender = new PieceSender(primary, admission, value, progress);
        long elements = value.buildByCommands(tempName, limitBytes, sender);
        sender.drain();
        // The length is read in a transaction, which a full server refuses now rather than at the RENAME.
        RespCommand length = RespCommand.of(ascii(lengthCommand(value)), tempName);
        List<Reply> replies = node.callAll(List.of(RespCommand.MULTI, length, RespCommand.EXEC));
        node.throwIfTransient(replies.get(1), length);
        // If the key was evicted or flushed on the way, the remaining pieces have made a new key, with fewer elements
        // and without the marker.
        boolean isTooShort = replies.get(2) instanceof Reply.Many results
                && results.element(0).number(elements) < elements;
        if (isTooShort || (value.mayHaveExpiringElements() && addMarker(node, tempName, value))) {
            throw valueLost(primary);
        }
    }

    /** Returns whether the marker was missing. */
    private static boolean addMarker(ServerConnection node, byte[] tempName, ConvertedValue value)
            throws RetryLaterException, InterruptedException {
        RespCommand add = value.family() == RdbType.Family.HASH
                ? RespCommand.of(ascii("HSET"), tempName, MARKER, new byte[0])
                : RespCommand.of(ascii("SADD"), tempName, MARKER);
        return node.call(add).number(0) > 0;
    }

    private static OperatorNeededException valueLost(TargetNode primary) {
        return new OperatorNeededException(primary.address()
                + " evicted or deleted a large key while it was being written in chunks. Check its maxmemory");
    }

    private static String lengthCommand(ConvertedValue value) {
        return switch (value.family()) {
            case LIST -> "LLEN";
            case SET -> "SCARD";
            case SORTED_SET -> "ZCARD";
            case HASH -> "HLEN";
            case STREAM -> "XLEN";
            case STRING, OTHER ->
                throw new IllegalArgumentException("Expected a collection type, but was " + value.family());
        };
    }

    /** Runs the {@link #publishCommands} in one transaction. Returns false if the temporary key was lost before that. */
    private boolean rename(DatabaseKey key, List<RespCommand> commands)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = routing.nodeOf(KeySlot.of(key.name())).connection();
        List<RespCommand> transaction = new ArrayList<>(commands);
        transaction.addFirst(RespCommand.MULTI);
        transaction.add(RespCommand.EXEC);
        node.selectDatabase(key.database());
        List<Reply> replies = node.callAll(transaction);
        node.resetDatabase(key.database());
        for (int i = 0; i < replies.size(); i++) {
            node.requireSuccess(replies.get(i), transaction.get(i));
        }
        List<Reply> results = replies.getLast().elements();
        for (int i = 0; i < results.size(); i++) {
            if (results.get(i) instanceof Reply.Failure failure
                    && failure.text().endsWith("no such key")) {
                // RENAME found no key. That is correct if the value or all its elements have just expired, in which
                // case the second command (PEXPIREAT, or the marker's removal) still found it.
                return results.get(1).number(0) > 0;
            }
            node.requireSuccess(results.get(i), commands.get(i));
        }
        return true;
    }

    /** Removes the temporary keys that an earlier process left for these source slots. */
    public void removeLeftovers(IntPredicate slots) throws RetryLaterException, InterruptedException {
        for (String field : registryNode().call("HGETALL", registryKey).fields().keySet()) {
            TempKey tempKey = TempKey.parse(field);
            Lock lock = locks.apply(tempKey.sourceSlot());
            if (slots.test(tempKey.sourceSlot()) && lock.tryLock()) {
                try {
                    remove(tempKey);
                } finally {
                    lock.unlock();
                }
            }
        }
    }

    private ServerConnection registryNode() {
        return routing.nodeOf(0).connection();
    }

    private void remove(TempKey tempKey) throws RetryLaterException, InterruptedException {
        ServerConnection node = routing.nodeOf(tempKey.slot()).connection();
        node.selectDatabase(tempKey.database());
        node.call("UNLINK", tempKey.name(selection.metadataKeys()));
        node.resetDatabase(tempKey.database());
        unregister(tempKey);
    }

    private void unregister(TempKey tempKey) throws RetryLaterException, InterruptedException {
        registryNode().call("HDEL", registryKey, tempKey.toString());
    }
}
