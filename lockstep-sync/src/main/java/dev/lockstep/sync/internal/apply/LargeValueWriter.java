package dev.lockstep.sync.internal.apply;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.rdb.ConvertedValue;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.rdb.RdbDamageException;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.rdb.RdbType;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.sink.SlotRouting;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.topology.internal.KeySlot;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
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
     * source slot has one temporary key, which a lock guards.
     *
     * While the temporary key exists, it is listed in a registry hash in slot 0, so that it can be deleted after a crash. A retry would not
     * remove it if the source has deleted the value meanwhile.
     *
     * Pieces need more permissions and memory than RESTORE. So a value that fits into one payload falls back to that, with a warning. */

    /** The minimum that a server accepts for either setting. */
    private static final long MIN_LIMIT_BYTES = 1 << 20;

    private static final int RESTORE_PAYLOAD_INDEX = 3;

    private final SlotRouting routing;
    private final KeySelection selection;
    private final Map<TargetNode, Long> limitBytesByNode = new HashMap<>();
    private final Set<TargetNode> nodesWithUnknownLimit = new HashSet<>();
    /** Checks the target's free memory before each write; null if that is not checked. */
    private @Nullable WriteAdmission admission;

    private final OptionalCommands optionalCommands;
    private final IntFunction<Lock> locks;
    private final Consumer<String> warnings;

    /** Renames a complete value into place. */
    interface Publisher {
        /** Runs the commands in one transaction, and waits for it. */
        void publish(List<RespCommand> commands) throws RetryLaterException, InterruptedException;
    }

    /**
     * A key to set, whatever it was before.
     *
     * @param expireAtMillis milliseconds since 1970; negative if it does not expire
     * @param mayWriteWhole whether one RESTORE remains possible
     */
    record Write(DatabaseKey key, ConvertedValue value, long expireAtMillis, boolean mayWriteWhole) {}

    /** For a caller that builds no values. */
    public LargeValueWriter(SlotRouting routing, KeySelection selection) {
        this(routing, selection, slot -> new ReentrantLock(), warning -> {});
    }

    /** @param locks gives the lock of a source slot's temporary key */
    LargeValueWriter(SlotRouting routing, KeySelection selection, IntFunction<Lock> locks, Consumer<String> warnings) {
        this.optionalCommands = new OptionalCommands(routing, selection.metadataKeys());
        this.locks = locks;
        this.warnings = warnings;
        this.selection = selection;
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
     * Returns the write that should take the place of a command; null unless that is a large RESTORE. A RESTORE must have an absolute
     * expiry time, and a payload in the target's format.
     */
    @Nullable
    Write insteadOf(int database, RespCommand command, RdbFormat format)
            throws RetryLaterException, InterruptedException {
        if (!DumpPayload.mayBeSlowToRestore(command.totalBytes()) || !command.argEquals(0, "RESTORE")) {
            return null;
        }
        ByteBuffer payload = command.view(RESTORE_PAYLOAD_INDEX);
        boolean fits = fitsInOnePayload(routing.nodeOf(command.slot(1)), payload.remaining());
        try {
            ConvertedValue value = DumpPayload.view(payload, format);
            long expireAtMillis = command.number(2) > 0 ? command.number(2) : -1;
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
        return error.contains("invalid bulk length") ? " (the value is longer than its proto-max-bulk-len)" : "";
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

    /** As the other overload, with a transaction of its own. */
    boolean put(Write write, ValueProgress progress) throws IOException, RetryLaterException, InterruptedException {
        return put(write, progress, commands -> rename(write.key(), commands));
    }

    /**
     * Builds a value, and has it renamed into place.
     *
     * @return false if the key is unchanged, and the caller must send a RESTORE after all
     * @throws OperatorNeededException if the value can be written in neither way
     */
    boolean put(Write write, ValueProgress progress, Publisher publisher)
            throws IOException, RetryLaterException, InterruptedException {
        byte[] key = write.key().bytes();
        TempKey tempKey = new TempKey(write.key().database(), KeySlot.of(key), selection.sourceSlot(key));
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
            List<RespCommand> commands = new ArrayList<>();
            commands.add(RespCommand.of(ascii("UNLINK"), key)); // RENAME would free the old value while clients wait
            byte[] tempName = ascii(tempKey.name(selection.metadataKeys()));
            if (write.expireAtMillis() >= 0) {
                // After the RENAME it would look like the renewal of a key that had expired, which causes a repair.
                commands.add(
                        RespCommand.of(ascii("PEXPIREAT"), tempName, ascii(Long.toString(write.expireAtMillis()))));
            }
            commands.add(RespCommand.of(ascii("RENAME"), tempName, key));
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

    /** Returns why pieces could fail where a RESTORE works; null if nothing is known. */
    private @Nullable String findObstacle(TargetNode primary, Write write)
            throws IOException, RetryLaterException, InterruptedException {
        if (!optionalCommands.canRename()) {
            return "it refuses one of MULTI, EXEC, UNLINK, RENAME, HDEL and PEXPIREAT. Permit these";
        }
        if (admission != null && !admission.allowsPieces()) {
            return "it may lack the memory for the pieces in its replication backlog. Raise its maxmemory";
        }
        ServerConnection node = primary.connection();
        ServerFacts facts = node.facts();
        long maxBytes = facts.number("maxmemory");
        long usedBytes = facts.number("used_memory") - facts.number("mem_not_counted_for_evict");
        if (maxBytes == 0 || usedBytes + write.value().slowRestoreBytes() <= maxBytes) {
            return null;
        }
        RespCommand exists = RespCommand.of(ascii("EXISTS"), write.key().bytes());
        List<Reply> replies =
                node.callInDatabase(write.key().database(), List.of(exists), error -> !error.isTransient());
        return replies.get(0).number(0) == 0
                ? null
                : primary.address() + " may lack the memory for both the old and the new value. Raise its maxmemory";
    }

    private void warnOfBlocking(String reason) {
        warnings.accept("A large collection goes in one RESTORE, which blocks the target: " + reason);
    }

    private boolean tryBuild(TempKey tempKey, Write write, ValueProgress progress)
            throws IOException, RetryLaterException, InterruptedException {
        TargetNode primary = routing.nodeOf(tempKey.slot());
        ServerConnection node = primary.connection();
        byte[] tempName = ascii(tempKey.name(selection.metadataKeys()));
        long limitBytes = maxPayloadBytes(primary);
        primary.throttleKeys(1);
        try {
            routing.nodeOf(0)
                    .connection()
                    .call("HSET", selection.metadataKeys().largeValueRegistryKey(), tempKey.toString(), "");
            node.selectDatabase(tempKey.database());
            node.call(RespCommand.of(ascii("UNLINK"), tempName));
            build(primary, tempName, write.value(), limitBytes, progress);
        } catch (OperatorNeededException e) {
            primary.drain();
            node.resetDatabase(tempKey.database());
            remove(tempKey);
            if (!write.mayWriteWhole() || e.getCause() instanceof RdbDamageException) {
                throw SnapshotInspector.errorForKey(
                        tempKey.database(), write.key().bytes(), e);
            }
            warnOfBlocking(String.valueOf(e.getMessage()));
            return false;
        }
        node.resetDatabase(tempKey.database());
        return true;
    }

    /** Passes the commands that {@code put} needs to a sink that checks them, and writes nothing. */
    void dryRun(int database, byte[] key, ConvertedValue value, DryRunSink sink)
            throws IOException, RetryLaterException, InterruptedException {
        TempKey tempKey = new TempKey(database, KeySlot.of(key), selection.sourceSlot(key));
        byte[] tempName = ascii(tempKey.name(selection.metadataKeys()));
        int slot = routing.isSharded() ? tempKey.slot() : 0;
        // The arguments are slot, database, command, and the payload bytes that the command omits.
        sink.onSnapshotCommand(
                0, 0, RespCommand.of("HSET", selection.metadataKeys().largeValueRegistryKey(), "field", ""), 0);
        sink.onSnapshotCommand(
                0, 0, RespCommand.of("HDEL", selection.metadataKeys().largeValueRegistryKey(), "field"), 0);
        sink.onSnapshotCommand(slot, database, RespCommand.of("MULTI"), 0);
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
        record FailedCommand(RespCommand command, Reply reply) {}
        AtomicReference<@Nullable FailedCommand> firstFailure = new AtomicReference<>();
        long elements = value.buildByCommands(tempName, limitBytes, args -> {
            if (firstFailure.get() != null) {
                return;
            }
            if (admission != null && admission.appliesTo(primary)) {
                admission.admitCommand(primary, RespCommand.of(args.toArray(byte[][]::new)), primary::drain);
            }
            ByteBuf out = primary.link().buffer(256);
            Resp.writeHeader(out, '*', args.size());
            args.forEach(arg -> Resp.writeBulk(out, arg));
            byte[] name = args.get(0);
            primary.send(out, 1, reply -> {
                if (reply instanceof Reply.Failure) {
                    firstFailure.compareAndSet(null, new FailedCommand(RespCommand.of(name), reply));
                }
            });
            progress.onSent(value.builtFraction());
        });
        primary.drain();
        Reply length = primary.connection().callOrError(RespCommand.of(ascii(lengthCommand(value)), tempName));
        FailedCommand failed = firstFailure.get();
        if (failed != null) {
            primary.connection().requireSuccess(failed.reply(), failed.command());
        }
        // After an eviction or a flush, the remaining pieces have made a new key.
        if (length.number(elements) < elements) {
            throw new OperatorNeededException(
                    primary.address() + " has evicted or deleted the value while it was built. Check its maxmemory");
        }
    }

    private static String lengthCommand(ConvertedValue value) {
        return switch (value.family()) {
            case LIST -> "LLEN";
            case SET -> "SCARD";
            case SORTED_SET -> "ZCARD";
            case HASH -> "HLEN";
            case STREAM -> "XLEN";
            case STRING, OTHER -> throw new IllegalArgumentException(value.family() + " has no elements");
        };
    }

    private void rename(DatabaseKey key, List<RespCommand> commands) throws RetryLaterException, InterruptedException {
        ServerConnection node = routing.nodeOf(KeySlot.of(key.name())).connection();
        node.selectDatabase(key.database());
        try {
            node.callInTransaction(commands.toArray(RespCommand[]::new));
        } catch (ErrorReplyException e) {
            // The value has expired, or all of its fields have. So the key is gone too.
            if (!e.error().endsWith("no such key")) {
                node.resetDatabase(key.database());
                throw e;
            }
        }
        node.resetDatabase(key.database());
    }

    /** Removes the temporary keys that an earlier process left for these source slots. */
    public void removeLeftovers(IntPredicate slots) throws RetryLaterException, InterruptedException {
        List<Reply> registered = routing.nodeOf(0)
                .connection()
                .call("HGETALL", selection.metadataKeys().largeValueRegistryKey())
                .elements();
        for (int i = 0; i < registered.size(); i += 2) {
            String[] fields = String.valueOf(registered.get(i).string()).split(" ", -1);
            TempKey tempKey =
                    new TempKey(Integer.parseInt(fields[0]), Integer.parseInt(fields[1]), Integer.parseInt(fields[2]));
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

    private void remove(TempKey tempKey) throws RetryLaterException, InterruptedException {
        ServerConnection node = routing.nodeOf(tempKey.slot()).connection();
        node.selectDatabase(tempKey.database());
        node.call("UNLINK", tempKey.name(selection.metadataKeys()));
        node.resetDatabase(tempKey.database());
        unregister(tempKey);
    }

    private void unregister(TempKey tempKey) throws RetryLaterException, InterruptedException {
        routing.nodeOf(0)
                .connection()
                .call("HDEL", selection.metadataKeys().largeValueRegistryKey(), tempKey.toString());
    }
}
