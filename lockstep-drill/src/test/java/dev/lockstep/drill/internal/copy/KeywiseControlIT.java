package dev.lockstep.drill.internal.copy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyDrillSettings.Changes;
import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** That the judges of a drill without PSYNC find what they look for. */
@Tag("long")
class KeywiseControlIT {

    private static final Duration BOUND = Duration.ofSeconds(30);

    @Test
    void aHalfWrittenValueFailsTheDrillThoughItIsGoneAtTheEnd() throws InterruptedException {
        CopyDrillSettings settings =
                CopyDrillSettings.random(4).withoutPsync(Changes.TRACKING).withServerBin(DrillFixtures.serverBin());
        Waiter waiter = new Waiter(System::nanoTime);
        try (CopySource source = new CopySource(CopyPlan.of(settings), settings, waiter);
                CopySide target = CopySide.start(
                        "target", Kind.STANDALONE, 1, false, Duration.ZERO, DrillFixtures.serverBin(), false, null)) {
            KnownValueMonitor knownValues = Objects.requireNonNull(source.valueMonitor());
            LocalServer server = target.deployment().primary();
            knownValues.nextWrite();
            knownValues.start(server);

            server.command("RPUSH", "witness:1", "1");
            waiter.await(() -> knownValues.finding().judged() == 1, BOUND, "the reader sees the half");
            server.command("RPUSH", "witness:1", "1");
            CopyVerifier judgement = new CopyVerifier(source, target, waiter);
            judgement.checkValues(knownValues);

            assertThat(knownValues.finding().judged()).isEqualTo(2);
            assertThat(judgement.verdict().kind()).isEqualTo(Verdict.Kind.INVALID);
            assertThat(judgement.verdict().reasons())
                    .singleElement()
                    .asString()
                    .startsWith("values read from the target that the source never had: 1 (")
                    .endsWith("witness:1 was [1] in the target, a value that the source never had)");
        }
    }

    @Test
    void theComparisonTellsDatabasesApart() {
        try (CopySide side = CopySide.start(
                "source", Kind.STANDALONE, 1, false, Duration.ZERO, DrillFixtures.serverBin(), false, null)) {
            LocalServer server = side.deployment().primary();
            server.command("SET", "key", "value");
            server.command("COPY", "key", "key", "DB", "1");
            var before = KeyspaceReader.readAll(side);
            server.command("SWAPDB", "1", "2");

            assertThat(CopyChecks.differences(before, KeyspaceReader.readAll(side), 0))
                    .containsOnlyKeys("db1 key", "db2 key");
        }
    }
}
