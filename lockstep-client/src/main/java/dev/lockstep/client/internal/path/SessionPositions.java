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
 * Exports and imports session tokens. A token lets a session continue in another request or process without reading older data from a
 * replica.
 *
 * <p>A session has a read floor for each shard. A token holds these floors as a map from shard label to position. Neither export nor import
 * contacts a cluster shard that the session does not use.
 *
 * @param slotVersion the version of the slot assignment when the session began
 */
public record SessionPositions(ClientCore core, SessionFloors floors, int slotVersion) {
    /* A position is valid only for the slots that its shard had at that time, so a cluster shard's label is a hash of its slots. A label in
     * a token is "unmatched" if no shard has it now: slots have moved, or the two processes disagree about them.
     *
     * A shard without an entry in the token may have imported keys that the session has seen. Reads there must therefore wait for its
     * primary's current position. Whatever its label, a position that a failover has lost is reported as a rollback.
     *
     * The special entry OTHERS_UNSEEN avoids that wait. It says that no slot has moved, and that the session has not used the unlisted
     * shards. Its position is offset 0 of an unused shard, which no failover can have lost. */

    /**
     * What the session has seen, by the labels of the shards. Waits for positions that a primary has not reported yet.
     *
     * @throws StaleReadException if a position does not become known within the default timeout
     */
    public Map<String, Position> exportPositions() {
        Map<String, Position> positionsByLabel = new LinkedHashMap<>();
        String unusedShardReplicationId = null;
        boolean complete = true;
        for (ShardRoute shard : core.routes.shards()) {
            if (shard.history.lacksReplicationInfo()) {
                continue;
            }
            ReadFloor floor = floors.find(shard.history);

            if (floor == null) {
                unusedShardReplicationId = replicationIdOf(shard, unusedShardReplicationId);
                continue;
            }
            // Read the label before the position, so that the position includes the imported keys of all slots in the
            // label.
            String label = core.routes.label(shard);
            // In a cluster, wait only for primaries that this session has used.
            boolean mayWait = !core.routes.isCluster() || floor.hasUsedPrimary();
            if (mayWait) {
                awaitFloor(shard, floor);
            }
            boolean coversAllSlots = mayWait || floor.unresolvedMark(KeyBuckets.ALL) == null;
            Position position = floor.requiredPosition(KeyBuckets.ALL);
            // The replica floor is the position that any replica of the shard needs, for example to have the keys of
            // an imported slot.
            PositionMark replicaFloor = shard.history.replicaFloor.forAllSlots();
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
                // If the position may not cover all slots, use a label that matches no shard. The importer then waits
                // for the primary's current position.
                positionsByLabel.put(coversAllSlots ? label : SlotLabels.unmatched(position), position);
            } else {
                unusedShardReplicationId = replicationIdOf(shard, unusedShardReplicationId);
            }
        }
        if (complete
                && unusedShardReplicationId != null
                && core.routes.isCluster()
                && core.routes.slotVersion() == slotVersion) {
            positionsByLabel.put(SlotLabels.OTHERS_UNSEEN, new Position(unusedShardReplicationId, 0));
        }
        return positionsByLabel;
    }

    /** The shard's replication ID, from its connection or else from the topology; {@code fallback} if neither knows it. */
    private @Nullable String replicationIdOf(ShardRoute route, @Nullable String fallback) {
        Lineage lineage = route.history.lineageForReads();
        if (lineage != null) {
            return lineage.replicationId();
        }
        for (Shard shard : core.environment.topology().current().shards()) {
            Node primary = shard.primary();
            ReplicationInfo info = primary == null ? null : primary.info();
            if (info != null && shard.name().equals(route.name())) {
                return info.position().replicationId();
            }
        }
        return fallback;
    }

    /**
     * Waits until all positions in the floor are known. {@code PositionMark.UNKNOWN} means that an imported token must first be validated
     * against the primary.
     */
    private void awaitFloor(ShardRoute shard, ReadFloor floor) {
        while (!shard.history.lacksReplicationInfo()) {
            PositionMark unresolved = floor.unresolvedMark(KeyBuckets.ALL);
            // Also validate an imported token if the session uses the primary anyway. Otherwise a forged position
            // would pass from token to token.
            boolean mayCheck = unresolved == null && floor.hasUsedPrimary() && shard.primary.openAddress() != null;
            if (floor.hasUncheckedToken() && (unresolved == PositionMark.UNKNOWN || mayCheck)) {
                unresolved = floor.checkToken(shard.primary::currentMarkWithoutLock);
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
        Duration timeout = Duration.ofNanos(core.policy.timeoutNanos());
        CompletableFuture<?> threadLimitRejection = core.registerWaitingThread(0, shard, core.policy);
        CompletableFuture<Void> resolved = new CompletableFuture<>();
        mark.whenResolved(() -> resolved.complete(null));
        threadLimitRejection.whenComplete((_, _) -> resolved.complete(null));
        // Makes the connection send INFO without delay, which resolves the mark.
        shard.primary.trackPositionEagerly();
        core.environment.scheduler().await(resolved, timeout.toNanos());
        String limit = threadLimitRejection.isDone()
                ? "before a limit (maxWaitingThreads or timeoutWithoutFailover) ended the wait"
                : "within " + timeout.toMillis() + " ms";
        threadLimitRejection.cancel(false);
        if (mark.position() == null && !shard.history.lacksReplicationInfo()) {
            throw new StaleReadException("Cannot get the session's replication offset for shard " + shard.name() + " "
                    + limit + ": " + shard.waitReason() + ". Retry when the shard is available");
        }
    }

    /** Raises the floors to what another session had seen. */
    public void importPositions(Map<String, Position> positionsByLabel) {
        floors.onTokenImported();
        RoutingTable routes = core.routes;
        // Until the first primary is found (topology version 0), a single server may still turn out to be a cluster
        // node.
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
        boolean mayHaveMissedMove = unmatchedPositions.values().stream().anyMatch(this::isNewerThanTopology);
        List<ShardRoute> unmatchedShards = new ArrayList<>();
        for (int i = 0; i < shards.size(); i++) {
            ShardRoute shard = shards.get(i);
            Position position = positionsByLabel.get(labels.get(i));
            if (shard.history.lacksReplicationInfo()) {
                floors.forShard(shard.history)
                        .raise(KeyBuckets.ALL, shard.primary.currentMarkWithoutLock()); // a near cache must read again
            } else if (position != null) {
                raiseFloor(position, shard);
            } else if (routes.isCluster() && !othersUnseen) {
                floors.forShard(shard.history).deferTokenCheck(/* requiresPrimaryPosition= */ true, core.nowNanos());
                unmatchedShards.add(shard);
                if (mayHaveMissedMove) {
                    floors.forShard(shard.history).onSlotMismatch(core.nowNanos());
                }
            }
        }
        if (!unmatchedShards.isEmpty()) {
            unmatchedPositions.values().forEach(position -> importUnmatched(position, unmatchedShards));
        }
    }

    /** Whether a primary has reached this position only after the topology's last probe. Each periodic probe also reads its slots. */
    private boolean isNewerThanTopology(Position position) {
        return core.environment.topology().current().shards().stream()
                .map(Shard::primary)
                .map(primary -> primary == null ? null : primary.position())
                .anyMatch(probed -> probed != null
                        && probed.replicationId().equals(position.replicationId())
                        && probed.offset() < position.offset());
    }

    private void raiseFloor(Position position, ShardRoute shard) {
        ReadFloor floor = floors.forShard(shard.history);
        Lineage verified = shard.history.lineage();
        // The position may come from a primary that this client does not know yet.
        boolean isUnknown = verified != null && verified.fate(position) == Fate.UNKNOWN;
        floor.raiseToToken(position);
        // rebase() reports a rollback if the current primary lacks the position.
        floor.rebase();
        if (isUnknown && shard.primary.openAddress() != null) {
            shard.history.unknownHistories.add(position, core.nowNanos());
        }
        // A position with an unknown replication ID cannot be compared. Substitute a position that the primary
        // reported after the token was first seen.
        Position substitute =
                isUnknown ? shard.history.unknownHistories.substituteFor(position, shard.history.samples()) : null;
        if (substitute != null) {
            floor.raise(KeyBuckets.ALL, substitute);
        } else if (!shard.history.samples().hasReached(position, verified)) {
            // The primary is not known to have reached the position, so the token may be forged. Validate it at the
            // first use of the shard.
            floor.deferTokenCheck(isUnknown, core.nowNanos());
        }
    }

    /**
     * Raises the floor of the shard that contains a position with an unmatched label, since a later failover there may still lose it.
     * Reports a rollback if no shard contains it.
     */
    private void importUnmatched(Position position, List<ShardRoute> shards) {
        ShardRoute rollbackShard = null;
        for (ShardRoute shard : shards) {
            Fate fate = shard.history.fate(position);
            if (fate == Fate.SURVIVED) {
                raiseFloor(position, shard);
                return;
            }
            rollbackShard = fate == Fate.LOST ? shard : rollbackShard;
        }
        if (rollbackShard != null) {
            floors.forShard(rollbackShard.history).reportRollback();
        } else {
            boolean known = shards.stream().anyMatch(shard -> shard.history.knowsHistoryOf(position));
            floors.forShard(shards.getFirst().history).reportRollbackOfUnknownShard(position, known);
        }
    }
}
