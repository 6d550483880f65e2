package dev.lockstep.spring.internal.database.orm;

import dev.lockstep.spring.internal.support.reflect.Delegates;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.ibatis.cache.Cache;
import org.apache.ibatis.cache.CacheKey;
import org.apache.ibatis.cache.TransactionalCacheManager;
import org.apache.ibatis.executor.BaseExecutor;
import org.apache.ibatis.executor.CachingExecutor;
import org.apache.ibatis.executor.Executor;
import org.apache.ibatis.executor.ReuseExecutor;
import org.apache.ibatis.plugin.Interceptor;
import org.apache.ibatis.plugin.Invocation;
import org.apache.ibatis.session.Configuration;
import org.jspecify.annotations.Nullable;

/**
 * A MyBatis plugin that keeps mapper caches and reused statements from hiding the queries of a load.
 *
 * <p>It replaces parts of each new executor instead of intercepting its calls, since nested selects and lazy loads bypass plugins.
 *
 * @param loads the calling thread's loads whose queries must be seen
 * @param onFailure told why an executor may still hide queries, as the end of the sentence "A load …"
 */
public record MyBatisCacheBypass(Supplier<List<?>> loads, Consumer<String> onFailure) implements Interceptor {

    public static void install(Configuration configuration, Supplier<List<?>> loads, Consumer<String> onFailure) {
        if (configuration.getInterceptors().stream().noneMatch(MyBatisCacheBypass.class::isInstance)) {
            configuration.addInterceptor(new MyBatisCacheBypass(loads, onFailure));
        }
    }

    @Override
    public @Nullable Object intercept(Invocation invocation) throws Throwable {
        return invocation.proceed();
    }

    @Override
    public Object plugin(Object target) {
        if (target instanceof Executor) {
            // Other plugins and the CachingExecutor wrap the BaseExecutor that runs the SQL.
            List<Executor> chain = Delegates.find(target, Executor.class, Executor.class);
            for (Executor executor : chain) {
                if (executor instanceof CachingExecutor) {
                    replace(PrivateField.MAPPER_CACHES, executor, new MapperCaches(loads));
                } else if (executor instanceof ReuseExecutor) {
                    replace(PrivateField.REUSED_STATEMENTS, executor, new ReusedStatements(loads));
                }
            }
            if (chain.stream().noneMatch(BaseExecutor.class::isInstance)) {
                onFailure.accept("may have used MyBatis' caches, which the plugin "
                        + target.getClass().getName()
                        + " hides from Lockstep. Make the plugin use Plugin.wrap, or replace follow=auto with"
                        + " explicit table rules");
            }
        }
        return target;
    }

    private void replace(PrivateField field, Executor executor, Object replacement) {
        if (field.exists()) {
            field.set(executor, replacement);
        } else {
            onFailure.accept("may have used the caches of an unsupported version of MyBatis. Replace follow=auto with"
                    + " explicit table rules");
        }
    }

    /** One session's access to the mapper caches. A load neither reads nor fills them. */
    private static final class MapperCaches extends TransactionalCacheManager {

        private final Supplier<List<?>> loads;

        /** The keys whose get was skipped. Their put must be skipped too, since a blocking cache fails on a put without a get. */
        private final Set<CacheKey> bypassedKeys = new HashSet<>();

        MapperCaches(Supplier<List<?>> loads) {
            this.loads = loads;
        }

        @Override
        public @Nullable Object getObject(Cache cache, CacheKey key) {
            if (loads.get().isEmpty()) {
                return super.getObject(cache, key);
            }
            bypassedKeys.add(key);
            return null;
        }

        @Override
        public void putObject(Cache cache, CacheKey key, Object value) {
            if (!bypassedKeys.remove(key)) {
                super.putObject(cache, key, value);
            }
        }
    }

    /** The executor's statements by SQL. A statement reports only to the loads during which it was prepared, so only they may reuse it. */
    @SuppressWarnings("serial")
    private static final class ReusedStatements extends HashMap<Object, Statement> {

        private record Key(Object sql, List<?> loads) {}

        private final Supplier<List<?>> loads;

        ReusedStatements(Supplier<List<?>> loads) {
            this.loads = loads;
        }

        @Override
        public @Nullable Statement get(Object sql) {
            return super.get(new Key(sql, loads.get()));
        }

        @Override
        public boolean containsKey(Object sql) {
            return get(sql) != null;
        }

        @Override
        public @Nullable Statement put(Object sql, Statement statement) {
            List<?> running = loads.get();
            // Close the statements of loads that have ended, which a long transaction would otherwise keep open.
            Predicate<Object> hasEnded = key -> !running.containsAll(((Key) key).loads);
            entrySet().removeIf(entry -> hasEnded.test(entry.getKey()) && tryClose(entry.getValue()));
            return super.put(new Key(sql, running), statement);
        }

        /** Closes the statement unless a cursor still reads from it, and returns whether it is closed. */
        private static boolean tryClose(Statement statement) {
            try {
                ResultSet rows = statement.getResultSet();
                if (rows == null || rows.isClosed()) {
                    statement.close();
                }
                return statement.isClosed();
            } catch (SQLException e) {
                return false; // the executor closes it with the others
            }
        }
    }
}
