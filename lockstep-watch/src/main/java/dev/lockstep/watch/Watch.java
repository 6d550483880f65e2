package dev.lockstep.watch;

import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.Observatory;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Topology;
import dev.lockstep.watch.internal.alarm.AlarmDispatcher;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.io.Threads;
import dev.lockstep.watch.internal.model.AlarmView;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.model.Verdict;
import dev.lockstep.watch.internal.model.WatchState;
import dev.lockstep.watch.internal.model.WatchState.BackupView;
import dev.lockstep.watch.internal.model.WatchState.CopyView;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import dev.lockstep.watch.internal.monitor.BackupMonitor;
import dev.lockstep.watch.internal.monitor.CopyMonitor;
import dev.lockstep.watch.internal.monitor.CopyRules;
import dev.lockstep.watch.internal.monitor.DataSampleBuffer;
import dev.lockstep.watch.internal.monitor.DeploymentMonitor;
import dev.lockstep.watch.internal.monitor.DoctorScheduler;
import dev.lockstep.watch.internal.monitor.HistorySaver;
import dev.lockstep.watch.internal.monitor.HistoryStore;
import dev.lockstep.watch.internal.monitor.HistoryStore.Stored;
import dev.lockstep.watch.internal.monitor.ReplicaRules;
import dev.lockstep.watch.internal.web.StateEndpoints;
import dev.lockstep.watch.internal.web.WebServer;
import java.io.UncheckedIOException;
import java.net.URI;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The monitoring service behind {@code lockstep watch}. It monitors Redis deployments, copies and backups, serves their state over HTTP,
 * and raises alarms for findings. The "doctor" runs the health checks of {@code lockstep doctor}.
 *
 * <p>One thread owns the state. It updates it every second and on each topology change, and never blocks on a server or a disk.
 */
