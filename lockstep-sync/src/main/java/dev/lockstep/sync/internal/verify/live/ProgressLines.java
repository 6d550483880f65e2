package dev.lockstep.sync.internal.verify.live;

import dev.lockstep.sync.internal.verify.run.ComparisonRound;
import dev.lockstep.sync.verify.VerifyListener;
import dev.lockstep.sync.verify.VerifyProgress;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Prints the progress of the comparison before a cut-over every few seconds. Confined to the thread of the cut-over. */
final class ProgressLines implements VerifyListener {

    private static final long INTERVAL_NANOS = Duration.ofSeconds(5).toNanos();

    private final Consumer<String> output;
    private final LongSupplier nanoClock;
    private long lastPrintNanos;

    ProgressLines(Consumer<String> output, LongSupplier nanoClock) {
        this.output = output;
        this.nanoClock = nanoClock;
    }

    /** Begins a step of the cut-over. A short one prints nothing. */
    void resetInterval() {
        lastPrintNanos = nanoClock.getAsLong();
    }

    @Override
    public void onProgress(VerifyProgress progress) {
        String where = progress.database() == 0 ? "" : " in database " + progress.database();
        long total = Math.max(progress.keys(), progress.total());
        switch (progress.phase()) {
            case COMPARE ->
                printIfDue("Compared " + formatCount(progress.keys()) + " of about " + formatCount(total) + " keys"
                        + where);
            case EXTRA ->
                printIfDue("Looking for keys that only the target has: " + formatCount(progress.keys()) + " of about "
                        + formatCount(total) + " checked" + where);
            case SETTLE -> {
                if (progress.open() > 0) {
                    printIfDue("Rechecking the keys that differ: " + formatCount(progress.open()) + " left" + where);
                }
            }
        }
    }

    void onRound(ComparisonRound round) {
        if (round.remaining() > 0) {
            printIfDue("Comparing the keys that have changed: " + formatCount(round.remaining()) + " of "
                    + formatCount(round.keyCount()) + " left in this round");
        }
    }

    void onLateExpiries(int keys) {
        if (keys > 0) {
            printIfDue("Recopying keys to correct their TTLs on the target: " + formatCount(keys) + " left");
        }
    }

    private static String formatCount(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    private void printIfDue(String line) {
        if (nanoClock.getAsLong() - lastPrintNanos >= INTERVAL_NANOS) {
            resetInterval();
            output.accept(line + " ...");
        }
    }
}
