package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.command.CrossSlotRule;
import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.sync.internal.transfer.apply.WriteAdmission;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.NodeAddress;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Stops a load of files before a target primary reaches {@code maxmemory}, where it would reject its applications' writes or evict their
 * keys. Confined to one thread.
 *
 * <p>The load leaves a <em>reserve</em> of memory free; the <em>headroom</em> is the free memory beyond that reserve. The loader calls an
 * {@code admit} method before each write, and passes a {@code Drain}: a callback that sends its buffered writes and waits for their
 * replies.
 */
public final class MemoryGuard implements WriteAdmission {
    /* Each measurement of a primary's memory (by INFO) grants a credit of a fraction of the free memory, and each write is charged its
     * estimated size. When the credit is used up or expires, the writes in flight are drained and the memory is measured again. So
     * measurements become more frequent near the limit, and an estimate may be several times too low without harm. */

    private static final int CREDIT_DIVISOR = 8;
    private static final long MIN_RESERVE_BYTES = 256 << 10;
    private static final long MAX_RESERVE_BYTES = 64 << 20;
    private static final int BYTES_PER_ARGUMENT = 48;

    /** The bytes per key that a server allocates at once when its hash tables of keys and expiry times double. */
    private static final int REHASH_BYTES_PER_KEY = 32;

    /**
     * The minimum time between periodic measurements, which are needed because applications allocate too. A high-latency server is measured
     * less often, so that waiting takes at most a tenth of the time.
     */
    private static final long MIN_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final int ROUND_TRIPS_PER_INTERVAL = 20;

    /** Within this time a server shrinks idle buffers, frees unlinked values, and finishes rehashing a small table. */
    private static final long RECLAIM_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final long POLL_MILLIS = 20;

    private static final Set<ReplicatedCommand> AS_LARGE_AS_INPUTS = Set.of(
            ReplicatedCommand.COPY,
            ReplicatedCommand.BITOP,
            ReplicatedCommand.SUNIONSTORE,
            ReplicatedCommand.ZUNIONSTORE);

    /**
     * What the load's dry run has determined for one primary: its allocation sizes, its reserve, and the largest value that a command
     * computes from other keys.
     */
    public record NodeProfile(MemoryLayout layout, long reserveBytes, long largestDerivedBytes) {}

    private final TargetNodes primaries;
    private final TargetAccess targetAccess;
    private final Clocks clocks;
    private final MemoryPlan plan;
    private final Map<TargetNode, Account> accounts = new HashMap<>();
    private long nextPollNanos;

    public MemoryGuard(MemoryPlan plan, TargetNodes primaries, TargetAccess targetAccess, Clocks clocks) {
        this.primaries = primaries;
        this.targetAccess = targetAccess;
        this.clocks = clocks;
        this.plan = plan;
        this.nextPollNanos = clocks.nowNanos();
        Map<NodeAddress, NodeProfile> profiles = plan.guardedNodes();
        if (!profiles.isEmpty()) {
            // For a primary that the plan lacks, because it was promoted after the memory check.
            NodeProfile fallback = profiles.values().iterator().next();
            for (TargetNode primary : primaries.all()) {
                accounts.put(primary, new Account(primary, profiles.getOrDefault(primary.address(), fallback)));
            }
        }
    }

    /** The reserve: 1% of the limit, but at most half of the free memory, so that a few keys fit into a nearly full server. */
    static long reserveBytesFor(long maxBytes, long freeBytes) {
        return Math.max(0, Math.min(freeBytes / 2, Math.clamp(maxBytes / 100, MIN_RESERVE_BYTES, MAX_RESERVE_BYTES)));
    }

    @Override
    public boolean allowsLazyFree() {
        return plan.allowsLazyFree();
    }

    @Override
    public boolean allowsPieces() {
        return plan.allowsPieces();
    }

    @Override
    public boolean appliesTo(TargetNode primary) {
        return accounts.containsKey(primary);
    }

    /** Charges a snapshot value. Returns false if memory is too tight for one RESTORE, so that the caller must send the value in pieces. */
    @Override
    public boolean admitValue(TargetNode primary, int nameLength, ConvertedValue value, Drain drain)
            throws IOException, RetryLaterException, InterruptedException {
        Account account = Objects.requireNonNull(accounts.get(primary));
        MemoryLayout layout = account.profile.layout;
        long valueBytes = KeySize.of(value, layout, /* maxTracked= */ 0).estimatedBytes();
        long bytes = layout.keyBytes(nameLength, /* expires= */ true) + withBuffers(layout, value.length(), valueBytes);
        if (!account.tryCharge(bytes)) {
            drain.run();
            if (plan.splitsValues()
                    && value.isSplittable()
                    && bytes > MIN_RESERVE_BYTES
                    && 2 * bytes > account.headroomBytes(LimitedNode.readFacts(primary))) {
                return false;
            }
            account.measureAndCharge(bytes);
        }
        return true;
    }

