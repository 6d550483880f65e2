package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** {@code verify} on real servers: what is printed, and the exit codes. */
@Timeout(120)
@TestInstance(Lifecycle.PER_CLASS)
class VerifyIT {

    /** The first connection of a JVM may take its time where others compile or test. */
    private static final String SLOW = "?connectTimeout=5000ms";

    @TempDir
    private Path temp;

    private LocalDeployment source;
    private LocalDeployment target;

    @BeforeAll
    void start() {
        source = LocalRedis.standalone().password("s3cret").start();
        target = LocalRedis.standalone().start();
    }

    @AfterAll
    void stop() {
        source.close();
        target.close();
    }

    @BeforeEach
    void fill() {
        for (LocalDeployment side : new LocalDeployment[] {source, target}) {
            side.primary().command("FLUSHALL");
            side.primary().command("MSET", "a", "1", "b", "2", "c", "3");
        }
    }

    private Run verify(String... more) {
        String[] words = new String[more.length + 6];
        System.arraycopy(
                new String[] {"verify", "--from", source.uri() + SLOW, "--to", target.uri() + SLOW, "--patience=500ms"},
                0,
                words,
                0,
                6);
        System.arraycopy(more, 0, words, 6, more.length);
        Run run = Run.of(words);
        assertThat(run.out() + run.err()).doesNotContain("s3cret", "\tat ");
        return run;
    }

    @Test
    void equalEndsWith0() throws IOException {
        Run run = verify();
        assertThat(run.code()).as(run.err()).isZero();
        assertThat(run.out()).isEqualTo("EQUAL: 3 keys compared, 0 different\n");
        assertThat(run.err()).containsPattern("\\d+ s  compared ");
        assertThat(verify("--json").code()).isZero();
    }

    @Test
    void differentEndsWith3AndNamesTheKeys() {
        target.primary().command("DEL", "b");
        target.primary().command("SET", "c", "33");
        target.primary().command("SET", "d", "4");
        Run run = verify();
        assertThat(run.code()).as(run.err()).isEqualTo(3);
        assertThat(run.out())
                .startsWith("DIFFERENT: 3 keys compared, 3 different\n\n  KEY  DIFFERENCE\n")
                .contains("  b    missing in the target\n", "  d    only in the target\n")
                .contains("  c    value: length 1 in the source, 2 in the target\n");

        Run some = verify("--exclude", "[bd]", "--match", "*");
        assertThat(some.code()).isEqualTo(3);
        assertThat(some.out()).contains("2 keys compared, 1 different");
        assertThat(verify("--match", "a").code()).isZero();
        assertThat(verify("--databases", "1").code()).isEqualTo(1);
    }

    @Test
    void aSelectionThatMatchesNothingIsNoSuccess() {
        Run run = verify("--match", "typo:*");
        assertThat(run.code()).isEqualTo(1);
        assertThat(run.out()).contains("UNSETTLED: 0 keys compared", "none of them is selected");
        assertThat(verify("--match", "typo:*", "--json").out()).contains("\"noKeyChosen\":true");
        assertThat(verify("--databases", "7").code()).isEqualTo(1);
        assertThat(verify("--match", "typo:*", "--member", "0/2").code()).isEqualTo(1);
        assertThat(verify("--match", "typo:*", "--no-fail-on-empty").code()).isZero();
    }

    @Test
    void emptyServersAndAnEmptyShareAreEqual() {
        assertThat(verify("--match", "a", "--member", "0/2").out()).contains("EQUAL for --member 0/2: 0 keys");
        source.primary().command("FLUSHALL");
        target.primary().command("FLUSHALL");
        assertThat(verify("--match", "a").code()).isZero();
        assertThat(verify("--fail-on-empty").code()).isEqualTo(1);
    }

    @Test
    void aSelectionIgnoresLibrariesThatOnlyTheTargetHas() {
        String library = "#!lua name=other\nredis.register_function('other', function() return 1 end)";
        try {
            target.primary().command("FUNCTION", "LOAD", library);
            assertThat(verify("--match", "a").code()).isZero();
            assertThat(verify().code()).isEqualTo(3);

            target.primary().command("FUNCTION", "FLUSH");
            source.primary().command("FUNCTION", "LOAD", library);
            assertThat(verify("--match", "a").code()).isEqualTo(3);
        } finally {
            source.primary().command("FUNCTION", "FLUSH");
            target.primary().command("FUNCTION", "FLUSH");
        }
    }

