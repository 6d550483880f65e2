package dev.lockstep.spring;

import static dev.lockstep.spring.Calls.b;

import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.ReturnType;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.support.TransactionTemplate;

/** Transactions that fail, are misused, or belong to a transaction of Spring. */
final class TransactionCalls {

    private TransactionCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        add(all, "empty transaction", (calls, c) -> {
            c.multi();
            calls.see(c::exec);
        });
        add(all, "exec without multi", (calls, c) -> calls.see(c::exec));
        add(all, "discard without multi", (calls, c) -> calls.run(c::discard));
        add(all, "multi twice, and watch after it", (calls, c) -> {
            c.multi();
            calls.run(c::multi);
            calls.run(() -> c.watch(b("a")));
            calls.see(() -> increment(c));
            calls.see(c::exec);
        });
        add(all, "transaction with a command that fails", (calls, c) -> {
            c.multi();
            increment(c);
            c.listCommands().lPop(b("a"));
            increment(c);
            calls.see(c::exec);
        });
        add(all, "transaction with a command that is refused", (calls, c) -> {
            c.multi();
            increment(c);
            calls.see(() -> c.execute("NONSENSE"));
            calls.see(c::exec);
        });
        add(all, "transaction with answers of each kind", (calls, c) -> {
            c.multi();
            c.stringCommands().get(b("a"));
            c.hashCommands().hSet(b("h"), b("f"), new byte[] {0, -1});
            c.hashCommands().hGetAll(b("h"));
            c.zSetCommands().zIncrBy(b("z"), 1.5, b("m"));
            c.listCommands().bLPop(1, b("none"));
            c.scriptingCommands().eval(b("return {1, 'x'}"), ReturnType.MULTI, 0);
            c.publish(b("nobody"), b("x"));
            c.execute("ECHO", b(""));
            calls.see(c::exec);
        });
        add(all, "unwatch", (calls, c) -> {
            c.watch(b("a"));
            calls.template.opsForValue().set("a", "10");
            c.unwatch();
            c.multi();
            increment(c);
            calls.see(c::exec);
        });
        all.put("more abandoned transactions than a pool has connections", calls -> {
            for (int i = 0; i < 10; i++) {
                calls.onConnection(c -> {
                    c.multi();
                    increment(c);
                });
            }
            calls.onConnection(c -> {
                c.multi();
                increment(c);
                calls.see(c::exec);
            });
        });
        all.put("transactions of Spring over two factories", calls -> {
            var transactions = new TransactionTemplate(
                    new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")));
            List<StringRedisTemplate> both = List.of(calls.template, calls.other);
            both.forEach(t -> t.setEnableTransactionSupport(true));
            for (boolean commits : List.of(true, false, true)) {
                transactions.executeWithoutResult(status -> {
                    for (StringRedisTemplate t : both) {
                        calls.see(() -> t.opsForValue().increment("a"));
                        calls.see(() -> t.opsForValue().get("a"));
                    }
                    if (!commits) {
                        status.setRollbackOnly();
                    }
                });
                both.forEach(t -> calls.see(() -> t.opsForValue().get("a")));
            }
        });
    }

    /** Also notes what was executed, and whether the connection can still be used. */
    private static void add(
            Map<String, ThrowingConsumer<Calls>> all, String name, BiConsumer<Calls, RedisConnection> transaction) {
        all.put(
                name,
                calls -> calls.onConnection(c -> {
                    transaction.accept(calls, c);
                    calls.see(c::isQueueing);
                    calls.see(() -> increment(c));
                }));
    }

    private static Long increment(RedisConnection connection) {
        return connection.stringCommands().incr(b("a"));
    }
}
