package dev.lockstep.cli.data;

import dev.lockstep.cli.data.SyncFacts.ShardFacts;
import dev.lockstep.sync.Member;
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
final class SyncSpeed {
    private static final Duration WINDOW = Duration.ofSeconds(10);

    /** The least time between two samples. Each HTTP request offers one, so their number needs a limit. */
    private static final Duration SPACING = Duration.ofMillis(100);

    private static final long MILLIS_PER_SECOND = 1_000;

    private final String from;
    private final String to;
    private final @Nullable String member;
    private final Map<String, ArrayDeque<Sample>> samples = new HashMap<>();

    /** The progress of one shard at one moment. */
    private record Sample(Duration at, SyncProgress.Lane progress) {

        boolean precedes(SyncProgress.Lane next) {
            return progress.phase() == next.phase() && bytes(progress) <= bytes(next) && progress.keys() <= next.keys();
        }
    }

    SyncSpeed(String from, String to, Member member) {
        this.from = from;
        this.to = to;
        this.member = member.isOnly() ? null : member.toString();
    }

    synchronized SyncFacts facts(SyncProgress now) {
        List<ShardFacts> shards = new ArrayList<>();
        for (SyncProgress.Lane progress : now.lanes()) {
            Sample oldest = addAndGetOldest(progress, now.elapsed());
            shards.add(ShardFacts.of(
                    progress,
                    perSecond(
                            progress.keys() - oldest.progress().keys(),
                            now.elapsed().minus(oldest.at())),
                    progress.phase() == SyncProgress.Phase.CONNECTING
                            ? null
                            : perSecond(
                                    bytes(progress) - bytes(oldest.progress()),
                                    now.elapsed().minus(oldest.at()))));
        }
        return new SyncFacts(1, from, to, now.elapsed().toMillis(), now.isInStep(), shards, member);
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
                merged(now.lanes(), progress -> commandsPerSecond(progress, now.elapsed()), Long::sum),
                endIsKnown ? merged(shards, ShardFacts::secondsLeft, Math::max) : null,
                following ? merged(shards, ShardFacts::lagBytes, Long::sum) : null,
                following ? merged(shards, ShardFacts::lagMillis, Math::max) : null,
                now.lanes().stream()
                        .filter(SyncProgress.Lane::isHindered)
                        .map(shard -> (shards.size() > 1 ? shard.shard() + ": " : "") + shard.trouble())
                        .findFirst()
                        .orElse(null),
                comparison,
                member);
    }

    private @Nullable Long commandsPerSecond(SyncProgress.Lane progress, Duration at) {
        Sample oldest = addAndGetOldest(progress, at);
        return SyncFacts.isFollowing(progress.phase())
                ? perSecond(progress.units() - oldest.progress().units(), at.minus(oldest.at()))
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
    private Sample addAndGetOldest(SyncProgress.Lane progress, Duration at) {
        ArrayDeque<Sample> recent = samples.computeIfAbsent(progress.shard(), shard -> new ArrayDeque<>());
        if (!recent.isEmpty() && at.compareTo(recent.getLast().at()) < 0) {
            return recent.element(); // another thread has overtaken this one
        }
        if (!recent.isEmpty() && !recent.getLast().precedes(progress)) {
            recent.clear(); // another phase has begun, or the same phase has restarted
        }
        if (recent.isEmpty() || at.minus(recent.getLast().at()).compareTo(SPACING) >= 0) {
            recent.add(new Sample(at, progress));
        }
        while (at.minus(recent.element().at()).compareTo(WINDOW) > 0) {
            recent.remove();
        }
        return recent.element();
    }

    private static long bytes(SyncProgress.Lane progress) {
        return progress.phase() == SyncProgress.Phase.FULL_COPY ? progress.snapshotBytes() : progress.applied();
    }

    private static @Nullable Long perSecond(long count, Duration time) {
        return time.toMillis() < 1 ? null : (Long) (count * MILLIS_PER_SECOND / time.toMillis());
    }
}
