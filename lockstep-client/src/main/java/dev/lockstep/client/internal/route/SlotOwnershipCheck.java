package dev.lockstep.client.internal.route;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.internal.NodeLine;
import io.lettuce.core.protocol.CommandType;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Asks the primaries of all other shards whether they own or import a slot of a shard whose primary is down. If none does, a key that a
 * replica lacks has not migrated. All reads that have asked before a round of {@code CLUSTER NODES} begins share it. Thread-safe.
 */
final class SlotOwnershipCheck {

    private static final long LINK_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** The number and the size of the replies grow with the cluster. */
    private static final long PAUSE_PER_SHARD_NANOS = TimeUnit.MILLISECONDS.toNanos(3);

    private record Waiter(int slot, Consumer<Boolean> onResult) {}

    private final ShardRoute home;
    private final Routes routes;
    private final Scheduler scheduler;

    @GuardedBy("this")
    private List<Waiter> waiters = new ArrayList<>();

    /** From the start of a round until the end of the pause after it. */
    @GuardedBy("this")
    private boolean busy;

    SlotOwnershipCheck(ShardRoute home, Routes routes) {
        this.home = home;
        this.routes = routes;
        this.scheduler = routes.environment.scheduler();
    }

    /** @param onResult learns whether all keys of the slot are in this shard. False if a primary could not be asked */
    synchronized void submit(int slot, Consumer<Boolean> onResult) {
        waiters.add(new Waiter(slot, onResult));
        if (!busy) {
            busy = true;
            scheduler.later(0, this::startRound);
        }
    }

    private void startRound() {
        List<Waiter> batch;
        synchronized (this) {
            batch = waiters;
            waiters = new ArrayList<>();
            busy = !batch.isEmpty();
        }
        if (!batch.isEmpty()) {
            new Round(batch).start();
        }
    }

    /**
     * The slots that may have keys in another shard, by one primary's {@code CLUSTER NODES}; null if that may be any slot.
     *
     * @param knownEpoch the shard's configuration epoch. It is higher by now if a slot has left the shard and returned unnoticed
     */
    static @Nullable BitSet doubtfulSlots(@Nullable String clusterNodes, long knownEpoch, int knownPrimaries) {
        List<NodeLine> lines;
        try {
            lines = clusterNodes == null ? List.of() : NodeLine.parseAll(clusterNodes);
        } catch (IllegalArgumentException e) {
            return null; // the topology reports such a reply
        }
        List<NodeLine> primaries = lines.stream()
                .filter(line -> line.isPrimary()
                        && !(line.ranges().isEmpty() && line.flags().contains("fail")))
                .toList();
        if (primaries.size() > knownPrimaries || primaries.stream().noneMatch(NodeLine::isMyself)) {
            return null;
        }
        BitSet doubtful = new BitSet();
        for (NodeLine line : primaries) {
            line.importing().keySet().forEach(doubtful::set);
            if (line.isMyself() || line.epoch() != knownEpoch) {
                doubtful.or(line.slots());
            }
        }
        return doubtful;
    }

    private final class Round implements Attempt.Own {

        private final List<Waiter> batch;
        private final List<ShardRoute> shards = routes.all();
        private final Map<ShardRoute, NodeLink> links = new LinkedHashMap<>();
        private final BitSet doubtful = new BitSet();

        /** The replies that are still to come, and one for {@link #start}. Zero once the round has ended. */
        @GuardedBy("this")
        private int outstanding = shards.size();

        Round(List<Waiter> batch) {
            this.batch = batch;
        }

        void start() {
            for (ShardRoute shard : shards) {
                NodeLink link = shard == home ? null : shard.primary.steady();
                if (link != null) {
                    links.put(shard, link);
                }
            }
            boolean sent = shards.contains(home)
                    && links.size() == shards.size() - 1
                    && links.values().stream()
                            .allMatch(link -> link.send(OwnCommand.text(CommandType.CLUSTER, "NODES"), this));
            add(sent ? new BitSet() : null);
            scheduler.later(LINK_POLL_NANOS, this::pollLinks);
        }

        @Override
        public void answered(Attempt reply) {
            add(doubtfulSlots((String) reply.getOutput().get(), home.epoch, shards.size()));
        }

        /** The reads must not wait here for another shard's failover. */
        private void pollLinks() {
            if (links.entrySet().stream().anyMatch(each -> each.getKey().primary.steady() != each.getValue())) {
                add(null);
            } else if (isOpen()) {
                scheduler.later(LINK_POLL_NANOS, this::pollLinks);
            }
        }

        private synchronized boolean isOpen() {
            return outstanding > 0;
        }

        /** @param slots null for all */
        private void add(@Nullable BitSet slots) {
            synchronized (this) {
                if (outstanding == 0) {
                    return;
                }
                if (slots != null) {
                    doubtful.or(slots);
                }
                outstanding = slots == null ? 0 : outstanding - 1;
                if (outstanding > 0) {
                    return;
                }
            }
            long pauseNanos = Math.max(
                    PAUSE_PER_SHARD_NANOS * shards.size(),
                    routes.environment.topology().questionPause());
            scheduler.later(pauseNanos, SlotOwnershipCheck.this::startRound);
            batch.forEach(waiter -> waiter.onResult.accept(slots != null && !doubtful.get(waiter.slot)));
        }
    }
}
