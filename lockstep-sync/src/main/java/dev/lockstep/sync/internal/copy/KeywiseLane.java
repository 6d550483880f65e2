package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.keywise.KeywiseCopy;
import dev.lockstep.sync.internal.keywise.KeywiseProgress;
import dev.lockstep.sync.internal.keywise.KeywiseRecords;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.preflight.CopyWay;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** The copy key by key of all shards of a source, and its progress. Thread-safe. */
final class KeywiseLane implements Lane, KeywiseProgress {

    /** A caller with a shorter bound polls. */
    private static final Duration POLLING = Duration.ofSeconds(1);

    /** @param until when its caller gives up */
    private record Question(CompletableFuture<Void> answer, long until) {
        boolean isGivenUp(long now) {
            return now - until >= 0;
        }
    }

    /** What has been read of one shard. Only the copy's thread touches the counts. */
    private static final class Tally {
        final ShardProgress progress;
        long keys;
        long bytes;
        long changes;

        Tally(ShardProgress progress) {
            this.progress = progress;
        }
    }

    private final CopyWay way;
    private final ServerAccess source;
    private final CopyContext context;
    private final CopyEvents events;
    private final KeywiseCopy copy;
    private final Thread thread;
    private final Map<String, Tally> tallies = new ConcurrentHashMap<>();
    private final AtomicLong setbacks = new AtomicLong();
    private volatile @Nullable RuntimeException failure;

    /** Those whose answers no caller has seen yet. Guarded by this. */
    private final List<Question> questions = new ArrayList<>();

    // Confined to the copy's thread.
    private ShardRecord.Phase phase = ShardRecord.Phase.DIVERGED;
    private ChangeDetection.@Nullable Kind toldOf;

    KeywiseLane(CopyWay way, ServerAccess source, CopyContext context, CopyEvents events) {
        this.way = way;
        this.source = source;
        this.context = context;
        this.events = events;
        this.copy = new KeywiseCopy(new KeywiseCopy.Setup(
                source,
                context,
                context.options().newThrottle(context::now),
                Runtime.getRuntime().maxMemory(),
                this));
        this.thread = new Thread(copy, "lockstep-copy-keywise");
        thread.setDaemon(true);
    }

    CompletableFuture<Void> settled() {
        return copy.settled();
    }

    /**
     * A test of {@link #settled}, for a caller who gives up after this bound. The next caller takes over the question then, since a
     * round may outlast each of them. An answer that came in between may be old, so only a caller who polls gets it.
     */
    synchronized BooleanSupplier inStep(Duration bound) {
        long now = context.now();
        if (bound.compareTo(POLLING) >= 0) {
            questions.removeIf(each -> each.isGivenUp(now) && each.answer().isDone());
        }
        Optional<Question> left =
                questions.stream().filter(each -> each.isGivenUp(now)).findFirst();
        left.ifPresent(questions::remove);
        Question own = new Question(left.map(Question::answer).orElseGet(copy::settled), now + bound.toNanos());
        questions.add(own);
        return () -> isAnswered(own);
    }

    private synchronized boolean isAnswered(Question question) {
        boolean answered = question.answer().isDone() && !question.answer().isCompletedExceptionally();
        if (answered) {
            questions.remove(question);
        }
        return answered;
    }

    @Override
    public int number() {
        return KeywiseRecords.LANE;
    }

    @Override
    public boolean copies(String shard) {
        return true;
    }

    @Override
    public Thread thread() {
        return thread;
    }

    @Override
    public List<SyncProgress.Lane> progress() {
        return current().stream().map(tally -> tally.progress.now()).toList();
    }

    private List<Tally> current() {
        return source.shardsWithSlots().stream()
                .map(shard -> tally(shard.name()))
                .toList();
    }

    private Tally tally(String shard) {
        return tallies.computeIfAbsent(shard, name -> new Tally(new ShardProgress(name, context::now, events)));
    }

    @Override
    public long setbacks() {
        return setbacks.get();
    }

    @Override
    public @Nullable RuntimeException failure() {
        return failure;
    }

    /** It can stop anywhere, since the next start begins with a round. */
    @Override
    public void stop() {
        thread.interrupt();
    }

    @Override
    public void release() {
        // The thread closes its own connections, and there is no spool.
    }

    @Override
    public void news(ChangeDetection news) {
        if (news.kind() != toldOf) {
            toldOf = news.kind();
            events.keyByKey(way.warning(news).toString());
        }
    }

    @Override
    public void untold(String example) {
        events.keyByKey(
                "The source has changed the " + example
                        + " and did not tell of it. From now on rounds read all keys again and"
                        + " again, and the target lags by a round. Check notify-keyspace-events, and any proxy before the source");
    }

    @Override
    public void phase(ShardRecord.Phase next) {
        // Each failed attempt to connect would make an empty source news again.
        if (next != ShardRecord.Phase.DIVERGED || next != phase) {
            current().forEach(tally -> tally.progress.phase(next));
        }
        phase = next;
    }

    @Override
    public void read(String shard, int bytes, boolean marked) {
        Tally tally = tally(shard);
        if (marked) {
            tally.changes++;
        } else if (phase != ShardRecord.Phase.LIVE) {
            tally.keys++;
            tally.bytes += bytes;
        }
    }

    @Override
    public void backlog(long told, long waiting, long lagMillis) {
        for (Tally tally : current()) {
            tally.progress.snapshot(tally.bytes, -1, tally.keys);
            tally.progress.marks(told - waiting, told, tally.changes, lagMillis);
        }
    }

    @Override
    public void setback(String why) {
        setbacks.incrementAndGet();
        current().forEach(tally -> tally.progress.setback(why));
    }

    @Override
    public void sourceIsEmpty(String shard) {
        tally(shard).progress.sourceIsEmpty();
    }

    @Override
    public void ended(@Nullable RuntimeException why) {
        failure = why == null ? null : OperatorNeededException.forUser(why);
        current().forEach(tally -> tally.progress.ended(why));
    }
}
