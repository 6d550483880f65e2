package dev.lockstep.spring.cache;

import dev.lockstep.client.View;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.LockstepProperties;
import dev.lockstep.spring.cache.LockstepCacheProperties.OnFailure;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.data.redis.cache.RedisCacheManager;

/**
 * Replaces Spring Boot's Redis cache manager with {@link LockstepCaches}, and keeps all settings from properties and beans. A
 * cache manager that the application creates itself stays.
 */
final class CacheManagerReplacer implements BeanPostProcessor, BeanFactoryPostProcessor, AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(CacheManagerReplacer.class);

    private final ConfigurableListableBeanFactory beans;
    private final ObjectProvider<LockstepProperties> client;
    private final ObjectProvider<LockstepCacheProperties> properties;
    private final List<LockstepCaches> made = new CopyOnWriteArrayList<>();
    private volatile String obstacle =
            "a post-processor needed or replaced the CacheManager before Lockstep saw it. Let it take an"
                    + " ObjectProvider<CacheManager>";

    CacheManagerReplacer(
            ConfigurableListableBeanFactory beans,
            ObjectProvider<LockstepProperties> client,
            ObjectProvider<LockstepCacheProperties> properties) {
        this.beans = beans;
        this.client = client;
        this.properties = properties;
    }

    /** Spring would add this post-processor only after it has made other post-processors, and these may need the caches. */
    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory factory) {
        // Another object: Spring would count this one twice, and warn of each bean that a processor has missed it.
        factory.addBeanPostProcessor(new BeanPostProcessor() {
            @Override
            public Object postProcessBeforeInitialization(Object bean, String name) {
                if (factory.isConfigurationFrozen()) {
                    return bean;
                }
                return CacheManagerReplacer.this.postProcessBeforeInitialization(bean, name);
            }
        });
    }

    /** Why Spring Boot's caches in Redis were not replaced, if they were not. */
    String obstacle() {
        return obstacle;
    }

    /** The replacements; there is one at most. */
    List<LockstepCaches> made() {
        return made;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean.getClass() != RedisCacheManager.class || !isOfSpringBoot(name)) {
            return bean;
        }
        LockstepCacheProperties own = properties.getObject();
        if (!own.caching().enabled()) {
            return bean;
        }
        try {
            LockstepCaches caches = over((RedisCacheManager) bean, own);
            made.add(caches);
            return caches;
        } catch (IllegalStateException e) {
            obstacle = String.valueOf(e.getMessage());
            log.warn(
                    "Caches stay as Spring Boot makes them, without near caches, and fail while Redis is away: {}",
                    e.getMessage());
            return bean;
        }
    }

    boolean isOfSpringBoot(String name) {
        String maker = beans.containsBeanDefinition(name)
                ? beans.getBeanDefinition(name).getFactoryBeanName()
                : null;
        return maker != null && maker.startsWith("org.springframework.boot.");
    }

    private LockstepCaches over(RedisCacheManager springs, LockstepCacheProperties own) {
        WriterParts parts = WriterParts.of(CacheManagerParts.writer(springs));
        if (!(parts.factory() instanceof LockstepConnectionFactory factory)) {
            throw new IllegalStateException("they are not over Lockstep, but a "
                    + parts.factory().getClass().getSimpleName()
                    + ". Give them a LettuceConnectionFactory that is a bean");
        }
        Duration patience = own.caching().onFailure() == OnFailure.FAIL ? null : patience(own);
        Outages outages = new Outages(factory, patience);
        SharedLoads loads = new SharedLoads(
                new LoadClaims(within(patience, factory.lockstep().primary()), UUID.randomUUID()));
        return new LockstepCaches(
                springs,
                new LockstepCache.Common(factory, parts.writer(), parts.statistics(), parts.clearing(), outages, loads),
                within(patience, factory.lockstep().session()),
                own.nearCache(),
                beans.getBeanProvider(NamedCaches.class));
    }

    /** No read takes longer than any call may. */
    private Duration patience(LockstepCacheProperties own) {
        Duration ofCaches = own.caching().timeout();
        Duration ofCalls = client.getObject().timeout();
        return ofCaches.compareTo(ofCalls) < 0 ? ofCaches : ofCalls;
    }

    private static View<?, ?> within(@Nullable Duration patience, View<?, ?> view) {
        return patience == null ? view : view.within(patience);
    }

    @Override
    public void close() {
        made.forEach(LockstepCaches::close);
    }
}
