package dev.lockstep.spring.database;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.ConstructorBinding;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Caches beside a database.
 *
 * @param cache Settings of single caches, by their names.
 * @param database What all caches beside a database have in common.
 */
@ConfigurationProperties("lockstep")
public record LockstepDatabaseProperties(
        @DefaultValue Map<String, Named> cache,
        @DefaultValue Common database) {

    /**
     * How far a cache agrees with the database.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    public enum Level {
        /** What is read after a commit is never older than it. */
        NEVER_OLDER,
        /** Old values are gone soon after a commit. */
        SOON_EQUAL,
        /** As without Lockstep, but changes are also reported to other processes whose caches are never-older. */
        PREPARE
    }

    /**
     * A cache.
     *
     * @param database How far it agrees with the database that its values come from. If not set, it knows of none.
     * @param dataSource Name of the DataSource bean that its values come from, if there are several.
     * @param rollout Whether processes may still run in which the cache is on "prepare".
     * @param replicas Whether a never-older cache returns a replica's answer if no primary can be had, instead of throwing.
     */
    public record Named(
            @Nullable Level database,
            @Nullable String dataSource,
            @DefaultValue("false") boolean rollout,
            @DefaultValue("false") boolean replicas) {

        @ConstructorBinding
        public Named {}

        /** Without answers of replicas. */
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
}
