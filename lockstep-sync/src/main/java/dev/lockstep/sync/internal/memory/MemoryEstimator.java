package dev.lockstep.sync.internal.memory;

import dev.lockstep.sync.internal.command.CommandEffect;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.rdb.ConvertedValue;
import dev.lockstep.sync.internal.rdb.RdbType;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how much memory a load of files takes in each target primary that has a {@code maxmemory}. It receives the keys and commands of
 * a dry run of the load. Confined to one thread.
 */
public final class MemoryEstimator {

    /** A key that expires within this time may be gone before the load ends. */
    private static final long EXPIRES_SOON_MILLIS = 600_000;

    /** The buffers of a smaller request depend on how its packets arrive. */
    private static final long LARGE_REQUEST_BYTES = 1 << 20;

    private final TargetMemory memory;
    private final TargetNodes primaries;
    private final LongSupplier wallClockMillis;
    private final Function<MemoryLayout, KeySizeTable> newTable;
    private final boolean hasCommands;
    private final CommandSizeEstimator commandSizes;
    private final Map<NodeAddress, KeySizeTable> tables = new HashMap<>();
    private long sourceUsedBytes;

    /** @param survivesLoad whether a key, by its real name, still exists when the load has ended */
    public MemoryEstimator(
            TargetMemory memory,
            TargetNodes primaries,
            CopyContext context,
            long maxHeapBytes,
            boolean hasCommands,
            Predicate<DatabaseKey> survivesLoad) {
        this.memory = memory;
        this.primaries = primaries;
        this.wallClockMillis = context.wallClockMillis();
        this.hasCommands = hasCommands;
        this.newTable = layout ->
                new KeySizeTable(layout, maxHeapBytes / primaries.all().size(), survivesLoad);
        this.commandSizes = new CommandSizeEstimator(
                key -> tableOf(primaries.isSharded() ? KeySlot.of(key) : 0, true), context.targetFormat());
    }

    /** Returns null if the key does not count: its node has no limit, or may evict it. */
    private @Nullable KeySizeTable tableOf(int slot, boolean mayExpire) {
        NodeAddress address = primaries.nodeOf(slot).address();
        LimitedNode node = memory.limitedNodes().get(address);
        return node == null || (mayExpire && node.evictsExpiring())
                ? null
                : tables.computeIfAbsent(address, absent -> newTable.apply(node.layout()));
    }

    /** @param expireAtMillis as it is written; negative if the key does not expire */
    public void addValue(int slot, int database, byte[] key, ConvertedValue value, long expireAtMillis)
            throws IOException, RetryLaterException, InterruptedException {
        KeySizeTable table = tableOf(slot, expireAtMillis >= 0);
        long millisLeft = expireAtMillis < 0 ? Long.MAX_VALUE : expireAtMillis - wallClockMillis.getAsLong();
        if (table == null || millisLeft <= 0) {
            return;
        }
        KeySize size = KeySize.of(value, table.layout, hasCommands ? table.freeMembersForSnapshot() : 0);
        if (millisLeft <= EXPIRES_SOON_MILLIS) {
            // The key may be gone in time, so it counts for the estimate but not for the lower bound.
            long estimatedBytes = size.estimatedBytes();
            size = new KeySize(RdbType.Family.OTHER, table.layout);
            size.addUncertainBytes(estimatedBytes);
        }
        size.expires = expireAtMillis >= 0;
        long bufferBytes = value.length() + table.layout.spareBufferBytes(value.length());
        // The request's buffers count for the lower bound only if the value is large and must be sent in one piece.
        table.recordPeak(
                value.isSplittable() || value.length() < LARGE_REQUEST_BYTES ? 0 : bufferBytes,
                bufferBytes + bufferBytes / 4);
        table.put(database, key, size);
    }

    public void addCommand(int database, RespCommand command) throws RetryLaterException, InterruptedException {
        if (!memory.isLimited()) {
            return;
        }
        if (command.argEquals(0, "FLUSHALL") || command.argEquals(0, "FLUSHDB")) {
            tables.values().forEach(table -> table.flush(command.argEquals(0, "FLUSHALL") ? -1 : database));
        } else if (command.argEquals(0, "SWAPDB") || command.argEquals(0, "EVAL")) {
            forgetAll();
        } else {
            commandSizes.apply(database, command);
        }
    }

    public void addCrossSlotCommand(int database, CommandEffect.CrossSlot effect)
            throws RetryLaterException, InterruptedException {
        CommandEffect.KeyedCommand keyed = effect.keyedCommand();
        if (keyed != null) {
            addCommand(database, keyed.args());
        } else if (effect instanceof CommandEffect.Flush flush) {
            addCommand(database, flush.args());
        } else {
            forgetAll();
        }
    }

    /** Stops tracking individual keys, because any key may now be deleted or in another database. */
    public void forgetAll() {
        tables.values().forEach(KeySizeTable::forgetAll);
    }

    /** Records how much memory the server that wrote a snapshot had in use, including buffers. */
    public void addSourceUsedBytes(long bytes) {
        sourceUsedBytes += bytes;
    }

    /** Submits the estimates for the files since the last call, which share no key with any other files. */
    public void endGroup(int groupNumber) {
        Map<NodeAddress, MemoryEstimate> estimates = new HashMap<>();
        tables.forEach((address, table) -> estimates.put(address, table.estimate()));
        memory.addGroup(groupNumber, new TargetMemory.FileGroup(estimates, sourceUsedBytes));
        tables.clear();
        sourceUsedBytes = 0;
    }
}
