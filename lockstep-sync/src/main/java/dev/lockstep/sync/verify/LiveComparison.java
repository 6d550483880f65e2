package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.EarlyProof;
import dev.lockstep.sync.internal.sink.KeysToCopyAgain;
import dev.lockstep.sync.internal.sink.TouchedKeys;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A comparison that stays up to date while both sides change, because it compares each changed key again. */
final class LiveComparison implements EarlyProof.Comparison, TouchedKeys.Listener {
    /* Each key that the source's stream or the target reports as changed gets a mark. A round removes the mark before it reads the key,
     * and sets it again if the sides differ. So a key without a mark was found equal after its last reported change. The copy lags, so a
     * key that differs gets its verdict only in the pause. */

    private static final long MOST_BYTES =
            Math.min(256L << 20, Runtime.getRuntime().maxMemory() / 8);
    /** The wait between two rounds during the first scan. Without it, a key that always changes would be read without end. */
    private static final long REST_MILLIS = 250;
    /** While it only keeps up, large keys rest so many times as long as the round that read them took. */
    private static final int REST_OF_LARGE_KEYS = 20;
    /** Nothing lags in the pause, so a difference need not last long. */
    private static final Duration PATIENCE_IN_PAUSE = Duration.ofSeconds(1);

    private static final Duration PATIENCE_WITH_COPY = Duration.ofSeconds(10);

    private final VerifyRun run;
    private final VerifySettings settings;
    private final TouchedKeys touched;
    private final KeysToCopyAgain copyAgain;
    private final LateExpiries lateExpiries;
    private final Consumer<VerifyResult> results;
    private final Consumer<String> steps;
    private final ProgressLines progress;
    private final MarkedKeys marks;
    private final TargetChanges targetChanges;
    /** Each database in which the target has had keys, or the source has changed one. */
    private final Set<Integer> databases = new TreeSet<>();

    /** The keys that were large when a round read them last, as the source names them. */
    private final Set<DatabaseKey> large = new HashSet<>();

    private final AtomicLong reported = new AtomicLong();
    private long largeRestUntil;
    private @Nullable VerifyResult last;

    /** Connects to both sides. */
    LiveComparison(
            VerifySettings settings,
            TouchedKeys touched,
            KeysToCopyAgain copyAgain,
            Consumer<VerifyResult> results,
            Consumer<String> steps)
            throws InterruptedException {
        this.progress = new ProgressLines(steps, this::now);
        this.settings = settings.alsoTelling(progress);
        this.run = VerifyRun.open(this.settings);
        this.touched = touched;
        this.copyAgain = copyAgain;
        this.lateExpiries = new LateExpiries(copyAgain::add);
        this.results = results;
        this.steps = steps;
        this.marks = new MarkedKeys(key -> settings.sourceName(key) != null, MOST_BYTES);
        this.targetChanges = new TargetChanges(
                run.target(),
                marks,
                settings.slotsAtTarget(),
                settings.filter().isAll()
                        && settings.databases().isEmpty()
                        && settings.map().isNone());
    }

    private long now() {
        return run.now();
    }

    void listen(ServerAccess target) throws RetryLaterException, InterruptedException {
        touched.add(this);
        targetChanges.listen(target);
        databases.addAll(new SideFacts(run.target()).keysByDatabase().keySet());
    }

    @Override
    public void key(int database, byte[] key) {
        reported.incrementAndGet();
        marks.add(database, key);
    }

    @Override
    public void everything() {
        marks.loseTrack("the source flushed or swapped a database, or ran a command whose keys are not known");
    }

    @Override
    public void compareAll() throws InterruptedException {
        progress.begin();
        CountDownLatch scanned = new CountDownLatch(1);
        Future<?> rounds = run.inBackground(() -> {
            while (scanned.getCount() > 0) {
                keepUp();
                scanned.await(REST_MILLIS, TimeUnit.MILLISECONDS);
            }
            return true;
        });
        try {
            run.compareAll(this::postpone);
        } catch (SyncException e) {
            if (marks.lostTrack() == null) {
                throw e;
            }
        } finally {
            scanned.countDown();
        }
        Background.join(rounds);
    }

    @Override
    public void keepUp() throws InterruptedException {
        targetChanges.keepOpen();
        compare(now() - largeRestUntil < 0 ? takeSmall() : takeMarked(), round -> {});
    }

    /** As {@link #takeMarked}, but the large keys keep their marks. */
    private Set<DatabaseKey> takeSmall() throws InterruptedException {
        Set<DatabaseKey> keys = takeMarked();
        for (DatabaseKey key : large) {
            if (keys.remove(key)) {
                markAgain(key.database(), key.bytes());
            }
        }
        return keys;
    }

    /** Many small keys change while a large one is read. Rounds without the large ones leave few of them for the next whole round. */
    private void narrowSmall() throws InterruptedException {
        int before = Integer.MAX_VALUE;
        while (!large.isEmpty() && marks.lostTrack() == null) {
            Set<DatabaseKey> keys = takeSmall();
            compare(keys, progress::onRound);
            if (keys.size() >= before - before / 4) {
                return;
            }
            before = keys.size();
        }
    }

    private void postpone(int database, List<byte[]> keys) {
        if (marks.lostTrack() != null) {
            throw new SyncException("The rest of the scan would be in vain");
        }
        keys.forEach(key -> markAgain(database, key));
    }

