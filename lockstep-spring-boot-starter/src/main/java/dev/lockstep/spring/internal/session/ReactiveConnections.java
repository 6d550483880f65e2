package dev.lockstep.spring.internal.session;

import dev.lockstep.spring.internal.connection.CallbackThreads;
import dev.lockstep.spring.internal.connection.FactoryClient;
import dev.lockstep.spring.internal.connection.ReactiveCrossSlotFallback;
import dev.lockstep.spring.internal.connection.StreamCallbacks;
import dev.lockstep.spring.internal.connection.ViewConnections;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The connections behind a factory's reactive API. Each runs a command in the session of its subscriber's HTTP request.
 *
 * @param invalidating for a cache's writes, whose keys are deleted if a failover loses them
 * @param blocking for commands that block in the server
 */
public record ReactiveConnections(
        StatefulRedisConnection<ByteBuffer, ByteBuffer> shared,
        StatefulRedisConnection<ByteBuffer, ByteBuffer> invalidating,
        StatefulRedisConnection<ByteBuffer, ByteBuffer> blocking) {

    /** @param connections returns those of a request, or the shared ones for null */
    public static ReactiveConnections of(
            FactoryClient client,
            RedisCodec<ByteBuffer, ByteBuffer> codec,
            Function<@Nullable RequestSession, ViewConnections> connections) {
        StreamCallbacks streams = new StreamCallbacks();
        return new ReactiveConnections(
                proxy(client, streams, request -> connections.apply(request).shared(codec), false),
                proxy(
                        client,
                        streams,
                        request -> connections.apply(request).invalidating().shared(codec),
                        false),
                proxy(client, streams, request -> connections.apply(request).shared(codec), true));
    }

    private static StatefulRedisConnection<ByteBuffer, ByteBuffer> proxy(
            FactoryClient client,
            StreamCallbacks streams,
            Function<@Nullable RequestSession, StatefulRedisConnection<ByteBuffer, ByteBuffer>> connections,
            boolean blocking) {
        var crossSlotFallback =
                new ReactiveCrossSlotFallback(() -> client.clusterFactory().getReactiveClusterConnection());
        ReactiveCalls calls = new ReactiveCalls(
                connections, crossSlotFallback, new CallbackThreads(), streams, client.lockstep()::topology, blocking);
        return calls.connection();
    }
}
