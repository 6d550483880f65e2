package dev.lockstep.bench;

import dev.lockstep.client.View;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.api.StatefulRedisConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import redis.clients.jedis.Jedis;

/**
 * One benchmarked way to write a value and wait until replicas have it: a durable Lockstep write, or SET and WAIT through Jedis or Lettuce.
 *
 * @param threads how many threads the concurrent writers share
 * @param write makes one write, which completes when the replicas have it
 * @param closer closes the connections
 */
record WriteMethod(String name, int threads, Write write, Runnable closer) {

    private static final long TIMEOUT_MILLIS = 5_000;
    private static final int MAX_ASYNC_THREADS = 4;
    private static final CompletionStage<?> DONE = CompletableFuture.completedFuture(null);

    interface Write {
        CompletionStage<?> set(int writer, String key, String value);
    }

    private static int threadsFor(int writers) {
        return Math.min(MAX_ASYNC_THREADS, writers);
    }

    static WriteMethod lockstep(String name, View<String, String> view, int writers) {
        var commands = view.async();
        return new WriteMethod(name, threadsFor(writers), (writer, key, value) -> commands.set(key, value), () -> {});
    }

    static WriteMethod blockingLockstep(String name, View<String, String> view, int writers) {
        var commands = view.sync();
        return new WriteMethod(
                name,
                writers,
                (writer, key, value) -> {
                    commands.set(key, value);
                    return DONE;
                },
                () -> {});
    }

    static WriteMethod jedis(int port, int writers, int replicas) {
        List<Jedis> connections = new ArrayList<>();
        for (int i = 0; i < writers; i++) {
            connections.add(new Jedis("127.0.0.1", port, (int) TIMEOUT_MILLIS));
        }
        return new WriteMethod(
                "Jedis, a thread and a connection per writer, SET then WAIT",
                writers,
                (writer, key, value) -> {
                    Jedis jedis = connections.get(writer);
                    jedis.set(key, value);
                    check(jedis.waitReplicas(replicas, TIMEOUT_MILLIS), replicas);
                    return DONE;
                },
                () -> connections.forEach(Jedis::close));
    }

    static WriteMethod lettuce(int port, int writers, int replicas) {
        RedisClient client = client(port);
        List<StatefulRedisConnection<String, String>> connections = new ArrayList<>();
        for (int i = 0; i < writers; i++) {
            connections.add(client.connect());
        }
        return new WriteMethod(
                "Lettuce, async, a connection per writer, SET and WAIT in one pipeline",
                threadsFor(writers),
                (writer, key, value) -> setAndWait(connections.get(writer), replicas, key, value),
                client::shutdown);
    }

    static WriteMethod sharedLettuce(int port, int writers, int replicas) {
        RedisClient client = client(port);
        StatefulRedisConnection<String, String> connection = client.connect();
        return new WriteMethod(
                "Lettuce, async, one shared connection, SET and WAIT per write",
                threadsFor(writers),
                (writer, key, value) -> setAndWait(connection, replicas, key, value),
                client::shutdown);
    }

    private static RedisClient client(int port) {
        RedisClient client = RedisClient.create(RedisURI.create("127.0.0.1", port));
        client.setOptions(client.getOptions()
                .mutate()
                .timeoutOptions(TimeoutOptions.enabled())
                .build());
        return client;
    }

    private static CompletionStage<?> setAndWait(
            StatefulRedisConnection<String, String> connection, int replicas, String key, String value) {
        CompletionStage<String> set = connection.async().set(key, value);
        return connection
                .async()
                .waitForReplication(replicas, TIMEOUT_MILLIS)
                .thenCombine(set, (acknowledged, ok) -> check(acknowledged, replicas));
    }

    private static boolean check(long acknowledged, int replicas) {
        if (acknowledged < replicas) {
            throw new IllegalStateException(
                    "The write was acknowledged by " + acknowledged + " of " + replicas + " replicas");
        }
        return true;
    }
}
