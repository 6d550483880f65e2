package dev.lockstep.spring.internal.database.aop;

import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.ExtendedManagers;
import dev.lockstep.spring.internal.database.load.CachedCall;
import dev.lockstep.spring.internal.database.load.NestedCalls;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcher;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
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
 * Reorders and adds advisors around methods whose annotations name a database cache.
 *
 * <p>Spring usually runs the transaction inside the cache's interceptor, so that a hit needs no connection. That suits {@code @Cacheable},
 * but {@code @CacheEvict} and {@code @CachePut} would come after the commit. So for these, the transaction moves outside. Further advisors
 * track each call in a thread-local {@link CachedCall}, which links a miss to its put, and evict if the method fails. Methods with ordinary
 * caches are affected only while the load of a database cache calls them: {@link NestedCalls} may then bypass their caches.
 */
public final class CacheAdvisorPostProcessor implements SmartInstantiationAwareBeanPostProcessor {

    /** Whether the cache that an annotation names is a database cache, and if so, when it is evicted. */
    private enum CacheKind {
        ORDINARY,
        /** It cannot be resolved yet. Its calls are tracked, but their transactions are not moved. */
        UNKNOWN,
        EVICTED_BEFORE_COMMIT,
        EVICTED_AFTER_COMMIT
    }

    private static final String ENTERED_ATTRIBUTE = CacheAdvisorPostProcessor.class.getName() + ".entered";

    private final ConfigurableListableBeanFactory beans;
    private final CacheNames databaseCacheNames;
    private final Set<String> preCommitPatterns;
    private final ObjectProvider<CacheOperationSource> operationSources;
    private final ObjectProvider<PlatformTransactionManager> transactionManagers;
    private final Supplier<@Nullable TransactionAttributeSource> transactionAttributes;
    private final Map<List<String>, CacheKind> kindByCache = new ConcurrentHashMap<>();
    private final OperationMatcher trackedMethods;
    private final OperationMatcher putMethods;
    private final OperationMatcher preCommitMethods;
    private final OperationMatcher evictOnSuccessMethods;
    private final OperationMatcher databaseMethods;
    private final OperationMatcher ordinaryReadMethods;
    private final OperationMatcher changeMethods;
    private final Set<String> interceptedBeans = ConcurrentHashMap.newKeySet();
    private volatile @Nullable CacheOperationSource operationSource;

    /**
     * @param transactionManagers for repositories that begin their own transactions
     * @param preCommitPatterns the caches that must be invalidated before the commit
     */
    public CacheAdvisorPostProcessor(
            ConfigurableListableBeanFactory beans,
            ObjectProvider<CacheOperationSource> operationSources,
            ObjectProvider<PlatformTransactionManager> transactionManagers,
            ObjectProvider<TransactionAttributeSource> transactionAttributes,
            CacheNames databaseCacheNames,
            Set<String> preCommitPatterns) {
        this.beans = beans;
        this.databaseCacheNames = databaseCacheNames;
        this.preCommitPatterns = preCommitPatterns;
        this.operationSources = operationSources;
        this.transactionManagers = transactionManagers;
        // Needed for every call, so looked up only once.
        this.transactionAttributes = SingletonSupplier.ofNullable(transactionAttributes::getIfUnique);
        // A wildcard may cover a cache whose name is known only in the call, so all calls are tracked then. Unlike
        // moving a transaction, tracking is harmless for an ordinary cache.
        boolean tracksAll = databaseCacheNames.patterns().stream().anyMatch(CacheNames::hasWildcard);
        Predicate<CacheKind> isTracked = kind -> tracksAll || kind != CacheKind.ORDINARY;
        trackedMethods = new OperationMatcher(operation -> targetsCache(operation, isTracked));
        putMethods = new OperationMatcher(
                operation -> operation instanceof CachePutOperation && targetsCache(operation, isTracked));
        evictOnSuccessMethods = new OperationMatcher(
                operation -> FailureEvictor.isSkippedOnFailure(operation) && targetsCache(operation, isTracked));
        preCommitMethods = new OperationMatcher(operation ->
                evictsOrPuts(operation) && targetsCache(operation, kind -> kind == CacheKind.EVICTED_BEFORE_COMMIT));
        databaseMethods =
                new OperationMatcher(operation -> targetsCache(operation, kind -> kind != CacheKind.ORDINARY));
        ordinaryReadMethods = new OperationMatcher(operation -> operation instanceof CacheableOperation
                && targetsCache(operation, kind -> kind == CacheKind.ORDINARY || kind == CacheKind.UNKNOWN));
        changeMethods = new OperationMatcher(CacheAdvisorPostProcessor::evictsOrPuts);
    }

