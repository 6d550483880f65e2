package dev.lockstep.cli.drill;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

@Timeout(120)
@Tag("long")
class DrillIT {

    @TempDir
    private Path temp;

    @Test
    void aShortDrillEndsWithAVerdictAndAReport() throws IOException {
        Path report = temp.resolve("report.html");
        Path picture = temp.resolve("drill.svg");
        Run run = Run.of(
                "drill",
                "--seed=12", // of which one fault fits into
                "--duration=6s",
                "--faults=pause-replica",
                "--rate=200",
                "--threads=4",
                "--json",
                "--report",
                report.toString(),
                "--picture",
                picture.toString());
        JsonNode facts = JsonMapper.shared().readTree(run.out());
        assertThat(facts.get("schemaVersion").asInt()).isEqualTo(1);
        String verdict = facts.get("verdict").asString();
        assertThat(run.code())
                .as(run.err())
                .isEqualTo(Map.of("VALID", 0, "UNKNOWN", 1, "INVALID", 3).get(verdict));
        assertThat(facts.get("clients")).hasSize(2);
        assertThat(facts.get("clients").get(0).get("calls").asLong()).isPositive();
        assertThat(facts.get("clients").get(1).get("unconfirmed").asLong())
                .as("plain Lettuce never asks")
                .isEqualTo(-1);
        assertThat(report).content().contains(verdict);
        assertThat(picture).content().startsWith("<svg ").contains("Plain Lettuce", "stale reads");
        assertThat(run.err()).contains("Starting servers ...", "Checking results ...");
    }

    @Test
    void aShortDrillOfACopyFindsItEqual() throws IOException {
        Path report = temp.resolve("copy.html");
        Run run = Run.of(
                "drill",
                "--workload=sync",
                "--source=standalone",
                "--target=standalone",
                "--duration=10s",
                "--faults=cut-copier",
                "--keys=2000",
                "--json",
                "--report",
                report.toString());
        JsonNode facts = JsonMapper.shared().readTree(run.out());
        assertThat(facts.get("verdict").asString()).as(run.out() + run.err()).isEqualTo("VALID");
        assertThat(run.code()).isZero();
        assertThat(facts.get("faults")).hasSize(1);
        assertThat(facts.get("keys").asLong()).isGreaterThan(2_000);
        assertThat(facts.get("targetDistanceMillis").asLong()).isEqualTo(30);
        assertThat(facts.get("cutOver").get("done").asBoolean()).isTrue();
        assertThat(report)
                .content()
                .contains("VALID", "lockstep drill --workload sync", "30 ms to the source", "with CLIENT PAUSE");
        assertThat(run.err()).contains("Copying ...", "Verifying ...");
    }

    @Tag("full")
    @Test
    void aShortDrillOfCachesEndsWithAVerdictOfEach() throws IOException {
        Path report = temp.resolve("caches.html");
        Run run = Run.of(
                "drill",
                "--workload=database",
                "--database-faults=none",
                "--duration=10s",
                "--faults=lose-writes",
                "--json",
                "--report",
                report.toString());
        JsonNode facts = JsonMapper.shared().readTree(run.out());
        assertThat(facts.get("schemaVersion").asInt()).isEqualTo(1);
        assertThat(facts.get("verdict").asString()).as(run.out() + run.err()).isEqualTo("VALID");
        assertThat(run.code()).isZero();
        assertThat(facts.get("caches"))
                .extracting(cache -> cache.get("name").asString())
                .containsExactly("never older", "soon equal", "evict after commit", "delayed double delete");
        assertThat(facts.get("caches").get(0).get("reads").asLong()).isPositive();
        assertThat(report).content().contains("VALID", "lockstep drill --workload database");
    }

    @Test
    void aDrillThatIsInterruptedLeavesNothing() throws Exception {
        try (Child drill = Child.start(
                temp, Map.of(), "drill", "--report", temp.resolve("r.html").toString())) {
            await().atMost(Duration.ofSeconds(60)).until(() -> drill.err().contains("Running ..."));
            List<Long> household = drill.household();
            assertThat(drill.end("INT")).isEqualTo(130);
            await().untilAsserted(() -> assertThat(household).noneMatch(Child::exists));
            assertThat(temp.resolve("r.html")).doesNotExist();
            assertThat(drill.err()).doesNotContain("\tat ");
        }
    }
}
