package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** {@code switchover} on real servers: what an operator reads, and how it ends. */
@Timeout(120)
class SwitchoverIT {

    @TempDir
    private Path temp;

    private static String at(LocalServer server) {
        return server.host() + ":" + server.port();
    }

    @Test
    void aGroupIsSwitchedOverAndSaysHow() throws Exception {
        try (LocalDeployment redis =
                LocalRedis.sentinel().password("s3cret").quickDemotion(true).start()) {
            LocalServer first = redis.primary();
            first.command("CONFIG", "SET", "timeout", "3600");
            Run text = Run.of("switchover", redis.uri());
            assertThat(text.code()).as(text.err()).isZero();
            LocalServer second = redis.primary();
            assertThat(second).isNotEqualTo(first);
            assertThat(text.out())
                    .startsWith("Switched mymaster from " + at(first) + " to " + at(second))
                    .containsPattern("write pause +\\d+ ms")
                    .containsPattern("writes lost +0 ")
                    .doesNotContain("s3cret", "note");
            assertThat(text.err())
                    .contains("Checking mymaster", "Writes are paused", at(second) + " is the primary")
                    .containsSubsequence("Warning: ", "timeout is '0', not '3600'", "Writes are paused")
                    .doesNotContain("s3cret");

            second.command("ACL", "SETUSER", "default", ">only-here");
            Run lockout = Run.of("switchover", "--to", at(first), redis.uri());
            assertThat(lockout.code()).isEqualTo(1);
            assertThat(lockout.err())
                    .contains("user default ", "would be unable to authenticate", "--accept-differences");

            Run json = Run.of("switchover", "--json", "--accept-differences", "--to", at(first), redis.uri());
            assertThat(json.code()).as(json.err()).isZero();
            assertThat(json.err()).contains("Warning: user default would be unable to authenticate to " + at(first));
            assertThat(json.out().lines()).hasSize(1);
            JsonNode done = JsonMapper.shared().readTree(json.out());
            assertThat(done.propertyNames())
                    .containsExactly(
                            "schemaVersion",
                            "uri",
                            "shard",
                            "from",
                            "to",
                            "writeGapMillis",
                            "formerHistory",
                            "cutOffsetBytes",
                            "history",
                            "remarks");
            assertThat(done.get("uri").asString()).isEqualTo(redis.maskedUri());
            assertThat(done.get("from").asString()).isEqualTo(at(second));
            assertThat(done.get("to").asString()).isEqualTo(at(first));
            assertThat(done.get("remarks")).isEmpty();
            assertThat(redis.primary()).isEqualTo(first);

            Run refused = Run.of("switchover", "--to", at(first), redis.uri());
            assertThat(refused.code()).isEqualTo(1);
            assertThat(refused.out()).isEmpty();
            assertThat(refused.err())
                    .contains("lockstep: The switchover was refused: " + at(first)
                            + " is already the primary of mymaster")
                    .doesNotContain("s3cret", "\tat ");
        }
    }

    @Test
    @Tag("long")
    void aShardOfAClusterIsSwitchedOver() {
        try (LocalDeployment redis = LocalRedis.cluster().password("s3cret").start()) {
            Run which = Run.of("switchover", redis.uri());
            assertThat(which.code()).isEqualTo(1);
            assertThat(which.err()).contains("the cluster has 3 shards; specify the replica to promote");

            LocalServer replica = redis.replicas(redis.primary(0)).get(0);
            Run run = Run.of("switchover", "--to", at(replica), redis.uri());
            assertThat(run.code()).as(run.err()).isZero();
            assertThat(run.out()).contains("new primary     " + at(replica));
            assertThat(redis.primary(0)).isEqualTo(replica);
        }
    }

    @Test
    @Tag("long")
    void stoppedByCtrlCItPutsBackWhatItHadChanged() throws Exception {
        // Sentinels that look every 10 s, as they usually do: long enough to be stopped while they are waited for
        try (LocalDeployment redis = LocalRedis.sentinel().start()) {
            LocalServer primary = redis.primary();
            LocalServer target = redis.replicas().get(0);
            try (Child child = Child.start(temp, Map.of(), "switchover", "--to", at(target), redis.uri())) {
                await().atMost(Duration.ofSeconds(30))
                        .untilAsserted(() -> assertThat(child.err())
                                .contains("Waiting for all sentinels to pick up the new priorities"));
                assertThat(target.command("CONFIG", "GET", "replica-priority").toString())
                        .contains("99");
                assertThat(child.end("INT")).isEqualTo(130);
                assertThat(child.line()).isNull();
                assertThat(child.err()).contains("the operation was cancelled", "Nothing was changed");
            }
            assertThat(target.command("CONFIG", "GET", "replica-priority").toString())
                    .contains("100");
            assertThat(redis.primary()).isEqualTo(primary);
            assertThat(primary.command("SET", "foo", "bar")).isEqualTo("OK");
        }
    }

    @Test
    void whereNothingListensItCannotConnect() {
        Run run = Run.of("switchover", "redis-sentinel://:s3cret@127.0.0.1:1#mymaster");
        assertThat(run.code()).isEqualTo(4);
        assertThat(run.err()).contains("connection refused").doesNotContain("s3cret", "\tat ");
    }
}
