package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The monitors of a standby and of a backup that no longer get the application's writes. */
@Tag("long")
class StaleMonitorsIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final String SLOW = "?connectTimeout=5000ms&socketTimeout=5000ms";

    private final HttpClient http = HttpClient.newHttpClient();

    @TempDir
    private Path temp;

    private Child start(String line) throws IOException {
        return Child.start(temp, Map.of(), line.split(" ", -1));
    }

    private Child backUp(String uri) throws IOException {
        return start("backup --from " + uri + SLOW + " --dir " + temp.resolve("backup"));
    }

    private HttpResponse<String> get(URI uri) throws IOException, InterruptedException {
        return http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
    }

    private Run verify() {
        return Run.of("verify", temp.resolve("backup").toString(), "--max-age", "1h");
    }

    private static ConditionFactory eventually() {
        return await().atMost(BOUND).pollInterval(Duration.ofMillis(500));
    }

    @Test
    void noMonitorIsGreenWhileTheSourceIsAbandoned() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .replicas(1)
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start();
                Child sync = start("sync --log --listen 0 --spool " + temp.resolve("spool") + " --from " + source.uri()
                        + SLOW + " --to " + target.uri() + SLOW);
                Child backup = backUp(source.uri())) {
            LocalServer former = source.primary();
            LocalServer promoted = source.replicas().get(0);
            eventually().until(() -> sync.err().contains(": live") && verify().code() == 0);
            URI copy = URI.create(sync.err().replaceFirst("(?s).*Listening on (\\S+).*", "$1"));
            try (Child watch = start("watch --listen 0 --copy standby=" + copy + " --backup nightly="
                    + temp.resolve("backup") + " --history " + temp.resolve("history"))) {
                URI state = URI.create(watch.line().replaceFirst(".* ", "")).resolve("api/v1/state");
                former.kill();
                promoted.command("REPLICAOF", "NO", "ONE");
                eventually()
                        .until(() -> sync.err().contains("was promoted in place of")
                                && backup.err().contains("was promoted in place of"));
                former.restart();
                eventually().untilAsserted(() -> {
                    former.command("INCR", "visits");
                    assertThat(findings(state))
                            .contains("copy-hindered", "restart sync", "backup-stale", "restart backup");
                });
                assertThat(get(copy.resolve("readyz")).statusCode()).isEqualTo(503);
                assertThat(Run.of("restore", temp.resolve("backup").toString(), "--list")
                                .err())
                        .contains("is stale");
                Run stale = verify();
                assertThat(stale.code()).isEqualTo(3);
                assertThat(stale.out()).contains("FAILED", former.port() + " are not being copied");

                former.command("REPLICAOF", promoted.host(), "" + promoted.port());
                eventually().untilAsserted(() -> assertThat(findings(state)).isEqualTo("[][]"));
                eventually().until(() -> get(copy.resolve("readyz")).statusCode() == 200);
                assertThat(verify().code()).isZero();
            }
        }
    }

    private String findings(URI state) throws IOException, InterruptedException {
        JsonNode json = JsonMapper.shared().readTree(get(state).body());
        return json.at("/copies/0/findings").toString() + json.at("/backups/0/findings");
    }

    /** It waits out the lease and the grace for a restart. */
    @Tag("full")
    @Test
    void aBackupOfACopyIsStaleFromAKillUntilTheCopyHasFinished() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start()) {
            String line = "sync --log --way key-by-key --spool " + temp.resolve("spool") + " --from " + source.uri()
                    + SLOW + " --to " + target.uri() + SLOW;
            try (Child sync = start(line);
                    Child backup = backUp(target.uri())) {
                eventually().until(() -> sync.err().contains(": live") && verify().code() == 0);
                sync.end("KILL");
                eventually().until(() -> backup.err().contains("The backup is stale") && verify().code() == 3);
                assertThat(verify().out()).contains("its sync has stopped");
                assertThat(Run.of((line + " --until-caught-up").split(" ", -1)).code())
                        .isZero();
                eventually().until(() -> verify().code() == 0);
            }
        }
    }
}
