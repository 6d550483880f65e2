package dev.lockstep.sync.internal.memory;

import dev.lockstep.sync.internal.apply.WriteAdmission;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.rdb.ConvertedValue;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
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
 */
public final class MemoryGuard implements WriteAdmission {
    /* Each measurement grants a credit of a fraction of the free memory, and each write is charged its estimated size. So the
     * measurements get denser towards the limit, and an estimate may be several times too low without harm. */

    private static final int CREDIT_DIVISOR = 8;
    private static final long MIN_RESERVE_BYTES = 256 << 10;
    private static final long MAX_RESERVE_BYTES = 64 << 20;
    private static final int BYTES_PER_ARGUMENT = 48;

    /** What the tables of the keys and of their expiry times allocate at once when they double. */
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
     * The results of the memory check for one primary: its allocation sizes, the bytes to leave free, and the largest value that a command
     * computes from other keys.
     */
    public static final class NodeProfile {
        private final MemoryLayout layout;
        private final long reserveBytes;
        private final long largestDerivedBytes;

        NodeProfile(MemoryLayout layout, long reserveBytes, long largestDerivedBytes) {
            this.layout = layout;
            this.reserveBytes = reserveBytes;
            this.largestDerivedBytes = largestDerivedBytes;
        }
    }

    private final TargetNodes primaries;
    private final CopyContext context;
    private final boolean splitsValues;
    private final Map<TargetNode, Account> accounts = new HashMap<>();
    private long nextPollNanos;

    public MemoryGuard(MemoryPlan plan, TargetNodes primaries, CopyContext context) {
        this.primaries = primaries;
        this.context = context;
        this.splitsValues = plan.splitsValues();
        this.nextPollNanos = context.nowNanos();
        // A replica that was promoted since the check is taken to be like another primary.
        plan.guardedNodes().values().stream()
                .findAny()
                .ifPresent(any -> primaries
                        .all()
                        .forEach(primary -> accounts.put(
                                primary,
                                new Account(primary, plan.guardedNodes().getOrDefault(primary.address(), any)))));
    }

    /**
     * The memory that a load leaves free: 1% of the limit, but at most half of the free memory, so that a few keys fit into a nearly full
     * server.
     */
    static long reserveBytesFor(long maxBytes, long freeBytes) {
        return Math.max(
                0, Math.min(freeBytes / 2, Math.max(MIN_RESERVE_BYTES, Math.min(MAX_RESERVE_BYTES, maxBytes / 100))));
    }

    @Override
    public boolean appliesTo(TargetNode primary) {
        return accounts.containsKey(primary);
    }

