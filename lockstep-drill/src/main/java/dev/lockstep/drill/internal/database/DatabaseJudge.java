package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.RecoveryChecker.Span;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.FaultLoop;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Gathers what the parts of a finished database drill have recorded, and judges each cache. */
record DatabaseJudge(
        DatabaseDrillSettings settings,
        List<CachedSubject> subjects,
        DrilledServers servers,
        DrillDatabase database,
        Pods pods,
        DatabaseStriker striker,
        PodStriker podStriker) {

    /**
     * @param version of the database
     * @param calm when the last fault was over
     * @param goneWriters by the number of the cache
     * @param problem why the drill could not wait for the writers; null if it could
     */
    DatabaseResult result(
            FaultLoop faults, String version, long calm, long end, int[] goneWriters, @Nullable String problem) {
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
}
