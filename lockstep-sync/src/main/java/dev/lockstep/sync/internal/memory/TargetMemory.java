package dev.lockstep.sync.internal.memory;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Stream;

/** Compares what a load takes with the {@code maxmemory} of each primary of the target. Any thread may add estimates. */
public final class TargetMemory {

    private static final int MAX_ROUNDS = 16;

    /** The estimate is generous, so a round counts on this share of the free memory even if none seems to be left. */
    private static final int MIN_ROUND_PERCENT = 4;

    /** What a server allocates for the load itself: the buffers of its connections, and a latency histogram for each new command. */
    private static final long LOAD_OVERHEAD_BYTES = 1 << 20;

    /** A {@link MemoryGuard} knows only its own thread's writes, so parallel loads need a margin. */
    private static final int PARALLEL_SAFETY_FACTOR = 2;

    /** MEMORY USAGE samples, so removing keys frees between these multiples of what it reports. */
    private static final double MIN_FREED_RATIO = 2.0 / 3;

    private static final double MAX_FREED_RATIO = 9.0 / 8;

    /** INFO reports the buffers of connections late and in part. */
    private static final long UNREPORTED_CLIENT_BYTES = 256 << 10;

    /** What a flush does not free, such as scripts and the latency histogram of each command. */
    private static final long RETAINED_BYTES = 1 << 20;

    /** MEMORY USAGE leaves out the expiry time, and the slots in the tables. */
    private static final int UNREPORTED_BYTES_PER_KEY = 56;

    /** Of files that have no key in common with any others. */
    record Group(Map<NodeAddress, Estimate> estimates, long sourceUsedBytes) {}

    /** The bytes that a primary has free once the load has removed what it replaces. */
    private record FreeMemory(long maxBytes, long estimatedBytes) {
        FreeMemory minus(long bytes) {
            return new FreeMemory(maxBytes - bytes, estimatedBytes - bytes);
        }
    }

    private final TargetNodes primaries;
    private final CopyContext context;
    private final boolean allowsEviction;
    private final boolean ignoresMemory;
    private final boolean keeps;

    /** Whether applications may use other keys of the target during the load. */
    private final boolean sharesTarget;

    private final Map<NodeAddress, LimitedNode> limited = new HashMap<>();
    private final Map<Integer, Group> groups = new ConcurrentSkipListMap<>();
    private boolean isCertain = true;

    public TargetMemory(TargetNodes primaries, CopyContext context, boolean allowsEviction, boolean ignoresMemory)
            throws RetryLaterException, InterruptedException {
        this.primaries = primaries;
        this.context = context;
        this.allowsEviction = allowsEviction;
        this.ignoresMemory = ignoresMemory;
        this.keeps = context.options().existing == Existing.KEEP;
        this.sharesTarget = keeps || (!context.selection().isAll() && context.options().existing != Existing.WIPE);
        for (TargetNode primary : primaries.all()) {
            ServerFacts facts = LimitedNode.facts(primary);
            boolean evicts = allowsEviction && facts.mayEvict();
            if (facts.text("maxmemory").isEmpty()) {
                warn("It could not be checked whether the data fit: " + primary.node()
                        + " does not tell its maxmemory");
            } else if (facts.number("maxmemory") > 0
                    && !(evicts && facts.text("maxmemory_policy").startsWith("allkeys"))) {
                byte[] trialKey = ascii(context.own().trial(primaries.slotOf(primary)));
                limited.put(primary.node(), LimitedNode.of(primary, facts, trialKey, context.targetFormat(), evicts));
            }
        }
    }

    Map<NodeAddress, LimitedNode> limited() {
        return limited;
    }

    public boolean isLimited() {
        return !limited.isEmpty();
    }

    void add(int number, Group group) {
        groups.put(number, group);
    }

    /**
     * @param knowsRemainingKeys false if keys that were counted as temporary may stay
     * @throws OperatorNeededException if the data surely do not fit
     */
    public MemoryPlan plan(boolean dividesValues, boolean knowsRemainingKeys)
            throws RetryLaterException, InterruptedException {
        Map<TargetNode, Long> freed = freed();
        Map<NodeAddress, MemoryGuard.Watched> watched = new HashMap<>();
        boolean parallel = true;
        int rounds = 1;
        for (TargetNode primary : primaries.all()) {
            LimitedNode node = limited.get(primary.node());
            if (node == null) {
                continue;
            }
            ServerFacts facts = LimitedNode.facts(primary);
            Estimate need = estimatesOf(primary).reduce(Estimate.NONE, Estimate::then);
            long sumOfPeaks =
                    estimatesOf(primary).mapToLong(Estimate::estimatedBytes).sum();
            FreeMemory free = freeMemoryOf(node, facts, freed.getOrDefault(primary, 0L));
            if (sharesTarget && !node.evictsExpiring() && !ignoresMemory) {
                long reserve = MemoryGuard.reserveOf(facts.number("maxmemory"), free.estimatedBytes);
                watched.put(
                        primary.node(), new MemoryGuard.Watched(node.layout(), reserve, need.largestDerivedBytes()));
                free = free.minus(reserve);
            }
            checkFit(node, facts, need, sumOfPeaks, free);
            parallel &= (sharesTarget ? PARALLEL_SAFETY_FACTOR : 1) * sumOfPeaks <= free.estimatedBytes;
            if (keeps) {
                rounds = Math.max(rounds, roundsFor(need, sumOfPeaks, free));
            }
        }
        return new MemoryPlan(
                rounds > 1 && !knowsRemainingKeys ? MAX_ROUNDS : rounds, parallel, isCertain, dividesValues, watched);
    }

    private Stream<Estimate> estimatesOf(TargetNode primary) {
        return groups.values().stream().map(group -> group.estimates.getOrDefault(primary.node(), Estimate.NONE));
    }

