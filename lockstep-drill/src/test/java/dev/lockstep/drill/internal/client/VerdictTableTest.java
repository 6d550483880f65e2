package dev.lockstep.drill.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Figures;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.VerdictTable;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.Headline;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

@TestInstance(TestInstance.Lifecycle.PER_CLASS) // the result is slow to compute
class VerdictTableTest {
    private final DrillResult result = MadeUpDrill.story();

    @Test
    void hasAColumnForEachClientAndARowForEachAnomaly() {
        List<VerdictTable.Row> rows = ClientTable.of(result).rows();

        assertThat(rows.get(0))
                .isEqualTo(new VerdictTable.Row("verdict", List.of("VALID", "INVALID"), List.of(false, true)));
        assertThat(rows)
                .extracting(VerdictTable.Row::title)
                .contains("read-your-writes violation", "applied twice", "lost INCR/RPUSH writes", "failed calls");
        assertThat(rows).allSatisfy(row -> assertThat(row.cells()).hasSize(2));
    }

    @Test
    void isTextWithAlignedColumnsAndTheReasonsBelow() {
        List<String> lines = VerdictTable.text(result).lines().toList();

        assertThat(lines.get(0)).endsWith("Lockstep   Plain Lettuce");
        assertThat(lines.get(1)).startsWith("  verdict").endsWith("VALID         INVALID");
        assertThat(lines.get(lines.size() - 1)).startsWith("  Plain Lettuce: read-your-writes violation: ");
    }

    @Test
    void countsApartWhatWasToldAsAskedFor() {
        assertThat(ClientTable.of(result).rows())
                .filteredOn(row -> row.title().equals(Formats.UNCONFIRMED_LABEL)
                        || row.title().equals("failed calls"))
                .extracting(VerdictTable.Row::cells)
                .containsExactly(List.of("0", "13"), List.of("16", "-"));
    }

    @Test
    void saysInOneSentenceWhatCameOut() {
        assertThat(Headline.of(result))
                .startsWith("Lockstep met all guarantees: ")
                .endsWith(" calls across 3 faults and 1 failover.");
        assertThat(Headline.lead(result))
                .startsWith("Plain Lettuce, running concurrently on the same servers: ")
                .contains(" × read-your-writes violation", " failed calls");
    }

    @Test
    void blamesTheServersOnlyForWhatAnUnguardedPrimaryWiped() {
        DrillResult wiped = lostFive(FaultKind.UNGUARDED_EMPTY_PRIMARY, Anomaly.CONFIRMED_WRITE_LOST);
        assertThat(Headline.of(wiped))
                .isEqualTo("Without the guard script, the servers lost 5 writes in 90 calls across 1 fault.");
        assertThat(VerdictTable.text(wiped)).contains(Headline.of(wiped), Headline.EMPTY_PRIMARY_NOTE);
        assertThat(Headline.of(lostFive(FaultKind.UNGUARDED_EMPTY_PRIMARY, Anomaly.LOSS_NOT_REPORTED)))
                .startsWith("Lockstep had 1 guarantee violation");
        assertThat(Headline.of(lostFive(FaultKind.GUARDED_EMPTY_PRIMARY, Anomaly.CONFIRMED_WRITE_LOST)))
                .startsWith("Lockstep had 1 guarantee violation");
    }

    private DrillResult lostFive(FaultKind fault, Anomaly anomaly) {
        Figures.Times none = new Figures.Times(0, 0, 0, 0);
        ClientResult client = new ClientResult(
                "Lockstep",
                List.of(),
                new Verdict(Verdict.Kind.INVALID, List.of()),
                List.of(new Finding(anomaly, 9, List.of(new Violation(anomaly, 0, "gone")))),
                new Figures(90, Map.of(), 0, 9, 5, 0, 0, 0, none, none, -1),
                result.clients().get(0).throughput(),
                Map.of());
        List<FaultWindow> faults = List.of(new FaultWindow(fault, "node-1", 0, 0, 0, 0));
        return new DrillResult(result.settings(), 1, List.of(), faults, 0, List.of(), List.of(client));
    }

    @Test
    void namesTheMostFrequentFailureFirst() {
        Figures.Times none = new Figures.Times(0, 0, 0, 0);
        Figures figures = new Figures(
                9, Map.of("rare", 1L, "frequent", 1_200L, "also rare", 1L), 0, 0, 0, 0, 0, 0, none, none, -1);

        assertThat(ClientTable.formatFailures(figures)).isEqualTo("frequent 1,200, also rare 1, rare 1");
    }

    @Test
    void namesNoFailureThatWasAskedFor() {
        Figures.Times none = new Figures.Times(0, 0, 0, 0);
        Map<String, Long> failures = Map.of("timed out", 1L, LockstepAdapter.NOT_DURABLE, 400L);

        assertThat(ClientTable.formatFailures(new Figures(900, failures, 1, 0, 0, 0, 0, 0, none, none, 400)))
                .isEqualTo("timed out 1");
        assertThat(ClientTable.formatFailures(new Figures(900, failures, 1, 0, 0, 0, 0, 0, none, none, 399)))
                .as("one was taken back by a failover")
                .isEqualTo(LockstepAdapter.NOT_DURABLE + " 1, timed out 1");
    }
}
