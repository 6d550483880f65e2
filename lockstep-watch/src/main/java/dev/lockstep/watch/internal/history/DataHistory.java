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

/** The data of one deployment's shards, and what they have lost within a day. Thread-safe. */
public final class DataHistory {

    /** A shard that is flushed all day must not fill the page. */
    static final int MOST_LOSSES_OF_A_SHARD = 5;

    /** A flush of a cluster reaches its shards one after the other, and each is asked at another moment. */
    private static final Duration ONE_EVENT = Duration.ofSeconds(10);

    /** What outlasts a restart. */
    public record Saved(Map<String, ShardData.Saved> shards, List<Loss> losses) {

        static final Saved EMPTY = new Saved(Map.of(), List.of());

        public Saved {
            shards = Map.copyOf(shards);
            losses = List.copyOf(losses);
        }
    }

    private final Map<String, ShardData> shards = new TreeMap<>();
    private final List<Loss> losses;

    /** The shards of an earlier run that were not found again yet. */
    private final Set<String> unclaimed;

    /** For each shard the census that made the file be written last. */
    private final Map<String, Census> noted = new HashMap<>();

    private final SlotMoves moves = new SlotMoves();
    private long news;

    public DataHistory(Saved saved) {
        saved.shards.forEach((name, shard) -> shards.put(name, new ShardData(shard)));
        unclaimed = new HashSet<>(shards.keySet());
        losses = new ArrayList<>(saved.losses);
    }

    /** Takes the present shards. Returns the names that some of them had in an earlier run, each with its new one. */
    synchronized Map<String, String> meet(List<Shard> present, long now) {
        Map<String, String> renamed = new HashMap<>();
        present.forEach(shard -> unclaimed.remove(shard.name()));
        for (Shard shard : present) {
            if (!shards.containsKey(shard.name())) {
                Optional<String> former = unclaimed.stream()
                        .filter(name -> of(name).shares(shard) > 0)
                        .max(Comparator.comparingInt(name -> of(name).shares(shard)));
                former.ifPresent(name -> renamed.put(name, shard.name()));
                former.ifPresent(unclaimed::remove);
                shards.put(
                        shard.name(), former.map(shards::remove).orElseGet(() -> new ShardData(ShardData.Saved.EMPTY)));
            }
        }
        if (!renamed.isEmpty()) {
            losses.replaceAll(loss -> loss.with(loss.at(), renamed.getOrDefault(loss.shard(), loss.shard())));
        }
        losses.removeIf(loss -> loss.at().plus(Loss.TOLD_FOR).toEpochMilli() <= now);
        return renamed;
    }

    private ShardData of(String shard) {
        return Objects.requireNonNull(shards.get(shard));
    }

    /** Takes an answer of the shard's primary. Returns what was lost since the one before, or null. */
    public synchronized @Nullable Loss take(Census census, Shard shard) {
        Loss found = of(shard.name()).take(census, shard);
        Census saved = noted.get(shard.name());
        // After a crash of watch, a loss is measured from the file.
        if (saved == null
                || found != null
                || !census.isSameProcess(saved)
                || census.keys() > 2 * Math.max(0, saved.keys())) {
            noted.put(shard.name(), census);
            news++;
        }
        return found == null ? null : add(found);
    }

    /** See {@link ShardData#followFormer}. */
    public synchronized @Nullable Loss followFormer(Shard shard, Function<Node, List<Census>> answers) {
        Loss found = of(shard.name()).followFormer(shard, answers);
        return found == null ? null : add(found);
    }

    /** Takes the present shards after their censuses. Returns what was lost with slots that have moved. */
    public synchronized List<Loss> followSlots(List<Shard> present, long now) {
        return moves.follow(present, this::of, now).stream()
                .filter(found -> losses.stream()
                        .noneMatch(known -> known.shard().equals(found.shard())
                                && !known.at().isBefore(found.keptUntil())))
                .toList()
                .stream()
                .map(this::add)
                .toList();
    }

    private Loss add(Loss found) {
        List<Loss> own = losses.stream()
                .filter(loss -> loss.shard().equals(found.shard()))
                .toList();
        Instant at = losses.stream()
                .map(Loss::at)
                .filter(moment -> Duration.between(moment, found.at()).abs().compareTo(ONE_EVENT) <= 0)
                .filter(moment -> own.stream().noneMatch(loss -> loss.at().equals(moment)))
                .findFirst()
                .orElse(found.at());
        if (own.size() >= MOST_LOSSES_OF_A_SHARD) {
            losses.remove(Collections.min(
                    own, Comparator.comparingLong(loss -> loss.keysBefore() - loss.keysAfter() + loss.writes())));
        }
        Loss loss = found.with(at, found.shard());
        losses.add(0, loss);
        return loss;
    }

    /** See {@link ShardData#show}. */
    public synchronized WatchState.@Nullable Data show(Shard shard, long freshSince, long now) {
        return of(shard.name()).show(shard, freshSince, now);
    }

    public synchronized @Nullable Census last(Shard shard) {
        return of(shard.name()).last();
    }

    /** The last census with the keys, which may be of an earlier run. */
    public synchronized @Nullable Census counted(Shard shard) {
        return of(shard.name()).counted();
    }

    public synchronized long doubtedAt(Shard shard) {
        return of(shard.name()).doubtedAt();
    }

    /** Newest first. */
    public synchronized List<Loss> losses() {
        return List.copyOf(losses);
    }

    synchronized long fullCopies() {
        return shards.values().stream().mapToLong(ShardData::fullCopies).sum();
    }

    /** How many shards there are, or were when any server answered last. */
    public synchronized long shards() {
        long latest =
                shards.values().stream().mapToLong(ShardData::seenAt).max().orElse(0);
        return shards.values().stream()
                .filter(shard -> shard.seenAt() == latest)
                .count();
    }

    /** Grows whenever the file should not wait. */
    public synchronized long news() {
        return news;
    }

    public synchronized List<Series.Columns> columns(Range range, long now) {
        return shards.entrySet().stream()
                .map(shard -> shard.getValue().columns(shard.getKey(), range, now))
                .filter(columns -> columns.at().length > 0)
                .toList();
    }

    synchronized Saved saved(long now) {
        Map<String, ShardData.Saved> saved = new HashMap<>();
        shards.forEach((name, shard) -> {
            if (now - shard.seenAt() < Range.WEEK.millis) {
                saved.put(name, shard.saved());
            }
        });
        return new Saved(saved, losses);
    }
}
