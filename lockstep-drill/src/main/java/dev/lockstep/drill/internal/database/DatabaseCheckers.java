package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.RecoveryChecker.Span;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.DrilledServers;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Collects the records of a database drill, and derives the verdict of each cache. */
record DatabaseCheckers(
        DatabaseDrillSettings settings,
        List<CacheUnderTest> caches,
        DrilledServers servers,
        DrillDatabase database,
        String databaseVersion,
        Pods pods,
        DatabaseFaults faults,
        DrillListener listener)
        implements DrillRunner.Checkers<DatabaseResult> {

    @Override
    public DatabaseResult check(long endNanos) {
        listener.onPhase("checking results");
        List<FaultWindow> windows = faults.redisFaults(endNanos);
        List<PodFault> podFaults = faults.podFaults();
        List<DatabaseOutage> outages = outages(windows, podFaults, endNanos);
        Optional<String> inconclusiveReason = faults.inconclusiveReason();
        List<CacheResult> results = new ArrayList<>();
        for (int cache = 0; cache < caches.size(); cache++) {
            CacheJudge.Conditions conditions = new CacheJudge.Conditions(
                    windows,
                    faults.endNanos(),
                    endNanos,
                    servers.failovers(),
                    inconclusiveReason.orElse(pods.inconclusiveReason(cache)),
                    outages,
                    podFaults,
                    faults.stuckWriters(cache));
            results.add(CacheJudge.judge(caches.get(cache), pods.history(cache, database.readRows(cache)), conditions));
        }
        List<String> serverDescription = new ArrayList<>(servers.description());
        serverDescription.add(1, databaseVersion);
        serverDescription.add("the database has a replica with 2 s of replication lag");
        return new DatabaseResult(
                settings,
                endNanos,
                serverDescription,
                DatabaseWorkload.description(),
                servers.failovers(),
                windows,
                servers.observed().lanes(endNanos),
                results,
                outages,
                podFaults);
    }

    /** Computes, for each database fault, when the baseline writers and each Lockstep cache's writers had recovered. */
    private List<DatabaseOutage> outages(List<FaultWindow> redisFaults, List<PodFault> podFaults, long endNanos) {
        List<Span> otherFaults = Stream.concat(
                        redisFaults.stream().map(fault -> new Span(fault.fromNanos(), fault.settledNanos())),
                        podFaults.stream().map(fault -> new Span(fault.fromNanos(), fault.healedNanos())))
                .toList();
        Map<String, List<RecoveryChecker.WriterTimeline>> timelinesByCache = new LinkedHashMap<>();
        pods.lockstepCaches()
                .forEach(cache -> timelinesByCache.put(caches.get(cache).name(), pods.writerTimelines(cache)));
        return RecoveryChecker.check(
                faults.databaseFaults(), otherFaults, pods.writerTimelines(caches.size()), timelinesByCache, endNanos);
    }
}
