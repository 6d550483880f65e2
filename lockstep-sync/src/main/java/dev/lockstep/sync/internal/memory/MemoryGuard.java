package dev.lockstep.sync.internal.memory;

import dev.lockstep.sync.internal.apply.WriteAdmission;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Stops a load before a primary would refuse its applications' writes, or evict their keys. Confined to one thread. */
public final class MemoryGuard implements WriteAdmission {
    /* Each measurement grants a credit of a fraction of the free memory, and each write is charged its estimated size. So the
     * measurements get denser towards the limit, and an estimate may be several times too low without harm. */

    private static final int CREDIT_DIVISOR = 8;
    private static final long MIN_RESERVE_BYTES = 256 << 10;
    private static final long MAX_RESERVE_BYTES = 64 << 20;
    private static final int BYTES_PER_WORD = 48;

    /** What the tables of the keys and of their expiry times allocate at once when they double. */
    private static final int REHASH_BYTES_PER_KEY = 32;

    /** The applications allocate too. A far server is asked less often, so that waiting takes a tenth of the time at most. */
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

    /** What the check has found out about one primary. */
    public static final class Watched {
        private final MemoryLayout layout;
        private final long reserveBytes;
        private final long largestDerivedBytes;

        Watched(MemoryLayout layout, long reserveBytes, long largestDerivedBytes) {
            this.layout = layout;
            this.reserveBytes = reserveBytes;
            this.largestDerivedBytes = largestDerivedBytes;
        }
    }

    private final TargetNodes primaries;
    private final CopyContext context;
    private final boolean dividesValues;
    private final Map<TargetNode, Account> accounts = new HashMap<>();
    private long nextPollNanos;

    public MemoryGuard(MemoryPlan plan, TargetNodes primaries, CopyContext context) {
        this.primaries = primaries;
        this.context = context;
        this.dividesValues = plan.dividesValues();
        this.nextPollNanos = context.now();
        // A replica that was promoted since the check is taken to be like another primary.
        plan.watched().values().stream()
                .findAny()
                .ifPresent(any -> primaries
                        .all()
                        .forEach(primary -> accounts.put(
                                primary, new Account(primary, plan.watched().getOrDefault(primary.node(), any)))));
    }

    /** What a load leaves free: 1% of the limit, but at most half of the room, so that a few keys fit into a nearly full server. */
    static long reserveOf(long maxBytes, long freeBytes) {
        return Math.max(
                0, Math.min(freeBytes / 2, Math.max(MIN_RESERVE_BYTES, Math.min(MAX_RESERVE_BYTES, maxBytes / 100))));
    }

    @Override
    public boolean watches(TargetNode primary) {
        return accounts.containsKey(primary);
    }

    @Override
    public boolean admitValue(TargetNode primary, int nameLength, Conversion value, Drain drain)
            throws IOException, RetryLaterException, InterruptedException {
        Account account = Objects.requireNonNull(accounts.get(primary));
        MemoryLayout layout = account.watched.layout;
        long bytes = layout.key(nameLength, true)
                + withBuffers(
                        layout, value.length(), KeySize.of(value, layout, 0).estimatedBytes());
        if (!account.tryCharge(bytes)) {
            drain.run();
            if (dividesValues
                    && value.isDivisible()
                    && bytes > MIN_RESERVE_BYTES
                    && 2 * bytes > account.headroom(LimitedNode.facts(primary))) {
                return false;
            }
            account.charge(bytes);
        }
        return true;
    }

    /** The request is freed before any other client's command runs. */
    private static long withBuffers(MemoryLayout layout, long requestBytes, long valueBytes) {
        return layout.spareBuffer(requestBytes) + Math.max(requestBytes, valueBytes);
    }

    @Override
    public void admitCommand(TargetNode primary, CommandWords words, Drain drain)
            throws RetryLaterException, InterruptedException {
        Account account = accounts.get(primary);
        if (account == null) {
            return;
        }
        long bytes = withBuffers(
                account.watched.layout,
                words.bytes(),
                ReplicatedCommand.of(words) == ReplicatedCommand.RESTORE
                        ? CommandSizes.ofRestore(words, context.targetFormat(), account.watched.layout, 0)
                                .estimatedBytes()
                        : words.bytes() + (long) BYTES_PER_WORD * words.count());
        if (!account.tryCharge(bytes)) {
            drain.run();
            account.charge(bytes);
        }
    }

