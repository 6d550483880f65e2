package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Observation;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.Snapshot;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Texts;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Schedules the health checks of {@code lockstep doctor} for one deployment, and holds their findings. An examination checks the current
 * state, and occasionally also the configuration. It is far more expensive than topology polling, so it runs only after a change, or at an
 * interval that grows with the number of servers.
 */
public final class DoctorScheduler {

    public static final String NOT_EXAMINED = "not-examined";

    private static final Logger LOG = LoggerFactory.getLogger(DoctorScheduler.class);

    private static final long MIN_INTERVAL_MILLIS = 2_000;
    private static final long FAILOVER_INTERVAL_MILLIS = 1_000;
    private static final long INTERVAL_MILLIS_PER_SERVER = 300;
    private static final long CHANGE_DELAY_MILLIS_PER_SERVER = 10;

    /** A JVM that has just started needs seconds to find the primary. An alarm in that time would be false. */
    private static final long STARTUP_GRACE_MILLIS = 10_000;

    /** Staggers the deployments' first examinations, which would delay topology polling if they all ran at once. */
    private static final long STAGGER_MILLIS = 300;

    /** Settings change seldom, so they are read only at every twelfth interval, and at most once a minute. */
    private static final int INTERVALS_PER_CONFIG_CHECK = 12;

    private static final long MIN_CONFIG_INTERVAL_MILLIS = 60_000;

    /** An examination that is overdue by this much is reported as hanging or failing. */
    private static final long OVERDUE_MILLIS = 60_000;

    private final DeploymentMonitor monitor;
    private final Observation observation;
    private final TopologyWatcher watcher;

    private final Executor executor;
    private final Clock clock;
    private final Runnable onFindingsChanged;
    private final long firstRunAtMillis;
    private final AtomicBoolean running = new AtomicBoolean();

    private volatile List<Issue> stateIssues;
    private volatile List<Issue> configIssues;
    private volatile List<Issue> issues;
    private volatile List<NotChecked> stateNotChecked = List.of();
    private volatile List<NotChecked> configNotChecked = List.of();
    private volatile boolean examined;
    private volatile boolean configCheckRetried;
    /** When the last examination ended; 0 before the first. */
    private volatile long stateCheckedAtMillis;

    private volatile long configCheckedAtMillis;

    /** For how long this process has waited for an examination to succeed. Time in which it was suspended does not count. */
    private final AtomicLong millisSinceSuccess = new AtomicLong();

    private long lastPollMillis;
    private long intervalMillis = MIN_INTERVAL_MILLIS;

    private List<Object> lastFingerprint = List.of();

    /**
     * @param deploymentIndex staggers the first examination
     * @param onFindingsChanged runs after an examination whose findings should be published at once
     */
    public DoctorScheduler(
            int deploymentIndex,
            DeploymentMonitor monitor,
            HistoryStore.Stored stored,
            Executor executor,
            Clock clock,
            Runnable onFindingsChanged) {
        this.monitor = monitor;
        this.observation = monitor.observation;
        this.watcher = observation.watcher();
        this.stateIssues = stored.present();
        this.configIssues = stored.setUp();
        this.issues = Issue.union(stateIssues, configIssues);
        this.executor = executor;
        this.clock = clock;
        this.onFindingsChanged = onFindingsChanged;
        this.firstRunAtMillis = clock.millis() + deploymentIndex * STAGGER_MILLIS;
    }

    /**
     * Starts an examination if one is due.
     *
     * @param totalServers the number of servers in all monitored deployments
     */
    public void poll(int totalServers, long nowMillis) {
        // Unlike current(), seen() lists the polled nodes even before a primary is verified.
        Topology topology = watcher.seen();
        millisSinceSuccess.addAndGet(
                Math.min(Math.abs(nowMillis - lastPollMillis), 2 * DeploymentMonitor.INTERVAL.toMillis()));
        lastPollMillis = nowMillis;
        if (stateCheckedAtMillis == 0
                && nowMillis < firstRunAtMillis + (topology.version() == 0 ? STARTUP_GRACE_MILLIS : 0)) {
            return;
        }
        intervalMillis = Math.max(MIN_INTERVAL_MILLIS, totalServers * INTERVAL_MILLIS_PER_SERVER);
        List<Object> fingerprint = fingerprint();
        long ownServers = topology.shards().stream().flatMap(Shard::nodes).count();
        // Examine soon after a change, and otherwise at the regular interval. Until a primary is found (topology
        // version 0), changes cannot be detected, so the minimum interval applies.
        long delayMillis;
        if (!fingerprint.equals(lastFingerprint)) {
            delayMillis = ownServers * CHANGE_DELAY_MILLIS_PER_SERVER;
        } else if (topology.version() == 0) {
            delayMillis = MIN_INTERVAL_MILLIS;
        } else if (monitor.awaitsFailover(issues, nowMillis)) {
            // The advice to wait counts down, and turns into manual steps once the failover is overdue.
            delayMillis = Math.max(FAILOVER_INTERVAL_MILLIS, ownServers * CHANGE_DELAY_MILLIS_PER_SERVER);
        } else {
            delayMillis = intervalMillis;
        }
        if (Math.abs(nowMillis - stateCheckedAtMillis) >= delayMillis && running.compareAndSet(false, true)) {
            lastFingerprint = fingerprint;
            boolean includeConfig = Math.abs(nowMillis - configCheckedAtMillis)
                    >= Math.max(MIN_CONFIG_INTERVAL_MILLIS, intervalMillis * INTERVALS_PER_CONFIG_CHECK);
            executor.execute(() -> examine(includeConfig));
        }
    }

