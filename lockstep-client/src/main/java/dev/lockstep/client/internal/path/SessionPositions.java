package dev.lockstep.client.internal.path;

import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.history.ReadFloor;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.route.RoutingTable;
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
 * Converts between a session's read floors (the lowest replication position that it may read from in each shard) and the content of a
 * session token: a map from shard label to position. Neither direction contacts a cluster shard that the session does not use.
 *
 * <p>A mark is a position that the primary's next INFO resolves. A history is a replication ID.
 *
 * @param slotVersion the version of the slot assignment when the session began
 */
public record SessionPositions(ClientCore core, SessionFloors floors, int slotVersion) {
    /* A position is valid only for the slots that its shard had at that time, so a cluster shard's label is a hash of its slots. If no
     * shard here has a token's label, slots have moved, or one of the two processes does not know yet that they have. A shard without a
     * matching entry then requires its current position, which includes all imported slots. Whatever its label, a position lost in a
     * failover causes a rollback.
     *
     * If no slot has moved, the entry OTHERS_UNSEEN lifts that requirement. Earlier releases treat it as an unmatched label, and report a
     * rollback unless its position belongs to a shard without an entry. So it holds offset 0 of such a shard. */

    /**
     * What the session has seen, by the labels of the shards. Waits for positions that a primary has not reported yet.
     *
     * @throws StaleReadException if a position does not become known within the default timeout
     */
    public Map<String, Position> exportPositions() {
        Map<String, Position> positionsByLabel = new LinkedHashMap<>();
        String unusedShardHistory = null;
        boolean complete = true;
        for (ShardRoute shard : core.routes.shards()) {
            if (shard.history.lacksReplicationInfo()) {
                continue;
            }
            ReadFloor floor = floors.find(shard.history);

            if (floor == null) {
                unusedShardHistory = historyOf(shard, unusedShardHistory);
                continue;
            }
            // The label comes first, since the position must cover what came with the label's slots.
            String label = core.routes.label(shard);
            boolean mayWait = !core.routes.isCluster() || floor.hasUsedPrimary();
            if (mayWait) {
                awaitFloor(shard, floor);
            }
            boolean coversAllSlots = mayWait || floor.unresolvedMark(KeyBuckets.ALL) == null;
            Position position = floor.requiredPosition(KeyBuckets.ALL);
            PositionMark replicaFloor = shard.history.replicaFloor();
            if (position != null && replicaFloor != null) {
                if (mayWait) {
                    awaitResolved(shard, replicaFloor);
                }
                Position replicaFloorPosition = replicaFloor.position();
                coversAllSlots &= replicaFloorPosition != null;
                position = shard.history.max(position, replicaFloorPosition);
            }
            complete &= coversAllSlots;
            if (position != null) {
                positionsByLabel.put(coversAllSlots ? label : SlotLabels.unmatched(position), position);
            } else {
                unusedShardHistory = historyOf(shard, unusedShardHistory);
            }
        }
        if (complete
                && unusedShardHistory != null
                && core.routes.isCluster()
                && core.routes.slotVersion() == slotVersion) {
            positionsByLabel.put(SlotLabels.OTHERS_UNSEEN, new Position(unusedShardHistory, 0));
        }
        return positionsByLabel;
    }

    /** Before the client's first link to the shard, only the topology knows its history. */
    private @Nullable String historyOf(ShardRoute route, @Nullable String fallback) {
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
        return fallback;
    }

    private void awaitFloor(ShardRoute shard, ReadFloor floor) {
        while (!shard.history.lacksReplicationInfo()) {
            PositionMark unresolved = floor.unresolvedMark(KeyBuckets.ALL);
            // Otherwise a forged position would pass from token to token.
            boolean mayCheck = unresolved == null && floor.hasUsedPrimary() && shard.primary.openAddress() != null;
            if (floor.hasUncheckedToken() && (unresolved == PositionMark.UNKNOWN || mayCheck)) {
                unresolved = floor.checkToken(shard.primary::currentMark);
            } else if (unresolved == null) {
                return;
            }
            if (unresolved != null && unresolved != PositionMark.UNKNOWN) {
                awaitResolved(shard, unresolved);
            }
        }
    }

