package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseSetup;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import java.io.Serializable;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The definition of one caching strategy that a database drill tests.
 *
 * @param promise the consistency guarantee that is checked
 * @param isControl whether it runs only for comparison, so that its verdict does not count for the drill
 * @param settings its settings, one line each
 */
record CacheUnderTest(
        String name, Promise promise, boolean isControl, List<String> settings, CacheAdapter.Connector connector)
        implements Serializable {

    /** The moment from which a read must see a commit. */
    enum Promise {
        /** From when the commit has returned. */
        SINCE_COMMIT,
        /** From when the writer has invalidated the cache. A near cache may serve the old value for its lease time beyond that. */
        SINCE_NOTIFIED,
        /** From when the staleness bound has passed since the commit. */
        AFTER_BOUND;

        /**
         * The time from which reads must see the commit; {@code NEVER} if the commit's outcome is unknown, or a required notification was
         * not sent.
         */
        long visibleFromNanos(CacheHistory.Commit commit) {
            if (this == AFTER_BOUND && commit.endedNanos() != CacheHistory.NEVER) {
                return commit.endedNanos() + LogFollowingAdapter.STALENESS_BOUND.toNanos();
            }
            if (this != SINCE_NOTIFIED) {
                return commit.endedNanos();
            }
            boolean nearCached =
                    commit.notifiedNanos() != CacheHistory.NEVER && CacheKind.of(commit.row()) == CacheKind.NEAR;
            return commit.notifiedNanos() + (nearCached ? CacheKind.NEAR_CACHE_LEASE.toNanos() : 0);
        }
    }

    /** Lockstep's strong consistency level: a read sees every commit that returned before the read began. */
    static final String NEVER_OLDER = "never older";
    /** Lockstep's eventual consistency level: a read sees a commit once the writer has invalidated the cache. */
    static final String SOON_EQUAL = "soon equal";

    static final String EVICT = "evict after commit";
    static final String DELETE_TWICE = "delayed double delete";

    /** Writers without a cache, which are the baseline for the writers of the caches. */
    static final CacheUnderTest NONE = control("no cache", Promise.SINCE_COMMIT, List.of(), _ -> new NoCacheAdapter());

    /** A cache that is invalidated by following the database's replication log. */
    static final CacheUnderTest FOLLOWED = judged(
            "followed",
            Promise.AFTER_BOUND,
            settings("invalidated from the database's change log, not by writers", LogFollowingAdapter::spec),
            LogFollowingAdapter::connect);

    private static CacheUnderTest judged(
            String name, Promise promise, List<String> settings, CacheAdapter.Connector connector) {
        return new CacheUnderTest(name, promise, /* isControl= */ false, settings, connector);
    }

    private static CacheUnderTest control(
            String name, Promise promise, List<String> settings, CacheAdapter.Connector connector) {
        return new CacheUnderTest(name, promise, /* isControl= */ true, settings, connector);
    }

    /** The caches that a drill with this setup runs, Lockstep's first. */
    static List<CacheUnderTest> of(DatabaseSetup setup) {
        Stream<CacheUnderTest> selected =
                all().stream().filter(cache -> cache.isControl() ? setup.controls() : !setup.follow());
        return (setup.follow() ? Stream.concat(Stream.of(FOLLOWED), selected) : selected).toList();
    }

    /** Lockstep's two consistency levels, and the two conventional cache-aside strategies that run for comparison. */
    static List<CacheUnderTest> all() {
        return List.of(
                judged(
                        NEVER_OLDER,
                        Promise.SINCE_COMMIT,
                        settings("writers call Changes.beforeCommit(…) before each commit", Agreement.NEVER_OLDER),
                        setup -> new ReadThroughAdapter(setup, Agreement.NEVER_OLDER)),
                judged(
                        SOON_EQUAL,
                        Promise.SINCE_NOTIFIED,
                        settings("writers call Changes.afterCommit() after each commit", Agreement.SOON_EQUAL),
                        setup -> new ReadThroughAdapter(setup, Agreement.SOON_EQUAL)),
                control(
                        EVICT,
                        Promise.SINCE_COMMIT,
                        List.of(
                                "GET; on a miss, query the database and SETEX the result",
                                "DEL after the commit, retried until it succeeds",
                                lettuceDescription()),
                        setup -> new CacheAsideAdapter(setup, false)),
                control(
                        DELETE_TWICE,
                        Promise.SINCE_COMMIT,
                        List.of(
                                "GET; on a miss, query the database and SETEX the result",
                                "DEL before the commit, after it, and again " + CacheAsideAdapter.DELAYED_DELETE_MILLIS
                                        + " ms later, each retried until it succeeds",
                                lettuceDescription()),
                        setup -> new CacheAsideAdapter(setup, true)));
    }

    private static List<String> settings(String writerDescription, Agreement agreement) {
        return settings(writerDescription, kind -> ReadThroughAdapter.spec(agreement, kind));
    }

    /** Describes a strategy for the report: what its writers do, and one line for each variant (plain, near cache, refresh-ahead). */
    private static List<String> settings(String writerDescription, Function<CacheKind, CacheSpec<String>> specs) {
        Stream<String> caches = Arrays.stream(CacheKind.values())
                .map(kind -> kind.filterRows(ItemTable.ALL_ROWS).size() + " rows: " + specs.apply(kind));
        return Stream.concat(Stream.of(writerDescription), caches).toList();
    }

    /** The database rows of this cache. */
    ItemTable table(int cacheIndex, boolean isMysql) {
        return new ItemTable(cacheIndex, isMysql, isFollowed() ? ItemTable.FOLLOWED_TABLE : "item");
    }

    boolean isFollowed() {
        return promise == Promise.AFTER_BOUND;
    }

    private static String lettuceDescription() {
        return "plain Lettuce, timeout " + Formats.duration(CacheAsideAdapter.TIMEOUT);
    }

    String prefix() {
        return name.replace(' ', '-');
    }
}
