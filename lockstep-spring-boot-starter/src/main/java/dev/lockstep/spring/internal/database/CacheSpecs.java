package dev.lockstep.spring.internal.database;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.key.SpringCacheFormat;
import dev.lockstep.spring.internal.support.ForeignVariableBindHandler;
import java.time.Duration;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/** Derives the {@link CacheSpec} of a database cache from the settings of Spring's cache of that name. */
final class CacheSpecs {

    private static final Duration MAX_NULL_TTL = Duration.ofMinutes(5);

    /** Binds {@code lockstep.near-cache.NAME} without defaults, since the default lease depends on the consistency level. */
    record Near(@Nullable Long entries, @Nullable Duration lease) {

        private static final long DEFAULT_ENTRIES = 10_000;
        private static final Duration SOON_EQUAL_LEASE = Duration.ofMillis(500);

        /** Short, since each transaction that changes the cache waits this long. */
        private static final Duration NEVER_OLDER_LEASE = Duration.ofMillis(50);

        CacheSpec<Object> applyTo(CacheSpec<Object> spec, Level level) {
            Duration defaultLease = level == Level.SOON_EQUAL ? SOON_EQUAL_LEASE : NEVER_OLDER_LEASE;
            return spec.near(entries == null ? DEFAULT_ENTRIES : entries, lease == null ? defaultLease : lease);
        }
    }

    private CacheSpecs() {}

    /** @param isAutoConfigured whether the cache manager is Spring Boot's */
    static CacheSpec<Object> of(CacheGroup group, boolean isAutoConfigured, Environment environment) {
        Level level = group.level;
        SpringCacheFormat springFormat = group.rootResolver().springFormat();
        // With a custom manager or a wildcard, each cache may have its own TTL, so the spec holds only an upper limit.
        boolean isSingleCache = isAutoConfigured && !CacheNames.hasWildcard(group.pattern);
        Duration expiry = isSingleCache ? springFormat.maxExpiry() : SpringCacheFormat.MAX_EXPIRY;
        Duration nullTtl = expiry.compareTo(MAX_NULL_TTL) < 0 ? expiry : MAX_NULL_TTL;
        CacheSpec<Object> spec = CacheSpec.of(springFormat)
                .agreement(level == Level.SOON_EQUAL ? Agreement.SOON_EQUAL : Agreement.NEVER_OLDER)
                .expiry(expiry)
                .absence(!isSingleCache || springFormat.isAllowNullValues() ? nullTtl : Duration.ZERO); // TTL of nulls
        spec = withTime(spec, spec::staleIfError, group.staleIfError(), group.propertyPrefix() + ".stale-if-error");
        spec = withTime(
                spec, spec::waitForOthers, group.settings.waitForOthers(), group.propertyPrefix() + ".wait-for-others");
        Map<String, Near> nearCaches = Binder.get(environment)
                .bind(
                        "lockstep.near-cache",
                        Bindable.mapOf(String.class, Near.class),
                        new ForeignVariableBindHandler(BindHandler.DEFAULT))
                .orElse(Map.of());
        boolean ignoreOptions = !isAutoConfigured; // custom managers may strip options, as in user#30m
        String match = new CacheNames(nearCaches.keySet()).matchPattern(group.pattern, ignoreOptions);
        Near near = match == null ? null : nearCaches.get(match);
        // At the level prepare, this cache serves no reads.
        return near == null || level == Level.PREPARE ? spec : near.applyTo(spec, level);
    }

    /** Applies a property that may be unset, and names it if its value is out of range. */
    private static CacheSpec<Object> withTime(
            CacheSpec<Object> spec,
            Function<Duration, CacheSpec<Object>> setter,
            @Nullable Duration time,
            String property) {
        try {
            return time == null ? spec : setter.apply(time);
        } catch (IllegalArgumentException e) {
            throw new IllegalStateException(property + ": " + e.getMessage(), e);
        }
    }
}
