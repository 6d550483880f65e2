package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.ForeignVariables;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/** Derives a database cache's {@link CacheSpec} from the settings of Spring's own cache of that name. */
final class CacheSpecs {

    private static final Duration LONGEST_ABSENCE = Duration.ofMinutes(5);

    /** Binds {@code lockstep.near-cache.NAME} without defaults, since the default lease depends on the level. */
    record Near(@Nullable Long entries, @Nullable Duration lease) {

        private static final long ENTRIES = 10_000;
        private static final Duration LEASE = Duration.ofMillis(500);

        /** Each transaction that changes the cache waits for it. */
        private static final Duration SHORT_LEASE = Duration.ofMillis(50);

        CacheSpec<Object> in(CacheSpec<Object> spec, Level level) {
            Duration usual = level == Level.SOON_EQUAL ? LEASE : SHORT_LEASE;
            return spec.near(entries == null ? ENTRIES : entries, lease == null ? usual : lease);
        }
    }

    private CacheSpecs() {}

    /** @param isAutoConfigured if not, or with a pattern, each cache of the group may have its own expiry */
    static CacheSpec<Object> of(CacheGroup group, boolean isAutoConfigured, Environment environment) {
        Level level = group.opener.level();
        PlainEntries plain = group.rootKeys().plain();
        boolean isSingle = isAutoConfigured && !CacheNames.hasWildcard(group.pattern);
        Duration expiry = isSingle ? plain.maxExpiry() : PlainEntries.MAX_EXPIRY;
        Duration absence = expiry.compareTo(LONGEST_ABSENCE) < 0 ? expiry : LONGEST_ABSENCE;
        CacheSpec<Object> spec = CacheSpec.of(plain)
                .agreement(level == Level.SOON_EQUAL ? Agreement.SOON_EQUAL : Agreement.NEVER_OLDER)
                .expiry(expiry)
                .absence(!isSingle || plain.isAllowNullValues() ? absence : Duration.ZERO);
        Map<String, Near> nearCaches = Binder.get(environment)
                .bind(
                        "lockstep.near-cache",
                        Bindable.mapOf(String.class, Near.class),
                        new ForeignVariables(BindHandler.DEFAULT))
                .orElse(Map.of());
        String match = new CacheNames(nearCaches.keySet()).matchAll(group.pattern, !isAutoConfigured);
        Near near = match == null ? null : nearCaches.get(match);
        return near == null || level == Level.PREPARE ? spec : near.in(spec, level);
    }
}
