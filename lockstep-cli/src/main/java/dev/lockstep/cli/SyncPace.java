package dev.lockstep.cli;

import dev.lockstep.cli.SyncFacts.ShardFacts;
import dev.lockstep.sync.SyncProgress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Calculates the speed of a copy from its progress now and a few seconds ago. Confined to one thread. */
final class SyncPace {
    private static final Duration MEMORY = Duration.ofSeconds(10);
    private static final long MILLIS = 1_000;

    private final String from;
    private final String to;
    private final Map<String, ArrayDeque<Sample>> samples = new HashMap<>();

    /** The progress of one shard at one moment. */
    private record Sample(Duration at, SyncProgress.Lane lane) {

        boolean precedes(SyncProgress.Lane next) {
            return lane.phase() == next.phase() && bytes(lane) <= bytes(next) && lane.keys() <= next.keys();
        }
    }

    SyncPace(String from, String to) {
        this.from = from;
        this.to = to;
    }

    SyncFacts facts(SyncProgress now) {
        List<ShardFacts> shards = new ArrayList<>();
        for (SyncProgress.Lane lane : now.lanes()) {
            Sample first = first(lane, now.elapsed());
            shards.add(ShardFacts.of(
                    lane,
                    perSecond(lane.keys() - first.lane().keys(), now.elapsed().minus(first.at())),
                    lane.phase() == SyncProgress.Phase.CONNECTING
                            ? null
                            : perSecond(
                                    bytes(lane) - bytes(first.lane()),
                                    now.elapsed().minus(first.at()))));
        }
        return new SyncFacts(1, from, to, now.elapsed().toMillis(), now.isInStep(), shards);
    }

    /** Stores this sample, and returns the oldest one that it can be compared with. */
    private Sample first(SyncProgress.Lane lane, Duration at) {
        ArrayDeque<Sample> past = samples.computeIfAbsent(lane.shard(), shard -> new ArrayDeque<>());
        if (!past.isEmpty() && !past.getLast().precedes(lane)) {
            past.clear(); // another phase has begun, or the same phase has restarted
        }
        past.add(new Sample(at, lane));
        while (at.minus(past.element().at()).compareTo(MEMORY) > 0) {
            past.remove();
        }
        return past.element();
    }

    private static long bytes(SyncProgress.Lane lane) {
        return lane.phase() == SyncProgress.Phase.FULL_COPY ? lane.snapshotBytes() : lane.applied();
    }

    private static @Nullable Long perSecond(long count, Duration time) {
        return time.toMillis() < 1 ? null : (Long) (count * MILLIS / time.toMillis());
    }
}
