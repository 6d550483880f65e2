package dev.lockstep.spring.database;

import dev.lockstep.spring.internal.CacheNames;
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
 * it may commit what the method wrote. Within a transaction, an eviction takes effect only with the commit.
 *
 * <p>Extends Spring's class because only a subclass can have keys and conditions evaluated as Spring does.
 */
final class FailedChanges extends CacheAspectSupport {

    private static final Pattern RESULT = Pattern.compile("#\\s*result\\b");

    private final CacheAspectSupport usual;
    private final CacheNames names;

    /**
     * @param usual Spring's interceptor, which evicts after a success
     * @param names of the caches beside a database; all others behave as Spring has it
     */
    FailedChanges(CacheAspectSupport usual, BeanFactory beans, CacheNames names) {
        this.usual = usual;
        this.names = names;
        setBeanFactory(beans);
        configure(usual::getErrorHandler, usual::getKeyGenerator, usual::getCacheResolver, null);
    }

    /** Whether Spring leaves this out if the method fails. */
    static boolean needsSuccess(CacheOperation operation) {
        return operation instanceof CachePutOperation
                || (operation instanceof CacheEvictOperation evict && !evict.isBeforeInvocation());
    }

    /** Throws nothing: the caller, and the rules for a rollback, must see the method's own failure. */
    void evict(MethodInvocation method) {
        Object target = Objects.requireNonNull(method.getThis());
        Class<?> type = AopProxyUtils.ultimateTargetClass(target);
        Collection<CacheOperation> operations =
                Objects.requireNonNull(usual.getCacheOperationSource()).getCacheOperations(method.getMethod(), type);
        for (CacheOperation operation : Objects.requireNonNull(operations)) {
            try {
                if (needsSuccess(operation)) {
                    new Change(
                                    getCacheOperationMetadata(operation, method.getMethod(), type),
                                    method.getArguments(),
                                    target)
                            .evict();
                }
            } catch (RuntimeException e) {
                logger.error(
                        "Nothing was evicted after " + method.getMethod()
                                + " failed. If its changes are committed, the caches " + operation.getCacheNames()
                                + " may show older values until they expire",
                        e);
            }
        }
    }

    private final class Change extends CacheOperationContext {

        Change(CacheOperationMetadata metadata, @Nullable Object[] arguments, Object target) {
            super(metadata, arguments, target);
        }

        /** There is no result: a condition that needs it counts as true, and a key that needs it may be any key. */
        void evict() {
            CacheOperation operation = getOperation();
            boolean all = RESULT.matcher(operation.getKey()).find()
                    || (operation instanceof CacheEvictOperation evict && evict.isCacheWide());
            Object key = null;
            try {
                if (!RESULT.matcher(operation.getCondition()).find() && !isConditionPassing(null)) {
                    return;
                }
                key = all ? null : generateKey(null);
            } catch (ExpressionException e) {
                all = true; // it may need something that the method would have put into an argument
            }
            for (Cache cache : getCaches()) {
                if (names.match(cache.getName(), true) != null) {
                    if (all) {
                        cache.clear();
                    } else if (key != null) {
                        cache.evict(key);
                    }
                }
            }
        }
    }
}
