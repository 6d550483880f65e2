package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.FailureHandler;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyListener;
import dev.lockstep.sync.verify.VerifyProgress;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeyNames;
import dev.lockstep.topology.internal.Plural;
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

/**
 * Implements {@code sync --verify-every}: compares source and target periodically on a background thread, while the copy is live (caught up
 * on every shard). Thread-safe.
 */
final class PeriodicComparison implements MeterBinder, AutoCloseable {
    /* Verify reports a key once it has differed for a fifth of SETTLE_TIMEOUT, that is 4 s. A live copy lags by 1 s at most, and a
     * comparison is cancelled 2 s after the copy has stopped being live. So lag is never reported as a difference. Cancelling also takes
     * load off a target that cannot keep up. */

    private static final Logger LOG = LoggerFactory.getLogger(PeriodicComparison.class);
    private static final Duration SETTLE_TIMEOUT = Duration.ofSeconds(20);
    private static final Duration MAX_TIME_NOT_LIVE = Duration.ofSeconds(2);
    private static final Duration RETRY_DELAY = Duration.ofMinutes(5);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 250;

    private final Verify verify;
    private final Duration interval;
    private final Supplier<SyncProgress> progress;
    private final Thread thread = new Thread(this::runLoop, "lockstep-comparison");
    private volatile boolean closed;
    private volatile @Nullable Comparison lastResult;

    /** The last comparison that did not fail. The meters show it, so that their age grows while comparisons fail. */
    private volatile @Nullable Comparison lastWithVerdict;

    /** @param verify selects the same keys as the copy */
    PeriodicComparison(Verify verify, Duration interval, Supplier<SyncProgress> progress) {
        // patience() is the time that a differing key gets to become equal. named(1) lists only one differing key, as
        // an example.
        this.verify = verify.patience(SETTLE_TIMEOUT).named(1);
        this.interval = interval;
        this.progress = progress;
    }

    void start() {
        thread.setDaemon(true);
        thread.start();
    }

    @Nullable
    Comparison lastResult() {
        return lastResult;
    }

    private void runLoop() {
        try {
            while (!closed) {
                if (isLive()) {
                    boolean hasVerdict = compare();
                    Thread.sleep(
                            hasVerdict ? interval.toMillis() : Math.min(interval.toMillis(), RETRY_DELAY.toMillis()));
                } else {
                    Thread.sleep(POLL_MILLIS);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean isLive() {
        SyncProgress current = progress.get();
        return !current.lanes().isEmpty()
                && current.lanes().stream()
                        .allMatch(shard -> shard.phase() == SyncProgress.Phase.LIVE
                                && shard.problem().isEmpty());
    }

    /** Returns whether there is a verdict. */
    private boolean compare() throws InterruptedException {
        try {
            report(verify.listener(new AbortIfNotLive()).run());
            return true;
        } catch (FellBehindException e) {
            lastResult = failed(Message.of("cli.comparison.fell-behind"));
            LOG.info("Periodic comparison (--verify-every) cancelled because the target is lagging behind the source;"
                    + " retrying later");
        } catch (RuntimeException e) {
            if (!closed) {
                Message message = Message.from(e);
                String reason = FailureHandler.maskPasswords(message.toString());
                lastResult = failed(reason.equals(message.toString()) ? message : Message.verbatim(reason));
                LOG.warn("Comparison failed (sync continues): {}", reason, e);
            }
        }
        return false;
    }

    private static Comparison failed(Message reason) {
        return new Comparison(Instant.now(), "failed", 0, 0, reason.toString(), reason);
    }

    private void report(VerifyResult result) {
        String example = result.differences().stream()
                .map(difference -> KeyNames.shortenUnlessPlain(difference.key()))
                .findFirst()
                .or(() -> result.functions().stream().findFirst())
                .orElse(null);
        String verdict = result.verdict().name().toLowerCase(Locale.ROOT);
        long different = result.differing() + result.functions().size();
        Comparison comparison = new Comparison(Instant.now(), verdict, result.keys(), different, example);
        lastWithVerdict = comparison;
        lastResult = comparison;
        String text = String.format(
                Locale.ROOT,
                "Comparison: %s, %s compared, %,d different, %,d inconclusive",
                verdict,
                Plural.of(result.keys(), "key"),
                different,
                result.unsettled());
        if (example == null) {
            LOG.info("{}", text);
        } else {
            LOG.warn(
                    "{}. First difference: {}. Run '{} verify' to list the differences",
                    text,
                    example,
                    Output.commandName());
        }
    }

    /** Binds no meter before the first verdict, because a 0 would say that nothing differs. */
    @Override
    public void bindTo(MeterRegistry registry) {
        Comparison result = lastWithVerdict;
        if (result != null) {
            Gauge.builder("lockstep.verify.different", result::different)
                    .description("Keys that differed in the last comparison")
                    .register(registry);
            Gauge.builder(
                            "lockstep.verify.age.seconds",
                            () -> Duration.between(result.at(), Instant.now()).toMillis() / 1_000.0)
                    .description("Time since the last completed comparison")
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
    private final class AbortIfNotLive implements VerifyListener {
        private Duration lastLive = Duration.ZERO;

        @Override
        public void onProgress(VerifyProgress current) {
            if (isLive()) {
                lastLive = current.elapsed();
            } else if (current.elapsed().minus(lastLive).compareTo(MAX_TIME_NOT_LIVE) > 0) {
                throw new FellBehindException();
            }
        }
    }

    private static final class FellBehindException extends RuntimeException {
        private static final long serialVersionUID = 1;
    }
}