    /** A value that changes with the topology, with a primary's acceptance of writes, or with a sentinel's view. */
    private List<Object> fingerprint() {
        return List.of(
                watcher.seen().version(),
                monitor.writeHealthFingerprints(),
                watcher.sentinels().stream()
                        .map(view -> view.reachable() + " " + view.primary() + " " + view.flags())
                        .toList());
    }

    private void examine(boolean includeConfig) {
        try {
            Snapshot snapshot = observation.settledSnapshot();
            List<Finding> findings = Stream.concat(snapshot.findings().stream(), snapshot.notes().stream())
                    .toList();
            List<Issue> before = stateIssues;
            stateNotChecked = snapshot.notChecked();
            stateIssues = Issue.fromFindings(
                    stateIssues,
                    retention(snapshot.topology(), snapshot.sentinels())
                            .mergeStateFindings(stateIssues, findings, stateNotChecked),
                    clock.millis());
            issues = Issue.union(stateIssues, configIssues);
            boolean changed = !examined || !stateIssues.equals(before);
            examined = true;
            millisSinceSuccess.set(0);
            if (changed) {
                onFindingsChanged.run();
            }
            // The configuration rules would mistake a missing primary for a missing setting.
            if (includeConfig && hasPrimaries()) {
                examineConfig();
            }
        } catch (RuntimeException e) {
            if (!Thread.currentThread().isInterrupted()) {
                LOG.warn("Health check failed and will be retried: {}", e.toString(), e);
            }
        } finally {
            stateCheckedAtMillis = clock.millis();
            running.set(false);
        }
    }

    private void examineConfig() {
        Report report = observation.setUpReport();
        // A server may have been restarting, so newly skipped checks are retried once, without delay.
        boolean hasNewGaps = !configNotChecked.containsAll(report.notChecked());
        configNotChecked = report.notChecked();
        List<Finding> findings = retention(watcher.seen(), watcher.sentinels())
                .mergeConfigFindings(configIssues, report.findings(), configNotChecked);
        configIssues = Issue.fromFindings(configIssues, findings, clock.millis());
        issues = Issue.union(stateIssues, configIssues);
        // 0 makes the configuration check due at the next examination.
        configCheckedAtMillis = hasNewGaps && !configCheckRetried ? 0 : clock.millis();
        configCheckRetried = configCheckedAtMillis == 0;
    }

    private boolean hasPrimaries() {
        return watcher.current().shards().stream()
                .anyMatch(shard -> shard.primary() != null && shard.primary().reachable());
    }

    private FindingRetention retention(Topology topology, List<SentinelView> sentinels) {
        return new FindingRetention(topology, sentinels, monitor.history.data.shardCount(), monitor.knownReplicas());
    }

    /** Returns a warning if examinations have been failing or hanging, since all other findings are then out of date. */
    Optional<Finding> overdueFinding() {
        if (millisSinceSuccess.get() < intervalMillis + OVERDUE_MILLIS) {
            return Optional.empty();
        }
        Finding.Text text = new Finding.Text(
                Texts.location("the deployment"),
                Message.of("watch.not-examined.problem"),
                Message.of("watch.not-examined.risk"),
                Message.of("watch.not-examined.fix"));
        return Optional.of(Finding.of(NOT_EXAMINED, Severity.WARN, null, null, text));
    }

    boolean isExamined() {
        return examined;
    }

    List<NotChecked> notChecked() {
        return Stream.concat(stateNotChecked.stream(), configNotChecked.stream())
                .toList();
    }

    /** Worst first. */
    List<Issue> issues() {
        return issues;
    }

    HistoryStore.Stored stored(History.Saved history) {
        return HistoryStore.Stored.of(history, stateIssues, configIssues);
    }
}
