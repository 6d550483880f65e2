package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.drill.DrillListener;
import java.util.Locale;
import java.util.stream.Collectors;

/** Prints a drill's progress on stderr: one line per fault and, on a terminal, a status line below them that is rewritten. */
final class DrillProgress implements DrillListener {
    private static final long SECOND = 1_000_000_000;
    private static final long SECONDS_BETWEEN_LINES = 10;

    private final Output output;
    private final boolean terminal = Output.isTerminal(2);
    private long lastPrintedSecond;

    DrillProgress(Output output) {
        this.output = output;
    }

    @Override
    public void onPhase(String what) {
        lastPrintedSecond = 0;
        line(what.substring(0, 1).toUpperCase(Locale.ROOT) + what.substring(1) + " ...");
    }

    @Override
    public void onFault(long atNanos, String what) {
        line(String.format(Locale.ROOT, "%5.1f s  %s", (double) atNanos / SECOND, what));
    }

    @Override
    public void onProgress(Progress now) {
        String clients = now.clients().stream().map(DrillProgress::text).collect(Collectors.joining("  "));
        String text = now.atNanos() / SECOND + "/" + now.lengthNanos() / SECOND + " s  "
                + (now.primaries().size() == 1 ? "primary " : "primaries ")
                + String.join(" ", now.primaries()) + "  " + clients;
        status(now.atNanos(), text);
    }

    @Override
    public void onCopy(long atNanos, String how, long writesPerSecond) {
        status(atNanos, atNanos / SECOND + " s  " + how + "  " + writesPerSecond + " writes/s");
    }

    private void status(long atNanos, String text) {
        if (terminal) {
            output.rewriteProgress(text);
        } else if (atNanos / SECOND - lastPrintedSecond >= SECONDS_BETWEEN_LINES) {
            lastPrintedSecond = atNanos / SECOND;
            line(text);
        }
    }

    private static String text(Calls calls) {
        return calls.client() + " " + calls.perSecond() + "/s"
                + (calls.callsFailed() == 0 ? "" : " (" + calls.callsFailed() + " failed)");
    }

    private void line(String text) {
        if (terminal) {
            output.rewriteProgress("");
        }
        output.progress(text);
    }
}
