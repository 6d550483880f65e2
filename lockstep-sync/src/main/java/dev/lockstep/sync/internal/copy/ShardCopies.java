package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.keywise.WriteCounts;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.preflight.CopyWay;
import dev.lockstep.sync.internal.psync.Custody;
import dev.lockstep.sync.internal.psync.ShardArrival;
import dev.lockstep.sync.internal.psync.ShardCopy;
import dev.lockstep.sync.internal.psync.ShardNumbers;
import dev.lockstep.sync.internal.psync.SourceReader;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.PsyncSources;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.spool.SpoolLimits;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Shard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The copies of all shards of a source. By PSYNC each has a thread and a spool of its own; key by key one thread copies all.
 * Thread-safe.
 */
public final class ShardCopies implements AutoCloseable {

    private final CopyEvents events;
    private final CopyContext context;
    private final ServerAccess source;
    private final PsyncSources arrivals;
    private final Path spoolFolder;

    private final List<Lane> all = new CopyOnWriteArrayList<>();
    private volatile Custody custody = new Custody();
    private volatile long formerSetbacks;
    private volatile @Nullable KeywiseLane keywise;

    public ShardCopies(ServerAccess source, CopyContext context, CopyEvents events) {
        this.events = events;
        this.context = context;
        this.source = source;
        this.spoolFolder = context.options()
                .spoolFolder(source.deployment(), context.target().deployment());

        this.arrivals = new PsyncSources(source, context.options().psyncCommand, context.wallClock());
    }

    /** The shards of the source as they are now. Some may have no slots yet. */
    List<Shard> shards() {
        return source.shards();
    }

    public boolean isSharded() {
        return source.isSharded();
    }

    Custody custody() {
        return custody;
    }

    private Stream<ReplicaLane> replicas() {
        return all.stream().filter(ReplicaLane.class::isInstance).map(ReplicaLane.class::cast);
    }

    /** Starts the copy key by key, instead of {@link #resume}. */
    public void beginKeywise(CopyWay way) {
        KeywiseLane lane = new KeywiseLane(way, source, context, events);
        keywise = lane;
        all.add(lane);
        lane.thread().start();
    }

    /** Whether the source is copied key by key. The offsets in {@link #progress} are not the source's then. */
    boolean isKeywise() {
        return keywise != null;
    }

    /**
     * Key by key only. Completes when the target holds all that was written to the source before this call. It does so on the copy's
     * thread, which must not be blocked. It outlasts setbacks, has no time limit, and fails if the copy ends.
     */
    CompletableFuture<Void> settled() {
        return Objects.requireNonNull(keywise, "A copy by PSYNC is settled by its offsets")
                .settled();
    }

    /** A test of whether the target has once held all that the source was last seen to have written. For one thread. */
    public BooleanSupplier inStep(Duration bound) {
        KeywiseLane lane = keywise;
        if (lane != null) {
            return lane.inStep(bound);
        }
        Map<String, Long> goals = new HashMap<>();
        return () -> reaches(progress(), goals);
    }

    /**
     * Whether the target follows every source shard, and holds what the source had written when that was first true.
     *
     * @param goals those offsets by shard, which the caller keeps between calls
     */
    private static boolean reaches(List<SyncProgress.Lane> lanes, Map<String, Long> goals) {
        boolean all = !lanes.isEmpty();
        for (SyncProgress.Lane lane : lanes) {
            if (lane.phase() == SyncProgress.Phase.LIVE && lane.trouble().isEmpty()) {
                all &= lane.applied() >= goals.computeIfAbsent(lane.shard(), first -> lane.written());
            } else {
                goals.remove(lane.shard());
                all = false;
            }
        }
        return all;
    }

    /**
     * How many writing commands each primary of the source has run, by its address and run id. Two equal results prove that nobody
     * wrote in between.
     *
     * @throws SyncException if a primary does not answer, or does not count
     */
    Map<String, Long> writeCounts() {
        try {
            return WriteCounts.of(source);
        } catch (RetryLaterException e) {
            throw new SyncException("The source's writes could not be counted: " + e.getMessage() + ". Try again", e);
        } catch (OperatorNeededException e) {
            throw e.forUser();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SyncException("Interrupted while the source's writes were counted", e);
        }
    }

    /** Starts the copies of all shards from the target's records. */
    public void resume(List<ShardRecord> records) {
        ShardNumbers numbers = ShardNumbers.of(shards(), records);
        String unknown = numbers.unknown();
        if (unknown == null) {
            begin(numbers);
        } else if (isSharded()) {
            custody.lost(unknown);
        } else {
            throw new SyncException("The target was copied to from another source: " + unknown
                    + ". Delete its keys that begin with " + context.own().prefix() + " for a new full copy");
        }
    }

