package dev.lockstep.sync.internal.backup.memory;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Decides whether a load of files fits into the {@code maxmemory} of each target primary, and plans it. Any thread may add estimates.
 *
 * <p>The load is refused if even the lower bound of its data and its replication backlog does not fit. If only the estimate does not fit,
 * the {@link FitRequirement} decides.
 *
 * <p>The plan says whether files may be loaded in parallel, and which primaries are <em>guarded</em>: monitored during the load, to keep a
 * reserve free for applications. It also has the number of <em>rounds</em>. A load with {@code --existing keep} stages keys, and drops
 * those that it does not need. If memory is short, it passes over the files several times, with a part of the keys in each round.
 */
public final class TargetMemory {

    private static final int MAX_ROUNDS = 16;

    /** Because the estimate is generous, a round may use this percentage of the free memory even if the estimate leaves none spare. */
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

    /** What a flush does not free, such as scripts and the latency histogram of each command. A new server allocates it during the load. */
    private static final long RETAINED_BYTES = 1 << 20;

    /** MEMORY USAGE leaves out the expiry time, and the slots in the tables. */
    private static final int UNREPORTED_BYTES_PER_KEY = 56;

    /** The estimates for a group of files that share no key with any other files. */
    record FileGroup(Map<NodeAddress, MemoryEstimate> estimates, long sourceUsedBytes) {}

    /** A primary's free memory after the load has deleted the keys that it replaces: an upper bound, and a cautious estimate. */
    private record FreeMemory(long maxBytes, long estimatedBytes) {
        FreeMemory minus(long bytes) {
            return new FreeMemory(maxBytes - bytes, estimatedBytes - bytes);
        }
    }

    private final TargetNodes primaries;
    private final CopyOptions options;
    private final Consumer<String> warnings;
    private final boolean allowsEviction;
    private final boolean ignoresMemory;
    private final FitRequirement fit;
    private final boolean keepsExistingKeys;

    /** Whether applications may use other keys of the target during the load. */
    private final boolean targetMayBeInUse;

    /** The primaries that can run out of memory. */
    private final Map<NodeAddress, LimitedNode> limitedNodes = new HashMap<>();

    /** For the limited nodes whose backlog can still grow. */
    private final Map<NodeAddress, BacklogGrowth> backlogs = new HashMap<>();

    private final Map<Integer, FileGroup> groups = new ConcurrentSkipListMap<>();
    private boolean isCertainToFit = true;

    public TargetMemory(
            TargetNodes primaries,
            TargetAccess targetAccess,
            CopyOptions options,
            Consumer<String> warnings,
            boolean allowsEviction,
            boolean ignoresMemory,
            FitRequirement fit,
            boolean renamesKeys)
            throws RetryLaterException, InterruptedException {
        this.primaries = primaries;
        this.options = options;
        this.warnings = warnings;
        this.allowsEviction = allowsEviction;
        this.ignoresMemory = ignoresMemory;
        this.fit = ignoresMemory ? FitRequirement.NEVER : fit;
        this.keepsExistingKeys = options.existing == Existing.KEEP;
        this.targetMayBeInUse = keepsExistingKeys || (!options.selection.isAll() && options.existing != Existing.WIPE);
        for (TargetNode primary : primaries.all()) {
            ServerFacts facts = LimitedNode.readFacts(primary);
            boolean evicts = allowsEviction && facts.mayEvict();
            if (facts.text("maxmemory").isEmpty()) {
                reportDoubt(
                        "Cannot check whether the data fits: " + primary.address() + " does not report its maxmemory");
            } else if (facts.number("maxmemory") > 0
                    && !(evicts && facts.text("maxmemory_policy").startsWith("allkeys"))) {
                byte[] probeKey = ascii(options.selection.metadataKeys().probeKey(primaries.anySlotOf(primary)));
                limitedNodes.put(
                        primary.address(), LimitedNode.of(primary, facts, probeKey, targetAccess.format(), evicts));
                if (facts.unallocatedBacklogBytes() > 0) {
                    BacklogGrowth backlog = new BacklogGrowth(renamesKeys);
                    backlog.addDeletions(options.existing == Existing.REPLACE ? facts.keyCount() : 0);
                    backlogs.put(primary.address(), backlog);
                }
            }
        }
    }

