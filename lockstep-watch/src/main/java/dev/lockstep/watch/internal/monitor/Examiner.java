package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Observation;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.Snapshot;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Issue;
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
 * Has the doctor examine one deployment: after each change, and else at an interval that grows with the number of servers. The doctor's
 * questions cost far more than the poll of every second.
 */
public final class Examiner {

    public static final String NOT_EXAMINED = "not-examined";

    private static final Logger LOG = LoggerFactory.getLogger(Examiner.class);

    private static final long SHORTEST_INTERVAL = 2_000;
    private static final long INTERVAL_PER_SERVER = 300;
    private static final long REST_PER_SERVER = 10;

    /** A JVM that has just started needs seconds to find the primary. An alarm in that time would be false. */
    private static final long PATIENCE_AT_START = 10_000;

    /** Between the first examinations of two deployments. All at once would delay the polls. */
    private static final long STAGGER = 300;

    /** Settings change seldom, so they are read only at every twelfth interval, and at most once a minute. */
    private static final int SET_UP_EVERY = 12;

    private static final long SHORTEST_SET_UP_INTERVAL = 60_000;

    /** An examination that is this much overdue hangs or fails. */
    private static final long OVERDUE = 60_000;

    private final FollowedDeployment followed;
    private final Observation observation;
    private final Executor threads;
    private final Clock clock;
    private final Runnable done;
    private final long firstAt;
    private final AtomicBoolean running = new AtomicBoolean();

    private volatile List<Issue> present;
    private volatile List<Issue> setUp;
    private volatile List<Issue> issues;
    private volatile List<NotChecked> presentNotChecked = List.of();
    private volatile List<NotChecked> setUpNotChecked = List.of();
    private volatile boolean examined;
    private volatile boolean repeated;
    private volatile long presentAt;
    private volatile long setUpAt;

    /** For how long this process has waited for an examination to succeed. Time in which it was suspended does not count. */
    private final AtomicLong waited = new AtomicLong();

    private long lastDuty;
    private long interval = SHORTEST_INTERVAL;

    private List<Object> seen = List.of();

    /**
     * @param place how many deployments come before this one
     * @param done runs after an examination whose findings must not wait for the next turn
     */
    public Examiner(
            int place,
            FollowedDeployment followed,
            HistoryStore.Stored stored,
            Executor threads,
            Clock clock,
            Runnable done) {
        this.followed = followed;
        this.observation = followed.observation;
        this.present = stored.present();
        this.setUp = stored.setUp();
        this.issues = Issue.together(present, setUp);
        this.threads = threads;
        this.clock = clock;
        this.done = done;
        this.firstAt = clock.millis() + place * STAGGER;
    }

    /** @param servers how many this process follows, in all deployments */
    public void duty(int servers, long now) {
        Topology topology = observation.watcher().seen();
        waited.addAndGet(Math.min(Math.abs(now - lastDuty), 2 * FollowedDeployment.INTERVAL.toMillis()));
        lastDuty = now;
        if (presentAt == 0 && now < firstAt + (topology.version() == 0 ? PATIENCE_AT_START : 0)) {
            return;
        }
        interval = Math.max(SHORTEST_INTERVAL, servers * INTERVAL_PER_SERVER);
        List<Object> structure = structure();
        long own = topology.shards().stream().flatMap(Shard::nodes).count();
        // Without a primary a topology has no versions, so its changes are unknown.
        long wait = !structure.equals(seen)
                ? own * REST_PER_SERVER
                : topology.version() == 0 ? SHORTEST_INTERVAL : interval;
        if (Math.abs(now - presentAt) >= wait && running.compareAndSet(false, true)) {
            seen = structure;
            boolean withSetUp = Math.abs(now - setUpAt) >= Math.max(SHORTEST_SET_UP_INTERVAL, interval * SET_UP_EVERY);
            threads.execute(() -> examine(withSetUp));
        }
    }

    private List<Object> structure() {
        return List.of(
                observation.watcher().seen().version(),
                followed.healthOfPrimaries(),
                observation.watcher().sentinels().stream()
                        .map(view -> view.reachable() + " " + view.primary() + " " + view.flags())
                        .toList());
    }

    private void examine(boolean withSetUp) {
        try {
            Snapshot snapshot = observation.settledSnapshot();
            List<Issue> before = present;
            presentNotChecked = snapshot.notChecked();
            present = Issue.following(
                    present,
                    undecided(snapshot.topology(), snapshot.sentinels())
                            .ofPresent(present, snapshot.findings(), presentNotChecked),
                    clock.millis());
            issues = Issue.together(present, setUp);
            boolean news = !examined || !present.equals(before);
            examined = true;
            waited.set(0);
            if (news) {
                done.run();
            }
            // The rules about the set-up would take a missing primary for a missing setting.
            if (withSetUp && hasPrimaries()) {
                Report report = observation.setUpReport();
                // A server that was restarting may have missed the questions, so a new gap is tried again at once.
                boolean again = !setUpNotChecked.containsAll(report.notChecked());
                setUpNotChecked = report.notChecked();
                setUp = Issue.following(
                        setUp,
                        undecided(
                                        observation.watcher().seen(),
                                        observation.watcher().sentinels())
                                .ofSetUp(setUp, report.findings(), setUpNotChecked),
                        clock.millis());
                issues = Issue.together(present, setUp);
                setUpAt = again && !repeated ? 0 : clock.millis();
                repeated = setUpAt == 0;
            }
        } catch (RuntimeException e) {
            if (!Thread.currentThread().isInterrupted()) {
                LOG.warn("An examination failed, and will be repeated: {}", e.toString(), e);
            }
        } finally {
            presentAt = clock.millis();
            running.set(false);
        }
    }

    private boolean hasPrimaries() {
        return observation.watcher().current().shards().stream()
                .anyMatch(shard -> shard.primary() != null && shard.primary().reachable());
    }

    private Undecided undecided(Topology topology, List<SentinelView> sentinels) {
        return new Undecided(topology, sentinels, followed.history.data.shards(), followed.knownReplicas());
    }

    /** A finding if the examinations fail or hang, since the findings are old then. */
    Optional<Finding> overdue() {
        return waited.get() < interval + OVERDUE
                ? Optional.empty()
                : Optional.of(new Finding(
                        NOT_EXAMINED,
                        Severity.WARN,
                        "the deployment",
                        null,
                        null,
                        "watch has not been able to examine the deployment for more than a minute",
                        "Its findings are old, and a new problem raises no alarm",
                        "Read the log of watch, and check its load. Run lockstep doctor to see the present state"));
    }

    boolean isExamined() {
        return examined;
    }

    List<NotChecked> notChecked() {
        return Stream.concat(presentNotChecked.stream(), setUpNotChecked.stream())
                .toList();
    }

    /** Worst first. */
    List<Issue> issues() {
        return issues;
    }

    HistoryStore.Stored stored(History.Saved history) {
        return HistoryStore.Stored.of(history, present, setUp);
    }
}
