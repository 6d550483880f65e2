package dev.lockstep.drill.internal.copy;

import static dev.lockstep.drill.CopyDrillSettings.Kind.CLUSTER;
import static dev.lockstep.drill.CopyDrillSettings.Kind.STANDALONE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.Drill;
import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** That the judges of a drill of copies find what they look for. */
@Tag("long")
class CopyControlIT {

    private static CopySide side(String name) {
        return CopySide.start(name, STANDALONE, 1, false, Duration.ZERO, DrillFixtures.serverBin(), false, null);
    }

    private static void write(LocalServer server, String... commands) {
        for (String command : commands) {
            server.command(command.split(" ", -1));
        }
    }

    private static final String[] ALL = {
        "SET string value PXAT 9999999999999",
        "INCRBY counter:1 5",
        "RPUSH list:1 a b a",
        "SADD set 1 2 three",
        "ZADD zset 1 one 2.5 two",
        "HSET hash f v g w",
        "XADD stream 1-1 f v",
        "XGROUP CREATE stream group 0",
        "XCLAIM stream group consumer 0 1-1 TIME 1000 FORCE"
    };

    @Test
    void aDifferenceOfOneThingInOneKeyIsFound() {
        Map<String, String> harms = Map.of(
                "string", "PEXPIREAT string 9999999999998",
                "counter:1", "INCR counter:1",
                "list:1", "LPOP list:1",
                "set", "DEL set",
                "zset", "ZINCRBY zset 1 one",
                "hash", "HDEL hash f",
                "stream", "XACK stream group 1-1",
                "more", "SET more 1");
        try (CopySide source = side("source");
                CopySide target = side("target")) {
            write(source.deployment().primary(), ALL);
            write(target.deployment().primary(), ALL);
            assertThat(CopyChecks.differences(KeyspaceReader.readAll(source), KeyspaceReader.readAll(target), 0))
                    .isEmpty();
            harms.values().forEach(harm -> write(target.deployment().primary(), harm));
            assertThat(CopyChecks.differences(KeyspaceReader.readAll(source), KeyspaceReader.readAll(target), 0))
                    .containsOnlyKeys(harms.keySet());
            assertThat(CopyChecks.differences(
                            KeyspaceReader.readKeys(source, List.of("set", "hash")),
                            KeyspaceReader.readKeys(target, List.of("set")),
                            0))
                    .containsOnlyKeys("set", "hash");
        }
    }

    @Test
    void aKeyThatExpiresWhileItIsReadDoesNotCountAsOneThatStays() {
        try (CopySide side = side("source")) {
            LocalServer server = side.deployment().primary();
            for (int round = 0; round < 10; round++) {
                server.command("EVAL", "for i = 1, 20000 do redis.call('SET', i, 'brief', 'PX', 1 + i % 500) end", "0");
                assertThat(CopyChecks.lostKeys(KeyspaceReader.readAll(side), Map.of(), Long.MAX_VALUE))
                        .isEmpty();
            }
        }
    }

    @Test
    void aDoubledPushIsFoundThoughTheListIsRightAgainAtTheEnd() {
        try (CopySide target = CopySide.start(
                        "target", CLUSTER, 3, false, Duration.ZERO, DrillFixtures.serverBin(), false, null);
                ListDuplicateMonitor reader = new ListDuplicateMonitor(target)) {
            List<String> lists = CopyWorkload.clusterListKeys();
            LocalServer node = target.deployment().primary(SlotHash.getSlot(lists.get(0)));
            write(node, "RPUSH list:{0}:0 e1 e2", "RPUSH list:{0}:1 e1");
            reader.poll();
            write(node, "RPUSH list:{0}:0 e2");
            reader.poll();
            write(node, "RPOP list:{0}:0");
            reader.poll();
            assertThat(reader.finding().evidence()).containsExactly("e2 appeared twice in list:{0}:0");
            assertThat(reader.finding().judged()).isEqualTo(6);
        }
    }

    private static void harm(CopySide target) {
        LocalServer server = target.deployment().primary();
        Object lists = Objects.requireNonNull(server.command("KEYS", CopyWorkload.LIST + ":*"));
        String list = String.valueOf(((List<?>) lists).get(0));
        // By more than the increments that waited in the pause, whose outcome the writer does not know.
        write(server, "INCRBY " + CopyWorkload.COUNTER + ":0:0 1000000", "LPOP " + list, "DEL filler:999");
    }

    private static CopyDrillSettings brief(CopyFault fault) {
        return CopyDrillSettings.random(5)
                .between(STANDALONE, STANDALONE)
                .withFaults(EnumSet.of(fault))
                .withDuration(Duration.ofSeconds(10))
                .withKeys(1_000)
                .withServerBin(DrillFixtures.serverBin());
    }

    @Tag("full")
    @Test
    void aCopyThatTakesAwayWhatItsEmptySourceLacksIsFoundThoughBothAreEqualAtTheEnd() throws InterruptedException {
        CopierProgram.Customizer emptying = settings -> settings.acceptLoss(Instant.MAX);
        CopyResult result = DrillRunner.run(
                new CopyScenario(brief(CopyFault.EMPTY_SOURCE), emptying, target -> {}), new DrillListener() {});

        assertThat(result.verdict().kind()).as(result.text()).isEqualTo(Verdict.Kind.INVALID);
        assertThat(result.findings())
                .filteredOn(finding -> finding.found() > 0)
                .as(result.text())
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.judge()).isEqualTo("keys that an empty source took from the target");
                    assertThat(finding.found()).isGreaterThan(900);
                });
    }

    @Tag("full")
    @Test
    void aCopyThatEndsAtTheLossAndGoesOnOnceItIsAcceptedIsValid() throws InterruptedException {
        CopyResult result = Drill.of(brief(CopyFault.EMPTY_SOURCE)).run();

        assertThat(result.struck()).hasSize(1);
        assertThat(result.verdict().kind()).as(result.text()).isEqualTo(Verdict.Kind.VALID);
    }

    @Test
    void aCopyThatIsHarmedIsFoundByEveryJudge() throws InterruptedException {
        CopyResult result = DrillRunner.run(
                new CopyScenario(brief(CopyFault.CUT_COPIER), CopierProgram.Customizer.NONE, CopyControlIT::harm),
                new DrillListener() {});

        assertThat(result.struck()).hasSize(1);
        assertThat(result.verdict().kind()).as(result.text()).isEqualTo(Verdict.Kind.INVALID);
        assertThat(result.findings())
                .filteredOn(finding -> finding.found() > 0)
                .extracting(CopyResult.Judged::judge, CopyResult.Judged::found)
                .as(result.text())
                .containsExactly(
                        tuple("keys that differ, read type by type", 3L),
                        tuple("elements pushed that are not there exactly once", 1L),
                        tuple("counters that have not grown by what was acknowledged", 1L),
                        tuple("keys that differ for lockstep verify", 3L));
    }
}
