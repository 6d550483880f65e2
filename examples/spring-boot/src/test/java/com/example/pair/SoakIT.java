package com.example.pair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.localdatabase.LocalDatabase;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/**
 * The shop, proxy, watch, sync and backup run beside one Sentinel group, whose primary fails again and again, and whose servers close
 * their connections. None of the five may grow with that. {@code .ci/parts/soak} starts this test.
 */
@Tag("full")
@EnabledIfSystemProperty(named = "lockstep.jar", matches = ".+")
class SoakIT {
    private static final int WARM_UP_FAILOVERS = 6;
    private static final int FAILOVERS = 50;
    private static final int MIN_CUTS = 2_000;

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Path LOGS = Path.of("target", "soak").toAbsolutePath();
    private static final String JAR = System.getProperty("lockstep.jar");
    private static final String CHANNEL = "news";

    /** Each process logs in as the user of its name, so that its connections can be told from the servers' own. */
    private static final List<String> USERS = List.of("shop", "proxy", "watch", "sync", "backup");

    @AutoClose
    private final LocalDatabase postgres = LocalDatabase.postgresql();

    @AutoClose
    private final LocalDeployment source = withUsers(LocalRedis.sentinel()
            .replicas(2)
            .downAfter(Duration.ofSeconds(1))
            .failoverTimeout(Duration.ofSeconds(3))
            .quickDemotion(true));

    @AutoClose
    private final LocalDeployment target = withUsers(LocalRedis.standalone());

    @AutoClose
    private final RedisClient lettuce = RedisClient.create();

    private final List<AutoCloseable> processes = new ArrayList<>();
    private final Map<String, Long> pids = new LinkedHashMap<>();
    private final Map<String, Long> cuts = new TreeMap<>();
    private ShopProcess shop;
    private int proxyPort;
    private int marks;

    /** Gives the shop a subscriber. */
    static class Subscriber {
        @Bean
        RedisMessageListenerContainer listeners(RedisConnectionFactory factory) {
            RedisMessageListenerContainer container = new RedisMessageListenerContainer();
            container.setConnectionFactory(factory);
            container.setTaskExecutor(Runnable::run);
            container.addMessageListener((message, pattern) -> {}, ChannelTopic.of(CHANNEL));
            return container;
        }
    }

    private static LocalDeployment withUsers(LocalRedis plan) {
        USERS.forEach(user -> plan.config("user", user + " on >secret ~* &* +@all"));
        return plan.start();
    }

    @Test
    @Timeout(1_100)
    void nothingGrowsWithFailoversAndCutConnections() throws Exception {
        start();
        Map<String, List<Footprint>> samples = new LinkedHashMap<>();
        for (int failover = 1 - WARM_UP_FAILOVERS; failover <= FAILOVERS; failover++) {
            failOver(failover % 2 == 0);
            cutConnections();
            cutConnections();
            if (failover == 0) {
                cuts.clear();
            }
            if (failover >= 0 && failover % (FAILOVERS / 2) == 0) {
                sample(failover, samples);
            }
        }
        System.out.println("cut connections: " + cuts);
        List<String> growing = new ArrayList<>();
        samples.forEach(
                (name, three) -> growing.addAll(Footprint.growing(name, three.get(0), three.get(1), three.get(2))));
        assertThat(String.join("\n", growing)).as("what grows").isEmpty();
        assertThat(cuts.values().stream().mapToLong(Long::longValue).sum()).isGreaterThanOrEqualTo(MIN_CUTS);
    }

    private void start() throws IOException {
        Files.createDirectories(LOGS);
        try (ServerSocket free = new ServerSocket(0)) {
            proxyPort = free.getLocalPort();
        }
        startCommand("proxy", uri(source, "proxy"), "--port", String.valueOf(proxyPort));
        startCommand("watch", uri(source, "watch"), "--listen", "0");
        startCommand("sync", "--log", "--from", uri(source, "sync"), "--to", uri(target, "sync"));
        startCommand("backup", "--log", "--from", uri(source, "backup"), "--dir", "backup");

        List<String> properties = new ArrayList<>(Topology.SENTINEL.properties(source));
        properties.addAll(Variant.DATABASE_CACHE.properties());
        properties.add("lockstep.timeout=15s");
        properties.addAll(List.of(
                "spring.datasource.url=" + postgres.url("postgres"),
                "spring.data.redis.username=shop",
                "spring.data.redis.password=secret",
                "spring.main.sources=" + Subscriber.class.getName(),
                "lockstep.near-cache.prices.entries=100",
                "server.tomcat.processor-cache=0", // this pool would grow with each new peak of requests
                "server.tomcat.threads.max=16",
                "server.tomcat.threads.min-spare=16"));
        shop = new ShopProcess(Variant.DATABASE_CACHE, properties);
        processes.add(shop);
        pids.put("shop", shop.pid());
        shop.prepare();
        awaitAllWork();
    }

