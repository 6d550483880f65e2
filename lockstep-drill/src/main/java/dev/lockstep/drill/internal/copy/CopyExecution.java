package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.copy.CopyContents.Held;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.copy.CopyPlan.Moment;
import dev.lockstep.drill.internal.copy.CopyPlan.Strike;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Ids;
import dev.lockstep.drill.internal.report.Words;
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

/** One run of a copy drill: its servers, its writer, its copiers, its faults and its cut-over. */
public final class CopyExecution implements AutoCloseable {

    private static final Duration LIVE_BOUND = Duration.ofMinutes(2);
    private static final Duration MAKES_UP_WITHIN = Duration.ofSeconds(10);
    private static final double ENOUGH_OF_RATE = 0.9;
    private static final long SAMPLE_NANOS = 100_000_000;
    private static final long SHOW_NANOS = 1_000_000_000;

    private final CopyDrillSettings settings;
    private final DrillListener listener;
    private final CopyPlan plan;
    private final CopySource source;
    private final CopySide target;
    private final Waiter waiter = new Waiter(this::now);
    private final Copiers copiers;
    private final ListReader lists;
    private final EmptySource emptySource;
    private final CopyStriker striker;
    private final List<CopyResult.Struck> struck = new CopyOnWriteArrayList<>();
    private final List<CopyResult.Kill> kills = new ArrayList<>();
    private final List<CopyResult.Sample> samples = new ArrayList<>();
    private final List<String> restarts = new ArrayList<>();
    private final List<String> endings = new ArrayList<>();
    private final List<String> notLive = new CopyOnWriteArrayList<>();
    private volatile long origin = System.nanoTime();
    private long shownAt;
    private long shownWrites;
    private SyncProgress.Phase lastPhase = SyncProgress.Phase.CONNECTING;

    private CopyExecution(
            CopyDrillSettings settings,
            DrillListener listener,
            CopyPlan plan,
            CopySource source,
            CopySide target,
            Class<?> copierMain,
            Path folder) {
        this.settings = settings;
        this.listener = listener;
        this.plan = plan;
        this.source = source;
        this.target = target;
        this.copiers = new Copiers(
                settings.members(),
                copierMain,
                () -> source.side().uriForCopier(),
                target.uriForCopier(),
                folder,
                this::sampled,
                this::ended);
        this.lists = new ListReader(target);
        this.emptySource = new EmptySource(source, target, copiers.get(0), waiter, System::currentTimeMillis);
        this.striker = new CopyStriker(source, target, copiers, emptySource, waiter, this::killed);
    }

    public static CopyResult run(CopyDrillSettings settings, DrillListener listener) throws InterruptedException {
        return run(settings, listener, CopierMain.class, target -> {});
    }

