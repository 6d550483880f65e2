package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.format.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.Releases;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class SourceReaderIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @Test
    void theDeletionsOfExpiredKeysPrecedeTheOffsetsOfTheirValues() throws Exception {
        try (LocalDeployment any = LocalRedis.standalone().start()) {
            assumeTrue(Releases.knows(any, "FUNCTION"), "a server before 7.0 has no enable-debug-command");
        }
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-ping-replica-period", "3600")
                        .config("enable-debug-command", "local")
                        .start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access =
                        ServerAccess.open(Deployment.parse(source.uri() + "?connectTimeout=5s"), threads, "test");
                SourceReader reader = new SourceReader(
                        access.shards().get(0).name(),
                        new SourceNodes(access, "test", TIMEOUT, null),
                        () -> Long.MAX_VALUE)) {
            source.addReplica(); // or the offset would not advance
            LocalServer primary = source.primary();
            primary.command("DEBUG", "SET-ACTIVE-EXPIRE", "0");
            primary.command("EVAL", "for i = 0, 99 do redis.call('SET', 'key:' .. i, 1, 'PX', 1) end", "0");
            primary.command("SET", "last", "1", "PX", "1");
            await().atMost(TIMEOUT).until(() -> primary.command("GET", "last") == null);
            primary.command("SET", "first", "1");
            List<DatabaseKey> keys = IntStream.range(-1, 100)
                    .mapToObj(i -> DatabaseKey.of(0, ascii(i < 0 ? "first" : "key:" + i)))
                    .toList();

            List<SourceReader.Value> values = reader.read(keys);

            assertThat(values)
                    .hasSize(101)
                    .map(SourceReader.Value::offset)
                    .containsOnly(values.get(0).offset());
            assertThat(primary.command("DBSIZE")).isEqualTo(1L);
        }
    }
}
