package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.SlotMove;
import dev.lockstep.sync.Promotion;
import dev.lockstep.sync.PromotionResult;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.Causes;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * The last step of a copy drill with the fault {@code reshard-and-promote}. Slots of the source move while the streams of their two shards
 * lag by turns. At a random moment all servers of the source are killed, and the target is promoted.
 */
final class CopyPromotion {

    private static final int SLOTS = 100;
    private static final int SLOTS_PER_ATOMIC_MOVE = 10;
    private static final int KEYS_PER_STEP = 8;
    private static final Duration COPY_TIMEOUT = Duration.ofMinutes(2);

    /** The copy of a new shard begins with a snapshot, which its server delays by 5 s. The resharding must outlast that. */
    private static final int MAX_SLOT_PAUSE_MILLIS_WITH_NEW_SHARD = 250;

    private static final int MAX_SLOT_PAUSE_MILLIS = 40;
    private static final int MAX_LAG_MILLIS = 1_500;

    /** What becomes of the copiers when the source is lost. */
    private enum CopierFault {
        RUNNING("sync kept running"),
        KILLED("sync was killed, and its spool applied"),
        LOST("sync was lost with its spool");

        private final String description;

        CopierFault(String description) {
            this.description = description;
        }
    }

    private final CopyRig rig;
    private final CopySource source;
    private final CopySide target;
    private final Copiers copiers;
    private final Waiter waiter;
    private final CopyVerifier verifier;
    private final AtomicInteger movedSlots = new AtomicInteger();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean isSourceLost;
    private volatile boolean hasFailed;

    CopyPromotion(CopyRig rig, CopyVerifier verifier) {
        this.rig = rig;
        this.source = rig.source();
        this.target = rig.target();
        this.copiers = rig.copiers();
        this.waiter = rig.waiter();
        this.verifier = verifier;
    }

    /** Adds its findings to the verifier. */
    CopyResult.Struck run() throws InterruptedException {
        SplittableRandom random = new SplittableRandom(rig.settings().seed()).split();
        boolean isAtomic = rig.plan().has(CopyFaultTable.Trait.ATOMIC_MIGRATION);
        LongSupplier wallClockMillis = rig.wallClockMillis();
        LocalDeployment deployment = source.side().deployment();
        List<LocalServer> primaries = new ArrayList<>(deployment.primaries());
        LocalServer from = primaries.remove(random.nextInt(primaries.size()));
        boolean isNewShard = random.nextInt(4) == 0;
        LocalServer to = isNewShard ? deployment.addShard() : primaries.get(random.nextInt(primaries.size()));
        List<Integer> slots = CopyFaultInjector.slotRange(from, random.nextInt(1_000), SLOTS);
        MovingKeys keys = new MovingKeys(slots);
        keys.fill(source.writer().client());
        waiter.await(() -> keys.areCopied(target), COPY_TIMEOUT, "the target has the keys that will move");
        source.writer().resumeWithoutCatchUp();

        long startNanos = waiter.nowNanos();
        SyncProgress.Phase phase = copiers.state().phase();
        // A copier reads the replicas, unless it copies key by key. A paused target leaves writes of both shards in the
        // spools.
        List<List<LocalServer>> lagging = new ArrayList<>();
        if (source.side().restrictions() == null) {
            lagging.addAll(List.of(deployment.replicas(from), deployment.replicas(to)));
        }
        if (random.nextBoolean() || lagging.isEmpty()) {
            lagging.add(target.deployment().primaries());
        }
        CopierFault copierFault = CopierFault.values()[random.nextInt(CopierFault.values().length)];
        int slotsBeforeLoss = random.nextInt(1, SLOTS - SLOTS_PER_ATOMIC_MOVE);
        int slotPauseMillis = isNewShard ? MAX_SLOT_PAUSE_MILLIS_WITH_NEW_SHARD : MAX_SLOT_PAUSE_MILLIS;
        try {
            repeat(random.split(), each -> move(from, to, slots, isAtomic, each.nextInt(slotPauseMillis)));
            repeat(
                    random.split(),
                    each -> keys.write(source.writer().client(), movedSlots.get(), each, wallClockMillis));
            repeat(random.split(), each -> keys.observe(target, movedSlots.get(), each));
            lagging.forEach(servers -> repeat(random.split(), each -> pauseWrites(servers, each)));
            waiter.tryAwait(() -> movedSlots.get() >= slotsBeforeLoss || hasFailed, COPY_TIMEOUT);
            TimeUnit.MILLISECONDS.sleep(random.nextInt(slotPauseMillis * (isAtomic ? SLOTS_PER_ATOMIC_MOVE : 1)));
        } finally {
            isSourceLost = true;
        }
        long lostAtMillis = wallClockMillis.getAsLong();
        deployment.servers().parallelStream().forEach(LocalServer::kill);
        if (copierFault == CopierFault.RUNNING) {
            copiers.startFinalRuns();
        } else {
            copiers.all().forEach(copier -> rig.timeline().onCopierKilled(copier.kill()));
        }
        long lostNanos = waiter.nowNanos();
        source.writer().abort();
        for (Thread thread : threads) {
            thread.interrupt();
            thread.join();
        }
        String outcome = promote(copierFault, keys, lostAtMillis);
        return new CopyResult.Struck(
                CopyFault.RESHARD_AND_PROMOTE,
                movedSlots.get() + " slots of " + source.side().label(from) + " had moved "
                        + (isAtomic ? "atomically " : "") + "to " + (isNewShard ? "a new shard" : to.name()) + "; "
                        + copierFault.description + "; " + outcome,
                phase,
                startNanos,
                lostNanos,
                waiter.nowNanos());
    }