    private static int roundsFor(Estimate need, long sumOfPeaks, FreeMemory free) {
        long temporaryBytes = Math.max(0, sumOfPeaks - need.estimatedFinalBytes());
        long spareBytes = Math.max(
                free.estimatedBytes - need.estimatedFinalBytes(), free.estimatedBytes * MIN_ROUND_PERCENT / 100);
        long bytesPerRound = spareBytes - Math.min(LOAD_OVERHEAD_BYTES, spareBytes / 2);
        return (int) Math.min(MAX_ROUNDS, 1 + temporaryBytes / Math.max(1, bytesPerRound));
    }

    private void checkFit(LimitedNode node, ServerFacts facts, Estimate need, long sumOfPeaks, FreeMemory free) {
        if (need.minBytes() > free.maxBytes && need.estimatedFinalBytes() <= free.estimatedBytes) {
            warn(
                    "The data would fit as they are at the end, but were larger on the way. Load them into a larger spare server, and then load its snapshot");
        }
        if (keeps) {
            warnOrRefuse(facts, need.minFinalBytes(), sumOfPeaks, free); // linked keys may all fall into one round
        } else {
            long sourceBytes = node.evictsExpiring() ? 0 : sourceUsedPerPrimary();
            warnOrRefuse(facts, need.minBytes(), Math.max(need.estimatedBytes(), sourceBytes), free);
        }
    }

    /** It includes what no estimate knows, such as the data of modules. */
    private long sourceUsedPerPrimary() {
        return context.selection().isAll()
                ? groups.values().stream().mapToLong(Group::sourceUsedBytes).sum()
                        / primaries.all().size()
                : 0;
    }

    private FreeMemory freeMemoryOf(LimitedNode node, ServerFacts facts, long freedBytes) {
        long max = facts.number("maxmemory");
        long clients = facts.number("mem_clients_normal");
        long used = LimitedNode.usedBytes(facts) - clients;
        // A flush that the operator has just made may still be freeing its memory.
        boolean isFreeing = !sharesTarget && facts.number("lazyfree_pending_objects") > 0;
        long freed = node.evictsExpiring() || isFreeing ? used : Math.min(used, freedBytes);
        long backlog = Math.min(facts.number("mem_replication_backlog"), facts.number("repl_backlog_size"));
        long empty = facts.number("used_memory_startup") + backlog;
        long minUsed = Math.max(empty, used - (long) (freed * MAX_FREED_RATIO) - UNREPORTED_CLIENT_BYTES);
        long remaining = freed == used ? 0 : used - (long) (freed * MIN_FREED_RATIO);
        long estimatedUsed = Math.max(Math.min(used, empty + RETAINED_BYTES), remaining) + clients;
        return new FreeMemory(max - minUsed, max - estimatedUsed);
    }

    private void warnOrRefuse(ServerFacts facts, long minBytes, long estimatedBytes, FreeMemory free) {
        if (estimatedBytes <= Math.max(0, free.estimatedBytes)) {
            return;
        }
        // A server without used_memory_startup is another product, and may keep its data in any way.
        boolean cannotFit = minBytes > free.maxBytes && facts.number("used_memory_startup") > 0;
        String text = "The load "
                + (cannotFit ? "needs at least " + size(minBytes) : "may need " + size(estimatedBytes))
                + " of memory, and " + facts.address() + " has room for " + size(free.estimatedBytes) + " (maxmemory "
                + size(facts.number("maxmemory")) + "). " + advice(facts.mayEvict() && !allowsEviction);
        if (cannotFit && !ignoresMemory) {
            throw new OperatorNeededException(text + ". --ignore-target-memory tries it all the same");
        }
        warn(text);
    }

    static String advice(boolean suggestsEviction) {
        return "Raise its maxmemory, or select fewer keys"
                + (suggestsEviction ? ". For a cache that may lose keys, use --allow-eviction" : "");
    }

    private void warn(String text) {
        isCertain = false;
        context.leftOut().accept(text);
    }

    /** About how many bytes each primary frees before the load; Long.MAX_VALUE for all. */
    private Map<TargetNode, Long> freed() throws RetryLaterException, InterruptedException {
        Map<TargetNode, Long> freed = new HashMap<>();
        boolean replaces = context.options().existing == Existing.REPLACE;
        if (context.options().existing == Existing.WIPE
                || (replaces && context.selection().isAll())) {
            long bytes = limited.isEmpty() || primaries.keyCount() <= OwnKeys.LEASE_KEY_COUNT ? 0 : Long.MAX_VALUE;
            primaries.all().forEach(primary -> freed.put(primary, bytes));
        } else if (replaces && !limited.isEmpty()) {
            KeyWalk.of(primaries, SlotSets.all(), context.selection(), (primary, database, keys) -> {
                        if (limited.containsKey(primary.node()) && !keys.isEmpty()) {
                            for (Reply size : primary.connection()
                                    .askAll(keys.stream()
                                            .map(TargetMemory::usageOf)
                                            .toList())) {
                                long bytes = size instanceof Reply.Failure
                                        ? Long.MAX_VALUE
                                        : size.number(0) + UNREPORTED_BYTES_PER_KEY;
                                freed.merge(primary, bytes, (a, b) -> a + b < 0 ? Long.MAX_VALUE : a + b);
                            }
                        }
                    })
                    .run();
        }
        return freed;
    }

    static CommandWords usageOf(byte[] key) {
        return CommandWords.of(ascii("MEMORY"), ascii("USAGE"), key, ascii("SAMPLES"), ascii("200"));
    }

    static String size(long bytes) {
        return String.format(Locale.ROOT, "%,.1f MB", Math.max(0, bytes) / (double) (1 << 20));
    }
}
