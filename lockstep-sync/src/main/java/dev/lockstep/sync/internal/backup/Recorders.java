package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.custody.ShardNumbers;
import dev.lockstep.sync.internal.source.PsyncSource;
import dev.lockstep.sync.internal.source.SourceListener;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.topology.Shard;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Keeps a {@link Recorder} for each shard, and two while a new snapshot arrives, so that runs overlap. Confined to one thread. */
public final class Recorders {

    /** Opens a replication connection to a shard. */
    public interface Sources {
        PsyncSource open(String shard, Spool spool, SourceListener listener);
    }

    private static final class Lane {
        final int number;
        Recorder current;

        @Nullable
        Recorder next;

        Lane(int number, Recorder current) {
            this.number = number;
            this.current = current;
        }

        Stream<Recorder> recorders() {
            return Stream.concat(Stream.of(current), Stream.ofNullable(next));
        }
    }

    private final Recorder.Context context;
    private final Sources sources;
    private final Map<String, Lane> lanes = new HashMap<>();

    public Recorders(Recorder.Context context, Sources sources) {
        this.context = context;
        this.sources = sources;
    }

    /** Follows the shards that have slots now. */
    public void turn(List<Shard> shards, BackupFolder backup) throws InterruptedException {
        List<Shard> owners =
                shards.stream().filter(shard -> !shard.slots().isEmpty()).toList();
        for (String name : List.copyOf(lanes.keySet())) {
            if (owners.stream().noneMatch(shard -> shard.name().equals(name))) {
                end(Objects.requireNonNull(lanes.remove(name)).recorders().toList());
            }
        }
        owners.forEach(shard -> continueRun(shard, backup));
        for (Shard shard : owners) {
            Lane lane = lanes.get(shard.name());
            if (lane == null) {
                int number = IntStream.iterate(0, i -> i + 1)
                        .filter(this::isFree)
                        .findFirst()
                        .orElseThrow();
                lanes.put(shard.name(), new Lane(number, start(shard, number, null)));
            } else {
                renew(shard, lane);
            }
        }
    }

    private void continueRun(Shard shard, BackupFolder backup) {
        if (lanes.containsKey(shard.name())) {
            return;
        }
        Set<String> histories = ShardNumbers.histories(shard);
        backup.runs().stream()
                .filter(run -> isFree(run.shard()) && run.canContinue(histories))
                .reduce((earlier, later) -> later)
                .ifPresent(run ->
                        lanes.put(shard.name(), new Lane(run.shard(), start(shard, run.shard(), run.folder()))));
    }

    /** One shard at a time renews its snapshot, since the nodes of a source may share their machines. */
    private void renew(Shard shard, Lane lane) throws InterruptedException {
        Recorder next = lane.next;
        if (next != null && lane.current.isReplacedBy(next)) {
            end(List.of(lane.current));
            lane.current = next;
            lane.next = null;
        } else if (lane.current.isDue() && lanes.values().stream().allMatch(other -> other.next == null)) {
            lane.next = start(shard, lane.number, null);
        }
    }

    private boolean isFree(int number) {
        return lanes.values().stream().noneMatch(lane -> lane.number == number);
    }

    private Recorder start(Shard shard, int number, @Nullable Path run) {
        return new Recorder(context, number, run, (spool, listener) -> sources.open(shard.name(), spool, listener))
                .start();
    }

    /** The runs that are being written. */
    public Set<Path> runs() {
        return lanes.values().stream()
                .flatMap(Lane::recorders)
                .map(Recorder::run)
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
    }

    public void endAll() throws InterruptedException {
        end(lanes.values().stream().flatMap(Lane::recorders).toList());
    }

    private static void end(List<Recorder> recorders) throws InterruptedException {
        recorders.forEach(Recorder::stop);
        for (Recorder recorder : recorders) {
            recorder.join();
        }
    }
}
