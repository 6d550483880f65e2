package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import java.util.List;

/** An SVG bar chart of result tables: for each load, one bar per contender, whose length shows its speed. */
final class BarChart {

    private static final int WIDTH = 860;
    private static final int LABEL_WIDTH = 300;
    private static final int MAX_BAR_WIDTH = 300;
    private static final int ROW_HEIGHT = 22;
    private static final int HEADING_HEIGHT = 40;
    private static final String LOCKSTEP_COLOR = "#0b7285";
    private static final String OTHER_COLOR = "#adb5bd";

    private final StringBuilder body = new StringBuilder();
    private int y = 30;

    BarChart(String caption, List<ResultTable> tables) {
        text(16, y, "small", caption);
        for (ResultTable table : tables) {
            draw(table);
        }
    }

    private void draw(ResultTable table) {
        y += HEADING_HEIGHT;
        text(16, y, "head", table.load());
        double maxMedian = table.rounds().keySet().stream()
                .mapToDouble(contender -> table.median(contender, 0))
                .max()
                .orElse(1);
        for (String contender : table.rounds().keySet()) {
            y += ROW_HEIGHT;
            boolean isLockstep = contender.equals(table.lockstepName());
            double median = table.median(contender, 0);
            text(16, y, "name", contender);
            body.append(format(
                    "<rect x=\"%d\" y=\"%d\" width=\"%.1f\" height=\"14\" rx=\"2\" fill=\"%s\"/>%n",
                    LABEL_WIDTH,
                    y - 11,
                    MAX_BAR_WIDTH * median / maxMedian,
                    isLockstep ? LOCKSTEP_COLOR : OTHER_COLOR));
            // A column is named by its unit alone, such as "ops/s", or like "Duration (s)".
            String column = table.columns().getFirst().name();
            String figure =
                    column.endsWith(")") ? format("%s: %,.0f", column, median) : format("%,.0f %s", median, column);
            String ratio = isLockstep
                    ? ""
                    : format("  ·  ratio %.2f", table.ratios(contender, 0).median());
            text(LABEL_WIDTH + 8 + (int) (MAX_BAR_WIDTH * median / maxMedian), y, "name", figure + ratio);
        }
    }

    private void text(int x, int baselineY, String style, String content) {
        body.append(
                "<text x=\"%d\" y=\"%d\" class=\"%s\">%s</text>\n".formatted(x, baselineY, style, escaped(content)));
    }

    private static String escaped(String content) {
        return content.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;");
    }

    @Override
    public String toString() {
        return """
                <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="system-ui, sans-serif" fill="#212529">
                <style>.small { font-size: 10px; fill: #495057 } .head { font-size: 14px; font-weight: 600 } \
                .name { font-size: 12px }</style>
                <rect width="100%%" height="100%%" fill="#ffffff"/>
                %s</svg>
                """.formatted(WIDTH, y + 24, body);
    }
}
