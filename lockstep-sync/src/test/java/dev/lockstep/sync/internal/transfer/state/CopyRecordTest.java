package dev.lockstep.sync.internal.transfer.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.Glob;
import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.topology.Deployment;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CopyRecordTest {

    private static final String SHARD_RECORD = "generation=7 phase=LIVE history=" + "a".repeat(40)
            + " offset=10 database=0 mark=0 mends=0 snapshot=1f slots=0-16383";

    private static Reply hash(String... words) {
        return new Reply.Many(Arrays.stream(words)
                .<Reply>map(word -> new Reply.Bulk(word.getBytes(StandardCharsets.UTF_8)))
                .toList());
    }

    @Test
    void whatTheFirstFormatLacksIsNotKnown() {
        CopyRecord stored = CopyRecord.parse(hash("selection", "everything", "1", SHARD_RECORD), MetadataKeys.UNNAMED);
        assertThat(stored.isStarted()).isTrue();
        assertThat(CopyRecord.parse(hash("selection", "everything"), MetadataKeys.UNNAMED)
                        .isStarted())
                .as("it may have brought something before all shards were forgotten")
                .isTrue();
        assertThat(CopyRecord.parse(hash("selection", "everything", "format", "2"), MetadataKeys.UNNAMED)
                        .isStarted())
                .isFalse();
        assertThat(stored.source()).isNull();
        assertThat(stored.shards()).hasSize(1);
        assertThat(stored.hasAnyReplicationId(Set.of("a".repeat(40)))).isTrue();
        assertThat(CopyRecord.parse(hash(), MetadataKeys.UNNAMED)).isEqualTo(CopyRecord.EMPTY);
    }

    @Test
    void aLaterFormatIsRefusedAndSaysSo() {
        assertThatThrownBy(() -> CopyRecord.parse(hash("format", "4", "1", "who knows"), MetadataKeys.UNNAMED))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("has format 4, but this version supports up to 3");
        assertThatThrownBy(() -> CopyRecord.parse(hash("source", "nonsense"), MetadataKeys.UNNAMED))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("source=\"nonsense\"");
    }

    @Test
    void aDeploymentIsRecognisedWhileOneOfItsServersIsLeft() {
        DeploymentIdentity group = new DeploymentIdentity(
                Deployment.Mode.SENTINEL, "my master,1", Set.of("10.0.0.1:6379", "10.0.0.2:6379"));
        assertThat(DeploymentIdentity.parse(group.toString())).isEqualTo(group);
        assertThat(group.isSame(new DeploymentIdentity(
                        Deployment.Mode.SENTINEL, "my master,1", Set.of("10.0.0.2:6379", "10.0.0.3:6379"))))
                .isTrue();
        assertThat(group.isSame(new DeploymentIdentity(Deployment.Mode.STANDALONE, "", Set.of("10.0.0.1:6379"))))
                .as("one of its servers, asked directly")
                .isTrue();
        assertThat(group.isSame(new DeploymentIdentity(Deployment.Mode.SENTINEL, "other", Set.of("10.0.0.1:6379"))))
                .isFalse();
        assertThat(group.isSame(
                        new DeploymentIdentity(Deployment.Mode.SENTINEL, "my master,1", Set.of("10.0.0.9:6379"))))
                .isFalse();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "a:* |     | b:* |     | false",
                "a:* |     | a:b* |    | true",
                "a:* |     |     | a:* | false",
                "a:* |     |     | a:b* | true",
                "    | b:* | b:c* |    | false",
                "    | b:* |     |     | true",
                "*x  |     | *y  |     | true",
            })
    void selectionsThatShareNoKeyAreRecognised(
            String include, String exclude, String other, String without, boolean share) {
        KeySelection one = new KeySelection(Set.of(), new KeyFilter(globs(include), globs(exclude)));
        KeySelection two = new KeySelection(Set.of(), new KeyFilter(globs(other), globs(without)));
        assertThat(one.mayShareKeys(two)).isEqualTo(share);
        assertThat(two.mayShareKeys(one)).isEqualTo(share);
        assertThat(new KeySelection(Set.of(1), one.filter()).mayShareKeys(new KeySelection(Set.of(2), two.filter())))
                .isFalse();
    }

    private static List<Glob> globs(String pattern) {
        return pattern == null ? List.of() : List.of(new Glob(pattern));
    }

    @Test
    void aSelectionIsReadAsItWasWritten() {
        KeySelection some = new KeySelection(
                Set.of(0, 3),
                new KeyFilter(globs("k\u00e9y, %'\\*:*"), List.of(new Glob("\\xac\\xed*"), new Glob("b"))));
        assertThat(KeySelection.parse(some.toString())).hasToString(some.toString());
        assertThat(KeySelection.parse(some.toString()).filter().include().get(0).bytes())
                .isEqualTo(some.filter().include().get(0).bytes());
        assertThat(KeySelection.parse("everything")).isSameAs(KeySelection.ALL);
    }
}
