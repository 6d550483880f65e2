package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.watch.internal.history.DataSample;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.model.WatchState;
import dev.lockstep.watch.internal.model.WatchState.SkippedCheck;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Monitors the data of one deployment: turns INFO samples of its primaries into statistics and data-loss events, and lists the shards that
 * cannot be checked for losses. Confined to the thread of {@code Watch}.
 */
final class DataMonitor {

    /** A sample counts as current for this much longer than the sampling interval, since the next may be late. */
    private static final long SAMPLE_GRACE_MILLIS = 3_000;

    private static final long SAMPLE_RETENTION_MILLIS = 10_000;

    /** The deployment's event log. Its {@code data} part stores the samples, and returns a loss when a new sample reveals one. */
    private final History history;

    private final DataSampleBuffer samples;
    private final Map<String, SkippedCheck> notChecked = new LinkedHashMap<>();

    /** By shard: since when its primary has been reachable without delivering a sample. */
    private final Map<String, Long> awaitingSampleSinceMillis = new HashMap<>();

    DataMonitor(History history, DataSampleBuffer samples) {
        this.history = history;
        this.samples = samples;
    }

    /** Processes the new samples of the shard's primary, and returns its current statistics; null if there are none. */
    WatchState.@Nullable Data updateShard(Shard shard, long nowMillis) {
        Node primary = shard.primary();
        for (DataSample sample : primary == null ? List.<DataSample>of() : samples.drain(primary)) {
            if (history.data.lastSample(shard) == null) {
                recordChangeWhileStopped(history.data.lastSampleWithKeys(shard), sample, shard, nowMillis);
            }
            recordLoss(history.data.addSample(sample, shard), nowMillis);
        }
        // A replaced primary may have kept accepting writes, which are lost once it stops acting as a primary.
        recordLoss(history.data.checkFormerPrimary(shard, samples::drain), nowMillis);
        WatchState.Data data = history.data.recordCurrentStats(
                shard, nowMillis - samples.interval().toMillis() - SAMPLE_GRACE_MILLIS, nowMillis);
        // A shard is listed as not checked in two cases: its primary recently restarted from files that may have
        // lacked writes, or it is reachable but reports no key counts.
        notChecked.remove(shard.name());
        if (primary == null || !primary.reachable() || (data != null && data.keys() != null)) {
            awaitingSampleSinceMillis.remove(shard.name());
            long restartedAtMillis = history.data.unverifiedRestartAtMillis(shard);
            if (primary != null && nowMillis - restartedAtMillis < Loss.RETENTION.toMillis()) {
                skip(shard, primary, Message.of("watch.skipped.restart", Loss.truncateToSecond(restartedAtMillis)));
            }
        } else if (data != null
                || nowMillis - awaitingSampleSinceMillis.computeIfAbsent(shard.name(), _ -> nowMillis)
                        >= SAMPLE_GRACE_MILLIS) {
            skip(shard, primary, Message.of("watch.skipped.no-key-count"));
        }
        return data;
    }

    private void skip(Shard shard, Node primary, Message reason) {
        Message where = Message.verbatim(primary.address().toString());
        notChecked.put(shard.name(), SkippedCheck.of(Loss.CODE, where, reason));
    }

    /**
     * Records a change of primary that happened while this monitor was stopped, by comparing the last saved sample with the first new one.
     * A restart at the same address does not count. The event's outage and loss are unknown (null).
     */
    private void recordChangeWhileStopped(@Nullable DataSample stored, DataSample first, Shard shard, long nowMillis) {
        if (stored != null
                && !first.isSameProcess(stored)
                && !(first.hasRestartedSince(stored) && first.server().equals(stored.server()))) {
            history.add(Event.ofChange(nowMillis, Event.NEW_PROCESS, shard.name(), first.server(), stored.server()));
        }
    }

    private void recordLoss(@Nullable Loss loss, long nowMillis) {
        if (loss != null) {
            history.add(Event.of(nowMillis, loss));
        }
    }

    /** Checks for keys lost in slot moves, and drops removed shards and old samples. */
    void finishUpdate(Topology topology, long nowMillis) {
        history.data.checkSlotMoves(topology.shards(), nowMillis).forEach(loss -> recordLoss(loss, nowMillis));
        samples.forgetBefore(nowMillis - SAMPLE_RETENTION_MILLIS);
        Set<String> names = topology.shards().stream().map(Shard::name).collect(Collectors.toSet());
        notChecked.keySet().retainAll(names);
        awaitingSampleSinceMillis.keySet().retainAll(names);
    }

    /** Whether the shard's primary has delivered a sample, which it does not while it loads its data. */
    boolean isLoaded(Shard shard) {
        DataSample last = history.data.lastSample(shard);
        Node primary = shard.primary();
        return last != null
                && primary != null
                && (primary.runId() == null
                        || last.process().isEmpty()
                        || last.process().equals(primary.runId()));
    }

    List<SkippedCheck> notChecked() {
        return List.copyOf(notChecked.values());
    }

    /** One value per shard that changes when its primary starts or stops rejecting writes. */
    List<String> writeHealthFingerprints(Topology topology) {
        return topology.shards().stream()
                .map(history.data::lastSample)
                .map(sample -> sample == null ? "" : sample.health())
                .toList();
    }
}
