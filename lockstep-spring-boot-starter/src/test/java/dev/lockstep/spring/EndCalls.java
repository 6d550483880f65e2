package dev.lockstep.spring;

import static dev.lockstep.spring.Calls.b;

import java.util.Map;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;

/** Calls after the end of a connection, a factory or the application. Each needs an application of its own. */
final class EndCalls {

    private EndCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        all.put("connection is closed", calls -> {
            RedisConnection connection = calls.factory.getConnection();
            connection.close();
            calls.see(connection::isClosed);
            calls.run(connection::close);
            calls.see(() -> connection.stringCommands().incr(b("a")));
            calls.see(() -> connection.listCommands().bLPop(1, b("l")));
            use(calls);
        });
        all.put("factory is reset", calls -> {
            use(calls);
            calls.run(calls.factory::resetConnection);
            calls.run(calls.factory::validateConnection);
            calls.run(calls.factory::initConnection);
            use(calls);
        });
        all.put("factory is stopped and started", calls -> end(calls, calls.factory::stop, calls.factory::start));
        all.put("factory is destroyed", calls -> end(calls, calls.factory::destroy, calls.factory::start));
        all.put(
                "application is stopped and started",
                calls -> end(calls, calls.application::stop, calls.application::start));
        all.put("application is closed", calls -> end(calls, calls.application::close, calls.factory::start));
        all.put("connection outlives its application", calls -> {
            RedisConnection connection = calls.factory.getConnection();
            connection.stringCommands().incr(b("a"));
            calls.application.close();
            calls.see(() -> connection.stringCommands().incr(b("a")));
            calls.run(connection::close);
        });
    }

    private static void end(Calls calls, Runnable end, Runnable start) {
        use(calls);
        calls.run(end);
        calls.run(end);
        use(calls);
        calls.run(start);
        use(calls);
    }

    private static void use(Calls calls) {
        calls.see(calls.factory::isRunning);
        calls.see(() -> calls.template.opsForValue().increment("a"));
        calls.see(() -> new ReactiveStringRedisTemplate(calls.factory)
                .opsForValue()
                .increment("a")
                .block(Calls.LIMIT));
        calls.see(() -> calls.other.opsForValue().increment("a"));
    }
}
