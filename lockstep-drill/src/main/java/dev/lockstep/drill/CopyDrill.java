package dev.lockstep.drill;

import dev.lockstep.drill.CopyContents.Held;
import dev.lockstep.drill.CopyFaultTable.Trait;
import dev.lockstep.drill.CopyPlan.Moment;
import dev.lockstep.drill.CopyPlan.Strike;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A drill of {@code sync}. A writer keeps writing to a source, while a copier in its own process is killed repeatedly and both sides
 * suffer faults. At the end, independent judges compare source and target.
 *
 * <pre>{@code
 * CopyResult result = new CopyDrill(CopyDrillSettings.random(7)).run();
 * CopyReport.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts servers of its own on 127.0.0.1 and leaves nothing behind. Not thread-safe.
 */
public final class CopyDrill {
    /* MIGRATE shifts a time of expiry by its own duration. So if slots have moved, the writer rewrites the expiring keys at the end.
     * The times of expiry must then be equal too. A copy key by key needs no such help: it reads each moved key again. */

    private static final Duration LIVE_BOUND = Duration.ofMinutes(2);
    private static final Duration MAKES_UP_WITHIN = Duration.ofSeconds(10);
    private static final double ENOUGH_OF_RATE = 0.9;
    private static final long SAMPLE_NANOS = 100_000_000;
    private static final long SHOW_NANOS = 1_000_000_000;

    private final CopyDrillSettings settings;
    private final Class<?> copying;
    private final Consumer<CopySide> beforeJudging;
    private DrillListener listener = new DrillListener() {};

    public CopyDrill(CopyDrillSettings settings) {
        this(settings, CopierMain.class, target -> {});
    }

    /**
     * @param copying the program that copies
     * @param beforeJudging changes the target once the copy is in sync, before the judges run
     */
    CopyDrill(CopyDrillSettings settings, Class<?> copying, Consumer<CopySide> beforeJudging) {
        this.settings = settings;
        this.copying = copying;
        this.beforeJudging = beforeJudging;
    }

    /** Sets the listener that receives the drill's progress. */
    public CopyDrill listener(DrillListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Runs the drill. That takes about the configured duration, plus the time that the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public CopyResult run() throws InterruptedException {
        CopyPlan plan = CopyPlan.of(settings);
        listener.onPhase("starting servers: " + plan.source().id() + " and "
                + plan.target().id());
        CompletableFuture<CopySide> starting = CompletableFuture.supplyAsync(
                () -> CopySide.start("target", plan.target(), false, settings.serverBin()));
        try (CopySource source = new CopySource(plan, settings, new Waiter(System::nanoTime));
                CopySide target = Waiter.join(starting)) {
            Path folder = Files.createTempDirectory("lockstep-drill-");
            try (Execution execution = new Execution(plan, source, target, folder)) {
                return execution.play();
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

    /** The servers, the writer, the copier and the strikes of one run. */
    private final class Execution implements AutoCloseable {
        private final CopyPlan plan;
        private final CopySource source;
        private final CopySide target;
        private final Waiter waiter = new Waiter(this::now);
        private final Copier copier;
        private final EmptySource emptySource;
        private final CopyStriker striker;
        private final List<CopyResult.Struck> struck = new ArrayList<>();
        private final List<CopyResult.Sample> samples = new ArrayList<>();
        private final List<String> restarts = new ArrayList<>();
        private final List<String> endings = new ArrayList<>();
        private volatile long origin = System.nanoTime();
        private long shown;
        private long shownWrites;
        private long fullCopies;
        private SyncProgress.Phase last = SyncProgress.Phase.CONNECTING;

        Execution(CopyPlan plan, CopySource source, CopySide target, Path folder) {
            this.plan = plan;
            this.source = source;
            this.target = target;
            this.copier = new Copier(
                    Copier.program(copying),
                    () -> List.of(
                            source.side().uriForCopier(),
                            target.uriForCopier(),
                            folder.resolve("spool").toString()),
                    this::ended);
            this.emptySource = new EmptySource(source, target, copier, waiter, System::currentTimeMillis);
            this.striker = new CopyStriker(source, target, copier, emptySource, waiter, this::killed);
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

        /** Records that nothing is copied until the next copier reports its state. */
        private synchronized void killed(long at) {
            last = SyncProgress.Phase.CONNECTING;
            samples.add(new CopyResult.Sample(at, last, 0, 0, source.acknowledged()));
        }

        private synchronized void sampled(CopierState state) {
            long now = now();
            if (state.phase() == SyncProgress.Phase.FULL_COPY && last != SyncProgress.Phase.FULL_COPY) {
                fullCopies++;
            }
            boolean changed = state.phase() != last;
            last = state.phase();
            long writes = source.acknowledged();
            if (changed
                    || samples.isEmpty()
                    || now - samples.get(samples.size() - 1).atNanos() > SAMPLE_NANOS) {
                samples.add(new CopyResult.Sample(now, state.phase(), state.lagBytes(), state.lagMillis(), writes));
            }
            if (now - shown > SHOW_NANOS) {
                String how = Ids.of(state.phase()) + ", " + state.lagBytes() + " bytes behind"
                        + (state.trouble().isEmpty() ? "" : ", " + state.trouble());
                listener.onCopy(now, how, (writes - shownWrites) * SHOW_NANOS / (now - shown));
                shown = now;
                shownWrites = writes;
            }
        }

        CopyResult play() throws InterruptedException {
            listener.onPhase("writing " + settings.keys() + " keys");
            source.fill();
            source.writer().start();
            listener.onPhase("copying");
            origin = System.nanoTime();
            copier.listener(this::sampled);
            copier.start();
            Witnesses witnesses = source.witnesses();
            if (witnesses != null) {
                witnesses.watch(target.deployment().primary());
            }
            List<String> problems = new ArrayList<>();
            try {
                for (Strike strike : plan.strikes()) {
                    if (strike.moment() == Moment.FULL_COPY) {
                        awaitFullCopy(strike.part());
                    } else {
                        awaitLive();
                        TimeUnit.NANOSECONDS.sleep(strike.delay().toNanos());
                    }
                    listener.onFault(now(), strike.fault().what());
                    struck.add(striker.strike(strike));
                }
                awaitLive();
            } catch (IllegalStateException e) {
                problems.add(String.valueOf(e.getMessage()));
            }
            waiter.holdsWithin(() -> !source.writer().isBehind(), MAKES_UP_WITHIN);
            source.writer().stop();
            if (plan.refusal() == null && plan.has(Trait.MOVES_SLOTS)) {
                source.writer().renew(settings.keys());
            }
            return judged(problems);
        }

        private void awaitFullCopy(double part) throws InterruptedException {
            waiter.holdsWithin(() -> isInFullCopy(copier.state(), part), LIVE_BOUND);
        }

        /** Also true once the copy is past that point. */
        private boolean isInFullCopy(CopierState state, double part) {
            boolean far = state.part() >= 0 ? state.part() >= part : state.keys() >= part * settings.keys();
            return (state.phase() == SyncProgress.Phase.FULL_COPY && far)
                    || state.phase() == SyncProgress.Phase.CATCH_UP
                    || state.phase() == SyncProgress.Phase.LIVE;
        }

        private void awaitLive() throws InterruptedException {
            waiter.await(
                    () -> copier.state().phase() == SyncProgress.Phase.LIVE,
                    LIVE_BOUND,
                    "the copy is live; it is " + copier.state());
        }

        private void judgeKeywise(CopyJudgement judgement, long length) {
            PsyncRefusal refusal = plan.refusal();
            Witnesses witnesses = source.witnesses();
            if (refusal == null || witnesses == null) {
                return;
            }
            judgement.add(refusal.judge(copier.ways()));
            judgement.add(striker.keywise().finding());
            judgement.ask(witnesses);
            long rate;
            synchronized (this) {
                rate = CopyResult.rate(samples, length);
            }
            if (rate < ENOUGH_OF_RATE * settings.rate()) {
                judgement.doubt("the source took only " + rate + " of " + settings.rate()
                        + " writes per second; use a machine that is less busy, or a lower --rate");
            }
        }

        private CopyResult judged(List<String> problems) throws InterruptedException {
            long length = now();
            listener.onPhase("waiting for the copy");
            boolean inStep = waiter.holdsWithin(() -> copier.state().inStep(), LIVE_BOUND);
            long caughtUp = inStep ? (now() - length) / 1_000_000 : -1;
            CopierState state = copier.state();
            beforeJudging.accept(target);
            CopyJudgement judgement = new CopyJudgement(source, target, waiter);
            problems.forEach(judgement::doubt);
            judgement.add(new CopyResult.Judged(
                    "copiers that gave up", 1L + struck.size(), endings.size(), CopyJudge.some(endings)));
            judgement.add(new CopyResult.Judged(
                    "in step at the end",
                    1,
                    inStep ? 0 : 1,
                    inStep ? List.of() : List.of("after " + Words.duration(LIVE_BOUND) + ": " + state)));
            emptySource.findings().forEach(judgement::add);
            listener.onPhase("comparing type by type");
            Map<String, Held> there = judgement.compare();
            judgement.ask(there);
            listener.onPhase("verifying");
            judgement.verify();
            judgeKeywise(judgement, length);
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
                        struck,
                        striker.kills(),
                        restarts,
                        samples,
                        new CopyResult.Figures(
                                source.acknowledged(),
                                source.sum(CopyLedger::countUnknown),
                                source.sum(CopyLedger::countRefused),
                                there.size(),
                                caughtUp,
                                fullCopies),
                        judgement.findings(),
                        judgement.verdict());
            }
        }

        @Override
        public void close() {
            copier.close();
        }
    }
}
