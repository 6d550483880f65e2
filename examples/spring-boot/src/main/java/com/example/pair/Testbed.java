package com.example.pair;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.localdatabase.LocalDatabase;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Redis, PostgreSQL, and the application in each {@link Variant}. Each has its own database and its own keys. */
final class Testbed implements AutoCloseable {

    private static final Duration WARM_UP_ROUND = Duration.ofSeconds(4);
    private static final int MAX_WARM_UP_ROUNDS = 10;
    private static final Pattern IN_TRANSACTION = Pattern.compile("(?m)^id=(\\d+) .* flags=\\w*x");

    private final Topology topology;
    private final LocalDatabase postgres;
    private final LocalDeployment redis;
    private final List<ShopProcess> shops = new ArrayList<>();

    Testbed(Topology topology) {
        this.topology = topology;
        this.postgres = LocalDatabase.postgresql();
        try {
            this.redis = topology.start();
        } catch (RuntimeException e) {
            postgres.close();
            throw e;
        }
    }

    /** Starts the applications with these further properties, and returns once all of them answer every kind of request in time. */
    void start(List<String> commonProperties) {
        for (Variant variant : Variant.values()) {
            String database = variant.name().toLowerCase(Locale.ROOT);
            JdbcClient.create(new DriverManagerDataSource(postgres.url("postgres")))
                    .sql("create database " + database)
                    .update();
            List<String> properties = new ArrayList<>(topology.properties(redis));
            properties.add("spring.datasource.url=" + postgres.url(database));
            properties.addAll(variant.properties());
            properties.addAll(commonProperties);
            shops.add(new ShopProcess(variant, properties));
        }
        shops.forEach(ShopProcess::prepare);
        for (int round = 1; ; round++) {
            List<Response> bad = loadDuring(() -> Fault.sleep(WARM_UP_ROUND)).stream()
                    .filter(Response::isFailedOrSlow)
                    .toList();
            if (bad.isEmpty()) {
                return;
            }
            if (round == MAX_WARM_UP_ROUNDS) {
                throw new IllegalStateException(
                        "Requests fail or are slow without any fault; is the machine idle? For example: " + bad.get(0));
            }
            redis.primaries().forEach(Testbed::closeAbandonedTransactions);
        }
    }

    /** If a MULTI times out, Lettuce's pool keeps the connection, and Redis rejects each later MULTI on it as nested. */
    private static void closeAbandonedTransactions(LocalServer server) {
        IN_TRANSACTION
                .matcher(String.valueOf(server.command("CLIENT", "LIST")))
                .results()
                .forEach(client -> server.command("CLIENT", "KILL", "ID", client.group(1)));
    }

    List<Response> loadDuring(Fault fault) {
        return loadDuring(() -> fault.inject(redis, postgres));
    }

    /** Sends all applications the same requests while the action runs. The rate is fixed, however long they take to answer. */
    private List<Response> loadDuring(Runnable action) {
        List<RequestKind> second = new ArrayList<>();
        topology.requestKinds().forEach(kind -> second.addAll(Collections.nCopies(kind.perSecond, kind)));
        Random random = new Random(1);
        List<CompletableFuture<Response>> responses = new ArrayList<>();
        CompletableFuture<Void> running = CompletableFuture.runAsync(action, task -> new Thread(task, "fault").start());
        long dueNanos = System.nanoTime();
        while (!running.isDone()) {
            Collections.shuffle(second, random);
            for (RequestKind kind : second) {
                int item = random.nextInt(ShopApplication.ITEMS);
                shops.forEach(shop -> responses.add(shop.send(kind, item)));
                dueNanos += 1_000_000_000 / second.size();
                Fault.sleep(Duration.ofNanos(dueNanos - System.nanoTime()));
            }
        }
        running.join();
        return responses.stream().map(CompletableFuture::join).toList();
    }

    @Override
    public void close() {
        try (postgres;
                redis) {
            shops.forEach(ShopProcess::close);
        }
    }
}
