package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.apply.ValueWriter;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.CopyNotes;
import dev.lockstep.sync.internal.outlet.Evictions;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** One session of a copy key by key: from connecting to both sides to the next failure. Confined to one thread. */
final class KeywiseSession implements AutoCloseable {

    /* Each turn works off some marks and takes one step of the round, if there is one, so neither starves the other. The session
     * opens the feeds and reads the counters before the first round. So if that round's scan misses a key, a client wrote the key
     * later, and a feed or a counter reports it. */

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long IDLE_MILLIS = 20;

    /** A few marks wait so long for more, which spares the source round trips and repeated reads. */
    private static final long GATHER_MILLIS = 5;

    /** A round that only checks the feeds reads so many keys in a step, and takes ten steps a second. */
    private static final int AUDIT_BATCH = 100;

    private static final long AUDIT_STEP = SECOND / 10;

    private final KeywiseCopier.Setup setup;
    private final CopyContext context;
    private final SourcePrimaries source;
    private final TargetNodes target;
    private final Marks marks;
    private final RoundPlan plan = new RoundPlan();
    private final TargetStore store;
    private final Evictions evictions;
    private final ReadPace pace;
    private final ValueReader reader;
    private final ValueWriter writer;
    private final KeyCopier copier;
    private final SourceKeyChecks guard;
    private final KeywiseRecords records;
    private final Coverage coverage;
    private final Settlements settlements;

    /** The source's databases of which the target may have keys. */
    private final Set<Integer> databases = new TreeSet<>();

    private @Nullable Round round;
    private boolean roundIsOwed;
    private boolean roundAudits;
    private long roundBeganAt;
    private long lastRoundBeganAt;
    private long steppedAt;
    private long lookedAt;
    private boolean caughtSilent;
    private boolean wasLive;
    private boolean live;

    KeywiseSession(
            KeywiseCopier.Setup setup,
            SourcePrimaries source,
            TargetNodes target,
            ChangeDetection news,
            Marks marks,
            StuckKeys stuck,
            Set<CompletableFuture<Void>> requests) {
        this.setup = setup;
        this.context = setup.context();
        this.source = source;
        this.target = target;
        this.marks = marks;
        this.store = new TargetStore(target);
        this.evictions = new Evictions(target, new CopyNotes(store, KeywiseRecords.LANE));
        this.pace = new ReadPace(setup.throttle());
        this.reader = new ValueReader(source);
        QuietKeys quiet = new QuietKeys(setup.heapBytes() / 32);
        this.writer = new ValueWriter(target, context);
        this.copier = new KeyCopier(reader, writer, setup, marks, quiet, pace, stuck);
        this.guard = new SourceKeyChecks(source, reader, target, store, setup);
        this.records = new KeywiseRecords(target, store, context);
        this.coverage = new Coverage(source, news, setup, marks, quiet, plan, databases);
        this.settlements = new Settlements(requests, plan, marks);
    }

    /** Ends only by an exception. */
    void run() throws RetryLaterException, InterruptedException {
        evictions.awaitEnd();
        wasLive = guard.check();
        evictions.begin();
        records.begin(source);
        writer.removeLeftovers(slot -> true);
        coverage.mend();
        look();
        lastRoundBeganAt = context.now();
        report();
        while (!Thread.interrupted()) {
            turn();
        }
        throw new InterruptedException();
    }

    /** Whether this session has come as far as following the source. */
    boolean hasBeenLive() {
        return live;
    }

    /** Makes rounds take over from feeds that have failed an earlier session. */
    void distrustFeeds() {
        coverage.distrust();
    }

    boolean hasCaughtFeedsSilent() {
        return caughtSilent;
    }

    private void turn() throws RetryLaterException, InterruptedException {
        long began = context.now();
        context.ownership().check();
        target.check();
        source.check();
        evictions.poll(began);
        store.pollCanaries(began);
        if (began - lookedAt >= SECOND) {
            lookedAt = began;
            look();
            coverage.beat();
        }
        coverage.mend();
        beginSettlements();
        int marked = workOffMarks();
        boolean stepped = step();
        report();
        settlements.complete();
        boolean full = marked >= pace.batch();
        pace.endTurn(full || stepped);
        if (marked == 0 && !stepped) {
            marks.await(settlements.isEmpty() ? IDLE_MILLIS : 1);
        } else if (!full && !stepped && settlements.isEmpty()) {
            Thread.sleep(GATHER_MILLIS);
        }
    }

    private void look() throws RetryLaterException, InterruptedException {
        source.lookAtSlots();
        if (coverage.count()) {
            FunctionCopy.run(source, target, context.leftOut());
        }
    }

