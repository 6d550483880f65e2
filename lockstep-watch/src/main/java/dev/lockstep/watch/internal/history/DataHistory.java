package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.model.WatchState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the key counts and memory of one deployment's shards, from periodic INFO samples of their primaries, and keeps the data losses
 * detected within the last day. Thread-safe.
 */
public final class DataHistory {

    /** Limits the list, so that a shard that is flushed repeatedly does not fill the web page. */
    static final int MAX_LOSSES_PER_SHARD = 5;

    /** Losses this close together get one timestamp: a cluster's shards are flushed and sampled at different moments. */
    private static final Duration SAME_EVENT_WINDOW = Duration.ofSeconds(10);

    /** The persisted state. */
    public record Saved(Map<String, ShardData.Saved> shards, List<Loss> losses) {

        static final Saved EMPTY = new Saved(Map.of(), List.of());

        public Saved {
            shards = Map.copyOf(shards);
            losses = List.copyOf(losses);
        }
    }

    /** Each shard's time series and loss detector, by shard name. */
    private final Map<String, ShardData> shards = new TreeMap<>();

    private final List<Loss> losses;

    /** The shards that were saved before this monitor restarted, and that match no current shard yet. */
    private final Set<String> unmatchedSavedShards;

    /** For each shard, the last sample that triggered a save. */
    private final Map<String, DataSample> lastSavedSamples = new HashMap<>();

    private final SlotMoveLossDetector moves = new SlotMoveLossDetector();
    private long revision;

    public DataHistory(Saved saved) {
        saved.shards.forEach((name, shard) -> shards.put(name, new ShardData(shard)));
        unmatchedSavedShards = new HashSet<>(shards.keySet());
        losses = new ArrayList<>(saved.losses);
    }

    /**
     * Matches the current shards to saved shards by their slots, since cluster shards may be named differently after this monitor restarts.
     * Also drops expired losses. Returns a map from old to new shard names.
     */
    synchronized Map<String, String> matchShards(List<Shard> currentShards, long nowMillis) {
        Map<String, String> renamed = new HashMap<>();
        currentShards.forEach(shard -> unmatchedSavedShards.remove(shard.name()));
        for (Shard shard : currentShards) {
            if (!shards.containsKey(shard.name())) {
                Optional<String> former = unmatchedSavedShards.stream()
                        .filter(name -> dataOf(name).countCommonSlots(shard) > 0)
                        .max(Comparator.comparingInt(name -> dataOf(name).countCommonSlots(shard)));
                former.ifPresent(name -> renamed.put(name, shard.name()));
                former.ifPresent(unmatchedSavedShards::remove);
                shards.put(
                        shard.name(), former.map(shards::remove).orElseGet(() -> new ShardData(ShardData.Saved.EMPTY)));
            }
        }
        if (!renamed.isEmpty()) {
            losses.replaceAll(
                    loss -> loss.withTimeAndShard(loss.at(), renamed.getOrDefault(loss.shard(), loss.shard())));
        }
        losses.removeIf(loss -> loss.at().plus(Loss.RETENTION).toEpochMilli() <= nowMillis);
        return renamed;
    }

    private ShardData dataOf(String shard) {
        return Objects.requireNonNull(shards.get(shard));
    }

    /** Adds a sample of the shard's primary. Returns the loss since the previous one, or null. */
    public synchronized @Nullable Loss addSample(DataSample sample, Shard shard) {
        Loss detected = dataOf(shard.name()).addSample(sample, shard);
        DataSample saved = lastSavedSamples.get(shard.name());
        // Save significant changes at once: after a crash of this process, losses are measured against the saved
        // sample.
        if (saved == null
                || detected != null
                || !sample.isSameProcess(saved)
                || sample.keys() > 2 * Math.max(0, saved.keys())) {
            lastSavedSamples.put(shard.name(), sample);
            revision++;
        }
        return detected == null ? null : recordLoss(detected);
    }

    /**
     * Checks for a split brain: a replaced primary that keeps accepting writes. Returns the resulting loss once that server has stopped
     * acting as a primary; otherwise null.
     */
    public synchronized @Nullable Loss checkFormerPrimary(Shard shard, Function<Node, List<DataSample>> samplesOf) {
        Loss detected = dataOf(shard.name()).checkFormerPrimary(shard, samplesOf);
        return detected == null ? null : recordLoss(detected);
    }