public final class Watch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Watch.class);

    /** Servers are polled on whole seconds of the monotonic clock. Each cycle runs this much later, when the replies have arrived. */
    private static final long CYCLE_OFFSET_NANOS = Duration.ofMillis(150).toNanos();

    /** Sampling a primary's key counts costs as much as several polls, so the interval grows with the number of servers. */
    private static final long SAMPLE_MILLIS_PER_SERVER = 50;

    private static final long MAX_SAMPLE_INTERVAL_MILLIS = 9_000;

    private static final long WRITE_POLL_MILLIS = 40;
    private static final long SHUTDOWN_TIMEOUT_SECONDS = 5;

    private final Clock clock = Clock.systemUTC();
    /** The user's {@code --accept} rules, which silence matching findings. */
    private final List<Acceptance> acceptances;

    private final HistoryStore store;
    private final HistorySaver saver;
    private final AlarmDispatcher alarms;
    private final StateEndpoints endpoints;
    private final WebServer server;
    /** Owns the connections to all monitored deployments. */
    private final Observatory observatory;

    private final ScheduledThreadPoolExecutor loop = new ScheduledThreadPoolExecutor(
            1, Threads.daemonFactory("lockstep-watch"), new ThreadPoolExecutor.DiscardPolicy());
    private final ExecutorService ioExecutor = Executors.newCachedThreadPool(Threads.daemonFactory("lockstep-asker"));

    /** For each deployment, the monitor that tracks its topology, and the scheduler of its health checks. */
    private final Map<DeploymentMonitor, DoctorScheduler> deployments = new LinkedHashMap<>();

    private final List<CopyMonitor> copies = new ArrayList<>();
    private final List<BackupMonitor> backups = new ArrayList<>();

    /** The findings last passed to the alarm dispatcher, by the name of the deployment, copy or backup. */
    private final Map<String, List<Issue>> alarmedByName = new HashMap<>();

    private volatile Duration sampleInterval = DeploymentMonitor.INTERVAL;
    private boolean pollingFirstWrites;
    private boolean publishScheduled;

    private Watch(WatchSettings settings, HistoryStore store) {
        Map<String, Stored> stored = new HashMap<>();
        settings.names().forEach(name -> stored.put(name, store.load(name)));
        this.store = store;
        this.acceptances = List.copyOf(settings.acceptances);
        this.saver = new HistorySaver(store);
        this.alarms = new AlarmDispatcher(
                settings.receivers, settings.names(), settings.alarmOn, settings.historyFolder, clock);
        this.endpoints = new StateEndpoints(
                buildState(List.of(), List.of(), List.of(), clock.millis()), clock, alarms::failedCount);
        this.server = new WebServer(settings.access.policy, endpoints.routes());
        this.observatory = new Observatory();
        loop.execute(() -> {
            settings.deployments.forEach((name, deployment) ->
                    addDeployment(name, deployment, stored.getOrDefault(name, Stored.EMPTY), settings.replicaLag));
            stored.forEach((name, each) -> alarmedByName.put(name, each.alarmedIssues()));
            settings.copies.forEach((name, urls) -> {
                List<Issue> issues = stored.getOrDefault(name, Stored.EMPTY).present();
                copies.add(new CopyMonitor(name, urls, settings.access.policy::token, settings.copyLag, issues));
            });
            settings.backups.forEach((name, backup) -> {
                List<Issue> issues = stored.getOrDefault(name, Stored.EMPTY).present();
                backups.add(new BackupMonitor(name, backup, issues));
            });
            runCycle();
        });
        long intervalNanos = DeploymentMonitor.INTERVAL.toNanos();
        long initialDelayNanos = intervalNanos - Math.floorMod(System.nanoTime(), intervalNanos) + CYCLE_OFFSET_NANOS;
        var _ = loop.scheduleAtFixedRate(
                loggingFailures(this::runCycle), initialDelayNanos, intervalNanos, TimeUnit.NANOSECONDS);
    }

    /**
     * Starts monitoring and serving. No Redis server needs to be reachable.
     *
     * @throws UncheckedIOException if the listen address or the history folder cannot be used
     */
    public static Watch start(WatchSettings settings) {
        HistoryStore store = new HistoryStore(settings.historyFolder);
        try {
            return new Watch(settings, store);
        } catch (RuntimeException e) {
            store.close();
            throw e;
        }
    }

    /** The codes of the findings that watch reports in addition to those of {@code lockstep doctor}. */
    public static List<String> codes() {
        return Stream.concat(
                        Stream.of(Loss.CODE, ReplicaRules.LAGGING, DoctorScheduler.NOT_EXAMINED),
                        CopyRules.CODES.stream())
                .toList();
    }

    /**
     * Sends a test alarm to each receiver, and returns whether all accepted it. It neither opens the history folder nor starts the HTTP
     * server.
     *
     * @param lines receives one result line per receiver
     */
    public static boolean testAlarm(WatchSettings settings, Consumer<String> lines) throws InterruptedException {
        return AlarmDispatcher.sendTestAlarm(settings.receivers, Clock.systemUTC(), lines);
    }

    /** The address of the page. */
    public URI uri() {
        return server.uri();
    }

    private void addDeployment(String name, Deployment deployment, Stored stored, Duration maxLag) {
        DeploymentMonitor monitor = new DeploymentMonitor(
                name,
                deployment,
                stored,
                observatory,
                new DataSampleBuffer(clock, () -> sampleInterval),
                maxLag,
                clock);
        DoctorScheduler doctor = new DoctorScheduler(
                deployments.size(),
                monitor,
                stored,
                ioExecutor,
                clock,
                () -> loop.execute(loggingFailures(this::publishSoon)));
        deployments.put(monitor, doctor);
        endpoints.addHistory(name, monitor.history);
        monitor.observation.watcher().addListener((_, after) -> {
            long nowMillis = clock.millis();
            loop.execute(loggingFailures(() -> onTopologyChanged(monitor, doctor, after, nowMillis)));
        });
    }

    /** Passes each deployment's latest topology to its monitor, starts the background checks that are due, and publishes the state. */
    private void runCycle() {
        long nowMillis = clock.millis();
        deployments
                .keySet()
                .forEach(each -> each.update(each.observation.watcher().seen(), nowMillis));
        int serverCount = serverCount();
        sampleInterval = Duration.ofMillis(Math.clamp(
                serverCount * SAMPLE_MILLIS_PER_SERVER,
                DeploymentMonitor.INTERVAL.toMillis(),
                MAX_SAMPLE_INTERVAL_MILLIS));
        deployments.values().forEach(doctor -> doctor.poll(serverCount, nowMillis));
        copies.forEach(copy -> copy.poll(ioExecutor, clock));
        backups.forEach(backup -> backup.poll(ioExecutor, nowMillis));
        startPollingFirstWrites();
        publish();
    }

    private void onTopologyChanged(
            DeploymentMonitor monitor, DoctorScheduler doctor, Topology topology, long atMillis) {
        monitor.update(topology, atMillis);
        doctor.poll(serverCount(), atMillis);
        startPollingFirstWrites();
        publishSoon();
    }

    private int serverCount() {
        return deployments.keySet().stream()
                .mapToInt(DeploymentMonitor::serverCount)
                .sum();
    }

    private void startPollingFirstWrites() {
        if (!pollingFirstWrites) {
            pollFirstWrites();
        }
    }

    /** Polls newly promoted primaries rapidly until their first write, to measure when the outage ended. */
    private void pollFirstWrites() {
        boolean wasPolling = pollingFirstWrites;
        pollingFirstWrites = false;
        for (DeploymentMonitor each : deployments.keySet()) {
            pollingFirstWrites |= each.pollForFirstWrites(clock.millis());
        }
        if (pollingFirstWrites) {
            scheduleSoon(this::pollFirstWrites);
        } else if (wasPolling) {
            publishSoon();
        }
    }

    /** Coalesces a burst of changes, as at startup, into one published state. */
    private void publishSoon() {
        if (!publishScheduled) {
            publishScheduled = true;
            scheduleSoon(this::publish);
        }
    }

    private void scheduleSoon(Runnable task) {
        var _ = loop.schedule(loggingFailures(task), WRITE_POLL_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Raises the alarms for new events and changed findings, and passes a new snapshot to the HTTP endpoints. */
    private void publish() {
        publishScheduled = false;
        long nowMillis = clock.millis();
        for (DeploymentMonitor each : deployments.keySet()) {
            each.takeEvents(loop.isShutdown())
                    .forEach(event -> alarms.onEvent(each.name, event, each.label(event.shard()), nowMillis));
        }
        List<DeploymentState> states = new ArrayList<>();
        deployments.forEach((each, doctor) -> states.add(each.state(
                raiseAlarms(
                        each.name,
                        each.issues(doctor, nowMillis),
                        each.changeToken(),
                        () -> each.stored(doctor),
                        nowMillis),
                doctor)));
        endpoints.publish(buildState(
                states,
                copies.stream()
                        .map(CopyMonitor::view)
                        .map(view -> view.with(raiseAlarms(view.name(), view.findings(), nowMillis)))
                        .toList(),
                backups.stream()
                        .map(backup -> backup.view(raiseAlarms(backup.name, backup.issues(), nowMillis)))
                        .toList(),
                nowMillis));
    }

    /** The variant for copies and backups. They save only their issues, so their change token is a constant. */
    private Verdict raiseAlarms(String name, List<Issue> issues, long nowMillis) {
        return raiseAlarms(name, issues, 0, () -> Stored.of(History.Saved.EMPTY, issues, List.of()), nowMillis);
    }

    /**
     * Raises alarms for the issues that the user has not accepted (silenced), and saves the state if that is due.
     *
     * @param changeToken triggers an immediate save when it differs from the previous call's
     * @return the issues, split into alarming and accepted ones
     */
    private Verdict raiseAlarms(
            String name, List<Issue> issues, Object changeToken, Supplier<Stored> content, long nowMillis) {
        Verdict verdict = Verdict.of(name, issues, acceptances, nowMillis);
        List<Issue> before = Objects.requireNonNull(alarmedByName.put(name, verdict.findings()));
        List<Issue> accepted =
                verdict.accepted().stream().map(WatchState.Accepted::finding).toList();
        alarms.updateFindings(name, before, verdict.findings(), accepted, nowMillis);
        List<List<String>> identities = issues.stream().map(Issue::identity).toList();
        saver.saveIfDue(
                name,
                List.of(changeToken, identities, verdict.accepted().size()),
                () -> content.get().with(verdict),
                nowMillis);
        return verdict;
    }

    private WatchState buildState(
            List<DeploymentState> states, List<CopyView> copyViews, List<BackupView> backupViews, long nowMillis) {
        int worst = Stream.of(
                        states.stream().map(DeploymentState::findings),
                        copyViews.stream().map(CopyView::findings),
                        backupViews.stream().map(BackupView::findings))
                .flatMap(each -> each)
                .mapToInt(Issue::worstRank)
                .max()
                .orElse(0);
        String version = Objects.requireNonNullElse(Watch.class.getPackage().getImplementationVersion(), "");
        // "Examined" means checked at least once.
        boolean examined = states.size() + copyViews.size() + backupViews.size() > 0
                && states.stream().allMatch(DeploymentState::examined)
                && copyViews.stream().allMatch(CopyView::examined)
                && backupViews.stream().allMatch(BackupView::examined);
        AlarmView alarmView = alarms.view();
        return new WatchState(
                1,
                version,
                Instant.ofEpochMilli(nowMillis),
                Issue.health(worst),
                examined,
                worstFirst(states, DeploymentState::findings),
                worstFirst(copyViews, CopyView::findings),
                worstFirst(backupViews, BackupView::findings),
                alarmView.alarms(),
                alarmView.receivers());
    }

    private static <T> List<T> worstFirst(List<T> all, Function<T, List<Issue>> findings) {
        Comparator<List<Issue>> worse = Comparator.comparingInt(Issue::worstRank)
                .thenComparing(issues -> issues.stream().anyMatch(Issue::isLoss));
        return all.stream()
                .sorted(Comparator.comparing(findings, worse.reversed()))
                .toList();
    }

    private static Runnable loggingFailures(Runnable task) {
        return () -> {
            try {
                task.run();
            } catch (RuntimeException e) {
                LOG.warn("Monitoring cycle failed and will be retried: {}", e.toString(), e);
            }
        };
    }

    /** Saves the history, and ends all threads and connections. */
    @Override
    public void close() {
        server.close();
        loop.shutdownNow();
        Threads.awaitTermination(loop, SHUTDOWN_TIMEOUT_SECONDS);
        ioExecutor.shutdownNow();
        Threads.awaitTermination(ioExecutor, SHUTDOWN_TIMEOUT_SECONDS);
        publish();
        saver.close();
        observatory.close();
        alarms.close();
        store.close();
    }
}
