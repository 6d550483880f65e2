package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TouchedKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Asks the operator to stop the writers, waits until they have stopped, and says meanwhile who writes. Confined to one thread. */
final class StopWait {

    /** The rest is applied and compared during this last part of the quiet, so that the application need not wait for both in turn. */
    private static final Duration HEAD_START = Duration.ofMillis(1_200);

    private static final long CHORE_EVERY = Duration.ofMillis(250).toNanos();
    private static final long TELL_EVERY = Duration.ofSeconds(3).toNanos();
    private static final long POLL_MILLIS = 10;
    private static final long LONGEST_SLEEP_MILLIS = 250;

    /** What has to go on during the wait. */
    @FunctionalInterface
    interface Chore {
        /** Returns false to end the wait. */
        boolean run() throws InterruptedException;
    }

    private final WriteWatch watch;
    private final CopyContext context;
    private final Consumer<String> steps;
    private final Runnable stopTheWriters;
    private final long begunAt;
    private boolean asked;
    private long toldAt;
    private long writesTold;

    /** @param watch has just started */
    StopWait(WriteWatch watch, CopyContext context, Consumer<String> steps, Runnable stopTheWriters) {
        this.watch = watch;
        this.context = context;
        this.steps = steps;
        this.stopTheWriters = stopTheWriters;
        this.begunAt = context.now();
        this.toldAt = begunAt;
    }

    /**
     * Waits, without a time limit, until the writers seem to have stopped. Only {@link #confirm} makes that certain.
     *
     * @param warning is said just before the operator is asked
     * @param early whether to return a little before the quiet is long enough
     * @return null if the chore has ended the wait
     */
    WriteWatch.@Nullable Seen await(@Nullable String warning, boolean early, Chore chore) throws InterruptedException {
        LastKeys keys = new LastKeys();
        context.touched().add(keys);
        try {
            long choreAt = context.now();
            while (true) {
                if (!asked && context.now() - begunAt >= Quiet.LEAST_WATCH.toNanos()) {
                    ask(warning, keys);
                }
                WriteWatch.Seen seen = watch.seen();
                if (asked
                        && seen.trouble() == null
                        && seen.quiet().missing().compareTo(early ? HEAD_START : Duration.ZERO) <= 0) {
                    return seen;
                }
                if (asked && context.now() - toldAt >= TELL_EVERY) {
                    tell(keys);
                }
                if (context.now() - choreAt >= 0) {
                    if (!chore.run()) {
                        return null;
                    }
                    choreAt = context.now() + CHORE_EVERY;
                }
                Thread.sleep(POLL_MILLIS);
            }
        } finally {
            context.touched().remove(keys);
        }
    }

    private void ask(@Nullable String warning, LastKeys keys) throws InterruptedException {
        tell(keys);
        if (warning != null) {
            steps.accept(warning);
        }
        asked = true;
        stopTheWriters.run();
    }

    private void tell(LastKeys keys) throws InterruptedException {
        WriteWatch.Seen seen = watch.seen();
        Quiet.State quiet = seen.quiet();
        Duration sinceTold = Duration.ofNanos(context.now() - toldAt);
        toldAt = context.now();
        if (seen.trouble() != null) {
            steps.accept("The source's writes cannot be counted: " + seen.trouble() + ". Trying again ...");
        } else if (quiet.writes() > writesTold) {
            writesTold = quiet.writes();
            steps.accept(watch.takeWriters().describe(sinceTold, keys.take()));
        } else {
            steps.accept(
                    quiet.describe() + " The writers count as stopped after " + Quiet.seconds(quiet.needed()) + ".");
        }
    }

    /**
     * Waits until the quiet is long enough, and asks the source once more at its end.
     *
     * @param since what {@link #await} has returned
     * @return false if a client has written since then, or the source has not answered
     */
    boolean confirm(WriteWatch.Seen since) throws InterruptedException {
        while (true) {
            WriteWatch.Seen seen = watch.look();
            if (!seen.isQuietSince(since)) {
                return false;
            }
            long missing = seen.quiet().needed().toNanos()
                    - (context.now() - seen.quiet().since());
            if (seen.quiet().missing().compareTo(Duration.ZERO) <= 0) {
                return true;
            }
            Thread.sleep(Math.min(LONGEST_SLEEP_MILLIS, Math.max(0, missing / 1_000_000) + 1));
        }
    }

    /** The last few keys that the copy has seen change. */
    private static final class LastKeys implements TouchedKeys.Listener {
        private final Queue<byte[]> keys = new ArrayBlockingQueue<>(3);

        @Override
        public void key(int database, byte[] key) {
            while (!keys.offer(key)) {
                keys.poll();
            }
        }

        @Override
        public void everything() {}

        List<String> take() {
            List<String> names = new ArrayList<>();
            keys.forEach(key -> names.add(KeyText.brief(key)));
            keys.clear();
            return names.stream().distinct().toList();
        }
    }
}