    private static boolean evictsOrPuts(CacheOperation operation) {
        return !(operation instanceof CacheableOperation);
    }

    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        return postProcessAfterInitialization(bean, name);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        // Another post-processor may have put its own proxy around Spring's.
        for (Object layer = bean; layer instanceof Advised proxy; layer = AopProxyUtils.getSingletonTarget(layer)) {
            int cacheIndex = indexOf(proxy, BeanFactoryCacheOperationSourceAdvisor.class);
            if (cacheIndex >= 0 && !proxy.isFrozen()) {
                moveTransactionOutside(proxy, cacheIndex);
                surroundCacheInterceptor(proxy, name);
                interceptedBeans.add(name);
            }
        }
        return bean;
    }

    boolean intercepts(String beanName) {
        return interceptedBeans.contains(beanName);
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

    /** Splits the transaction's advisor in two: one outside the cache interceptor for methods that evict before the commit, one inside. */
    private void moveTransactionOutside(Advised proxy, int cacheIndex) {
        int transactionIndex = indexOf(proxy, BeanFactoryTransactionAttributeSourceAdvisor.class);
        if (transactionIndex > cacheIndex) { // a higher index is further inside
            var original = (BeanFactoryTransactionAttributeSourceAdvisor) proxy.getAdvisors()[transactionIndex];
            Pointcut inside = restrict(original.getPointcut(), preCommitMethods.negate());
            Pointcut outside = restrict(original.getPointcut(), preCommitMethods);
            proxy.removeAdvisor(transactionIndex);
            proxy.addAdvisor(transactionIndex, new DefaultPointcutAdvisor(inside, original.getAdvice()));
            proxy.addAdvisor(cacheIndex, new DefaultPointcutAdvisor(outside, original.getAdvice()));
        } else if (isRepository(proxy)) {
            proxy.addAdvisor(cacheIndex, around(preCommitMethods, this::inTransaction));
        }
    }

    /**
     * Produces this order, outermost first: {@link #trackCall}, {@link #evictOnFailure}, {@link #useCaches} in place of Spring's cache
     * interceptor, {@link #runMethod}, the bean's inner advisors, and {@link #markEntered}.
     */
    private void surroundCacheInterceptor(Advised proxy, String name) {
        int cacheIndex = indexOf(proxy, BeanFactoryCacheOperationSourceAdvisor.class);
        var caching = (BeanFactoryCacheOperationSourceAdvisor) proxy.getAdvisors()[cacheIndex];
        Supplier<Boolean> dependsOnDatabase = SingletonSupplier.of(() -> dependsOnDataSource(name, new HashSet<>()));
        NestedCalls nestedCalls = new NestedCalls(dependsOnDatabase::get);
        proxy.replaceAdvisor(caching, new DefaultPointcutAdvisor(caching.getPointcut(), (MethodInterceptor)
                invocation -> useCaches(invocation, (MethodInterceptor) caching.getAdvice(), nestedCalls)));
        SingletonSupplier<FailureEvictor> failureEvictor = SingletonSupplier.of(
                () -> new FailureEvictor((CacheAspectSupport) caching.getAdvice(), beans, databaseCacheNames));
        proxy.addAdvisor(cacheIndex + 1, around(trackedMethods, this::runMethod));
        proxy.addAdvisor(
                cacheIndex, around(evictOnSuccessMethods, invocation -> evictOnFailure(invocation, failureEvictor)));
        proxy.addAdvisor(cacheIndex, around(trackedMethods, this::trackCall));
        proxy.addAdvisor(around(evictOnSuccessMethods, CacheAdvisorPostProcessor::markEntered));
    }

    /** Calls Spring's cache interceptor, unless it could bring an old value into the load of a database cache. */
    private @Nullable Object useCaches(MethodInvocation invocation, MethodInterceptor caching, NestedCalls nestedCalls)
            throws Throwable {
        Method method = invocation.getMethod();
        Class<?> type = typeOf(invocation);
        if (!NestedCalls.isNested() || !ordinaryReadMethods.matches(method, type)) {
            return caching.invoke(invocation);
        }
        boolean changesCaches = changeMethods.matches(method, type);
        // A method that also has a database cache is known to query. It needs no probe, and bypasses its caches.
        return databaseMethods.matches(method, type) && !changesCaches
                ? invocation.proceed()
                : nestedCalls.invoke(invocation, caching, changesCaches);
    }

    /** Whether a DataSource is among the bean's direct or indirect dependencies. */
    private boolean dependsOnDataSource(String bean, Set<String> visited) {
        return visited.add(bean)
                && ((beans.containsBean(bean) && beans.isTypeMatch(bean, DataSource.class))
                        || Stream.of(beans.getDependenciesForBean(bean))
                                .anyMatch(dependency -> dependsOnDataSource(dependency, visited)));
    }

    /** Records that the method itself was reached. A call that an outer advisor rejects, as validation does, needs no eviction. */
    private static @Nullable Object markEntered(MethodInvocation invocation) throws Throwable {
        ((ProxyMethodInvocation) invocation).setUserAttribute(ENTERED_ATTRIBUTE, true);
        return invocation.proceed();
    }

    private static Advisor around(OperationMatcher matcher, MethodInterceptor advice) {
        return new DefaultPointcutAdvisor(restrict(Pointcut.TRUE, matcher), advice);
    }

    /** Wraps Spring's cache interceptor in a {@link CachedCall}. */
    private @Nullable Object trackCall(MethodInvocation invocation) throws Throwable {
        Class<?> type = typeOf(invocation);
        int propagation = effectivePropagation(invocation.getMethod(), type);
        CachedCall call = CachedCall.begin(
                new BeanMethod(invocation.getMethod(), type),
                invocation.getArguments(),
                /* putsLoadedValues= */ !putMethods.matches(invocation.getMethod(), type),
                /* requiresNew= */ propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        if (propagation == TransactionDefinition.PROPAGATION_NOT_SUPPORTED) {
            call.markAutocommitted();
        }
        try {
            return invocation.proceed();
        } finally {
            call.end();
        }
    }

    private static Class<?> typeOf(MethodInvocation invocation) {
        Object target = invocation.getThis();
        return target == null ? invocation.getMethod().getDeclaringClass() : target.getClass();
    }

    /** Spring skips {@code @CacheEvict} and {@code @CachePut} if the method fails. This evicts then, since its changes may commit. */
    private @Nullable Object evictOnFailure(
            MethodInvocation invocation, SingletonSupplier<FailureEvictor> failureEvictor) throws Throwable {
        Object result;
        try {
            result = invocation.proceed();
        } catch (Throwable e) {
            CachedCall.markFailing();
            if (mayHaveChangedRows(invocation)) {
                failureEvictor.obtain().evict(invocation);
            }
            throw e;
        }
        return result instanceof CompletableFuture<?> future
                ? future.whenComplete((value, failure) -> {
                    if (failure != null) {
                        failureEvictor.obtain().evict(invocation);
                    }
                })
                : result;
    }

    private boolean mayHaveChangedRows(MethodInvocation failed) {
        boolean wasEntered = ((ProxyMethodInvocation) failed).getUserAttribute(ENTERED_ATTRIBUTE) != null;
        // In an outage of the database, an eviction would take away the only values that can still be read.
        if (!wasEntered || CachedCall.neverReachedDatabase()) {
            return false;
        }
        // If the cache evicts after the commit, the method's transaction lies inside this advisor, and has ended.
        boolean isRolledBack = CachedCall.sawOnlyRollbacks()
                && !TransactionSynchronizationManager.isActualTransactionActive()
                && transactionOf(failed.getMethod(), typeOf(failed)) != null;
        return !isRolledBack;
    }

    private @Nullable TransactionAttribute transactionOf(Method method, Class<?> type) {
        TransactionAttributeSource source = transactionAttributes.get();
        return source == null ? null : source.getTransactionAttribute(method, type);
    }

    /** The method's transaction propagation; SUPPORTS if no transaction is active or the method has no transaction attribute. */
    private int effectivePropagation(Method method, Class<?> type) {
        TransactionAttribute attribute =
                TransactionSynchronizationManager.isActualTransactionActive() ? transactionOf(method, type) : null;
        return attribute == null ? TransactionDefinition.PROPAGATION_SUPPORTS : attribute.getPropagationBehavior();
    }

    /** Runs the method itself, inside Spring's cache interceptor. It runs again if its result is rejected, as when a replica answered. */
    @SuppressWarnings("NullAway") // it ignores the nullness of type arguments
    private @Nullable Object runMethod(MethodInvocation invocation) throws Throwable {
        // Each attempt uses a clone, since an invocation can proceed only once.
        return CachedCall.propagateToAsyncResult(CachedCall.<@Nullable Object, Throwable>runWithRetries(
                () -> ((ProxyMethodInvocation) invocation).invocableClone().proceed()));
    }

    /** A repository of Spring Data begins its transactions in an inner proxy, whose advisor cannot be moved here. */
    private static boolean isRepository(Advised proxy) {
        Class<?> target = proxy.getTargetClass();
        return target != null && TransactionalProxy.class.isAssignableFrom(target);
    }

    private @Nullable Object inTransaction(MethodInvocation invocation) throws Throwable {
        TransactionManager manager = transactionManagers.getIfUnique();
        return manager == null
                ? invocation.proceed()
                : new TransactionInterceptor(manager, new MatchAlwaysTransactionAttributeSource()).invoke(invocation);
    }

    private static Pointcut restrict(Pointcut pointcut, StaticMethodMatcher matcher) {
        return new ComposablePointcut(pointcut).intersection(matcher);
    }

    /** Whether the operation may use a cache of such a kind. Without cache names, a resolver may choose any cache. */
    private boolean targetsCache(CacheOperation operation, Predicate<CacheKind> kinds) {
        return operation.getCacheNames().isEmpty()
                || operation.getCacheNames().stream().anyMatch(name -> kinds.test(kindOf(operation, name)));
    }

    /** Evaluated on a method's first call, and remembered. */
    private CacheKind kindOf(CacheOperation operation, String name) {
        List<String> key = List.of(operation.getCacheManager(), operation.getCacheResolver(), name);
        CacheKind kind = kindByCache.get(key);
        if (kind == null) {
            CacheKind found = databaseCacheNames.covers(name) ? kindOfName(name) : kindOfActualName(operation, name);
            kind = Objects.requireNonNullElse(kindByCache.putIfAbsent(key, found), found);
        }
        return kind;
    }

    /** Matches the name of the cache that the manager returns, which may differ from the name in the annotation. */
    private CacheKind kindOfActualName(CacheOperation operation, String name) {
        try {
            CacheManager manager = beans.getBean(ExtendedManagers.class).managerOf(operation);
            Cache cache = manager == null ? null : manager.getCache(name);
            return cache == null ? CacheKind.UNKNOWN : kindOfName(cache.getName());
        } catch (RuntimeException e) {
            return CacheKind.UNKNOWN; // a later call may have the tenant that the manager needs
        }
    }

    private CacheKind kindOfName(String name) {
        String pattern = databaseCacheNames.match(name, /* ignoreOptions= */ true);
        if (pattern == null) {
            return CacheKind.ORDINARY;
        }
        return preCommitPatterns.contains(pattern) ? CacheKind.EVICTED_BEFORE_COMMIT : CacheKind.EVICTED_AFTER_COMMIT;
    }

    /** Matches the methods that have a certain cache annotation. */
    private final class OperationMatcher extends StaticMethodMatcher {

        private final Predicate<CacheOperation> filter;

        OperationMatcher(Predicate<CacheOperation> filter) {
            this.filter = filter;
        }

        @Override
        public boolean matches(Method method, Class<?> type) {
            CacheOperationSource source = operationSource;
            if (source == null) {
                source = operationSources.getObject();
                operationSource = source;
            }
            Collection<CacheOperation> operations = source.getCacheOperations(method, type);
            return operations != null && operations.stream().anyMatch(filter);
        }

        StaticMethodMatcher negate() {
            return new StaticMethodMatcher() {
                @Override
                public boolean matches(Method method, Class<?> type) {
                    return !OperationMatcher.this.matches(method, type);
                }
            };
        }
    }
}