    @Override
    public boolean narrow(boolean pauses) throws InterruptedException {
        Narrowing narrowing = new Narrowing();
        narrowSmall();
        while (marks.lostTrack() == null) {
            long begun = now();
            targetChanges.awaitAll();
            long reportedBefore = reported.get();
            Round round = compare(takeMarked(), progress::onRound);
            long took = now() - begun;
            if (!marks.hasOverflowed() && lateExpiries.areWorthWaitingFor(now(), PATIENCE_WITH_COPY)) {
                progress.onLateExpiries(lateExpiries.asked());
                Thread.sleep(REST_MILLIS);
                continue;
            }
            long changes = reported.get() - reportedBefore;
            Narrowing.Next next = marks.hasOverflowed()
                    ? Narrowing.Next.GIVE_UP
                    : narrowing.after(took, run.distance(), round.isMostlyLargeKeys());
            if (next != Narrowing.Next.GIVE_UP) {
                narrowSmall();
            }
            if (next == Narrowing.Next.PAUSE) {
                break;
            }
            if (next == Narrowing.Next.GIVE_UP) {
                if (isDifferent(round, changes)) {
                    return false;
                }
                if (pauses || marks.hasOverflowed()) {
                    throw new SyncException(narrowing.complaint(round, Duration.ofNanos(took), marks.hasOverflowed()));
                }
                steps.accept(Narrowing.warning(round, Duration.ofNanos(took)));
                break;
            }
        }
        return true;
    }

    /**
     * The rounds are long if many keys change, but also if many differ. An ordinary comparison tells these cases apart.
     *
     * @param changes how many the source reported during the round
     */
    private boolean isDifferent(Round round, long changes) throws InterruptedException {
        // A copy key by key reports a large key seldom, however often it changes.
        long unequal = round.unequal().values().stream().mapToLong(List::size).sum()
                - round.largeKeys().size();
        if (unequal > 2 * changes) {
            VerifyResult result = VerifyRun.compare(settings);
            if (result.verdict() == VerifyResult.Verdict.DIFFERENT) {
                results.accept(result);
                return true;
            }
        }
        return false;
    }

    @Override
    public @Nullable String lostTrack() {
        return marks.lostTrack();
    }

    @Override
    public boolean holds() throws InterruptedException {
        progress.begin();
        Future<List<String>> functions = run.inBackground(run::functions);
        targetChanges.awaitAll();
        run.forgetVerdicts();
        Round rest = compare(marks.lostTrack() == null ? takeMarked() : Set.of(), progress::onRound);
        for (Map.Entry<Integer, List<byte[]>> keys : rest.unequal().entrySet()) {
            run.judge(keys.getKey(), keys.getValue(), PATIENCE_IN_PAUSE);
        }
        String lost = marks.hasOverflowed() ? "more keys changed than fit into memory" : marks.lostTrack();
        if (lost != null) {
            throw new SyncException("The comparison no longer knows which keys have changed: " + lost
                    + ". The source takes writes again, and the copy is unchanged; start the cut-over again");
        }
        last = run.result(Background.join(functions));
        return last.verdict() == VerifyResult.Verdict.EQUAL;
    }

    @Override
    public void report() {
        results.accept(Objects.requireNonNull(last, "The rest was not compared yet"));
    }

    /** Reads the keys, and marks those that differ again. */
    private Round compare(Set<DatabaseKey> keys, Consumer<Round> meanwhile) throws InterruptedException {
        long begun = now();
        Round round = read(keys, meanwhile);
        round.unequal().forEach((database, names) -> names.forEach(name -> markAgain(database, name)));
        lateExpiries.read(keys, round.late());
        large.removeIf(keys::contains);
        if (large.addAll(round.largeKeys())) {
            largeRestUntil = now() + REST_OF_LARGE_KEYS * (now() - begun);
        }
        return round;
    }

    /** @param meanwhile is called on this thread, at the beginning and several times a second */
    private Round read(Set<DatabaseKey> keys, Consumer<Round> meanwhile) throws InterruptedException {
        Map<Integer, List<byte[]>> byDatabase = new TreeMap<>();
        keys.forEach(key -> byDatabase
                .computeIfAbsent(key.database(), any -> new ArrayList<>())
                .add(key.bytes()));
        Round round = new Round(keys.size());
        Future<Round> reading = run.inBackground(() -> {
            run.read(byDatabase, round);
            return round;
        });
        return Background.join(reading, () -> meanwhile.accept(round));
    }

    /** Takes the source's database and name, and marks the key under those of the target. */
    private void markAgain(int database, byte[] key) {
        marks.add(settings.map().database(database), settings.map().name(key));
    }

    /** The marked keys of each selected database, as the source names them. */
    private Set<DatabaseKey> takeMarked() throws InterruptedException {
        Set<DatabaseKey> taken = marks.take();
        if (taken.stream().anyMatch(key -> key.database() == MarkedKeys.ANY_DATABASE)) {
            // Ask after taking the marks, since a marked key may be the first one of its database.
            databases.addAll(new SideFacts(run.target()).keysByDatabase().keySet());
        }
        Set<DatabaseKey> placed = new HashSet<>();
        for (DatabaseKey key : taken) {
            boolean anywhere = key.database() == MarkedKeys.ANY_DATABASE;
            if (!anywhere) {
                databases.add(key.database());
            }
            byte[] name = Objects.requireNonNull(settings.sourceName(key.bytes()));
            for (int there : anywhere ? databases : Set.of(key.database())) {
                settings.sourceDatabases(there).forEach(here -> placed.add(DatabaseKey.of(here, name)));
            }
        }
        return placed;
    }

    @Override
    public void close() {
        touched.remove(this);
        copyAgain.clear();
        targetChanges.close();
        run.close();
    }
}
