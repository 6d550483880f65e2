package dev.lockstep.spring.database;

import dev.lockstep.spring.database.LockstepDatabaseProperties.FillOnPut;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.CacheDefinition;
import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.ExtendedManagers;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.springframework.util.function.SingletonSupplier;

/** The database caches that one name or pattern of {@code lockstep.cache} covers. They are namespaces of one {@code ReadThrough}. */
final class CacheGroup {

    final String pattern;
    final Named settings;
    final CacheOpener opener;

    private final ExtendedManagers managers;
    private final Set<String> logged = ConcurrentHashMap.newKeySet();
    private final SingletonSupplier<KeyResolver> rootKeys = SingletonSupplier.of(this::createRootKeys);

    CacheGroup(
            String pattern,
            Named settings,
            ExtendedManagers managers,
            Function<CacheGroup, CacheOpener.OpenCache> open) {
        this.pattern = pattern;
        this.settings = settings;
        this.managers = managers;
        opener = new CacheOpener(Objects.requireNonNull(settings.database()), () -> open.apply(this));
    }

    /** Does not depend on which cache a process uses first, since all must agree on it. */
    String rootName() {
        String stem = CacheNames.stem(pattern);
        return stem.isEmpty() ? "~any" : stem;
    }

    /** What the names of its properties begin with. */
    String property() {
        return CacheNames.property("lockstep.cache", pattern);
    }

    String levelName() {
        return opener.level().name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    String levelSetting() {
        return property() + ".database=" + levelName();
    }

    /** The setting that makes these database caches. */
    String mainSetting() {
        return settings.follow().isEmpty()
                ? levelSetting()
                : property() + ".follow=" + String.join(",", settings.follow());
    }

    boolean fillsOnPut() {
        return settings.fillOnPut() != FillOnPut.OFF;
    }

    boolean fillsOnPutAfterAnyLoad() {
        return settings.fillOnPut() == FillOnPut.ANY_LOAD;
    }

    KeyResolver rootKeys() {
        return rootKeys.obtain();
    }

    private KeyResolver createRootKeys() {
        String inactiveReason = managers.inactiveReason();
        if (inactiveReason != null) {
            throw new IllegalStateException(mainSetting() + " cannot take effect: " + inactiveReason);
        }
        return new KeyResolver(this, managers.define(rootName()), "", null);
    }

    KeyResolver keysOf(CacheDefinition definition) {
        return new KeyResolver(
                this,
                definition,
                definition.client() == managers.defaultClient() ? "" : definition.manager(),
                rootKeys());
    }

    /** True once per topic, for all caches of the group together. */
    boolean shouldLog(String topic) {
        return !logged.contains(topic) && logged.add(topic);
    }
}