    Map<NodeAddress, LimitedNode> limitedNodes() {
        return limitedNodes;
    }

    Map<NodeAddress, BacklogGrowth> backlogs() {
        return backlogs;
    }

    public boolean isLimited() {
        return !limitedNodes.isEmpty();
    }

    void addGroup(int number, FileGroup group) {
        groups.put(number, group);
    }

    /**
     * Makes the plan, and warns if the data may not fit.
     *
     * @param splitsValues whether a large collection may be built by several commands
     * @param knowsRemainingKeys false if keys that the estimates count as temporary may in fact remain after the load
     * @throws OperatorNeededException if the data certainly does not fit, or may not fit although that is required
     */
    public MemoryPlan plan(boolean splitsValues, boolean knowsRemainingKeys)
            throws RetryLaterException, InterruptedException {
        Map<TargetNode, Long> freed = estimateFreedBytes();
        Map<NodeAddress, MemoryGuard.NodeProfile> guardedNodes = new HashMap<>();
        boolean parallel = true;
        boolean lazyFree = true;
        boolean pieces = true;
        int rounds = 1;
        for (TargetNode primary : primaries.all()) {
            LimitedNode node = limitedNodes.get(primary.address());
            if (node == null) {
                continue;
            }
            ServerFacts facts = LimitedNode.readFacts(primary);
            // The estimate is for groups that are loaded one after another. In parallel, their peaks could coincide.
            MemoryEstimate estimate = estimatesOf(primary).reduce(MemoryEstimate.NONE, MemoryEstimate::followedBy);
            long sumOfPeaks = estimatesOf(primary)
                    .mapToLong(MemoryEstimate::estimatedPeakBytes)
                    .sum();
            FreeMemory free = freeMemoryOf(node, facts, freed.getOrDefault(primary, 0L));
            if (targetMayBeInUse && !node.evictsExpiring() && !ignoresMemory) {
                long reserve = MemoryGuard.reserveBytesFor(facts.number("maxmemory"), free.estimatedBytes);
                guardedNodes.put(
                        primary.address(),
                        new MemoryGuard.NodeProfile(node.layout(), reserve, estimate.largestDerivedBytes()));
                free = free.minus(reserve);
            }
            BacklogGrowth backlog =
                    backlogs.getOrDefault(primary.address(), new BacklogGrowth(/* renamesKeys= */ false));
            checkFit(node, facts, estimate, sumOfPeaks, backlog, free);
            free = free.minus(backlog.estimatedBytes(facts));
            // Each option needs room on every primary. Lazy freeing lets old and new values coexist, so it needs twice
            // the peak, unless a guard waits until the server has freed what was deleted.
            lazyFree &= guardedNodes.containsKey(primary.address()) || 2 * sumOfPeaks <= free.estimatedBytes;
            pieces &= backlog.pieceBytes(facts) <= Math.max(0, free.estimatedBytes - sumOfPeaks);
            parallel &= (targetMayBeInUse ? PARALLEL_SAFETY_FACTOR : 1) * sumOfPeaks <= free.estimatedBytes;
            if (keepsExistingKeys) {
                rounds = Math.max(rounds, roundsFor(estimate, sumOfPeaks, free));
            }
        }
        if (rounds > 1 && !knowsRemainingKeys) {
            rounds = MAX_ROUNDS;
        }
        return new MemoryPlan(rounds, parallel, isCertainToFit, splitsValues, lazyFree, pieces, guardedNodes);
    }

    private Stream<MemoryEstimate> estimatesOf(TargetNode primary) {
        return groups.values().stream()
                .map(group -> group.estimates.getOrDefault(primary.address(), MemoryEstimate.NONE));
    }