    /** Adds the server's buffers to a value's size. The request is freed before any other client's command runs. */
    private static long withBuffers(MemoryLayout layout, long requestBytes, long valueBytes) {
        return layout.spareBufferBytes(requestBytes) + Math.max(requestBytes, valueBytes);
    }

    @Override
    public void admitCommand(TargetNode primary, RespCommand args, Drain drain)
            throws RetryLaterException, InterruptedException {
        Account account = accounts.get(primary);
        if (account == null) {
            return;
        }
        MemoryLayout layout = account.profile.layout;
        long valueBytes = ReplicatedCommand.of(args) == ReplicatedCommand.RESTORE
                ? CommandSizeEstimator.sizeOfRestore(args, targetAccess.format(), layout, /* maxTracked= */ 0)
                        .estimatedBytes()
                : args.totalBytes() + (long) BYTES_PER_ARGUMENT * args.argCount();
        long bytes = withBuffers(layout, args.totalBytes(), valueBytes);
        if (!account.tryCharge(bytes)) {
            drain.run();
            account.measureAndCharge(bytes);
        }
    }

    /** Charges what a command allocates beyond its own length: a copy of other keys, or a string up to an offset. */
    public void admitGrowth(TargetNode primary, int database, RespCommand args, Drain drain)
            throws RetryLaterException, InterruptedException {
        Account account = accounts.get(primary);
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (account == null || command == null) {
            return;
        }
        // Case 1: SETRANGE, SETBIT or BITFIELD extends a string to this length. Only the growth is charged.
        long stringLength = CommandSizeEstimator.minStringLength(command, args);
        if (stringLength > 0) {
            DatabaseKey key = DatabaseKey.of(database, args.bytes(1));
            long charged = account.chargedLengths.getOrDefault(key, 0L);
            if (!account.tryCharge(Math.max(0, stringLength - charged))) {
                drain.run();
                long currentBytes = memoryUsage(primary, database, List.of(args.bytes(1)))[0];
                account.measureAndCharge(Math.max(0, stringLength - currentBytes));
            }
            account.rememberLength(key, Math.max(charged, stringLength));
            return;
        }
        // Any other command may replace or delete its keys, so forget their charged lengths.
        if (!account.chargedLengths.isEmpty() && command != ReplicatedCommand.PEXPIREAT) {
            Arrays.stream(command.keyPositions().indexesOrEmpty(args))
                    .forEach(keyIndex -> account.chargedLengths.remove(DatabaseKey.of(database, args.bytes(keyIndex))));
        }
        // Case 2: the command creates a key from others, as ZUNIONSTORE and COPY do. Charge the largest such result of
        // the dry run. If the credit does not cover that, measure the actual inputs.
        boolean derives = command.crossSlotRule() == CrossSlotRule.COMPUTED
                || command.crossSlotRule() == CrossSlotRule.DUPLICATED;
        if (derives && !account.tryCharge(account.profile.largestDerivedBytes)) {
            drain.run();
            long maxBytes = CommandSizeEstimator.maxDerivedBytes(
                    command, memoryUsage(primary, database, CommandSizeEstimator.inputsOf(command, args)));
            // The result of a range or an intersection may be tiny. So its maximum size need not be free; it only uses
            // up credit, which brings the next measurement forward.
            long required = AS_LARGE_AS_INPUTS.contains(command)
                    ? maxBytes - replacedBytes(primary, database, command, args)
                    : 0;
            account.measureAndCharge(Math.max(0, required));
            account.tryCharge(maxBytes - required);
        }
    }

    /** Returns the current size of the destination key, which the command frees by overwriting it. */
    private static long replacedBytes(TargetNode primary, int database, ReplicatedCommand command, RespCommand args)
            throws RetryLaterException, InterruptedException {
        int writtenDatabase = EffectDecision.writtenDatabaseOf(command, args, database);
        byte[] destination = args.bytes(command.writtenKeyIndexes(args)[0]);
        return memoryUsage(primary, writtenDatabase, List.of(destination))[0];
    }

    /** The MEMORY USAGE of each key; 0 if it does not exist, or the server refuses the command. */
    private static long[] memoryUsage(TargetNode primary, int database, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        if (keys.isEmpty()) {
            return new long[0];
        }
        List<RespCommand> queries = TargetMemory.memoryUsageCommands(keys);
        return primary.connection().callInDatabase(database, queries, error -> !error.isTransient()).stream()
                .mapToLong(reply -> reply.number(0))
                .toArray();
    }

