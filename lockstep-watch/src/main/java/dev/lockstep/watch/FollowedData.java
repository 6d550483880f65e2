package dev.lockstep.watch;

import dev.lockstep.doctor.NotChecked;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The data of one deployment under watch: turns its primaries' censuses into figures and losses. Belongs to the thread of {@link Watch}. */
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
            note(history.data.take(census, shard), now);
        }
        note(history.data.followFormer(shard, censuses::take), now);
        WatchState.Data data =
                history.data.show(shard, now - censuses.interval().toMillis() - LATE_MILLIS, now);
        notChecked.remove(shard.name());
        if (primary == null || !primary.reachable() || (data != null && data.keys() != null)) {
            awaited.remove(shard.name());
        } else if (data != null || now - awaited.computeIfAbsent(shard.name(), first -> now) >= LATE_MILLIS) {
            notChecked.put(
                    shard.name(),
                    new NotChecked(Loss.CODE, primary.address().toString(), "its INFO does not count its keys"));
        }
        return data;
    }

    private void note(@Nullable Loss loss, long now) {
        if (loss != null) {
            history.add(Event.of(now, loss));
        }
    }

    /** Forgets the shards that are gone, and the answers that nobody has taken for long. */
    void keep(Topology topology, long now) {
        censuses.forgetBefore(now - FORGOTTEN_MILLIS);
        Set<String> names = topology.shards().stream().map(Shard::name).collect(Collectors.toSet());
        notChecked.keySet().retainAll(names);
        awaited.keySet().retainAll(names);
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
