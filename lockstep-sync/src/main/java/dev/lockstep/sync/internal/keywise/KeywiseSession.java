package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.apply.ValueWriter;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/** One worker's part in a session of a copy key by key: from connecting to both sides to the next failure. Confined to one thread. */
final class KeywiseSession implements AutoCloseable {

    /* Each turn copies some marked keys and then gives the round, if there is one, as much time, so neither starves the other. The
     * session opens the feeds and reads the command counts before the first round. So if that round's scan misses a key, a client
     * wrote the key later, and a feed or a count reveals it. */

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long IDLE_MILLIS = 20;

    /** After a small batch the session waits so long for more marks, which spares the source round trips and repeated reads. */
    private static final long GATHER_MILLIS = 5;

    /** The rounds that only check the feeds read a key in this time, all workers together. */
    private static final long AUDIT_KEY = SECOND / 1_000;

    private static final long AUDIT_STEP = SECOND / 10;

    private final KeywiseCopier.Setup setup;
    private final CopyContext context;
    private final SourcePrimaries source;
    private final TargetNodes target;
    private final Marks marks;
    private final RoundPlan plan = new RoundPlan();
    private final Share share;
    private final Crew crew;
    private final KeywiseProgress.Part progress;
    private final ReadPace pace;
    private final ValueReader reader;

    private final KeyCopier copier;
    private final MarkedKeysCopy markedKeys;

    private final Coverage coverage;
    private final InStepRequests inStepRequests;

    /** The source's databases of which the target may have keys. */
    private final Set<Integer> databases = new TreeSet<>();

    private @Nullable Round round;
    private boolean roundWasRequested;
    private boolean roundAudits;
    private long roundBeganAt;
    private long lastRoundBeganAt;
    /** The latest mark when the first whole round after the latest gap or flush ended. */
    private long lastMarkOfRound;

    private long steppedAt;
    private long polledAt;
    private boolean distrustsFeeds;

    /** Whether its first round has ended. */
    private boolean live;

    KeywiseSession(
            KeywiseCopier.Setup setup,
            Crew crew,
            Share share,
            SourcePrimaries source,
            TargetNodes target,
            ChangeDetection detection,
            Set<CompletableFuture<Void>> requests) {
        this.setup = setup;
        this.context = setup.context();
        this.source = source;
        this.target = target;
        this.crew = crew;
        this.share = share;
        this.marks = share.marks();
        this.progress = setup.progress().of(share);
        this.pace = new ReadPace(
                setup.throttle(),
                context.options().keysPerSecond > 0 || context.options().bytesPerSecond > 0,
                source.distance().max(target.distance()));
        this.reader = new ValueReader(source);
        SilentlyChangingKeys silentKeys = new SilentlyChangingKeys(share.of(setup.heapBytes() / 32), context.newHash());

        this.copier = new KeyCopier(reader, new ValueWriter(target, context), setup, share, silentKeys, pace);
        this.markedKeys = new MarkedKeysCopy(source, copier, setup, marks, databases);

        this.coverage = new Coverage(source, detection, setup.source(), share, silentKeys, plan, databases);
        this.inStepRequests = new InStepRequests(requests, plan, marks, crew::fulfilled);
    }

    /** What the worker checks before each turn, besides its own connections. */
    interface Check {
        void run(long now) throws RetryLaterException;
    }

    /** Ends only by an exception. */
    void run(Check check) throws RetryLaterException, InterruptedException {
        followDistrust();
        coverage.repairFeeds();
        pollSource();
        lastRoundBeganAt = context.now();
        report();
        while (!Thread.interrupted()) {
            check.run(context.now());
            followDistrust();
            turn();
        }
        throw new InterruptedException();
    }

    void reportSetback() {
        progress.phase(ShardRecord.Phase.DIVERGED, null);
    }

    /** Relies on rounds alone once the feeds have missed a change, for any worker and in any session. */
    private void followDistrust() {
        if (!distrustsFeeds && setup.feedsMissedChange().get()) {
            distrustsFeeds = true;
            if (coverage.areFeedsTrusted()) {
                plan.noteGap();
            }
            coverage.distrustFeeds();
        }
    }

