package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.KeyWalk;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** Compares what a load takes with the {@code maxmemory} of each primary of the target. Confined to one thread. */
final class TargetMemory {

    /** The places in the tables of all {@link MemoryNeed}s together; 8 bytes each. */
    private static final int PLACES = 1 << 20;

    /** A key that expires within this time may be gone before the load ends. */
    private static final long SOON_MILLIS = 600_000;

    private record Node(ServerFacts facts, MemoryNeed need, boolean evictsExpiring) {}

    private final TargetNodes primaries;
    private final CopyContext context;
    private final boolean allowsEviction;
    private final Map<TargetNode, Node> limited = new HashMap<>();

    /** What each group of files needs at each primary that has a limit, by the number of the group. */
    private final Map<Integer, Map<NodeAddress, MemoryNeed.Bytes>> needs = new TreeMap<>();

    private long sourceUsed;
    private boolean hasRoomForAllPeaks = true;

    TargetMemory(TargetNodes primaries, CopyContext context, boolean allowsEviction)
            throws RetryLaterException, InterruptedException {
        this.primaries = primaries;
        this.context = context;
        this.allowsEviction = allowsEviction;
        for (TargetNode primary : primaries.all()) {
            ServerConnection node = primary.connection();
            ServerFacts facts = ServerFacts.of(primary.node(), node.ask("INFO"), Map.of());
            boolean evicts = allowsEviction && facts.mayEvict();
            if (facts.text("maxmemory").isEmpty()) {
                context.leftOut()
                        .accept("It could not be checked whether the data fit: " + primary.node()
                                + " does not tell its maxmemory");
            } else if (facts.number("maxmemory") > 0
                    && !(evicts && facts.text("maxmemory_policy").startsWith("allkeys"))) {
                MemoryNeed need = new MemoryNeed(
                        PLACES / primaries.all().size(),
                        setting(
                                node,
                                "*set-max-*-entries",
                                Long.MAX_VALUE,
                                setting(node, "hash-max-*-entries", Long.MAX_VALUE, 0)),
                        setting(node, "list-compress-depth", 1, 0) > 0,
                        !facts.version().isValkey()
                                && facts.number("arch_bits") == Long.SIZE
                                && !facts.version().atLeast(8, 2));
                limited.put(primary, new Node(facts, need, evicts));
            }
        }
    }

    /** The largest of the settings that match, and no less than {@code atLeast}. */
    static long setting(ServerConnection node, String pattern, long ifHidden, long atLeast)
            throws RetryLaterException, InterruptedException {
        List<Reply> reply = node.askOrError("CONFIG", "GET", pattern).elements();
        long largest = reply.isEmpty() ? ifHidden : atLeast;
        for (int i = 1; i < reply.size(); i += 2) {
            String number = String.valueOf(reply.get(i).string());
            largest = Math.max(largest, number.matches("\\d{1,18}") ? Long.parseLong(number) : ifHidden);
        }
        return largest;
    }

    /** @param expireAt as it is written; negative if the key does not expire */
    void value(int slot, byte[] key, Conversion value, long expireAt)
            throws IOException, RetryLaterException, InterruptedException {
        Node node = limited.get(primaries.of(slot));
        if (node != null
                && (expireAt < 0
                        || (!node.evictsExpiring
                                && expireAt - SOON_MILLIS > context.wallClock().getAsLong()))) {
            node.need.value(key, value.size(), expireAt >= 0);
        }
    }

    void command(int slot, CommandWords words) {
        Node node = limited.get(primaries.of(slot));
        if (node != null && !node.evictsExpiring) {
            node.need.command(words);
        }
    }

    void crossing(Effect.Across effect) {
        Effect.Keyed keyed = effect.keyed();
        for (Node node : limited.values()) {
            if (keyed == null) {
                node.need.flush();
            } else {
                node.need.command(keyed.words());
            }
        }
    }

    /** Notes how much memory the server of a snapshot had in use, buffers and all. */
    void sourceUsed(long bytes) {
        sourceUsed += bytes;
    }

    /** The files since the last call have no key in common with any others. */
    void endGroup(int number) {
        Map<NodeAddress, MemoryNeed.Bytes> ofGroup = new HashMap<>();
        limited.forEach((primary, node) -> ofGroup.put(primary.node(), node.need.end()));
        needs.put(number, ofGroup);
    }

