package dev.lockstep.spring.internal.cache;

import dev.lockstep.client.Lockstep;
import dev.lockstep.spring.internal.cache.common.AnnotatedNames;
import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.DatabaseCacheFactory;
import dev.lockstep.spring.internal.cache.common.ExtendedManagers;
import dev.lockstep.spring.internal.cache.ordinary.WriterParts;
import dev.lockstep.spring.internal.connection.KeyCommandListener;
import dev.lockstep.spring.internal.support.AutoConfiguredBeans;
import dev.lockstep.spring.internal.support.reflect.CacheManagerAccessor;
import dev.lockstep.spring.internal.support.reflect.Delegates;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CacheResolver;
import org.springframework.cache.interceptor.SimpleCacheResolver;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.function.SingletonSupplier;

/**
 * Finds every {@code RedisCacheManager}, even inside a composite or a resolver, and extends it with a {@link CacheExtender}.
 *
 * <p>Spring Boot's own manager is replaced by a {@code LockstepCaches} manager. The application may hold direct references to its own
 * managers, so these keep their identity, and only their internal cache map is replaced.
 */
final class CacheManagerPostProcessor
        implements BeanPostProcessor, BeanFactoryPostProcessor, ExtendedManagers, AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(CacheManagerPostProcessor.class);

    /** Follows "the cache manager" in messages about a manager that has no bean name. */
    private static final String UNNAMED_MANAGER = "of the CachingConfigurer";

    private final ConfigurableListableBeanFactory beans;
    private final SingletonSupplier<Map<String, List<CacheOperation>>> operations;

    private final AtomicReference<@Nullable CacheFeatures> features = new AtomicReference<>();
    private final Map<RedisCacheManager, CacheExtender> extenders =
            Collections.synchronizedMap(new IdentityHashMap<>());

    private final Set<RedisCacheManager> unextendable =
            Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    /** Why managers were not extended, by their names. */
    private final Map<String, String> extensionFailures = new ConcurrentSkipListMap<>();

    private volatile @Nullable List<CacheExtender> sortedExtenders;

    CacheManagerPostProcessor(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
        operations = SingletonSupplier.of(() -> AnnotatedNames.findOperations(beans));
    }

    /** The cache properties and the state that all managers share, created on first use. */
    CacheFeatures features() {
        if (features.get() == null) { // without a lock, since this creates beans
            features.compareAndSet(
                    null,
                    new CacheFeatures(
                            beans.getBean(LockstepCacheProperties.class),
                            beans.getBeanProvider(DatabaseCacheFactory.class).getIfAvailable()));
        }
        return Objects.requireNonNull(features.get());
    }

    /**
     * Registers the post-processing early. Spring would register it only after creating the other post-processors, which may already need
     * the caches.
     */
    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory factory) {
        // A separate object, or Spring would count this one twice and warn that each bean missed a post-processor.
        factory.addBeanPostProcessor(new BeanPostProcessor() {
            @Override
            public Object postProcessBeforeInitialization(Object bean, String name) {
                // Once the configuration is frozen, Spring has registered the outer processor itself.
                return factory.isConfigurationFrozen()
                        ? bean
                        : CacheManagerPostProcessor.this.postProcessBeforeInitialization(bean, name);
            }
        });
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean.getClass() == RedisCacheManager.class
                && AutoConfiguredBeans.contains(beans, name)
                && features().properties.caching().enabled()) {
            try {
                CacheManagerAccessor accessor = new CacheManagerAccessor((RedisCacheManager) bean);
                if (!WriterParts.isCustom(accessor.writer())) { // else it is extended like the application's own
                    CacheExtender extender =
                            new CacheExtender(name, accessor, /* isAutoConfigured= */ true, features());
                    LockstepCaches replacement = new LockstepCaches(
                            extender, features().databaseNames, beans.getBeanProvider(NamedCaches.class));
                    extenders.put(replacement, extender);
                    return replacement;
                }
            } catch (IllegalStateException e) {
                log.warn(
                        "{}. Until this is fixed, that manager's caches fail during a Redis outage, as they do"
                                + " without Lockstep",
                        recordExtensionFailure(name, e));
                return bean;
            }
        }
        if (bean instanceof CacheManager || bean instanceof CacheResolver) {
            extendWithin(bean, name);
        }
        return bean;
    }

    /** Extends in place the managers that a bean is or holds. The second and further ones are called {@code name[1]} and so on. */
    private void extendWithin(Object bean, String name) {
        if (!features().properties.caching().enabled()) {
            return;
        }
        List<RedisCacheManager> managers = managersWithin(bean);
        for (int i = 0; i < managers.size(); i++) {
            RedisCacheManager manager = managers.get(i);
            if (!extenders.containsKey(manager) && !unextendable.contains(manager) && needsExtension(manager)) {
                extend(manager, i == 0 ? name : name + "[" + i + "]");
            }
        }
    }

    private void extend(RedisCacheManager manager, String name) {
        try {
            CacheManagerAccessor accessor = new CacheManagerAccessor(manager);
            CacheExtender extender = new CacheExtender(name, accessor, /* isAutoConfigured= */ false, features());
            // A scoped or prototype bean has many instances, of which only the last is kept here.
            extenders.values().removeIf(other -> !other.isAutoConfigured && other.managerName.equals(name));
            extenders.computeIfAbsent(manager, any -> {
                ExtendingCacheMap.install(extender);
                return extender;
            });
        } catch (RuntimeException e) {
            unextendable.add(manager);
            recordExtensionFailure(name, e);
        }
    }

    private boolean needsExtension(RedisCacheManager manager) {
        try {
            RedisCacheWriter writer = new CacheManagerAccessor(manager).writer();
            return features().appliesToCustomManagers() || WriterParts.replicaReadsOvertakeWrites(writer);
        } catch (RuntimeException e) {
            log.debug("The cache manager {} does not expose its cache writer; it may be a mock", manager, e);
            return false;
        }
    }

    /** Extends the manager of a {@code CachingConfigurer}, which need not be a bean. */
    void extendConfigurersManager() {
        CacheResolver resolver = configuredResolver();
        if (resolver != null) {
            extendWithin(resolver, UNNAMED_MANAGER);
        }
    }

    private @Nullable CacheResolver configuredResolver() {
        CacheAspectSupport aspect =
                beans.getBeanProvider(CacheAspectSupport.class).getIfUnique();
        return aspect == null ? null : aspect.getCacheResolver();
    }

    private String recordExtensionFailure(String manager, RuntimeException cause) {
        return extensionFailures.computeIfAbsent(
                manager,
                any -> "Lockstep's cache features are disabled for the cache manager "
                        + (manager.startsWith(UNNAMED_MANAGER) ? manager : "'" + manager + "'") + ", because "
                        + (cause instanceof IllegalStateException ? cause.getMessage() : "of " + cause));
    }

    /** Finds the Redis cache managers in a bean, by following its fields that hold managers or resolvers. */
    private static List<RedisCacheManager> managersWithin(Object bean) {
        return Delegates.find(bean, RedisCacheManager.class, CacheManager.class, CacheResolver.class).stream()
                .filter(manager -> !AopUtils.isAopProxy(manager))
                .toList();
    }

    @Override
    public Map<String, List<CacheOperation>> operations() {
        return operations.obtain();
    }

    @Override
    public @Nullable CacheManager managerOf(CacheOperation operation) {
        String name = operation.getCacheManager();
        if (!operation.getCacheResolver().isEmpty() || !(name.isEmpty() || beans.containsBean(name))) {
            return null;
        }
        return (name.isEmpty() ? defaultManager() : beans.getBean(name)) instanceof CacheManager manager
                ? manager
                : null;
    }

    /** The CacheManager or CacheResolver for annotations that specify neither; null if there is none. */
    private @Nullable Object defaultManager() {
        CacheResolver resolver = configuredResolver();
        if (resolver == null) {
            return beans.getBeanProvider(CacheManager.class).getIfUnique();
        }
        return resolver.getClass() == SimpleCacheResolver.class
                ? ((SimpleCacheResolver) resolver).getCacheManager()
                : resolver;
    }

    /**
     * The first call creates the lazy managers and extends them. The result has Spring Boot's manager first, then the default manager, then
     * the others by name, so that all processes agree on the first, which supplies the default client.
     */
    List<CacheExtender> getOrCreateExtenders() {
        List<CacheExtender> all = sortedExtenders;
        if (all == null) {
            Map<String, CacheManager> declared = beans.getBeansOfType(CacheManager.class);
            declared.forEach((name, manager) -> extendWithin(manager, name));
            Object preferred = defaultManager();
            if (preferred != null && !declared.containsValue(preferred)) {
                extendWithin(preferred, UNNAMED_MANAGER);
            }
            List<RedisCacheManager> defaults = preferred == null ? List.of() : managersWithin(preferred);
            all = new ArrayList<>(extenders.values());
            all.sort(Comparator.comparing((CacheExtender extender) -> !extender.isAutoConfigured)
                    .thenComparing(extender -> !defaults.contains(extender.accessor.manager()))
                    .thenComparing(extender -> extender.managerName));
            sortedExtenders = all;
        }
        return all;
    }

    /** Whether some manager has all its caches extended, also those that no property names. Does not create lazy managers. */
    boolean extendsAllCachesOfAny() {
        return List.copyOf(extenders.values()).stream().anyMatch(CacheExtender::coversAll);
    }

    /** Why some Redis cache managers were not extended. */
    Collection<String> extensionFailures() {
        return extensionFailures.values();
    }

    @Override
    public @Nullable String inactiveReason() {
        if (!features().properties.caching().enabled()) {
            return "lockstep.caching.enabled is false";
        }
        if (!getOrCreateExtenders().isEmpty()) {
            return null;
        }
        if (!extensionFailures.isEmpty()) {
            return String.join("; ", extensionFailures());
        }
        Map<String, CacheManager> managers = beans.getBeansOfType(CacheManager.class);
        if (managers.isEmpty()) {
            return "the application has no CacheManager. Add @EnableCaching and spring-boot-starter-cache";
        }
        if (managers.values().stream()
                .anyMatch(manager -> !managersWithin(manager).isEmpty())) {
            return features().properties.caching().allManagers()
                    ? "the application's RedisCacheManager does not expose its RedisCacheWriter"
                    : "the application defines its own CacheManager or RedisCacheWriter. Remove "
                            + CacheFeatures.ALL_MANAGERS + "=false";
        }
        Map.Entry<String, CacheManager> first = managers.entrySet().iterator().next();
        Class<?> type = first.getValue().getClass();
        return "the cache manager bean " + first.getKey() + " is a "
                + (type.isAnonymousClass() ? type.getSuperclass() : type).getSimpleName()
                + (AutoConfiguredBeans.contains(beans, first.getKey())
                        ? ", not a RedisCacheManager. Set spring.cache.type=redis"
                        : ", not a RedisCacheManager. Remove the bean, and set spring.cache.type=redis");
    }

    /** The extender of Spring Boot's manager; else of a manager with a configuration for this cache; else of the default manager. */
    CacheExtender extenderOf(String cache) {
        return getOrCreateExtenders().stream()
                .filter(extender -> extender.isAutoConfigured
                        || extender.accessor.configurations().containsKey(cache))
                .findFirst()
                .orElse(getOrCreateExtenders().get(0));
    }

    @Override
    public CacheDefinition define(String name) {
        return extenderOf(name).define(name);
    }

    @Override
    public Lockstep defaultClient() {
        return getOrCreateExtenders().get(0).context.factory().lockstep();
    }

    @Override
    public void setKeyCommandListener(KeyCommandListener listener) {
        getOrCreateExtenders().get(0).context.factory().client().setKeyCommandListener(listener);
    }

    @Override
    public Duration evictionTimeout() {
        LockstepCacheProperties.Caching caching = features().properties.caching();
        return caching.deferEvictions()
                ? caching.timeout()
                : defaultClient().primary().timeout();
    }

    @Override
    public boolean isAutoConfigured() {
        return getOrCreateExtenders().get(0).isAutoConfigured;
    }

    @Override
    public void close() {
        CacheFeatures created = features.get();
        if (created != null) {
            created.close();
        }
    }
}
