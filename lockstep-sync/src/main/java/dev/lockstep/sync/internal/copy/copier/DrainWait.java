package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.copy.copier.SourceCopier.Backlog;
import dev.lockstep.sync.internal.transfer.state.LeaseRenewalDetector;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Waits while spools are applied during a promotion, and reports the progress. */
public final class DrainWait {

    /** A process that has died or hangs loses its lease within this time. */
    public static final Duration STALL_TIMEOUT = Duration.ofMillis(LeaseRenewalDetector.LEASE_MILLIS + 2_000);

    private static final long POLL_MILLIS = 50;
    private static final Duration REPORT_INTERVAL = Duration.ofSeconds(5);

    /** Reads the current backlog. */
    @FunctionalInterface
    public interface Poll {
        Backlog read() throws RetryLaterException, InterruptedException;
    }

    private DrainWait() {}

    /** Returns the backlog once it is drained, or has not advanced for {@link #STALL_TIMEOUT}. */
    public static Backlog await(Backlog initial, Poll poll, LongSupplier nanoClock, Consumer<String> progress)
            throws RetryLaterException, InterruptedException {
        long lastAdvanceNanos = nanoClock.getAsLong();
        long nextReportNanos = lastAdvanceNanos;
        Backlog backlog = initial;
        while (!backlog.isDrained() && nanoClock.getAsLong() - lastAdvanceNanos < STALL_TIMEOUT.toNanos()) {
            if (backlog.bytes() > 0 && nanoClock.getAsLong() - nextReportNanos >= 0) {
                nextReportNanos = nanoClock.getAsLong() + REPORT_INTERVAL.toNanos();
                progress.accept(String.format(
                        Locale.ROOT,
                        "Applying the writes buffered in the spool directory: %,d bytes left ...",
                        backlog.bytes()));
            }
            Thread.sleep(POLL_MILLIS);
            backlog = poll.read();
            if (backlog.isAdvancing()) {
                lastAdvanceNanos = nanoClock.getAsLong();
            }
        }
        return backlog;
    }
}
