package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.FailureHandler;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyListener;
import dev.lockstep.sync.verify.VerifyProgress;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.watch.CopyState.Comparison;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Compares the source and the target of a live copy again and again, on a thread of its own. Thread-safe. */
final class RepeatedComparison implements MeterBinder, AutoCloseable {
    /* Verify reports a key once it has differed for a fifth of the patience, which is 4 s. A live copy lags by 1 s at most, and this
     * class cancels a comparison 2 s after the copy has stopped being live. So lag is never reported as a difference. Cancelling also
     * takes load off a target that cannot keep up. */

    private static final Logger LOG = LoggerFactory.getLogger(RepeatedComparison.class);
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final Duration LONGEST_BEHIND = Duration.ofSeconds(2);
    private static final Duration RETRY = Duration.ofMinutes(5);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 250;

    private final Verify verify;
    private final Duration every;
    private final Supplier<SyncProgress> progress;
    private final Thread thread = new Thread(this::repeat, "lockstep-comparison");
    private volatile boolean closed;
    private volatile @Nullable Comparison last;

    /** The last comparison that did not fail. The meters show it, so that their age grows while comparisons fail. */
    private volatile @Nullable Comparison lastWithVerdict;

    /** @param verify selects the same keys as the copy */
    RepeatedComparison(Verify verify, Duration every, Supplier<SyncProgress> progress) {
        this.verify = verify.patience(PATIENCE).named(1);
        this.every = every;
        this.progress = progress;
    }

    void start() {
        thread.setDaemon(true);
        thread.start();
    }

    @Nullable
    Comparison last() {
        return last;
    }

    private void repeat() {
        try {
            while (!closed) {
                if (isLive()) {
                    boolean hasVerdict = compare();
                    Thread.sleep(hasVerdict ? every.toMillis() : Math.min(every.toMillis(), RETRY.toMillis()));
                } else {
                    Thread.sleep(POLL_MILLIS);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean isLive() {
        SyncProgress now = progress.get();
        return !now.lanes().isEmpty()
                && now.lanes().stream()
                        .allMatch(shard -> shard.phase() == SyncProgress.Phase.LIVE
                                && shard.trouble().isEmpty());
    }

    /** Returns whether there is a verdict. */
    private boolean compare() throws InterruptedException {
        try {
            report(verify.listener(new WhileLive()).run());
            return true;
        } catch (FellBehind e) {
            last = new Comparison(Instant.now(), "failed", 0, 0, "the copy fell behind while it was compared");
            LOG.info("The comparison was given up, because the copy fell behind. Another follows later");
        } catch (RuntimeException e) {
            if (!closed) {
                String why = FailureHandler.masked(e.getMessage() == null ? e.toString() : e.getMessage());
                last = new Comparison(Instant.now(), "failed", 0, 0, why);
                LOG.warn("The comparison failed, and the copy goes on: {}", why, e);
            }
        }
        return false;
    }

    private void report(VerifyResult result) {
        String example = result.differences().stream()
                .map(difference -> difference.key())
                .findFirst()
                .or(() -> result.functions().stream().findFirst())
                .orElse(null);
        String verdict = result.verdict().name().toLowerCase(Locale.ROOT);
        long different = result.differing() + result.functions().size();
        Comparison comparison = new Comparison(Instant.now(), verdict, result.keys(), different, example);
        lastWithVerdict = comparison;
        last = comparison;
        String text = String.format(
                Locale.ROOT,
                "Comparison: %s, %,d keys compared, %,d differ, %,d would not settle",
                verdict,
                result.keys(),
                different,
                result.unsettled());
        if (example == null) {
            LOG.info("{}", text);
        } else {
            LOG.warn("{}. One of the differences: {}. '{} verify' names more", text, example, Output.commandName());
        }
    }

    /** Binds no meter before the first verdict, because a 0 would say that nothing differs. */
    @Override
    public void bindTo(MeterRegistry registry) {
        Comparison shown = lastWithVerdict;
        if (shown != null) {
            Gauge.builder("lockstep.verify.different", shown::different)
                    .description("Keys that differed in the copy's last comparison")
                    .register(registry);
            Gauge.builder(
                            "lockstep.verify.age.seconds",
                            () -> Duration.between(shown.at(), Instant.now()).toMillis() / 1_000.0)
                    .description("The age of the last comparison that gave a verdict")
                    .baseUnit("seconds")
                    .register(registry);
        }
    }

    @Override
    public void close() {
        closed = true;
        thread.interrupt();
        try {
            thread.join(CLOSE_TIMEOUT.toMillis());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Ends a comparison when the copy is no longer live. */
    private final class WhileLive implements VerifyListener {
        private Duration lastLive = Duration.ZERO;

        @Override
        public void onProgress(VerifyProgress now) {
            if (isLive()) {
                lastLive = now.elapsed();
            } else if (now.elapsed().minus(lastLive).compareTo(LONGEST_BEHIND) > 0) {
                throw new FellBehind();
            }
        }
    }

    private static final class FellBehind extends RuntimeException {
        private static final long serialVersionUID = 1;
    }
}
