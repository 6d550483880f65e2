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
import dev.lockstep.sync.internal.rdb.RdbType;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.SlotRouting;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.topology.internal.KeySlot;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Writes values that are too large for one RESTORE, because they exceed the target's {@code proto-max-bulk-len} or
 * {@code client-query-buffer-limit}. Such a value is built with several ordinary commands instead. The connections must have database 0
 * selected, and have it selected again afterwards. Confined to one thread.
 */
public final class LargeValueWriter {
    /* The value is built piece by piece under a temporary key in the same slot and then renamed, so no reader sees a partial value. One
     * temporary key per source slot suffices, since only one source shard writes it.
     *
     * While the temporary key exists, it is listed in a registry hash in slot 0, so that it can be deleted after a crash. A retry would not
     * remove it if the source has deleted the value meanwhile. */

    /** The minimum that a server accepts for either setting. */
    private static final long MIN_LIMIT_BYTES = 1 << 20;

    private static final int RESTORE_PAYLOAD_INDEX = 3;

    private final SlotRouting routing;
    private final KeySelection selection;
    private final Map<TargetNode, Long> limitBytesByNode = new HashMap<>();
    private final Set<TargetNode> nodesWithUnknownLimit = new HashSet<>();
    /** Checks the target's free memory before each write; null if that is not checked. */
    private @Nullable WriteAdmission admission;

    public LargeValueWriter(SlotRouting routing, KeySelection selection) {
        this.selection = selection;
        this.routing = routing;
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
     * Whether this RESTORE has a payload that exceeds the node's limit. False for a command with too few arguments to have a payload, such
     * as UNLINK.
     */
    boolean isTooLarge(TargetNode primary, RespCommand restore) throws RetryLaterException, InterruptedException {
        return restore.argCount() > RESTORE_PAYLOAD_INDEX
                && !fitsInOnePayload(
                        primary, restore.view(RESTORE_PAYLOAD_INDEX).remaining());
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

    /** As {@link #put(int, byte[], ConvertedValue, long)}, from what the source's DUMP returned. */
    void put(DatabaseKey key, byte[] payload, long expireAtMillis, CopyContext context)
            throws RetryLaterException, InterruptedException {
        try {
            put(
                    key.database(),
                    key.bytes(),
                    DumpPayload.convert(payload, context.targetFormat(), context.allowedLosses()),
                    expireAtMillis > 0 ? expireAtMillis : -1);
        } catch (IOException e) {
            throw new UncheckedIOException("A payload in memory could not be read", e);
        }
    }

    /**
     * Sets a key, whatever it was before.
     *
     * @param expireAtMillis milliseconds since 1970; negative if it does not expire
     * @throws OperatorNeededException if no commands can build the value, or the target refuses one
     */
    void put(int database, byte[] key, ConvertedValue value, long expireAtMillis)
            throws IOException, RetryLaterException, InterruptedException {
        TempKey tempKey = new TempKey(database, KeySlot.of(key), selection.sourceSlot(key));
        TargetNode primary = routing.nodeOf(tempKey.slot());
        ServerConnection node = primary.connection();
        byte[] tempName = ascii(tempKey.name(selection.metadataKeys()));
        long limitBytes = maxPayloadBytes(primary);
        primary.throttleKeys(1);
        routing.nodeOf(0)
                .connection()
                .call("HSET", selection.metadataKeys().largeValueRegistryKey(), tempKey.toString(), "");
        node.selectDatabase(database);
        try {
            node.call(RespCommand.of(ascii("UNLINK"), tempName));
            build(primary, tempName, value, limitBytes);
            rename(node, tempName, key, expireAtMillis);
        } catch (OperatorNeededException e) {
            primary.drain();
            node.resetDatabase(database);
            remove(tempKey);
            throw SnapshotInspector.errorForKey(database, key, e);
        }
        node.resetDatabase(database);
        unregister(tempKey);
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
    private void build(TargetNode primary, byte[] tempName, ConvertedValue value, long limitBytes)
            throws IOException, RetryLaterException, InterruptedException {
        record FailedCommand(RespCommand command, Reply reply) {}
        AtomicReference<@Nullable FailedCommand> firstFailure = new AtomicReference<>();
        value.buildByCommands(tempName, limitBytes, args -> {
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
        });
        primary.drain();
        FailedCommand failed = firstFailure.get();
        if (failed != null) {
            primary.connection().requireSuccess(failed.reply(), failed.command());
        }
    }

    private static void rename(ServerConnection node, byte[] tempName, byte[] key, long expireAtMillis)
            throws RetryLaterException, InterruptedException {
        List<RespCommand> commands = new ArrayList<>();
        commands.add(RespCommand.of(ascii("UNLINK"), key)); // RENAME would free the old value while all clients wait
        commands.add(RespCommand.of(ascii("RENAME"), tempName, key));
        if (expireAtMillis >= 0) {
            commands.add(RespCommand.of(ascii("PEXPIREAT"), key, ascii(Long.toString(expireAtMillis))));
        }
        try {
            node.callInTransaction(commands.toArray(RespCommand[]::new));
        } catch (ErrorReplyException e) {
            // A hash whose fields have all expired is gone, and so is the key now.
            if (!e.error().endsWith("no such key")) {
                throw e;
            }
        }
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
            if (slots.test(tempKey.sourceSlot())) {
                remove(tempKey);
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
