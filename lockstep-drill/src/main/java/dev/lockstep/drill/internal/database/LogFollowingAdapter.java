package dev.lockstep.drill.internal.database;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.FollowStatus;
import dev.lockstep.readthrough.ReadThrough;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The drill's adapter for Lockstep caches that are invalidated by a follower, so that writers make no cache calls. */
final class LogFollowingAdapter extends ReadThroughAdapter {

    /** How long after a commit a read may still return the previous value. Kept short, so that the drill's follower outages outlast it. */
    static final Duration STALENESS_BOUND = Duration.ofSeconds(2);

    /** They hold half of the rows of each kind. */
    private final Map<CacheKind, ReadThrough<Integer, String>> autoCaches = new EnumMap<>(CacheKind.class);

    private LogFollowingAdapter(ProcessSetup setup) throws SQLException {
        super(setup, LogFollowingAdapter::spec);
        database.followTables(ItemTable.FOLLOWED_TABLE);
        for (CacheKind kind : CacheKind.values()) {
            autoCaches.put(
                    kind,
                    database.cache(
                            kind.cacheName(setup.keyPrefix()) + "-auto",
                            setup.loader(),
                            spec(kind).follow("auto", STALENESS_BOUND)));
        }
    }

    @Override
    Stream<ReadThrough<Integer, String>> allCaches() {
        return Stream.concat(super.allCaches(), autoCaches.values().stream());
    }

    @Override
    ReadThrough<Integer, String> cacheOf(int row) {
        return row % 2 == 0 ? super.cacheOf(row) : Objects.requireNonNull(autoCaches.get(CacheKind.of(row)));
    }

    static CacheAdapter connect(ProcessSetup setup) throws SQLException {
        return new LogFollowingAdapter(setup);
    }

    /**
     * The spec of the strongly consistent ({@code NEVER_OLDER}) cache, changed to follow the log for the drill's table, keyed by its id
     * column.
     */
    static CacheSpec<String> spec(CacheKind kind) {
        return spec(Agreement.NEVER_OLDER, kind).follow(ItemTable.FOLLOWED_TABLE + "(id)", STALENESS_BOUND);
    }

    @Override
    public void beforeCommit(Connection transaction, ChangedRows changed) {}

    @Override
    public void afterCommit(ChangedRows changed) {}

    private Stream<FollowStatus> statuses() {
        return allCaches().flatMap(cache -> cache.followStatus().stream());
    }

    boolean isFollower() {
        return statuses().allMatch(FollowStatus::isFollower);
    }

    /** Expiry alone would also satisfy the staleness bound, so the drill requires that the follower has deleted keys, and that plans name rows. */
    @Override
    public @Nullable String inconclusiveReason() {
        if (statuses().noneMatch(status -> status.deletedKeys() > 0)) {
            return "Cannot verify --follow: no key was invalidated from the database's change log. Cache status: "
                    + statuses().map(String::valueOf).collect(Collectors.joining(" | "));
        }
        List<String> plans = autoCaches.values().stream()
                .flatMap(cache -> cache.plans().values().stream())
                .toList();
        return plans.stream().anyMatch(plan -> plan.contains("(id=#key)"))
                ? null
                : "Cannot test automatic invalidation (follow=auto): no cache could work out from its SQL queries"
                        + " which keys depend on which rows. Inferred rules: "
                        + (plans.isEmpty() ? "none" : String.join("; ", plans));
    }
}
