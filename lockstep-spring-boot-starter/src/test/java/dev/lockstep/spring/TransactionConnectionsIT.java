package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** The connections and round trips that transactions take. */
@Tag("long")
class TransactionConnectionsIT {

    private static final byte[] COUNT = "count".getBytes(StandardCharsets.UTF_8);

    private static void increment(RedisConnection connection) {
        connection.multi();
        connection.stringCommands().incr(COUNT);
        connection.exec();
    }

    @Test
    void noneWaitsForAnotherAndAllRunAlthoughOneFails() {
        try (LocalDeployment servers = LocalRedis.standalone().links(true).start()) {
            LocalServer server = servers.primary();
            Applications.runner(servers).run(context -> {
                RedisConnectionFactory factory = context.getBean(RedisConnectionFactory.class);
                try (RedisConnection connection = factory.getConnection()) {
                    increment(connection);
                    List<LinkConnection> sockets = servers.clientLink(server).connections();
                    LinkConnection idle = sockets.get(sockets.size() - 1);
                    connection.openPipeline();
                    long pings = server.calls("ping");
                    IntStream.range(0, 200).forEach(i -> increment(connection));
                    assertThat(connection.closePipeline()).hasSize(200);
                    assertThat(server.calls("ping") - pings)
                            .as("round trips between the transactions")
                            .isLessThan(20);

                    connection.openPipeline();
                    pings = server.calls("ping");
                    for (int i = 0; i < 100; i++) {
                        increment(connection);
                        connection.stringCommands().decr(COUNT);
                    }
                    assertThat(connection.closePipeline()).hasSize(200).containsOnly(List.of(202L), 201L);
                    assertThat(server.calls("ping") - pings)
                            .as("round trips at the switches")
                            .isLessThan(20);

                    idle.slow(Duration.ofMillis(30));
                    connection.openPipeline();
                    connection.listCommands().lPop(COUNT);
                    increment(connection);
                    assertThatThrownBy(connection::closePipeline).hasStackTraceContaining("WRONGTYPE");
                    assertThat(server.command("GET", "count")).isEqualTo("202");

                    connection.openPipeline();
                    increment(connection);
                }
                assertThat(server.command("GET", "count")).isEqualTo("203");
            });
        }
    }

    @Test
    void abandonedTransactionsOfManyThreadsShareThePoolsConnections() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            Applications.runner(servers).run(context -> {
                RedisConnectionFactory factory = context.getBean(RedisConnectionFactory.class);
                Callable<Object> abandon = () -> {
                    try (RedisConnection connection = factory.getConnection()) {
                        connection.multi();
                        return connection.stringCommands().incr(COUNT);
                    }
                };
                ExecutorService threads = Executors.newFixedThreadPool(16);
                try {
                    for (Future<Object> done : threads.invokeAll(Collections.nCopies(1000, abandon))) {
                        done.get();
                    }
                } finally {
                    threads.shutdown();
                }
                assertThat(servers.primary().calls("hello")).as("connections").isLessThan(100);
                assertThat(servers.primary().calls("incr")).isZero();
            });
        }
    }

    @Test
    void aConnectionCanBeginAgainAfterItsMultiHasFailed() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            Applications.runner(servers).run(context -> {
                try (RedisConnection connection =
                        context.getBean(RedisConnectionFactory.class).getConnection()) {
                    connection.watch(COUNT);
                    servers.primary().command("CLIENT", "KILL", "TYPE", "normal");
                    assertThatThrownBy(connection::multi).isInstanceOf(DataAccessException.class);
                    connection.watch(COUNT);
                    increment(connection);
                }
                assertThat(servers.primary().command("GET", "count")).isEqualTo("1");
            });
        }
    }

    @Test
    void aWatchByNameGuardsTheTransaction() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            Applications.runner(servers).run(context -> {
                try (RedisConnection connection =
                        context.getBean(RedisConnectionFactory.class).getConnection()) {
                    connection.execute("watch", COUNT);
                    servers.primary().command("SET", "count", "7");
                    increment(connection);
                }
                assertThat(servers.primary().command("GET", "count")).isEqualTo("7");
            });
        }
    }
}
