package dev.lockstep.doctor;

import dev.lockstep.doctor.internal.NoPrimary;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.CertificateValidity;
import dev.lockstep.topology.internal.NetworkThreads;
import io.lettuce.core.RedisCommandInterruptedException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Watches one deployment's topology, and runs the doctor's health checks on demand, as often as every second. All queries
 * are read-only, and checks for which the user lacks permission are skipped.
 *
 * <p>A check collects facts (the servers' replies), and evaluates rules on them, which yield findings. <em>State rules</em> find current
 * problems, such as an unreachable replica, and make up a snapshot. The other rules check the configuration ("set-up").
 */
public final class Observation implements AutoCloseable {

    static final int THREADS = 2;
    /** A running server answers or fails much sooner, but a JVM that has just started may be slow to notice. */
    private static final Duration FIRST_POLL_TIMEOUT = Duration.ofSeconds(10);
    /** Limits the wait for the replicas that a primary lists, since the watcher may never list them under the same address. */
    private static final Duration DISCOVERY_TIMEOUT = Duration.ofSeconds(2);

    private static final long POLL_MILLIS = 20;
    private static final long RECHECK_DELAY_MILLIS = 1_000;

    /** Together, long enough for a sentinel to have an overdue ping. */
    private static final int CONFIRMATION_ATTEMPTS = 6;

    private static final long CONFIRMATION_DELAY_MILLIS = 250;

    private final Deployment deployment;
    /** Null if the threads are shared through an {@link Observatory}. */
    private final @Nullable NetworkThreads threads;

    private final TopologyWatcher watcher;
    private final FactCollector collector;
    private @Nullable Long firstWaitNanos;

    /** Begins to watch; {@link #awaitPrimary} says whether there is a primary. */
    public Observation(Deployment deployment) {
        this.deployment = deployment;
        CertificateRecorder certificates = new CertificateRecorder();
        this.threads = NetworkThreads.start(THREADS, certificates);
        boolean opened = false;
        try {
            this.watcher = TopologyWatcher.openLater(deployment, threads.resources());
            opened = true;
        } finally {
            if (!opened) {
                threads.close();
            }
        }
        this.collector = new FactCollector(watcher, () -> certificates.snapshot(Instant.now()));
    }

    /** Uses a shared certificate recorder, whose entries are filtered to this deployment's addresses. */
    Observation(Deployment deployment, TopologyWatcher watcher, CertificateRecorder certificates) {
        this.deployment = deployment;
        this.threads = null;
        this.watcher = watcher;
        this.collector = new FactCollector(watcher, () -> {
            Map<NodeAddress, CertificateValidity> own = certificates.snapshot(Instant.now());
            own.keySet().retainAll(addresses());
            return own;
        });
    }

    private Set<NodeAddress> addresses() {
        Set<NodeAddress> addresses = new HashSet<>(deployment.seeds());
        watcher.sentinels().forEach(sentinel -> addresses.add(sentinel.address()));
        nodes().forEach(node -> addresses.add(node.address()));
        return addresses;
    }

    private Stream<Node> nodes() {
        return watcher.seen().shards().stream().flatMap(Shard::nodes);
    }

    /** Waits until the primaries have confirmed their role. Throws a {@link TopologyException} if none is found; watching continues. */
    public void awaitPrimary() {
        watcher.awaitPrimary();
    }

    /**
     * Tells whether the primary is known to be down, without waiting for the next one as {@link #awaitPrimary} does. Only sentinels can
     * confirm that; in a cluster the other primaries end that wait.
     *
     * @return the {@code no-primary} finding, if the sentinels have lost the primary too
     */
    public Optional<Finding> confirmedOutage() {
        if (deployment.mode() != Deployment.Mode.SENTINEL) {
            return Optional.empty();
        }
        long startNanos = System.nanoTime();
        while (watcher.seen().version() == 0 && (watcher.sentinels().isEmpty() || !areAllPolled())) {
            if (System.nanoTime() - startNanos > FIRST_POLL_TIMEOUT.toNanos()) {
                return Optional.empty();
            }
            pause(POLL_MILLIS);
        }
        if (watcher.seen().version() > 0 || watcher.sentinels().stream().noneMatch(SentinelView::reachable)) {
            return Optional.empty();
        }
        ObservedFacts facts =
                collector.collect(Rule.requiredQueries(Rule.stateRules()), /* thorough= */ false, System.nanoTime());
        return isOutageConfirmed(facts)
                ? Rule.evaluate(Rule.stateRules(), facts).stream()
                        .filter(finding -> finding.code().equals(NoPrimary.CODE))
                        .findFirst()
                : Optional.empty();
    }

    /** Whether the sentinels or the cluster miss a primary too. */
    private static boolean isOutageConfirmed(ObservedFacts facts) {
        return facts.shards().stream()
                .flatMap(shard -> FailoverForecast.of(facts, shard).stream())
                .anyMatch(forecast -> forecast.kind() != FailoverForecast.Kind.UNDETECTED);
    }

    /** The deployment's watcher; it ends with this observation. */
    public TopologyWatcher watcher() {
        return watcher;
    }

    /** Evaluates the state rules now. The first call waits briefly until every server has been polled. */
    public Snapshot snapshot() {
        ObservedFacts facts = collectFacts(Rule.stateRules());
        return snapshot(facts, Rule.evaluate(Rule.stateRules(), facts));
    }

    /**
     * As {@link #snapshot}, but reports only findings that two checks one second apart both show. This filters out transient states, such
     * as a late reply or a migrating slot.
     */
    public Snapshot settledSnapshot() {
        ObservedFacts first = collectStatePatiently();
        if (Rule.evaluate(Rule.stateRules(), first).isEmpty() && mayMissAReplica(first)) {
            pause(RECHECK_DELAY_MILLIS);
            first = collectStatePatiently();
        }
        if (Rule.evaluate(Rule.stateRules(), first).isEmpty()) {
            return snapshot(first, List.of());
        }
        pause(RECHECK_DELAY_MILLIS);
        ObservedFacts second = collectStatePatiently();
        return snapshot(second, Rule.persistentFindings(Rule.stateRules(), second, first));
    }

    /** A distant server may miss a poll before or during its queries. It is then queried again, with a longer timeout. */
    private ObservedFacts collectStatePatiently() {
        ObservedFacts facts = collectFacts(Rule.stateRules());
        boolean wasAbandoned = facts.shards().stream()
                .flatMap(ShardServers::all)
                .anyMatch(server -> (server.isReachable() || server.node().cause() == ProblemCause.SLOW_REPLY)
                        && server.queryStatus().errors().containsValue(FactCollector.NOT_REACHED));
        return wasAbandoned ? awaitConfirmedOutage().orElseGet(() -> collectFactsThoroughly(Rule.stateRules())) : facts;
    }

    /** Tells a frozen primary from a distant one. Waiting for its replies would delay the forecast of the failover by seconds. */
    private Optional<ObservedFacts> awaitConfirmedOutage() {
        for (int attempt = 0; attempt < CONFIRMATION_ATTEMPTS; attempt++) {
            ObservedFacts facts = collectFacts(Rule.stateRules());
            if (isOutageConfirmed(facts)) {
                return Optional.of(facts);
            }
            if (facts.shards().stream()
                    .allMatch(shard -> FailoverForecast.of(facts, shard).isEmpty())) {
                break;
            }
            pause(CONFIRMATION_DELAY_MILLIS);
        }
        return Optional.empty();
    }

    /** Between two failing full syncs a replica is not listed by its primary, and without sentinels no other server remembers it. */
    private boolean mayMissAReplica(ObservedFacts facts) {
        return watcher.deployment().mode() == Deployment.Mode.STANDALONE
                && facts.shards().stream().anyMatch(ShardServers::hasRepeatedFullSyncs);
    }

    /**
     * The findings about the configuration, which a snapshot omits. Takes a second. It tests no logins, since repeated rejections would
     * fill the servers' {@code ACL LOG}.
     */
    public Report setUpReport() {
        // Two samples of INFO are needed to measure write rates.
        ObservedFacts first = collector.collect(Set.of(Query.INFO), /* thorough= */ false, System.nanoTime());
        pause(RECHECK_DELAY_MILLIS);
        List<Rule> rules =
                Rule.all().stream().filter(rule -> !rule.isStateRule()).toList();
        ObservedFacts second = collectFacts(rules);
        return Report.of(deployment, rules, second, Rule.evaluate(rules, second.comparedWith(first)));
    }

    /**
     * Runs all rules, on both the current state and the configuration.
     *
     * @param awaitsFailover whether to wait up to the URI's timeout even for a primary that is known to be down
     */
    Report examine(boolean awaitsFailover) {
        try {
            if (awaitsFailover || confirmedOutage().isEmpty()) {
                awaitPrimary();
            }
        } catch (TopologyException e) {
            if (Thread.currentThread().isInterrupted()) {
                throw e;
            }
            // The servers that answer are examined anyway. A finding says why there is no primary.
        }
        ObservedFacts first = collectFactsThoroughly(Rule.stateRules());
        pause(RECHECK_DELAY_MILLIS);
        ObservedFacts second = collectFactsThoroughly(Rule.all());
        return Report.of(deployment, Rule.all(), second, Rule.persistentFindings(Rule.all(), second, first));
    }

    private static Snapshot snapshot(ObservedFacts facts, List<Finding> findings) {
        return new Snapshot(
                Instant.now(),
                facts.topology(),
                facts.sentinels().stream().map(Sentinel::view).toList(),
                findings.stream()
                        .filter(finding -> finding.severity() != Severity.NOTE)
                        .toList(),
                UncheckedRules.of(Rule.stateRules(), facts),
                findings.stream()
                        .filter(finding -> finding.code().equals(ClusterRules.SLOT_MIGRATION)
                                || finding.code().equals(ClusterRules.NODE_FAILED))
                        .toList());
    }

    /** Runs the queries that these rules need. */
    private ObservedFacts collectFacts(List<Rule> rules) {
        awaitDiscovery();
        return collector.collect(Rule.requiredQueries(rules), /* thorough= */ false, System.nanoTime());
    }

    /** Also tests logins, and queries servers that seem unreachable. */
    private ObservedFacts collectFactsThoroughly(List<Rule> rules) {
        awaitDiscovery();
        return collector.collect(Rule.requiredQueries(rules), /* thorough= */ true, System.nanoTime());
    }

    private void awaitDiscovery() {
        if (firstWaitNanos == null) {
            firstWaitNanos = System.nanoTime();
        }
        while ((!areReplicasDiscovered() && isWithin(DISCOVERY_TIMEOUT))
                || (!areAllPolled() && isWithin(FIRST_POLL_TIMEOUT))) {
            pause(POLL_MILLIS);
        }
    }

    private static void pause(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new RedisCommandInterruptedException(e);
        }
    }

    private boolean isWithin(Duration time) {
        return firstWaitNanos != null && System.nanoTime() - firstWaitNanos < time.toNanos();
    }

    private boolean areAllPolled() {
        return watcher.sentinels().stream().allMatch(SentinelView::wasProbed) && nodes().allMatch(Node::wasProbed);
    }

    /** Whether the topology has every replica that a primary lists. In a cluster the slot map lists them all. */
    private boolean areReplicasDiscovered() {
        return watcher.deployment().mode() == Deployment.Mode.CLUSTER
                || watcher.seen().shards().stream().allMatch(this::areReplicasDiscovered);
    }

    private boolean areReplicasDiscovered(Shard shard) {
        Node primary = shard.primary();
        if (primary == null || primary.info() == null) {
            return true;
        }
        Set<NodeAddress> listed = shard.replicas().stream().map(Node::address).collect(Collectors.toSet());
        // known() maps a host name or IP address to the address that the topology uses for that node.
        return primary.info().replicas().stream()
                .allMatch(replica -> listed.contains(watcher.known(replica.address())));
    }

    @Override
    public void close() {
        watcher.close();
        if (threads != null) {
            threads.close();
        }
    }
}
