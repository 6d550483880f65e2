package dev.lockstep.watch;

import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.Observatory;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Topology;
import dev.lockstep.watch.internal.alarm.Alarms;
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
import dev.lockstep.watch.internal.monitor.Censuses;
import dev.lockstep.watch.internal.monitor.CopyRules;
import dev.lockstep.watch.internal.monitor.Examiner;
import dev.lockstep.watch.internal.monitor.FollowedBackup;
import dev.lockstep.watch.internal.monitor.FollowedCopy;
import dev.lockstep.watch.internal.monitor.FollowedDeployment;
import dev.lockstep.watch.internal.monitor.HistoryStore;
import dev.lockstep.watch.internal.monitor.HistoryStore.Stored;
import dev.lockstep.watch.internal.monitor.ReplicaRules;
import dev.lockstep.watch.internal.monitor.Saver;
import dev.lockstep.watch.internal.web.Board;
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
 * Follows deployments, copies and backups until it is closed, and serves what it sees.
 *
 * <p>One thread owns the state. It takes a turn every second, and whenever a topology changes. It never waits for a server or a disk.
 */
public final class Watch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Watch.class);

    /** The polls fall on whole seconds of the monotonic clock. By this much later their answers are in. */
    private static final long AFTER_THE_POLLS = Duration.ofMillis(150).toNanos();

    /** A census costs several polls, so many servers are asked less often. */
    private static final long CENSUS_MILLIS_PER_SERVER = 50;

    private static final long LONGEST_CENSUS_MILLIS = 9_000;

    private static final long WRITE_POLL_MILLIS = 40;
    private static final long SECONDS_TO_END = 5;

    private final Clock clock = Clock.systemUTC();
    private final List<Acceptance> acceptances;
    private final HistoryStore store;
    private final Saver saver;
    private final Alarms alarms;
    private final Board board;
    private final WebServer server;
    private final Observatory observatory;
    private final ScheduledThreadPoolExecutor thread =
            new ScheduledThreadPoolExecutor(1, Threads.named("lockstep-watch"), new ThreadPoolExecutor.DiscardPolicy());
    private final ExecutorService askers = Executors.newCachedThreadPool(Threads.named("lockstep-asker"));

    private final Map<FollowedDeployment, Examiner> deployments = new LinkedHashMap<>();
    private final List<FollowedCopy> copies = new ArrayList<>();
    private final List<FollowedBackup> backups = new ArrayList<>();

    /** The findings by name, as of the last alarms. */
    private final Map<String, List<Issue>> alarmed = new HashMap<>();

    private volatile Duration censusInterval = FollowedDeployment.INTERVAL;
    private boolean awaitsWrites;
    private boolean willPublish;

    private Watch(WatchSettings settings, HistoryStore store) {
        Map<String, Stored> stored = new HashMap<>();
        settings.names().forEach(name -> stored.put(name, store.load(name)));
        this.store = store;
        this.acceptances = List.copyOf(settings.acceptances);
        this.saver = new Saver(store);
        this.alarms = new Alarms(settings.receivers, settings.names(), settings.alarmOn, settings.history, clock);
        this.board = new Board(state(List.of(), List.of(), List.of(), clock.millis()), clock, alarms::failed);
        this.server = new WebServer(settings.access.policy, board.routes());
        this.observatory = new Observatory();
        thread.execute(() -> {
            settings.deployments.forEach((name, deployment) ->
                    follow(name, deployment, stored.getOrDefault(name, Stored.EMPTY), settings.replicaLag));
            stored.forEach((name, each) -> alarmed.put(name, each.alarmed()));
            settings.copies.forEach((name, urls) -> {
                List<Issue> issues = stored.getOrDefault(name, Stored.EMPTY).present();
                copies.add(new FollowedCopy(name, urls, settings.access.policy::token, settings.copyLag, issues));
            });
            settings.backups.forEach((name, backup) -> {
                List<Issue> issues = stored.getOrDefault(name, Stored.EMPTY).present();
                backups.add(new FollowedBackup(name, backup, issues));
            });
            turn();
        });
        long interval = FollowedDeployment.INTERVAL.toNanos();
        long first = interval - Math.floorMod(System.nanoTime(), interval) + AFTER_THE_POLLS;
        var unused = thread.scheduleAtFixedRate(guarded(this::turn), first, interval, TimeUnit.NANOSECONDS);
    }

    /**
     * Begins to follow and to serve. No server needs to answer.
     *
     * @throws UncheckedIOException if the address or the folder cannot be used
     */
    public static Watch start(WatchSettings settings) {
        HistoryStore store = new HistoryStore(settings.history);
        try {
            return new Watch(settings, store);
        } catch (RuntimeException e) {
            store.close();
            throw e;
        }
    }

    /** The codes of the findings that only watch has. */
    public static List<String> codes() {
        return Stream.concat(
                        Stream.of(Loss.CODE, ReplicaRules.LAGGING, Examiner.NOT_EXAMINED), CopyRules.CODES.stream())
                .toList();
    }

    /**
     * Sends a test alarm to each receiver, and returns whether all took it. It uses neither the history nor the address of the page.
     *
     * @param lines gets a line about each receiver
     */
    public static boolean testAlarm(WatchSettings settings, Consumer<String> lines) throws InterruptedException {
        return Alarms.test(settings.receivers, Clock.systemUTC(), lines);
    }

    /** The address of the page. */
    public URI uri() {
        return server.uri();
    }

    private void follow(String name, Deployment deployment, Stored stored, Duration mostLag) {
        FollowedDeployment followed = new FollowedDeployment(
                name, deployment, stored, observatory, new Censuses(clock, () -> censusInterval), mostLag, clock);
        Examiner examiner = new Examiner(
                deployments.size(), followed, stored, askers, clock, () -> thread.execute(guarded(this::publishSoon)));
        deployments.put(followed, examiner);
        board.add(name, followed.history);
        followed.observation.watcher().addListener((before, after) -> {
            long now = clock.millis();
            thread.execute(guarded(() -> changed(followed, examiner, after, now)));
        });
    }

    private void turn() {
        long now = clock.millis();
        deployments
                .keySet()
                .forEach(each -> each.look(each.observation.watcher().seen(), now));
        int servers = servers();
        censusInterval = Duration.ofMillis(Math.min(
                LONGEST_CENSUS_MILLIS,
                Math.max(FollowedDeployment.INTERVAL.toMillis(), servers * CENSUS_MILLIS_PER_SERVER)));
        deployments.values().forEach(examiner -> examiner.duty(servers, now));
        copies.forEach(copy -> copy.duty(askers, clock));
        backups.forEach(backup -> backup.duty(askers, now));
        beginToAwaitWrites();
        publish();
    }

    private void changed(FollowedDeployment followed, Examiner examiner, Topology topology, long at) {
        followed.look(topology, at);
        examiner.duty(servers(), at);
        beginToAwaitWrites();
        publishSoon();
    }

    private int servers() {
        return deployments.keySet().stream()
                .mapToInt(FollowedDeployment::servers)
                .sum();
    }

    private void beginToAwaitWrites() {
        if (!awaitsWrites) {
            awaitWrites();
        }
    }

    private void awaitWrites() {
        boolean waited = awaitsWrites;
        awaitsWrites = false;
        for (FollowedDeployment each : deployments.keySet()) {
            awaitsWrites |= each.awaitWrites(clock.millis());
        }
        if (awaitsWrites) {
            later(this::awaitWrites);
        } else if (waited) {
            publishSoon();
        }
    }

    /** Many changes come together, as at the start. One state serves them all. */
    private void publishSoon() {
        if (!willPublish) {
            willPublish = true;
            later(this::publish);
        }
    }

    private void later(Runnable task) {
        var unused = thread.schedule(guarded(task), WRITE_POLL_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void publish() {
        willPublish = false;
        long now = clock.millis();
        for (FollowedDeployment each : deployments.keySet()) {
            each.takeEvents(thread.isShutdown())
                    .forEach(event -> alarms.event(each.name, event, each.label(event.shard()), now));
        }
        List<DeploymentState> states = new ArrayList<>();
        deployments.forEach((each, examiner) -> states.add(each.state(
                raiseAlarms(each.name, each.issues(examiner, now), each.news(), () -> each.stored(examiner), now),
                examiner)));
        board.show(state(
                states,
                copies.stream()
                        .map(FollowedCopy::view)
                        .map(view -> view.with(raiseAlarms(view.name(), view.findings(), now)))
                        .toList(),
                backups.stream()
                        .map(backup -> backup.view(raiseAlarms(backup.name, backup.issues(), now)))
                        .toList(),
                now));
    }

    /** For what has findings, but no history. */
    private Verdict raiseAlarms(String name, List<Issue> issues, long now) {
        return raiseAlarms(name, issues, 0, () -> Stored.of(History.Saved.EMPTY, issues, List.of()), now);
    }

    /** Raises the alarms for the issues that count, and has all saved. */
    private Verdict raiseAlarms(String name, List<Issue> issues, Object news, Supplier<Stored> content, long now) {
        Verdict verdict = Verdict.of(name, issues, acceptances, now);
        List<Issue> before = Objects.requireNonNull(alarmed.put(name, verdict.findings()));
        List<Issue> accepted =
                verdict.accepted().stream().map(WatchState.Accepted::finding).toList();
        alarms.findings(name, before, verdict.findings(), accepted, now);
        List<List<String>> identities = issues.stream().map(Issue::identity).toList();
        saver.offer(
                name,
                List.of(news, identities, verdict.accepted().size()),
                () -> content.get().with(verdict),
                now);
        return verdict;
    }

    private WatchState state(List<DeploymentState> states, List<CopyView> views, List<BackupView> folders, long now) {
        int worst = Stream.of(
                        states.stream().map(DeploymentState::findings),
                        views.stream().map(CopyView::findings),
                        folders.stream().map(BackupView::findings))
                .flatMap(each -> each)
                .mapToInt(Issue::worst)
                .max()
                .orElse(0);
        String version = Objects.requireNonNullElse(Watch.class.getPackage().getImplementationVersion(), "");
        boolean examined = states.size() + views.size() + folders.size() > 0
                && states.stream().allMatch(DeploymentState::examined)
                && views.stream().allMatch(CopyView::examined)
                && folders.stream().allMatch(BackupView::examined);
        AlarmView sent = alarms.view();
        return new WatchState(
                1,
                version,
                Instant.ofEpochMilli(now),
                Issue.health(worst),
                examined,
                worstFirst(states, DeploymentState::findings),
                worstFirst(views, CopyView::findings),
                worstFirst(folders, BackupView::findings),
                sent.alarms(),
                sent.receivers());
    }

    private static <T> List<T> worstFirst(List<T> all, Function<T, List<Issue>> findings) {
        Comparator<List<Issue>> worse = Comparator.comparingInt(Issue::worst)
                .thenComparing(issues -> issues.stream().anyMatch(Issue::isLoss));
        return all.stream()
                .sorted(Comparator.comparing(findings, worse.reversed()))
                .toList();
    }

    private static Runnable guarded(Runnable task) {
        return () -> {
            try {
                task.run();
            } catch (RuntimeException e) {
                LOG.warn("A turn of watch failed, and the next one follows: {}", e.toString(), e);
            }
        };
    }

    /** Saves the history, and ends all threads and connections. */
    @Override
    public void close() {
        server.close();
        thread.shutdownNow();
        Threads.awaitEnd(thread, SECONDS_TO_END);
        askers.shutdownNow();
        Threads.awaitEnd(askers, SECONDS_TO_END);
        publish();
        saver.close();
        observatory.close();
        alarms.close();
        store.close();
    }
}
