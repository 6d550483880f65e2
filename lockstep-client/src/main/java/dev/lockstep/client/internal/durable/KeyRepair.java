package dev.lockstep.client.internal.durable;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes, on the new primary, the keys whose latest write a failover has lost, so that nobody reads their old values. Implements
 * {@link RepairPolicy#INVALIDATE}. Thread-safe.
 */
final class KeyRepair {
    /* The PrimaryLane, which owns the link (connection) to the primary, queues all calls until the deletions are answered, and no replica
     * answers a read meanwhile. If the link is lost first, the deletions are sent on the next one. */

    private static final Logger log = LoggerFactory.getLogger(KeyRepair.class);
    private static final int MAX_KEYS_PER_UNLINK = 500;
    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final ShardContext shard;
    private final PrimaryLane primary;
    private final Predicate<NodeAddress> inShard;
    private final LostWriteTracker lostWrites;

    @GuardedBy("this")
    private final Set<ByteBuffer> unsentKeys = new LinkedHashSet<>();

    @GuardedBy("this")
    private int pendingDeletions;

    KeyRepair(ShardContext shard, PrimaryLane primary, Predicate<NodeAddress> inShard, LostWriteTracker lostWrites) {
        this.shard = shard;
        this.primary = primary;
        this.inShard = inShard;
        this.lostWrites = lostWrites;
    }

    /** Queues the keys of those writes whose policy requires a repair. */
    void add(List<LostWrites.Write> lost) {
        List<LostWrites.Write> toRepair =
                lost.stream().filter(LostWrites.Write::repaired).toList();
        if (toRepair.isEmpty()) {
            return;
        }
        synchronized (this) {
            for (LostWrites.Write write : toRepair) {
                byte[] key = new byte[write.key().remaining()];
                write.key().duplicate().get(key);
                unsentKeys.add(ByteBuffer.wrap(key));
            }
            // Suspends consistent reads from the replicas, which still have the old values.
            shard.history.beginRepair();
        }
        // The lane now queues new calls, and calls sendOn() with its connection.
        primary.onRepairDue();
    }

    /**
     * Sends the deletions that are not in flight yet, and returns whether all keys are deleted. The {@link PrimaryLane} calls this under
     * its lock, in response to {@code onRepairDue()}.
     */
    synchronized boolean sendOn(NodeLink link) {
        Map<Integer, List<ByteBuffer>> bySlot = new LinkedHashMap<>();
        for (ByteBuffer key : unsentKeys) {
            bySlot.computeIfAbsent(shard.isCluster ? KeySlot.of(key) : -1, _ -> new ArrayList<>())
                    .add(key);
        }
        unsentKeys.clear();
        for (List<ByteBuffer> keys : bySlot.values()) {
            for (int from = 0; from < keys.size(); from += MAX_KEYS_PER_UNLINK) {
                Deletion deletion =
                        new Deletion(link, keys.subList(from, Math.min(keys.size(), from + MAX_KEYS_PER_UNLINK)));
                pendingDeletions++;
                if (!link.send(InternalCommands.number(CommandType.UNLINK, deletion.keys.toArray()), deletion)) {
                    deletion.retry();
                }
            }
        }
        boolean done = pendingDeletions == 0;
        if (done && shard.history.isRepairing()) {
            // From now on, a replica may answer reads once it has reached the primary's current position, and so has
            // the deletions.
            shard.history.endRepair(primary.currentMark());
        }
        return done;
    }

    /** Whether a retry can succeed: the node is not the primary, redirects to another node of this shard, or the whole cluster is down. */
    private boolean isTransient(String error, NodeAddress node) {
        Redirect redirect = shard.parseRedirect(error, node);
        if (redirect == null) {
            return Redirect.isNotPrimaryError(error);
        }
        NodeAddress redirectTarget = redirect.node();
        return redirect.kind() == Redirect.Kind.CLUSTERDOWN
                ? !redirect.isSlotUncovered()
                : redirectTarget != null && inShard.test(redirectTarget);
    }

    private final class Deletion implements Attempt.Callback {
        final NodeLink link;
        final List<ByteBuffer> keys;

        Deletion(NodeLink link, List<ByteBuffer> keys) {
            this.link = link;
            this.keys = keys;
        }

        @Override
        public void onReply(Attempt attempt) {
            String error = attempt.error();
            if (error != null && isTransient(error, link.address)) {
                retry();
                return;
            }
            if (error == null) {
                shard.counters.keysRepaired.add(keys.size());
                // Track the deletion like any write, at its replication position (mark): if the next failover loses
                // it, the old values return.
                lostWrites.recordWrite(
                        attempt.mark,
                        EncodedRequest.of(CommandType.UNLINK, keys),
                        KeySpec.ALL,
                        RepairPolicy.INVALIDATE);
            } else {
                log.warn(
                        "Shard {}: some keys on {} lost their latest writes and could not be deleted, so they may hold"
                                + " stale values (keys affected: {}). Cause: {}",
                        shard.name(),
                        link,
                        keys.size(),
                        error);
            }
            synchronized (KeyRepair.this) {
                pendingDeletions--;
            }
            primary.onRepairDue();
        }

        /** Fences (kills) the old connection, since the server could otherwise execute this deletion after a newer write. */
        @Override
        public void onConnectionLost() {
            primary.fence(link.identity);
            retry();
        }

        /** The deletion stays pending during the delay, so that other replies do not trigger an immediate resend. */
        void retry() {
            shard.scheduler.schedule(RETRY_DELAY_NANOS, () -> {
                synchronized (KeyRepair.this) {
                    pendingDeletions--;
                    unsentKeys.addAll(keys);
                }
                primary.onRepairDue();
            });
        }
    }
}
