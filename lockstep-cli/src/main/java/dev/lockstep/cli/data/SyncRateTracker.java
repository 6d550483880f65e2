package dev.lockstep.cli.data;

import dev.lockstep.cli.data.SyncFacts.ShardFacts;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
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

/** Computes the throughput of {@code sync} over a sliding window, and builds its progress reports. Thread-safe. */
final class SyncRateTracker {
    private static final Duration WINDOW = Duration.ofSeconds(10);

    /** Each HTTP request offers a sample, so their number needs a limit. */
    private static final Duration MIN_SAMPLE_INTERVAL = Duration.ofMillis(100);

    private static final long MILLIS_PER_SECOND = 1_000;

    private final String from;
    private final String to;
    /** This process's share of the copy, such as 0/3; null if one process copies everything. */
    private final @Nullable String member;

    private final Map<String, ArrayDeque<Sample>> samples = new HashMap<>();

    private record Sample(Duration elapsed, SyncProgress.Lane progress) {

        /** Whether {@code next} is in the same phase and no counter has been reset, so that a rate can be computed. */
        boolean isContinuedBy(SyncProgress.Lane next) {
            return progress.phase() == next.phase() && bytes(progress) <= bytes(next) && progress.keys() <= next.keys();
        }
    }

    SyncRateTracker(String from, String to, Member member) {
        this.from = from;
        this.to = to;
        this.member = member.isOnly() ? null : member.toString();
    }

    /** Records a sample, and returns each shard's progress with its keys and bytes per second. "In step" means caught up. */
    synchronized SyncFacts summarize(SyncProgress current) {
        List<ShardFacts> shards = new ArrayList<>();
        for (SyncProgress.Lane progress : current.lanes()) {
            Sample oldest = addAndGetOldest(progress, current.elapsed());
            Duration time = current.elapsed().minus(oldest.elapsed());
            Long keysPerSecond = perSecond(progress.keys() - oldest.progress().keys(), time);
            Long bytesPerSecond = progress.phase() == SyncProgress.Phase.CONNECTING
                    ? null
                    : perSecond(bytes(progress) - bytes(oldest.progress()), time);
            shards.add(ShardFacts.of(progress, keysPerSecond, bytesPerSecond));
        }
        return new SyncFacts(1, from, to, current.elapsed().toMillis(), current.isInStep(), shards, member);
    }

    /** The sum over all shards, with the phase and the times of the shard that is furthest behind. */
    synchronized CopyState state(SyncProgress current, CopyState.@Nullable Comparison comparison) {
        List<ShardFacts> shards = summarize(current).shards();
        SyncProgress.Phase phase = current.lanes().stream()
                .map(SyncProgress.Lane::phase)
                .min(Comparator.naturalOrder())
                .orElse(SyncProgress.Phase.CONNECTING);
        // Streaming means that the full copy is done, and later changes are being applied.
        boolean streaming = SyncFacts.isStreaming(phase);
        // The remaining time is known if each shard either has an estimate, or has finished its full copy and so has a
        // lag.
        boolean endIsKnown = phase == SyncProgress.Phase.FULL_COPY
                && shards.stream().allMatch(shard -> shard.secondsLeft() != null || shard.lagBytes() != null);
        Message problem = current.lanes().stream()
                .filter(SyncProgress.Lane::isHindered)
                .map(shard -> Message.join(
                        Separator.COLON,
                        Message.verbatim(shards.size() > 1 ? shard.shard() : ""),
                        shard.problemMessage()))
                .findFirst()
                .orElse(null);
        return new CopyState(
                1,
                from,
                to,
                phase.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                aggregate(shards, ShardFacts::keysPerSecond, Long::sum),
                aggregate(current.lanes(), progress -> commandsPerSecond(progress, current.elapsed()), Long::sum),
                endIsKnown ? aggregate(shards, ShardFacts::secondsLeft, Math::max) : null,
                streaming ? aggregate(shards, ShardFacts::lagBytes, Long::sum) : null,
                streaming ? aggregate(shards, ShardFacts::lagMillis, Math::max) : null,
                problem == null ? null : problem.toString(),
                comparison,
                member,
                problem);
    }

    private @Nullable Long commandsPerSecond(SyncProgress.Lane progress, Duration elapsed) {
        Sample oldest = addAndGetOldest(progress, elapsed);
        return SyncFacts.isStreaming(progress.phase())
                ? perSecond(progress.units() - oldest.progress().units(), elapsed.minus(oldest.elapsed()))
                : null;
    }

    /** Null if no shard has the figure. */
    private static <T> @Nullable Long aggregate(
            List<T> shards, Function<T, @Nullable Long> metric, LongBinaryOperator merge) {
        Long result = null;
        for (T shard : shards) {
            Long value = metric.apply(shard);
            if (value != null) {
                result = result == null ? value : (Long) merge.applyAsLong(result, value);
            }
        }
        return result;
    }

    /** Stores this sample, and returns the oldest one that it can be compared with. */
    private Sample addAndGetOldest(SyncProgress.Lane progress, Duration elapsed) {
        ArrayDeque<Sample> recent = samples.computeIfAbsent(progress.shard(), shard -> new ArrayDeque<>());
        if (!recent.isEmpty() && elapsed.compareTo(recent.getLast().elapsed()) < 0) {
            return recent.element(); // another thread has overtaken this one
        }
        if (!recent.isEmpty() && !recent.getLast().isContinuedBy(progress)) {
            recent.clear(); // another phase has begun, or the same phase has restarted
        }
        if (recent.isEmpty() || elapsed.minus(recent.getLast().elapsed()).compareTo(MIN_SAMPLE_INTERVAL) >= 0) {
            recent.add(new Sample(elapsed, progress));
        }
        while (elapsed.minus(recent.element().elapsed()).compareTo(WINDOW) > 0) {
            recent.remove();
        }
        return recent.element();
    }

    /** The byte counter of the current phase: snapshot bytes during the full copy, and otherwise the applied replication offset. */
    private static long bytes(SyncProgress.Lane progress) {
        return progress.phase() == SyncProgress.Phase.FULL_COPY ? progress.snapshotBytes() : progress.applied();
    }

    private static @Nullable Long perSecond(long count, Duration time) {
        return time.toMillis() < 1 ? null : (Long) (count * MILLIS_PER_SECOND / time.toMillis());
    }
}