    /** Charges what a command allocates beyond its own length: a copy of other keys, or a string up to an offset. */
    public void admitGrowth(TargetNode primary, int database, CommandWords words, Drain drain)
            throws RetryLaterException, InterruptedException {
        Account account = accounts.get(primary);
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (account == null || command == null) {
            return;
        }
        long extent = CommandSizes.extent(command, words);
        if (extent > 0) {
            DatabaseKey key = DatabaseKey.of(database, words.bytes(1));
            long charged = account.chargedLengths.getOrDefault(key, 0L);
            if (!account.tryCharge(Math.max(0, extent - charged))) {
                drain.run();
                account.charge(Math.max(0, extent - usage(primary, database, List.of(words.bytes(1)))[0]));
            }
            account.rememberLength(key, Math.max(charged, extent));
            return;
        }
        if (!account.chargedLengths.isEmpty() && command != ReplicatedCommand.PEXPIREAT) {
            Arrays.stream(command.keys().ifAny(words))
                    .forEach(place -> account.chargedLengths.remove(DatabaseKey.of(database, words.bytes(place))));
        }
        boolean derives = command.span() == CrossSlotRule.COMPUTED || command.span() == CrossSlotRule.DUPLICATED;
        if (derives && !account.tryCharge(account.watched.largestDerivedBytes)) {
            drain.run();
            long maxBytes = CommandSizes.maxDerivedBytes(
                    command, usage(primary, database, CommandSizes.inputsOf(command, words)));
            // A range or an intersection may be tiny, so it only brings the next measurement forward.
            long required = AS_LARGE_AS_INPUTS.contains(command)
                    ? maxBytes - replacedBytes(primary, database, command, words)
                    : 0;
            account.charge(Math.max(0, required));
            account.tryCharge(maxBytes - required);
        }
    }

    private static long replacedBytes(TargetNode primary, int database, ReplicatedCommand command, CommandWords words)
            throws RetryLaterException, InterruptedException {
        int other = EffectDecision.otherDatabase(command, words);
        return usage(primary, other < 0 ? database : other, List.of(words.bytes(command.written(words)[0])))[0];
    }

    private static long[] usage(TargetNode primary, int database, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        return keys.isEmpty()
                ? new long[0]
                : primary
                        .connection()
                        .askIn(
                                database,
                                keys.stream().map(TargetMemory::usageOf).toList(),
                                error -> !error.isPassing())
                        .stream()
                        .mapToLong(reply -> reply.number(0))
                        .toArray();
    }

    /** For the times in which the load writes nothing, but holds memory that its applications may come to need. */
    public void poll() throws RetryLaterException, InterruptedException {
        if (accounts.isEmpty() || context.now() - nextPollNanos < 0) {
            return;
        }
        long since = context.now();
        for (ServerFacts facts : primaries.facts()) {
            for (Account account : accounts.values()) {
                if (account.primary.node().equals(facts.address()) && account.headroom(facts) < 0) {
                    account.charge(0);
                }
            }
        }
        nextPollNanos = context.now() + intervalAfter(context.now() - since);
    }

    private static long intervalAfter(long roundTripNanos) {
        return Math.max(MIN_INTERVAL_NANOS, ROUND_TRIPS_PER_INTERVAL * roundTripNanos);
    }

    private final class Account {
        private static final int MAX_REMEMBERED = 10_000;

        /** Spares a bitmap a measurement for each of its bits. */
        final Map<DatabaseKey, Long> chargedLengths = new HashMap<>();

        final Watched watched;
        private final TargetNode primary;
        private long credit = -1;
        private long expiresAtNanos;

        /**
         * The load waits for reclaimed memory this far from the reserve, where a few client buffers cannot stop it. Zero once a wait has
         * timed out.
         */
        private long marginBytes;

        Account(TargetNode primary, Watched watched) {
            this.primary = primary;
            this.watched = watched;
            this.marginBytes = Math.min(watched.reserveBytes, MIN_RESERVE_BYTES) / 2;
        }

        void rememberLength(DatabaseKey key, long length) {
            if (chargedLengths.size() >= MAX_REMEMBERED) {
                chargedLengths.clear();
            }
            chargedLengths.put(key, length);
        }

        boolean tryCharge(long bytes) {
            credit -= bytes;
            return credit >= 0 && context.now() - expiresAtNanos < 0;
        }

        long headroom(ServerFacts facts) {
            long max = facts.number("maxmemory");
            return max == 0 ? Long.MAX_VALUE : max - LimitedNode.usedBytes(facts) - watched.reserveBytes;
        }

        /** Measures, so all earlier writes must have been answered. */
        void charge(long bytes) throws RetryLaterException, InterruptedException {
            long since = context.now();
            ServerFacts facts = LimitedNode.facts(primary);
            long roundTripNanos = context.now() - since;
            while (headroom(facts) < bytes + marginBytes) {
                boolean timedOut = context.now() - since > RECLAIM_NANOS;
                if (timedOut && headroom(facts) >= bytes) {
                    marginBytes = 0;
                    break;
                }
                if (timedOut || headroom(facts) < -watched.reserveBytes / 4) {
                    throw new TargetFullException(
                            "The load has stopped to leave the rest of the memory of " + primary.node()
                                    + " to its applications. It had " + TargetMemory.size(LimitedNode.usedBytes(facts))
                                    + " in use (maxmemory " + TargetMemory.size(facts.number("maxmemory")) + ")"
                                    + (bytes > MIN_RESERVE_BYTES
                                            ? ", and the next write needs " + TargetMemory.size(bytes)
                                            : "")
                                    + ". " + TargetMemory.advice(facts.mayEvict()));
                }
                Thread.sleep(POLL_MILLIS);
                facts = LimitedNode.facts(primary);
            }
            long free = headroom(facts) - bytes;
            long rehash = REHASH_BYTES_PER_KEY * facts.keyCount();
            credit = Math.max(Math.min(free, watched.reserveBytes / 4), (free - rehash) / CREDIT_DIVISOR);
            expiresAtNanos = context.now() + intervalAfter(roundTripNanos);
        }
    }
}