    @Test
    void aMemberSaysThatItHasComparedOnlyItsShare() {
        target.primary().command("DEL", "a"); // its slot is in the upper half, those of b and c are not
        Run lower = verify("--member", "0/2");
        assertThat(lower.code()).as(lower.err()).isZero();
        assertThat(lower.out())
                .startsWith("EQUAL for --member 0/2: 2 keys compared, 0 different\nOnly the subset of keys");
        Run upper = verify("--member", "1/2", "--json");
        assertThat(upper.code()).isEqualTo(3);
        assertThat(upper.out()).contains("\"keys\":1,", "\"member\":\"1/2\"");
        Run none = verify("--member", "2/2");
        assertThat(none.code()).isEqualTo(2);
        assertThat(none.err()).contains("the last one is 1/2");
    }

    @Test
    void asJson() throws IOException {
        target.primary().command("DEL", "b");
        Run run = verify("--json", "--name", "1");
        assertThat(run.code()).as(run.err()).isEqualTo(3);
        assertThat(run.out().lines()).hasSize(1);
        JsonNode facts = JsonMapper.shared().readTree(run.out());
        assertThat(facts.propertyNames())
                .containsExactly(
                        "schemaVersion",
                        "verdict",
                        "from",
                        "to",
                        "keys",
                        "differing",
                        "unsettled",
                        "differences",
                        "unsettledKeys",
                        "functions",
                        "doubts",
                        "elapsedMillis",
                        "noKeyChosen",
                        "member");
        assertThat(facts.get("from").asString()).isEqualTo(source.maskedUri() + SLOW);
        assertThat(facts.get("differences").toString())
                .isEqualTo("[{\"database\":0,\"key\":\"b\",\"findings\":"
                        + "[{\"kind\":\"MISSING\",\"text\":\"missing in the target\"}]}]");
    }

    @Test
    void whatKeepsChangingEndsWith1() throws InterruptedException {
        CountDownLatch stop = new CountDownLatch(1);
        Thread writer = new Thread(() -> {
            while (stop.getCount() > 0) {
                source.primary().command("INCR", "a");
            }
        });
        writer.start();
        try {
            Run run = verify();
            assertThat(run.code()).as(run.out() + run.err()).isEqualTo(1);
            assertThat(run.out())
                    .startsWith("UNSETTLED: 3 keys compared, 0 different, 1 inconclusive")
                    .contains("  a    kept changing; last difference: value");
        } finally {
            stop.countDown();
            writer.join();
        }
    }

    @Test
    void whereNothingListensItCannotConnect() {
        Run run = Run.of("verify", "--from", source.uri(), "--to", "redis://:s3cret@127.0.0.1:1");
        assertThat(run.code()).isEqualTo(4);
        assertThat(run.out()).isEmpty();
        assertThat(run.err()).contains("connection refused").doesNotContain("s3cret", "\tat ");
    }

    @Test
    void whatIsRefusedEndsWith1AndSaysWhatToGrant() {
        target.primary().command("ACL", "SETUSER", "reader", "on", ">s3cret", "~*", "+@all", "-type");
        Run run = Run.of(
                "verify",
                "--from",
                source.uri(),
                "--to",
                "redis://reader:s3cret@127.0.0.1:" + target.primary().port());
        assertThat(run.code()).isEqualTo(1);
        assertThat(run.err())
                .contains(
                        "lockstep: Cannot read the target redis://reader:***@",
                        "rejected type (NOPERM",
                        "grant the user +type")
                .doesNotContain("s3cret", "\tat ");
    }

    @Test
    @Tag("long")
    void ctrlCEndsIt() throws Exception {
        for (int i = 0; i < 600; i++) {
            target.primary().command("SET", "many:" + i, "x");
        }
        String bare = source.uri().replace(":s3cret@", "");
        Map<String, String> password = Map.of("LOCKSTEP_TARGET_AUTH", "s3cret");
        try (Child child =
                Child.start(temp, password, "verify", "--rate", "10", "--from", target.uri(), "--to", bare)) {
            await().atMost(Duration.ofSeconds(60)).until(() -> child.err().contains("to recheck"));
            assertThat(child.end("INT")).isEqualTo(130);
            assertThat(child.line()).isNull();
            assertThat(child.err()).doesNotContain("\tat ", "s3cret");
        }
    }
}
