package dev.lockstep.spring.internal.database.aop;

import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.support.EffectiveSettings;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.scope.ScopedObject;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.util.ClassUtils;

/** Warns in the log and in health of each singleton whose annotations name a database cache, but which lacks Lockstep's advisors. */
public final class InterceptionCheck implements SmartInitializingSingleton, EffectiveSettings {

    private static final Logger log = LoggerFactory.getLogger(InterceptionCheck.class);

    private final ConfigurableListableBeanFactory beans;
    private final CacheAdvisorPostProcessor advisors;
    private final CacheNames databaseCacheNames;
    private final Map<String, String> findings = new ConcurrentSkipListMap<>();

    public InterceptionCheck(
            ConfigurableListableBeanFactory beans, CacheAdvisorPostProcessor advisors, CacheNames databaseCacheNames) {
        this.beans = beans;
        this.advisors = advisors;
        this.databaseCacheNames = databaseCacheNames;
    }

    @Override
    public void afterSingletonsInstantiated() {
        beans.getBeanProvider(CacheOperationSource.class).ifUnique(annotations -> {
            for (String name : beans.getSingletonNames()) {
                if (!advisors.intercepts(name)) {
                    check(name, annotations);
                }
            }
        });
    }

    private void check(String name, CacheOperationSource annotations) {
        Object singleton = beans.getSingleton(name);
        Class<?> type = singleton == null || singleton instanceof FactoryBean<?>
                ? beans.getType(name, false)
                : AopUtils.getTargetClass(singleton);
        List<String> caches = type == null ? List.of() : databaseCachesOf(type, annotations);
        if (caches.isEmpty()) {
            return;
        }
        // This may create and post-process a FactoryBean's product, so ask again. A scoped proxy's target comes later.
        Object bean = beans.getBean(name);
        if (advisors.intercepts(name) || bean instanceof ScopedObject) {
            return;
        }
        String finding = "is not intercepted by Spring's caching proxy, so its caches ("
                + String.join(", ", caches) + ") may return stale"
                + " values or stay empty. "
                + (bean instanceof Advised proxy && proxy.isFrozen()
                        ? "The bean's proxy is frozen; remove setFrozen(true)"
                        : "The bean was registered as an existing singleton, or created early for an ordered"
                                + " BeanPostProcessor or a BeanFactoryPostProcessor. Declare it with @Bean or"
                                + " @Component, and inject it into post-processors through an ObjectProvider or with"
                                + " @Lazy");
        findings.put("bean " + name, finding);
        log.warn("The bean {} {}", name, finding);
    }

    private List<String> databaseCachesOf(Class<?> type, CacheOperationSource annotations) {
        Class<?> userClass = ClassUtils.getUserClass(type);
        if (!annotations.isCandidateClass(userClass)) {
            return List.of();
        }
        return BeanMethod.allOf(userClass)
                .flatMap(method -> method.operations(annotations))
                .flatMap(operation -> operation.getCacheNames().stream())
                .filter(databaseCacheNames::covers)
                .distinct()
                .sorted()
                .toList();
    }

    @Override
    public Map<String, String> healthDetails() {
        return findings;
    }
}
