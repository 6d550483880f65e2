package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** What tests ask of a deployment before and after a cure. */
final class Patient {

    static final Duration BOUND = Duration.ofSeconds(90);

    /** Nobody takes over while a test has a group in a bad way. */
    static final Duration NEVER = Duration.ofSeconds(59);

    /** Nodes of a cluster tell each other their news within half of this, and a busy machine does not look dead. */
    static final Duration SOON = Duration.ofSeconds(8);

    private Patient() {}

    static Report examine(String uri) {
        Report report = Doctor.examine(Deployment.parse(uri, Map.of()).toBuilder()
                .connectTimeout(Duration.ofSeconds(5))
                .timeout(Duration.ofSeconds(10))
                .build());
        report.findings().forEach(Patient::assertHasSummary);
        return report;
    }

    /** The report shows only the first line of a fix. */
    static void assertHasSummary(Finding finding) {
        assertThat(finding.fixSummary()).as(finding.code()).matches("[A-Z][a-z].*[^:]");
    }

    /** Of warnings and errors. */
    static List<String> codes(Report report) {
        return report.findings().stream()
                .filter(finding -> finding.severity() != Severity.NOTE)
                .map(Finding::code)
                .toList();
    }

    /** Waits for it, since a busy machine may hide it once. */
    static Finding awaitFinding(String uri, String code) {
        return await().atMost(BOUND)
                .until(
                        () -> examine(uri).findings().stream()
                                .filter(finding -> finding.code().equals(code))
                                .toList(),
                        found -> !found.isEmpty())
                .get(0);
    }

    static void awaitHealth(String uri) {
        await().atMost(BOUND).untilAsserted(() -> {
            Report report = examine(uri);
            assertThat(codes(report)).as(report.toString()).isSubsetOf("known-bug");
        });
    }

    static void awaitFollowing(LocalServer replica, LocalServer primary) {
        await().atMost(BOUND).ignoreExceptions().untilAsserted(() -> {
            assertThat(replica.command("INFO", "replication"))
                    .asString()
                    .contains("master_port:" + primary.port(), "master_link_status:up");
            assertThat(replica.command("DBSIZE")).isEqualTo(primary.command("DBSIZE"));
        });
    }

    /** Waits for an earlier save, such as the snapshot for a replica: the server counts it until it has reaped the child. */
    static void beginSave(LocalServer server) {
        await().atMost(BOUND)
                .pollDelay(Duration.ZERO)
                .ignoreExceptionsMatching(e -> String.valueOf(e.getMessage()).contains("save already in progress"))
                .until(() -> server.command("BGSAVE", "SCHEDULE") != null);
    }

    static void set(LocalServer server, String name, String value) {
        assertThat(server.command("CONFIG", "SET", name, value)).isEqualTo("OK");
    }

    static Path folderOf(LocalServer server) {
        return Path.of(String.valueOf(((List<?>) server.command("CONFIG", "GET", "dir")).get(1)));
    }

    /** Returns once the server answers BUSY. */
    static void runEndlessScript(LocalServer server) {
        set(server, "lua-time-limit", "100");
        Thread caller = new Thread(() -> catchThrowable(() -> server.command("EVAL", "while true do end", "0")));
        caller.setDaemon(true);
        caller.start();
        await().atMost(BOUND)
                .until(() -> String.valueOf(catchThrowable(() -> server.command("DBSIZE")))
                        .contains("BUSY"));
    }

    /** Redis 6.2 has no functions, and cannot take away the right to a subcommand. */
    static boolean isBefore7(LocalDeployment servers) {
        return servers.serverVersion().contains(" 6.");
    }
}
