package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.Keyspace;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Runs SCAN over the target's primaries, and passes on the copied keys of some slots, page by page. It skips metadata keys.
 * Confined to one thread; the target may be written to between two pages.
 */
public final class TargetKeyScan {
    /* The scan sees every key that exists throughout, unless its slot moves from a node that is not scanned yet to one that is. So
     * each node is asked for its slots before and after. If they differ, or slots are moving, the scan fails. */

    /** Handles the keys of one page, while their database is selected. */
    public interface PageHandler {
        void onPage(TargetNode primary, int database, List<byte[]> keys)
                throws RetryLaterException, InterruptedException;
    }

    private record NodeDatabase(TargetNode primary, Scan scan) {
        int database() {
            return scan.database();
        }
    }

    private final TargetNodes primaries;
    private final BitSet slots;
    /** The databases and keys that are copied, and how the copy renames them. */
    private final KeySelection selection;

    private final PageHandler handler;
    private final ArrayDeque<NodeDatabase> remaining = new ArrayDeque<>();
    private final Map<TargetNode, BitSet> initialSlotsByNode;

    /** Creates a scan of all selected databases. A key is in {@code slots} by its name at the source, even if that is no cluster. */
    public static TargetKeyScan of(TargetNodes primaries, BitSet slots, KeySelection selection, PageHandler handler)
            throws RetryLaterException, InterruptedException {
        return new TargetKeyScan(primaries, slots, selection, Databases.ALL, /* onlyExpiring= */ false, handler);
    }

    /** Asks the nodes which databases to scan. {@code onlyExpiring} skips those without expiring keys, apart from the copy's lease. */
    public TargetKeyScan(
            TargetNodes primaries,
            BitSet slots,
            KeySelection selection,
            Databases databases,
            boolean onlyExpiring,
            PageHandler handler)
            throws RetryLaterException, InterruptedException {
        this.primaries = primaries;
        this.slots = selection.slots(); // a new set
        this.slots.and(slots);
        this.selection = selection;
        this.handler = handler;
        this.initialSlotsByNode = primaries.isSharded() ? readStableSlots(primaries) : Map.of();
        for (NodeDatabase location : databasesToScan(onlyExpiring)) {
            if (databases.contains(location.database())
                    && selection.hasDatabase(location.database())
                    && mayHaveKeys(location.primary())) {
                remaining.add(location);
            }
        }
    }

    /** Whether the node may hold keys of the wanted slots. If the copy renames keys, their slots change, so any node may. */
    private boolean mayHaveKeys(TargetNode primary) {
        BitSet nodeSlots = initialSlotsByNode.get(primary);
        return nodeSlots == null || selection.mapping().renamesKeys() || nodeSlots.intersects(slots);
    }

    /** @throws RetryLaterException if a scan could not begin, because a slot of this sharded target is migrating or importing */
    public static void requireNoOpenSlots(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        readStableSlots(primaries);
    }

    public void run() throws RetryLaterException, InterruptedException {
        while (scanNextPage()) {
            // each page goes to the handler
        }
    }

    /** Handles the next page; false if it was the last. */
    public boolean scanNextPage() throws RetryLaterException, InterruptedException {
        NodeDatabase location = remaining.peek();
        if (location != null) {
            scanPage(location);
        }
        if (remaining.isEmpty()
                && primaries.isSharded()
                && !readStableSlots(primaries).equals(initialSlotsByNode)) {
            throw slotsMovingError(Message.EMPTY);
        }
        return !remaining.isEmpty();
    }

    private void scanPage(NodeDatabase location) throws RetryLaterException, InterruptedException {
        ServerConnection node = location.primary().connection();
        List<byte[]> keys = new ArrayList<>(location.scan().nextLarge(node));
        keys.removeIf(key -> !isSelected(key, location.database()));
        node.selectDatabase(location.database());
        handler.onPage(location.primary(), location.database(), keys);
        node.resetDatabase(location.database());
        if (location.scan().isDone()) {
            remaining.remove();
        }
    }

