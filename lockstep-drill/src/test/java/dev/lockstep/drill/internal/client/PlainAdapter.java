package dev.lockstep.drill.internal.client;

import dev.lockstep.topology.Promise;
import io.lettuce.core.api.sync.RedisCommands;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A client of the proxy that has one connection for each thread, and repeats no command. Any anomaly is therefore the proxy's. */
record PlainAdapter(String name, Supplier<Supplier<RedisCommands<String, String>>> connections)
        implements ClientAdapter {

    @Override
    public List<String> settings() {
        return List.of();
    }

    @Override
    public Session openSession(Actor actor) {
        Supplier<RedisCommands<String, String>> connection = connections.get();
        return new Session() {
            @Override
            public void set(String key, String value) {
                connection.get().set(key, value);
            }

            @Override
            public @Nullable String get(String key, Op op) {
                return connection.get().get(key);
            }

            @Override
            public long increment(String key) {
                return connection.get().incr(key);
            }

            @Override
            public void append(String key, String element, Op op) {
                connection.get().rpush(key, element);
            }
        };
    }

    @Override
    public CallOutcome classifyFailure(RuntimeException failure) {
        return LettuceAdapter.classifyLettuceFailure(failure);
    }

    @Override
    public ClientReports reports() {
        Map<Promise, String> unsupported = Stream.of(
                        Promise.LOSSES_REPORTED, Promise.DURABLE_WRITES, Promise.REPLICA_READS)
                .collect(Collectors.toMap(promise -> promise, promise -> "the proxy only relays bytes"));
        return new ClientReports(List.of(), Map.of(), List.of(), false, unsupported, /* basicCallsOnly= */ true);
    }

    @Override
    public long readsByReplica() {
        return -1;
    }

    @Override
    public void close() {}
}
