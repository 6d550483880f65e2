package dev.lockstep.client.internal.route;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.runtime.Environment;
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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a replica's "no such key" reply can be trusted while its primary is down. It sends {@code CLUSTER NODES} to the primaries
 * of all other shards: if none owns or imports the slot, the key has not migrated. All reads submitted before a round starts share it.
 * Thread-safe.
 */
final class SlotOwnershipCheck {

    private static final long LINK_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Multiplied by the number of shards, this gives the pause between rounds. A larger cluster has more and longer replies. */
    private static final long PAUSE_PER_SHARD_NANOS = TimeUnit.MILLISECONDS.toNanos(3);

    private record Waiter(int slot, Consumer<Boolean> onResult) {}

    private final ShardRoute ownShard;
    private final Supplier<List<ShardRoute>> allShards;
    private final Environment environment;
    private final Scheduler scheduler;

    @GuardedBy("this")
    private List<Waiter> waiters = new ArrayList<>();

    /** From the start of a round until the end of the pause after it. */
    @GuardedBy("this")
    private boolean busy;

    SlotOwnershipCheck(ShardRoute ownShard, Supplier<List<ShardRoute>> allShards, Environment environment) {
        this.ownShard = ownShard;
        this.allShards = allShards;
        this.environment = environment;
        this.scheduler = environment.scheduler();
    }

    /** @param onResult learns whether all keys of the slot are in this shard. False if a primary could not be asked */
    synchronized void submit(int slot, Consumer<Boolean> onResult) {
        waiters.add(new Waiter(slot, onResult));
        if (!busy) {
            busy = true;
            scheduler.schedule(0, this::startRound);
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
     * The slots that may have keys in another shard, according to another primary's {@code CLUSTER NODES}; null if that may be any slot.
     *
     * @param knownEpoch this shard's last known configuration epoch. Slots that are listed with another epoch belong to another shard, or
     *     may have left this shard and returned
     * @param knownPrimaries the number of shards that the client knows. If the reply lists more, some primary was not queried
     */
    static @Nullable BitSet possiblyMigratedSlots(@Nullable String clusterNodes, long knownEpoch, int knownPrimaries) {
        List<NodeLine> lines;
        try {
            lines = clusterNodes == null ? List.of() : NodeLine.parseAll(clusterNodes);
        } catch (IllegalArgumentException _) {
            return null; // the topology reports such a reply
        }
        List<NodeLine> primaries = lines.stream()
                .filter(line -> line.isPrimary()
                        && !(line.ranges().isEmpty() && line.flags().contains("fail")))
                .toList();
        if (primaries.size() > knownPrimaries || primaries.stream().noneMatch(NodeLine::isMyself)) {
            return null;
        }
        BitSet possiblyMigrated = new BitSet();
        for (NodeLine line : primaries) {
            line.importing().keySet().forEach(possiblyMigrated::set);
            if (line.isMyself() || line.epoch() != knownEpoch) {
                possiblyMigrated.or(line.slots());
            }
        }
        return possiblyMigrated;
    }

    private final class Round implements Attempt.Callback {

        private final List<Waiter> batch;
        private final List<ShardRoute> shards = allShards.get();
        private final Map<ShardRoute, NodeLink> links = new LinkedHashMap<>();
        private final BitSet possiblyMigrated = new BitSet();

        /** The replies that are still to come, and one for {@link #start}. Zero once the round has ended. */
        @GuardedBy("this")
        private int outstanding = shards.size();

        Round(List<Waiter> batch) {
            this.batch = batch;
        }

        void start() {
            for (ShardRoute shard : shards) {
                // stableLink() is the connection to that primary; null unless it currently accepts calls.
                NodeLink link = shard == ownShard ? null : shard.primary.stableLink();
                if (link != null) {
                    links.put(shard, link);
                }
            }
            boolean sent = shards.contains(ownShard)
                    && links.size() == shards.size() - 1
                    && links.values().stream()
                            .allMatch(link -> link.send(InternalCommands.text(CommandType.CLUSTER, "NODES"), this));
            addResult(sent ? new BitSet() : null);
            scheduler.schedule(LINK_POLL_NANOS, this::pollLinks);
        }

        @Override
        public void onReply(Attempt reply) {
            addResult(possiblyMigratedSlots((String) reply.getOutput().get(), ownShard.configEpoch, shards.size()));
        }

        /** Ends the round with a negative result if a queried primary becomes unavailable, so that reads do not wait for its failover. */
        private void pollLinks() {
            if (links.entrySet().stream().anyMatch(each -> each.getKey().primary.stableLink() != each.getValue())) {
                addResult(null);
            } else if (isRunning()) {
                scheduler.schedule(LINK_POLL_NANOS, this::pollLinks);
            }
        }

        private synchronized boolean isRunning() {
            return outstanding > 0;
        }

        /** @param slots the slots that may have migrated; null for all, which ends the round */
        private void addResult(@Nullable BitSet slots) {
            synchronized (this) {
                if (outstanding == 0) {
                    return;
                }
                if (slots != null) {
                    possiblyMigrated.or(slots);
                }
                outstanding = slots == null ? 0 : outstanding - 1;
                if (outstanding > 0) {
                    return;
                }
            }
            long pauseNanos = Math.max(
                    PAUSE_PER_SHARD_NANOS * shards.size(),
                    environment.topology().pollDelayNanos());
            scheduler.schedule(pauseNanos, SlotOwnershipCheck.this::startRound);
            batch.forEach(waiter -> waiter.onResult.accept(slots != null && !possiblyMigrated.get(waiter.slot)));
        }
    }
}
