package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Prompts the operator to stop the application's writers, and waits until the source has had no writes for a long enough <em>quiet
 * period</em>. Meanwhile it reports which clients still write. Used by a cut-over without {@code CLIENT PAUSE}. Confined to one thread.
 */
final class WriterStopWaiter {

    /** The last writes are applied and compared during this final part of the quiet period, which shortens the downtime. */
    private static final Duration HEAD_START = Duration.ofMillis(1_200);

    private static final long TASK_INTERVAL_NANOS = Duration.ofMillis(250).toNanos();
    private static final long REPORT_INTERVAL_NANOS = Duration.ofSeconds(3).toNanos();
    private static final long POLL_MILLIS = 10;
    private static final long MAX_SLEEP_MILLIS = 250;

    /** Work that is repeated during the wait. */
    @FunctionalInterface
    interface PeriodicTask {
        /** Returns false to end the wait. */
        boolean run() throws InterruptedException;
    }

    /** Samples the source's write counters, and derives the required quiet period from the gaps between writes. */
    private final SourceWriteMonitor writeMonitor;

    private final Clocks clocks;
    private final KeyChangeNotifier changedKeys;
    private final Consumer<String> progress;
    private final Runnable stopPrompt;
    private final long startNanos;
    private boolean hasPrompted;
    private long lastReportNanos;
    private long reportedWriteSamples;

    /** @param writeMonitor must have just been started */
    WriterStopWaiter(
            SourceWriteMonitor writeMonitor,
            Clocks clocks,
            KeyChangeNotifier changedKeys,
            Consumer<String> progress,
            Runnable stopPrompt) {
        this.writeMonitor = writeMonitor;
        this.clocks = clocks;
        this.changedKeys = changedKeys;
        this.progress = progress;
        this.stopPrompt = stopPrompt;
        this.startNanos = clocks.nowNanos();
        this.lastReportNanos = startNanos;
    }

    /**
     * Observes the source for a few seconds, prompts the operator, and waits without a time limit until the writers seem to have stopped.
     * The caller must still call {@link #confirmQuiet} before it ends the copy.
     *
     * @param warning shown just before the prompt
     * @param withHeadStart whether to return {@link #HEAD_START} before the quiet period is complete
     * @return the write activity observed so far; null if the task ended the wait
     */
    SourceWriteMonitor.@Nullable Activity awaitQuiet(@Nullable String warning, boolean withHeadStart, PeriodicTask task)
            throws InterruptedException {
        RecentKeys recentKeys = new RecentKeys();
        changedKeys.addListener(recentKeys);
        try {
            long nextTaskNanos = clocks.nowNanos();
            while (true) {
                if (!hasPrompted
                        && clocks.nowNanos() - startNanos >= QuietPeriodTracker.MIN_OBSERVATION_TIME.toNanos()) {
                    promptOperator(warning, recentKeys);
                }
                SourceWriteMonitor.Activity activity = writeMonitor.activity();
                if (hasPrompted
                        && activity.error() == null
                        && activity.quiet().remaining().compareTo(withHeadStart ? HEAD_START : Duration.ZERO) <= 0) {
                    return activity;
                }
                if (hasPrompted && clocks.nowNanos() - lastReportNanos >= REPORT_INTERVAL_NANOS) {
                    reportActivity(recentKeys);
                }
                if (clocks.nowNanos() - nextTaskNanos >= 0) {
                    if (!task.run()) {
                        return null;
                    }
                    nextTaskNanos = clocks.nowNanos() + TASK_INTERVAL_NANOS;
                }
                Thread.sleep(POLL_MILLIS);
            }
        } finally {
            changedKeys.removeListener(recentKeys);
        }
    }

    private void promptOperator(@Nullable String warning, RecentKeys recentKeys) throws InterruptedException {
        reportActivity(recentKeys);
        if (warning != null) {
            progress.accept(warning);
        }
        hasPrompted = true;
        stopPrompt.run();
    }

    private void reportActivity(RecentKeys recentKeys) throws InterruptedException {
        SourceWriteMonitor.Activity activity = writeMonitor.activity();
        QuietPeriodTracker.State quiet = activity.quiet();
        Duration sinceLastReport = Duration.ofNanos(clocks.nowNanos() - lastReportNanos);
        lastReportNanos = clocks.nowNanos();
        if (activity.error() != null) {
            progress.accept(
                    "Cannot check whether clients still write to the source: " + activity.error() + ". Retrying ...");
        } else if (quiet.writeSamples() > reportedWriteSamples) {
            reportedWriteSamples = quiet.writeSamples();
            progress.accept(writeMonitor.takeWriterReport().describe(sinceLastReport, recentKeys.drain()));
        } else {
            progress.accept(quiet.describe() + " Waiting until there have been "
                    + QuietPeriodTracker.formatSeconds(quiet.required()) + " without writes.");
        }
    }

    /**
     * Waits until the quiet period is complete, and samples the source once more at its end.
     *
     * @param baseline the result of {@link #awaitQuiet}
     * @return false if a client has written since then, or the source did not reply
     */
    boolean confirmQuiet(SourceWriteMonitor.Activity baseline) throws InterruptedException {
        while (true) {
            SourceWriteMonitor.Activity activity = writeMonitor.sampleNow();
            if (!activity.isQuietSince(baseline)) {
                return false;
            }
            if (activity.quiet().remaining().compareTo(Duration.ZERO) <= 0) {
                return true;
            }
            // Sleep until the period is over by the clock. Only a sample taken after that can confirm it.
            long remainingNanos = activity.quiet().required().toNanos()
                    - (clocks.nowNanos() - activity.quiet().lastWriteNanos());
            Thread.sleep(Math.min(MAX_SLEEP_MILLIS, Math.max(0, remainingNanos / 1_000_000) + 1));
        }
    }

    /** The last three keys that the copy has seen change, which help the operator to recognize a writer. */
    private static final class RecentKeys implements KeyChangeNotifier.Listener {
        private final Queue<byte[]> queue = new ArrayBlockingQueue<>(3);

        @Override
        public void onKeyChanged(int database, byte[] key) {
            while (!queue.offer(key)) {
                queue.poll();
            }
        }

        @Override
        public void onAllKeysChanged() {}

        List<String> drain() {
            List<String> names = new ArrayList<>();
            queue.forEach(key -> names.add(KeyText.abbreviate(key)));
            queue.clear();
            return names.stream().distinct().toList();
        }
    }
}
