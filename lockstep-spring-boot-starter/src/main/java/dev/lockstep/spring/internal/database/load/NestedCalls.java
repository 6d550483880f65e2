package dev.lockstep.spring.internal.database.load;

import dev.lockstep.spring.internal.database.group.UnstoredLoads;
import dev.lockstep.spring.internal.database.orm.FirstLevelCaches;
import java.io.Serializable;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeanUtils;
import org.springframework.util.SerializationUtils;

/**
 * Handles one bean's {@code @Cacheable} methods with ordinary caches, of any provider, when the load of a database cache calls them.
 *
 * <p>If such a method queries the database, its cached value may be older than the load's lookup, and would outlive its eviction inside the
 * load's result. So it runs without its cache. Any other method must keep its cache, which may shield a remote service or be the only store.
 * A <em>probe</em> tells them apart: it runs the method, and counts its queries. Thread-safe.
 */
public final class NestedCalls {

    private static final Logger log = LoggerFactory.getLogger(NestedCalls.class);

    /** A method may query only for some arguments. After this many probes without a query, it is trusted for all. */
    private static final int MAX_PROBES = 16;

    /** What is known about a method. */
    private static final class Observations {
        volatile boolean hasQueried;
        final Set<List<?>> argumentsWithoutQuery = ConcurrentHashMap.newKeySet();

        boolean makesNoQuery(List<?> arguments) {
            return argumentsWithoutQuery.size() >= MAX_PROBES || argumentsWithoutQuery.contains(arguments);
        }
    }

    private final BooleanSupplier dependsOnDatabase;
    private final Map<Method, Observations> observationsByMethod = new ConcurrentHashMap<>();

    /** @param dependsOnDatabase whether the bean's dependencies lead to a DataSource; if not, its methods are not probed */
    public NestedCalls(BooleanSupplier dependsOnDatabase) {
        this.dependsOnDatabase = dependsOnDatabase;
    }

    /** Whether what this thread reads now may become part of a database cache's value. */
    public static boolean isNested() {
        return !CachedCall.runningLoads().isEmpty();
    }

    /**
     * Runs a method during a load, with or without its cache.
     *
     * @param caching Spring's cache interceptor
     * @param changesCaches whether the method also evicts or puts, so that the interceptor has to run first
     */
    public @Nullable Object invoke(MethodInvocation invocation, MethodInterceptor caching, boolean changesCaches)
            throws Throwable {
        List<PendingLoad> loads = CachedCall.runningLoads();
        Observations known = observationsByMethod.computeIfAbsent(invocation.getMethod(), any -> new Observations());
        Run run = new Run(invocation, loads, known);
        if (known.hasQueried && !changesCaches) {
            return withoutCache(run, caching, loads.get(0));
        }
        // Probes are remembered by their simple arguments. Others count as equal, so that no large object is kept.
        List<?> arguments = Stream.of(invocation.getArguments())
                .map(argument -> argument == null || BeanUtils.isSimpleValueType(argument.getClass()) ? argument : "")
                .toList();
        if (!known.hasQueried && (known.makesNoQuery(arguments) || !dependsOnDatabase.getAsBoolean())) {
            return caching.invoke(run);
        }
        if (!changesCaches && canProbe(invocation.getMethod(), loads)) {
            run.execute(); // the probe, which sets hasQueried if the method queries
            if (known.hasQueried) {
                return run.proceed();
            }
            known.argumentsWithoutQuery.add(arguments);
            return caching.invoke(run); // returns a cached value if there is one, even if the probe has thrown
        }
        // The method may query, but cannot bypass its cache. After a hit there, the loads' values may be stale.
        Object result = caching.invoke(run);
        if (!run.executed) {
            loads.forEach(load -> load.reject(UnstoredLoads.Reason.NESTED_CACHE));
        }
        return result;
    }

    private static boolean canProbe(Method method, List<PendingLoad> loads) {
        return !Future.class.isAssignableFrom(method.getReturnType())
                && !Publisher.class.isAssignableFrom(method.getReturnType())
                && loads.stream().allMatch(PendingLoad::seesAllQueries);
    }

    /**
     * Runs the method itself. Only if the load repeats a call does it try the cache, and accepts a value that equals the first call's
     * result. Without that, a recursive method would take exponential time.
     */
    private static @Nullable Object withoutCache(Run run, MethodInterceptor caching, PendingLoad load)
            throws Throwable {
        Object call = List.of(run.getMethod(), Arrays.asList(run.getArguments().clone()));
        if (load.nestedResults.containsKey(call)) {
            Object cached = caching.invoke(run);
            if (run.executed || isSameValue(cached, load.nestedResults.get(call))) {
                return cached;
            }
        }
        Object result = run.proceed();
        load.rememberNested(call, result);
        return result;
    }

    private static boolean isSameValue(@Nullable Object one, @Nullable Object other) {
        if (Objects.deepEquals(one, other)) {
            return true;
        }
        try {
            return one instanceof Serializable
                    && Arrays.equals(SerializationUtils.serialize(one), SerializationUtils.serialize(other));
        } catch (IllegalArgumentException e) {
            return false; // a part is not serializable
        }
    }

    /** An invocation that runs the method at most once, and notes whether it queries. */
    private static final class Run implements MethodInvocation {

        private final MethodInvocation invocation;
        private final List<PendingLoad> loads;
        private final Observations known;

        private boolean executed;
        private @Nullable Object result;
        private @Nullable Throwable failure;

        Run(MethodInvocation invocation, List<PendingLoad> loads, Observations known) {
            this.invocation = invocation;
            this.loads = loads;
            this.known = known;
        }

        void execute() {
            executed = true;
            // A first-level cache would hide the query. So clear that of MyBatis, and count a use of JPA's as a query.
            BooleanSupplier usedEntity = null;
            if (!known.hasQueried) {
                FirstLevelCaches.clearMyBatis();
                usedEntity = FirstLevelCaches.watchOldEntities(new Object[0]);
            }
            int queriesBefore = queryCount();
            try {
                result = invocation.proceed();
            } catch (Throwable e) {
                failure = e;
            }
            if (!known.hasQueried
                    && (queryCount() != queriesBefore || (usedEntity != null && usedEntity.getAsBoolean()))) {
                known.hasQueried = true;
                log.info(
                        "{}.{} bypasses its cache when called from another cached method, so that the caller does not"
                                + " cache a stale database value. No action is needed",
                        getMethod().getDeclaringClass().getSimpleName(),
                        getMethod().getName());
            }
        }

        private int queryCount() {
            return loads.stream().mapToInt(PendingLoad::queryCount).sum();
        }

        @Override
        public @Nullable Object proceed() throws Throwable {
            if (!executed) {
                execute();
            }
            if (failure != null) {
                throw failure;
            }
            return result;
        }

        @Override
        public Method getMethod() {
            return invocation.getMethod();
        }

        @Override
        public Object[] getArguments() {
            return invocation.getArguments();
        }

        @Override
        public @Nullable Object getThis() {
            return invocation.getThis();
        }

        @Override
        public AccessibleObject getStaticPart() {
            return invocation.getStaticPart();
        }
    }
}
