package dev.lockstep.cli;

import static dev.lockstep.cli.MigrationGuideIT.asMover;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.MigrationGuideIT.Running;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands of docs/guides/standby.md, from the loss of A until B is its standby again. */
@Tag("long")
class StandbyGuideIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final int SOURCE = 0;
    private static final int TARGET = 1;

    /** All keys have the hash tag of slot 0. */
    private static final String CART = "{1bz}cart";

    private static final String LOST = "{1bz}lost";

    @AutoClose
    private final LocalDeployment a = site();

    @AutoClose
    private final LocalDeployment b = site();

    @TempDir
    Path folder;

    private String uriOfA;
    private String uriOfB;
    private String promotedAt;

    private static LocalDeployment site() {
        return LocalRedis.cluster().shards(2).replicas(0).start();
    }

    @Test
    void thereAndBack() throws Exception {
        makeSource(a, b);
        promote();
        b.primary(0).command("SET", CART, "of B");
        letAReturn();
        goBack();
    }

    private void promote() throws Exception {
        String[] sync = commandsUnder("Keep a standby").get(0);
        List<String[]> steps = commandsUnder("Promote B");
        a.primary(0).command("SET", CART, "of A", "EX", "900");
        try (Running copy = new Running(sync)) {
            awaitEqual(copy);
            await().atMost(BOUND)
                    .untilAsserted(() -> assertThat(run(steps.get(0), 1).out())
                            .contains("The source is still at least partly reachable")
                            .doesNotContain("last replicated write is unknown"));

            a.dataNodes().forEach(node -> node.command("SAVE"));
            a.dataNodes().forEach(LocalServer::kill);

            await().atMost(BOUND).untilAsserted(() -> run(steps.get(0), 0));
            String report = run(steps.get(1), 0).out();
            assertThat(report).contains("Slots 0-8191: the target has every write before", "Point the application");
            promotedAt = report.replaceFirst("(?s).*was promoted at (\\S+Z).*", "$1");
            await().atMost(BOUND).until(() -> copy.hasSaid("the target was promoted"));
        }
        assertThat((Long) b.primary(0).command("TTL", CART)).isBetween(1L, 900L);
    }

    private void letAReturn() throws Exception {
        a.dataNodes().forEach(LocalServer::restart);
        asMover(a, SOURCE); // these servers do not keep their users
        await().atMost(BOUND).ignoreExceptions().until(() -> a.primary(0).command("SET", LOST, "1"), "OK"::equals);
        try (Running restarted = new Running(commandsUnder("Keep a standby").get(0))) {
            await().atMost(BOUND).until(() -> restarted.hasSaid("--overwrite-cut-over " + promotedAt));
        }

        onEveryNode(a, "ACL SETUSER app on >app ~* +@all");
        linesUnder("Keep applications away from A", "((?:ACL|CLIENT) .+)").forEach(line -> onEveryNode(a, line));
        assertThatThrownBy(() -> a.primary(0).command("AUTH", "app", "app")).hasMessageContaining("WRONGPASS");

        List<String[]> steps = commandsUnder("Save what only A has");
        run(steps.get(0), 0);
        assertThat(run(steps.get(1), 3).out())
                .contains(CART)
                .containsPattern(Pattern.quote(LOST) + " +missing in the target");
    }

    private void goBack() throws Exception {
        makeSource(b, a);
        List<String[]> steps = commandsUnder("Go back to A");
        try (Running copy = new Running(steps.get(0))) {
            awaitEqual(copy);
            onEveryNode(a, "ACL SETUSER app on");
            run(steps.get(1), 0);
            assertThat(copy.end()).as(copy.toString()).isZero();
        }
        assertThat(a.primary(0).command("GET", CART)).isEqualTo("of B");
        assertThat(a.primary(0).command("GET", LOST)).isNull();

        a.primary(0).command("SET", CART, "of A again");
        assertThatThrownBy(() -> b.primary(0).command("SET", LOST, "1")).hasMessageContaining("NOREPLICAS");
        makeSource(a, b);
        try (Running copy = new Running(steps.get(2))) {
            awaitEqual(copy);
            assertThat(b.primary(0).command("GET", CART)).isEqualTo("of A again");
        }
    }

    private void makeSource(LocalDeployment source, LocalDeployment target) throws IOException {
        String from = asMover(source, SOURCE);
        String to = asMover(target, TARGET);
        uriOfA = source.equals(a) ? from : to;
        uriOfB = source.equals(a) ? to : from;
    }

    private void awaitEqual(Running copy) {
        copy.awaitLive();
        await().atMost(BOUND).untilAsserted(() -> run(new String[] {"verify", "--from", uriOfA, "--to", uriOfB}, 0));
    }

    private static Run run(String[] command, int exitCode) {
        Run run = Run.of(command);
        assertThat(run.code()).as(run.toString()).isEqualTo(exitCode);
        return run;
    }

    private static void onEveryNode(LocalDeployment site, String command) {
        site.dataNodes().forEach(node -> node.command(command.split(" ", -1)));
    }

    private static List<String> linesUnder(String heading, String pattern) throws IOException {
        String page = Files.readString(Path.of("../docs/guides/standby.md"));
        String section = page.split("(?m)^#+ " + heading + "\n", -1)[1].split("(?m)^##", -1)[0];
        return Pattern.compile("(?m)^ *" + pattern + "$")
                .matcher(section)
                .results()
                .map(found -> found.group(1))
                .toList();
    }

    /** With this test's addresses, folders and time, and nothing else changed. */
    private List<String[]> commandsUnder(String heading) throws IOException {
        List<String[]> commands = linesUnder(heading, "lockstep (.+)").stream()
                .map(line -> line.split(" ", -1))
                .toList();
        for (String[] words : commands) {
            for (int i = 1; i < words.length; i++) {
                words[i] = switch (words[i - 1]) {
                    case "--from", "--to" -> words[i].contains("10.0.0.1") ? uriOfA : uriOfB;
                    case "--spool", "--dir" ->
                        folder.resolve(Path.of(words[i]).getFileName()).toString();
                    case "--listen" -> "0";
                    case "--overwrite-cut-over" -> promotedAt;
                    default -> words[i];
                };
            }
        }
        return commands;
    }
}
