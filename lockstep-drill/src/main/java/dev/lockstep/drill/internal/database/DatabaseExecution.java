package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.RecoveryChecker.Span;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.drill.internal.faults.SlotMover;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** One run of a database drill: its servers, its pods and its faults. */
public final class DatabaseExecution implements AutoCloseable {

    private static final long SAMPLE_NANOS = 100_000_000;

    /** How long the drill waits for the writers without a cache, before it gives up without a verdict. */
    private static final Duration LONGEST_COMEBACK = Duration.ofMinutes(3);

    private final DatabaseDrillSettings settings;
    private final List<CachedSubject> subjects;
    private final DrillListener listener;
    private final DrilledServers servers;
    private final DrillDatabase database;
    private final Pods pods;
    private final Schedule schedule;
    private final DatabaseStriker striker;
    private final PodStriker podStriker;
    /** By the number of the cache. */
    private final int[] goneWriters;

    /** Why the drill could not wait for the writers; null if it could. */
    private @Nullable String problem;

    private long sampled;

    private DatabaseExecution(
            DatabaseDrillSettings settings,
            List<CachedSubject> subjects,
            DrillListener listener,
            DrilledServers servers,
            DrillDatabase database) {
        this.settings = settings;
        this.subjects = subjects;
        this.listener = listener;
        this.servers = servers;
        this.database = database;
        pods = new Pods(subjects, settings.database().olderRelease() != null);
        goneWriters = new int[subjects.size()];
        DatabasePlan plan = DatabasePlan.of(settings);
        DatabaseFaultTable.Context context =
                new DatabaseFaultTable.Context(servers.deployment(), database, pods, settings.seed(), servers::now);
        schedule = plan.ofRedis();
        striker = new DatabaseStriker(plan, context, listener);
        podStriker = new PodStriker(plan, context, listener);
    }

    /** Drills Lockstep's caches, and the controls if the settings have them. */
    public static DatabaseResult run(DatabaseDrillSettings settings, DrillListener listener)
            throws InterruptedException {
        return run(settings, CachedSubject.of(settings.database()), listener);
    }

    static DatabaseResult run(DatabaseDrillSettings settings, List<CachedSubject> subjects, DrillListener listener)
            throws InterruptedException {
        listener.onPhase("starting servers");
        LoggerFactory.getILoggerFactory(); // SLF4J warns if two threads initialize it at once
        CompletableFuture<DrillDatabase> starting =
                CompletableFuture.supplyAsync(() -> DrillDatabase.start(settings.database(), subjects));
        try (DrilledServers servers =
                        DrilledServers.start(settings.topology(), settings.serverBin(), System::nanoTime, listener);
                DatabaseExecution execution =
                        new DatabaseExecution(settings, subjects, listener, servers, Waiter.join(starting))) {
            return execution.play();
        } finally {
            starting.thenAccept(DrillDatabase::close).exceptionally(e -> null).join();
        }
    }

    private DatabaseResult play() throws InterruptedException {
        listener.onPhase("connecting caches");
        String redis = servers.deployment().uri();
        pods.connect(
                database, redis, settings.seed(), settings.database().faults().contains(DatabaseFault.KILL_FOLLOWER));
        String version = database.version();
        Set<Integer> keySlots = keySlots();
        FaultLoop faults = servers.faults(schedule, keySlots, pods::answered);
        long calm;
        long end;
        try (KeyDeleter deleter = new KeyDeleter(
                redis,
                subjects.stream().map(CachedSubject::prefix).toList(),
                new DatabaseWorkload(settings.seed(), -1),
                servers::now)) {
            listener.onPhase("running");
            servers.startClock();
            pods.start(servers.origin(), tags(keySlots));
            deleter.start();
            strike(faults);
            calm = servers.now();
            runUntil(faults, () -> servers.now() >= calm + DatabaseWorkload.CALM.toNanos());
            deleter.stop();
            end = servers.now();
        }
        servers.recover(faults);
        listener.onPhase("waiting until all is quiet");
        pods.finish();
        listener.onPhase("judging");
        return judge(faults, version, calm, end);
    }

    /** Returns when all faults are over, and the writers are back or gone. */
    private void strike(FaultLoop faults) throws InterruptedException {
        runUntil(faults, () -> servers.now() >= schedule.length().toNanos() && podStriker.isDone() && striker.isIdle());
        while (awaitWriters(faults) && striker.hasAlone()) {
            runUntil(faults, striker::isRested);
            striker.beginAlone();
            runUntil(faults, striker::isIdle);
        }
    }

