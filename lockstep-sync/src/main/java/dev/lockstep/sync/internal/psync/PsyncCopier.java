package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.CopyThread;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.source.PsyncSources;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.spool.SpoolLimits;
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
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** The copy by PSYNC of all shards of a source. Each shard has a thread and a spool of its own. Thread-safe. */
public final class PsyncCopier implements SourceCopier {

    private final ServerAccess source;
    private final AbandonmentWatcher abandonment;
    private final CopyContext context;
    private final CopyEvents events;
    private final PsyncSources psync;
    private final Path spools;
    private final List<ShardCopy> all = new CopyOnWriteArrayList<>();
    private final ShardSupervisor supervisor;
    private volatile Custody custody = new Custody();
    private volatile CheckBarrier barrier = new CheckBarrier();
    private final AtomicLong formerSetbacks = new AtomicLong();

    /** No later shard gets a number up to this one, so none finds the record or the notes of another. */
    private volatile int lastNumber;

    public PsyncCopier(ServerAccess source, AbandonmentWatcher abandonment, CopyContext context, CopyEvents events) {
        this.source = source;
        this.abandonment = abandonment;
        this.context = context;
        this.events = events;
        this.psync = new PsyncSources(source, context.options().psync, context.wallClock());
        this.spools = context.options()
                .spoolFolder(source.deployment(), context.target().deployment());
        this.supervisor = new ShardSupervisor(this, source, context);
    }

    /** Starts the copies of all shards from the target's records. */
    public void start(List<ShardRecord> records) {
        lastNumber = records.stream().mapToInt(ShardRecord::shardNumber).max().orElse(0);
        ShardNumbers numbers = ShardNumbers.of(shards(), records, member());
        String unknown = numbers.unknown();
        if (unknown == null) {
            begin(numbers);
        } else if (source.isSharded()) {
            custody.loseOrder(unknown);
        } else {
            throw new SyncException("The target was copied to from another source: " + unknown
                    + ". Delete its keys that begin with " + context.own().prefix() + " for a new full copy");
        }
        if (source.isSharded()) {
            supervisor.start();
        }
    }

    private Member member() {
        return context.options().member;
    }

    /** The source's shards, each with those of its slots that this process copies. */
    List<Shard> shards() {
        return member().isOnly()
                ? source.shards()
                : Shares.within(context.selection().slots(), source.shards());
    }

    /** Removes all spools, and starts a full copy of each shard. No shard's copy may be running. */
    void restartAll() {
        removeSpool(spools);
        begin(ShardNumbers.fresh(shards(), member()));
    }

    private static void removeSpool(Path folder) {
        try {
            if (Files.isDirectory(folder)) {
                Spool.remove(folder);
            }
        } catch (IOException e) {
            throw new SyncException("The spool in " + folder + " cannot be removed: " + e, e);
        }
    }

    private Path spoolOf(int number) {
        return spools.resolve("shard-" + number);
    }

    private void begin(ShardNumbers numbers) {
        formerSetbacks.set(setbacks() + 1); // a restart of all shards counts too
        all.clear();
        Custody fresh = new Custody();
        numbers.shards()
                .forEach((number, shard) ->
                        fresh.enter(number, shard.name(), numbers.slots().getOrDefault(number, new BitSet())));
        custody = fresh;
        barrier = new CheckBarrier();
        numbers.shards().forEach((number, shard) -> {
            if (!source.isSharded() || !shard.slots().isEmpty()) {
                barrier.expect(number, shard.name());
            }
        });
        context.libraries().expect(numbers.shards().keySet());
        context.memory().shareAmong(numbers.shards().size());
        numbers.shards().forEach(this::begin);
    }

    /** Starts the copy of a shard that has joined the source. */
    void join(Shard shard) {
        int number = ShardNumbers.after(lastNumber, member());
        removeSpool(spoolOf(number)); // an earlier run may have given the number to another shard
        custody.enter(number, shard.name(), new BitSet());
        context.memory().shareAmong(all.size() + 1);
        begin(number, shard);
    }

