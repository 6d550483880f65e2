package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonIgnore;
import dev.lockstep.doctor.Finding;
import java.io.IOException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Compares docs/reference/json.md and docs/internals/drill-json.md with the records that the commands print. */
class DocumentedJsonTest {

    private static final Path PAGE = Path.of("..", "docs", "reference", "json.md");
    private static final Path DRILL_PAGE = Path.of("..", "docs", "internals", "drill-json.md");
    private static final Pattern EXAMPLE = Pattern.compile("```json\\n(.*?)```", Pattern.DOTALL);
    private static final Pattern NAME = Pattern.compile("`([a-z][A-Za-z0-9]*)`");

    /** Commands and values. */
    private static final List<String> OTHER_NAMES = List.of(
            "watch null up drill standalone sentinel cluster warn error doctor down syncing sync verify replica answers silent missing twice foreign sent failed failover switchover true outage flush restart unseen firing resolved event test connecting live"
                    .split(" "));

    private static Stream<String> fields(Type type) {
        if (type instanceof ParameterizedType generic) {
            return Arrays.stream(generic.getActualTypeArguments()).flatMap(DocumentedJsonTest::fields);
        }
        return type instanceof Class<?> record && record.isRecord()
                ? Arrays.stream(record.getRecordComponents())
                        .filter(field -> !field.getAccessor().isAnnotationPresent(JsonIgnore.class))
                        .filter(field -> !field.getName().endsWith("Message")) // internal, for translation
                        .filter(field -> field.getType() != Finding.Text.class) // likewise
                        .flatMap(field -> Stream.concat(Stream.of(field.getName()), fields(field.getGenericType())))
                : Stream.of();
    }

    /** By name, because these records are not public. */
    private static final List<String> RECORDS = List.of(
            "dev.lockstep.cli.operate.DeploymentStatus",
            "dev.lockstep.doctor.Report",
            "dev.lockstep.cli.operate.SwitchoverFacts",
            "dev.lockstep.cli.data.SyncFacts",
            "dev.lockstep.cli.data.PreflightFacts",
            "dev.lockstep.cli.data.CutOverFacts",
            "dev.lockstep.cli.data.PromotionFacts",
            "dev.lockstep.cli.data.CutOverCommand$StopWritersNotice",
            "dev.lockstep.cli.data.BackupCommand$Facts",
            "dev.lockstep.cli.data.RestoreFacts",
            "dev.lockstep.cli.data.BackupList",
            "dev.lockstep.cli.data.FolderFacts",
            "dev.lockstep.cli.data.VerifyFacts",
            "dev.lockstep.cli.drill.UpFacts",
            "dev.lockstep.watch.internal.model.WatchState",
            "dev.lockstep.watch.internal.history.History$Timeline",
            "dev.lockstep.watch.internal.alarm.Alarm",
            "dev.lockstep.watch.CopyState");

    @ParameterizedTest
    @FieldSource("RECORDS")
    void thePageExplainsEveryField(Class<?> record) throws IOException {
        assertExplained(record, PAGE);
    }

    /** Scripts rely on these fields, so none may disappear. */
    @Test
    void everyFieldOfThePageIsPrinted() throws Exception {
        Set<String> printed = new HashSet<>();
        for (String record : RECORDS) {
            fields(Class.forName(record)).forEach(printed::add);
        }

        assertThat(NAME.matcher(Files.readString(PAGE))
                        .results()
                        .map(name -> name.group(1))
                        .distinct()
                        .filter(name -> !printed.contains(name)))
                .as("names on the page that are no fields")
                .containsExactlyInAnyOrderElementsOf(OTHER_NAMES);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "dev.lockstep.cli.drill.DrillFacts",
                "dev.lockstep.cli.drill.DrillFacts$CampaignFacts",
                "dev.lockstep.cli.drill.CopyFacts",
                "dev.lockstep.cli.drill.DatabaseFacts"
            })
    void thePageOfDrillsExplainsEveryField(Class<?> record) throws IOException {
        assertExplained(record, DRILL_PAGE);
    }

    private static void assertExplained(Class<?> record, Path file) throws IOException {
        String page = Files.readString(file);

        assertThat(fields(record))
                .isNotEmpty()
                .allSatisfy(field -> assertThat(page).contains("`" + field + "`"));
    }

    @Test
    void everyExampleIsJson() throws IOException {
        List<JsonNode> examples = EXAMPLE.matcher(Files.readString(PAGE) + Files.readString(DRILL_PAGE))
                .results()
                .map(example -> JsonMapper.shared().readTree(example.group(1)))
                .toList();

        assertThat(examples).isNotEmpty().allMatch(example -> example.has("schemaVersion"));
    }
}
