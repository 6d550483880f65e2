package dev.lockstep.cli.data;

import dev.lockstep.cli.data.SyncFacts.ShardFacts;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.watch.CopyState;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongBinaryOperator;
import org.jspecify.annotations.Nullable;

/** Calculates the speed of a copy from its progress now and a few seconds ago. Thread-safe. */
final class SyncPace {
    private static final Duration MEMORY = Duration.ofSeconds(10);

    /** Requests by HTTP add samples too, however many there are. */
    private static final Duration SPACING = Duration.ofMillis(100);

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

    synchronized SyncFacts facts(SyncProgress now) {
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

    /** The sum over all shards, with the phase and the times of the shard that is furthest behind. */
    synchronized CopyState state(SyncProgress now, CopyState.@Nullable Comparison comparison) {
        List<ShardFacts> shards = facts(now).shards();
        SyncProgress.Phase phase = now.lanes().stream()
                .map(SyncProgress.Lane::phase)
                .min(Comparator.naturalOrder())
                .orElse(SyncProgress.Phase.CONNECTING);
        boolean following = SyncFacts.isFollowing(phase);
        boolean endIsKnown = phase == SyncProgress.Phase.FULL_COPY
                && shards.stream().allMatch(shard -> shard.secondsLeft() != null || shard.lagBytes() != null);
        return new CopyState(
                1,
                from,
                to,
                phase.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                merged(shards, ShardFacts::keysPerSecond, Long::sum),
                merged(now.lanes(), lane -> commandsPerSecond(lane, now.elapsed()), Long::sum),
                endIsKnown ? merged(shards, ShardFacts::secondsLeft, Math::max) : null,
                following ? merged(shards, ShardFacts::lagBytes, Long::sum) : null,
                following ? merged(shards, ShardFacts::lagMillis, Math::max) : null,
                shards.stream()
                        .filter(shard -> shard.problem() != null)
                        .map(shard -> (shards.size() > 1 ? shard.shard() + ": " : "") + shard.problem())
                        .findFirst()
                        .orElse(null),
                comparison);
    }

    private @Nullable Long commandsPerSecond(SyncProgress.Lane lane, Duration at) {
        Sample first = first(lane, at);
        return SyncFacts.isFollowing(lane.phase())
                ? perSecond(lane.units() - first.lane().units(), at.minus(first.at()))
                : null;
    }

    /** Null if no shard has the figure. */
    private static <T> @Nullable Long merged(
            List<T> shards, Function<T, @Nullable Long> figure, LongBinaryOperator merge) {
        Long all = null;
        for (T shard : shards) {
            Long one = figure.apply(shard);
            if (one != null) {
                all = all == null ? one : (Long) merge.applyAsLong(all, one);
            }
        }
        return all;
    }

    /** Stores this sample, and returns the oldest one that it can be compared with. */
    private Sample first(SyncProgress.Lane lane, Duration at) {
        ArrayDeque<Sample> past = samples.computeIfAbsent(lane.shard(), shard -> new ArrayDeque<>());
        if (!past.isEmpty() && at.compareTo(past.getLast().at()) < 0) {
            return past.element(); // another thread has overtaken this one
        }
        if (!past.isEmpty() && !past.getLast().precedes(lane)) {
            past.clear(); // another phase has begun, or the same phase has restarted
        }
        if (past.isEmpty() || at.minus(past.getLast().at()).compareTo(SPACING) >= 0) {
            past.add(new Sample(at, lane));
        }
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
