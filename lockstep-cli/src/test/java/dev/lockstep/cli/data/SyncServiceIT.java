package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.watch.Access;
import dev.lockstep.watch.Watch;
import dev.lockstep.watch.WatchSettings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code sync} as a service: its HTTP server, its comparisons, its log, and its end. */
@Tag("long")
class SyncServiceIT {
    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final String TOKEN = "0123456789abcdef";
    private static final String SLOW = "?connectTimeout=5000ms";

    @TempDir
    private Path temp;

    private final HttpClient http = HttpClient.newHttpClient();

    private String get(URI server, String path) throws Exception {
        HttpResponse<String> reply = http.send(
                HttpRequest.newBuilder(server.resolve(path))
                        .header("Authorization", "Bearer " + TOKEN)
                        .build(),
                HttpResponse.BodyHandlers.ofString());
        return reply.statusCode() + " " + reply.body();
    }

    @Test
    void aServiceReportsItselfFindsADifferenceAndSaysWhereItContinues() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .password("s3cret")
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("MSET", "key", "1", "excluded", "1");
            String line = "sync --log --listen 0 --verify-every 1s --exclude excluded --spool " + temp + " --from "
                    + source.uri() + SLOW + " --to " + target.uri() + SLOW;
            try (Child child = Child.start(temp, Map.of("LOCKSTEP_TOKEN", TOKEN), line.split(" ", -1))) {
                await().atMost(BOUND)
                        .untilAsserted(() -> assertThat(child.err()).contains("Comparison: equal"));
                URI server = URI.create(child.err().replaceFirst("(?s).*Listening on (\\S+).*", "$1"));
                await().atMost(BOUND).until(() -> get(server, "readyz").startsWith("200"));
                assertThat(get(server, "metrics"))
                        .contains("lockstep_sync_lag_seconds ", "lockstep_verify_age_seconds ")
                        .contains("lockstep_verify_different 0.0", "lockstep_verify_equal 1.0");

                target.primary().command("SET", "session:7f3a9c1e5b2d", "1");
                await().atMost(BOUND).untilAsserted(() -> {
                    String copy = get(server, "api/v1/copy");
                    assertThat(copy)
                            .contains("\"phase\":\"live\"", "\"verdict\":\"different\"", "\"example\":\"session:7f3a")
                            .doesNotContain("9c1e5b2d")
                            .doesNotContain("s3cret");
                });
                String metrics = get(server, "metrics");
                assertThat(metrics)
                        .contains("lockstep_verify_different 1.0", "lockstep_verify_equal 0.0")
                        .doesNotContainPattern("(?m)^# HELP \\w+ *$");

                assertThat(child.end("TERM")).isZero();
                assertThat(child.line()).isNull();
                assertThat(child.err())
                        .containsOnlyOnce("WARN  The password in the URI")
                        .contains("WARN  Comparison: different", "up to replication offset", "Stopped. To continue")
                        .doesNotContain("s3cret");
                assertThat(child.err().lines().filter(logged -> !logged.startsWith("SLF4J")))
                        .allMatch(logged -> logged.matches("\\d{4}-\\S+T\\S+ (INFO |WARN ) \\S.*"));
            }
        }
    }

    @Test
    void aServiceThatNeedsAnOperatorStaysUpAndSaysWhatToType() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "order", "1");
            target.primary().command("SET", "theirs", "1");
            String line = "sync --log --listen 0 --spool " + temp + " --from " + source.uri() + SLOW + " --to "
                    + target.uri() + SLOW;
            assertThat(awaitOperator(line, () -> {}, "--existing replace")).contains("tries again");
            assertThat(awaitOperator(line + " --existing wipe --include none", () -> {}, "--no-fail-on-empty"))
                    .contains("until you restart it");
            assertThat(Run.of((line + " --until-caught-up").split(" ", -1)).code())
                    .isOne();

            line += " --existing replace";
            Runnable loss = () -> {
                await().atMost(BOUND).until(() -> "1".equals(target.primary().command("GET", "order")));
                source.primary().command("SET", "last", "1");
                await().atMost(BOUND)
                        .until(() -> String.valueOf(target.primary().command("HGET", "lockstep:ck:{1bz}", "1:LIVE"))
                                        .length()
                                == 40);
                source.primary().restartEmpty();
            };
            String consent =
                    awaitOperator(line, loss, "has lost writes").replaceFirst("(?s).*(--accept-loss \\S+).*", "$1");
            assertThat(target.primary().command("GET", "order")).isEqualTo("1");

            source.primary().command("SET", "order", "2");
            Run accepted = Run.of((line + " --until-caught-up " + consent).split(" ", -1));
            assertThat(accepted.code()).as(accepted.toString()).isZero();
            source.primary().restartEmpty();
            awaitOperator(line + " " + consent, () -> {}, "has lost writes");
            assertThat(target.primary().command("GET", "order")).isEqualTo("2");
        }
    }

    /** Returns the log of a service that reports these words everywhere. */
    private String awaitOperator(String line, Runnable cause, String words) throws Exception {
        try (Child child = Child.start(temp, Map.of("LOCKSTEP_TOKEN", TOKEN), line.split(" ", -1))) {
            cause.run();
            await().atMost(BOUND)
                    .untilAsserted(() -> assertThat(child.err()).contains(words, "stays up and not ready"));
            URI server = URI.create(child.err().replaceFirst("(?s).*Listening on (\\S+).*", "$1"));
            assertThat(get(server, "healthz")).startsWith("200");
            assertThat(get(server, "readyz")).startsWith("503");
            assertThat(get(server, "metrics")).contains("lockstep_sync_hindered 1.0");
            assertThat(get(server, "api/v1/copy")).contains(words);
            assertThat(child.end("TERM")).isZero();
            return child.err();
        }
    }

    @Test
    void aRehearsalNeedsNoHold() {
        Run run = Run.of("cut-over", "--to", "127.0.0.1:1", "--leave-source-open", "--hold", "0s");

        assertThat(run.code()).as("it gets as far as connecting").isEqualTo(4);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--accept-loss=now",
                "--accept-loss=true",
                "--accept-loss=2999-01-01T00:00:00Z",
                "--overwrite-cut-over=always"
            })
    void consentMustNameAPastEvent(String option) {
        Run run = Run.of("sync", "--from", "127.0.0.1:1", "--to", "127.0.0.1:2", option);

        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains("is not the time of a past event");
    }

    /** The second member has no shard. */
    @Tag("full")
    @Test
    void membersAreWatchedAsOneCopyAndAllEndAtTheCutOver() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().shards(1).replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "key", "1");
            String line = "sync --log --json --interval 1s --listen 0 --verify-every 1s --from " + source.uri() + SLOW
                    + " --to " + target.uri() + SLOW;
            try (Child first = member(line, 0);
                    Child second = member(line, 1)) {
                WatchSettings settings = new WatchSettings(Access.of("0", null), temp.resolve("history"));
                List<Child> members = List.of(first, second);
                for (int index = 0; index < members.size(); index++) {
                    Child member = members.get(index);
                    await().atMost(BOUND)
                            .untilAsserted(() -> assertThat(member.err()).contains("Comparison: equal"));
                    URI server = URI.create(member.err().replaceFirst("(?s).*Listening on (\\S+).*", "$1"));
                    await().atMost(BOUND).until(() -> get(server, "readyz").startsWith("200"));
                    assertThat(get(server, "metrics")).contains("lockstep_sync_members{member=\"" + index + "\"} 2");
                    assertThat(member.line()).contains("\"member\":\"" + index + "/2\"");
                    settings.copy("large", server.toString());
                }
                try (Watch watch = Watch.start(settings)) {
                    await().atMost(BOUND)
                            .untilAsserted(
                                    () -> assertThat(get(watch.uri(), "api/v1/state"))
                                            .contains(
                                                    "\"reached\":true",
                                                    "\"verdict\":\"equal\",\"keys\":1,\"different\":0,\"example\":null},\"member\":null"));
                    Run order = Run.of("cut-over", "--json", "--to", target.uri() + SLOW);
                    assertThat(order.code()).as(order.err()).isZero();
                    assertThat(List.of(first.end(), second.end())).containsOnly(0);
                    await().atMost(BOUND)
                            .untilAsserted(() -> assertThat(get(watch.uri(), "metrics"))
                                    .contains("lockstep_sync_member_up{member=\"1\",name=\"large\"} 0"));
                }
            }
            try (Child restarted = member(line, 1)) {
                await().atMost(BOUND).until(() -> restarted.err().contains("--overwrite-cut-over"));
            }
        }
    }

    private Child member(String line, int index) throws IOException {
        Path folder = Files.createDirectories(temp.resolve("member-" + index));
        return Child.start(
                folder,
                Map.of(),
                (line + " --member " + index + "/2 --spool " + folder.resolve("spool")).split(" ", -1));
    }

    @Test
    void aTargetThatIsNotReadyEndsTheStartWithTheCodeAfterWhichSystemdTriesAgain() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("min-replicas-to-write", "1")
                        .start()) {
            String spool = temp.resolve("spool").toString();
            String from = source.uri() + SLOW;
            String to = target.uri() + SLOW;
            Run run = Run.of("sync", "--spool", spool, "--from", from, "--to", to);
            assertThat(run.err()).contains("NOREPLICAS");
            assertThat(run.code()).isEqualTo(4);

            try (Child service =
                    Child.start(temp, Map.of(), "sync", "--log", "--spool", spool, "--from", from, "--to", to)) {
                assertThat(service.end()).isEqualTo(4);
                assertThat(service.err()).contains("NOREPLICAS");
            }
        }
    }

    @Test
    void aStopWhileItConnectsIsLoggedToo() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            String uri = "redis://127.0.0.1:" + silent.getLocalPort() + "?connectTimeout=60000ms";
            try (Child child = Child.start(temp, Map.of(), "sync", "--log", "--from", uri, "--to", uri)) {
                await().atMost(BOUND).until(() -> child.err().contains("Copying from"));
                assertThat(child.end("TERM")).isZero();
                assertThat(child.err().lines()).last().asString().contains("Stopped before copying began");
            }
        }
    }

    @Test
    void anUnfitAddressIsRefusedBeforeAnyServerIsAsked() throws Exception {
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            // This source would never answer.
            String uri = "redis://127.0.0.1:" + taken.getLocalPort();
            String line = "sync --from " + uri + " --to " + uri + " --listen ";
            Run busy = Run.of((line + taken.getLocalPort()).split(" ", -1));
            assertThat(busy.code()).isEqualTo(1);
            assertThat(busy.err()).contains("Cannot listen on");
            Run malformed = Run.of((line + "port").split(" ", -1));
            assertThat(malformed.code()).isEqualTo(2);
            assertThat(malformed.err()).contains("Invalid listen address");
        }
    }
}
