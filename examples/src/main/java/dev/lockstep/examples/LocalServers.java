package dev.lockstep.examples;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;

/** Runs the servers of docs/guides/walk-through.md until its input ends. Each line of input is {@code kill} or SQL. */
public final class LocalServers {

    private LocalServers() {}

    /** Writes the servers' addresses to {@code target/servers.properties}. */
    public static void main(String[] arguments) throws IOException, SQLException {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                LocalDatabase database = LocalDatabase.postgresql();
                Connection admin = DriverManager.getConnection(database.url("postgres"));
                Statement sql = admin.createStatement()) {
            sql.execute("create user shop; grant create on schema public to shop");
            writeAddresses(redis, database);
            System.out.println("Ready. Type SQL for PostgreSQL, or kill to kill the Redis primary. Ctrl-D stops all.");
            BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                try {
                    if (line.strip().equals("kill")) {
                        redis.primary().kill();
                    } else {
                        sql.execute(line);
                    }
                    System.out.println("OK");
                } catch (SQLException e) {
                    System.out.println(e.getMessage());
                }
            }
        }
    }

    private static void writeAddresses(LocalDeployment redis, LocalDatabase database) throws IOException {
        String sentinels = redis.sentinels().stream()
                .map(sentinel -> "127.0.0.1:" + sentinel.port())
                .collect(joining(","));
        String properties = """
                spring.data.redis.sentinel.master=mymaster
                spring.data.redis.sentinel.nodes=%s
                spring.datasource.url=%s
                """.formatted(sentinels, database.url("postgres", "shop"));
        Files.writeString(Files.createDirectories(Path.of("target")).resolve("servers.properties"), properties);
    }
}
