package dev.lockstep.spring.cache;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.AbstractCacheResolver;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.cache.RedisCacheManager;

/** Warns of the properties {@code lockstep.near-cache.*} and {@code lockstep.caching.*} that are set and take no effect. */
final class IneffectiveSettings implements SmartInitializingSingleton {

    private static final Logger log = LoggerFactory.getLogger(IneffectiveSettings.class);

    private static final String USE_BOOTS =
            " Lockstep extends only the one that Spring Boot makes. Remove yours, and set expiry and"
                    + " serializers by a RedisCacheConfiguration bean or a RedisCacheManagerBuilderCustomizer";

    private final ListableBeanFactory beans;
    private final Environment environment;
    private final CacheManagerReplacer replacer;
    private final LockstepCacheProperties properties;

    IneffectiveSettings(
            ListableBeanFactory beans,
            Environment environment,
            CacheManagerReplacer replacer,
            LockstepCacheProperties properties) {
        this.beans = beans;
        this.environment = environment;
        this.replacer = replacer;
        this.properties = properties;
    }

    @Override
    public void afterSingletonsInstantiated() {
        String warning = warning();
        if (warning != null) {
            log.warn("{}", warning);
        }
    }

    /** Null if all that is set takes effect. */
    @Nullable
    String warning() {
        List<String> set = new ArrayList<>();
        properties.nearCache().keySet().forEach(name -> set.add("lockstep.near-cache." + name + ".*"));
        for (String name : List.of("lockstep.caching.on-failure", "lockstep.caching.timeout")) {
            if (Binder.get(environment).bind(name, String.class).isBound()) {
                set.add(name);
            }
        }
        String cause = set.isEmpty() ? null : cause();
        return cause == null ? null : "These properties take no effect: " + String.join(", ", set) + ". " + cause;
    }

    private @Nullable String cause() {
        if (!properties.caching().enabled()) {
            return "lockstep.caching.enabled is false. Remove that property, or these";
        }
        Map<String, CacheManager> managers = beans.getBeansOfType(CacheManager.class); // makes a lazy one
        if (!replacer.made().isEmpty()) {
            return isPassedOver()
                    ? "A CachingConfigurer gives the annotations a CacheManager of its own." + USE_BOOTS
                    : null;
        }
        if (managers.isEmpty()) {
            return "The application has no CacheManager. Add @EnableCaching and spring-boot-starter-cache, and remove a bean"
                    + " cacheResolver if you have one";
        }
        String name = managers.keySet().iterator().next();
        CacheManager manager = managers.values().iterator().next();
        if (!replacer.isOfSpringBoot(name)) {
            return "The application makes its own CacheManager, the bean " + name + "." + USE_BOOTS;
        }
        return manager instanceof RedisCacheManager
                ? "Caches stay as Spring Boot makes them: " + replacer.obstacle()
                : "Spring Boot has made a " + manager.getClass().getSimpleName()
                        + ", whose caches are not in Redis. Set spring.cache.type=redis";
    }

    /** A manager of another class may pass calls on to that of Spring Boot. */
    private boolean isPassedOver() {
        return beans.getBeansOfType(CacheAspectSupport.class).values().stream()
                .anyMatch(aspect -> aspect.getCacheResolver() instanceof AbstractCacheResolver resolver
                        && resolver.getCacheManager().getClass() == RedisCacheManager.class);
    }
}
