package dev.lockstep.spring.internal.load;

import dev.lockstep.spring.internal.group.UnstoredLoads;
import dev.lockstep.spring.internal.orm.FirstLevelCaches;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.beans.BeanUtils;

/**
 * Keeps the values of ordinary caches, of any provider, out of a database cache's load. Such a value may be older than the load's lookup,
 * and the database cache would keep it after the eviction that was meant for it. So a nested {@code @Cacheable} method runs without its
 * cache.
 *
 * <p>The exception is a call that was seen to make no query of the load's database, such as one of a remote service. Thread-safe.
 */
public final class NestedCalls {

    private static final int MAX_KNOWN_CALLS = 10_000;

    /** What the annotations of a method that reads an ordinary cache allow. */
    public enum Kind {
        ONLY_ORDINARY_CACHES,
        /** It may also read a database cache, which must get no value that was loaded before its lookup. */
        ALSO_DATABASE_CACHES,
        /** It also evicts or puts, so its interceptor has to run. */
        ALSO_CHANGES
    }

    private record Call(Method method, Class<?> targetType, List<@Nullable Object> arguments) {}

    private final Set<Call> callsWithoutQuery = ConcurrentHashMap.newKeySet();

    /** Whether what this thread reads now may become part of a database cache's value. */
    public static boolean isNested() {
        return !CachedCall.runningLoads().isEmpty();
    }

    /** @param caching Spring's cache interceptor */
    public @Nullable Object invoke(
            MethodInvocation invocation, Class<?> targetType, Kind kind, MethodInterceptor caching) throws Throwable {
        List<PendingLoad> loads = CachedCall.runningLoads();
        if (kind == Kind.ALSO_CHANGES) {
            loads.forEach(load -> load.reject(UnstoredLoads.Reason.NESTED_CACHE));
            return caching.invoke(invocation);
        }
        Object[] arguments = invocation.getArguments().clone();
        if (kind == Kind.ALSO_DATABASE_CACHES || !Stream.of(arguments).allMatch(NestedCalls::isValue)) {
            return invocation.proceed();
        }
        Call call = new Call(invocation.getMethod(), targetType, Arrays.asList(arguments));
        if (callsWithoutQuery.contains(call)) {
            return caching.invoke(invocation);
        }

        // A first-level cache would hide the query.
        FirstLevelCaches.clearMyBatis();
        boolean hadEntities = !FirstLevelCaches.isJpaContextEmpty();
        int queriesBefore = queryCount(loads);
        Object result = invocation.proceed();
        if (hadEntities
                || queryCount(loads) != queriesBefore
                || !loads.stream().allMatch(PendingLoad::seesAllQueries)
                || result instanceof Future<?>
                || result instanceof Publisher<?>) {
            return result;
        }
        if (callsWithoutQuery.size() >= MAX_KNOWN_CALLS) {
            callsWithoutQuery.clear();
        }
        callsWithoutQuery.add(call);
        return caching.invoke(new FinishedInvocation(invocation, result));
    }

    private static boolean isValue(@Nullable Object argument) {
        return argument == null || BeanUtils.isSimpleValueType(argument.getClass());
    }

    private static int queryCount(List<PendingLoad> loads) {
        return loads.stream().mapToInt(PendingLoad::queryCount).sum();
    }

    /** Lets the cache answer, or store the result, without running the method again. */
    private record FinishedInvocation(
            MethodInvocation original, @Nullable Object result) implements MethodInvocation {

        @Override
        public @Nullable Object proceed() {
            return result;
        }

        @Override
        public Method getMethod() {
            return original.getMethod();
        }

        @Override
        public Object[] getArguments() {
            return original.getArguments();
        }

        @Override
        public @Nullable Object getThis() {
            return original.getThis();
        }

        @Override
        public AccessibleObject getStaticPart() {
            return original.getStaticPart();
        }
    }
}
