package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.VerdictTable.Row;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * The table of a drill's results, as data, text or HTML. Its first row has the verdicts.
 *
 * @param <T> the result that a column shows
 */
public final class ResultTable<T> {

    /** The cell text for a guarantee that the client does not support. */
    public static final String NOT_JUDGED = "not checked";

    /** @param meaning the explanation below the title in HTML; empty if the title is enough */
    private record Line(Row row, String meaning) {}

    private final List<T> columns;
    private final Function<T, String> columnName;
    private final List<Line> lines = new ArrayList<>();

    /** A table without verdicts, for text only. */
    public ResultTable(List<T> columns, Function<T, String> columnName) {
        this.columns = columns;
        this.columnName = columnName;
    }

    public ResultTable(List<T> columns, Function<T, String> columnName, Function<T, Verdict> verdict) {
        this(columns, columnName);
        Function<T, Verdict.Kind> kind = verdict.andThen(Verdict::kind);
        addFinding(
                "verdict", "", kind.andThen(Verdict.Kind::name), column -> kind.apply(column) == Verdict.Kind.INVALID);
    }

    /** Adds a row that counts for the verdict. */
    public void addFinding(String title, String meaning, Function<T, String> cell, Predicate<T> isBad) {
        lines.add(new Line(
                new Row(title, cells(cell), columns.stream().map(isBad::test).toList()), meaning));
    }

    /** Adds a row that was only measured. Spaces before the title indent it. */
    public void addStatistic(String title, Function<T, String> cell) {
        addStatistic(title, "", cell);
    }

    public void addStatistic(String title, String meaning, Function<T, String> cell) {
        addFinding(title, meaning, cell, _ -> false);
    }

    /** As {@link #addStatistic}, for a number. */
    public void addCount(String title, ToLongFunction<T> count) {
        addCount(title, "", count);
    }

    public void addCount(String title, String meaning, ToLongFunction<T> count) {
        addStatistic(title, meaning, column -> Formats.number(count.applyAsLong(column)));
    }

    List<String> columnNames() {
        return cells(columnName);
    }

    List<String> cells(Function<T, String> cell) {
        return columns.stream().map(cell).toList();
    }

    public List<Row> rows() {
        return lines.stream().map(Line::row).toList();
    }

    /** The rows as text of a fixed width, below the names of their columns. */
    public String text() {
        List<List<String>> grid = new ArrayList<>();
        grid.add(titled("", columnNames()));
        rows().forEach(row -> grid.add(titled(row.title(), row.cells())));
        StringBuilder text = new StringBuilder();
        for (List<String> line : grid) {
            for (int column = 0; column < line.size(); column++) {
                int width = width(grid, column);
                String cell = line.get(column);
                String padding = " ".repeat(width - cell.length());
                text.append(column == 0 ? "  " + cell + padding : "   " + padding + cell);
            }
            text.append('\n');
        }
        return text.toString();
    }

    private static List<String> titled(String title, List<String> cells) {
        return Stream.concat(Stream.of(title), cells.stream()).toList();
    }

    private static int width(List<List<String>> grid, int column) {
        return grid.stream().mapToInt(line -> line.get(column).length()).max().orElse(0);
    }

    public String html() {
        Markup html = new Markup();
        html.add("<tr><th></th>");
        columnNames().forEach(column -> html.add("<th>%s</th>", column));
        html.add("</tr>");
        for (int i = 0; i < lines.size(); i++) {
            Line line = lines.get(i);
            String title = line.row().title();
            html.add(title.startsWith(" ") ? "<tr><td class=\"indent\">%s" : "<tr><td>%s", title.strip());
            if (!line.meaning().isEmpty()) {
                html.add("<small>%s</small>", line.meaning());
            }
            html.add("</td>");
            addCells(html, line.row(), i == 0);
            html.add("</tr>");
        }
        return html.toString();
    }

    private static void addCells(Markup html, Row row, boolean areVerdicts) {
        for (int i = 0; i < row.cells().size(); i++) {
            String cell = row.cells().get(i);
            if (areVerdicts) {
                html.add("<td><span class=\"chip %s\">%s</span></td>", cell, cell);
            } else {
                boolean isEmpty = cell.equals("0") || cell.equals("-") || cell.equals(NOT_JUDGED);
                html.add("<td class=\"%s\">%s</td>", row.bad().get(i) ? "bad" : isEmpty ? "zero" : "", cell);
            }
        }
    }
}
