package dev.lockstep.spring.database;

import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.ExtendedManagers;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcher;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.BeanFactoryCacheOperationSourceAdvisor;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.cache.interceptor.CachePutOperation;
import org.springframework.cache.interceptor.CacheableOperation;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.BeanFactoryTransactionAttributeSourceAdvisor;
import org.springframework.transaction.interceptor.MatchAlwaysTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.interceptor.TransactionalProxy;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.function.SingletonSupplier;

/**
 * Arranges the advisors around methods whose annotations name a database cache.
 *
 * <p>Spring usually runs the transaction inside the cache's interceptor, so that a hit needs no connection. That suits
 * {@code @Cacheable}, but {@code @CacheEvict} and {@code @CachePut} would come after the commit. So for these, the transaction moves
 * outside. Further advisors mark each {@link CachedCall}, and the method's own run within it.
 */
final class AnnotatedCalls implements SmartInstantiationAwareBeanPostProcessor {

    /** In place of a pattern. Such calls are marked, and their transactions stay where they are. */
    private static final String UNKNOWN = "?";

    private static final String ENTERED = AnnotatedCalls.class.getName() + ".entered";

    private final BeanFactory beans;
    private final CacheNames caches;
    private final ObjectProvider<CacheOperationSource> operations;
    private final ObjectProvider<PlatformTransactionManager> transactions;
    private final Supplier<@Nullable TransactionAttributeSource> attributes;
    private final Map<List<String>, String> patternByCache = new ConcurrentHashMap<>();
    private final Methods cached;
    private final Methods putting;
    private final Methods changing;
    private final Methods needingSuccess;
    private volatile @Nullable CacheOperationSource annotations;

