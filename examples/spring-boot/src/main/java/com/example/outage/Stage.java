package com.example.outage;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.localdatabase.LocalDatabase;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Servers of this machine, and shops that share them. */
final class Stage implements AutoCloseable {

    /** What one of the servers does now. */
    enum Role {
        PRIMARY,
        REPLICA,
        /** Alive, and follows no primary. */
        ALONE,
        DEAD
    }

    /** For an application that reads from replicas, too. */
    static final Map<String, Object> FROM_REPLICAS = Map.of("spring.data.redis.lettuce.read-from", "replica-preferred");

    private static final int ABSENCE_SECONDS = 8;

    private final LocalDatabase postgres;
    private final LocalDeployment redis;
    private final List<Branch> shops = new ArrayList<>();
    private final List<Long> kills = new CopyOnWriteArrayList<>();
    private final ScheduledExecutorService later = Executors.newSingleThreadScheduledExecutor();
    private final long beginning = System.nanoTime();

    Stage() {
        postgres = LocalDatabase.postgresql();
        try {
            redis = LocalRedis.sentinel().quickDemotion(true).start();
        } catch (RuntimeException e) {
            postgres.close();
            throw e;
        }
    }

    long millis() {
        return (System.nanoTime() - beginning) / 1_000_000;
    }

    /**
     * Opens a shop with a database of its own, in PostgreSQL and in Redis.
     *
     * @param lockstep whether it has Lockstep, or is as Spring Boot makes it
     * @param own its properties beside those that say where the servers are
     */
    void open(String name, boolean lockstep, Map<String, Object> own) {
        String sentinels = redis.sentinels().stream()
                .map(sentinel -> sentinel.host() + ":" + sentinel.port())
                .collect(Collectors.joining(","));
        Map<String, Object> properties = new HashMap<>();
        properties.put("spring.datasource.url", database(name));
        properties.put("spring.data.redis.sentinel.master", "mymaster");
        properties.put("spring.data.redis.sentinel.nodes", sentinels);
        properties.put("spring.data.redis.database", shops.size());
        properties.put("server.shutdown", "immediate");
        properties.put("spring.main.banner-mode", "off");
        properties.put("logging.level.root", "off"); // failures are shown
        properties.put("logging.level.org.springframework.boot", "error");
        properties.put("lockstep.enabled", lockstep);
        properties.putAll(own);
        shops.add(new Branch(name, properties, this::millis));
    }

    private String database(String name) {
        try (Connection connection = DriverManager.getConnection(postgres.url("postgres"));
                Statement statement = connection.createStatement()) {
            statement.execute("create database " + name);
            return postgres.url(name);
        } catch (SQLException e) {
            throw new IllegalStateException("Cannot create the PostgreSQL database: " + e.getMessage(), e);
        }
    }

    List<Branch> shops() {
        return List.copyOf(shops);
    }

    /** What each of them does, by its name. */
    Map<String, Role> servers() {
        Map<String, Role> roles = new TreeMap<>();
        LocalServer primary = primary();
        redis.dataNodes().forEach(server -> roles.put(server.name(), role(server, primary)));
        return roles;
    }

    private static Role role(LocalServer server, @Nullable LocalServer primary) {
        if (server.equals(primary)) {
            return Role.PRIMARY;
        }
        if (!server.isAlive()) {
            return Role.DEAD;
        }
        try {
            // "slave", the address and the port of the primary, the state of the link, the offset
            return server.command("ROLE") instanceof List<?> role
                            && role.contains("slave")
                            && role.contains("connected")
                    ? Role.REPLICA
                    : Role.ALONE;
        } catch (LocalRedisException e) {
            return Role.DEAD; // just now
        }
    }

    private @Nullable LocalServer primary() {
        try {
            return redis.primary();
        } catch (LocalRedisException e) {
            return null; // nobody is
        }
    }

    boolean hasPrimary() {
        return primary() != null;
    }

    /** Whether there is a primary, and all others follow it. */
    boolean isWhole() {
        Collection<Role> roles = servers().values();
        return Collections.frequency(roles, Role.PRIMARY) == 1
                && Collections.frequency(roles, Role.REPLICA) == roles.size() - 1;
    }

    /** Ends the primary with SIGKILL, and starts it again some seconds later, when another one has taken its place. */
    void killPrimary() {
        LocalServer primary = redis.primary();
        kills.add(millis());
        primary.kill();
        later.schedule(primary::restart, ABSENCE_SECONDS, TimeUnit.SECONDS);
    }

    /** When a primary was killed. */
    List<Long> kills() {
        return List.copyOf(kills);
    }

    @Override
    public void close() {
        later.shutdownNow();
        shops.forEach(Branch::close);
        redis.close();
        postgres.close();
    }
}