    /**
     * @param copierMain the program that copies
     * @param beforeJudging changes the target after the cut-over, before the judges run
     */
    static CopyResult run(
            CopyDrillSettings settings, DrillListener listener, Class<?> copierMain, Consumer<CopySide> beforeJudging)
            throws InterruptedException {
        CopyPlan plan = CopyPlan.of(settings);
        listener.onPhase("starting servers: " + plan.source().id() + " and "
                + plan.target().id());
        CompletableFuture<CopySide> starting = CompletableFuture.supplyAsync(() -> CopySide.start(
                "target",
                plan.target(),
                CopySide.SHARDS,
                false,
                plan.distances().target(),
                settings.serverBin(),
                null));
        try (CopySource source = new CopySource(plan, settings, new Waiter(System::nanoTime));
                CopySide target = Waiter.join(starting)) {
            Path folder = Files.createTempDirectory("lockstep-drill-");
            try (CopyExecution execution =
                    new CopyExecution(settings, listener, plan, source, target, copierMain, folder)) {
                List<String> problems = execution.play();
                return execution.judge(problems, beforeJudging);
            } finally {
                delete(folder);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("No folder for the copier's spool", e);
        } finally {
            starting.thenAccept(CopySide::close);
        }
    }

    private static void delete(Path folder) throws IOException {
        try (Stream<Path> all = Files.walk(folder)) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }

    /** Nanoseconds since the first copier was started. */
    private long now() {
        return System.nanoTime() - origin;
    }

    private synchronized void ended(Copier.Ending ending) {
        if (ending.begun()) {
            endings.add(ending.why());
        } else {
            restarts.add(ending.why());
        }
        listener.onFault(now(), "the copier ended by itself: " + ending.why());
    }

    /** Records the kill, and that nothing is copied until the next copier reports its state. */
    private synchronized void killed(CopierState before) {
        long at = now();
        kills.add(new CopyResult.Kill(at, before.phase()));
        lastPhase = SyncProgress.Phase.CONNECTING;
        samples.add(new CopyResult.Sample(at, lastPhase, 0, 0, source.acknowledged()));
    }

    private synchronized void sampled() {
        long now = now();
        CopierState state = copiers.state();
        boolean changed = state.phase() != lastPhase;
        lastPhase = state.phase();
        long writes = source.acknowledged();
        if (changed
                || samples.isEmpty()
                || now - samples.get(samples.size() - 1).atNanos() > SAMPLE_NANOS) {
            samples.add(new CopyResult.Sample(now, state.phase(), state.lagBytes(), state.lagMillis(), writes));
        }
        if (now - shownAt > SHOW_NANOS) {
            String how = Ids.of(state.phase()) + ", " + state.lagBytes() + " bytes behind"
                    + (state.trouble().isEmpty() ? "" : ", " + state.trouble());
            listener.onCopy(now, how, (writes - shownWrites) * SHOW_NANOS / (now - shownAt));
            shownAt = now;
            shownWrites = writes;
        }
    }

    /** Writes and strikes until the plan is done, and then pauses the writer. Returns why some faults could not be injected. */
    private List<String> play() throws InterruptedException {
        listener.onPhase("writing " + settings.keys() + " keys");
        source.fill();
        source.writer().start();
        listener.onPhase("copying");
        origin = System.nanoTime();
        copiers.all().forEach(Copier::start);
        if (hasMembers()) {
            lists.start();
        }
        KnownValues knownValues = source.knownValues();
        if (knownValues != null) {
            knownValues.watch(target.deployment().primary());
        }
        List<String> problems = new ArrayList<>();
        try {
            playTracks();
            // A copier that has lost a connection in the last fault still shows the phase that it had.
            waiter.holdsWithin(() -> copiers.state().trouble().isEmpty(), LIVE_BOUND);
            awaitLive(() -> copiers.state().isLive());
        } catch (IllegalStateException e) {
            problems.add(String.valueOf(e.getMessage()));
        }
        waiter.holdsWithin(() -> !source.writer().isBehind(), MAKES_UP_WITHIN);
        source.writer().pause();
        return problems;
    }

    private boolean hasMembers() {
        return settings.members() > 1;
    }

    private void playTracks() throws InterruptedException {
        ExecutorService threads = Executors.newCachedThreadPool(task -> Daemons.create("drill-faults", task));
        try {
            List<Callable<Boolean>> tracks = plan.tracks().stream()
                    .<Callable<Boolean>>map(track -> () -> {
                        play(track);
                        return true;
                    })
                    .toList();
            for (Future<Boolean> track : threads.invokeAll(tracks)) {
                track.get();
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException why ? why : new IllegalStateException(e.getCause());
        } finally {
            threads.shutdownNow();
            threads.awaitTermination(
                    LIVE_BOUND.toSeconds(), TimeUnit.SECONDS); // or a fault could start a copier after the end
        }
    }

    /** A fault of a member waits for that member. A fault of the servers waits for any, because the others may be struck just then. */
    private void play(List<Strike> track) throws InterruptedException {
        for (Strike strike : track) {
            List<Copier> awaited =
                    strike.has(Trait.STRIKES_MEMBER) ? List.of(copiers.get(strike.pick())) : copiers.all();
            if (strike.moment() == Moment.FULL_COPY) {
                waiter.holdsWithin(() -> isInFullCopy(awaited.get(0).state(), strike.part()), LIVE_BOUND);
            } else {
                awaitLive(
                        () -> awaited.stream().anyMatch(copier -> copier.state().isLive()));
                TimeUnit.NANOSECONDS.sleep(strike.delay().toNanos());
            }
            synchronized (this) {
                listener.onFault(now(), strike.fault().what());
            }
            struck.add(striker.strike(strike));
        }
    }

    /** Also true once the copy is past that point. */
    private boolean isInFullCopy(CopierState state, double part) {
        boolean far =
                state.part() >= 0 ? state.part() >= part : state.keys() >= part * settings.keys() / settings.members();
        return (state.phase() == SyncProgress.Phase.FULL_COPY && far)
                || state.phase() == SyncProgress.Phase.CATCH_UP
                || state.phase() == SyncProgress.Phase.LIVE;
    }

    private void awaitLive(BooleanSupplier live) throws InterruptedException {
        if (!waiter.holdsWithin(live, LIVE_BOUND)) {
            String why = "the copy is not live after " + Words.duration(LIVE_BOUND) + ": " + copiers.state();
            notLive.add(why);
            throw new IllegalStateException(why);
        }
    }

    private void judgeKeywise(CopyJudgement judgement, long length) {
        SourceWithoutPsync refusal = plan.refusal();
        KnownValues knownValues = source.knownValues();
        if (refusal == null || knownValues == null) {
            return;
        }
        judgement.add(refusal.judge(copiers.get(0).keyByKeyReports()));
        judgement.add(striker.keywise().finding());
        judgement.checkValues(knownValues);
        long rate;
        synchronized (this) {
            rate = WriteRate.perSecond(samples, length);
        }
        if (rate < ENOUGH_OF_RATE * settings.rate()) {
            judgement.doubt("the source took only " + rate + " of " + settings.rate()
                    + " writes per second; use a machine that is less busy, or a lower --rate");
        }
    }

    private void judgeMembers(CopyJudgement judgement, CopierState last) {
        if (hasMembers()) {
            judgement.addReading(lists.finding());
            judgement.add(striker.members().finding());
            if (last.shards() <= source.side().shards()) {
                judgement.doubt("no slot has moved to the shard of another member");
            }
        }
    }

    private CopyResult judge(List<String> problems, Consumer<CopySide> beforeJudging) throws InterruptedException {
        long length = now();
        listener.onPhase("waiting for the copy");
        boolean inStep = waiter.holdsWithin(() -> copiers.state().inStep(), LIVE_BOUND);
        long caughtUp = inStep ? (now() - length) / 1_000_000 : -1;
        CopierState state = copiers.state();
        CopyJudgement judgement = new CopyJudgement(source, target, waiter);
        problems.forEach(judgement::doubt);
        judgement.add(CopyJudge.finding("copiers that gave up", 1L + struck.size(), endings));
        judgement.add(CopyJudge.finding("copies that did not become live under load", 1, notLive));
        List<String> behind = inStep ? List.of() : List.of("after " + Words.duration(LIVE_BOUND) + ": " + state);
        judgement.add(CopyJudge.finding("in step at the end", 1, behind));
        emptySource.findings().forEach(judgement::add);
        listener.onPhase("cutting over");
        CopyCutOver cutOver = new CopyCutOver(source, target, copiers, waiter, judgement);
        CopyResult.CutOver ordered = cutOver.run(plan.sourcePauses(), listener);
        beforeJudging.accept(target);
        listener.onPhase("comparing type by type");
        Map<String, Held> inTarget = judgement.compare();
        judgement.checkLedger(inTarget);
        listener.onPhase("verifying");
        judgement.verify();
        judgeKeywise(judgement, length);
        judgeMembers(judgement, state);
        cutOver.judgeRestart();
        long fullCopies = copiers.all().stream().mapToLong(Copier::fullCopies).sum();
        List<String> servers = new ArrayList<>();
        source.side().description().forEach(line -> servers.add("source: " + line));
        target.description().forEach(line -> servers.add("target: " + line));
        synchronized (this) {
            return new CopyResult(
                    settings,
                    source.side().kind(),
                    plan.target(),
                    length,
                    servers,
                    struck.stream()
                            .sorted(Comparator.comparingLong(CopyResult.Struck::fromNanos))
                            .toList(),
                    kills,
                    restarts,
                    samples,
                    new CopyResult.Figures(
                            source.acknowledged(),
                            source.sum(CopyLedger::countUnknown),
                            source.sum(CopyLedger::countRefused),
                            inTarget.size(),
                            caughtUp,
                            fullCopies),
                    judgement.findings(),
                    judgement.verdict(),
                    plan.distances(),
                    ordered);
        }
    }

    @Override
    public void close() {
        lists.close();
        copiers.close();
    }
}