    private void begin(int number, Shard shard) {
        lastNumber = Math.max(lastNumber, number);
        Spool spool = Spool.open(spoolOf(number), SpoolLimits.of(context.options().spoolBytes));
        ShardArrival arrival = new ShardArrival(spool, listener -> psync.of(shard.name(), spool, listener));
        ShardCopy copy = new ShardCopy(
                number,
                shard.name(),
                source,
                abandonment,
                arrival,
                context,
                events,
                barrier,
                source.isSharded() ? custody : null);
        all.add(copy);
        copy.start();
    }

    /** Lets the barrier open although no shard waits at it, so that a later full copy depends on no other shard. */
    void pollBarrier() {
        barrier.poll();
    }

    /** Why the order between the shards' streams is not known any more; null if it is. */
    @Nullable
    String lostOrder() {
        return custody.lostOrder();
    }

    /** The copies whose streams cover no slot. */
    List<ShardCopy> withoutSlots() {
        return all.stream()
                .filter(copy -> custody.slots(copy.number()).isEmpty())
                .toList();
    }

    /** Whether a copy reaches this offset within a short wait, and its stream still covers no slot. */
    boolean hasNothingLeft(ShardCopy copy, long offset, long nanos) throws InterruptedException {
        return custody.await(Map.of(copy.number(), offset), context::now, nanos)
                && custody.slots(copy.number()).isEmpty();
    }

    /** Removes a copy that has stopped. */
    void remove(ShardCopy copy) {
        copy.release();
        formerSetbacks.addAndGet(copy.setbacks());
        all.remove(copy);
        removeSpool(spoolOf(copy.number()));
        custody.leave(copy.number());
        barrier.leave(copy.number());
    }

    boolean has(Shard shard) {
        return numberOf(shard.name()) >= 0;
    }

    @Override
    public int numberOf(String shard) {
        return all.stream()
                .filter(copy -> copy.shard().equals(shard))
                .mapToInt(ShardCopy::number)
                .findFirst()
                .orElse(-1);
    }

    @Override
    public List<SyncProgress.Lane> progress() {
        List<SyncProgress.Lane> progress =
                new ArrayList<>(all.stream().map(ShardCopy::progress).toList());
        for (Shard shard : shards()) {
            if (!shard.slots().isEmpty() && !has(shard)) { // it is about to be copied
                progress.add(new ShardProgress(shard.name(), context::now, events).now());
            }
        }
        return progress;
    }

    @Override
    public BooleanSupplier inStep(Duration bound) {
        Map<String, Long> goals = new HashMap<>();
        return () -> reaches(progress(), goals);
    }

    /**
     * Whether every shard is live, and the target holds what the shard had written when this test first found it live.
     *
     * @param goals those offsets by shard, which the caller keeps between calls
     */
    private static boolean reaches(List<SyncProgress.Lane> progress, Map<String, Long> goals) {
        boolean all = !progress.isEmpty();
        for (SyncProgress.Lane shard : progress) {
            if (shard.phase() == SyncProgress.Phase.LIVE && shard.trouble().isEmpty()) {
                all &= shard.applied() >= goals.computeIfAbsent(shard.shard(), first -> shard.written());
            } else {
                goals.remove(shard.shard());
                all = false;
            }
        }
        return all;
    }

    @Override
    public long setbacks() {
        return formerSetbacks.get()
                + all.stream().mapToLong(ShardCopy::setbacks).sum();
    }

    @Override
    public void throwFailure() {
        all.forEach(ShardCopy::throwFailure);
        supervisor.throwFailure();
    }

    /** Reports for every shard why it does not advance. */
    void hindered(String why) {
        all.forEach(copy -> copy.hindered(why));
    }

    /** Stops all shards' copies after the transactions in flight. */
    void stopAll() {
        CopyThread.stopAll(all, context.timeout());
        boolean interrupted = Thread.interrupted(); // the spools' file channels refuse an interrupted thread
        all.forEach(ShardCopy::release);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        supervisor.stop();
        stopAll();
    }
}
