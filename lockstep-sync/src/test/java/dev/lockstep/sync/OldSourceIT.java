package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Redis 6.0 as a source, through to the cut-over. The source is that of {@code -Dlockstep.old-server-bin=FILE}. Without it, the Redis 7.0
 * that comes along stands in: it lacks the later commands, and a relay spoils the later forms and tells the old version.
 */
@Tag("long")
class OldSourceIT {

    private static final String OLD = System.getProperty("lockstep.old-server-bin", "");
    private static final List<String> LATER_COMMANDS =
            List.of("PEXPIRETIME", "EXPIRETIME", "FUNCTION", "FCALL", "GETEX", "GETDEL", "COPY", "XAUTOCLAIM", "RESET");

    /** Beginnings of arguments: an exclusive range, and subcommands of CLIENT. */
    private static final List<String> LATER_FORMS =
            List.of("\n(", "\nUNPAUSE\r", "\nWRITE\r", "\nTRACKINGINFO\r", "\nNO-EVICT\r", "CLIENT\r\n$4\r\nINFO");

    private static final String LARGE_VALUES = """
            for i = 1, 3000 do
              local element = string.rep('x', 100) .. i
              redis.call('RPUSH', 'list', element)
              redis.call('SADD', 'set', element)
              redis.call('HSET', 'hash', i, element)
              redis.call('ZADD', 'zset', i / 3, element)
              redis.call('APPEND', 'string', element)
              redis.call('XADD', 'stream', i .. '-1', 'f', element)
            end""";

    private static final String SMALL_VALUES = """
            SET #text v EX 3600
            SETEX #number 3600 1
            PSETEX #short 3600000 v
            INCRBYFLOAT #number 1.5
            SET #text w KEEPTTL
            RPUSH #list a b c
            BRPOPLPUSH #list #other 1
            SADD #set 1 2 3
            SPOP #set
            HSET #hash f v
            ZADD #zset 0.1 a 1e300 b -inf c
            GEOADD #places 13.36 38.11 a
            PFADD #count a b c
            PFCOUNT #count
            XGROUP CREATE #empty g $ MKSTREAM
            XADD #stream 1-1 f v
            XADD #stream 2-1 f v
            XADD #stream 3-1 f v
            XADD #stream 4-1 f v
            XADD #stream MAXLEN ~ 100 * f v
            XGROUP CREATE #stream g 0
            XGROUP CREATE #stream unacknowledged 0
            XREADGROUP GROUP unacknowledged c NOACK COUNT 2 STREAMS #stream >
            XREADGROUP GROUP g c1 COUNT 4 STREAMS #stream >
            XACK #stream g 2-1
            XCLAIM #stream g c2 0 3-1
            XDEL #stream 4-1
            XTRIM #stream MAXLEN 3
            XCLAIM #stream g c3 0 1-1 4-1
            XREADGROUP GROUP g c2 STREAMS #stream 0
            EXPIRE #list 3600
            PEXPIRE #set 3600000
            EXPIREAT #hash 4102444800
            EXPIRE #zset 3600
            EXPIRE #stream 3600""";

    @TempDir
    Path spool;

    @ParameterizedTest
    @ValueSource(strings = {"+psync", "-psync"})
    void everyTypeIsCopiedAndCutOver(String psync) throws IOException, InterruptedException {
        try (LocalDeployment source = old().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between relay = relay(source)) {
            LocalServer server = source.primary();
            server.command("ACL", "SETUSER", "default", psync);
            server.command("EVAL", LARGE_VALUES, "0");
            server.command("XGROUP", "CREATE", "stream", "g", "0");
            server.command("XREADGROUP", "GROUP", "g", "c", "COUNT", "2500", "STREAMS", "stream", ">");
            writeSmallValues(server, "before:");
            Deployment from = Deployment.parse("redis://127.0.0.1:" + relay.port() + Copies.SLOW);
            Deployment to = Deployment.parse(target.uri() + Copies.SLOW);
            SyncSettings settings = Sync.from(from).to(to).spool(spool).writesStopped(true);
            List<VerifyResult> results = new ArrayList<>();
            try (Sync sync = Copies.inStep(settings, Duration.ofSeconds(60))) {
                writeSmallValues(server, "after:");
                Proof proof = Verify.between(from, to).liveProof(results::add);
                assertThat(sync.cutOver(Duration.ofSeconds(30), proof, line -> {})
                                .done())
                        .as(results::toString)
                        .isTrue();
            }
            LocalServer copy = target.primary();
            copy.command("DEL", MetadataKeys.cutOverMarksKey());
            assertThat(copy.command("DBSIZE")).isEqualTo(server.command("DBSIZE"));
            for (String stream : List.of("stream", "before:stream", "after:stream")) {
                assertThat(copy.command("XRANGE", stream, "-", "+"))
                        .isEqualTo(server.command("XRANGE", stream, "-", "+"));
                assertThat(copy.command("XPENDING", stream, "g")).isEqualTo(server.command("XPENDING", stream, "g"));
            }
            assertThat((Long) copy.command("TTL", "after:text")).isBetween(3_000L, 3_602L);
        }
    }

    private static void writeSmallValues(LocalServer server, String prefix) {
        SMALL_VALUES
                .lines()
                .forEach(line -> server.command(line.replace("#", prefix).split(" ")));
    }

    private static LocalRedis old() {
        LocalRedis plan = LocalRedis.standalone();
        if (!OLD.isBlank()) {
            return plan.serverBin(Path.of(OLD));
        }
        Releases.assumeRedis7("the source only pretends to be older, which a target of Redis 6 shows");
        for (String command : LATER_COMMANDS) {
            plan = plan.config("rename-command", command + " \"\"");
        }
        return plan.embeddedServer();
    }

    private static Between relay(LocalDeployment source) throws IOException {
        int port = source.primary().port();
        if (!OLD.isBlank()) {
            return new Between(port, () -> Between.AS_IT_IS, () -> Between.AS_IT_IS);
        }
        return new Between(
                port,
                () -> arrived -> spoiled(Between.AS_IT_IS.take(arrived)),
                () -> arrived -> Between.AS_IT_IS.take(arrived).replace("redis_version:7.", "redis_version:6."));
    }

    private static String spoiled(String requests) {
        String spoiled = requests;
        for (String form : LATER_FORMS) {
            spoiled = spoiled.replace(form, form.replaceFirst("[^\n]", "?"));
        }
        return spoiled;
    }
}