    private void beginSettlements() throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Void>> fresh = settlements.fresh();
        if (!fresh.isEmpty()) {
            coverage.fence();
            look();
            if (!coverage.isProof()) {
                plan.owe();
            }
            settlements.begin(fresh);
        }
    }

    /** Returns how many marks it took. */
    private int workOffMarks() throws RetryLaterException, InterruptedException {
        List<Marks.Mark> taken = marks.take(pace.batch(), settlements.urgent());
        if (taken.isEmpty()) {
            return 0;
        }
        if (taken.stream().anyMatch(mark -> mark.key().database() == Marks.ANY_DATABASE)) {
            source.databases().values().forEach(databases::addAll); // the change may have been a database's first
        }
        Map<DatabaseKey, Marks.Mark> keys = new LinkedHashMap<>();
        for (Marks.Mark mark : taken) {
            int told = mark.key().database();
            for (int database : told == Marks.ANY_DATABASE ? databases : Set.of(told)) {
                keys.merge(
                        new DatabaseKey(database, mark.key().name()),
                        mark,
                        (one, other) -> one.number() < other.number() ? one : other);
            }
        }
        List<DatabaseKey> chosen = keys.keySet().stream()
                .filter(context.selection().atSource()::copies)
                .sorted(Comparator.comparingInt(DatabaseKey::database))
                .toList();
        copier.copy(chosen, true).unread().forEach(key -> marks.postpone(key, keys.get(key)));
        return taken.size();
    }

    /** Takes a step of the round that is due. Returns whether the next one should follow at once. */
    private boolean step() throws RetryLaterException, InterruptedException {
        long now = context.now();
        if (round != null && !roundIsOwed && plan.isOwing()) {
            round = null; // what is owed needs a round from its beginning
        }
        if (round == null
                && plan.isDue(
                        now,
                        coverage.isBelieved() ? context.options().checkEvery.toNanos() : SECOND)) {
            beginRound();
        }
        Round current = round;
        boolean slow = !roundIsOwed && coverage.isComplete();
        if (current == null || (slow && now - steppedAt < AUDIT_STEP)) {
            return false;
        }
        steppedAt = now;
        List<DatabaseKey> keys = current.next(slow ? Math.min(pace.batch(), AUDIT_BATCH) : pace.batch());
        keys.forEach(key -> databases.add(key.database()));
        KeyCopier.Outcome outcome = copier.copy(keys, false);
        outcome.unread().forEach(key -> marks.postpone(key, null));
        audit(outcome.changed());
        if (current.isDone()) {
            // A key that was renamed or flushed under the round has escaped it, which the waiting callers must learn.
            coverage.fence();
            look();
            endRound(current.wasWhole(coverage.isBelieved()));
        }
        return !slow;
    }

    private void beginRound() throws RetryLaterException, InterruptedException {
        roundIsOwed = plan.isOwing();
        roundAudits = coverage.isAnswerable();
        roundBeganAt = context.now();
        plan.begin();
        FunctionCopy.run(source, target, context.leftOut());
        round = new Round(source, reader, target, context.selection(), pace, databases);
    }

    /** Holds the feeds to account for the changes that a round has just found. Their marks cannot have been taken since. */
    private void audit(List<DatabaseKey> changed) throws RetryLaterException, InterruptedException {
        if (!roundAudits || changed.stream().allMatch(marks::has)) {
            return;
        }
        coverage.fence();
        look();
        Optional<DatabaseKey> untold =
                changed.stream().filter(key -> !marks.has(key)).findFirst();
        coverage.mend(); // the marks may just have been dropped
        roundAudits = coverage.isAnswerable();
        if (roundAudits && untold.isPresent()) {
            roundAudits = false;
            if (coverage.isBelieved()) {
                caughtSilent = true;
                setup.progress().unreportedChange(untold.get());
                plan.gap();
            }
            coverage.distrust();
        }
    }

    private void endRound(boolean whole) throws RetryLaterException, InterruptedException {
        round = null;
        lastRoundBeganAt = roundBeganAt;
        plan.end(whole, context.now());
        if (whole && roundAudits && coverage.isAnswerable()) {
            coverage.vindicate();
        }
        if (!live) {
            records.live();
            guard.armLossGuard();
            live = true;
        }
    }

    private void report() {
        ShardRecord.Phase behind = wasLive || live ? ShardRecord.Phase.CATCH_UP : ShardRecord.Phase.COPY;
        setup.progress().phase(plan.isCaughtUp() ? ShardRecord.Phase.LIVE : behind);
        Marks.Backlog backlog = marks.backlog();
        long lag = coverage.isBelieved() ? backlog.nanos() : context.now() - lastRoundBeganAt;
        for (ShardProgress shard : setup.progress().all()) {
            shard.marks(backlog.told() - backlog.waiting(), backlog.told(), TimeUnit.NANOSECONDS.toMillis(lag));
        }
    }

    @Override
    public void close() {
        coverage.close();
    }
}
