package dev.lockstep.client.internal.durable;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.command.Request;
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

/** The keys that a failover has left with an old value, until the primary has deleted them. Thread-safe. */
final class Repair {
    /* The primary's lane holds all calls until the deletions are answered, and no replica answers a read meanwhile. If the link is
     * lost before that, the next link gets the deletions. */

    private static final Logger log = LoggerFactory.getLogger(Repair.class);
    private static final int KEYS_AT_ONCE = 500;
    private static final long RETRY = TimeUnit.MILLISECONDS.toNanos(20);

    private final ShardContext shard;
    private final PrimaryLane primary;
    private final Predicate<NodeAddress> inShard;
    private final Losses losses;

    @GuardedBy("this")
    private final Set<ByteBuffer> unsent = new LinkedHashSet<>();

    @GuardedBy("this")
    private int unanswered;

    Repair(ShardContext shard, PrimaryLane primary, Predicate<NodeAddress> inShard, Losses losses) {
        this.shard = shard;
        this.primary = primary;
        this.inShard = inShard;
        this.losses = losses;
    }

    /** Has the keys of these writes deleted, as far as their views ask for that. */
    void add(List<LostWrites.Write> lost) {
        List<LostWrites.Write> wanted =
                lost.stream().filter(LostWrites.Write::repaired).toList();
        if (wanted.isEmpty()) {
            return;
        }
        synchronized (this) {
            for (LostWrites.Write write : wanted) {
                byte[] key = new byte[write.key().remaining()];
                write.key().duplicate().get(key);
                unsent.add(ByteBuffer.wrap(key));
            }
            shard.history.repairBegins();
        }
        primary.repairDue();
    }

    /** Sends the deletions that are not under way yet. Returns whether all keys are deleted. Runs under the lane's lock. */
    synchronized boolean sendOn(NodeLink link) {
        Map<Integer, List<ByteBuffer>> bySlot = new LinkedHashMap<>();
        for (ByteBuffer key : unsent) {
            bySlot.computeIfAbsent(shard.slotsMove ? KeySlot.of(key) : -1, slot -> new ArrayList<>())
                    .add(key);
        }
        unsent.clear();
        for (List<ByteBuffer> keys : bySlot.values()) {
            for (int from = 0; from < keys.size(); from += KEYS_AT_ONCE) {
                Deletion deletion = new Deletion(link, keys.subList(from, Math.min(keys.size(), from + KEYS_AT_ONCE)));
                unanswered++;
                if (!link.send(OwnCommand.number(CommandType.UNLINK, deletion.keys.toArray()), deletion)) {
                    deletion.retry();
                }
            }
        }
        boolean done = unanswered == 0;
        if (done && shard.history.isRepairing()) {
            shard.history.repairEnds(primary.now());
        }
        return done;
    }

    /** Whether the shard will accept the deletion later: the node is no primary, or the whole cluster is down. */
    private boolean isPassing(String error, NodeAddress node) {
        Redirect redirect = shard.redirect(error, node);
        if (redirect == null) {
            return Redirect.isOfNoPrimary(error);
        }
        NodeAddress named = redirect.node();
        return redirect.kind() == Redirect.Kind.CLUSTERDOWN
                ? !redirect.isOfUncoveredSlot()
                : named != null && inShard.test(named);
    }

    private final class Deletion implements Attempt.Own {
        final NodeLink link;
        final List<ByteBuffer> keys;

        Deletion(NodeLink link, List<ByteBuffer> keys) {
            this.link = link;
            this.keys = keys;
        }

        @Override
        public void answered(Attempt attempt) {
            String error = attempt.error();
            if (error != null && isPassing(error, link.address)) {
                retry();
                return;
            }
            if (error == null) {
                shard.counters.repaired.add(keys.size());
                // If the next failover loses this deletion, the keys have their old values again.
                losses.wrote(attempt.mark, Request.of(CommandType.UNLINK, keys), KeySpec.ALL, RepairPolicy.INVALIDATE);
            } else {
                log.warn(
                        "Shard {}: {} keys with lost writes could not be removed from {}, and may show an old value: {}",
                        shard.name(),
                        keys.size(),
                        link,
                        error);
            }
            synchronized (Repair.this) {
                unanswered--;
            }
            primary.repairDue();
        }

        /** The server may still execute it, and must not do so after a newer write. */
        @Override
        public void lost() {
            primary.fence(link.identity);
            retry();
        }

        /** Counts as unanswered during the pause, so that other replies do not make the lane send it again at once. */
        void retry() {
            shard.scheduler.later(RETRY, () -> {
                synchronized (Repair.this) {
                    unanswered--;
                    unsent.addAll(keys);
                }
                primary.repairDue();
            });
        }
    }
}
