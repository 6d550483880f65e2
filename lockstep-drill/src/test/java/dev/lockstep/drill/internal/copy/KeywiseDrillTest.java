package dev.lockstep.drill.internal.copy;

import static dev.lockstep.drill.CopyDrillSettings.Kind.CLUSTER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyDrillSettings.Changes;
import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The plan and the judges of a drill without PSYNC. */
class KeywiseDrillTest {

    @Test
    void everySeedHasAllFaultsThatItsSourceAllows() {
        List<Integer> clusters = new ArrayList<>();
        for (int seed = 1; seed <= 20; seed++) {
            CopyPlan plan = CopyPlan.of(CopyDrillSettings.random(seed).withoutPsync(Changes.EVENTS));
            List<CopyFault> expected = new ArrayList<>(Collections.nCopies(10, CopyFault.BREAK_FEED));
            expected.addAll(List.of(CopyFault.FLUSH_SOURCE, CopyFault.KILL_COPIER));
            if (plan.source() == CLUSTER) {
                clusters.add(seed);
                expected.addAll(Collections.nCopies(2, CopyFault.MOVE_SOURCE_SLOTS));
            } else {
                expected.add(CopyFault.SWAP_SOURCE);
            }
            if (seed % 2 == 1) {
                expected.add(CopyFault.KILL_SOURCE);
            }
            assertThat(plan.faults()).extracting(PlannedFault::fault).containsExactlyInAnyOrderElementsOf(expected);
            assertThat(plan.restrictions())
                    .isEqualTo(new SourceWithoutPsync(Changes.EVENTS, seed % 2 == 0, plan.sourceAllowsPause()));
        }
        assertThat(clusters).containsExactly(1, 2, 7, 8, 13, 14, 19, 20);
    }

    @Test
    void twentySeedsHaveEachKindOfSourceWithAndWithoutAPause() {
        assertThat(IntStream.rangeClosed(1, 20)
                        .mapToObj(seed ->
                                CopyPlan.of(CopyDrillSettings.random(seed).withoutPsync(Changes.TRACKING)))
                        .map(plan -> plan.source() + " " + plan.sourceAllowsPause())
                        .distinct())
                .hasSize(6);
    }

    @Test
    void refusesSettingsThatItWouldIgnore() {
        CopyDrillSettings usual = CopyDrillSettings.random(1);
        assertThatIllegalArgumentException()
                .isThrownBy(() -> usual.between(CLUSTER, null).withoutPsync(Changes.NONE))
                .withMessageContaining("--without-psync cannot be combined with --source");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> usual.withoutPsync(Changes.NONE).withFaults(EnumSet.of(CopyFault.KILL_COPIER)))
                .withMessageContaining("cannot be combined with --source, --target or --faults");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> usual.withFaults(EnumSet.of(CopyFault.BREAK_FEED)))
                .withMessageContaining("got break-feed");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Changes.parse("gossip"))
                .withMessageContaining("tracking, events or none");
    }

    @Test
    void aCopierMustSayThatItGoesTheWayThatWasAskedFor() {
        SourceWithoutPsync refusal = new SourceWithoutPsync(Changes.TRACKING, true, true);
        String tracking = "Changed keys are detected with CLIENT TRACKING";
        assertThat(refusal.checkChangeDetection(List.of(tracking)).found()).isZero();
        assertThat(refusal.checkChangeDetection(List.of(tracking, "Changed keys cannot be detected"))
                        .found())
                .isOne();
        assertThat(refusal.checkChangeDetection(List.of()).found()).isOne();
    }

    /** What the reader finds in these values of witness:1, to which writes 1 and 101 went. */
    private static List<String> wrong(boolean failover, String... values) {
        try (KnownValueMonitor knownValues = new KnownValueMonitor(failover)) {
            for (int i = 0; i < 150; i++) {
                knownValues.nextWrite();
            }
            List.of(values).forEach(value -> knownValues.checkValue(1, value));
            return knownValues.finding().evidence();
        }
    }

    @Test
    void theReaderAcceptsOnlyWholeValuesThatWereWrittenToThatKey() {
        assertThat(wrong(false, "", "1 1", "", "1 1", "101 101")).isEmpty();
        for (String value : List.of("1", "1 101", "1 1 1 1", "2 2", "201 201", "WRONGTYPE")) {
            assertThat(wrong(true, value))
                    .containsExactly("witness:1 was [" + value + "] in the target, a value that the source never had");
        }
    }

    @Test
    void aValueMayGoBackOnlyInADrillWithAFailover() {
        assertThat(wrong(true, "101 101", "1 1")).isEmpty();
        assertThat(wrong(false, "101 101", "", "1 1"))
                .containsExactly("witness:1 in the target went back from version 101 to version 1");
    }

    @Test
    void timesOfExpiryMayDifferOnlyByTheSlack() {
        var source = Map.of("key", new KeyspaceReader.KeyContent("string", 5_000, List.of("v")));
        var target = Map.of("key", new KeyspaceReader.KeyContent("string", 5_100, List.of("v")));
        assertThat(CopyChecks.differences(source, target, 100)).isEmpty();
        assertThat(CopyChecks.differences(source, target, 99)).containsOnlyKeys("key");
    }
}
