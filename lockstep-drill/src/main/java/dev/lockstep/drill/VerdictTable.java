package dev.lockstep.drill;

import dev.lockstep.drill.internal.client.ClientTable;
import dev.lockstep.drill.internal.report.Headline;
import java.util.ArrayList;
import java.util.List;

/** The result of a drill as rows of one table: what was counted, and a cell for each client. */
public final class VerdictTable {

    /**
     * One row.
     *
     * @param bad for each cell whether it makes the verdict INVALID
     */
    public record Row(String title, List<String> cells, List<Boolean> bad) {
        public Row {
            cells = List.copyOf(cells);
            bad = List.copyOf(bad);
        }
    }

    private VerdictTable() {}

    /** The table and the reasons of each verdict as text of a fixed width. For a demo that is VALID, only a summary. */
    public static String text(DrillResult result) {
        if (result.settings().isDemo() && result.verdict().kind() == Verdict.Kind.VALID) {
            return ClientTable.demoSummary(result);
        }
        StringBuilder text = new StringBuilder(ClientTable.of(result).text());
        for (ClientResult client : result.clients()) {
            List<String> notes = new ArrayList<>(client.verdict().reasons());
            notes.addAll(ClientTable.uncheckedPromiseNotes(client));
            notes.forEach(note -> text.append("  " + client.name() + ": " + note + "\n"));
        }
        if (Headline.serversLostWrites(result)) {
            text.append("\n" + Headline.of(result) + "\n" + Headline.EMPTY_PRIMARY_NOTE + "\n");
        }
        return text.toString();
    }
}