    /**
     * Returns whether all writers of Lockstep's caches have come back. The next fault waits for that, since it might free a writer
     * that is stuck.
     */
    private boolean awaitWriters(FaultLoop faults) throws InterruptedException {
        if (faults.problem() != null || striker.problem() != null) {
            return false; // a fault that was not healed may hold up any writer
        }
        int plain = subjects.size();
        long from = servers.now();
        for (Map.Entry<Integer, Comeback> one : comebacks().entrySet()) {
            int cache = one.getKey();
            Comeback comeback = one.getValue();
            runUntil(
                    faults,
                    () -> comeback.missing(pods.finished(cache)) == 0
                            || comeback.isOver(pods.finished(plain))
                            || servers.now() > from + LONGEST_COMEBACK.toNanos());
            int missing = comeback.missing(pods.finished(cache));
            if (comeback.isOver(pods.finished(plain))) {
                goneWriters[cache] = missing;
            } else if (missing > 0) {
                problem = "Even the writers without a cache were not back after " + Words.duration(LONGEST_COMEBACK);
            }
        }
        if (striker.hasAlone()) {
            runUntil(faults, () -> servers.now() > from + RecoveryLimit.NANOS); // or the next fault is not alone
        }
        return problem == null && Arrays.stream(goneWriters).sum() == 0;
    }

    private Map<Integer, Comeback> comebacks() {
        Map<Integer, Comeback> all = new LinkedHashMap<>();
        pods.lockstepCaches()
                .forEach(cache -> all.put(cache, new Comeback(pods.finished(cache), pods.finished(subjects.size()))));
        return all;
    }

    /** Goes on with the faults that are due, until the condition holds and those of Redis are over. */
    private void runUntil(FaultLoop faults, BooleanSupplier condition) throws InterruptedException {
        while (!faults.isDone() || !condition.getAsBoolean()) {
            servers.strike(faults, Duration.ofNanos(servers.now() + SAMPLE_NANOS), () -> look(faults));
        }
    }

    private void look(FaultLoop faults) {
        podStriker.tick();
        striker.tick(faults.windows(servers.now()), faults.isDone());
        long now = servers.now();
        if (now - sampled >= SAMPLE_NANOS) {
            sampled = now;
            pods.sample(now);
        }
        long length = Math.max(now, schedule.length().toNanos()) + DatabaseWorkload.CALM.toNanos();
        servers.reportProgress(length, pods::calls);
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

    /** For each shard, a hash tag whose slot is too far from all keys to be moved with them. */
    private List<String> tags(Set<Integer> keySlots) {
        return IntStream.range(0, servers.observed().count())
                .mapToObj(servers.placement()::ownedBy)
                .map(owned -> Stream.iterate(0, i -> i + 1)
                        .map(i -> "probe" + i)
                        .filter(tag -> owned.get(SlotHash.getSlot(tag)))
                        .filter(tag -> keySlots.stream()
                                .allMatch(slot -> Math.abs(slot - SlotHash.getSlot(tag)) > SlotMover.AROUND))
                        .findFirst()
                        .orElseThrow())
                .toList();
    }

    /**
     * Gathers what the parts of the drill have recorded, and judges each cache.
     *
     * @param version of the database
     * @param calm when the last fault was over
     */
    private DatabaseResult judge(FaultLoop faults, String version, long calm, long end) {
        boolean hasOlder = settings.database().olderRelease() != null;
        List<FaultWindow> windows = faults.windows(end);
        List<PodFault> podFaults = Stream.concat(podStriker.faults().stream(), database.staleAddresses().stream())
                .sorted(Comparator.comparingLong(PodFault::fromNanos))
                .toList();
        List<DatabaseOutage> outages = outages(windows, podFaults, end);
        String broken = servers.isWhole()
                ? null
                : "The servers were not whole when all was quiet, so that the caches could not be read";
        List<CacheResult> caches = new ArrayList<>();
        for (int cache = 0; cache < subjects.size(); cache++) {
            CachedSubject subject = subjects.get(cache);
            String first = Stream.of(faults.problem(), broken, striker.problem(), problem, pods.problem(cache))
                    .filter(Objects::nonNull)
                    .findFirst()
                    .orElse(null);
            caches.add(CacheJudge.judge(
                    subject,
                    pods.history(cache, database.stored(cache)),
                    new CacheJudge.Conditions(
                            windows,
                            calm,
                            end,
                            servers.failovers(),
                            first,
                            outages,
                            podFaults,
                            hasOlder && !subject.isControl() ? Pods.OLDER : ReplicaExcuse.NO_POD,
                            goneWriters[cache])));
        }
        List<String> running = new ArrayList<>(servers.description());
        running.add(1, version);
        running.add("the database has a replica that follows two seconds behind");
        if (hasOlder) {
            running.add("the tables, and Lockstep's caches in pod " + Pods.OLDER + ", are of "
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
                outages,
                podFaults);
    }

    private List<DatabaseOutage> outages(List<FaultWindow> ofRedis, List<PodFault> ofPods, long end) {
        List<Span> others = Stream.concat(
                        ofRedis.stream().map(fault -> new Span(fault.fromNanos(), fault.settledNanos())),
                        ofPods.stream().map(fault -> new Span(fault.fromNanos(), fault.healedNanos())))
                .toList();
        Map<String, List<RecoveryChecker.Work>> work = new LinkedHashMap<>();
        pods.lockstepCaches().forEach(cache -> work.put(subjects.get(cache).name(), pods.work(cache)));
        return RecoveryChecker.check(striker.strikes(), others, pods.work(subjects.size()), work, end);
    }

    @Override
    public void close() {
        try (pods;
                striker) {
            podStriker.close();
        }
    }
}