    /** Measures periodically even while the load writes nothing, since applications may come to need the memory of the loaded keys. */
    public void poll() throws RetryLaterException, InterruptedException {
        if (accounts.isEmpty() || clocks.nowNanos() - nextPollNanos < 0) {
            return;
        }
        long startNanos = clocks.nowNanos();
        for (ServerFacts facts : primaries.readFacts()) {
            for (Account account : accounts.values()) {
                if (account.primary.address().equals(facts.address()) && account.headroomBytes(facts) < 0) {
                    account.measureAndCharge(0); // waits for headroom, or throws
                }
            }
        }
        nextPollNanos = clocks.nowNanos() + intervalNanosFor(clocks.nowNanos() - startNanos);
    }

    private static long intervalNanosFor(long roundTripNanos) {
        return Math.max(MIN_INTERVAL_NANOS, ROUND_TRIPS_PER_INTERVAL * roundTripNanos);
    }

    /** The bytes that may be written to one primary before its memory is measured again. */
    private final class Account {
        private static final int MAX_REMEMBERED = 10_000;

        /** The string length already charged for each key, so that a bitmap needs no measurement for each bit. */
        final Map<DatabaseKey, Long> chargedLengths = new HashMap<>();

        final NodeProfile profile;
        private final TargetNode primary;
        private long creditBytes = -1;
        private long expiresAtNanos;

        /**
         * Extra headroom that the load waits for, so that a few client buffers cannot push the server into the reserve. Zero once such a
         * wait has timed out.
         */
        private long marginBytes;

        Account(TargetNode primary, NodeProfile profile) {
            this.primary = primary;
            this.profile = profile;
            this.marginBytes = Math.min(profile.reserveBytes, MIN_RESERVE_BYTES) / 2;
        }

        void rememberLength(DatabaseKey key, long length) {
            if (chargedLengths.size() >= MAX_REMEMBERED) {
                chargedLengths.clear();
            }
            chargedLengths.put(key, length);
        }

        /** Deducts the bytes in any case, and returns whether the credit covered them and has not expired. */
        boolean tryCharge(long bytes) {
            creditBytes -= bytes;
            return creditBytes >= 0 && clocks.nowNanos() - expiresAtNanos < 0;
        }

        long headroomBytes(ServerFacts facts) {
            long max = facts.number("maxmemory");
            return max == 0 ? Long.MAX_VALUE : max - LimitedNode.usedBytes(facts) - profile.reserveBytes;
        }

        /**
         * Waits until the primary has headroom for these bytes, and renews the credit. All earlier writes must have been answered.
         *
         * @throws TargetFullException if the wait times out, or more than a quarter of the reserve is in use
         */
        void measureAndCharge(long bytes) throws RetryLaterException, InterruptedException {
            long startNanos = clocks.nowNanos();
            ServerFacts facts = LimitedNode.readFacts(primary);
            long roundTripNanos = clocks.nowNanos() - startNanos;
            while (headroomBytes(facts) < bytes + marginBytes) {
                boolean timedOut = clocks.nowNanos() - startNanos > RECLAIM_NANOS;
                if (timedOut && headroomBytes(facts) >= bytes) { // only the margin is missing
                    marginBytes = 0;
                    break;
                }
                if (timedOut || headroomBytes(facts) < -profile.reserveBytes / 4) {
                    throw new TargetFullException("Stopped loading data, because target node " + primary.address()
                            + " is nearly out of memory. Lockstep leaves some memory free so that other clients can"
                            + " still write."
                            + " The server had "
                            + TargetMemory.formatMegabytes(LimitedNode.usedBytes(facts)) + " in use (maxmemory "
                            + TargetMemory.formatMegabytes(facts.number("maxmemory")) + ")"
                            + (bytes > MIN_RESERVE_BYTES
                                    ? ", and the next write needs " + TargetMemory.formatMegabytes(bytes)
                                    : "")
                            + ". " + TargetMemory.advice(facts.mayEvict()));
                }
                Thread.sleep(POLL_MILLIS);
                facts = LimitedNode.readFacts(primary);
            }
            // The new credit is a fraction of what would remain free after a rehash, but at least a quarter of the
            // reserve if that much is free.
            long freeBytes = headroomBytes(facts) - bytes;
            long rehashBytes = REHASH_BYTES_PER_KEY * facts.keyCount();
            creditBytes =
                    Math.max(Math.min(freeBytes, profile.reserveBytes / 4), (freeBytes - rehashBytes) / CREDIT_DIVISOR);
            expiresAtNanos = clocks.nowNanos() + intervalNanosFor(roundTripNanos);
        }
    }
}
