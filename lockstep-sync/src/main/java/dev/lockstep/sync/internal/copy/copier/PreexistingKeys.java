package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.spool.KeyList;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.KeySlot;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Lists the keys that the target has before the snapshots of several source shards are copied. Thread-safe.
 *
 * <p>After copying its snapshot, a shard must delete the target's keys that the snapshot lacks. Only preexisting keys can be affected. One
 * shared scan collects them into a temporary file per shard ({@code KeyList}), so that the shards need not each scan the whole target.
 */
public final class PreexistingKeys {
    private static final long POLL_MILLIS = 20;

    /** Called periodically while a thread scans or waits; it aborts by throwing. */
    public interface AbortCheck {
        void run() throws RetryLaterException;
    }

    private final ReentrantLock scanLock = new ReentrantLock();
    private final Set<Request> pendingRequests = ConcurrentHashMap.newKeySet();

    /**
     * Requests the keys of a shard, which must write nothing until it has {@link Request#await awaited} them. The request must be closed
     * with the shard's connections to the target, since a failed server may come back with other keys.
     *
     * @param slots the slots of the keys' names at the source
     * @param output receives the keys, and is closed with the request
     */
    public Request request(BitSet slots, KeyList output) {
        Request request = new Request(slots, output);
        pendingRequests.add(request);
        return request;
    }

    /** One shard's request for its keys. */
    public final class Request implements AutoCloseable {
        private final BitSet slots;
        private final KeyList keys;

        private Request(BitSet slots, KeyList keys) {
            this.slots = slots;
            this.keys = keys;
        }

        /** Scans for all pending requests, unless another thread does. The list is marked incomplete if the shard must scan by itself. */
        public KeyList await(TargetNodes primaries, AbortCheck abortCheck)
                throws RetryLaterException, InterruptedException {
            while (pendingRequests.contains(this)) {
                abortCheck.run();
                if (scanLock.tryLock(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                    try {
                        if (pendingRequests.contains(this)) {
                            scan(primaries, abortCheck);
                        }
                    } finally {
                        scanLock.unlock();
                    }
                }
            }
            return keys;
        }

        /** Whether it was made for these slots. */
        public boolean isFor(BitSet otherSlots) {
            return slots.equals(otherSlots);
        }

        @Override
        public void close() {
            pendingRequests.remove(this);
            keys.close();
        }
    }

    /** Fills the lists of all pending requests. After a failure the next thread scans again; the resulting duplicates are harmless. */
    private void scan(TargetNodes primaries, AbortCheck abortCheck) throws RetryLaterException, InterruptedException {
        List<Request> requests = List.copyOf(pendingRequests);
        BitSet slots = new BitSet();
        KeyList[] bySlot = new KeyList[KeySlot.COUNT];
        for (Request request : requests) {
            // A shard scans by itself if its slots overlap another's, or if it is alone, which saves the disk space.
            if (requests.size() == 1 || slots.intersects(request.slots)) {
                request.close(); // marks the list as incomplete
            } else {
                slots.or(request.slots);
                request.slots.stream().forEach(slot -> bySlot[slot] = request.keys);
            }
        }
        if (!slots.isEmpty()) {
            KeySelection selection = primaries.selection();
            TargetKeyScan keyScan = TargetKeyScan.of(
                    primaries,
                    slots,
                    selection,
                    (primary, database, keys) ->
                            keys.forEach(key -> bySlot[selection.sourceSlot(key)].add(DatabaseKey.of(database, key))));
            // A list that runs out of disk space becomes incomplete. The scan stops early once that is true of all.
            while (keyScan.scanNextPage() && requests.stream().anyMatch(request -> request.keys.isComplete())) {
                abortCheck.run();
            }
        }
        requests.forEach(pendingRequests::remove);
    }
}
