package dev.lockstep.spring.database;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.ConstructorBinding;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.unit.DataSize;

/**
 * Caches beside a database.
 *
 * @param cache Settings of single caches, by their names or by patterns such as role:*.
 * @param database What all caches beside a database have in common.
 * @param follow How caches follow the database's log.
 */
@ConfigurationProperties("lockstep")
public record LockstepDatabaseProperties(
        @DefaultValue Map<String, Named> cache,
        @DefaultValue Common database,
        @DefaultValue Follow follow) {

    @ConstructorBinding
    public LockstepDatabaseProperties {}

    /** Uses the default settings for following the database's log. */
    public LockstepDatabaseProperties(Map<String, Named> cache, Common database) {
        this(cache, database, new Follow(Duration.ofSeconds(10), null, null, null));
    }

    /**
     * The consistency level of a cache relative to its database.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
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

    /**
     * Where a database cache keeps its values in Redis.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    public enum KeyLayout {
        /** Under the cache's prefix, with one colon: {@code prices:17}. Spring's own cache may use the same key. */
        SHARED,
        /** Apart from Spring's keys: {@code prices:~v2:17}. */
        SEPARATE
    }

    /**
     * When {@code Cache.put} stores a value after its thread has missed the key.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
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
     * @param database How far it agrees with the database that its values come from. If not set, it knows of none.
     * @param dataSource Name of the DataSource bean that its values come from. If not set, the only or the primary one.
     * @param rollout Whether processes may still run in which the cache is on "prepare", or is Spring's own. True by default with follow=auto.
     * @param replicas Whether a never-older cache returns a replica's answer if no primary can be had, instead of throwing.
     * @param follow Evicts by the database's log: auto for whatever each method reads, or rules such as product(id). Implies never-older.
     * @param keyLayout Where its values are in Redis: shared by default, and separate with follow=auto. Change it only while all processes evict both layouts.
     * @param layoutRollout Whether it evicts both key layouts, as it also does on "prepare" and with rollout=true.
     * @param fillOnPut Whether Cache.put stores a value that its thread has loaded after a miss of Cache.get, instead of evicting.
     * @param strict Whether a value is cached only if Lockstep saw its load, in the DataSource's default schema.
     * @param staleIfError For how long a never-older cache returns cached values while its database cannot be reached. If not set, not at all.
     */
    public record Named(
            @Nullable Level database,
            @Nullable String dataSource,
            boolean rollout,
            boolean replicas,
            List<String> follow,
            KeyLayout keyLayout,
            boolean layoutRollout,
            FillOnPut fillOnPut,
            boolean strict,
            @Nullable Duration staleIfError) {

        public Named {
            follow = List.copyOf(follow);
            database = database == null && !follow.isEmpty() ? Level.NEVER_OLDER : database;
        }

        /** With null for the settings whose default depends on {@code follow}. */
        @ConstructorBinding
        public Named(
                @Nullable Level database,
                @Nullable String dataSource,
                @Nullable Boolean rollout,
                @DefaultValue("false") boolean replicas,
                @DefaultValue List<String> follow,
                @Nullable KeyLayout keyLayout,
                @DefaultValue("false") boolean layoutRollout,
                @DefaultValue("off") FillOnPut fillOnPut,
                @DefaultValue("false") boolean strict,
                @Nullable Duration staleIfError) {
            this(
                    database,
                    dataSource,
                    rollout == null ? isAuto(follow) : rollout.booleanValue(),
                    replicas,
                    follow,
                    keyLayout != null ? keyLayout : isAuto(follow) ? KeyLayout.SEPARATE : KeyLayout.SHARED,
                    layoutRollout,
                    fillOnPut,
                    strict,
                    staleIfError);
        }

        private static boolean isAuto(List<String> follow) {
            return follow.size() == 1 && follow.get(0).strip().equalsIgnoreCase("auto");
        }

        /** Whether the cache follows whatever its methods read. */
        public boolean followsAuto() {
            return isAuto(follow) && database != Level.PREPARE && database != Level.NONE;
        }

        /** Without stale-if-error. */
        public Named(
                @Nullable Level database,
                @Nullable String dataSource,
                boolean rollout,
                boolean replicas,
                List<String> follow,
                KeyLayout keyLayout,
                boolean layoutRollout,
                FillOnPut fillOnPut,
                boolean strict) {
            this(database, dataSource, rollout, replicas, follow, keyLayout, layoutRollout, fillOnPut, strict, null);
        }

        /** With the shared key layout. */
        public Named(
                @Nullable Level database,
                @Nullable String dataSource,
                boolean rollout,
                boolean replicas,
                List<String> follow) {
            this(database, dataSource, rollout, replicas, follow, KeyLayout.SHARED, false, FillOnPut.OFF, false);
        }

        /** Follows no table. */
        public Named(@Nullable Level database, @Nullable String dataSource, boolean rollout, boolean replicas) {
            this(database, dataSource, rollout, replicas, List.of());
        }

        /** Uses {@code replicas = false}, and follows no table. */
        public Named(@Nullable Level database, @Nullable String dataSource, boolean rollout) {
            this(database, dataSource, rollout, false);
        }
    }

    /**
     * What all caches beside a database have in common.
     *
     * @param createTables Whether the tables that never-older needs are created when the application starts, if they are missing.
     */
    public record Common(@DefaultValue("false") boolean createTables) {}

    /**
     * How caches follow the database's log.
     *
     * @param bound For how long after a commit a followed cache may return an older value. From a second to an hour.
     * @param url JDBC address that leads straight to the primary, without a pooler. If not set, that of the DataSource.
     * @param username User that may read the log. If not set, that of the DataSource.
     * @param password Password of that user.
     * @param maxSlotWalSize How much WAL a follower's replication slot may retain on PostgreSQL before it is dropped. At least 16MB.
     * @param tables The tables on which caches with follow=auto may depend, such as product or sys_*. If not set, those of the publication lockstep on PostgreSQL, and of the default schema on MySQL.
     */
    public record Follow(
            @DefaultValue("10s") Duration bound,
            @Nullable String url,
            @Nullable String username,
            @Nullable String password,
            @DefaultValue("1GB") DataSize maxSlotWalSize,
            @DefaultValue List<String> tables) {

        @ConstructorBinding
        public Follow {
            tables = List.copyOf(tables);
        }

        /** With the default tables. */
        public Follow(
                Duration bound,
                @Nullable String url,
                @Nullable String username,
                @Nullable String password,
                DataSize maxSlotWalSize) {
            this(bound, url, username, password, maxSlotWalSize, List.of());
        }

        /** With the default WAL limit. */
        public Follow(Duration bound, @Nullable String url, @Nullable String username, @Nullable String password) {
            this(bound, url, username, password, DataSize.ofGigabytes(1));
        }

        /** Omits the password, and the URL, which may also contain a password. */
        @Override
        public String toString() {
            return "Follow[bound=" + bound + ", username=" + username + "]";
        }
    }
}