    /** Returns the number of rounds for which each round's temporary memory fits beside the final data. */
    private static int roundsFor(MemoryEstimate estimate, long sumOfPeaks, FreeMemory free) {
        long temporaryBytes = Math.max(0, sumOfPeaks - estimate.estimatedFinalBytes());
        long spareBytes = Math.max(
                free.estimatedBytes - estimate.estimatedFinalBytes(), free.estimatedBytes * MIN_ROUND_PERCENT / 100);
        long bytesPerRound = spareBytes - Math.min(LOAD_OVERHEAD_BYTES, spareBytes / 2);
        return (int) Math.min(MAX_ROUNDS, 1 + temporaryBytes / Math.max(1, bytesPerRound));
    }

    private void checkFit(
            LimitedNode node,
            ServerFacts facts,
            MemoryEstimate estimate,
            long sumOfPeaks,
            BacklogGrowth backlog,
            FreeMemory free)
            throws RetryLaterException, InterruptedException {
        if (estimate.minPeakBytes() > free.maxBytes && estimate.estimatedFinalBytes() <= free.estimatedBytes) {
            warn("The final data set would fit on the target, but its peak size while the AOF commands are replayed"
                    + " would not. Load the files into a larger spare server first, and then load that server's RDB"
                    + " snapshot");
        }
        // The backlog may still be short at the data's peak, so the lower bound adds it only to the final size.
        long minFinalBytes = estimate.minFinalBytes() + backlog.minBytes(facts);
        long growthBytes = backlog.estimatedBytes(facts);
        if (keepsExistingKeys) {
            // Assume the full peak despite the rounds, since keys that are derived from each other may all fall into
            // one round.
            warnOrRefuse(facts, minFinalBytes, sumOfPeaks + growthBytes, growthBytes, free);
        } else {
            long sourceBytes = node.evictsExpiring() ? 0 : sourceUsedPerPrimary();
            long minBytes = Math.max(estimate.minPeakBytes(), minFinalBytes);
            long estimatedBytes = Math.max(estimate.estimatedPeakBytes() + growthBytes, sourceBytes);
            warnOrRefuse(facts, minBytes, estimatedBytes, growthBytes, free);
        }
    }

    /** The source's memory usage per target primary. It includes what no estimate covers, such as the data of modules. */
    private long sourceUsedPerPrimary() {
        return options.selection.isAll()
                ? groups.values().stream().mapToLong(FileGroup::sourceUsedBytes).sum()
                        / primaries.all().size()
                : 0;
    }

    /**
     * Computes the free memory after the load has deleted existing keys of the reported size {@code freedBytes}. The server then still uses
     * {@code minUsed} at best, and {@code estimatedUsed} by a cautious estimate.
     */
    private FreeMemory freeMemoryOf(LimitedNode node, ServerFacts facts, long freedBytes) {
        long max = facts.number("maxmemory");
        long clientBufferBytes = facts.number("mem_clients_normal");
        long used = LimitedNode.usedBytes(facts) - clientBufferBytes;
        // All data counts as freed if the server may evict it, or is still freeing it after a flush by the operator.
        boolean isFreeing = !targetMayBeInUse && facts.number("lazyfree_pending_objects") > 0;
        long freed = node.evictsExpiring() || isFreeing ? used : Math.min(used, freedBytes);
        long backlog = Math.min(facts.number("mem_replication_backlog"), facts.number("repl_backlog_size"));
        long emptyServerBytes = facts.number("used_memory_startup") + backlog;
        long minUsed = Math.max(emptyServerBytes, used - (long) (freed * MAX_FREED_RATIO) - UNREPORTED_CLIENT_BYTES);
        long remaining = freed == used ? 0 : used - (long) (freed * MIN_FREED_RATIO);
        long estimatedUsed = Math.max(emptyServerBytes + RETAINED_BYTES, remaining) + clientBufferBytes;
        return new FreeMemory(max - minUsed, max - estimatedUsed);
    }

