package dev.lockstep.drill;

import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * A drill of caches beside a database, in which both the database and the Redis servers fail. Four caches run at once: two of
 * Lockstep's and two controls. Judges find where a cache and the database disagreed, and whether writers recovered from a database
 * fault about as soon as writers without a cache.
 *
 * <pre>{@code
 * DatabaseResult result = new DatabaseDrill(DatabaseDrillSettings.random(DrillSettings.Topology.SENTINEL, 7)).run();
 * DatabaseReport.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts servers of its own on 127.0.0.1 and leaves nothing behind. Not thread-safe.
 */
public final class DatabaseDrill {
    private static final long SAMPLE_NANOS = 100_000_000;

    /** Longer than any delayed work that began before the last call. */
    private static final long QUIET_MILLIS = 1_500;

    private final DatabaseDrillSettings settings;
    private final List<CachedSubject> subjects;
    private DrillListener listener = new DrillListener() {};

    public DatabaseDrill(DatabaseDrillSettings settings) {
        this(
                settings,
                CachedSubject.all().stream()
                        .filter(subject -> settings.database().controls() || !subject.isControl())
                        .toList());
    }

    DatabaseDrill(DatabaseDrillSettings settings, List<CachedSubject> subjects) {
        this.settings = settings;
        this.subjects = List.copyOf(subjects);
    }

    /** Sets the listener that receives the drill's progress. */
    public DatabaseDrill listener(DrillListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Runs the drill. That takes about the configured duration, plus the time that the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public DatabaseResult run() throws InterruptedException {
        listener.onPhase("starting servers");
        LoggerFactory.getILoggerFactory(); // SLF4J warns if two threads initialize it at once
        CompletableFuture<DrillDatabase> starting =
                CompletableFuture.supplyAsync(() -> DrillDatabase.start(settings.database(), subjects.size() + 1));
        try (Execution execution = new Execution()) {
            return execution.play(Waiter.join(starting));
        } finally {
            starting.thenAccept(DrillDatabase::close).exceptionally(e -> null).join();
        }
    }

    /** The servers, the caches and the faults of one run. */
    private final class Execution implements AutoCloseable {
        private final DrilledServers servers =
                DrilledServers.start(settings.topology(), settings.serverBin(), System::nanoTime, listener);
        private final List<CacheRun> runs = new ArrayList<>();
        /** The runs of the caches, and last the writers without a cache. */
        private final List<CacheRun> all = new ArrayList<>();

        private final List<KeyDeleter> deleters = new ArrayList<>();
        private long sampled;
        private String version = "";

        DatabaseResult play(DrillDatabase database) throws InterruptedException {
            listener.onPhase("connecting caches");
            String redis = servers.deployment().uri();
            for (int i = 0; i < subjects.size(); i++) {
                runs.add(new CacheRun(subjects.get(i), i, database, servers::now));
            }
            CacheRun plain = new CacheRun(CachedSubject.NONE, subjects.size(), database, servers::now);
            all.addAll(runs);
            all.add(plain);
            for (CacheRun run : all) {
                connect(run, redis);
            }
            version = database.version();
            KeyDeleter deleter = new KeyDeleter(
                    redis,
                    subjects.stream().map(CachedSubject::prefix).toList(),
                    new DatabaseWorkload(settings.seed(), -1),
                    servers::now);
            deleters.add(deleter);
            listener.onPhase("running");
            servers.startClock();
            all.forEach(CacheRun::start);
            deleter.start();
            Schedule schedule = settings.schedule();
            FaultLoop faults = servers.faults(schedule, keySlots(), runs.get(0)::answered);
            long calmNanos = DatabaseWorkload.CALM.toNanos();
            DatabaseStriker striker = new DatabaseStriker(
                    settings,
                    fault -> {
                        database.suffer(fault);
                        plain.hurry();
                        ours().forEach(CacheRun::hurry);
                    },
                    servers::now,
                    listener);
            try (striker) {
                Runnable look = () -> {
                    striker.tick(faults.windows(servers.now()), faults.isDone());
                    look(Math.max(servers.now(), schedule.length().toNanos()) + calmNanos);
                };
                servers.strike(faults, schedule.length(), look);
                while (!striker.isDone()) {
                    servers.strike(faults, Duration.ofNanos(servers.now() + SAMPLE_NANOS), look);
                }
            }
            long calm = servers.now();
            servers.strike(faults, Duration.ofNanos(calm + calmNanos), () -> look(calm + calmNanos));
            all.forEach(CacheRun::stop);
            deleter.stop();
            long end = servers.now();
            servers.recover(faults);
            listener.onPhase("waiting until all is quiet");
            for (CacheRun run : all) {
                run.settle();
            }
            TimeUnit.MILLISECONDS.sleep(QUIET_MILLIS);
            listener.onPhase("judging");
            return result(faults, striker, plain, calm, end);
        }

        private Stream<CacheRun> ours() {
            return runs.stream().filter(run -> !run.subject().isControl());
        }

        private void connect(CacheRun run, String redis) throws InterruptedException {
            try {
                run.connect(redis, settings.seed());
            } catch (InterruptedException | RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IllegalStateException(
                        "The cache \"" + run.subject().name() + "\" cannot begin: " + e.getMessage(), e);
            }
        }

        /** Asks the servers for their keys, so that a cache's bookkeeping keys move too. */
        private Set<Integer> keySlots() {
            Set<Integer> slots = new TreeSet<>();
            for (LocalServer primary : servers.deployment().primaries()) {
                if (primary.command("KEYS", "*") instanceof List<?> keys) {
                    keys.forEach(key -> slots.add(SlotHash.getSlot(String.valueOf(key))));
                }
            }
            return slots;
        }

        private void look(long length) {
            long now = servers.now();
            if (now - sampled >= SAMPLE_NANOS) {
                sampled = now;
                runs.forEach(CacheRun::sample);
            }
            servers.reportProgress(
                    length, since -> runs.stream().map(run -> run.since(since)).toList());
        }

        private DatabaseResult result(FaultLoop faults, DatabaseStriker striker, CacheRun plain, long calm, long end) {
            List<FaultWindow> windows = faults.windows(end);
            String problem = faults.problem() != null || servers.isWhole()
                    ? faults.problem()
                    : "The servers were not whole when all was quiet, so that the caches could not be read";
            Map<String, List<RecoveryChecker.Work>> work = new LinkedHashMap<>();
            ours().forEach(run -> work.put(run.subject().name(), run.work()));
            List<DatabaseOutage> outages = RecoveryChecker.check(striker.strikes(), windows, plain.work(), work, end);
            List<CacheResult> caches = new ArrayList<>();
            for (CacheRun run : runs) {
                String first = Stream.of(problem, striker.problem(), run.problem())
                        .filter(Objects::nonNull)
                        .findFirst()
                        .orElse(null);
                caches.add(CacheJudge.judge(
                        run.subject(),
                        run.history(),
                        new CacheJudge.Conditions(
                                windows, calm, end, servers.observed().changes(), first, outages)));
            }
            List<String> running = new ArrayList<>(servers.description());
            running.add(1, version);
            running.add("the database has a replica that follows two seconds behind");
            if (settings.database().olderRelease() != null) {
                running.add("the tables and one process of each of Lockstep's caches are of "
                        + settings.database().olderRelease());
            }
            return new DatabaseResult(
                    settings,
                    end,
                    running,
                    DatabaseWorkload.description(),
                    servers.failovers(),
                    windows,
                    servers.observed().lanes(end),
                    caches,
                    outages);
        }

        @Override
        public void close() {
            deleters.forEach(KeyDeleter::close);
            all.forEach(CacheRun::close);
            servers.close();
        }
    }
}