    /**
     * @param operations what the annotations say
     * @param transactions for repositories that begin their own
     * @param attributes what @Transactional says
     * @param caches names of the caches beside a database
     * @param strict those that must get their changes before a commit
     */
    AnnotatedCalls(
            BeanFactory beans,
            ObjectProvider<CacheOperationSource> operations,
            ObjectProvider<PlatformTransactionManager> transactions,
            ObjectProvider<TransactionAttributeSource> attributes,
            CacheNames caches,
            Set<String> strict) {
        this.beans = beans;
        this.caches = caches;
        this.operations = operations;
        this.transactions = transactions;
        this.attributes = SingletonSupplier.ofNullable(attributes::getIfUnique); // it is asked with each call
        // Marking a call does an ordinary cache no harm, but moving its transaction would.
        boolean marksAll = caches.patterns().stream().anyMatch(CacheNames::hasWildcard);
        Predicate<String> mayBeCovered = pattern -> marksAll || !pattern.isEmpty();
        cached = new Methods(one -> isOneOf(one, mayBeCovered));
        putting = new Methods(one -> one instanceof CachePutOperation && isOneOf(one, mayBeCovered));
        needingSuccess = new Methods(one -> FailedChanges.needsSuccess(one) && isOneOf(one, mayBeCovered));
        changing = new Methods(one -> !(one instanceof CacheableOperation) && isOneOf(one, strict::contains));
    }

    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        return postProcessAfterInitialization(bean, name);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Advised proxy && !proxy.isFrozen()) {
            int cache = indexOf(proxy, BeanFactoryCacheOperationSourceAdvisor.class);
            if (cache >= 0 && indexOf(proxy, Arranged.class) < 0) {
                arrange(proxy, cache);
            }
        }
        return bean;
    }

    private static int indexOf(Advised proxy, Class<? extends Advisor> type) {
        Advisor[] advisors = proxy.getAdvisors();
        for (int i = 0; i < advisors.length; i++) {
            if (type.isInstance(advisors[i])) {
                return i;
            }
        }
        return -1;
    }

    private void arrange(Advised proxy, int cache) {
        int transaction = indexOf(proxy, BeanFactoryTransactionAttributeSourceAdvisor.class);
        if (transaction > cache) {
            var usual = (BeanFactoryTransactionAttributeSourceAdvisor) proxy.getAdvisors()[transaction];
            proxy.removeAdvisor(transaction);
            proxy.addAdvisor(
                    transaction, new Arranged(only(usual.getPointcut(), changing.others()), usual.getAdvice()));
            proxy.addAdvisor(cache++, new Arranged(only(usual.getPointcut(), changing), usual.getAdvice()));
        } else if (isRepository(proxy)) {
            proxy.addAdvisor(cache++, around(changing, this::inTransaction));
        }
        Advisor caching = proxy.getAdvisors()[cache];
        SingletonSupplier<FailedChanges> failed =
                SingletonSupplier.of(() -> new FailedChanges((CacheAspectSupport) caching.getAdvice(), beans, caches));
        proxy.addAdvisor(cache + 1, around(cached, this::run));
        proxy.addAdvisor(cache, around(needingSuccess, method -> change(method, failed)));
        proxy.addAdvisor(cache, around(cached, this::call));
        proxy.addAdvisor(around(needingSuccess, AnnotatedCalls::markEntered));
    }

    /** Runs inside all other advisors. A call that one of them rejects, as validation does, has changed nothing. */
    private static @Nullable Object markEntered(MethodInvocation method) throws Throwable {
        ((ProxyMethodInvocation) method).setUserAttribute(ENTERED, true);
        return method.proceed();
    }

    private static Advisor around(Methods some, MethodInterceptor what) {
        return new Arranged(only(Pointcut.TRUE, some), what);
    }

    /** Runs around Spring's cache interceptor. */
    private @Nullable Object call(MethodInvocation method) throws Throwable {
        Class<?> type = typeOf(method);
        int propagation = propagationWithinCallers(method.getMethod(), type);
        CachedCall call = CachedCall.begin(
                !putting.matches(method.getMethod(), type),
                propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        if (propagation == TransactionDefinition.PROPAGATION_NOT_SUPPORTED) {
            call.commitsByItself();
        }
        try {
            return method.proceed();
        } finally {
            call.end();
        }
    }

    private static Class<?> typeOf(MethodInvocation method) {
        Object target = method.getThis();
        return target == null ? method.getMethod().getDeclaringClass() : target.getClass();
    }

    /** Runs around a method whose changes may be committed although it fails. */
    private @Nullable Object change(MethodInvocation method, SingletonSupplier<FailedChanges> failed) throws Throwable {
        Object result;
        try {
            result = method.proceed();
        } catch (Throwable e) {
            CachedCall.fails();
            if (((ProxyMethodInvocation) method).getUserAttribute(ENTERED) == null) {
                throw e;
            }
            // With soon-equal the method's own transaction may have ended already.
            if (!CachedCall.sawOnlyRollbacks()
                    || TransactionSynchronizationManager.isActualTransactionActive()
                    || transactionOf(method.getMethod(), typeOf(method)) == null) {
                failed.obtain().evict(method);
            }
            throw e;
        }
        return result instanceof CompletableFuture<?> future
                ? future.whenComplete((value, failure) -> {
                    if (failure != null) {
                        failed.obtain().evict(method);
                    }
                })
                : result;
    }

    private @Nullable TransactionAttribute transactionOf(Method method, Class<?> type) {
        TransactionAttributeSource source = attributes.get();
        return source == null ? null : source.getTransactionAttribute(method, type);
    }

    /** How the method treats the current transaction. Without one, or without an annotation, it suspends none. */
    private int propagationWithinCallers(Method method, Class<?> type) {
        TransactionAttribute wanted =
                TransactionSynchronizationManager.isActualTransactionActive() ? transactionOf(method, type) : null;
        return wanted == null ? TransactionDefinition.PROPAGATION_SUPPORTS : wanted.getPropagationBehavior();
    }

    /** Runs inside Spring's cache interceptor, around the method itself. */
    private @Nullable Object run(MethodInvocation method) throws Throwable {
        // An invocation can proceed only once.
        return CachedCall.following(CachedCall.run(
                () -> ((ProxyMethodInvocation) method).invocableClone().proceed()));
    }

    /** A repository of Spring Data begins its transactions in an inner proxy, whose advisor cannot be moved here. */
    private static boolean isRepository(Advised proxy) {
        Class<?> target = proxy.getTargetClass();
        return target != null && TransactionalProxy.class.isAssignableFrom(target);
    }

    private @Nullable Object inTransaction(MethodInvocation method) throws Throwable {
        TransactionManager one = transactions.getIfUnique();
        return one == null
                ? method.proceed()
                : new TransactionInterceptor(one, new MatchAlwaysTransactionAttributeSource()).invoke(method);
    }

    private static Pointcut only(Pointcut all, StaticMethodMatcher some) {
        return new ComposablePointcut(all).intersection(some);
    }

    /** A resolver may choose any cache for an operation that names none. */
    private boolean isOneOf(CacheOperation operation, Predicate<String> patterns) {
        return operation.getCacheNames().isEmpty()
                || operation.getCacheNames().stream().anyMatch(name -> patterns.test(patternOf(operation, name)));
    }

    /** The pattern that covers the cache of an annotation; empty if none does. Spring asks with the first call of a method. */
    private String patternOf(CacheOperation operation, String name) {
        List<String> key = List.of(operation.getCacheManager(), operation.getCacheResolver(), name);
        String pattern = patternByCache.get(key);
        if (pattern == null) {
            String direct = caches.match(name, true);
            String found = direct != null ? direct : patternOfActualName(operation, name);
            pattern = Objects.requireNonNullElse(patternByCache.putIfAbsent(key, found), found);
        }
        return pattern;
    }

    /** A manager may add to the name, or strip from it. */
    private String patternOfActualName(CacheOperation operation, String name) {
        try {
            CacheManager manager = beans.getBean(ExtendedManagers.class).managerOf(operation);
            Cache cache = manager == null ? null : manager.getCache(name);
            return cache == null ? UNKNOWN : Objects.toString(caches.match(cache.getName(), true), "");
        } catch (RuntimeException e) {
            return UNKNOWN; // a later call may have the tenant that the manager needs
        }
    }

    /** Marks the advisors of this class: a proxy that has one is arranged already. */
    private static final class Arranged extends DefaultPointcutAdvisor {

        Arranged(Pointcut where, Advice what) {
            super(where, what);
        }
    }

    /** Matches the methods that have a certain cache annotation. */
    private final class Methods extends StaticMethodMatcher {

        private final Predicate<CacheOperation> wanted;

        Methods(Predicate<CacheOperation> wanted) {
            this.wanted = wanted;
        }

        @Override
        public boolean matches(Method method, Class<?> type) {
            CacheOperationSource source = annotations;
            if (source == null) {
                source = operations.getObject();
                annotations = source;
            }
            Collection<CacheOperation> all = source.getCacheOperations(method, type);
            return all != null && all.stream().anyMatch(wanted);
        }

        StaticMethodMatcher others() {
            return new StaticMethodMatcher() {
                @Override
                public boolean matches(Method method, Class<?> type) {
                    return !Methods.this.matches(method, type);
                }
            };
        }
    }
}