    private void awaitResolved(ShardRoute shard, PositionMark mark) {
        if (mark.position() != null) {
            return;
        }
        Duration timeout = Duration.ofNanos(core.timeout.nanos());
        CompletableFuture<?> threadLimitRejection = core.registerWaitingThread(0, shard);
        CompletableFuture<Void> resolved = new CompletableFuture<>();
        mark.whenResolved(() -> resolved.complete(null));
        threadLimitRejection.whenComplete((never, rejection) -> resolved.complete(null));
        shard.primary.trackPositionEagerly();
        core.environment.scheduler().await(resolved, timeout.toNanos());
        String limit = threadLimitRejection.isDone()
                ? "before maxWaitingThreads was reached"
                : "within " + timeout.toMillis() + " ms";
        threadLimitRejection.cancel(false);
        if (mark.position() == null && !shard.history.lacksReplicationInfo()) {
            throw new StaleReadException("The session's position in shard " + shard.name()
                    + " did not become known " + limit + ": " + shard.waitReason()
                    + ". Try again once there is a primary");
        }
    }

    /** Raises the floors to what another session had seen. */
    public void importPositions(Map<String, Position> positionsByLabel) {
        RoutingTable routes = core.routes;
        boolean mayBecomeCluster = !routes.isCluster()
                && core.environment.topology().current().version() == 0
                && positionsByLabel.keySet().stream().anyMatch(SlotLabels::isSlotLabel);
        if (routes.shards().isEmpty() || mayBecomeCluster) {
            // Without a topology, the client cannot tell what has survived
            core.environment.topology().awaitPrimary();
        }
        List<ShardRoute> shards = routes.shards();
        List<String> labels = shards.stream().map(routes::label).toList();
        Map<String, Position> unmatchedPositions = new LinkedHashMap<>(positionsByLabel);
        labels.forEach(unmatchedPositions::remove);
        boolean othersUnseen =
                unmatchedPositions.remove(SlotLabels.OTHERS_UNSEEN) != null && unmatchedPositions.isEmpty();
        List<ShardRoute> unmatchedShards = new ArrayList<>();
        for (int i = 0; i < shards.size(); i++) {
            ShardRoute shard = shards.get(i);
            Position position = positionsByLabel.get(labels.get(i));
            if (shard.history.lacksReplicationInfo()) {
                floors.forShard(shard.history)
                        .raise(KeyBuckets.ALL, shard.primary.currentMark()); // a near cache must read again
            } else if (position != null) {
                raiseFloor(position, shard);
            } else if (routes.isCluster() && !othersUnseen) {
                floors.forShard(shard.history).deferTokenCheck(true, core.nowNanos());
                unmatchedShards.add(shard);
            }
        }
        if (!unmatchedShards.isEmpty()) {
            unmatchedPositions.values().forEach(position -> importUnmatched(position, unmatchedShards));
        }
    }

    private void raiseFloor(Position position, ShardRoute shard) {
        ReadFloor floor = floors.forShard(shard.history);
        Lineage verified = shard.history.lineage();
        // The position may come from a primary that this client does not know yet.
        boolean isUnknown = verified != null && verified.fate(position) == Fate.UNKNOWN;
        floor.raise(KeyBuckets.ALL, position);
        floor.rebase();
        if (isUnknown && shard.primary.openAddress() != null) {
            shard.history.unknownHistories.add(position, core.nowNanos());
        }
        Position substitute =
                isUnknown ? shard.history.unknownHistories.substituteFor(position, shard.history.samples()) : null;
        if (substitute != null) {
            floor.raise(KeyBuckets.ALL, substitute);
        } else if (!shard.history.samples().hasReached(position, verified)) {
            floor.deferTokenCheck(isUnknown, core.nowNanos());
        }
    }

    /**
     * Raises the floor of the shard that contains a position with an unmatched label, since a later failover there may still lose it.
     * Reports a rollback if no shard contains it.
     */
    private void importUnmatched(Position position, List<ShardRoute> shards) {
        ShardRoute rollbackShard = shards.get(0);
        for (ShardRoute shard : shards) {
            Fate fate = shard.history.fate(position);
            if (fate == Fate.SURVIVED) {
                raiseFloor(position, shard);
                return;
            }
            rollbackShard = fate == Fate.LOST ? shard : rollbackShard;
        }
        floors.forShard(rollbackShard.history).reportRollback();
    }
}
