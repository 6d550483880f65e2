package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.spool.KeyList;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Lists the keys that the target has before some full copies begin, with one scan for all their shards. Thread-safe.
 *
 * <p>Only these keys can be left over after a snapshot. So no shard needs a scan of its own, which would pass the keys of all others.
 */
public final class FormerKeys {
    private static final long POLL_MILLIS = 20;

    /** What a thread does while it scans or waits. */
    public interface Check {
        void run() throws RetryLaterException;
    }

    private final ReentrantLock scanning = new ReentrantLock();
    private final Set<Request> open = ConcurrentHashMap.newKeySet();

    /**
     * Asks for the keys of a shard that writes nothing until it has {@link Request#await awaited} them. The request must end with the
     * shard's connections to the target, since a server that fails may come back with other keys.
     *
     * @param slots of the keys' names at the source
     * @param into is closed with the request
     */
    public Request request(BitSet slots, KeyList into) {
        Request request = new Request(slots, into);
        open.add(request);
        return request;
    }

    /** The part of one shard. */
    public final class Request implements AutoCloseable {
        private final BitSet slots;
        private final KeyList keys;

        private Request(BitSet slots, KeyList keys) {
            this.slots = slots;
            this.keys = keys;
        }

        /** Scans for all open requests, unless another thread does. The list is not complete if the shard must scan by itself. */
        public KeyList await(TargetNodes primaries, Check check) throws RetryLaterException, InterruptedException {
            while (open.contains(this)) {
                check.run();
                if (scanning.tryLock(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                    try {
                        if (open.contains(this)) {
                            scan(primaries, check);
                        }
                    } finally {
                        scanning.unlock();
                    }
                }
            }
            return keys;
        }

        /** Whether it was made for these slots. */
        public boolean isFor(BitSet others) {
            return slots.equals(others);
        }

        @Override
        public void close() {
            open.remove(this);
            keys.close();
        }
    }

    /** After a failure the next thread scans again. That some keys are then listed twice does no harm. */
    private void scan(TargetNodes primaries, Check check) throws RetryLaterException, InterruptedException {
        List<Request> requests = List.copyOf(open);
        BitSet slots = new BitSet();
        KeyList[] bySlot = new KeyList[KeySlot.COUNT];
        for (Request request : requests) {
            if (requests.size() == 1 || slots.intersects(request.slots)) {
                request.close(); // it is as well off with a scan of its own, which needs no disk
            } else {
                slots.or(request.slots);
                request.slots.stream().forEach(slot -> bySlot[slot] = request.keys);
            }
        }
        if (!slots.isEmpty()) {
            Selection selection = primaries.selection();
            KeyWalk walk = KeyWalk.of(
                    primaries,
                    slots,
                    selection,
                    (primary, database, keys) ->
                            keys.forEach(key -> bySlot[selection.sourceSlot(key)].add(DatabaseKey.of(database, key))));
            while (walk.page() && requests.stream().anyMatch(request -> request.keys.isComplete())) {
                check.run();
            }
        }
        requests.forEach(open::remove);
    }
}
