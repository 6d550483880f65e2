package dev.lockstep.sync.internal.verify.run;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.RateLimiter;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader;
import dev.lockstep.sync.internal.verify.content.PairedReader.Both;
import dev.lockstep.sync.internal.verify.content.SideReader;
import dev.lockstep.sync.internal.verify.recheck.DifferenceExplainer;
import dev.lockstep.sync.internal.verify.recheck.LiveWriteMonitor;
import dev.lockstep.sync.internal.verify.recheck.SuspectRechecker;
import dev.lockstep.sync.internal.verify.recheck.UnconfirmedReads;
import dev.lockstep.sync.internal.verify.recheck.Verdicts;
import dev.lockstep.sync.internal.verify.recheck.WriteMonitor;
import dev.lockstep.sync.internal.verify.scan.BatchCheck;
import dev.lockstep.sync.internal.verify.scan.BatchExecutor;
import dev.lockstep.sync.internal.verify.scan.DatabasePair;
import dev.lockstep.sync.internal.verify.scan.ExtraKeySearch;
import dev.lockstep.sync.internal.verify.scan.KeyScan;
import dev.lockstep.sync.internal.verify.scan.QuickPass;
import dev.lockstep.sync.internal.verify.side.BackgroundTasks;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.internal.verify.side.SideInspector;
import dev.lockstep.sync.verify.VerifyProgress;
import dev.lockstep.sync.verify.VerifyProgress.Phase;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.NetworkThreads;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * One run of a comparison. Belongs to the thread that runs it, which waits for background work and reports the progress meanwhile.
 *
 * <p>{@link #compare} does a whole run. A cut-over instead calls {@link #open}, has {@link #compareAll} defer the keys that seem to differ,
 * and judges them later with {@link #read} and {@link #recheck}.
 */
public final class VerifyRun implements AutoCloseable {
    /* Per database: every key of the source is read on both sides and compared by digests, unless the QuickPass proves it equal. Then
     * the target is searched for keys that the source lacks. A key that seems to differ, or has changed around its read (a suspect), goes
     * to the SuspectRechecker, which reads it repeatedly until it is equal, different, or unsettled (it keeps changing). */

    /** For watching the topologies. Each side has its own event loops for reading keys. */
    private static final int IO_THREADS = 2;

    private final NetworkThreads network;
    private final Side source;
    private final Side target;
    private final SideInspector atSource;
    private final SideInspector atTarget;
    private final VerifySettings settings;
    /** The random key of the hash function that both sides use for their digests. */
    private final HashKey hashKey;

    private final long startNanos;
    private final ExecutorService threads;
    private final RateLimiter rate;
    private final Map<DatabasePair, PairedReader> readers = new ConcurrentHashMap<>();
    private final AtomicLong keysInPhase = new AtomicLong();
    private final Verdicts verdicts;
    /** Knows when the source's keys last changed, and up to when the target has caught up. */
    private final WriteMonitor writes;
    /** Reasons why keys may have been missed, which keep the result from being equal. */
    private final List<String> coverageWarnings = new ArrayList<>();
    /** The databases of the target that have been searched for keys that the source lacks. */
    private final Set<Integer> searchedDatabases = new HashSet<>();

    private long comparedKeys;

    private VerifyRun(
            NetworkThreads network, Side source, Side target, VerifySettings settings, boolean monitorsWrites) {
        this.network = network;
        this.source = source;
        this.target = target;
        this.atSource = new SideInspector(source);
        this.atTarget = new SideInspector(target);
        this.settings = settings;
        SecureRandom random = new SecureRandom();
        this.hashKey = new HashKey(random.nextLong(), random.nextLong());
        this.verdicts = new Verdicts(settings.maxReportedKeys());
        this.writes = monitorsWrites
                ? new LiveWriteMonitor(source, target, settings.settleTimeout(), hashKey.first())
                : WriteMonitor.NONE;
        this.startNanos = source.nanoClock().getAsLong();
        this.rate = new RateLimiter(settings.maxKeysPerSecond(), source.nanoClock());
        this.threads = Executors.newCachedThreadPool(
                Thread.ofPlatform().daemon().name("lockstep-verify-", 1).factory());
    }

    /** Connects to both sides. A cut-over need not monitor writes, since it stops them or compares each changed key again. */
    public static VerifyRun open(VerifySettings settings, boolean monitorsWrites) throws InterruptedException {
        LongSupplier nanoClock = System::nanoTime;
        // Start Netty on another thread: starting it clears the caller's interrupt flag.
        NetworkThreads threads = CompletableFuture.supplyAsync(() -> NetworkThreads.start(IO_THREADS))
                .join();
        Side from = null;
        try {
            from = Side.open("source", settings.source(), threads.resources(), nanoClock);
            Side to = Side.open("target", settings.target(), threads.resources(), nanoClock);
            return new VerifyRun(threads, from, to, settings, monitorsWrites);
        } catch (RuntimeException | InterruptedException e) {
            if (from != null) {
                from.close();
            }
            threads.close();
            if (e instanceof TopologyException && Thread.interrupted()) {
                throw new InterruptedException("Stopped while connecting");
            }
            throw e;
        }
    }

    /** Runs a whole comparison of keys and function libraries, from connecting to closing. */
    public static VerifyResult compare(VerifySettings settings, boolean monitorsWrites) throws InterruptedException {
        try (VerifyRun run = open(settings, monitorsWrites)) {
            run.compareAll(/* deferred= */ null);
            return run.result(run.compareFunctions());
        }
    }

    /** Takes the keys that seem to differ, so that the caller can judge them later. */
    @FunctionalInterface
    public interface DeferredKeys {
        /** Is called for each batch of a scan. An exception ends the comparison. */
        void add(int database, List<byte[]> keys);
    }

    /**
     * Compares every key. The databases are those in the URIs, else those in the settings, else all that have keys.
     *
     * @param deferred receives the keys that seem to differ; null to recheck them in this call
     */
    public void compareAll(@Nullable DeferredKeys deferred) throws InterruptedException {
        List<DatabasePair> uriDatabases = settings.databasesOfUris();
        requireTwoDeployments(uriDatabases);
        boolean judgesNow = deferred == null; // otherwise the caller watches for SWAPDB, and needs the connections
        List<Map<String, Long>> swapsBefore = judgesNow ? swapCounts() : List.of();
        Map<Integer, Long> sourceKeys = atSource.keysByDatabase();
        Map<Integer, Long> targetKeys = atTarget.keysByDatabase();
        List<DatabasePair> pairs = pairs(uriDatabases, sourceKeys, targetKeys);
        awaitTarget(pairs, sourceKeys);
        long beganNanos = nowNanos();
        for (DatabasePair pair : pairs) {
            Both<Long> totals = new Both<>(
                    settings.estimateInSlots(sourceKeys.getOrDefault(pair.source(), 0L)),
                    settings.estimateInSlots(targetKeys.getOrDefault(pair.target(), 0L)));
            compareDatabase(pair, totals, beganNanos, deferred);
            if (judgesNow) {
                source.disconnect(pair.source());
                target.disconnect(pair.target());
            }
        }
        if (judgesNow && !swapsBefore.equals(swapCounts())) {
            coverageWarnings.add(
                    "a client ran SWAPDB during the comparison, so keys may have been missed. Compare again");
        }
        if (comparedKeys == 0 && !settings.allowsEmptySelection() && selectsNothing(pairs, sourceKeys.keySet())) {
            coverageWarnings.add(
                    "the source has keys, but none of them is selected. Check --include, --exclude and the database numbers");
        }
    }

    /** The changes from before the run are unknown, so no match counts until the target has them. */
    private void awaitTarget(List<DatabasePair> pairs, Map<Integer, Long> sourceKeys) throws InterruptedException {
        int database = pairs.isEmpty() ? 0 : pairs.getFirst().source();
        long total = settings.estimateInSlots(sourceKeys.getOrDefault(database, 0L));
        BackgroundTasks.Task report = () -> settings.listener()
                .onProgress(new VerifyProgress(Phase.COMPARE, database, 0, total, 0, 0, 0, elapsed()));
        boolean hasCaughtUp = BackgroundTasks.join(inBackground(writes::start), report);
        if (!hasCaughtUp) {
            coverageWarnings.add("the target lags behind the source by more than the patience, so keys may have matched"
                    + " by chance. Compare again when it has caught up, or increase --patience");
        }
    }

    /** SWAPDB replaces the keys under a scan's cursor, and tracking does not report it. */
    private List<Map<String, Long>> swapCounts() throws InterruptedException {
        List<Map<String, Long>> counts = new ArrayList<>();
        for (Side side : List.of(source, target)) {
            if (!side.isCluster()) {
                counts.add(new SideInspector(side).callCounts(Set.of("swapdb")));
            }
        }
        return counts;
    }

    /** Called if no key was compared: whether the source has keys, but the selection misses them all. */
    private boolean selectsNothing(List<DatabasePair> pairs, Set<Integer> databasesWithKeys)
            throws InterruptedException {
        if (!settings.hasSelection()) {
            return false;
        }
        // A run on only some slots may well find nothing, so it looks for selected keys in all slots.
        boolean isShare = !settings.slots().equals(SlotSets.all());
        List<Integer> selected = pairs.stream()
                .map(DatabasePair::source)
                .filter(databasesWithKeys::contains)
                .toList();
        boolean selectsElsewhere = isShare && sourceHasKey(selected, settings.filter());
        return !selectsElsewhere && sourceHasKey(databasesWithKeys, KeyFilter.ALL);
    }

    /** Unlike the server's count, this leaves out Lockstep's own keys. */
    private boolean sourceHasKey(Collection<Integer> databases, KeyFilter filter) throws InterruptedException {
        for (int database : databases) {
            if (new KeyScan(source, database, filter, SlotSets.all(), settings.settleTimeout(), rate, threads)
                    .findsAny()) {
                return true;
            }
        }
        return false;
    }

    /** Reads these keys, given by their source databases and names, once on both sides into the round. Any thread may call it. */
    public void read(Map<Integer, List<byte[]>> names, ComparisonRound round) throws InterruptedException {
        BatchExecutor batches =
                new BatchExecutor(threads, roundTripTime(), source.shards().size());
        for (Map.Entry<Integer, List<byte[]>> database : names.entrySet()) {
            PairedReader sides = readerFor(pair(database.getKey()));
            for (List<byte[]> keyBatch : BatchExecutor.split(database.getValue(), BatchExecutor.BATCH_KEYS)) {
                batches.submit(keyBatch, batch -> {
                    List<Both<KeyState>> states = sides.readStates(batch);
                    for (int i = 0; i < batch.size(); i++) {
                        round.add(database.getKey(), batch.get(i), states.get(i));
                    }
                });
            }
        }
        batches.await();
    }

    public RoundTripTime roundTripTime() {
        return source.roundTripTime().max(target.roundTripTime());
    }

    /** Rereads these keys until each is equal, different or unsettled, and adds the verdicts to this run's result. */
    public void recheck(int database, List<byte[]> names, Duration settleTimeout) throws InterruptedException {
        if (names.isEmpty()) {
            return;
        }
        DatabasePair pair = pair(database);
        Recheck recheck = new Recheck(pair, readerFor(pair), settleTimeout, /* deferred= */ null);
        Future<?> adding = runInBackground(() -> recheck.add(names, /* mayBeRepeated= */ false));
        recheck.await(adding, Phase.SETTLE, /* total= */ 0);
        recheck.awaitVerdicts();
    }

    /** Describes the differences between the function libraries. Only a run that includes slot 0 compares them. Any thread may call it. */
    public List<String> compareFunctions() throws InterruptedException {
        if (!settings.slots().get(0)) {
            return List.of();
        }
        Map<String, Map<String, String>> ofSource = atSource.functions();
        Map<String, Map<String, String>> ofTarget = atTarget.functions();
        // A copy of a selection leaves the target's other libraries alone.
        if (settings.isTargetShared() || settings.hasSelection()) {
            Set<String> sourceNames = new HashSet<>();
            ofSource.values().forEach(libraries -> sourceNames.addAll(libraries.keySet()));
            ofTarget.values().forEach(libraries -> libraries.keySet().retainAll(sourceNames));
        }
        return SideInspector.differences(ofSource, ofTarget);
    }

    /** Forgets which keys were found to differ or to be unsettled. No rechecker may be running. */
    public void clearVerdicts() {
        verdicts.clear();
    }

    public VerifyResult result(List<String> functions) {
        return verdicts.toResult(comparedKeys, functions, coverageWarnings, elapsed());
    }

    public Side target() {
        return target;
    }

    public long nowNanos() {
        return source.nanoClock().getAsLong();
    }

    public <T> Future<T> inBackground(Callable<T> work) {
        return threads.submit(work);
    }

    public Future<?> runInBackground(BackgroundTasks.Task task) {
        return threads.submit(() -> {
            task.run();
            return null;
        });
    }

    private DatabasePair pair(int source) {
        return new DatabasePair(source, settings.map().targetDatabase(source));
    }

    /** The other source databases that the user has mapped to the same target database. */
    private List<Integer> merged(DatabasePair pair) {
        return settings.map().isIdentity()
                ? List.of()
                : settings.sourceDatabases(pair.target()).stream()
                        .filter(other -> other != pair.source())
                        .toList();
    }

    private PairedReader readerFor(DatabasePair pair) throws InterruptedException {
        PairedReader known = readers.get(pair);
        if (known == null) {
            // The stream counters of Redis 7.0 are compared only if both sides have them.
            boolean streamCounters = atSource.haveStreamCounters() && atTarget.haveStreamCounters();
            // Finds out whether the databases exist, since most clusters have only database 0.
            atSource.probeDatabase(pair.source());
            atTarget.probeDatabase(pair.target());
            List<SideReader> merged = new ArrayList<>();
            for (int other : merged(pair)) {
                atSource.probeDatabase(other);
                merged.add(new SideReader(source, other, streamCounters, settings.fieldExpiry(), hashKey));
            }
            known = new PairedReader(
                    new SideReader(source, pair.source(), streamCounters, settings.fieldExpiry(), hashKey),
                    merged,
                    new SideReader(target, pair.target(), streamCounters, settings.fieldExpiry(), hashKey),
                    settings.map(),
                    threads);
            readers.put(pair, known);
        }
        return known;
    }

    /** A deployment that is compared with itself is always equal, which would hide a wrong URI. */
    private void requireTwoDeployments(List<DatabasePair> uriDatabases) throws InterruptedException {
        boolean sameDatabases = uriDatabases.stream().allMatch(pair -> pair.source() == pair.target());
        if (sameDatabases && !Collections.disjoint(atSource.runIds(), atTarget.runIds())) {
            throw new SyncException("The " + source + " and the " + target
                    + " have a server in common; expected two separate deployments. Check both URIs");
        }
    }

    private List<DatabasePair> pairs(
            List<DatabasePair> uriDatabases, Map<Integer, Long> sourceKeys, Map<Integer, Long> targetKeys) {
        if (!uriDatabases.isEmpty()) {
            return uriDatabases;
        }
        TreeSet<Integer> numbers = new TreeSet<>(settings.databases());
        if (numbers.isEmpty()) {
            numbers.addAll(sourceKeys.keySet());
            targetKeys.keySet().forEach(number -> numbers.addAll(settings.sourceDatabases(number)));
        }
        return numbers.stream().map(this::pair).toList();
    }

    /** Compares one database in the three phases that the progress shows. Suspects are rechecked in the background throughout. */
    private void compareDatabase(DatabasePair pair, Both<Long> totals, long beganNanos, @Nullable DeferredKeys deferred)
            throws InterruptedException {
        PairedReader sides = readerFor(pair);
        Recheck recheck = new Recheck(pair, sides, settings.settleTimeout(), deferred);
        QuickPass quickPass = new QuickPass(source, target, pair, settings.map(), hashKey);
        // If several source databases are mapped to this target database, only the first reports its extra keys.
        boolean reportsExtraKeys = searchedDatabases.add(pair.target());
        ExtraKeySearch extraKeys =
                new ExtraKeySearch(quickPass, sides, totals.source(), /* seed= */ hashKey.first(), reportsExtraKeys);

        // COMPARE: scan the source. A key becomes a suspect if it fails both checks, or has changed around its read.
        KeyScan ofSource = new KeyScan(
                source, pair.source(), settings.filter(), settings.slots(), settings.settleTimeout(), rate, threads);
        BatchExecutor.Work addSuspects = names -> recheck.add(names, ofSource.hasRepeated());
        UnconfirmedReads reads = new UnconfirmedReads(writes, addSuspects);
        Checks equality = new Checks(
                extraKeys::markCompared, reads.recording(quickPass::notProvenEqual), reads.recording(sides::unequal));
        Future<BitSet> comparing = inBackground(() -> {
            BitSet missedSlots = scan(ofSource, equality, addSuspects);
            reads.confirm(); // for the last matches
            return missedSlots;
        });
        warnOfMissedSlots(source, recheck.await(comparing, Phase.COMPARE, totals.source()));
        comparedKeys += ofSource.keyCount();
        keysInPhase.set(0);

        // EXTRA: scan the target for keys that the source lacks, or that the first scan has not seen. Patterns match
        // source names, so if keys are renamed, all are scanned, and sourceNames drops the unselected ones.
        KeyFilter filter = settings.map().renamesKeys() ? KeyFilter.ALL : settings.filter();
        KeyScan ofTarget = new KeyScan(
                target, pair.target(), filter, settings.slotsAtTarget(), settings.settleTimeout(), rate, threads);
        Checks existence = new Checks(settings::sourceNames, extraKeys::findCandidates, extraKeys::findSuspects);
        Future<BitSet> searching =
                inBackground(() -> scan(ofTarget, existence, names -> recheck.add(names, ofTarget.hasRepeated())));
        warnOfMissedSlots(target, recheck.await(searching, Phase.EXTRA, totals.target()));
        writes.awaitReports();
        if (writes.lastChangeNanos() >= beganNanos) { // only then can there be keys that the first scan has not seen
            String overflow = extraKeys.describeOverflow(pair.source(), ofSource.keyCount());
            if (overflow != null) {
                coverageWarnings.add(overflow);
            }
        }
        keysInPhase.set(0);

        // SETTLE: wait until every suspect has a verdict.
        recheck.awaitVerdicts();
    }

    /**
     * The steps through which the keys of a scan go. Each returns the keys that need the next one.
     *
     * @param select returns the source names of the keys that are to be checked
     */
    private record Checks(UnaryOperator<List<byte[]>> select, BatchCheck quick, BatchCheck full) {}

    /**
     * Checks the keys of a scan. The full checks have their own threads, so that their round trips overlap those of the quick checks.
     *
     * @return the slots in which a migration may have hidden keys
     */
    private BitSet scan(KeyScan scan, Checks checks, BatchExecutor.Work addSuspects) throws InterruptedException {
        BatchExecutor fullChecks =
                new BatchExecutor(threads, roundTripTime(), source.shards().size());
        BitSet missedSlots = new BitSet();
        try {
            missedSlots = scan.run(roundTripTime(), batch -> {
                List<byte[]> names = checks.select.apply(batch);
                List<byte[]> unproven = checks.quick.failing(names);
                keysInPhase.addAndGet(names.size() - unproven.size());
                fullChecks.throwIfFailed();
                addSuspects.process(List.of()); // lets DeferredKeys abort the scan, even if all keys are equal
                for (List<byte[]> part : BatchExecutor.split(unproven, BatchExecutor.BATCH_KEYS)) {
                    fullChecks.submit(part, keys -> {
                        addSuspects.process(checks.full.failing(keys));
                        keysInPhase.addAndGet(keys.size());
                    });
                }
            });
        } catch (RuntimeException e) {
            fullChecks.fail(e); // thrown below, once no check is running
        }
        fullChecks.await();
        return missedSlots;
    }

    /** Rechecks the suspects of one database in the background, from its construction until {@link #awaitVerdicts}. */
    private final class Recheck {
        private final int database;
        private final @Nullable DeferredKeys deferred;
        private final SuspectRechecker rechecker;
        private final Future<?> task;

        /** @param deferred receives the suspects in place of the rechecker, unless it is null */
        Recheck(DatabasePair pair, PairedReader sides, Duration settleTimeout, @Nullable DeferredKeys deferred) {
            DifferenceExplainer explainer = new DifferenceExplainer(sides);
            SuspectRechecker.VerdictListener listener =
                    (suspect, verdict) -> verdicts.add(pair.source(), suspect, verdict, explainer);
            this.database = pair.source();
            this.deferred = deferred;
            this.rechecker = new SuspectRechecker(sides, writes, settleTimeout.toNanos(), source.nanoClock(), listener);
            this.task = runInBackground(rechecker::run);
        }

        void add(List<byte[]> names, boolean mayBeRepeated) throws InterruptedException {
            if (deferred != null) {
                deferred.add(database, names);
                return;
            }
            for (byte[] name : names) {
                rechecker.add(name, mayBeRepeated);
            }
        }

        /** Waits for the work, and reports the progress meanwhile. A failure of the rechecker ends the wait too. */
        <T> T await(Future<T> work, Phase phase, long total) throws InterruptedException {
            return BackgroundTasks.join(work, () -> {
                VerifyProgress progress = new VerifyProgress(
                        phase,
                        database,
                        keysInPhase.get(),
                        total,
                        verdicts.differing(),
                        verdicts.unsettled(),
                        rechecker.pendingCount(),
                        elapsed());
                settings.listener().onProgress(progress);
                if (task.isDone()) {
                    BackgroundTasks.join(task);
                }
            });
        }

        /** Call it once all suspects have been added. */
        void awaitVerdicts() throws InterruptedException {
            rechecker.complete();
            await(task, Phase.SETTLE, /* total= */ 0);
        }
    }

    private void warnOfMissedSlots(Side side, BitSet overlooked) {
        if (!overlooked.isEmpty()) {
            coverageWarnings.add("slots of the " + side.name()
                    + " were still being migrated when the comparison ended, so keys in them may have been missed."
                    + " Affected slots: " + SlotRange.abbreviate(SlotRange.of(overlooked)));
        }
    }

    private Duration elapsed() {
        return Duration.ofNanos(nowNanos() - startNanos);
    }

    @Override
    public void close() {
        try (network;
                source;
                target;
                writes) {
            threads.shutdownNow();
        }
    }
}
