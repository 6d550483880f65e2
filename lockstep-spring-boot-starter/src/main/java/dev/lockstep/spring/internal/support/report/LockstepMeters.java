package dev.lockstep.spring.internal.support.report;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.LockstepStats;
import dev.lockstep.spring.LockstepConnectionFactory;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.List;
import java.util.function.ToLongFunction;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** Publishes the client's statistics as {@code lockstep.*} meters, summed over all connection factories. */
public record LockstepMeters(ObjectProvider<RedisConnectionFactory> factories) implements MeterBinder {

    @Override
    public void bindTo(MeterRegistry registry) {
        List<Lockstep> clients = factories.stream()
                .filter(LockstepConnectionFactory.class::isInstance)
                .map(factory -> ((LockstepConnectionFactory) factory).lockstep())
                .toList();
        if (clients.isEmpty()) {
            return;
        }
        Gauge.builder(
                        "lockstep.primary.isolated",
                        () -> clients.stream()
                                .filter(client -> client.isolation() != null)
                                .count())
                .description(
                        "Number of primaries in use whose sentinels are unreachable. A failover of these primaries may"
                                + " have gone undetected")
                .register(registry);
        Counters counters =
                new Counters(registry, clients.stream().map(Lockstep::stats).toList());
        String readsHelp = "Reads, by the role of the server that served them";
        counters.add("reads", Tags.of("copy", "replica"), LockstepStats::replicaReads, readsHelp);
        counters.add("reads", Tags.of("copy", "primary"), LockstepStats::primaryReads, readsHelp);
        counters.add(
                "stale.prevented",
                LockstepStats::staleAnswersPrevented,
                "Replica replies discarded because they were too stale");
        counters.add("calls.held", LockstepStats::callsHeld, "Calls that waited for a primary");
        counters.add(
                "calls.rejected", LockstepStats::callsRejected, "Calls rejected because too many threads were waiting");
        counters.add("calls.retried", LockstepStats::callsRetried, "Calls that were retried or redirected");
        counters.add("writes.confirmed", LockstepStats::writesConfirmed, "Writes confirmed by enough replicas in time");
        counters.add("writes.lost", LockstepStats::writesLost, "Acknowledged writes lost in a failover");
        counters.add("keys.repaired", LockstepStats::keysRepaired, "Keys deleted because their writes were lost");
        counters.add("failovers", LockstepStats::failovers, "Primary changes");
        counters.add("rollbacks", LockstepStats::rollbacks, "Failovers that rolled back data already seen by callers");
    }

    private record Counters(MeterRegistry registry, List<LockstepStats> stats) {

        void add(String name, ToLongFunction<LockstepStats> value, String description) {
            add(name, Tags.empty(), value, description);
        }

        void add(String name, Tags tags, ToLongFunction<LockstepStats> value, String description) {
            FunctionCounter.builder(
                            "lockstep." + name,
                            stats.get(0), // Micrometer refers to it weakly, so it must live as long as the client
                            first -> stats.stream().mapToLong(value).sum())
                    .tags(tags)
                    .description(description)
                    .register(registry);
        }
    }
}
