package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.RdbType;
import dev.lockstep.sync.internal.transfer.server.Clocks;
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
 * <p>One {@code SimulatedServer} per primary sums up the keys' sizes, and remembers the peak. The results go to {@code TargetMemory}.
 */
public final class MemoryEstimator {

    /** A key that expires within this time may be gone before the load ends. */
    private static final long EXPIRES_SOON_MILLIS = 600_000;

    /** From this size on, a request's input buffers in the server are predictable. Below it, they depend on how its packets arrive. */
    private static final long LARGE_REQUEST_BYTES = 1 << 20;

    private final TargetMemory memory;
    private final TargetNodes primaries;
    private final LongSupplier wallClockMillis;
    private final Function<MemoryLayout, SimulatedServer> newServer;
    private final boolean hasCommands;
    /** Simulates the effect of AOF commands on the sizes in {@code servers}. */
    private final CommandSizeEstimator commandSizes;

    private final Map<NodeAddress, SimulatedServer> servers = new HashMap<>();
    private long sourceUsedBytes;

    /**
     * @param maxHeapBytes the heap that the models of all primaries may use together
     * @param hasCommands whether the files have AOF commands, which may change the snapshot's keys later
     * @param survivesLoad whether a key still exists when the load has ended. A load may build a key under a temporary name; this test is
     *     given the final name
     */
    public MemoryEstimator(
            TargetMemory memory,
            TargetNodes primaries,
            Clocks clocks,
            long maxHeapBytes,
            boolean hasCommands,
            Predicate<DatabaseKey> survivesLoad) {
        this.memory = memory;
        this.primaries = primaries;
        this.wallClockMillis = clocks.wallMillis();
        this.hasCommands = hasCommands;
        this.newServer = layout ->
                new SimulatedServer(layout, maxHeapBytes / primaries.all().size(), survivesLoad);
        this.commandSizes = new CommandSizeEstimator(
                key -> serverOf(primaries.isSharded() ? KeySlot.of(key) : 0, /* mayExpire= */ true),
                primaries.format());
    }

    /** The model of the slot's primary; null if the key does not count, because that primary has no memory limit or may evict the key. */
    private @Nullable SimulatedServer serverOf(int slot, boolean mayExpire) {
        NodeAddress address = primaries.nodeOf(slot).address();
        LimitedNode node = memory.limitedNodes().get(address);
        return node == null || (mayExpire && node.evictsExpiring())
                ? null
                : servers.computeIfAbsent(address, _ -> newServer.apply(node.layout()));
    }

    /**
     * Adds a key of a snapshot.
     *
     * @param expireAtMillis the epoch time that the load sends to the target as the key's expiry; negative if the key does not expire
     */
    public void addValue(
            int slot, int database, byte[] key, ConvertedValue value, long expireAtMillis, boolean needsPieces)
            throws IOException, RetryLaterException, InterruptedException {
        SimulatedServer server = serverOf(slot, expireAtMillis >= 0);
        long millisLeft = expireAtMillis < 0 ? Long.MAX_VALUE : expireAtMillis - wallClockMillis.getAsLong();
        BacklogGrowth backlog = memory.backlogs().get(primaries.nodeOf(slot).address());
        if (backlog != null && millisLeft > 0) {
            backlog.addValue(key.length, value, expireAtMillis >= 0, millisLeft > EXPIRES_SOON_MILLIS, needsPieces);
        }
        if (server == null || millisLeft <= 0) {
            return;
        }
        // Only later AOF commands need individual members, to tell an update from an addition.
        long maxTrackedMembers = hasCommands ? server.freeMembersForSnapshot() : 0;
        KeySize size = KeySize.of(value, server.layout, maxTrackedMembers);
        if (millisLeft <= EXPIRES_SOON_MILLIS) {
            // The key may expire before the load ends, so all its bytes become uncertain.
            long estimatedBytes = size.estimatedBytes();
            size = new KeySize(RdbType.Family.OTHER, server.layout);
            size.addUncertainBytes(estimatedBytes);
        }
        size.expires = expireAtMillis >= 0;
        // The buffers are certain only for a large value that must be sent in one piece.
        server.recordRequest(value.length(), !value.isSplittable() && value.length() >= LARGE_REQUEST_BYTES);
        server.put(database, key, size);
        if (value.slowRestoreBytes() == 0) { // it goes in one RESTORE, after which the server keeps a buffer that large
            server.recordSpareBuffer(value.length());
        }
    }

    public void addCommand(int slot, int database, RespCommand command)
            throws RetryLaterException, InterruptedException {
        BacklogGrowth backlog = memory.backlogs().get(primaries.nodeOf(slot).address());
        if (backlog != null) {
            backlog.addCommand(command);
        }
        boolean isLarge = command.totalBytes() >= LARGE_REQUEST_BYTES;
        SimulatedServer server = isLarge ? serverOf(slot, /* mayExpire= */ true) : null;
        if (server != null) {
            server.recordRequest(command.totalBytes(), /* isCertain= */ false);
        }
        applyToServers(database, command);
        if (server != null) {
            server.recordSpareBuffer(command.totalBytes());
        }
    }

    private void applyToServers(int database, RespCommand command) throws RetryLaterException, InterruptedException {
        if (!memory.isLimited()) {
            return;
        }
        if (command.argEquals(0, "FLUSHALL")) {
            servers.values().forEach(SimulatedServer::flushAll);
        } else if (command.argEquals(0, "FLUSHDB")) {
            servers.values().forEach(server -> server.flush(database));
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
            applyToServers(database, keyed.args());
        } else if (effect instanceof CommandEffect.Flush flush) {
            applyToServers(database, flush.args());
        } else {
            forgetAll();
        }
    }

    /**
     * Call this after a command that may have deleted or moved any key. The keys' total stays in the estimate, but leaves the lower bound.
     */
    public void forgetAll() {
        servers.values().forEach(SimulatedServer::forgetAll);
    }

    /** Records how much memory the server that wrote a snapshot had in use, including buffers. */
    public void addSourceUsedBytes(long bytes) {
        sourceUsedBytes += bytes;
    }

    /** Ends a group of files that shares no key with other groups: passes its results to {@code TargetMemory}, and starts afresh. */
    public void endGroup(int groupNumber) {
        Map<NodeAddress, MemoryEstimate> estimates = new HashMap<>();
        servers.forEach((address, server) -> estimates.put(address, server.estimate()));
        memory.addGroup(groupNumber, new TargetMemory.FileGroup(estimates, sourceUsedBytes));
        servers.clear();
        sourceUsedBytes = 0;
    }
}
