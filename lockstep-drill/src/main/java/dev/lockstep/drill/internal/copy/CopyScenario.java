package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.copy.CopyPlan.InjectionPhase;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.copy.KeyspaceReader.KeyContent;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.sync.SyncProgress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One run of a copy drill: the fault-injection test of {@code sync}, which copies one Redis deployment to another. It starts source,
 * target, a writer (the load generator) and the copiers (child JVMs that run {@code sync}). It then injects the planned faults, cuts over
 * (stops the source's writes and completes the copy), and verifies the target.
 *
 * <p>A <em>member</em> is one of several copiers that share a copy. The copy is <em>live</em> once it has caught up and follows the
 * source's writes, and <em>in step</em> while no write is pending. Each check is recorded as a <em>finding</em>: a name, the number of
 * items checked, and the violations.
 */
public final class CopyScenario implements AutoCloseable {

    private static final Duration LIVE_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration WRITER_CATCH_UP_TIMEOUT = Duration.ofSeconds(10);
    private static final double MIN_RATE_FRACTION = 0.9;
    private static final long SAMPLE_INTERVAL_NANOS = 100_000_000;
    private static final long PROGRESS_INTERVAL_NANOS = 1_000_000_000;

    private final CopyDrillSettings settings;
    private final DrillListener listener;
    private final CopyPlan plan;
    private final CopySource source;
    private final CopySide target;
    private final Waiter waiter = new Waiter(this::nowNanos);
    private final Copiers copiers;
    /** Watches the target's lists for duplicates, which reveal a write that was applied twice. */
    private final ListDuplicateMonitor duplicateMonitor;
    /** Restarts a source primary without data, and checks that the target keeps its keys. */
    private final EmptySourceFault emptySourceFault;

    private final CopyFaultInjector injector;
    private final List<CopyResult.Struck> injectedFaults = new CopyOnWriteArrayList<>();
    private final List<CopyResult.Kill> kills = new ArrayList<>();
    private final List<CopyResult.Sample> samples = new ArrayList<>();
    private final List<String> startFailures = new ArrayList<>();
    private final List<String> unexpectedExits = new ArrayList<>();
    private final List<String> liveTimeouts = new CopyOnWriteArrayList<>();
    private volatile long originNanos = System.nanoTime();
    private long lastProgressNanos;
    private long writesAtLastProgress;
    private SyncProgress.Phase lastPhase = SyncProgress.Phase.CONNECTING;

    private CopyScenario(
            CopyDrillSettings settings,
            DrillListener listener,
            CopyPlan plan,
            CopySource source,
            CopySide target,
            CopierProgram.Customizer customizer,
            Path folder) {
        this.settings = settings;
        this.listener = listener;
        this.plan = plan;
        this.source = source;
        this.target = target;
        this.copiers = new Copiers(
                settings.members(),
                customizer,
                () -> source.side().uriForCopier(),
                target.uriForCopier(),
                folder,
                this::onStateReported,
                this::onCopierExited);
        this.duplicateMonitor = new ListDuplicateMonitor(target);
        this.emptySourceFault = new EmptySourceFault(source, target, copiers.get(0), waiter, System::currentTimeMillis);
        this.injector = new CopyFaultInjector(source, target, copiers, emptySourceFault, waiter, this::onCopierKilled);
    }

    public static CopyResult run(CopyDrillSettings settings, DrillListener listener) throws InterruptedException {
        return run(settings, listener, CopierProgram.Customizer.NONE, target -> {});
    }

    /**
     * Runs the drill with hooks for tests.
     *
     * @param customizer changes the settings of sync
     * @param beforeVerification changes the target after the cut-over, before the final checks
     */
    static CopyResult run(
            CopyDrillSettings settings,
            DrillListener listener,
            CopierProgram.Customizer customizer,
            Consumer<CopySide> beforeVerification)
            throws InterruptedException {
        CopyPlan plan = CopyPlan.of(settings);
        listener.onPhase("starting servers (source: " + plan.source().id() + ", target: "
                + plan.target().id() + ")");
        // Start the target in parallel with the source. It allows PSYNC (null).
        // distances() holds the simulated round-trip times.
        CompletableFuture<CopySide> targetStartup = CompletableFuture.supplyAsync(() -> CopySide.start(
                "target",
                plan.target(),
                CopySide.DEFAULT_SHARDS,
                plan.has(Trait.SLOWS_LINKS),
                plan.distances().target(),
                settings.serverBin(),
                plan.has(CopyFaultTable.Trait.ATOMIC_MIGRATION),
                null));
        try (CopySource source = new CopySource(plan, settings, new Waiter(System::nanoTime));
                CopySide target = Waiter.join(targetStartup)) {
            Path folder = Files.createTempDirectory("lockstep-drill-");
            try (CopyScenario execution =
                    new CopyScenario(settings, listener, plan, source, target, customizer, folder)) {
                List<String> injectionFailures = execution.runWorkloadAndFaults();
                return execution.endAndVerify(injectionFailures, beforeVerification);
            } finally {
                deleteRecursively(folder);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot create the spool directory for the sync process: " + e, e);
        } finally {
            targetStartup.thenAccept(CopySide::close);
        }
    }

    private static void deleteRecursively(Path folder) throws IOException {
        try (Stream<Path> paths = Files.walk(folder)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }

    /** Nanoseconds since the first copier was started. */
    private long nowNanos() {
        return System.nanoTime() - originNanos;
    }

    private synchronized void onCopierExited(CopierExit exit) {
        if (exit.hadStartedCopying()) {
            unexpectedExits.add(exit.lastOutput());
        } else {
            startFailures.add(exit.lastOutput());
        }
        listener.onFault(nowNanos(), "sync process exited unexpectedly: " + exit.lastOutput());
    }

    /** Records the kill, and that nothing is copied until the next copier reports its state. */
    private synchronized void onCopierKilled(CopierState lastState) {
        long nowNanos = nowNanos();
        kills.add(new CopyResult.Kill(nowNanos, lastState.phase()));
        lastPhase = SyncProgress.Phase.CONNECTING;
        samples.add(new CopyResult.Sample(nowNanos, lastPhase, 0, 0, source.acknowledgedCount()));
    }

    private synchronized void onStateReported() {
        long nowNanos = nowNanos();
        CopierState state = copiers.state();
        boolean phaseChanged = state.phase() != lastPhase;
        lastPhase = state.phase();
        long writes = source.acknowledgedCount();
        if (phaseChanged
                || samples.isEmpty()
                || nowNanos - samples.get(samples.size() - 1).atNanos() > SAMPLE_INTERVAL_NANOS) {
            samples.add(new CopyResult.Sample(nowNanos, state.phase(), state.lagBytes(), state.lagMillis(), writes));
        }
        if (nowNanos - lastProgressNanos > PROGRESS_INTERVAL_NANOS) {
            String description = state.describe();
            listener.onCopy(
                    nowNanos,
                    description,
                    (writes - writesAtLastProgress) * PROGRESS_INTERVAL_NANOS / (nowNanos - lastProgressNanos));
            lastProgressNanos = nowNanos;
            writesAtLastProgress = writes;
        }
    }

    /** Writes and injects faults until the plan is done, and then pauses the writer. Returns why some faults could not be injected. */
    private List<String> runWorkloadAndFaults() throws InterruptedException {
        listener.onPhase("writing " + settings.keys() + " keys");
        source.fill();
        source.writer().start();
        listener.onPhase("copying");
        originNanos = System.nanoTime();
        copiers.all().forEach(Copier::start);
        if (hasSeveralMembers() && !settings.promotes()) {
            duplicateMonitor.start();
        }
        // Only a source that refuses PSYNC has this monitor. It checks that the target shows only values that the
        // source had.
        KnownValueMonitor valueMonitor = source.valueMonitor();
        if (valueMonitor != null) {
            valueMonitor.start(target.deployment().primary());
        }
        List<String> injectionFailures = new ArrayList<>();
        try {
            runTracks();
            // A copier that lost a connection in the last fault still reports its previous phase, so first wait for its
            // problem to clear.
            waiter.tryAwait(() -> copiers.state().problem().isEmpty(), LIVE_TIMEOUT);
            awaitLive(() -> copiers.state().isLive());
        } catch (IllegalStateException e) {
            injectionFailures.add(String.valueOf(e.getMessage()));
        }
        waiter.tryAwait(() -> !source.writer().isBehind(), WRITER_CATCH_UP_TIMEOUT);
        source.writer().pause();
        return injectionFailures;
    }

    private boolean hasSeveralMembers() {
        return settings.members() > 1;
    }

    /** Runs the plan's tracks (sequences of faults) in parallel. */
    private void runTracks() throws InterruptedException {
        ExecutorService threads = Executors.newCachedThreadPool(task -> Daemons.create("drill-faults", task));
        try {
            List<Callable<Boolean>> tracks = plan.tracks().stream()
                    .<Callable<Boolean>>map(track -> () -> {
                        runTrack(track);
                        return true;
                    })
                    .toList();
            for (Future<Boolean> track : threads.invokeAll(tracks)) {
                track.get();
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e.getCause());
        } finally {
            threads.shutdownNow();
            threads.awaitTermination(
                    LIVE_TIMEOUT.toSeconds(), TimeUnit.SECONDS); // or a fault could start a copier after the end
        }
    }

    /**
     * Injects the faults in order, each once the copy has reached the fault's planned phase. A fault that targets a member waits for that
     * member to be live. A server fault waits for any one member, because other tracks may have taken the other members down.
     */
    private void runTrack(List<PlannedFault> track) throws InterruptedException {
        for (PlannedFault planned : track) {
            List<Copier> awaited =
                    planned.has(Trait.TARGETS_MEMBER) ? List.of(copiers.get(planned.selector())) : copiers.all();
            if (planned.phase() == InjectionPhase.FULL_COPY) {
                waiter.tryAwait(
                        () -> hasCopiedFraction(awaited.get(0).state(), planned.copiedFraction()), LIVE_TIMEOUT);
            } else {
                awaitLive(
                        () -> awaited.stream().anyMatch(copier -> copier.state().isLive()));
                TimeUnit.NANOSECONDS.sleep(planned.delay().toNanos());
            }
            synchronized (this) {
                listener.onFault(nowNanos(), planned.fault().what());
            }
            injectedFaults.add(injector.inject(planned));
        }
    }

    /** Whether the full copy has reached this fraction, or is already complete. */
    private boolean hasCopiedFraction(CopierState state, double fraction) {
        // part() is the copied fraction of the snapshots. It is negative if their sizes are unknown; then estimate
        // from the number of keys.
        boolean reached = state.part() >= 0
                ? state.part() >= fraction
                : state.keys() >= fraction * settings.keys() / settings.members();
        return (state.phase() == SyncProgress.Phase.FULL_COPY && reached)
                || state.phase() == SyncProgress.Phase.CATCH_UP
                || state.phase() == SyncProgress.Phase.LIVE;
    }

    private void awaitLive(BooleanSupplier live) throws InterruptedException {
        if (!waiter.tryAwait(live, LIVE_TIMEOUT)) {
            String message = "sync did not reach the live phase within " + Formats.duration(LIVE_TIMEOUT)
                    + "; last state: " + copiers.state().describe();
            liveTimeouts.add(message);
            throw new IllegalStateException(message);
        }
    }

    /** Runs the extra checks for a source that refuses PSYNC, and is therefore copied key by key. Does nothing for other sources. */
    private void verifyKeyByKeyCopy(CopyVerifier verifier, long lengthNanos) {
        SourceWithoutPsync restrictions = plan.restrictions();
        KnownValueMonitor valueMonitor = source.valueMonitor();
        if (restrictions == null || valueMonitor == null) {
            return;
        }
        // Check that the copier detected changes in the expected way, and that FLUSHDB and SWAPDB reached the target.
        verifier.add(restrictions.checkChangeDetection(copiers.get(0).keyByKeyReports()));
        verifier.add(injector.keyByKeyFaults().finding());
        verifier.checkValues(valueMonitor);
        long rate;
        synchronized (this) {
            rate = WriteRate.perSecond(samples, lengthNanos);
        }
        if (rate < MIN_RATE_FRACTION * settings.rate()) {
            verifier.markInconclusive("the source accepted only " + rate + " of the requested " + settings.rate()
                    + " writes per second; use a less busy machine or a lower --rate");
        }
    }

    private void verifyMembers(CopyVerifier verifier, CopierState lastState) {
        if (hasSeveralMembers()) {
            verifier.addMonitorFinding(duplicateMonitor.finding());
            verifier.add(injector.memberFaults().finding());
            // After a slot has moved to another member's shard, two members follow that shard, so the members' total
            // exceeds the shard count.
            if (lastState.shards() <= source.side().shards()) {
                verifier.markInconclusive(
                        "no slot was migrated between shards handled by different sync processes, so that case was not tested");
            }
        }
    }

    private CopyResult endAndVerify(List<String> injectionFailures, Consumer<CopySide> beforeVerification)
            throws InterruptedException {
        long lengthNanos = nowNanos();
        listener.onPhase("waiting for the target to catch up");
        boolean inSync = waiter.tryAwait(() -> copiers.state().inStep(), LIVE_TIMEOUT);
        long catchUpMillis = inSync ? (nowNanos() - lengthNanos) / 1_000_000 : -1;
        CopierState state = copiers.state();
        CopyVerifier verifier = new CopyVerifier(source, target, waiter);
        injectionFailures.forEach(verifier::markInconclusive);
        verifier.add(CopyChecks.finding("copiers that gave up", 1L + injectedFaults.size(), unexpectedExits));
        verifier.add(CopyChecks.finding("copies that did not become live under load", 1, liveTimeouts));
        List<String> behind = inSync
                ? List.of()
                : List.of("not caught up after " + Formats.duration(LIVE_TIMEOUT) + " (" + state.describe() + ")");
        verifier.add(CopyChecks.finding("in step at the end", 1, behind));
        emptySourceFault.findings().forEach(verifier::add);
        injector.lagFaults().findings().forEach(verifier::add);
        if (settings.promotes()) {
            listener.onPhase("resharding, until the source is lost and the target promoted");
            List<String> servers = describeServers();
            CopyResult.Struck loss = new CopyPromotion(
                            source, target, copiers, waiter, verifier, System::currentTimeMillis)
                    .run(settings.seed(), plan.has(Trait.ATOMIC_MIGRATION), this::onCopierKilled);
            injectedFaults.add(loss);
            return toResult(
                    verifier,
                    servers,
                    loss.healedNanos(),
                    KeyspaceReader.readAll(target).size(),
                    catchUpMillis,
                    null);
        }
        listener.onPhase("cutting over");
        CopyCutOver cutOver = new CopyCutOver(source, target, copiers, waiter, verifier);
        CopyResult.CutOver cutOverResult = cutOver.run(plan.sourceAllowsPause(), plan.restrictions() == null, listener);
        beforeVerification.accept(target);
        listener.onPhase("comparing keys by type");
        // Three independent checks follow: a direct comparison, the writer's ledger of acknowledged writes, and
        // lockstep verify.
        Map<String, KeyContent> inTarget = verifier.compare();
        verifier.checkLedger(inTarget);
        listener.onPhase("verifying");
        verifier.verify();
        verifyKeyByKeyCopy(verifier, lengthNanos);
        verifyMembers(verifier, state);
        cutOver.checkRestartRefused();
        return toResult(verifier, describeServers(), lengthNanos, inTarget.size(), catchUpMillis, cutOverResult);
    }

    private List<String> describeServers() {
        List<String> servers = new ArrayList<>();
        source.side().description().forEach(line -> servers.add("source: " + line));
        target.description().forEach(line -> servers.add("target: " + line));
        return servers;
    }

    private CopyResult toResult(
            CopyVerifier verifier,
            List<String> servers,
            long lengthNanos,
            long keyCount,
            long catchUpMillis,
            CopyResult.@Nullable CutOver cutOverResult) {
        long fullCopies = copiers.all().stream().mapToLong(Copier::fullCopies).sum();
        synchronized (this) {
            return new CopyResult(
                    settings,
                    source.side().kind(),
                    plan.target(),
                    lengthNanos,
                    servers,
                    injectedFaults.stream()
                            .sorted(Comparator.comparingLong(CopyResult.Struck::fromNanos))
                            .toList(),
                    kills,
                    startFailures,
                    samples,
                    new CopyResult.Figures(
                            source.acknowledgedCount(),
                            source.sum(CopyLedger::countUnknown),
                            source.sum(CopyLedger::countRefused),
                            keyCount,
                            catchUpMillis,
                            fullCopies),
                    verifier.findings(),
                    verifier.verdict(),
                    plan.distances(),
                    cutOverResult);
        }
    }

    @Override
    public void close() {
        duplicateMonitor.close();
        copiers.close();
    }
}
