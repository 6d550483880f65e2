package dev.lockstep.doctor;

import static dev.lockstep.doctor.Patient.BOUND;
import static dev.lockstep.doctor.Patient.NEVER;
import static dev.lockstep.doctor.Patient.awaitFinding;
import static dev.lockstep.doctor.Patient.set;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A server dies before, among or after the commands of a cure, and nothing is worse for the paste. */
@Tag("long")
class DeathsIT {

    private static final SetUp SET_UP = SetUp.REQUIREPASS;

    @TempDir
    Path folder;

    Shell shell;

    @BeforeEach
    void open() throws IOException {
        shell = new Shell(folder, SET_UP);
    }

    private static Object setting(LocalServer server, String name) {
        return ((List<?>) server.command("CONFIG", "GET", name)).get(1);
    }

    @Test
    void while_it_writes_its_first_append_only_file() {
        try (LocalDeployment pair = SET_UP.start(LocalRedis.standalone().replicas(1), folder)) {
            LocalServer primary = pair.primary();
            set(primary, "appendonly", "no");
            primary.command("CONFIG", "REWRITE");
            primary.command("SET", "order", "paid");
            await().atMost(BOUND).ignoreExceptions().until(() -> "OK".equals(primary.command("SAVE")));
            String cure = awaitFinding(pair.uri(), "settings-differ").cure();
            set(primary, "rdb-key-save-delay", "900000");
            for (int i = 0; i < 100; i++) {
                primary.command("SET", "slow" + i, "to write");
            }
            primary.command("CONFIG", "RESETSTAT");

            CompletableFuture<Void> pasted =
                    CompletableFuture.runAsync(() -> shell.chooseInVain(cure), task -> new Thread(task).start());
            await().atMost(BOUND).until(() -> "yes".equals(setting(primary, "appendonly")));
            await().atMost(BOUND).until(() -> pasted.isDone() || primary.calls("info") > 2);
            List<ProcessHandle> writers =
                    ProcessHandle.of(primary.pid()).orElseThrow().descendants().toList();
            primary.kill();
            writers.forEach(ProcessHandle::destroyForcibly);
            primary.restart();
            pasted.join();

            assertThat(primary.command("GET", "order")).isEqualTo("paid");
            assertThat(setting(primary, "appendonly")).isEqualTo("no");
        }
    }

    @Test
    void with_a_user_in_its_start_command() {
        try (LocalDeployment pair = SET_UP.start(LocalRedis.standalone(), folder)) {
            LocalServer server = pair.primary();
            List<String> arguments = List.of("--user", "app", "on", "nopass", "+get");
            server.restartEmpty(arguments);
            set(server, "repl-timeout", "5");
            set(server, "repl-ping-replica-period", "10");

            shell.paste(awaitFinding(pair.uri(), "replication-timeout-short").cure());

            assertThat(setting(server, "repl-timeout")).isEqualTo("60");
            server.restartEmpty(arguments);
            assertThat(server.command("PING")).isEqualTo("PONG");
        }
    }

    @Test
    void with_a_file_that_only_its_owner_knows() throws IOException {
        try (LocalDeployment alone = SET_UP.start(LocalRedis.standalone(), folder)) {
            LocalServer server = alone.primary();
            Path file = Path.of(String.valueOf(server.command("INFO", "server"))
                    .replaceAll("(?s).*config_file:([^\r\n]*).*", "$1"));
            String before = Files.readString(file);
            set(server, "repl-ping-replica-period", "70");
            String cure = awaitFinding(alone.uri(), "replication-timeout-short").cure();

            shell.paste(cure);
            assertThat(setting(server, "repl-timeout")).isEqualTo("210");
            assertThat(file).hasContent(before);

            shell.choose(cure);
            server.restart();
            assertThat(setting(server, "repl-timeout")).isEqualTo("210");
        }
    }

    @Test
    void with_a_user_that_no_configuration_file_can_hold() {
        try (LocalDeployment pair = SET_UP.start(LocalRedis.standalone().replicas(1), folder)) {
            pair.primary().command("ACL", "SETUSER", "o'shop", "on", ">a", "+get");
            pair.dataNodes().forEach(node -> set(node, "repl-ping-replica-period", "70"));
            Report report = Patient.examine(pair.uri());

            report.findings().stream()
                    .filter(finding -> finding.severity() != Severity.NOTE)
                    .forEach(finding -> shell.choose(finding.cure()));

            assertThat(Patient.codes(report)).contains("users-differ", "replication-timeout-short");
            pair.dataNodes().forEach(LocalServer::restart);
        }
    }

    @Test
    void before_its_password_is_copied() {
        try (LocalDeployment pair = SET_UP.start(LocalRedis.standalone().replicas(1), folder)) {
            LocalServer replica = pair.replicas().get(0);
            set(replica, "masterauth", "other");
            String cure = awaitFinding(pair.uri(), "passwords-differ").cure();
            pair.primary().kill();

            shell.chooseInVain(cure);

            assertThat(cure).contains("CONFIG SET masterauth");
            assertThat(setting(replica, "masterauth")).isEqualTo("other");
        }
    }

    @Test
    void before_a_sentinel_forgets_a_replica() {
        LocalRedis plan = LocalRedis.sentinel().sentinels(1).quorum(1).downAfter(NEVER);
        try (LocalDeployment group = SET_UP.start(plan, folder)) {
            LocalServer primary = group.primary();
            LocalServer sentinel = group.sentinels().get(0);
            group.replicas().get(0).kill();
            String cure = awaitFinding(group.uri(), "replica-down").cure();

            shell.paste(cure);
            assertThat((List<?>) sentinel.command("SENTINEL", "REPLICAS", "mymaster"))
                    .hasSize(2);

            shell.choose(cure);
            await().atMost(BOUND)
                    .until(() -> ((List<?>) sentinel.command("SENTINEL", "REPLICAS", "mymaster")).size() == 1);

            primary.kill();
            shell.chooseInVain(cure);
            assertThat((List<?>) sentinel.command("SENTINEL", "REPLICAS", "mymaster"))
                    .hasSize(1);
        }
    }
}