    @Override
    public boolean admitValue(TargetNode primary, int nameLength, ConvertedValue value, Drain drain)
            throws IOException, RetryLaterException, InterruptedException {
        Account account = Objects.requireNonNull(accounts.get(primary));
        MemoryLayout layout = account.profile.layout;
        long bytes = layout.keyBytes(nameLength, true)
                + withBuffers(
                        layout, value.length(), KeySize.of(value, layout, 0).estimatedBytes());
        if (!account.tryCharge(bytes)) {
            drain.run();
            if (splitsValues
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
    public void admitCommand(TargetNode primary, RespCommand words, Drain drain)
            throws RetryLaterException, InterruptedException {
        Account account = accounts.get(primary);
        if (account == null) {
            return;
        }
        long bytes = withBuffers(
                account.profile.layout,
                words.totalBytes(),
                ReplicatedCommand.of(words) == ReplicatedCommand.RESTORE
                        ? CommandSizeEstimator.sizeOfRestore(words, context.targetFormat(), account.profile.layout, 0)
                                .estimatedBytes()
                        : words.totalBytes() + (long) BYTES_PER_ARGUMENT * words.argCount());
        if (!account.tryCharge(bytes)) {
            drain.run();
            account.measureAndCharge(bytes);
        }
    }

    /** Charges what a command allocates beyond its own length: a copy of other keys, or a string up to an offset. */
    public void admitGrowth(TargetNode primary, int database, RespCommand words, Drain drain)
            throws RetryLaterException, InterruptedException {
        Account account = accounts.get(primary);
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (account == null || command == null) {
            return;
        }
        long stringLength = CommandSizeEstimator.minStringLength(command, words);
        if (stringLength > 0) {
            DatabaseKey key = DatabaseKey.of(database, words.bytes(1));
            long charged = account.chargedLengths.getOrDefault(key, 0L);
            if (!account.tryCharge(Math.max(0, stringLength - charged))) {
                drain.run();
                account.measureAndCharge(
                        Math.max(0, stringLength - memoryUsage(primary, database, List.of(words.bytes(1)))[0]));
            }
            account.rememberLength(key, Math.max(charged, stringLength));
            return;
        }
        if (!account.chargedLengths.isEmpty() && command != ReplicatedCommand.PEXPIREAT) {
            Arrays.stream(command.keyPositions().indexesOrEmpty(words))
                    .forEach(
                            keyIndex -> account.chargedLengths.remove(DatabaseKey.of(database, words.bytes(keyIndex))));
        }
        boolean derives = command.crossSlotRule() == CrossSlotRule.COMPUTED
                || command.crossSlotRule() == CrossSlotRule.DUPLICATED;
        if (derives && !account.tryCharge(account.profile.largestDerivedBytes)) {
            drain.run();
            long maxBytes = CommandSizeEstimator.maxDerivedBytes(
                    command, memoryUsage(primary, database, CommandSizeEstimator.inputsOf(command, words)));
            // A range or an intersection may be tiny, so it only brings the next measurement forward.
            long required = AS_LARGE_AS_INPUTS.contains(command)
                    ? maxBytes - replacedBytes(primary, database, command, words)
                    : 0;
            account.measureAndCharge(Math.max(0, required));
            account.tryCharge(maxBytes - required);
        }
    }

    private static long replacedBytes(TargetNode primary, int database, ReplicatedCommand command, RespCommand words)
            throws RetryLaterException, InterruptedException {
        int otherDatabase = EffectDecision.destinationDatabaseOf(command, words);
        return memoryUsage(
                primary,
                otherDatabase < 0 ? database : otherDatabase,
                List.of(words.bytes(command.writtenKeyIndexes(words)[0])))[0];
    }

    private static long[] memoryUsage(TargetNode primary, int database, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        return keys.isEmpty()
                ? new long[0]
                : primary
                        .connection()
                        .callInDatabase(
                                database,
                                keys.stream()
                                        .map(TargetMemory::memoryUsageCommand)
                                        .toList(),
                                error -> !error.isTransient())
                        .stream()
                        .mapToLong(reply -> reply.number(0))
                        .toArray();
    }

    /** Measures while the load writes nothing, since it still holds memory that the applications may come to need. */
    public void poll() throws RetryLaterException, InterruptedException {
        if (accounts.isEmpty() || context.nowNanos() - nextPollNanos < 0) {
            return;
        }
        long startNanos = context.nowNanos();
        for (ServerFacts facts : primaries.readFacts()) {
            for (Account account : accounts.values()) {
                if (account.primary.address().equals(facts.address()) && account.headroomBytes(facts) < 0) {
                    account.measureAndCharge(0);
                }
            }
        }
        nextPollNanos = context.nowNanos() + intervalNanosFor(context.nowNanos() - startNanos);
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
         * The load waits for reclaimed memory this far from the reserve, where a few client buffers cannot stop it. Zero once a wait has
         * timed out.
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

        boolean tryCharge(long bytes) {
            creditBytes -= bytes;
            return creditBytes >= 0 && context.nowNanos() - expiresAtNanos < 0;
        }

        long headroomBytes(ServerFacts facts) {
            long max = facts.number("maxmemory");
            return max == 0 ? Long.MAX_VALUE : max - LimitedNode.usedBytes(facts) - profile.reserveBytes;
        }

        /** Measures the free memory and renews the credit. All earlier writes must have been answered. */
        void measureAndCharge(long bytes) throws RetryLaterException, InterruptedException {
            long startNanos = context.nowNanos();
            ServerFacts facts = LimitedNode.readFacts(primary);
            long roundTripNanos = context.nowNanos() - startNanos;
            while (headroomBytes(facts) < bytes + marginBytes) {
                boolean timedOut = context.nowNanos() - startNanos > RECLAIM_NANOS;
                if (timedOut && headroomBytes(facts) >= bytes) {
                    marginBytes = 0;
                    break;
                }
                if (timedOut || headroomBytes(facts) < -profile.reserveBytes / 4) {
                    throw new TargetFullException("The load has stopped to leave the rest of the memory of "
                            + primary.address()
                            + " to its applications. It had "
                            + TargetMemory.formatMegabytes(LimitedNode.usedBytes(facts))
                            + " in use (maxmemory " + TargetMemory.formatMegabytes(facts.number("maxmemory")) + ")"
                            + (bytes > MIN_RESERVE_BYTES
                                    ? ", and the next write needs " + TargetMemory.formatMegabytes(bytes)
                                    : "")
                            + ". " + TargetMemory.advice(facts.mayEvict()));
                }
                Thread.sleep(POLL_MILLIS);
                facts = LimitedNode.readFacts(primary);
            }
            long freeBytes = headroomBytes(facts) - bytes;
            long rehashBytes = REHASH_BYTES_PER_KEY * facts.keyCount();
            creditBytes =
                    Math.max(Math.min(freeBytes, profile.reserveBytes / 4), (freeBytes - rehashBytes) / CREDIT_DIVISOR);
            expiresAtNanos = context.nowNanos() + intervalNanosFor(roundTripNanos);
        }
    }
}