    private boolean isSelected(byte[] key, int database) {
        // Metadata keys are in database 0. But if named copies share the target, another copy may be building a large
        // value under such a name in any database.
        boolean isMetadata = (database == 0 || primaries.metadataKeys().isNamed())
                && MetadataKeys.isMetadataKey(ByteBuffer.wrap(key));
        return !isMetadata && selection.selects(database, key) && slots.get(selection.sourceSlot(key));
    }

    private List<NodeDatabase> databasesToScan(boolean onlyExpiring) throws RetryLaterException, InterruptedException {
        // The lease key must not count as an expiring key. It may expire at any time, so PTTL is sent before and after
        // INFO keyspace. MULTI is no option, since a server that is out of memory would refuse it.
        TargetNode leaseNode = primaries.nodeOf(0);
        RespCommand leaseTtlQuery =
                RespCommand.of("PTTL", primaries.metadataKeys().leaseOwnerKey());
        List<Reply> replies =
                leaseNode.connection().callAllOrThrow(List.of(leaseTtlQuery, RespCommand.INFO_KEYSPACE, leaseTtlQuery));
        boolean hasLeaseKey = replies.get(0).number(-1) >= 0 && replies.get(2).number(-1) >= 0;
        List<NodeDatabase> databases =
                new ArrayList<>(databasesOf(leaseNode, replies.get(1), hasLeaseKey, onlyExpiring));
        List<TargetNode> others = primaries.all();
        others.remove(leaseNode);
        List<Reply> keyspaces = callEach(others, RespCommand.INFO_KEYSPACE);
        for (int i = 0; i < others.size(); i++) {
            databases.addAll(databasesOf(others.get(i), keyspaces.get(i), /* hasLeaseKey= */ false, onlyExpiring));
        }
        return databases;
    }

    private static List<NodeDatabase> databasesOf(
            TargetNode primary, Reply keyspace, boolean hasLeaseKey, boolean onlyExpiring) {
        return Keyspace.of(keyspace.info()).stream()
                .filter(line -> !onlyExpiring || line.expires() > (hasLeaseKey && line.database() == 0 ? 1 : 0))
                .map(line -> new NodeDatabase(primary, new Scan(line.database())))
                .toList();
    }

    private static List<Reply> callEach(List<TargetNode> nodes, RespCommand command)
            throws RetryLaterException, InterruptedException {
        return ServerConnection.callEach(
                nodes.stream().map(TargetNode::connection).toList(), command);
    }

    private static Map<TargetNode, BitSet> readStableSlots(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        List<TargetNode> all = primaries.all();
        List<Reply> replies = callEach(all, RespCommand.CLUSTER_NODES);
        Map<TargetNode, BitSet> slots = new HashMap<>();
        for (int i = 0; i < all.size(); i++) {
            slots.put(all.get(i), slotsOf(all.get(i), replies.get(i)));
        }
        return slots;
    }

    private static BitSet slotsOf(TargetNode primary, Reply clusterNodes) throws RetryLaterException {
        SlotView view = SlotView.of(clusterNodes, primary.address());
        if (!view.isPrimary()) {
            throw new RetryLaterException(Message.of("sync.target.not-primary", primary.address()));
        }
        if (!view.isStable()) {
            BitSet open = new BitSet();
            view.migrating().keySet().forEach(open::set);
            view.importing().keySet().forEach(open::set);
            throw slotsMovingError(Message.of(
                    "sync.target.open-slots",
                    primary.address(),
                    SlotRange.abbreviate(SlotRange.of(open)),
                    primary.address()));
        }
        return view.owned();
    }

    private static RetryLaterException slotsMovingError(Message detail) {
        return RetryLaterException.slotsMoving(
                Message.join(Message.Separator.PERIOD, Message.of("sync.target.slots-migrating"), detail));
    }
}
