package dev.lockstep.spring.internal.database.aop;

import dev.lockstep.spring.internal.cache.common.CacheNames;
import java.util.Collection;
import java.util.Objects;
import java.util.regex.Pattern;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.cache.interceptor.CacheEvictOperation;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CachePutOperation;
import org.springframework.expression.ExpressionException;

/**
 * Evicts for a method with {@code @CacheEvict} or {@code @CachePut} that has failed. Spring leaves the caches alone then, although
 * it may commit what the method wrote. Within a transaction, these evictions take effect only if that transaction commits.
 *
 * <p>Extends Spring's class because only a subclass can have keys and conditions evaluated as Spring does.
 */
public final class FailureEvictor extends CacheAspectSupport {

    private static final Pattern RESULT_REFERENCE = Pattern.compile("#\\s*result\\b");

    private final CacheAspectSupport interceptor;
    private final CacheNames databaseCacheNames;

    /**
     * @param interceptor Spring's, which evicts after a success
     * @param databaseCacheNames the database caches; all others keep Spring's behaviour
     */
    FailureEvictor(CacheAspectSupport interceptor, BeanFactory beans, CacheNames databaseCacheNames) {
        this.interceptor = interceptor;
        this.databaseCacheNames = databaseCacheNames;
        setBeanFactory(beans);
        configure(interceptor::getErrorHandler, interceptor::getKeyGenerator, interceptor::getCacheResolver, null);
    }

    static boolean isSkippedOnFailure(CacheOperation operation) {
        return operation instanceof CachePutOperation
                || (operation instanceof CacheEvictOperation evict && !evict.isBeforeInvocation());
    }

    /** Throws nothing: the caller, and the rules for a rollback, must see the method's own failure. */
    void evict(MethodInvocation invocation) {
        Object target = Objects.requireNonNull(invocation.getThis());
        Class<?> type = AopProxyUtils.ultimateTargetClass(target);
        Collection<CacheOperation> operations = Objects.requireNonNull(interceptor.getCacheOperationSource())
                .getCacheOperations(invocation.getMethod(), type);
        for (CacheOperation operation : Objects.requireNonNull(operations)) {
            try {
                if (isSkippedOnFailure(operation)) {
                    new FailedOperation(
                                    getCacheOperationMetadata(operation, invocation.getMethod(), type),
                                    invocation.getArguments(),
                                    target)
                            .evict();
                }
            } catch (RuntimeException e) {
                logger.error(
                        "Cannot evict cache entries after " + invocation.getMethod()
                                + " failed. If its changes are committed, these caches may return stale"
                                + " values until the entries expire: " + String.join(", ", operation.getCacheNames()),
                        e);
            }
        }
    }

    private final class FailedOperation extends CacheOperationContext {

        FailedOperation(CacheOperationMetadata metadata, @Nullable Object[] arguments, Object target) {
            super(metadata, arguments, target);
        }

        /** A failed method has no {@code #result}. So a condition that uses it counts as true, and a key that uses it clears the cache. */
        void evict() {
            CacheOperation operation = getOperation();
            boolean clearAll = RESULT_REFERENCE.matcher(operation.getKey()).find()
                    || (operation instanceof CacheEvictOperation evict && evict.isCacheWide());
            Object key = null;
            try {
                if (!RESULT_REFERENCE.matcher(operation.getCondition()).find() && !isConditionPassing(null)) {
                    return;
                }
                key = clearAll ? null : generateKey(null);
            } catch (ExpressionException e) {
                clearAll = true; // the expression may need an ID that the method would have set in an argument
            }
            for (Cache cache : getCaches()) {
                if (databaseCacheNames.covers(cache.getName())) {
                    if (clearAll) {
                        cache.clear();
                    } else if (key != null) {
                        cache.evict(key);
                    }
                }
            }
        }
    }
}
