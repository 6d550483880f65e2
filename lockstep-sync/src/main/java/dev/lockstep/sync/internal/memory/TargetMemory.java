package dev.lockstep.sync.internal.memory;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.KeyWalk;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/** Compares what a load takes with the {@code maxmemory} of each primary of the target. Any thread may add estimates. */
public final class TargetMemory {

    private static final int MAX_ROUNDS = 16;

    /** INFO reports the buffers of connections late and in part. */
    private static final long UNREPORTED_CLIENT_BYTES = 256 << 10;

    /** What a flush does not free, such as scripts and the latency histogram of each command. */
    private static final long RETAINED_BYTES = 1 << 20;

    /** MEMORY USAGE leaves out the expiry time, and the slots in the tables. */
    private static final int UNREPORTED_BYTES_PER_KEY = 56;

    /** Of files that have no key in common with any others. */
    record Group(Map<NodeAddress, Estimate> estimates, long sourceUsedBytes) {}

    /** The bytes that a primary has free once the load has removed what it replaces. */
    private record Room(long atMost, long likely) {}

    private final TargetNodes primaries;
    private final CopyContext context;
    private final boolean allowsEviction;
    private final boolean ignoresMemory;
    private final boolean keeps;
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
        boolean sharesTarget = keeps || (!context.selection().isAll() && context.options().existing != Existing.WIPE);
        boolean parallel = true;
        int rounds = 1;
        for (TargetNode primary : primaries.all()) {
            LimitedNode node = limited.get(primary.node());
            if (node == null) {
                continue;
            }
            ServerFacts facts = LimitedNode.facts(primary);
            List<Estimate> estimates = groups.values().stream()
                    .map(group -> group.estimates.getOrDefault(primary.node(), Estimate.NONE))
                    .toList();
            Estimate need = estimates.stream().reduce(Estimate.NONE, Estimate::then);
            long allPeaks = estimates.stream().mapToLong(Estimate::likely).sum();
            // A flush that the operator has just made may still be freeing its memory.
            boolean isFreeing = !sharesTarget && facts.number("lazyfree_pending_objects") > 0;
            Room room = roomOf(
                    facts, node.evictsExpiring() || isFreeing ? Long.MAX_VALUE : freed.getOrDefault(primary, 0L));
            if (sharesTarget && !node.evictsExpiring() && !ignoresMemory) {
                long reserve = MemoryGuard.reserveOf(facts.number("maxmemory"), room.likely);
                watched.put(primary.node(), new MemoryGuard.Watched(node.layout(), reserve, need.largestDerived()));
                room = new Room(room.atMost - reserve, room.likely - reserve);
            }
            parallel &= (sharesTarget ? 2 * allPeaks : allPeaks) <= room.likely;
            if (need.least() > room.atMost && need.likelyAtEnd() <= room.likely) {
                warn(
                        "The data would fit as they are at the end, but were larger on the way. Load them into a larger spare server, and then load its snapshot");
            }
            if (keeps) {
                long temporary = allPeaks - need.likelyAtEnd();
                long perRound = Math.max(room.likely - need.likelyAtEnd(), room.likely / 25);
                int needed = (int) Math.min(MAX_ROUNDS, 1 + Math.max(0, temporary) / Math.max(1, perRound));
                rounds = Math.max(rounds, needed > 1 && !knowsRemainingKeys ? MAX_ROUNDS : needed);
                judge(facts, need.leastAtEnd(), allPeaks, room); // linked keys may all fall into one round

            } else {
                judge(
                        facts,
                        need.least(),
                        Math.max(need.likely(), node.evictsExpiring() ? 0 : sourceUsedPerPrimary()),
                        room);
            }
        }
        return new MemoryPlan(rounds, parallel, isCertain, dividesValues, watched);
    }

    /** It includes what no estimate knows, such as the data of modules. */
    private long sourceUsedPerPrimary() {
        return context.selection().isAll()
                ? groups.values().stream().mapToLong(Group::sourceUsedBytes).sum()
                        / primaries.all().size()
                : 0;
    }

    private static Room roomOf(ServerFacts facts, long freedBytes) {
        long max = facts.number("maxmemory");
        long clients = facts.number("mem_clients_normal");
        long used = LimitedNode.usedBytes(facts) - clients;
        long freed = Math.min(used, freedBytes);
        long backlog = Math.min(facts.number("mem_replication_backlog"), facts.number("repl_backlog_size"));
        long empty = facts.number("used_memory_startup") + backlog;
        // MEMORY USAGE is an estimate.
        return new Room(
                max - Math.max(empty, used - freed - freed / 8 - UNREPORTED_CLIENT_BYTES),
                max
                        - Math.max(
                                Math.min(used, empty + RETAINED_BYTES), used - freed + (freed == used ? 0 : freed / 3))
                        - clients);
    }

    private void judge(ServerFacts facts, long least, long likely, Room room) {
        if (likely <= Math.max(0, room.likely)) {
            return;
        }
        // A server without used_memory_startup is another product, and may keep its data in any way.
        boolean cannotFit = least > room.atMost && facts.number("used_memory_startup") > 0;
        String text = "The load " + (cannotFit ? "needs at least " + size(least) : "may need " + size(likely))
                + " of memory, and " + facts.address() + " has room for " + size(room.likely) + " (maxmemory "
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
            long bytes = limited.isEmpty() || hasOnlyTheLease() ? 0 : Long.MAX_VALUE;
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

    private boolean hasOnlyTheLease() throws RetryLaterException, InterruptedException {
        return primaries.facts().stream().mapToLong(LimitedNode::keyCount).sum() <= 2;
    }

    static CommandWords usageOf(byte[] key) {
        return CommandWords.of(ascii("MEMORY"), ascii("USAGE"), key, ascii("SAMPLES"), ascii("200"));
    }

    static String size(long bytes) {
        return String.format(Locale.ROOT, "%,.1f MB", Math.max(0, bytes) / (double) (1 << 20));
    }
}
