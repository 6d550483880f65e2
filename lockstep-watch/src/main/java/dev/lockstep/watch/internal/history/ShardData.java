package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.model.WatchState;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** The data of one shard: its present figures, their past, and the last census that a loss would be measured from. Not thread-safe. */
final class ShardData {

    /** What outlasts a restart. The slots find the shard again, since a cluster's shard has another name at each start. */
    record Saved(
            List<SlotRange> slots,
            long seenAt,
            long doubtedAt,
            @Nullable Census counted,
            Map<String, Series.Saved> series) {

        static final Saved EMPTY = new Saved(List.of(), 0, 0, null, Map.of());

        Saved {
            slots = List.copyOf(slots);
            series = Map.copyOf(series);
        }
    }

    /**
     * A primary that was replaced, and does not know it yet. It loses all that it takes until it does.
     *
     * @param successor the first census of the new primary
     */
    private record Former(Census census, LossCheck check, Census successor) {}

    private final Map<Range, Series> series = new EnumMap<>(Range.class);
    private LossCheck check;
    private @Nullable Former former;
    private List<SlotRange> slots;
    private long seenAt;
    private long doubtedAt;

    /** The last census of this run. */
    private @Nullable Census last;

    private @Nullable Long writesPerSecond;
    private long fullCopies;

    /** The calls that deleted in the last interval, and when a burst of them last made the keys fewer. */
    private long deletions;

    private long deletedAt;

    ShardData(Saved saved) {
        slots = saved.slots;
        seenAt = saved.seenAt;
        doubtedAt = saved.doubtedAt;
        Census counted = saved.counted == null || saved.counted.keys() < 0 ? null : saved.counted;
        check = new LossCheck(counted, slots.stream().mapToInt(SlotRange::size).sum());
        for (Range range : Range.values()) {
            series.put(range, new Series(range, saved.series.get(range.word)));
        }
    }

    /** Takes an answer of the shard's primary. Returns what was lost since the one before, or null. */
    @Nullable
    Loss take(Census census, Shard shard) {
        Census before = last;
        last = census;
        if (before == null || !census.isSameProcess(before)) {
            writesPerSecond = null;
        } else {
            fullCopies += Math.max(0, census.fullCopies() - before.fullCopies());
            long calls = census.deletions() - before.deletions();
            deletedAt = calls > 2 * deletions && census.keys() < before.keys() ? census.at() : deletedAt;
            deletions = calls;
            // A save sets the count back, and a flush adds its keys. The rate before stands for such an interval.
            boolean flushed = census.flushAlls() != before.flushAlls() || census.flushDbs() != before.flushDbs();
            if (!flushed
                    && before.changes() >= 0
                    && census.changes() >= before.changes()
                    && census.at() > before.at()) {
                writesPerSecond = Math.round(1e3 * (census.changes() - before.changes()) / (census.at() - before.at()));
            }
        }
        if (census.keys() < 0) {
            return null;
        }
        Census replaced = counted();
        if (former == null
                && before != null
                && replaced != null
                && !census.isSameProcess(replaced)
                && stillLeads(replaced, shard)) {
            former = new Former(replaced, check, census);
            check = new LossCheck(null, 0);
        }
        Loss loss = check.next(census, shard);
        if (loss == null && replaced != null && replaced.keys() > 0 && census.mayLackChanges(replaced)) {
            doubtedAt = census.at();
        }
        return loss;
    }

    /** Follows a former primary that still takes writes. Returns what is lost with it once it has stopped, and else null. */
    @Nullable
    Loss followFormer(Shard shard, Function<Node, List<Census>> answers) {
        Former replaced = former;
        if (replaced == null) {
            return null;
        }
        shard.replicas().stream()
                .filter(node -> node.address().toString().equals(replaced.census.server()))
                .flatMap(node -> answers.apply(node).stream())
                .filter(census -> census.isSameProcess(replaced.census) && census.keys() >= 0)
                .forEach(census -> replaced.check.next(census, shard));
        if (stillLeads(replaced.census, shard)) {
            return null;
        }
        former = null;
        Census counted = counted();
        boolean isBack = counted != null
                && counted.isSameProcess(replaced.census)
                && counted.history().equals(replaced.census.history());
        return isBack ? null : replaced.check.next(replaced.successor, shard);
    }

    private static boolean stillLeads(Census census, Shard shard) {
        return shard.replicas().stream()
                .anyMatch(node -> node.reachable()
                        && census.process().equals(node.runId())
                        && node.info() != null
                        && node.info().role() == Role.PRIMARY);
    }

    /** The present figures, which also become part of the past; null if no primary has given them since {@code freshSince}. */
    WatchState.@Nullable Data show(Shard shard, long freshSince, long now) {
        slots = shard.slots();
        seenAt = now;
        Node primary = shard.primary();
        if (last == null || last.at() < freshSince || primary == null || !primary.reachable()) {
            return null;
        }
        WatchState.Data data = new WatchState.Data(
                known(last.keys()), known(last.usedBytes()), known(last.maxBytes()), writesPerSecond);
        series.values().forEach(each -> each.add(data, now));
        return data;
    }

    private static @Nullable Long known(long figure) {
        return figure < 0 ? null : figure;
    }

    @Nullable
    Census last() {
        return last;
    }

    /** The last census that has the keys. */
    @Nullable
    Census counted() {
        return check.last();
    }

    /** The fewest keys of each step that ends after a moment. */
    LongStream keys(Range range, long since, long now) {
        Series.Columns columns = columns("", range, now);
        return IntStream.range(0, columns.at().length)
                .filter(step -> columns.at()[step] > since)
                .mapToLong(step -> columns.keys()[step])
                .filter(keys -> keys >= 0);
    }

    /** The most keys that it has had since a moment, unless the applications have deleted them. */
    long mostKeys(long since, long now) {
        Census counted = counted();
        long present = counted == null ? 0 : counted.keys();
        return Math.max(
                present,
                keys(Range.MINUTES, Math.max(since, deletedAt + 2 * Range.MINUTES.step()), now)
                        .max()
                        .orElse(0));
    }

    /** When the primary last started from files that may have lacked changes; 0 if never. */
    long doubtedAt() {
        return doubtedAt;
    }

    /** How many full copies its primaries have begun in this run. */
    long fullCopies() {
        return fullCopies;
    }

    long seenAt() {
        return seenAt;
    }

    /** How many slots it had in common with this shard. */
    int shares(Shard shard) {
        BitSet common = SlotRange.toSet(slots);
        common.and(SlotRange.toSet(shard.slots()));
        return common.cardinality();
    }

    Series.Columns columns(String name, Range range, long now) {
        return Objects.requireNonNull(series.get(range)).columns(name, now);
    }

    Saved saved() {
        Map<String, Series.Saved> steps = new HashMap<>();
        series.forEach((range, each) -> steps.put(range.word, each.saved()));
        return new Saved(slots, seenAt, doubtedAt, counted(), steps);
    }
}