    /** Returns the losses from slots that have moved without their keys. Call it after adding the samples. */
    public synchronized List<Loss> checkSlotMoves(List<Shard> currentShards, long nowMillis) {
        // Skip a loss if the shard already has one recorded since keptUntil(), the last moment at which the data was
        // intact.
        return moves.update(currentShards, this::dataOf, nowMillis).stream()
                .filter(detected -> losses.stream()
                        .noneMatch(known -> known.shard().equals(detected.shard())
                                && !known.at().isBefore(detected.keptUntil())))
                .toList()
                .stream()
                .map(this::recordLoss)
                .toList();
    }

    /**
     * Stores the loss, with the timestamp of another shard's nearly simultaneous loss if there is one. At the limit, the shard's smallest
     * loss is evicted.
     */
    private Loss recordLoss(Loss detected) {
        List<Loss> shardLosses = losses.stream()
                .filter(loss -> loss.shard().equals(detected.shard()))
                .toList();
        Instant at = losses.stream()
                .map(Loss::at)
                .filter(moment -> Duration.between(moment, detected.at()).abs().compareTo(SAME_EVENT_WINDOW) <= 0)
                .filter(moment ->
                        shardLosses.stream().noneMatch(loss -> loss.at().equals(moment)))
                .findFirst()
                .orElse(detected.at());
        if (shardLosses.size() >= MAX_LOSSES_PER_SHARD) {
            losses.remove(Collections.min(
                    shardLosses,
                    Comparator.comparingLong(loss -> loss.keysBefore() - loss.keysAfter() + loss.writes())));
        }
        Loss loss = detected.withTimeAndShard(at, detected.shard());
        losses.add(0, loss);
        return loss;
    }

    /** Appends the shard's current statistics to its time series, and returns them; null without a fresh sample. */
    public synchronized WatchState.@Nullable Data recordCurrentStats(
            Shard shard, long freshSinceMillis, long nowMillis) {
        return dataOf(shard.name()).recordCurrentStats(shard, freshSinceMillis, nowMillis);
    }

    public synchronized @Nullable DataSample lastSample(Shard shard) {
        return dataOf(shard.name()).lastSample();
    }

    /** The last sample with key counts, which may be from an earlier run. */
    public synchronized @Nullable DataSample lastSampleWithKeys(Shard shard) {
        return dataOf(shard.name()).lastSampleWithKeys();
    }

    /** When the primary last restarted from files that may have lacked writes; 0 if never. */
    public synchronized long unverifiedRestartAtMillis(Shard shard) {
        return dataOf(shard.name()).unverifiedRestartAtMillis();
    }

    /** Newest first. */
    public synchronized List<Loss> losses() {
        return List.copyOf(losses);
    }

    /** The number of full syncs that the primaries have served since this monitor started. */
    synchronized long fullCopies() {
        return shards.values().stream().mapToLong(ShardData::fullCopies).sum();
    }

    /** The number of shards in the most recent update. */
    public synchronized long shardCount() {
        long latestMillis = shards.values().stream()
                .mapToLong(ShardData::seenAtMillis)
                .max()
                .orElse(0);
        return shards.values().stream()
                .filter(shard -> shard.seenAtMillis() == latestMillis)
                .count();
    }

    /** Increases whenever the state should be saved at once. */
    public synchronized long revision() {
        return revision;
    }

    /** Each shard's time series for a chart's time range. */
    public synchronized List<Series.Columns> columns(Range range, long nowMillis) {
        return shards.entrySet().stream()
                .map(shard -> shard.getValue().columns(shard.getKey(), range, nowMillis))
                .filter(columns -> columns.at().length > 0)
                .toList();
    }

    synchronized Saved saved(long nowMillis) {
        Map<String, ShardData.Saved> saved = new HashMap<>();
        shards.forEach((name, shard) -> {
            if (nowMillis - shard.seenAtMillis() < Range.WEEK.millis) {
                saved.put(name, shard.saved());
            }
        });
        return new Saved(saved, losses);
    }
}
