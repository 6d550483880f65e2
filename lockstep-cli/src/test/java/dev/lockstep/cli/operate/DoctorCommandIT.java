package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Run;
import dev.lockstep.doctor.Doctor;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

class DoctorCommandIT {

    @Test
    void each_finding_has_its_cure_and_the_exit_code_says_how_bad_it_is() throws IOException {
        try (LocalDeployment group = LocalRedis.sentinel().password("s3cret").start()) {
            Run well = Run.of("doctor", group.uri());
            assertThat(well.out())
                    .startsWith("| " + group.maskedUri())
                    .contains("6 servers answered: 0 errors, 0 warnings", "NOTE loss-now")
                    .doesNotContain("s3cret", "skipped");
            assertThat(well.code()).isZero();
            assertThat(Run.of("doctor", "--fail-on", "note", group.uri()).code())
                    .isEqualTo(3);

            group.replicas().get(0).command("CONFIG", "SET", "masterauth", "other");
            Run ill = Run.of("doctor", "--json", group.uri());
            assertThat(ill.code()).isEqualTo(3);
            JsonNode finding = JsonMapper.shared().readTree(ill.out()).at("/deployments/0/findings/0");
            assertThat(finding.at("/code").asString()).isEqualTo("passwords-differ");
            assertThat(finding.at("/severity").asString()).isEqualTo("ERROR");

            Run accepted =
                    Run.of("doctor", "shop=" + group.uri(), "--accept", "shop=passwords-differ until 2999-01-01");
            assertThat(accepted.code()).isZero();
            assertThat(accepted.out()).contains("Accepted: passwords-differ");
            Run acceptedAsJson = Run.of(
                    "doctor", "--json", "shop=" + group.uri(), "--accept", "shop=passwords-differ until 2999-01-01");
            assertThat(JsonMapper.shared()
                            .readTree(acceptedAsJson.out())
                            .at("/accepted/0/until")
                            .asString())
                    .isEqualTo("2999-01-02T00:00:00Z");
            assertThat(Run.of("doctor", group.uri(), "--accept", "shop=passwords-differ")
                            .err())
                    .contains("Expected one of: mymaster");
        }
    }

    @Test
    void aGivenNameIsPrintedInEachFormat() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            String named = "shop=" + server.uri();
            assertThat(Run.of("doctor", named).out()).startsWith("| " + server.uri() + " (shop)");
            assertThat(Run.of("doctor", "--fix-script", named).out()).contains("--- " + server.uri() + ", shop");

            JsonNode reports = JsonMapper.shared()
                    .readTree(Run.of("doctor", "--json", named, server.uri()).out())
                    .at("/deployments");
            assertThat(reports.at("/0/name").asString()).isEqualTo("shop");
            assertThat(reports.at("/0/deployment").asString()).isEqualTo(server.uri());
            assertThat(reports.get(1).has("name")).isFalse();
        }
    }

    @Test
    void where_nobody_answers_it_says_so_and_ends_as_others_do() {
        Run run = Run.of("doctor", "redis://127.0.0.1:1?timeout=3s");
        assertThat(run.code()).isEqualTo(4);
        assertThat(run.out()).contains("ERROR no-primary");
    }

    @Test
    void theReportFitsAScreenAndTheDetailsComeOnRequest() {
        LocalRedis plan =
                LocalRedis.standalone().replicas(1).config("appendonly", "no").config("save", "\"\"");
        try (LocalDeployment pair = plan.start()) {
            String report = Run.of("doctor", pair.uri()).out();
            assertThat(report)
                    .contains("WARN empty-restart: ", "Risk: ", "Fix: ")
                    .doesNotContain("redis-cli", "\"", "\\");
            assertThat(report.lines()).hasSizeLessThanOrEqualTo(20).allMatch(line -> line.length() <= 100);

            assertThat(Run.of("doctor", "--explain", "empty-restart", pair.uri())
                            .out())
                    .contains("neither RDB snapshots nor an AOF", "# redis-cli", "appendonly yes && until")
                    .doesNotContain("no-fence", "eval");
            assertThat(Run.of("doctor", "--explain", "one-host", pair.uri()).out())
                    .contains("No findings for this check");

            String script = Run.of("doctor", "--fix-script", pair.uri()).out();
            assertThat(script)
                    .contains("appendonly yes && until", "min-replicas-to-write 1")
                    .doesNotContain("eval");
            assertThat(script.replaceAll("(?s)if false; then.*?\\nfi\\n", "")).doesNotContain("redis-cli");
        }
    }

    @Test
    void aPipeGetsTheReportOfATerminalInWhichNoLineRuns() {
        try (LocalDeployment pair = LocalRedis.standalone().replicas(1).start()) {
            pair.replicas().getFirst().command("CONFIG", "SET", "replica-read-only", "no");

            String report = Run.of("doctor", pair.uri()).out();

            assertThat(report)
                    .contains("WARN replica-writable: ", "--fix-script")
                    .doesNotContain("redis-cli");
            assertThat(report.lines()).allMatch(line -> line.startsWith("|"));
            assertThat(Run.of("doctor", "--format", "long", pair.uri()).err()).contains("Unknown option --format");
        }
    }

    @Test
    void everyCodeIsExplainedWithoutAServer() {
        Doctor.allCodes().forEach(code -> {
            Run run = Run.of("doctor", "--explain", code);
            assertThat(run.code()).isZero();
            assertThat(run.out()).startsWith("| " + code + "\n").doesNotContain("doctor.explain");
        });
        assertThat(Run.of("doctor", "--explain", "unknown").err()).contains("Expected one of: address-spreads, ");
        assertThat(Run.of("doctor", "--explain", "quorum").err()).contains("Similar codes: no-quorum.");
        assertThat(Run.of("doctor").code()).isEqualTo(2);
    }
}
