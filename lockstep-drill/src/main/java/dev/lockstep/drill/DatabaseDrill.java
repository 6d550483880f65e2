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
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * A drill of caches beside a database: a database and Redis servers that both fail, and four ways to keep a cache at
 * once on them, two of Lockstep and two controls. Judges say where a cache and the database disagreed, and whether
 * writers were back after a fault of the database about as soon as writers without a cache.
 *
 * <pre>{@code
 * DatabaseResult result = new DatabaseDrill(DatabaseDrillSettings.random(DrillSettings.Topology.SENTINEL, 7)).run();
 * DatabaseReport.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts servers of its own on 127.0.0.1 and leaves nothing behind. Not thread-safe.
 */
public final class DatabaseDrill {
    private static final long SECOND = 1_000_000_000;
    private static final long SAMPLE_NANOS = 100_000_000;

    /** Longer than anything waits that was begun before. */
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

    /** Who is told how it goes on. */
    public DatabaseDrill listener(DrillListener told) {
        this.listener = told;
        return this;
    }

    /**
     * Runs it, which takes about as long as its settings say and the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public DatabaseResult run() throws InterruptedException {
        listener.onPhase("starting servers");
        LoggerFactory.getILoggerFactory(); // which complains if two threads are the first to need it
        CompletableFuture<DrillDatabase> starting =
                CompletableFuture.supplyAsync(() -> DrillDatabase.start(settings.database(), subjects.size() + 1));
        try (Scene scene = new Scene()) {
            return scene.play(started(starting));
        } finally {
            starting.thenAccept(DrillDatabase::close).exceptionally(e -> null).join();
        }
    }

    private static DrillDatabase started(CompletableFuture<DrillDatabase> starting) {
        try {
            return starting.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException why ? why : e;
        }
    }

    /** The servers, the caches and the faults of one run. */
    private final class Scene implements AutoCloseable {
        private final DrilledServers servers;
        private final List<CacheCrowd> crowds = new ArrayList<>();
        /** Those of the caches, and last the writers without one. */
        private final List<CacheCrowd> all = new ArrayList<>();

        private final List<Meddler> meddlers = new ArrayList<>();
        private volatile long origin = System.nanoTime();
        private long sampled;
        private long shown;
        private String version = "";

        Scene() {
            this.servers = DrilledServers.start(
                    settings.topology(), settings.serverBin(), this::now, what -> listener.onFault(now(), what));
        }

        /** Nanoseconds since the first call. */
        private long now() {
            return System.nanoTime() - origin;
        }

        DatabaseResult play(DrillDatabase database) throws InterruptedException {
            listener.onPhase("connecting caches");
            String redis = servers.deployment().uri();
            for (int i = 0; i < subjects.size(); i++) {
                crowds.add(new CacheCrowd(subjects.get(i), i, database, this::now));
            }
            CacheCrowd plain = new CacheCrowd(CachedSubject.NONE, subjects.size(), database, this::now);
            all.addAll(crowds);
            all.add(plain);
            for (CacheCrowd crowd : all) {
                connect(crowd, redis);
            }
            version = database.version();
            Meddler meddler = new Meddler(
                    redis,
                    subjects.stream().map(CachedSubject::prefix).toList(),
                    new DatabaseWorkload(settings.seed(), -1),
                    this::now);
            meddlers.add(meddler);
            listener.onPhase("running");
            origin = System.nanoTime();
            all.forEach(CacheCrowd::start);
            meddler.start();
            Schedule schedule = settings.schedule();
            FaultLoop faults = servers.faults(schedule, keySlots(), crowds.get(0)::answered);
            long calmNanos = DatabaseWorkload.CALM.toNanos();
            DatabaseStriker striker = new DatabaseStriker(
                    settings,
                    fault -> {
                        database.suffer(fault);
                        plain.hurry();
                        ours().forEach(CacheCrowd::hurry);
                    },
                    this::now,
                    listener);
            try (striker) {
                Runnable look = () -> {
                    striker.tick(faults.windows(now()), faults.isDone());
                    look(Math.max(now(), schedule.length().toNanos()) + calmNanos);
                };
                servers.strike(faults, schedule.length(), look);
                while (!striker.isDone()) {
                    servers.strike(faults, Duration.ofNanos(now() + SAMPLE_NANOS), look);
                }
            }
            long calm = now();
            servers.strike(faults, Duration.ofNanos(calm + calmNanos), () -> look(calm + calmNanos));
            all.forEach(CacheCrowd::stop);
            meddler.stop();
            long end = now();
            servers.recover(faults);
            listener.onPhase("waiting until all is quiet");
            for (CacheCrowd crowd : all) {
                crowd.settle();
            }
            TimeUnit.MILLISECONDS.sleep(QUIET_MILLIS);
            listener.onPhase("judging");
            return result(faults, striker, plain, calm, end);
        }

        private Stream<CacheCrowd> ours() {
            return crowds.stream().filter(crowd -> !crowd.subject().isControl());
        }

        private void connect(CacheCrowd crowd, String redis) throws InterruptedException {
            try {
                crowd.connect(redis, settings.seed());
            } catch (InterruptedException | RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IllegalStateException(
                        "The cache \"" + crowd.subject().name() + "\" cannot begin: " + e.getMessage(), e);
            }
        }

        /** Asked of the servers, so that what a cache needs beside its values is moved too. */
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
            long now = now();
            if (now - sampled >= SAMPLE_NANOS) {
                sampled = now;
                crowds.forEach(CacheCrowd::sample);
            }
            if (now - shown >= SECOND) {
                long since = now - shown;
                shown = now;
                listener.onProgress(new DrillListener.Progress(
                        now,
                        length,
                        servers.witnesses().primaries(),
                        crowds.stream().map(crowd -> crowd.since(since)).toList()));
            }
        }

        private DatabaseResult result(
                FaultLoop faults, DatabaseStriker striker, CacheCrowd plain, long calm, long end) {
            List<FaultWindow> windows = faults.windows(end);
            String problem = faults.problem() != null || servers.isWhole()
                    ? faults.problem()
                    : "The servers were not whole when all was quiet, so that the caches could not be read";
            Map<String, List<RecoveryChecker.Work>> work = new LinkedHashMap<>();
            ours().forEach(crowd -> work.put(crowd.subject().name(), crowd.work()));
            List<DatabaseOutage> outages = RecoveryChecker.check(striker.strikes(), windows, plain.work(), work, end);
            List<CacheResult> caches = new ArrayList<>();
            for (CacheCrowd crowd : crowds) {
                String first = Stream.of(problem, striker.problem(), crowd.problem())
                        .filter(Objects::nonNull)
                        .findFirst()
                        .orElse(null);
                caches.add(CacheJudge.judge(
                        crowd.subject(),
                        crowd.history(),
                        new CacheJudge.Surroundings(
                                windows, calm, end, servers.witnesses().changes(), first, outages)));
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
                    servers.witnesses().lanes(end),
                    caches,
                    outages);
        }

        @Override
        public void close() {
            meddlers.forEach(Meddler::close);
            all.forEach(CacheCrowd::close);
            servers.close();
        }
    }
}
