package dev.lockstep.sync.internal.memory;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.RdbType;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Estimates what the rehearsed keys and commands take in each primary that has a limit. Confined to one thread. */
public final class MemoryNeed {

    /** A key that expires within this time may be gone before the load ends. */
    private static final long SOON_MILLIS = 600_000;

    /** The buffers of a smaller request depend on how its packets arrive. */
    private static final long LARGE_REQUEST_BYTES = 1 << 20;

    private final TargetMemory memory;
    private final TargetNodes primaries;
    private final LongSupplier wallClock;
    private final Function<MemoryLayout, KeySizeTable> newTable;
    private final boolean hasCommands;
    private final CommandSizes commands;
    private final Map<NodeAddress, KeySizeTable> tables = new HashMap<>();
    private long sourceUsedBytes;

    /** @param remains whether a key, by its real name, is still there when the load has ended */
    public MemoryNeed(
            TargetMemory memory,
            TargetNodes primaries,
            CopyContext context,
            long maxHeapBytes,
            boolean hasCommands,
            Predicate<DatabaseKey> remains) {
        this.memory = memory;
        this.primaries = primaries;
        this.wallClock = context.wallClock();
        this.hasCommands = hasCommands;
        this.newTable = layout ->
                new KeySizeTable(layout, maxHeapBytes / primaries.all().size(), remains);
        this.commands = new CommandSizes(
                key -> tableOf(primaries.isSharded() ? KeySlot.of(key) : 0, true), context.targetFormat());
    }

    /** Null if the key needs no room. */
    private @Nullable KeySizeTable tableOf(int slot, boolean mayExpire) {
        NodeAddress address = primaries.of(slot).node();
        LimitedNode node = memory.limited().get(address);
        return node == null || (mayExpire && node.evictsExpiring())
                ? null
                : tables.computeIfAbsent(address, absent -> newTable.apply(node.layout()));
    }

    /** @param expireAt as it is written; negative if the key does not expire */
    public void value(int slot, int database, byte[] key, Conversion value, long expireAt)
            throws IOException, RetryLaterException, InterruptedException {
        KeySizeTable table = tableOf(slot, expireAt >= 0);
        long millisLeft = expireAt < 0 ? Long.MAX_VALUE : expireAt - wallClock.getAsLong();
        if (table == null || millisLeft <= 0) {
            return;
        }
        KeySize size = KeySize.of(value, table.layout, hasCommands ? table.freeMembersForSnapshot() : 0);
        if (millisLeft <= SOON_MILLIS) {
            long estimatedBytes = size.estimatedBytes();
            size = new KeySize(RdbType.Family.OTHER, table.layout);
            size.addUncertain(estimatedBytes);
        }
        size.expires = expireAt >= 0;
        long buffers = value.length() + table.layout.spareBuffer(value.length());
        table.recordPeak(
                value.isDivisible() || value.length() < LARGE_REQUEST_BYTES ? 0 : buffers, buffers + buffers / 4);
        table.put(database, key, size);
    }

    public void command(int database, CommandWords words) throws RetryLaterException, InterruptedException {
        if (!memory.isLimited()) {
            return;
        }
        if (words.is(0, "FLUSHALL") || words.is(0, "FLUSHDB")) {
            tables.values().forEach(table -> table.flush(words.is(0, "FLUSHALL") ? -1 : database));
        } else if (words.is(0, "SWAPDB") || words.is(0, "EVAL")) {
            forgetAll();
        } else {
            commands.apply(database, words);
        }
    }

    public void crossing(int database, Effect.Across effect) throws RetryLaterException, InterruptedException {
        Effect.Keyed keyed = effect.keyed();
        if (keyed != null) {
            command(database, keyed.words());
        } else if (effect instanceof Effect.Flush flush) {
            command(database, flush.words());
        } else {
            forgetAll();
        }
    }

    /** Any key may be gone, or be in another database. */
    public void forgetAll() {
        tables.values().forEach(KeySizeTable::forgetAll);
    }

    /** Notes how much memory the server of a snapshot had in use, buffers and all. */
    public void sourceUsed(long bytes) {
        sourceUsedBytes += bytes;
    }

    /** The files since the last call have no key in common with any others. */
    public void endGroup(int number) {
        Map<NodeAddress, Estimate> estimates = new HashMap<>();
        tables.forEach((address, table) -> estimates.put(address, table.estimate()));
        memory.add(number, new TargetMemory.Group(estimates, sourceUsedBytes));
        tables.clear();
        sourceUsedBytes = 0;
    }
}
