package dev.lockstep.sync;

import dev.lockstep.sync.SyncProgress.Lane;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/**
 * The meters of a copy, for Micrometer, over all shards of the source. Each is read when the registry asks.
 *
 * <pre>{@code
 * SyncMeters.of(sync).bindTo(registry);
 * }</pre>
 *
 * <table>
 * <caption>Meters</caption>
 * <tr><td>{@code lockstep.sync.lag.bytes}</td><td>bytes of the source's streams that the target does not hold yet</td></tr>
 * <tr><td>{@code lockstep.sync.lag.seconds}</td><td>the age of the oldest write that the source has and the target lacks</td></tr>
 * <tr><td>{@code lockstep.sync.shards}</td><td>shards of the source, by {@code phase}</td></tr>
 * <tr><td>{@code lockstep.sync.hindered}</td><td>shards that are stalled at the moment, for a reason that
 *     {@link SyncProgress.Lane#problem} gives</td></tr>
 * <tr><td>{@code lockstep.sync.in.step}</td><td>1 while the target holds all that the source was seen to have written</td></tr>
 * <tr><td>{@code lockstep.sync.keys}</td><td>keys of the latest snapshots that have been copied</td></tr>
 * <tr><td>{@code lockstep.sync.units}</td><td>commands and transactions that have been applied since the start</td></tr>
 * </table>
 *
 * <p>Needs {@code io.micrometer:micrometer-core}, which this library does not bring along. Thread-safe.
 */
public final class SyncMeters implements MeterBinder {

    private final Supplier<SyncProgress> progress;

    SyncMeters(Supplier<SyncProgress> progress) {
        this.progress = progress;
    }

    /** The meters of this copy. */
    public static SyncMeters of(Sync sync) {
        return of(sync::progress);
    }

    /** The meters of whichever copy the supplier reports on, for a service that may have to start it again. */
    public static SyncMeters of(Supplier<SyncProgress> progress) {
        return new SyncMeters(progress);
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        gauge("lockstep.sync.lag.bytes", "Replication lag of the target in bytes", sum(Lane::lagBytes))
                .baseUnit("bytes")
                .register(registry);
        gauge(
                        "lockstep.sync.lag.seconds",
                        "Age of the oldest write not yet applied to the target",
                        SyncMeters::lagSeconds)
                .baseUnit("seconds")
                .register(registry);
        for (SyncProgress.Phase phase : SyncProgress.Phase.values()) {
            gauge(
                            "lockstep.sync.shards",
                            "Number of source shards in each sync phase",
                            count(shard -> shard.phase() == phase))
                    .tag("phase", phase.name().toLowerCase(Locale.ROOT))
                    .register(registry);
        }
        gauge("lockstep.sync.hindered", "Number of source shards whose sync is stalled", count(Lane::isHindered))
                .register(registry);
        gauge(
                        "lockstep.sync.in.step",
                        "1 if the target has reached the source's last known offset",
                        current -> current.isInStep() ? 1 : 0)
                .register(registry);
        gauge("lockstep.sync.keys", "Keys copied from the latest snapshots", sum(Lane::keys))
                .register(registry);
        counter("lockstep.sync.units", "Commands and transactions applied to the target", sum(Lane::units))
                .register(registry);
    }

    private Gauge.Builder<?> gauge(String name, String description, ToDoubleFunction<SyncProgress> value) {
        return Gauge.builder(name, () -> value.applyAsDouble(progress.get())).description(description);
    }

    private FunctionCounter.Builder<?> counter(String name, String description, ToDoubleFunction<SyncProgress> value) {
        return FunctionCounter.builder(name, progress, source -> value.applyAsDouble(source.get()))
                .description(description);
    }

    private static ToDoubleFunction<SyncProgress> sum(ToLongFunction<Lane> metric) {
        return current -> current.lanes().stream().mapToLong(metric).sum();
    }

    private static double lagSeconds(SyncProgress current) {
        return current.lanes().stream().mapToLong(Lane::lagMillis).max().orElse(0) / 1_000.0;
    }

    private static ToDoubleFunction<SyncProgress> count(Predicate<Lane> condition) {
        return current -> current.lanes().stream().filter(condition).count();
    }
}