    /** Starts the copies of all shards, while none is running. Spooled data of other shards with these numbers is not used. */
    void begin(ShardNumbers numbers) {
        formerSetbacks = setbacks() + 1; // a restart of all lanes counts too
        all.clear();
        Custody own = new Custody();
        numbers.shards()
                .forEach((number, shard) ->
                        own.enter(number, shard.name(), numbers.slots().getOrDefault(number, new BitSet())));
        custody = own;
        context.libraries().expect(numbers.shards().keySet());
        numbers.shards().forEach(this::begin);
    }

    /** Starts the copy of a shard that has joined the source. */
    void join(Shard shard) {
        int number = all.stream().mapToInt(Lane::number).max().orElse(0) + 1;
        custody.enter(number, shard.name(), new BitSet());
        begin(number, shard);
    }

    /** The lanes without slots whose shards have left the source. */
    List<Integer> gone() {
        return replicas()
                .filter(lane -> source.shard(lane.shard()) == null)
                .map(Lane::number)
                .filter(number -> custody.slots(number).isEmpty())
                .toList();
    }

    /** Stops a lane, and waits for its thread. */
    void end(int number) throws InterruptedException {
        for (Lane lane : all) {
            if (lane.number() == number) {
                lane.stop();
                lane.thread().interrupt();
                lane.thread().join();
            }
        }
    }

    /** Removes a lane that has {@link #end ended}. */
    void remove(int number) {
        List<Lane> gone = all.stream().filter(lane -> lane.number() == number).toList();
        gone.forEach(Lane::release);
        all.removeAll(gone);
        custody.leave(number);
    }

    boolean has(Shard shard) {
        return all.stream().anyMatch(lane -> lane.copies(shard.name()));
    }

    /** Starts the copy of a shard, whose record in the target has this number. */
    private void begin(int number, Shard shard) {
        ShardProgress progress = new ShardProgress(shard.name(), context::now, events);
        Spool spool = Spool.open(spoolFolder.resolve("shard-" + number), SpoolLimits.of(context.options().spoolBytes));
        ShardArrival arrival = new ShardArrival(spool, listener -> arrivals.of(shard.name(), spool, listener));
        SourceReader reader = new SourceReader(shard.name(), nodes());
        Custody own = custody;
        ShardCopy copy = new ShardCopy(
                number,
                arrival,
                context,
                progress,
                reader,
                isSharded() ? new ShardCopy.Sharding(own, this::nodes) : null);
        Thread thread = new Thread(copy, "lockstep-copy-" + number);
        thread.setDaemon(true);
        all.add(new ReplicaLane(
                number, shard.name(), () -> source.shard(shard.name()), arrival, copy, progress, thread));
        thread.start();
    }

    /** Connections to the source's primaries, for one thread. */
    SourceNodes nodes() {
        return new SourceNodes(source, ServerAccess.READER, context.patience());
    }

    public List<SyncProgress.Lane> progress() {
        List<SyncProgress.Lane> told = new ArrayList<>(
                all.stream().flatMap(lane -> lane.progress().stream()).toList());
        for (Shard shard : shards()) {
            if (!shard.slots().isEmpty() && !has(shard)) {
                told.add(new ShardProgress(shard.name(), context::now, events).now()); // it is about to be copied
            }
        }
        return told;
    }

    /** Counts the failures so far. An unchanged count proves that none happened in between. */
    long setbacks() {
        return formerSetbacks + all.stream().mapToLong(Lane::setbacks).sum();
    }

    /** The number of a shard's record; -1 if it is not being copied. */
    int numberOf(String shard) {
        return all.stream()
                .filter(lane -> lane.copies(shard))
                .mapToInt(Lane::number)
                .findFirst()
                .orElse(-1);
    }

    /** @throws SyncException if a lane has failed */
    public void throwFailure() {
        for (Lane lane : all) {
            RuntimeException why = lane.failure();
            if (why != null) {
                throw new SyncException(String.valueOf(why.getMessage()), why);
            }
        }
    }

    /** Removes all spools. No lane may be running. */
    void clearSpools() {
        try {
            if (Files.isDirectory(spoolFolder)) {
                Spool.remove(spoolFolder);
            }
        } catch (IOException e) {
            throw new SyncException("The spools in " + spoolFolder + " cannot be removed: " + e, e);
        }
    }

    /** Reports for every lane why it does not advance. */
    void hindered(String why) {
        replicas().forEach(lane -> {
            lane.tracker().phase(ShardRecord.Phase.DIVERGED);
            lane.tracker().setback(why);
        });
    }

    /** Stops all lanes after the transactions in flight. */
    @Override
    public void close() {
        all.forEach(Lane::stop);
        boolean interrupted = false;
        for (Lane lane : all) {
            try {
                lane.thread().join(context.patience().toMillis());
                if (lane.thread().isAlive()) {
                    lane.thread().interrupt();
                    lane.thread().join(1_000);
                }
            } catch (InterruptedException e) {
                interrupted = true;
                lane.thread().interrupt();
            }
        }
        all.forEach(Lane::release);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
