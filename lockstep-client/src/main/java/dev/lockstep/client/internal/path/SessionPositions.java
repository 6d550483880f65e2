package dev.lockstep.client.internal.path;

import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.internal.history.Floor;
import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.route.Routes;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.route.SlotLabels;
import dev.lockstep.topology.HistoryGraph.Fate;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Turns a session's floors into the positions of a token, and back. Neither asks a shard of a cluster that the session does not use.
 *
 * @param slotVersion the {@link Routes#slotVersion} when the session began
 */
public record SessionPositions(ClientCore core, Floors floors, int slotVersion) {
    /* A position is valid only for the slots that its shard had at that time, and the shard's label stands for these slots.
     * If no shard here has that label, slots have moved, or one of the two processes does not know yet that they have. A
     * shard without a matching entry then requires its current position, which includes all that came with any slot. Whatever its
     * label, a position that a failover has cut off causes a rollback.
     *
     * If no slot has moved, the entry OTHERS_UNSEEN lifts that requirement. Earlier releases take it for an unmatched label, and
     * report a rollback unless its position belongs to a shard without an entry. So it names offset 0 of such a shard. */

    /**
     * What the session has seen, by the labels of the shards. Waits for positions that a primary has not reported yet.
     *
     * @throws StaleReadException if a position does not become known within the default timeout
     */
    public Map<String, Position> seen() {
        Map<String, Position> seen = new LinkedHashMap<>();
        String unseenHistory = null;
        boolean complete = true;
        for (ShardRoute shard : core.routes.all()) {
            if (shard.history.isAbsent()) {
                continue;
            }
            Floor floor = floors.find(shard.history);

            if (floor == null) {
                unseenHistory = historyOf(shard, unseenHistory);
                continue;
            }
            // The label comes first, since the position must cover what came with the label's slots.
            String label = core.routes.label(shard);
            boolean mayWait = !core.routes.sharded() || floor.hasUsedPrimary();
            if (mayWait) {
                awaitFloor(shard, floor);
            }
            boolean sufficient = mayWait || floor.unknown(KeyBuckets.ALL) == null;
            Position position = floor.known(KeyBuckets.ALL);
            Mark arrival = shard.history.arrival();
            if (position != null && arrival != null) {
                if (mayWait) {
                    await(shard, arrival);
                }
                Position arrived = arrival.position();
                sufficient &= arrived != null;
                position = shard.history.further(position, arrived);
            }
            complete &= sufficient;
            if (position != null) {
                seen.put(sufficient ? label : SlotLabels.unmatched(position), position);
            } else {
                unseenHistory = historyOf(shard, unseenHistory);
            }
        }
        if (complete && unseenHistory != null && core.routes.sharded() && core.routes.slotVersion() == slotVersion) {
            seen.put(SlotLabels.OTHERS_UNSEEN, new Position(unseenHistory, 0));
        }
        return seen;
    }

    /** Before the client's first link to the shard, only the topology knows its history. */
    private @Nullable String historyOf(ShardRoute route, @Nullable String otherwise) {
        Lineage lineage = route.history.lineageForReads();
        if (lineage != null) {
            return lineage.history();
        }
        for (Shard shard : core.environment.topology().current().shards()) {
            Node primary = shard.primary();
            ReplicationInfo info = primary == null ? null : primary.info();
            if (info != null && shard.name().equals(route.name())) {
                return info.position().history();
            }
        }
        return otherwise;
    }

    private void awaitFloor(ShardRoute shard, Floor floor) {
        while (!shard.history.isAbsent()) {
            Mark unknown = floor.unknown(KeyBuckets.ALL);
            // Otherwise a forged position would pass from token to token.
            boolean mayCheck = unknown == null && floor.hasUsedPrimary() && shard.primary.address() != null;
            if (floor.hasUncheckedToken() && (unknown == Mark.UNKNOWN || mayCheck)) {
                unknown = floor.checkToken(shard.primary::now);
            } else if (unknown == null) {
                return;
            }
            if (unknown != null && unknown != Mark.UNKNOWN) {
                await(shard, unknown);
            }
        }
    }

    private void await(ShardRoute shard, Mark mark) {
        if (mark.position() != null) {
            return;
        }
        Duration timeout = Duration.ofNanos(core.timeout.nanos());
        CompletableFuture<?> waiting = core.registerWaitingThread(0, shard);
        CompletableFuture<Void> settled = new CompletableFuture<>();
        mark.whenSettled(() -> settled.complete(null));
        waiting.whenComplete((never, rejection) -> settled.complete(null));
        shard.primary.demand();
        core.environment.scheduler().await(settled, timeout.toNanos());
        String limit =
                waiting.isDone() ? "before maxWaitingThreads was reached" : "within " + timeout.toMillis() + " ms";
        waiting.cancel(false);
        if (mark.position() == null && !shard.history.isAbsent()) {
            throw new StaleReadException("The session's position in shard " + shard.name()
                    + " did not become known " + limit + ": " + shard.trouble()
                    + ". Try again once there is a primary");
        }
    }

    /** Raises the floors to what another session had seen. */
    public void continueFrom(Map<String, Position> seen) {
        Routes routes = core.routes;
        boolean mayBecomeCluster = !routes.sharded()
                && core.environment.topology().current().version() == 0
                && seen.keySet().stream().anyMatch(SlotLabels::isOne);
        if (routes.all().isEmpty() || mayBecomeCluster) {
            // Without a topology, the client cannot tell what has survived
            core.environment.topology().awaitPrimary();
        }
        List<ShardRoute> shards = routes.all();
        List<String> labels = shards.stream().map(routes::label).toList();
        Map<String, Position> foreign = new LinkedHashMap<>(seen);
        labels.forEach(foreign::remove);
        boolean othersUnseen = foreign.remove(SlotLabels.OTHERS_UNSEEN) != null && foreign.isEmpty();
        List<ShardRoute> unmatched = new ArrayList<>();
        for (int i = 0; i < shards.size(); i++) {
            ShardRoute shard = shards.get(i);
            Position position = seen.get(labels.get(i));
            if (shard.history.isAbsent()) {
                floors.of(shard.history).raise(KeyBuckets.ALL, shard.primary.now()); // a near cache must read again
            } else if (position != null) {
                raise(position, shard);
            } else if (routes.sharded() && !othersUnseen) {
                floors.of(shard.history).deferTokenCheck(true, core.now());
                unmatched.add(shard);
            }
        }
        if (!unmatched.isEmpty()) {
            foreign.values().forEach(position -> watchOrReport(position, unmatched));
        }
    }

    private void raise(Position position, ShardRoute shard) {
        Floor floor = floors.of(shard.history);
        Lineage verified = shard.history.lineage();
        // The position may come from a primary that this client does not know yet.
        boolean isUnknown = verified != null && verified.fate(position) == Fate.UNKNOWN;
        floor.raise(KeyBuckets.ALL, position);
        floor.rebase();
        if (isUnknown && shard.primary.address() != null) {
            shard.history.unknownHistories.add(position, core.now());
        }
        Position substitute =
                isUnknown ? shard.history.unknownHistories.substituteFor(position, shard.history.samples()) : null;
        if (substitute != null) {
            floor.raise(KeyBuckets.ALL, substitute);
        } else if (!shard.history.samples().reach(position, verified)) {
            floor.deferTokenCheck(isUnknown, core.now());
        }
    }

    /** Finds the shard of a position whose label fits none. A later failover of that shard may still lose the position. */
    private void watchOrReport(Position position, List<ShardRoute> shards) {
        ShardRoute blamed = shards.get(0);
        for (ShardRoute shard : shards) {
            Fate fate = shard.history.fate(position);
            if (fate == Fate.SURVIVED) {
                raise(position, shard);
                return;
            }
            blamed = fate == Fate.LOST ? shard : blamed;
        }
        floors.of(blamed.history).lose();
    }
}
