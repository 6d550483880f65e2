package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.RdbType;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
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
 * Estimates how much memory a load of RDB and AOF files takes in each target primary that has a {@code maxmemory}. It receives the keys and
 * commands of a dry run of the load. Confined to one thread.
 *
 * <p>Every size is kept as two numbers: a <em>lower bound</em> and a generous <em>estimate</em>. "Uncertain" bytes count only for the
 * estimate. One {@code KeySizeTable} per primary sums up the keys' sizes, and remembers the peak of each sum. The results go to
 * {@code TargetMemory}, which refuses the load if the lower bound does not fit, and warns if only the estimate does not.
 */
public final class MemoryEstimator {

    /** A key that expires within this time may be gone before the load ends. */
    private static final long EXPIRES_SOON_MILLIS = 600_000;

    /**
     * From this size on, a request's input buffers in the server are predictable. For a smaller request they depend on how its packets
     * arrive.
     */
    private static final long LARGE_REQUEST_BYTES = 1 << 20;

    private final TargetMemory memory;
    private final TargetNodes primaries;
    private final LongSupplier wallClockMillis;
    private final Function<MemoryLayout, KeySizeTable> newTable;
    private final boolean hasCommands;
    /** Simulates the effect of AOF commands on the sizes in {@code tables}. */
    private final CommandSizeEstimator commandSizes;

    private final Map<NodeAddress, KeySizeTable> tables = new HashMap<>();
    private long sourceUsedBytes;

    /**
     * Creates an estimator.
     *
     * @param maxHeapBytes the heap that the tables of all primaries may use together
     * @param hasCommands whether the files have AOF commands, which may change the snapshot's keys later
     * @param survivesLoad whether a key still exists when the load has ended. A load may build a key under a temporary name; this test is
     *     given the final name
     */
    public MemoryEstimator(
            TargetMemory memory,
            TargetNodes primaries,
            TargetAccess targetAccess,
            Clocks clocks,
            long maxHeapBytes,
            boolean hasCommands,
            Predicate<DatabaseKey> survivesLoad) {
        this.memory = memory;
        this.primaries = primaries;
        this.wallClockMillis = clocks.wallMillis();
        this.hasCommands = hasCommands;
        this.newTable = layout ->
                new KeySizeTable(layout, maxHeapBytes / primaries.all().size(), survivesLoad);
        this.commandSizes = new CommandSizeEstimator(
                key -> tableOf(primaries.isSharded() ? KeySlot.of(key) : 0, true), targetAccess.format());
    }

    /**
     * Returns the table of the slot's primary. Returns null if the key does not count, because that primary has no memory limit or may
     * evict the key.
     */
    private @Nullable KeySizeTable tableOf(int slot, boolean mayExpire) {
        NodeAddress address = primaries.nodeOf(slot).address();
        LimitedNode node = memory.limitedNodes().get(address);
        return node == null || (mayExpire && node.evictsExpiring())
                ? null
                : tables.computeIfAbsent(address, absent -> newTable.apply(node.layout()));
    }

    /**
     * Adds a key of a snapshot.
     *
     * @param expireAtMillis the epoch time that the load sends to the target as the key's expiry; negative if the key does not expire
     */
    public void addValue(
            int slot, int database, byte[] key, ConvertedValue value, long expireAtMillis, boolean needsPieces)
            throws IOException, RetryLaterException, InterruptedException {
        KeySizeTable table = tableOf(slot, expireAtMillis >= 0);
        long millisLeft = expireAtMillis < 0 ? Long.MAX_VALUE : expireAtMillis - wallClockMillis.getAsLong();
        BacklogGrowth backlog = memory.backlogs().get(primaries.nodeOf(slot).address());
        if (backlog != null && millisLeft > 0) {
            backlog.addValue(key.length, value, expireAtMillis >= 0, millisLeft > EXPIRES_SOON_MILLIS, needsPieces);
        }
        if (table == null || millisLeft <= 0) {
            return;
        }
        // The last argument is how many members of a collection may be remembered individually, within the table's
        // heap budget. Only later AOF commands need them, to tell an update from an addition.
        KeySize size = KeySize.of(value, table.layout, hasCommands ? table.freeMembersForSnapshot() : 0);
        if (millisLeft <= EXPIRES_SOON_MILLIS) {
            // The key may expire before the load ends, so all its bytes become uncertain.
            long estimatedBytes = size.estimatedBytes();
            size = new KeySize(RdbType.Family.OTHER, table.layout);
            size.addUncertainBytes(estimatedBytes);
        }
        size.expires = expireAtMillis >= 0;
        // The buffers are certain only for a large value that must be sent in one piece.
        table.recordRequest(value.length(), !value.isSplittable() && value.length() >= LARGE_REQUEST_BYTES);
        table.put(database, key, size);
        if (value.slowRestoreBytes() == 0) {
            table.recordSpareBuffer(value.length());
        }
    }

    public void addCommand(int slot, int database, RespCommand command)
            throws RetryLaterException, InterruptedException {
        BacklogGrowth backlog = memory.backlogs().get(primaries.nodeOf(slot).address());
        if (backlog != null) {
            backlog.addCommand(command);
        }
        KeySizeTable table = command.totalBytes() < LARGE_REQUEST_BYTES ? null : tableOf(slot, true);
        if (table != null) {
            table.recordRequest(command.totalBytes(), false);
        }
        applyToTables(database, command);
        if (table != null) {
            table.recordSpareBuffer(command.totalBytes());
        }
    }

    private void applyToTables(int database, RespCommand command) throws RetryLaterException, InterruptedException {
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

    /** Adds a command that spans several slots of the target: a multi-key command, a flush, or another command that may affect any key. */
    public void addCrossSlotCommand(int database, CommandEffect.CrossSlot effect)
            throws RetryLaterException, InterruptedException {
        memory.backlogs().values().forEach(BacklogGrowth::addUnknown);
        CommandEffect.KeyedCommand keyed = effect.keyedCommand();
        if (keyed != null) {
            applyToTables(database, keyed.args());
        } else if (effect instanceof CommandEffect.Flush flush) {
            applyToTables(database, flush.args());
        } else {
            forgetAll();
        }
    }

    /**
     * Stops tracking individual keys after a command that may have deleted or moved any of them. Their total stays in the estimate, but
     * leaves the lower bound.
     */
    public void forgetAll() {
        tables.values().forEach(KeySizeTable::forgetAll);
    }

    /** Records how much memory the server that wrote a snapshot had in use, including buffers. */
    public void addSourceUsedBytes(long bytes) {
        sourceUsedBytes += bytes;
    }

    /**
     * Ends a group of files that shares no key with other groups: passes its results to {@code TargetMemory}, and resets this estimator for
     * the next group.
     */
    public void endGroup(int groupNumber) {
        Map<NodeAddress, MemoryEstimate> estimates = new HashMap<>();
        tables.forEach((address, table) -> estimates.put(address, table.estimate()));
        memory.addGroup(groupNumber, new TargetMemory.FileGroup(estimates, sourceUsedBytes));
        tables.clear();
        sourceUsedBytes = 0;
    }
}
