package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ScanPage;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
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
    private final Map<TargetNode, BitSet> owned = new HashMap<>();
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
        this.slots = slots;
        this.selection = selection;
        this.step = step;
        for (TargetNode primary : primaries.all()) {
            if (primaries.isSharded()) {
                owned.put(primary, slotsOf(primary));
            }
            for (int database : databases(primary, expiring)) {
                if ((only < 0 || database == only) && selection.hasDatabase(database)) {
                    left.add(new Place(primary, database));
                }
            }
        }
    }

    /** @throws RetryLaterException if a walk could not begin, because a slot of this sharded target is open */
    public static void requireNoOpenSlots(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        for (TargetNode primary : primaries.all()) {
            slotsOf(primary);
        }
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
        if (left.isEmpty()) {
            for (Map.Entry<TargetNode, BitSet> before : owned.entrySet()) {
                if (!slotsOf(before.getKey()).equals(before.getValue())) {
                    throw moving("");
                }
            }
        }
        return !left.isEmpty();
    }

    private void take(Place place) throws RetryLaterException, InterruptedException {
        ServerConnection node = place.primary().connection();
        ScanPage page = node.scan(place.database(), cursor);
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

    private List<Integer> databases(TargetNode primary, boolean onlyExpiring)
            throws RetryLaterException, InterruptedException {
        if (primaries.isSharded() && !onlyExpiring) {
            return List.of(0);
        }
        ServerConnection node = primary.connection();
        // The lease may expire at any time, so one transaction counts the keys and checks the lease.
        List<Reply> replies = primaries.owns(primary, 0)
                ? node.askInTransaction(
                        KEYSPACE, CommandWords.of("PTTL", primaries.own().owner()))
                : List.of(node.ask(KEYSPACE));
        boolean leased = replies.size() > 1 && replies.get(1) instanceof Reply.Count time && time.value() >= 0;
        List<Integer> found = new ArrayList<>();
        for (Keyspace line : Keyspace.of(replies.get(0).info())) {
            long expiring = line.expires() - (leased && line.database() == 0 ? 1 : 0);
            if (!onlyExpiring || expiring > 0) {
                found.add(line.database());
            }
        }
        return found;
    }

    private static BitSet slotsOf(TargetNode primary) throws RetryLaterException, InterruptedException {
        SlotView view = SlotView.of(primary.connection().ask("CLUSTER", "NODES"), primary.node());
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
