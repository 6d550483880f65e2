package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class SampleLoadIT {

    private static void send(RespConnection connection, List<SampleLoad.Command> commands) throws IOException {
        for (SampleLoad.Command command : commands) {
            assertThat(command.words()).contains(command.key());
            connection.call(command.words().toArray(String[]::new));
        }
    }

    private static String changes(LocalServer server) {
        return String.valueOf(server.command("INFO", "persistence"))
                .replaceAll("(?s).*(rdb_changes_since_last_save:\\d+).*", "$1");
    }

    @Test
    void aServerAcceptsEveryCommandAndThePollsChangeNothing() throws IOException {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                RespConnection connection =
                        new Endpoint(redis.primary().port(), null, null).connect(Duration.ofSeconds(30))) {
            LocalServer server = redis.primary();
            SampleLoad load = new SampleLoad(new SplittableRandom(1));
            send(connection, SampleLoad.first());
            String before = changes(server);
            send(connection, SampleLoad.polls());
            assertThat(changes(server)).isEqualTo(before);

            send(connection, Stream.generate(load::nextWrite).limit(2_000).toList());
            send(connection, List.of(load.nextRead()));

            assertThat(server.command("ZCARD", SampleLoad.HOT_KEY)).isEqualTo(200_000L);
            assertThat(server.calls("ZINCRBY")).isBetween(50L, 110L);
            assertThat((List<?>) server.command("XPENDING", "events:0", "workers", "-", "+", "1"))
                    .isNotEmpty();
            assertThat(String.valueOf(server.command("INFO", "keyspace"))).doesNotContain("expires=0");
            send(
                    connection,
                    SampleLoad.expiringKeys().stream()
                            .map(key -> new SampleLoad.Command(List.of("DEL", key), key))
                            .toList());
            assertThat(String.valueOf(server.command("INFO", "keyspace"))).contains("expires=0");
        }
    }
}
