package dev.lockstep.spring.internal.database;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.unit.DataSize;

/**
 * Caches backed by a database.
 *
 * @param cache Per-cache settings, keyed by cache name or by a pattern such as role:*.
 * @param database Settings shared by all database caches.
 * @param follow How caches follow the database change log.
 */
@ConfigurationProperties("lockstep")
public record LockstepDatabaseProperties(
        @DefaultValue Map<String, Named> cache,
        @DefaultValue Common database,
        @DefaultValue Follow follow) {

    /** The consistency level of a cache relative to its database. */
    public enum Level {
        /** After a commit, no read returns a value from before that commit. */
        NEVER_OLDER,
        /** Old values are gone soon after a commit. */
        SOON_EQUAL,
        /**
         * A migration step. Reads work as without Lockstep, but changes also invalidate the entries of processes that already use
         * {@code NEVER_OLDER}.
         */
        PREPARE,
        /** No database cache, although a less specific pattern covers it. */
        NONE
    }

    /** When {@code Cache.put} stores a value after its thread has missed the key. */
    public enum FillOnPut {
        /** Never. Also written as false. */
        OFF,
        /** After a query of the cache's database. Also written as true. */
        ON,
        /** Also after a load that Lockstep cannot see, such as a call of another service. */
        ANY_LOAD
    }

    /**
     * A cache.
     *
     * @param database Consistency level of the cache relative to its database. If not set, it is not a database cache.
     * @param dataSource Name of the DataSource bean that values are loaded from. Defaults to the only or primary DataSource.
     * @param rollout Whether some processes may still run this cache in "prepare" mode or as a plain Spring cache. True by default with follow=auto.
     * @param replicas Whether a never-older cache returns a value read from a replica if no primary is available, instead of throwing.
     * @param follow Evicts entries based on the database change log: auto for whatever each method reads, or rules such as product(id). Implies never-older.
     * @param fillOnPut Whether Cache.put stores a value that its thread has loaded after a miss of Cache.get, instead of evicting.
     * @param strict Whether a value is cached only if Lockstep observed the queries that loaded it, in the DataSource's default schema.
     * @param staleIfError How long a never-older cache returns cached values while its database cannot be reached.
     *     From 2s to a year. Disabled if not set.
     * @param waitForOthers How long a miss waits for another caller's load of the same key before it loads too. Default: 2s, and
     *     a minute for a blocking method with sync = true.
     */
    public record Named(
            @Nullable Level database,
            @Nullable String dataSource,
            @Nullable Boolean rollout,
            @DefaultValue("false") boolean replicas,
            @DefaultValue List<String> follow,
            @DefaultValue("off") FillOnPut fillOnPut,
            @DefaultValue("false") boolean strict,
            @Nullable Duration staleIfError,
            @Nullable Duration waitForOthers) {

        public Named {
            follow = List.copyOf(follow);
            database = database == null && !follow.isEmpty() ? Level.NEVER_OLDER : database;
        }

        /** Whether evictions must also remove the entries of Spring's own cache. */
        public boolean isRollingOut() {
            return rollout == null ? isAuto(follow) : rollout;
        }

        private static boolean isAuto(List<String> follow) {
            return follow.size() == 1 && follow.get(0).strip().equalsIgnoreCase("auto");
        }

        /** Whether the cache follows whatever its methods read. */
        public boolean followsAuto() {
            return isAuto(follow) && database != Level.PREPARE && database != Level.NONE;
        }
    }

    /**
     * Settings shared by all database caches.
     *
     * @param createTables Whether to create missing tables required by never-older caches at startup.
     */
    public record Common(@DefaultValue("false") boolean createTables) {}

    /**
     * How caches follow the database change log.
     *
     * @param bound Maximum time after a commit during which a followed cache may return a stale value. Between 1s and 1h.
     * @param url JDBC URL that connects directly to the primary, without a pooler. Defaults to the DataSource's URL.
     * @param username User with permission to read the change log. Defaults to the DataSource's user.
     * @param password Password of the user that reads the change log.
     * @param maxSlotWalSize How much WAL a follower's replication slot may retain on PostgreSQL before it is dropped. At least 16MB.
     * @param tables The tables on which caches with follow=auto may depend, such as product or sys_*. If not set, those of the publication lockstep on PostgreSQL, and of the default schema on MySQL.
     * @param dataSource Settings for one of several databases, keyed by the name of its DataSource bean.
     */
    public record Follow(
            @DefaultValue("10s") Duration bound,
            @Nullable String url,
            @Nullable String username,
            @Nullable String password,
            @DefaultValue("1GB") DataSize maxSlotWalSize,
            @DefaultValue List<String> tables,
            @DefaultValue Map<String, FollowedDataSource> dataSource) {

        public Follow {
            tables = List.copyOf(tables);
            dataSource = Map.copyOf(dataSource);
        }

        /** Omits the password, and the URL, which may also contain a password. */
        @Override
        public String toString() {
            return "Follow[bound=" + bound + ", username=" + username + "]";
        }
    }

    /**
     * How caches follow the change log of one DataSource.
     *
     * @param url Replaces lockstep.follow.url for the DataSource bean NAME.
     * @param username Replaces lockstep.follow.username and its password for that DataSource.
     * @param password Replaces lockstep.follow.password for that DataSource.
     * @param tables Replaces lockstep.follow.tables for that DataSource.
     */
    public record FollowedDataSource(
            @Nullable String url,
            @Nullable String username,
            @Nullable String password,
            @DefaultValue List<String> tables) {

        public FollowedDataSource {
            tables = List.copyOf(tables);
        }

        /** Omits the password, and the URL, which may also contain a password. */
        @Override
        public String toString() {
            return "FollowedDataSource[username=" + username + "]";
        }
    }
}
