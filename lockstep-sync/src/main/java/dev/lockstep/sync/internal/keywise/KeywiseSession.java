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

    /* Each turn copies some marked keys and takes one step of the round, if there is one, so neither starves the other. The session
     * opens the feeds and reads the command counts before the first round. So if that round's scan misses a key, a client wrote the
     * key later, and a feed or a count reveals it. */

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long IDLE_MILLIS = 20;

    /** After a small batch the session waits so long for more marks, which spares the source round trips and repeated reads. */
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
    private final SourceKeyChecks keyChecks;
    private final KeywiseRecords records;
    private final Coverage coverage;
    private final InStepRequests inStepRequests;

    /** The source's databases of which the target may have keys. */
    private final Set<Integer> databases = new TreeSet<>();

    private @Nullable Round round;
    private boolean roundWasRequested;
    private boolean roundAudits;
    private long roundBeganAt;
    private long lastRoundBeganAt;
    private long steppedAt;
    private long polledAt;
    private boolean foundUnreportedChange;
    private boolean wasLiveBefore;
    private boolean live;

    KeywiseSession(
            KeywiseCopier.Setup setup,
            SourcePrimaries source,
            TargetNodes target,
            ChangeDetection detection,
            Marks marks,
            Set<CompletableFuture<Void>> requests) {
        this.setup = setup;
        this.context = setup.context();
        this.source = source;
        this.target = target;
        this.marks = marks;
        this.store = new TargetStore(target);
        this.evictions = new Evictions(target, new CopyNotes(store, KeywiseRecords.SHARD_NUMBER));
        this.pace = new ReadPace(setup.throttle());
        this.reader = new ValueReader(source);
        SilentlyChangingKeys silentKeys = new SilentlyChangingKeys(setup.heapBytes() / 32);
        this.writer = new ValueWriter(target, context);
        this.copier = new KeyCopier(reader, writer, setup, marks, silentKeys, pace);
        this.keyChecks = new SourceKeyChecks(source, reader, target, store, setup);
        this.records = new KeywiseRecords(target, store, context);
        this.coverage = new Coverage(source, detection, setup, marks, silentKeys, plan, databases);
        this.inStepRequests = new InStepRequests(requests, plan, marks);
    }

    /** Ends only by an exception. */
    void run() throws RetryLaterException, InterruptedException {
        evictions.awaitEnd();
        wasLiveBefore = keyChecks.check();
        evictions.begin();
        records.begin(source);
        writer.removeLeftovers(slot -> true);
        coverage.repairFeeds();
        pollSource();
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

    /** Relies on rounds alone, because the feeds missed a change in an earlier session. */
    void distrustFeeds() {
        coverage.distrustFeeds();
    }

    boolean hasFoundUnreportedChange() {
        return foundUnreportedChange;
    }

    private void turn() throws RetryLaterException, InterruptedException {
        long began = context.now();
        context.ownership().check();
        target.check();
        source.check();
        evictions.poll(began);
        store.pollCanaries(began);
        if (began - polledAt >= SECOND) {
            polledAt = began;
            pollSource();
            coverage.pingFeeds();
        }
        coverage.repairFeeds();
        beginRequests();
        int marked = copyMarkedKeys();
        boolean stepped = advanceRound();
        report();
        inStepRequests.complete();
        boolean full = marked >= pace.batch();
        pace.endTurn(full || stepped);
        if (marked == 0 && !stepped) {
            marks.await(inStepRequests.isEmpty() ? IDLE_MILLIS : 1);
        } else if (!full && !stepped && inStepRequests.isEmpty()) {
            Thread.sleep(GATHER_MILLIS);
        }
    }

    private void pollSource() throws RetryLaterException, InterruptedException {
        source.readSlots();
        if (coverage.readCounters()) {
            FunctionCopy.run(source, target, context.leftOut());
        }
    }

    private void beginRequests() throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Void>> fresh = inStepRequests.fresh();
        if (!fresh.isEmpty()) {
            coverage.fence();
            pollSource();
            if (!coverage.provablySeesAllChanges()) {
                plan.request();
            }
            inStepRequests.begin(fresh);
        }
    }

    /** Returns how many marks it took. */
    private int copyMarkedKeys() throws RetryLaterException, InterruptedException {
        List<Marks.Mark> taken = marks.take(pace.batch(), inStepRequests.urgent());
        if (taken.isEmpty()) {
            return 0;
        }
        if (taken.stream().anyMatch(mark -> mark.key().database() == Marks.ANY_DATABASE)) {
            source.databases().values().forEach(databases::addAll); // the change may have been a database's first
        }
        Map<DatabaseKey, Marks.Mark> keys = new LinkedHashMap<>();
        for (Marks.Mark mark : taken) {
            int reported = mark.key().database();
            for (int database : reported == Marks.ANY_DATABASE ? databases : Set.of(reported)) {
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
    private boolean advanceRound() throws RetryLaterException, InterruptedException {
        long now = context.now();
        if (round != null && !roundWasRequested && plan.hasOpenRequest()) {
            round = null; // only a round that begins after a request fulfils it
        }
        if (round == null
                && plan.isDue(
                        now,
                        coverage.areFeedsTrusted()
                                ? context.options().checkEvery.toNanos()
                                : SECOND)) {
            beginRound();
        }
        Round current = round;
        boolean slow = !roundWasRequested && coverage.seesAllChanges();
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
            // The round misses a key that is renamed or flushed meanwhile, so callers must wait for that too.
            coverage.fence();
            pollSource();
            endRound(current.metAllKeys(coverage.areFeedsTrusted()));
        }
        return !slow;
    }

    private void beginRound() throws RetryLaterException, InterruptedException {
        roundWasRequested = plan.hasOpenRequest();
        roundAudits = coverage.canAuditFeeds();
        roundBeganAt = context.now();
        plan.begin();
        FunctionCopy.run(source, target, context.leftOut());
        round = new Round(source, reader, target, context.selection(), pace, databases);
    }

    /** Checks that the feeds have reported the changes that a round has just found. No mark has been taken since it found them. */
    private void audit(List<DatabaseKey> changed) throws RetryLaterException, InterruptedException {
        if (!roundAudits || changed.stream().allMatch(marks::has)) {
            return;
        }
        coverage.fence();
        pollSource();
        Optional<DatabaseKey> unreported =
                changed.stream().filter(key -> !marks.has(key)).findFirst();
        coverage.repairFeeds(); // the marks may just have been dropped
        roundAudits = coverage.canAuditFeeds();
        if (roundAudits && unreported.isPresent()) {
            roundAudits = false;
            if (coverage.areFeedsTrusted()) {
                foundUnreportedChange = true;
                setup.progress().unreportedChange(unreported.get());
                plan.noteGap();
            }
            coverage.distrustFeeds();
        }
    }

    private void endRound(boolean metAllKeys) throws RetryLaterException, InterruptedException {
        round = null;
        lastRoundBeganAt = roundBeganAt;
        plan.end(metAllKeys, context.now());
        if (metAllKeys && roundAudits && coverage.canAuditFeeds()) {
            coverage.trustFeeds();
        }
        if (!live) {
            records.live();
            keyChecks.armLossGuard();
            live = true;
        }
    }

    private void report() {
        ShardRecord.Phase behind = wasLiveBefore || live ? ShardRecord.Phase.CATCH_UP : ShardRecord.Phase.COPY;
        setup.progress().phase(plan.isCaughtUp() ? ShardRecord.Phase.LIVE : behind);
        Marks.Backlog backlog = marks.backlog();
        long lag = coverage.areFeedsTrusted() ? backlog.nanos() : context.now() - lastRoundBeganAt;
        for (ShardProgress shard : setup.progress().all()) {
            shard.marks(backlog.total() - backlog.waiting(), backlog.total(), TimeUnit.NANOSECONDS.toMillis(lag));
        }
    }

    @Override
    public void close() {
        coverage.close();
    }
}
