package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The counters of a real server show each write, and nothing else. */
@Tag("long")
class WriteDetectorIT {

    private static final String POP = "return redis.call('LPOP', 'queue')";

    @ParameterizedTest
    @ValueSource(strings = {"+command", "-command"})
    void aPollIsAWriteOnlyIfItGetsAJob(String right) throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(Deployment.parse(source.uri()), threads, "counts");
                ServerConnection probe = access.probe(access.primaries().get(0))) {
            LocalServer server = source.primary();
            server.command("ACL", "SETUSER", "default", right);
            server.command("XGROUP", "CREATE", "stream", "group", "0", "MKSTREAM");
            String[] read = {"XREADGROUP", "GROUP", "group", "worker", "STREAMS", "stream", ">"};
            server.command(read);
            server.command("SET", "session", "1", "PX", "200");
            WriteDetector counts = WriteDetector.from(probe.callAll(WriteDetector.SAMPLE_COMMANDS), probe);
            Callable<Boolean> written = () -> counts.next(probe.callAll(WriteDetector.SAMPLE_COMMANDS), probe)
                    .written();

            server.command(read);
            server.command("BRPOP", "queue", "0.01");
            server.command("EVAL", POP, "0");
            server.command("PUBLISH", "news", "1");
            server.command("DUMP", "stream");
            Awaitility.await().until(() -> server.command("GET", "session") == null);
            assertThat(written.call()).isFalse();

            server.command("RPUSH", "queue", "first", "second");
            server.command("XADD", "stream", "*", "a", "b");
            assertThat(written.call()).isTrue();
            server.command("EVAL", POP, "0");
            assertThat(written.call()).isTrue();
            server.command(read);
            assertThat(written.call()).isTrue();
            server.command("SAVE");
            assertThat(written.call()).isFalse();

            server.command("LPOP", "queue");
            server.command("SAVE"); // the count of changes is 0 again
            assertThat(written.call()).isTrue();
        }
    }
}
