package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.topology.NodeAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Asks the primaries of all other shards whether they own or import the slot of a read. If none does, a key that a replica lacks has
 * not migrated. Thread-safe.
 */
final class SlotOwnershipCheck {
    /* After ASKING, a primary redirects a command only if it neither owns nor imports the slot. The command is the read itself, which
     * needs no further permission, and costs a server far less than CLUSTER NODES. */

    private static final long LINK_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final ShardRoute home;
    private final Consumer<Boolean> onResult;
    private final Map<ShardRoute, NodeLink> links = new LinkedHashMap<>();

    /** Zero or less once there is a result. */
    private final AtomicInteger outstanding = new AtomicInteger();

    /** @param onResult learns, once, whether the slot is only at {@code home}. False if a primary could not be asked */
    SlotOwnershipCheck(ShardRoute home, Consumer<Boolean> onResult) {
        this.home = home;
        this.onResult = onResult;
    }

    void start(Call read, List<ShardRoute> shards) {
        for (ShardRoute shard : shards) {
            if (shard != home) {
                NodeLink link = shard.primary.steady();
                if (link == null) {
                    onResult.accept(false);
                    return;
                }
                links.put(shard, link);
            }
        }
        outstanding.set(2 * links.size() + 1);
        links.forEach((shard, link) -> {
            boolean sent = link.sendAsking(
                    OwnCommand.copyOf(read.command.getType(), read.request),
                    asking -> count(asking.error() == null),
                    reply -> replied(shard, reply));
            if (!sent) {
                count(false);
            }
        });
        pollLinks();
        count(true); // for a cluster of one shard
    }

    private void replied(ShardRoute shard, Attempt reply) {
        Redirect redirect = home.context.redirect(reply.error(), reply.link.address);
        NodeAddress owner = redirect != null && redirect.kind() == Redirect.Kind.MOVED ? redirect.node() : null;
        Mark mark = reply.mark;
        if (owner == null || mark == null || !home.isMember(owner)) {
            count(false);
        } else {
            // A demoted node redirects too. The next INFO shows its role.
            mark.whenSettled(() -> count(mark.position() != null && shard.primary.steady() == reply.link));
        }
    }

    /** The read must not wait for another shard's failover. */
    private void pollLinks() {
        home.context.scheduler.later(LINK_POLL_NANOS, () -> {
            if (outstanding.get() <= 0) {
                return;
            }
            if (links.entrySet().stream().allMatch(each -> each.getKey().primary.steady() == each.getValue())) {
                pollLinks();
            } else {
                count(false);
            }
        });
    }

    private void count(boolean passed) {
        if (passed ? outstanding.decrementAndGet() == 0 : outstanding.getAndSet(0) > 0) {
            onResult.accept(passed);
        }
    }
}
