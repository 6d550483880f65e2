package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.drill.DrillListener;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Prints the progress of a drill on stderr: one line per fault and, on a terminal, a status line below them that is rewritten. */
final class DrillProgress implements DrillListener {
    private static final long NANOS_PER_SECOND = 1_000_000_000;
    private static final long SECONDS_BETWEEN_LINES = 10;

    private final Output output;
    private final boolean terminal = Output.stderrIsTerminal();
    private long lastPrintedSecond;

    DrillProgress(Output output) {
        this.output = output;
    }

    @Override
    public void onPhase(String description) {
        lastPrintedSecond = 0;
        printLine(description.substring(0, 1).toUpperCase(Locale.ROOT) + description.substring(1) + " ...");
    }

    @Override
    public void onFault(long atNanos, String description) {
        printLine(String.format(Locale.ROOT, "%5.1f s  %s", (double) atNanos / NANOS_PER_SECOND, description));
    }

    @Override
    public void onProgress(Progress progress) {
        String clients = progress.clients().stream().map(DrillProgress::text).collect(Collectors.joining("  "));
        String text = progress.atNanos() / NANOS_PER_SECOND + "/" + progress.lengthNanos() / NANOS_PER_SECOND + " s  "
                + describePrimaries(progress.primaries()) + "  " + clients;
        printStatus(progress.atNanos(), text);
    }

    @Override
    public void onCopy(long atNanos, String state, long writesPerSecond) {
        printStatus(atNanos, atNanos / NANOS_PER_SECOND + " s  " + state + "  " + writesPerSecond + " writes/s");
    }

    private void printStatus(long atNanos, String text) {
        if (terminal) {
            output.rewriteProgress(text);
        } else if (atNanos / NANOS_PER_SECOND - lastPrintedSecond >= SECONDS_BETWEEN_LINES) {
            lastPrintedSecond = atNanos / NANOS_PER_SECOND;
            printLine(text);
        }
    }

    /** @param primaries the name of each shard's primary, or {@code none} */
    static String describePrimaries(List<String> primaries) {
        List<String> up =
                primaries.stream().filter(name -> !name.equals("none")).toList();
        if (up.isEmpty()) {
            return primaries.size() == 1 ? "primary is down" : "all primaries are down";
        }
        int down = primaries.size() - up.size();
        return (primaries.size() == 1 ? "primary " : "primaries ")
                + String.join(", ", up)
                + (down == 0 ? "" : " (" + down + " down)");
    }

    private static String text(Calls calls) {
        return calls.client() + " " + calls.perSecond() + "/s"
                + (calls.callsFailed() == 0 ? "" : " (" + calls.callsFailed() + " failed)");
    }

    private void printLine(String text) {
        if (terminal) {
            // The first phase thus announces the progress line before any child JVM starts.
            output.rewriteProgress("");
        }
        output.progress(text);
    }
}
