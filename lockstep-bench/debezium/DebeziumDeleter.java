import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import io.lettuce.core.RedisClient;
import java.net.URI;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.connect.data.Struct;

/**
 * What a user writes around Debezium's engine: one DEL for each batch of events. FollowSpeed starts this file with the JDBC URL, the
 * URI of Redis, and "default" or "tuned".
 */
public final class DebeziumDeleter {

    public static void main(String... arguments) {
        Properties settings = settings(URI.create(arguments[0].substring("jdbc:".length())));
        if (arguments[2].equals("tuned")) {
            settings.putAll(Map.of("poll.interval.ms", "1", "max.batch.size", "16384", "max.queue.size", "65536"));
        }
        var redis = RedisClient.create(arguments[1]).connect().sync();
        DebeziumEngine.create(Connect.class)
                .using(settings)
                .notifying((events, committer) -> {
                    String[] keys = events.stream()
                            .map(event ->
                                    event.value().key() instanceof Struct key ? "prices:~v2:" + key.get("id") : "other")
                            .toArray(String[]::new);
                    if (keys.length > 0) {
                        redis.del(keys);
                    }
                    for (var event : events) {
                        committer.markProcessed(event);
                    }
                    committer.markBatchFinished();
                })
                .build()
                .run();
    }

    private static Properties settings(URI database) {
        String name = database.getPath().substring(1);
        Properties settings = new Properties();
        settings.put("name", "bench");
        settings.put("topic.prefix", "bench");
        settings.put("snapshot.mode", "no_data");
        settings.put("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
        settings.put("database.hostname", database.getHost());
        settings.put("database.port", "" + database.getPort());
        settings.put("database.user", database.getQuery().substring("user=".length()));
        settings.put("database.password", "");
        if (database.getScheme().equals("postgresql")) {
            settings.put("connector.class", "io.debezium.connector.postgresql.PostgresConnector");
            settings.put("database.dbname", name);
            settings.put("plugin.name", "pgoutput");
            settings.put("publication.name", "lockstep");
            settings.put("table.include.list", "public.product");
        } else {
            settings.put("connector.class", "io.debezium.connector.mysql.MySqlConnector");
            settings.put("database.server.id", "4711");
            settings.put("database.connectionTimeZone", "UTC");
            settings.put("schema.history.internal", "io.debezium.relational.history.MemorySchemaHistory");
            settings.put("include.schema.changes", "false");
            settings.put("table.include.list", name + ".product");
        }
        return settings;
    }
}
