package dev.lockstep.client.internal.path;

import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.internal.history.Floor;
import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.route.Routes;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.route.SlotLabels;
import dev.lockstep.topology.HistoryGraph.Fate;
import dev.lockstep.topology.Position;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Turns a session's floors into the positions of a token, and back. */
public record SessionPositions(ClientCore core, Floors floors) {
    /* A position is valid only for the slots that its shard had at that time, and the shard's label stands for these slots.
     * If no shard here has that label, slots have moved, or one of the two processes does not know yet that they have. The
     * session then requires the shard's present position, which includes all that came with any slot. Whatever its label, a
     * position that a failover has cut off causes a rollback. */

    /**
     * What the session has seen, by the labels of the shards. Waits for positions that a primary has not reported yet.
     *
     * @throws StaleReadException if a position does not become known within the default timeout
     */
    public Map<String, Position> seen() {
        Map<String, Position> seen = new LinkedHashMap<>();
        for (ShardRoute shard : core.routes.all()) {
            if (shard.history.isAbsent()) {
                continue;
            }
            // The label comes first, since the position must cover what came with the label's slots.
            String label = core.routes.label(shard);
            Floor floor = floors.of(shard.history);
            for (Mark mark = floor.unknown(floor.allKeys());
                    mark != null && !shard.history.isAbsent();
                    mark = floor.unknown(floor.allKeys())) {
                await(shard, mark);
            }
            Position position = floor.known(floor.allKeys());
            Mark arrival = shard.history.arrival();
            if (position != null && arrival != null) {
                await(shard, arrival);
                position = shard.history.further(position, arrival.position());
            }
            if (position != null) {
                seen.put(label, position);
            }
        }
        return seen;
    }

    private void await(ShardRoute shard, Mark mark) {
        Duration patience = Duration.ofNanos(core.timeout.nanos());
        CompletableFuture<Void> settled = new CompletableFuture<>();
        mark.whenSettled(() -> settled.complete(null));
        shard.primary.demand();
        core.environment.scheduler().await(settled, patience.toNanos());
        if (mark.position() == null && !shard.history.isAbsent()) {
            throw new StaleReadException("The session's position in shard " + shard.name()
                    + " did not become known within " + patience.toMillis() + " ms: " + shard.trouble()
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
        List<ShardRoute> unmatched = new ArrayList<>();
        for (ShardRoute shard : routes.all()) {
            Position position = seen.get(routes.label(shard));
            Floor floor = floors.of(shard.history);
            if (shard.history.isAbsent()) {
                floor.raise(floor.allKeys(), shard.primary.now()); // a near cache must read again
            } else if (position != null) {
                raise(floor, position, shard);
            } else if (routes.sharded()) {
                floor.raise(floor.allKeys(), shard.primary.now());
                unmatched.add(shard);
            }
        }
        List<String> labels = routes.all().stream().map(routes::label).toList();
        seen.forEach((label, position) -> {
            if (!unmatched.isEmpty() && !labels.contains(label)) {
                watchOrReport(position, unmatched);
            }
        });
    }

    /** No true position is beyond the primary's present one, so a forged token can require no more than that. */
    private static void raise(Floor floor, Position position, ShardRoute shard) {
        if (shard.history.samples().reach(position, shard.history.lineage())) {
            floor.raise(0, position);
            return;
        }
        Mark now = shard.primary.now();
        shard.primary.demand();
        if (shard.history.fate(position) == Fate.UNKNOWN) {
            floor.raise(0, now); // the position may come from a primary that this client does not know yet
        }
        floor.raise(0, position);
        floor.rebase();
        now.whenSettled(() -> floor.limit(0, position, now.position()));
    }

    /** Finds the shard of a position whose label fits none. A later failover of that shard may still lose the position. */
    private void watchOrReport(Position position, List<ShardRoute> shards) {
        ShardRoute blamed = shards.get(0);
        for (ShardRoute shard : shards) {
            Fate fate = shard.history.fate(position);
            if (fate == Fate.SURVIVED) {
                raise(floors.of(shard.history), position, shard);
                return;
            }
            blamed = fate == Fate.LOST ? shard : blamed;
        }
        floors.of(blamed.history).lose();
    }
}
