package dev.lockstep.readthrough;

import static java.util.Map.entry;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/**
 * The meters of a cache, for Micrometer: what became of its reads and writes since it was made. Each is read when the registry asks.
 *
 * <pre>{@code
 * ReadThroughMeters.of(prices).bindTo(registry);
 * }</pre>
 *
 * <table>
 * <caption>Meters, each with the name of the cache as {@code cache}</caption>
 * <tr><td>{@code lockstep.readthrough.hits}</td><td>reads that were answered from a cache; {@code from} says which, {@code near} or
 *     {@code redis}</td></tr>
 * <tr><td>{@code lockstep.readthrough.stale.hits}</td><td>those of them during an outage of the database</td></tr>
 * <tr><td>{@code lockstep.readthrough.loads}</td><td>keys that the database was asked for</td></tr>
 * <tr><td>{@code lockstep.readthrough.refreshes}</td><td>those of them that were reloaded before they expired</td></tr>
 * <tr><td>{@code lockstep.readthrough.unfilled}</td><td>reads whose value was loaded and not put into Redis</td></tr>
 * <tr><td>{@code lockstep.readthrough.waits}</td><td>reads that waited for another caller to load the same value</td></tr>
 * <tr><td>{@code lockstep.readthrough.changes}</td><td>transactions whose changes were reported</td></tr>
 * <tr><td>{@code lockstep.readthrough.replica.answers}</td><td>loads that a replica or a former primary has answered</td></tr>
 * <tr><td>{@code lockstep.readthrough.follow.*}</td><td>only of a followed cache, from its {@link FollowStatus}: {@code proof.age.seconds},
 *     {@code bound.seconds}, {@code follower}, {@code deleted}, and {@code emptied} by {@code cause}</td></tr>
 * </table>
 *
 * <p>Needs {@code io.micrometer:micrometer-core}, which this library does not bring along. Thread-safe.
 */
public final class ReadThroughMeters implements MeterBinder {

    private static final Map<String, String> HELP = Map.ofEntries(
            entry("hits", "Reads served from the cache"),
            entry("stale.hits", "Possibly stale hits during a database outage"),
            entry("loads", "Keys loaded from the database"),
            entry("refreshes", "Keys that were reloaded before they expired"),
            entry("unfilled", "Cache misses whose value was read from the database but not stored in Redis"),
            entry("waits", "Reads that waited for another caller to load the same value"),
            entry("changes", "Transactions that invalidated entries of the cache"),
            entry("replica.answers", "Cache misses served by a database replica or a former primary"),
            entry(
                    "follow.proof.age.seconds",
                    "Time since the cache was last confirmed in sync with the database change log"),
            entry("follow.bound.seconds", "Maximum time for which the cache may return a stale value after a commit"),
            entry("follow.follower", "1 if this process reads the database change log"),
            entry("follow.deleted", "Keys that this process evicted because of changes in the database change log"),
            entry("follow.emptied", "Cache clears observed by this process"));

    private final String cache;
    private final Supplier<ReadThroughStats> stats;
    private final LongSupplier replicaAnswers;
    private final LongSupplier staleHits;
    private final Supplier<Optional<FollowStatus>> followStatus;

    ReadThroughMeters(
            String cache,
            Supplier<ReadThroughStats> stats,
            LongSupplier replicaAnswers,
            LongSupplier staleHits,
            Supplier<Optional<FollowStatus>> followStatus) {
        this.cache = cache;
        this.stats = stats;
        this.replicaAnswers = replicaAnswers;
        this.staleHits = staleHits;
        this.followStatus = followStatus;
    }

    /** The meters of this cache. */
    public static ReadThroughMeters of(ReadThrough<?, ?> cache) {
        return new ReadThroughMeters(
                cache.name(), cache::stats, cache::replicaAnswers, cache::staleHits, cache::followStatus);
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        hits("near", ReadThroughStats::nearHits).register(registry);
        hits("redis", current -> current.hits() - current.nearHits()).register(registry);
        counter("stale.hits", any -> staleHits.getAsLong()).register(registry);
        counter("loads", ReadThroughStats::loads).register(registry);
        counter("refreshes", ReadThroughStats::refreshes).register(registry);
        counter("unfilled", ReadThroughStats::unfilled).register(registry);
        counter("waits", ReadThroughStats::waits).register(registry);
        counter("changes", ReadThroughStats::changes).register(registry);
        counter("replica.answers", any -> replicaAnswers.getAsLong()).register(registry);
        followStatus
                .get()
                .ifPresent(first -> bindFollowing(registry, first.emptyings().keySet()));
    }

    /** Binds the meters of a followed cache. The causes are all reasons for which it may be cleared. */
    private void bindFollowing(MeterRegistry registry, Set<String> causes) {
        gauge("follow.proof.age.seconds", current -> current.proofAge().toMillis() / 1e3)
                .register(registry);
        gauge("follow.bound.seconds", current -> current.bound().toMillis() / 1e3)
                .register(registry);
        gauge("follow.follower", current -> current.isFollower() ? 1 : 0).register(registry);
        counter("follow.deleted", any -> status().deletedKeys()).register(registry);
        for (String cause : causes) {
            counter("follow.emptied", any -> status().emptyings().getOrDefault(cause, 0L))
                    .tag("cause", cause)
                    .register(registry);
        }
    }

    private FollowStatus status() {
        return followStatus.get().orElseThrow();
    }

    private Gauge.Builder<?> gauge(String name, ToDoubleFunction<FollowStatus> value) {
        return Gauge.builder("lockstep.readthrough." + name, () -> value.applyAsDouble(status()))
                .description(HELP.get(name))
                .tag("cache", cache);
    }

    private FunctionCounter.Builder<?> hits(String from, ToLongFunction<ReadThroughStats> value) {
        return counter("hits", value).tag("from", from);
    }

    private FunctionCounter.Builder<?> counter(String name, ToLongFunction<ReadThroughStats> value) {
        // The counter holds `stats` only weakly. The lambda refers to it too, which keeps it from being collected.
        return FunctionCounter.builder("lockstep.readthrough." + name, stats, any -> value.applyAsLong(stats.get()))
                .description(HELP.get(name))
                .tag("cache", cache);
    }
}
