package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.NotChecked;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.watch.internal.history.Census;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.model.WatchState;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The data of one deployment under watch: turns its primaries' censuses into figures and losses. Belongs to the thread of {@code Watch}. */
final class FollowedData {

    /** A census stays the present one for this much longer than the interval, as it may be late. */
    private static final long LATE_MILLIS = 3_000;

    private static final long FORGOTTEN_MILLIS = 10_000;

    private final History history;
    private final Censuses censuses;
    private final Map<String, NotChecked> notChecked = new LinkedHashMap<>();

    /** Since when the primary of a shard has answered, but not about its data. */
    private final Map<String, Long> awaited = new HashMap<>();

    FollowedData(History history, Censuses censuses) {
        this.history = history;
        this.censuses = censuses;
    }

    /** Takes the new answers of the shard's primary, and returns the present figures; null if there are none. */
    WatchState.@Nullable Data look(Shard shard, long now) {
        Node primary = shard.primary();
        for (Census census : primary == null ? List.<Census>of() : censuses.take(primary)) {
            if (history.data.last(shard) == null) {
                noteUnseenChange(history.data.counted(shard), census, shard, now);
            }
            note(history.data.take(census, shard), now);
        }
        note(history.data.followFormer(shard, censuses::take), now);
        WatchState.Data data =
                history.data.show(shard, now - censuses.interval().toMillis() - LATE_MILLIS, now);
        notChecked.remove(shard.name());
        if (primary == null || !primary.reachable() || (data != null && data.keys() != null)) {
            awaited.remove(shard.name());
            long doubted = history.data.doubtedAt(shard);
            if (primary != null && now - doubted < Loss.TOLD_FOR.toMillis()) {
                notChecked.put(
                        shard.name(),
                        new NotChecked(
                                Loss.CODE,
                                primary.address().toString(),
                                "it restarted at " + Loss.second(doubted)
                                        + ", and does not show whether its files had its last changes"));
            }
        } else if (data != null || now - awaited.computeIfAbsent(shard.name(), first -> now) >= LATE_MILLIS) {
            notChecked.put(
                    shard.name(),
                    new NotChecked(Loss.CODE, primary.address().toString(), "its INFO does not count its keys"));
        }
        return data;
    }

    /** Compares the first census of this run with the last one of the run before. */
    private void noteUnseenChange(@Nullable Census stored, Census first, Shard shard, long now) {
        if (stored != null
                && !first.isSameProcess(stored)
                && !(first.hasRestartedSince(stored) && first.server().equals(stored.server()))) {
            history.add(new Event(
                    Instant.ofEpochMilli(now),
                    Event.NEW_PROCESS,
                    shard.name(),
                    first.server(),
                    stored.server(),
                    null,
                    null,
                    null));
        }
    }

    private void note(@Nullable Loss loss, long now) {
        if (loss != null) {
            history.add(Event.of(now, loss));
        }
    }

    /** Follows the slots. Forgets the shards that are gone, and the answers that nobody has taken for long. */
    void keep(Topology topology, long now) {
        history.data.followSlots(topology.shards(), now).forEach(loss -> note(loss, now));
        censuses.forgetBefore(now - FORGOTTEN_MILLIS);
        Set<String> names = topology.shards().stream().map(Shard::name).collect(Collectors.toSet());
        notChecked.keySet().retainAll(names);
        awaited.keySet().retainAll(names);
    }

    /** Whether the shard's primary answers about its data, which it does not while it loads them. */
    boolean isLoaded(Shard shard) {
        Census last = history.data.last(shard);
        Node primary = shard.primary();
        return last != null
                && primary != null
                && (primary.runId() == null
                        || last.process().isEmpty()
                        || last.process().equals(primary.runId()));
    }

    List<NotChecked> notChecked() {
        return List.copyOf(notChecked.values());
    }

    List<String> health(Topology topology) {
        return topology.shards().stream()
                .map(history.data::last)
                .map(census -> census == null ? "" : census.health())
                .toList();
    }
}