    private void warnOrRefuse(ServerFacts facts, long minBytes, long estimatedBytes, long backlogBytes, FreeMemory free)
            throws RetryLaterException, InterruptedException {
        if (estimatedBytes <= Math.max(0, free.estimatedBytes)) {
            return;
        }
        // A server without used_memory_startup is another product, and may keep its data in any way.
        boolean cannotFit = minBytes > free.maxBytes && facts.number("used_memory_startup") > 0;
        String need = cannotFit
                ? "needs at least " + formatMegabytes(minBytes)
                : "may need " + formatMegabytes(estimatedBytes);
        String text = "Loading the data " + need + " of memory, but " + facts.address() + " has room for "
                + formatMegabytes(free.estimatedBytes) + " (maxmemory " + formatMegabytes(facts.number("maxmemory"))
                + "). " + advice(facts.mayEvict() && !allowsEviction)
                + (backlogBytes > LOAD_OVERHEAD_BYTES
                        ? ". Lowering repl-backlog-size also helps: the replication backlog accounts for up to "
                                + formatMegabytes(backlogBytes) + " of the required memory"
                        : "");
        if (cannotFit && !ignoresMemory) {
            throw new OperatorNeededException(text + ". Use --ignore-target-memory to try anyway");
        }
        reportDoubt(text);
    }

    /** Reports that the data may not fit: throws if the {@link FitRequirement} demands a fit, and otherwise warns. */
    private void reportDoubt(String text) throws RetryLaterException, InterruptedException {
        if (fit == FitRequirement.ALWAYS) {
            throw new OperatorNeededException(text + ". To try anyway, use --no-require-fit");
        }
        if (fit == FitRequirement.IF_DELETING && deletesKeys()) {
            throw new OperatorNeededException(text + ". The load deletes the target's keys first, so a failure would"
                    + " lose them. To take that risk, use --no-require-fit");
        }
        warn(text);
    }

    private boolean deletesKeys() throws RetryLaterException, InterruptedException {
        return switch (options.existing) {
            case WIPE -> primaries.keyCount() > MetadataKeys.LEASE_KEY_COUNT;
            case REPLACE -> new TargetSweep(primaries, SlotSets.all(), options.selection).hasKeys();
            case FAIL, KEEP -> false;
        };
    }

    static String advice(boolean suggestsEviction) {
        return "Raise its maxmemory, or select fewer keys"
                + (suggestsEviction ? ". For a cache that may lose keys, use --allow-eviction" : "");
    }

    /** Also marks the fit as uncertain in the plan. */
    private void warn(String text) {
        isCertainToFit = false;
        warnings.accept(text);
    }

    /** Estimates the bytes that each primary frees by deleting existing keys before the load; Long.MAX_VALUE stands for all of its data. */
    private Map<TargetNode, Long> estimateFreedBytes() throws RetryLaterException, InterruptedException {
        Map<TargetNode, Long> freed = new HashMap<>();
        boolean replaces = options.existing == Existing.REPLACE;
        if (options.existing == Existing.WIPE || (replaces && options.selection.isAll())) {
            long bytes =
                    limitedNodes.isEmpty() || primaries.keyCount() <= MetadataKeys.LEASE_KEY_COUNT ? 0 : Long.MAX_VALUE;
            primaries.all().forEach(primary -> freed.put(primary, bytes));
        } else if (replaces && !limitedNodes.isEmpty()) {
            TargetKeyScan.PageHandler measuring = (primary, _, keys) -> {
                if (limitedNodes.containsKey(primary.address()) && !keys.isEmpty()) {
                    for (Reply size : primary.connection().callAll(memoryUsageCommands(keys))) {
                        long bytes = size instanceof Reply.Failure
                                ? Long.MAX_VALUE
                                : size.number(0) + UNREPORTED_BYTES_PER_KEY;
                        freed.merge(primary, bytes, (a, b) -> a + b < 0 ? Long.MAX_VALUE : a + b); // saturates
                    }
                }
            };
            TargetKeyScan.of(primaries, SlotSets.all(), options.selection, measuring)
                    .run();
        }
        return freed;
    }

    static List<RespCommand> memoryUsageCommands(List<byte[]> keys) {
        return keys.stream().map(TargetMemory::memoryUsageCommand).toList();
    }

    static RespCommand memoryUsageCommand(byte[] key) {
        return RespCommand.of(ascii("MEMORY"), ascii("USAGE"), key, ascii("SAMPLES"), ascii("200"));
    }

    static String formatMegabytes(long bytes) {
        return String.format(Locale.ROOT, "%,.1f MB", Math.max(0, bytes) / (double) (1 << 20));
    }
}
