package dev.lockstep.drill.internal.database;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.FollowStatus;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The drill's adapter for Lockstep caches that are invalidated by a follower (a process that reads the database's replication log), so that
 * writers make no cache calls.
 */
final class LogFollowingAdapter extends ReadThroughAdapter {

    /** How long after a commit a read may still return the previous value. Kept short, so that the drill's follower outages outlast it. */
    static final Duration STALENESS_BOUND = Duration.ofSeconds(2);

    private LogFollowingAdapter(ProcessSetup setup) throws SQLException {
        super(setup, LogFollowingAdapter::spec);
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
        return caches.values().stream().flatMap(cache -> cache.followStatus().stream());
    }

    boolean isFollower() {
        return statuses().allMatch(FollowStatus::isFollower);
    }

    /** Expiry alone would also satisfy the staleness bound, so the drill requires that the follower has deleted keys. */
    @Override
    public @Nullable String inconclusiveReason() {
        return statuses().anyMatch(status -> status.deletedKeys() > 0)
                ? null
                : "A pod has deleted no key as a follower: " + statuses().toList();
    }
}
