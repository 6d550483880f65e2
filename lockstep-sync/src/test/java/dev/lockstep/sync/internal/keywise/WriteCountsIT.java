package dev.lockstep.sync.internal.keywise;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import java.util.Collection;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The counters of a real server move with each write, and with nothing else. */
@Tag("long")
class WriteCountsIT {

    @Test
    void writesCountAlsoWithinScriptsAndReadsDoNot() throws Exception {

        try (LocalDeployment source = LocalRedis.standalone().start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(Deployment.parse(source.uri()), threads, "counts")) {
            LocalServer server = source.primary();
            Callable<Collection<Long>> counts = () -> WriteCounts.of(access).values();
            server.command("SET", "a", "1");
            server.command("DUMP", "a");
            server.command("EVAL", "return redis.call('GET','a')", "0");
            assertThat(counts.call()).containsExactly(1L);
            server.command("EVAL", "return redis.call('INCR','a')", "0");
            server.command("XGROUP", "CREATE", "x", "g", "0", "MKSTREAM");
            assertThat(counts.call()).containsExactly(3L);

            server.command("ACL", "SETUSER", "default", "-command");
            assertThat(counts.call()).containsExactly(3L);
        }
    }
}