    private void turn() throws RetryLaterException, InterruptedException {
        long began = context.now();
        context.ownership().check();
        target.check();
        source.check();

        if (began - polledAt >= SECOND) {
            polledAt = began;
            pollSource();
            coverage.pingFeeds();
        }
        coverage.repairFeeds();
        for (DatabaseKey key : context.copyAgain().take(share.selection()::hasSourceSlot, pace.batch())) {
            copier.distrustExpiry(key);
            marks.add(key);
        }
        beginRequests();
        boolean urgent = inStepRequests.isUrgent();
        // The round's share is set aside first, or keys that change all the time would leave it none.
        BiPredicate<DatabaseKey, Long> roundMayRead = urgent ? (key, bytes) -> true : markedKeys.allowance();
        List<DatabaseKey> rested =
                round == null || (urgent && isAuditOnly()) ? List.of() : round.takeRested(roundMayRead);
        int marked = markedKeys.copy(
                pace.batch(), urgent, plan.hasCompleted(plan.afterGapOrFlush()) ? lastMarkOfRound : Long.MAX_VALUE);
        // At a distance the rest of the turn would add many round trips to a downtime that has just begun.
        urgent = inStepRequests.isUrgent();
        if (!urgent) {
            markedKeys.copyRested(pace.batch());
        }
        if (!rested.isEmpty()) {
            follow(urgent ? copier.copy(rested, false, KeyCopier.Large.READ) : markedKeys.copyAndPay(rested, false));
        }
        long until = context.now() + (context.now() - began);
        boolean stepped = advanceRound(urgent);
        while (stepped && round != null && context.now() - until < 0) {
            stepped = advanceRound(urgent);
        }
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
            crew.functions().run(share, source, target);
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
            inStepRequests.complete(); // so that they do not wait for marks that are set from here on
        }
    }

    /**
     * Takes a step of the round that is due. Returns whether the next one should follow at once.
     *
     * @param urgent whether a caller waits who has stopped the source's writes
     */
    private boolean advanceRound(boolean urgent) throws RetryLaterException, InterruptedException {
        long now = context.now();
        if (round != null && !roundWasRequested && plan.hasOpenRequest()) {
            round = null; // only a round that begins after a request fulfils it
        }
        if (round == null
                && (!urgent || plan.hasOpenRequest())
                && plan.isDue(
                        now,
                        coverage.areFeedsTrusted()
                                ? context.options().checkEvery.toNanos()
                                : SECOND)) {
            beginRound();
        }
        Round current = round;
        boolean slow = isAuditOnly();
        long auditKey = AUDIT_KEY * crew.size();
        if (current == null || (slow && (urgent || now - steppedAt < Math.max(AUDIT_STEP, auditKey)))) {
            return false;
        }
        long most = slow ? Math.min(pace.batch(), Math.min(SECOND, now - steppedAt) / auditKey) : pace.batch();
        steppedAt = now;
        List<DatabaseKey> keys = current.next((int) most);
        keys.forEach(key -> databases.add(key.database()));
        KeyCopier.Outcome outcome =
                copier.copy(keys, false, live && !urgent ? KeyCopier.Large.REST : KeyCopier.Large.READ);
        if (roundAudits || coverage.areFeedsTrusted()) {
            current.rest(outcome.resting());
        } else { // all other keys lag by a round, so it must not wait for these
            outcome.resting().forEach((key, bytes) -> marks.restSuspected(key, bytes, lastRoundBeganAt));
        }
        follow(outcome);
        if (current.isDone()) {
            // The round misses a key that is renamed or flushed meanwhile, so callers must wait for that too.
            coverage.fence();
            pollSource();
            endRound(current.metAllKeys(coverage.areFeedsTrusted()));
        }
        return !slow && !current.waitsForRest();
    }

    private boolean isAuditOnly() {
        return !roundWasRequested && coverage.seesAllChanges();
    }

    /** Acts on what a read for the round has found. */
    private void follow(KeyCopier.Outcome outcome) throws RetryLaterException, InterruptedException {
        outcome.unread().forEach(key -> marks.postpone(key, null));
        audit(outcome.changed());
    }

    private void beginRound() throws RetryLaterException, InterruptedException {
        if (!source.unneeded().isEmpty()) {
            coverage.fence(); // their last reports still count
            pollSource();
            source.unneeded().forEach(source::leave);
            coverage.repairFeeds();
        }
        roundWasRequested = plan.hasOpenRequest();
        roundAudits = coverage.canAuditFeeds();
        roundBeganAt = context.now();
        plan.begin();
        crew.functions().run(share, source, target);
        round = new Round(source, reader, target, share.selection(), pace, databases);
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
                if (!setup.feedsMissedChange().getAndSet(true)) {
                    setup.progress().unreportedChange(unreported.get());
                }
                plan.noteGap();
            }
            coverage.distrustFeeds();
        }
    }

    private void endRound(boolean metAllKeys) throws RetryLaterException, InterruptedException {
        round = null;
        lastRoundBeganAt = roundBeganAt;
        boolean hadCompleted = plan.hasCompleted(plan.afterGapOrFlush());
        plan.end(metAllKeys, context.now());
        lastMarkOfRound = hadCompleted ? lastMarkOfRound : marks.latest();
        if (metAllKeys && roundAudits && coverage.canAuditFeeds()) {
            coverage.trustFeeds();
        }
        if (!live) {
            crew.firstRoundEnded(target);
            live = true;
        }
    }

    private void report() {
        ShardRecord.Phase behind = crew.hasBeenLive() ? ShardRecord.Phase.CATCH_UP : ShardRecord.Phase.COPY;
        coverage.report(progress);
        progress.phase(
                plan.isCaughtUp() ? ShardRecord.Phase.LIVE : behind,
                coverage.areFeedsTrusted() ? null : lastRoundBeganAt);
        if (plan.isCaughtUp()) {
            marks.caughtUp();
        }
    }

    /** Closes its connections too. */
    @Override
    public void close() {
        try (source;
                target) {
            coverage.close();
        }
    }
}
