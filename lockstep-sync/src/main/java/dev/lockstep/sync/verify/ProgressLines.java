package dev.lockstep.sync.verify;

import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Tells the user every few seconds how far the comparison of a cut-over is. Confined to the thread of the cut-over. */
final class ProgressLines implements VerifyListener {

    private static final long EVERY = Duration.ofSeconds(5).toNanos();

    private final Consumer<String> steps;
    private final LongSupplier clock;
    private long toldAt;

    ProgressLines(Consumer<String> steps, LongSupplier clock) {
        this.steps = steps;
        this.clock = clock;
    }

    /** Begins a step of the cut-over. A short one prints nothing. */
    void begin() {
        toldAt = clock.getAsLong();
    }

    @Override
    public void onProgress(VerifyProgress progress) {
        String where = progress.database() == 0 ? "" : " in database " + progress.database();
        long total = Math.max(progress.keys(), progress.total());
        switch (progress.phase()) {
            case COMPARE -> tell("Compared " + count(progress.keys()) + " of about " + count(total) + " keys" + where);
            case EXTRA ->
                tell("Looking for keys that only the target has: " + count(progress.keys()) + " of about "
                        + count(total) + " checked" + where);
            case SETTLE -> {
                if (progress.open() > 0) {
                    tell("Reading the keys that differ again: " + count(progress.open()) + " left" + where);
                }
            }
        }
    }

    void onRound(Round round) {
        if (round.left() > 0) {
            tell("Comparing the keys that have changed: " + count(round.left()) + " of " + count(round.keys())
                    + " left in this round");
        }
    }

    void onLateExpiries(int keys) {
        if (keys > 0) {
            tell("Copying the keys again that expire slightly later in the target: " + count(keys) + " left");
        }
    }

    private static String count(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    private void tell(String line) {
        if (clock.getAsLong() - toldAt >= EVERY) {
            begin();
            steps.accept(line + " ...");
        }
    }
}
