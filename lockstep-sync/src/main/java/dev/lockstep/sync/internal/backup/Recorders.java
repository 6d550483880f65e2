package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.server.Shards;
import dev.lockstep.sync.internal.source.PsyncSource;
import dev.lockstep.sync.internal.source.SourceListener;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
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

    /** Each snapshot costs the source a fork, and something may keep deleting the backup's files. */
    private static final Duration BETWEEN_REPAIRS = Duration.ofMinutes(10);

    private static final class Lane {
        final int number;
        Recorder current;
        boolean renewed;
        Instant nextRepair = Instant.MIN;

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

    /** A primary without slots gets keys before it gets its first slot. */
    static boolean mayHaveKeys(Shard shard) {
        Node primary = shard.primary();
        return !shard.slots().isEmpty() || (primary != null && primary.reachable());
    }

    /** Follows the shards that may have keys now. */
    public void turn(List<Shard> shards, BackupFolder backup) throws InterruptedException {
        List<Shard> owners = shards.stream().filter(Recorders::mayHaveKeys).toList();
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
                renew(shard, lane, backup);
            }
        }
    }

    private void continueRun(Shard shard, BackupFolder backup) {
        if (lanes.containsKey(shard.name())) {
            return;
        }
        Set<String> histories = Shards.histories(shard);
        backup.runs().stream()
                .filter(run -> isFree(run.shard()) && run.canContinue(histories))
                .reduce((earlier, later) -> later)
                .ifPresent(run ->
                        lanes.put(shard.name(), new Lane(run.shard(), start(shard, run.shard(), run.folder()))));
    }

    /** One shard at a time renews its snapshot, since the nodes of a source may share their machines. */
    private void renew(Shard shard, Lane lane, BackupFolder backup) throws InterruptedException {
        Recorder next = lane.next;
        Path run = lane.current.run();
        boolean isBroken = run != null && backup.isBroken(run);
        Instant now = context.clock().instant();
        boolean needsRepair = isBroken || lane.current.hasUnknownCommand();
        boolean isDue = lane.current.isDue() || (needsRepair && now.isAfter(lane.nextRepair));
        if (next != null && (lane.current.isReplacedBy(next) || (isBroken && next.run() != null))) {
            end(List.of(lane.current));
            lane.current = next;
            lane.next = null;
            lane.renewed = true;
        } else if (isDue && lanes.values().stream().allMatch(other -> other.next == null)) {
            lane.next = start(shard, lane.number, null);
            lane.nextRepair = needsRepair ? now.plus(BETWEEN_REPAIRS) : lane.nextRepair;
        }
    }

    private boolean isFree(int number) {
        return lanes.values().stream().noneMatch(lane -> lane.number == number);
    }

    private Recorder start(Shard shard, int number, @Nullable Path run) {
        return new Recorder(context, number, run, (spool, listener) -> sources.open(shard.name(), spool, listener))
                .start();
    }

    /** Whether each shard has a snapshot that is not due for a new one, or has just got one. */
    public boolean areSettled() {
        return lanes.values().stream()
                .allMatch(lane -> lane.renewed || (lane.next == null && lane.current.isSettled()));
    }

    /** Whether one of them may still replace the index of the run that it continues. */
    boolean areResuming() {
        return lanes.values().stream().flatMap(Lane::recorders).anyMatch(Recorder::isResuming);
    }

    /** Each closes its increment within a second. */
    void closeIncrements() {
        lanes.values().stream().flatMap(Lane::recorders).forEach(Recorder::closeIncrement);
    }

    /** Whether an error has ended the thread of one of them. */
    public boolean hasOneDied() {
        return lanes.values().stream().flatMap(Lane::recorders).anyMatch(Recorder::hasDied);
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
