package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.FailureHandler;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.verify.Difference;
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
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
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
     * load off a target that cannot keep up.
     *
     * A key that never rests is unsettled whether or not it is equal, so it counts as neither. But a key that has differed counts as
     * different until it is shown equal, or writes to it would clear the alarm. */

    private static final Logger LOG = LoggerFactory.getLogger(PeriodicComparison.class);
    private static final Duration SETTLE_TIMEOUT = Duration.ofSeconds(20);
    private static final Duration MAX_TIME_NOT_LIVE = Duration.ofSeconds(2);
    private static final Duration RETRY_DELAY = Duration.ofMinutes(5);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 250;
    private static final int MAX_REMEMBERED_KEYS = 1_000;

    private final Verify verify;
    private final Duration interval;
    private final Supplier<SyncProgress> progress;
    private final Thread thread =
            Thread.ofPlatform().daemon().name("lockstep-comparison").unstarted(this::runLoop);
    private volatile boolean closed;
    private volatile @Nullable Comparison lastResult;

    /** The last comparison that did not fail. The meters show it, so that their age grows while comparisons fail. */
    private volatile @Nullable Comparison lastWithVerdict;

    /** The keys that counted as different in the last comparison. Confined to the thread. */
    private List<Difference> lastDifferences = List.of();

    /** @param verify selects the same keys as the copy */
    PeriodicComparison(Verify verify, Duration interval, Supplier<SyncProgress> progress) {
        this.verify = verify.patience(SETTLE_TIMEOUT).named(MAX_REMEMBERED_KEYS);
        this.interval = interval;
        this.progress = progress;
    }

    void start() {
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
            report(withEarlierDifferences(verify.listener(new AbortIfNotLive()).run(), lastDifferences));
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

    /** Moves the unsettled keys that differed before to the differences. */
    static VerifyResult withEarlierDifferences(VerifyResult result, List<Difference> earlier) {
        List<Difference> stillDifferent = result.unsettledKeys().stream()
                .filter(key -> earlier.stream()
                        .anyMatch(other -> other.database() == key.database()
                                && other.key().equals(key.key())))
                .toList();
        return new VerifyResult(
                result.keys(),
                result.differing() + stillDifferent.size(),
                result.unsettled() - stillDifferent.size(),
                Stream.concat(result.differences().stream(), stillDifferent.stream())
                        .toList(),
                result.unsettledKeys().stream()
                        .filter(key -> !stillDifferent.contains(key))
                        .toList(),
                result.functions(),
                result.doubts(),
                result.elapsed());
    }

    private static Optional<String> firstKey(List<Difference> keys) {
        return keys.stream().map(key -> KeyNames.shortenUnlessPlain(key.key())).findFirst();
    }

    private void report(VerifyResult result) {
        lastDifferences = result.differences();
        String example = firstKey(result.differences())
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
        if (result.verdict() == VerifyResult.Verdict.EQUAL) {
            LOG.info("{}", text);
        } else if (example == null) {
            LOG.warn(
                    "{}: {}",
                    text,
                    firstKey(result.unsettledKeys())
                            .map(key -> "could not verify " + key + ". Run '" + Output.commandName()
                                    + " verify' for the reasons")
                            .orElseGet(() -> String.join("; ", result.doubts())));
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
            Gauge.builder("lockstep.verify.equal", () -> result.verdict().equals("equal") ? 1 : 0)
                    .description("1 if the last comparison showed every key equal")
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

    private static final class FellBehindException extends RuntimeException {}
}