    /** Adds the groups that another thread has checked. */
    void add(TargetMemory other) {
        needs.putAll(other.needs);
        sourceUsed += other.sourceUsed;
    }

    /** Whether the data probably fit even if all groups need their most at the same time. Valid after {@link #judge}. */
    boolean hasRoomForAllPeaks() {
        return hasRoomForAllPeaks;
    }

    /** @throws OperatorNeededException if the data surely do not fit */
    void judge() throws RetryLaterException, InterruptedException {
        Map<TargetNode, Long> freed = freed();
        boolean keeps = context.options().existing == Existing.KEEP;
        for (Map.Entry<TargetNode, Node> each : limited.entrySet()) {
            ServerFacts facts = each.getValue().facts;
            List<MemoryNeed.Bytes> groups = needs.values().stream()
                    .map(group -> group.getOrDefault(each.getKey().node(), MemoryNeed.Bytes.NONE))
                    .toList();
            MemoryNeed.Bytes need = groups.stream().reduce(MemoryNeed.Bytes.NONE, MemoryNeed.Bytes::then);
            long most = facts.number("maxmemory");
            long empty = facts.number("used_memory_startup");
            long used = facts.number("used_memory")
                    - facts.number("mem_not_counted_for_evict")
                    - facts.number("mem_clients_normal");
            long gone = each.getValue().evictsExpiring ? used : freed.getOrDefault(each.getKey(), 0L);
            // MEMORY USAGE is an estimate, and leaves out the tables.
            long room = most - Math.max(empty, used - 2 * gone);
            long likelyRoom = most - Math.max(empty, used - gone);
            hasRoomForAllPeaks &=
                    groups.stream().mapToLong(MemoryNeed.Bytes::likely).sum() <= likelyRoom;
            boolean isWhole = context.selection().isAll() && !keeps && !each.getValue().evictsExpiring;
            long likely = Math.max(
                    need.likely(), isWhole ? sourceUsed / primaries.all().size() : 0);
            String has = facts.address() + " has room for " + size(likelyRoom) + " (maxmemory " + size(most)
                    + "). Raise its maxmemory, or select fewer keys"
                    + (facts.mayEvict() && !allowsEviction
                            ? ". For a cache that may lose keys, use --allow-eviction"
                            : "");
            // A server without used_memory_startup is another product, and may keep its data in any way.
            if (need.least() > room && empty > 0) {
                throw new OperatorNeededException(
                        "The load needs at least " + size(need.least()) + " of memory, and " + has);
            }
            if (likely > likelyRoom) {
                String doubt = "The load may need " + size(likely) + " of memory, and " + has;
                if (keeps && facts.mayEvict() && !allowsEviction) {
                    throw new OperatorNeededException(doubt + ". The server would evict keys that are to be kept");
                }
                context.leftOut().accept(doubt);
            }
        }
    }

    /** About how many bytes each primary frees before the load. */
    private Map<TargetNode, Long> freed() throws RetryLaterException, InterruptedException {
        Map<TargetNode, Long> freed = new HashMap<>();
        boolean isRemoved = context.options().existing == Existing.REPLACE;
        if (context.options().existing == Existing.WIPE
                || (isRemoved && context.selection().isAll())) {
            limited.forEach((primary, node) -> freed.put(primary, node.facts.number("used_memory")));
        } else if (isRemoved && !limited.isEmpty()) {
            KeyWalk walk = KeyWalk.of(primaries, SlotSets.all(), context.selection(), (primary, database, keys) -> {
                Node limit = limited.get(primary);
                if (limit != null && !keys.isEmpty()) {
                    List<CommandWords> sizes = keys.stream()
                            .map(key -> CommandWords.of(ascii("MEMORY"), ascii("USAGE"), key))
                            .toList();
                    long all = limit.facts.number("used_memory");
                    for (Reply size : primary.connection().askAll(sizes)) {
                        freed.merge(
                                primary,
                                size instanceof Reply.Failure ? all : size.number(0),
                                (a, b) -> Math.min(all, a + b));
                    }
                }
            });
            walk.run();
        }
        return freed;
    }

    private static String size(long bytes) {
        return String.format(Locale.ROOT, "%,.1f MB", Math.max(0, bytes) / (double) (1 << 20));
    }
}
