package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ScanPage;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.Keyspace;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Scans the target's keys in some slots, page by page, and skips the copy's own keys. Confined to one thread; the target may be
 * written to between two pages.
 */
public final class KeyWalk {
    /* The scan sees every key that exists throughout, unless its slot moves from a node that is not scanned yet to one that is. So
     * each node is asked for its slots before and after. If they differ, or slots are moving, the scan fails. */

    private static final CommandWords KEYSPACE = CommandWords.of("INFO", "keyspace");

    /** Handles the keys of one page, while their database is selected. */
    public interface Step {
        void take(TargetNode primary, int database, List<byte[]> keys) throws RetryLaterException, InterruptedException;
    }

    private record Place(TargetNode primary, int database) {}

    private final TargetNodes primaries;
    private final BitSet slots;
    private final Selection selection;
    private final Step step;
    private final ArrayDeque<Place> left = new ArrayDeque<>();
    private final Map<TargetNode, BitSet> owned;
    private String cursor = ScanPage.START;

    /** @param slots the slots of the keys' names at the source, even if that is not a cluster */
    public static KeyWalk of(TargetNodes primaries, BitSet slots, Selection selection, Step step)
            throws RetryLaterException, InterruptedException {
        return new KeyWalk(primaries, slots, selection, -1, false, step);
    }

    /**
     * @param only the only database; -1 for all
     * @param expiring whether to skip a database in which no key expires except the copy's own lease
     */
    public KeyWalk(TargetNodes primaries, BitSet slots, Selection selection, int only, boolean expiring, Step step)
            throws RetryLaterException, InterruptedException {
        this.primaries = primaries;
        this.slots = selection.slots();
        this.slots.and(slots);
        this.selection = selection;
        this.step = step;
        this.owned = primaries.isSharded() ? slotsOfEach(primaries) : Map.of();
        for (Place place : places(expiring)) {
            if ((only < 0 || place.database() == only)
                    && selection.hasDatabase(place.database())
                    && mayHaveKeys(place.primary())) {
                left.add(place);
            }
        }
    }

    /** A key that is not renamed has the same slot on both sides. */
    private boolean mayHaveKeys(TargetNode primary) {
        BitSet ofNode = owned.get(primary);
        return ofNode == null || selection.map().renames() || ofNode.intersects(slots);
    }

    /** @throws RetryLaterException if a walk could not begin, because a slot of this sharded target is open */
    public static void requireNoOpenSlots(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        slotsOfEach(primaries);
    }

    public void run() throws RetryLaterException, InterruptedException {
        while (page()) {
            // each page is handled by the step
        }
    }

    /** Handles the next page; false if it was the last. */
    public boolean page() throws RetryLaterException, InterruptedException {
        Place place = left.peek();
        if (place != null) {
            take(place);
        }
        if (left.isEmpty() && primaries.isSharded() && !slotsOfEach(primaries).equals(owned)) {
            throw moving("");
        }
        return !left.isEmpty();
    }

    private void take(Place place) throws RetryLaterException, InterruptedException {
        ServerConnection node = place.primary().connection();
        ScanPage page = node.scanAll(place.database(), cursor);
        cursor = page.cursor();
        List<byte[]> keys = new ArrayList<>(page.keys());
        keys.removeIf(key -> !isSelected(key, place.database()));
        node.enter(place.database());
        step.take(place.primary(), place.database(), keys);
        node.leave(place.database());
        if (page.isLast()) {
            left.remove();
        }
    }

    private boolean isSelected(byte[] key, int database) {
        // A copy that shares the target may be building a large value in any database.
        return !((database == 0 || primaries.own().isNamed()) && OwnKeys.has(ByteBuffer.wrap(key)))
                && selection.takes(database, key)
                && slots.get(selection.sourceSlot(key));
    }

    private List<Place> places(boolean onlyExpiring) throws RetryLaterException, InterruptedException {
        if (primaries.isSharded() && !onlyExpiring) {
            return primaries.all().stream()
                    .map(primary -> new Place(primary, 0))
                    .toList();
        }
        // The lease may expire at any time, so it is checked before and after the count. A full server would refuse a
        // transaction.
        TargetNode first = primaries.of(0);
        CommandWords lease = CommandWords.of("PTTL", primaries.own().owner());
        List<Reply> replies = first.connection().askIn(0, List.of(lease, KEYSPACE, lease), error -> false);
        boolean leased = replies.get(0).number(-1) >= 0 && replies.get(2).number(-1) >= 0;
        List<Place> found = new ArrayList<>(places(first, replies.get(1), leased, onlyExpiring));
        List<TargetNode> others = primaries.all();
        others.remove(first);
        List<Reply> keyspaces = askEach(others, KEYSPACE);
        for (int i = 0; i < others.size(); i++) {
            found.addAll(places(others.get(i), keyspaces.get(i), false, onlyExpiring));
        }
        return found;
    }

    private static List<Place> places(TargetNode primary, Reply keyspace, boolean leased, boolean onlyExpiring) {
        return Keyspace.of(keyspace.info()).stream()
                .filter(line -> !onlyExpiring || line.expires() > (leased && line.database() == 0 ? 1 : 0))
                .map(line -> new Place(primary, line.database()))
                .toList();
    }

    private static List<Reply> askEach(List<TargetNode> nodes, CommandWords question)
            throws RetryLaterException, InterruptedException {
        return ServerConnection.askEach(
                nodes.stream().map(TargetNode::connection).toList(), question);
    }

    private static Map<TargetNode, BitSet> slotsOfEach(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        List<TargetNode> all = primaries.all();
        List<Reply> replies = askEach(all, CommandWords.of("CLUSTER", "NODES"));
        Map<TargetNode, BitSet> slots = new HashMap<>();
        for (int i = 0; i < all.size(); i++) {
            slots.put(all.get(i), slotsOf(all.get(i), replies.get(i)));
        }
        return slots;
    }

    private static BitSet slotsOf(TargetNode primary, Reply clusterNodes) throws RetryLaterException {
        SlotView view = SlotView.of(clusterNodes, primary.node());
        if (!view.isPrimary()) {
            throw new RetryLaterException(primary.node() + " is not a primary of the target any more");
        }
        if (!view.isAtRest()) {
            BitSet open = new BitSet();
            Stream.of(view.leaving(), view.arriving())
                    .forEach(moves -> moves.keySet().forEach(open::set));
            throw moving(". " + primary.node() + " has the open slots " + SlotRange.text(SlotRange.of(open))
                    + ". If no resharding runs, close them with redis-cli --cluster fix " + primary.node());
        }
        return view.owned();
    }

    private static RetryLaterException moving(String more) {
        return RetryLaterException.slotsMoving(
                "slots of the target are moving, and all of its keys can be looked at only after that" + more);
    }
}