    @FunctionalInterface
    private interface Step {
        void run(SplittableRandom random) throws InterruptedException;
    }

    /** Repeats a step on its own thread until the source is lost. */
    private void repeat(SplittableRandom random, Step step) {
        threads.add(Daemons.start("drill-promotion", () -> {
            try {
                while (!isSourceLost) {
                    step.run(random);
                    TimeUnit.MILLISECONDS.sleep(1);
                }
            } catch (InterruptedException _) {
                // The source is lost.
            } catch (RuntimeException e) {
                if (!isSourceLost) {
                    hasFailed = true;
                    verifier.markInconclusive("the resharding failed before the source was lost: " + Causes.message(e));
                }
            }
        }));
    }

    private void move(LocalServer from, LocalServer to, List<Integer> slots, boolean isAtomic, int slotPauseMillis)
            throws InterruptedException {
        int first = movedSlots.get();
        int end = Math.min(slots.size(), first + (isAtomic ? SLOTS_PER_ATOMIC_MOVE : 1));
        if (first < end) {
            SlotMove move = source.side().deployment().moveSlots(from, to, slots.subList(first, end));
            if (isAtomic) {
                move.atomically().start().complete();
            } else {
                move.keysPerStep(KEYS_PER_STEP).run();
            }
            movedSlots.set(end);
        }
        TimeUnit.MILLISECONDS.sleep((long) slotPauseMillis * (end - first));
    }

    /** A paused replica neither applies its primary's writes, nor passes them on. */
    private static void pauseWrites(List<LocalServer> servers, SplittableRandom random) throws InterruptedException {
        int millis = random.nextInt(1, MAX_LAG_MILLIS);
        TimeUnit.MILLISECONDS.sleep(random.nextInt(MAX_LAG_MILLIS / 2));
        servers.forEach(server -> server.command("CLIENT", "PAUSE", Integer.toString(millis), "WRITE"));
        TimeUnit.MILLISECONDS.sleep(millis);
    }

    /** Returns the outcome in a few words. */
    private String promote(CopierFault copierFault, MovingKeys keys, long lostAtMillis) throws InterruptedException {
        Promotion promotion = Promotion.of(Deployment.parse(target.uri()));
        for (Path spool : copierFault == CopierFault.KILLED ? copiers.spools() : List.<Path>of()) {
            promotion = promotion.spool(spool);
        }
        List<String> errors = new ArrayList<>();
        String outcome = "the promotion failed";
        try {
            PromotionResult result = promotion.run(_ -> {});
            target.removeLatency();
            errors.addAll(result.refusals());
            List<Instant> times = result.shards().stream()
                    .flatMap(shard -> Stream.ofNullable(shard.syncedUntil()))
                    .toList();
            if (times.size() < result.shards().size()) {
                errors.add("the report gives no time for some slots");
            } else if (result.isPromoted()) {
                outcome = "the earliest reported time was "
                        + Formats.duration(Duration.ofMillis(Math.max(
                                0, lostAtMillis - Collections.min(times).toEpochMilli())))
                        + " before the loss";
            }
            verifier.add(keys.check(target, result));
        } catch (TopologyException | SyncException e) {
            errors.add(String.valueOf(e.getMessage()));
        }
        verifier.add(keys.observations());
        verifier.add(CopyChecks.finding("errors of the promotion", 1, errors));
        return outcome;
    }
}
