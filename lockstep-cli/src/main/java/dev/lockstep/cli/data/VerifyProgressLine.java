package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.verify.VerifyListener;
import dev.lockstep.sync.verify.VerifyProgress;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Prints a comparison's progress on stderr: one line that is rewritten on a terminal, and one line per second elsewhere. */
final class VerifyProgressLine implements VerifyListener, AutoCloseable {
    private static final long MILLIS_PER_SECOND = 1_000;

    private final Output output;
    private final boolean terminal = Output.stderrIsTerminal();
    private VerifyProgress.@Nullable Phase phase;
    private int database;
    private Duration phaseStart = Duration.ZERO;
    private long lastPrintedSecond = -1;
    private boolean shown;

    VerifyProgressLine(Output output) {
        this.output = output;
    }

    @Override
    public void onProgress(VerifyProgress progress) {
        if (progress.phase() != phase || progress.database() != database) {
            phase = progress.phase();
            database = progress.database();
            phaseStart = progress.elapsed();
        }
        if (terminal) {
            output.rewriteProgress(text(progress, progress.elapsed().minus(phaseStart)));
            shown = true;
        } else if (progress.elapsed().toSeconds() > lastPrintedSecond) {
            lastPrintedSecond = progress.elapsed().toSeconds();
            output.progress(text(progress, progress.elapsed().minus(phaseStart)));
        }
    }

    /** @param inPhase the time spent so far in this phase and database */
    static String text(VerifyProgress progress, Duration inPhase) {
        String databasePrefix = progress.database() == 0 ? "" : "database " + progress.database() + ": ";
        String activity = switch (progress.phase()) {
            case COMPARE -> "compared " + keys(progress, inPhase);
            case EXTRA -> "checking for extra keys: " + keys(progress, inPhase);
            case SETTLE -> "rechecking differing keys";
        };
        return String.format(
                Locale.ROOT,
                "%d s  %s%s, %,d different%s%s",
                progress.elapsed().toSeconds(),
                databasePrefix,
                activity,
                progress.differing(),
                progress.unsettled() == 0 ? "" : String.format(Locale.ROOT, ", %,d inconclusive", progress.unsettled()),
                progress.open() == 0 ? "" : String.format(Locale.ROOT, ", %,d to recheck", progress.open()));
    }

    private static String keys(VerifyProgress progress, Duration inPhase) {
        long millis = inPhase.toMillis();
        if (millis == 0 || progress.keys() == 0) {
            return String.format(Locale.ROOT, "%,d of about %,d keys", progress.keys(), progress.total());
        }
        long remainingSeconds =
                Math.max(0, progress.total() - progress.keys()) * millis / progress.keys() / MILLIS_PER_SECOND;
        return String.format(
                Locale.ROOT,
                "%,d of about %,d keys, %,d/s, %d s left",
                progress.keys(),
                progress.total(),
                progress.keys() * MILLIS_PER_SECOND / millis,
                remainingSeconds);
    }

    @Override
    public void close() {
        if (shown) {
            output.rewriteProgress("");
        }
    }
}
