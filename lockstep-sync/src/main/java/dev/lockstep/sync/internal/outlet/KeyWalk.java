package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Keyspace;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Scans the target's keys in some slots, page by page, and skips the copy's own keys. Confined to one thread; the target may be
 * written to between two pages.
 */
public final class KeyWalk {
    /* The scan sees every key that exists throughout, unless its slot moves from a node that is not scanned yet to one that is. So
     * each node is asked for its slots before and after. If they differ, or slots are moving, the scan fails. */

    private static final Words KEYSPACE = Words.of("INFO", "keyspace");

    public enum Wanted {
        ALL,
        /** Skips a database in which no key expires except the copy's own lease. */
        EXPIRING
    }

    /** Handles the keys of one page. */
    public interface Step {
        void take(Replies node, Outlet outlet, int database, List<byte[]> keys) throws Setback, InterruptedException;
    }

    /**
     * The keys to scan.
     *
     * @param slots Redis Cluster slots, even if the target is not a cluster
     * @param only the only database; -1 for all
     */
    public record Scope(BitSet slots, Selection selection, int only) {

        private boolean has(int database) {
            return (only < 0 || database == only) && selection.hasDatabase(database);
        }

        private boolean has(int database, byte[] key) {
            return slots.get(KeySlot.of(key)) && selection.takes(database, key);
        }
    }

    private record Place(Outlet outlet, int database) {}

    private final Outlets outlets;
    private final Scope scope;
    private final Step step;
    private final ArrayDeque<Place> left = new ArrayDeque<>();
    private final Map<Outlet, BitSet> owned = new HashMap<>();
    private String cursor = "0";

    public KeyWalk(Outlets outlets, Scope scope, Wanted wanted, Step step) throws Setback, InterruptedException {
        this.outlets = outlets;
        this.scope = scope;
        this.step = step;
        for (Outlet outlet : outlets.all()) {
            if (outlets.isSharded()) {
                owned.put(outlet, slotsOf(outlet));
            }
            for (int database : databases(outlet, wanted)) {
                if (scope.has(database)) {
                    left.add(new Place(outlet, database));
                }
            }
        }
    }

    void run() throws Setback, InterruptedException {
        while (page()) {
            // each page is handled by the step
        }
    }

    /** Handles the next page; false if it was the last. */
    public boolean page() throws Setback, InterruptedException {
        Place place = left.peek();
        if (place != null) {
            take(place);
        }
        if (left.isEmpty()) {
            for (Map.Entry<Outlet, BitSet> before : owned.entrySet()) {
                if (!slotsOf(before.getKey()).equals(before.getValue())) {
                    throw moving();
                }
            }
        }
        return !left.isEmpty();
    }

    private void take(Place place) throws Setback, InterruptedException {
        Replies node = place.outlet().replies();
        select(node, place.database());
        List<Reply> page = Replies.elements(node.ask(Words.of("SCAN", cursor, "COUNT", "1000")));
        cursor = String.valueOf(Replies.text(page.get(0)));
        List<byte[]> keys = new ArrayList<>();
        for (Reply key : Replies.elements(page.get(1))) {
            byte @Nullable [] name = Replies.bytes(key);
            if (name != null && isChosen(name, place.database())) {
                keys.add(name);
            }
        }
        step.take(node, place.outlet(), place.database(), keys);
        leave(node, place.database());
        if (cursor.equals("0")) {
            left.remove();
        }
    }

    /** A connection has database 0 selected, and {@link #leave} restores that. */
    static void select(Replies node, int database) throws Setback, InterruptedException {
        if (database != 0) {
            node.ask(Words.of("SELECT", Integer.toString(database)));
        }
    }

    static void leave(Replies node, int database) throws Setback, InterruptedException {
        if (database != 0) {
            node.ask(Words.of("SELECT", "0"));
        }
    }

    private boolean isChosen(byte[] key, int database) {
        return !(database == 0 && OwnKeys.has(ByteBuffer.wrap(key))) && scope.has(database, key);
    }

    private List<Integer> databases(Outlet outlet, Wanted wanted) throws Setback, InterruptedException {
        if (outlets.isSharded() && wanted == Wanted.ALL) {
            return List.of(0);
        }
        Replies node = outlet.replies();
        // The lease may expire at any time, so one transaction counts the keys and checks the lease.
        List<Reply> told = outlets.owns(outlet, 0)
                ? node.together(KEYSPACE, Words.of("PTTL", OwnKeys.OWNER))
                : List.of(node.ask(KEYSPACE));
        boolean leased = told.size() > 1 && told.get(1) instanceof Reply.Count time && time.value() >= 0;
        List<Integer> found = new ArrayList<>();
        for (Keyspace line : Keyspace.of(Replies.info(told.get(0)))) {
            long expiring = line.expires() - (leased && line.database() == 0 ? 1 : 0);
            if (wanted == Wanted.ALL || expiring > 0) {
                found.add(line.database());
            }
        }
        return found;
    }

    private BitSet slotsOf(Outlet outlet) throws Setback, InterruptedException {
        Reply told = outlet.replies().ask(Words.of("CLUSTER", "NODES"));
        SlotView view;
        try {
            view = SlotView.parse(String.valueOf(Replies.text(told)));
        } catch (IllegalArgumentException e) {
            throw new Setback(outlet.node() + " does not say which slots it owns: " + e.getMessage());
        }
        if (!view.isPrimary()) {
            throw new Setback(outlet.node() + " is not a primary of the target any more");
        }
        if (!view.isAtRest()) {
            throw moving();
        }
        return view.owned();
    }

    private static Setback moving() {
        return new Setback(
                "slots of the target are moving, and all of its keys have to be looked at; waiting for that");
    }
}