    private static String uri(LocalDeployment deployment, String user) {
        return deployment.uri().replace("://", "://" + user + ":secret@");
    }

    private void startCommand(String name, String... arguments) {
        LocalProcess process = LocalProcess.start(folder -> Stream.concat(
                        Stream.of(
                                "sh",
                                "-c",
                                "cd \"$0\" && log=$1 && shift && exec \"$@\" > \"$log\" 2>&1",
                                folder.toString(),
                                LOGS.resolve(name + ".log").toString(),
                                Path.of(System.getProperty("java.home"), "bin", "java")
                                        .toString(),
                                "-XX:TieredStopAtLevel=1",
                                "-XX:+UseSerialGC",
                                "-XX:MarkSweepDeadRatio=0", // or a full collection leaves some garbage
                                "-XX:-UsePerfData",
                                "-Djava.io.tmpdir=" + folder,
                                "-jar",
                                JAR,
                                name),
                        Stream.of(arguments))
                .toList());
        processes.add(process);
        pids.put(name, process.pid());
    }

    private void failOver(boolean frozen) {
        LocalServer old = source.primary();
        List<LocalServer> replicas = source.replicas();
        if (frozen) {
            old.pause();
        } else {
            old.kill();
        }
        List<CompletableFuture<Response>> inOutage = sendEachRequest();
        until("a promotion", () -> replicas.stream().anyMatch(each -> info(each).contains("role:master")));
        if (frozen) {
            old.resume();
        } else {
            old.restart();
        }
        until(
                "two replicas of the new primary",
                () -> !source.primary().equals(old)
                        && source.replicas(source.primary()).stream()
                                        .filter(replica -> info(replica).contains("master_link_status:up"))
                                        .count()
                                == 2);
        inOutage.forEach(CompletableFuture::join);
        awaitAllWork();
    }

    private void cutConnections() {
        List<CompletableFuture<Response>> inFlight = sendEachRequest();
        try (StatefulRedisConnection<String, String> client = connectThroughProxy()) {
            client.sync().ping();
            for (LocalServer server : Stream.concat(source.dataNodes().stream(), target.dataNodes().stream())
                    .toList()) {
                USERS.forEach(
                        user -> cuts.merge(user, (Long) server.command("CLIENT", "KILL", "USER", user), Long::sum));
            }
        }
        inFlight.forEach(CompletableFuture::join);
        awaitAllWork();
    }

    /** A process that had stopped working would not grow either. */
    private void awaitAllWork() {
        String mark = String.valueOf(++marks);
        until("a write through the proxy to reach the target of sync", () -> {
            try (StatefulRedisConnection<String, String> connection = connectThroughProxy()) {
                connection.sync().set("mark", mark);
            }
            return mark.equals(target.primary().command("GET", "mark"));
        });
        until("the shop's subscriber", () -> (Long) source.primary().command("PUBLISH", CHANNEL, mark) > 0);
        until(
                "the shop's answers",
                () -> sendEachRequest().stream().map(CompletableFuture::join).toList().stream()
                        .allMatch(response -> response.failure() == null));
        until("watch, and the stream of backup", () -> {
            String clients = source.dataNodes().stream()
                    .map(server -> String.valueOf(server.command("CLIENT", "LIST")))
                    .collect(Collectors.joining());
            return clients.contains(" user=watch ")
                    && clients.lines()
                            .anyMatch(client -> client.contains(" flags=S ") && client.contains(" user=backup "));
        });
    }

    private StatefulRedisConnection<String, String> connectThroughProxy() {
        return lettuce.connect(RedisURI.create("redis://proxy:secret@127.0.0.1:" + proxyPort + "?timeout=5s"));
    }

    /** Leaves out the consumers' requests, which wait 10 s for a message that a cut has lost. The consumers still poll. */
    private List<CompletableFuture<Response>> sendEachRequest() {
        return Stream.of(RequestKind.values())
                .filter(kind -> kind != RequestKind.STREAM && kind != RequestKind.QUEUE)
                .map(kind -> shop.send(kind, marks % 4))
                .toList();
    }

    private void sample(int failovers, Map<String, List<Footprint>> samples) throws IOException {
        for (Map.Entry<String, Long> process : pids.entrySet()) {
            Footprint footprint = Footprint.of(process.getValue());
            samples.computeIfAbsent(process.getKey(), name -> new ArrayList<>()).add(footprint);
            System.out.println("after " + failovers + " failovers, " + process.getKey() + " has " + footprint);
        }
    }

    private static String info(LocalServer server) {
        return String.valueOf(server.command("INFO", "replication"));
    }

    private static void until(String what, Callable<Boolean> condition) {
        await(what)
                .atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(100))
                .ignoreExceptions()
                .until(condition);
    }

    @AfterEach
    void endProcesses() throws Exception {
        for (AutoCloseable process : processes) {
            process.close();
        }
        for (long pid : pids.values()) {
            Files.deleteIfExists(Footprint.attachSocket(pid));
        }
    }
}
