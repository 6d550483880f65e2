package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.faults.SlotOwners;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.AtomicMigration;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.SyncProgress;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Injects and heals the faults of a copy drill. A fault hits the source, the target, or a copier.
 *
 * <p>A fault's <em>selector</em> is a random number below 1,000. It chooses the victim, and also serves as a random delay in milliseconds
 * or a random size. For a member's fault, it is the member's index.
 */
final class CopyFaultInjector {

    private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(90);
    private static final int SLOTS_PER_MOVE = 240;
    private static final int BUSY_SLOTS_PER_MOVE = 20;
    private static final int MAX_MOVE_ATTEMPTS = 50;
    private static final long LOST_BYTES_STEP = 1_000;
    private static final long MOVE_RETRY_DELAY_MILLIS = 200;

    private final CopySource source;
    private final CopySide target;
    private final Copiers copiers;

    /** The first copier, which is the only one unless the drill has several members. */
    private final Copier copier;

    private final MemberFaults memberFaults;
    private final LagFaults lagFaults;
    private final EmptySourceFault emptySourceFault;
    private final KeyByKeyFaults keyByKeyFaults;

    private final Waiter waiter;
    private final Consumer<CopierState> onCopierKilled;

    CopyFaultInjector(CopyRig rig) {
        source = rig.source();
        target = rig.target();
        copiers = rig.copiers();
        copier = copiers.get(0);
        waiter = rig.waiter();
        onCopierKilled = rig.timeline()::onCopierKilled;
        memberFaults = new MemberFaults(copiers, waiter, onCopierKilled);
        lagFaults = new LagFaults(source, target, waiter);
        emptySourceFault = new EmptySourceFault(source, target, copier, waiter, rig.wallClockMillis());
        keyByKeyFaults = new KeyByKeyFaults(source, target, waiter);
    }

    EmptySourceFault emptySourceFault() {
        return emptySourceFault;
    }

    MemberFaults memberFaults() {
        return memberFaults;
    }

    LagFaults lagFaults() {
        return lagFaults;
    }

    KeyByKeyFaults keyByKeyFaults() {
        return keyByKeyFaults;
    }

    /**
     * Injects the fault, heals it, and waits until both sides have recovered.
     *
     * @throws IllegalStateException if a deployment does not recover
     */
    CopyResult.Struck inject(PlannedFault planned) throws InterruptedException {
        if (planned.has(Trait.TARGETS_MEMBER)) {
            return injectIntoMember(planned);
        }
        long startNanos = waiter.nowNanos();
        SyncProgress.Phase phase = copiers.state().phase();
        Thread killerThread = Thread.ofPlatform().name("drill-killer").unstarted(() -> {
            try {
                TimeUnit.MILLISECONDS.sleep(planned.duration().toMillis() / 2 + planned.selector() % 700);
                replaceCopier(planned.selector());
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        });
        // Some faults also kill the copier halfway through. Faults that stop the writer do this in their own method.
        boolean killsMeanwhile = planned.alsoKillsCopier() && !planned.has(Trait.STOPS_WRITES);
        if (killsMeanwhile) {
            killerThread.start();
        }
        source.beforeFault(planned);
        String victim = injectAndHeal(planned);
        if (killsMeanwhile) {
            killerThread.join();
        }
        long healedNanos = waiter.nowNanos();
        waiter.await(
                () -> source.side().isHealthy(),
                RECOVERY_TIMEOUT,
                "the source has recovered from the fault '" + planned.fault().id() + "'");
        waiter.await(
                target::isHealthy,
                RECOVERY_TIMEOUT,
                "the target has recovered from the fault '" + planned.fault().id() + "'");
        String victims = victim + (planned.alsoKillsCopier() ? ", and the copier" : "");
        return new CopyResult.Struck(planned.fault(), victims, phase, startNanos, healedNanos, waiter.nowNanos());
    }

    private CopyResult.Struck injectIntoMember(PlannedFault planned) throws InterruptedException {
        Copier member = copiers.get(planned.selector());
        long startNanos = waiter.nowNanos();
        SyncProgress.Phase phase = member.state().phase();
        String victim = injectAndHeal(planned);
        long healedNanos = waiter.nowNanos();
        waiter.await(
                () -> member.state().phase() != SyncProgress.Phase.CONNECTING,
                RECOVERY_TIMEOUT,
                "the sync process has resumed copying");
        return new CopyResult.Struck(planned.fault(), victim, phase, startNanos, healedNanos, waiter.nowNanos());
    }

    /** Returns a description of the victim for the report. */
    private String injectAndHeal(PlannedFault planned) throws InterruptedException {
        return switch (planned.fault()) {
            case KILL_COPIER -> restartCopier(planned);
            case STOP_COPIER -> stopCopier(planned);
            case CUT_COPIER -> killConnections(planned);
            case KILL_SOURCE -> killPrimary(source.side(), planned);
            case KILL_TARGET -> killPrimary(target, planned);
            case LOSE_SOURCE -> failOverToStaleReplica(planned);
            case LOSE_TARGET -> restartWithTruncatedAof(target, planned.selector());
            case FREEZE_SOURCE -> freezeNode(source.side(), planned);
            case FREEZE_TARGET -> freezeNode(target, planned);
            case MOVE_SOURCE_SLOTS -> moveSlots(source.side(), planned.selector());
            case MOVE_TARGET_SLOTS -> moveSlots(target, planned.selector());
            case ATOMIC_SOURCE_MOVE -> migrateSlots(source.side(), planned, AtomicMigration::complete);
            case ATOMIC_TARGET_MOVE -> migrateSlots(target, planned, AtomicMigration::complete);
            case CANCELLED_SOURCE_MOVE -> migrateSlots(source.side(), planned, AtomicMigration::cancel);
            case CANCELLED_TARGET_MOVE -> migrateSlots(target, planned, AtomicMigration::cancel);
            case REWIND_SOURCE -> rewindSource(planned);
            case EMPTY_SOURCE -> emptySourcePrimary(planned);
            case EXCHANGE_SOURCE -> exchangeSource(planned);
            case PAUSE_SOURCE_REPLICAS -> lagFaults.pauseSourceReplicas(planned);
            case PAUSE_TARGET -> lagFaults.pauseTarget(planned);
            case SLOW_SOURCE_LINK -> lagFaults.slowLinks(source.side(), planned);
            case SLOW_TARGET_LINK -> lagFaults.slowLinks(target, planned);
            case BREAK_FEED -> keyByKeyFaults.breakFeed(planned.selector());
            case FLUSH_SOURCE -> keyByKeyFaults.flush(planned.selector());
            case SWAP_SOURCE -> keyByKeyFaults.swap(planned.selector());
            case KILL_MEMBER -> memberFaults.kill(planned);
            case REPLACE_MEMBER -> memberFaults.replace(planned);
            case FREEZE_MEMBER -> memberFaults.freeze(planned);
            case SUPERSEDE_MEMBER -> memberFaults.supersede(planned);
            case RESHARD_AND_PROMOTE ->
                throw new IllegalArgumentException("This fault ends a drill, and is not planned");
        };
    }

    private String restartCopier(PlannedFault planned) throws InterruptedException {
        replaceCopier((int) planned.duration().toMillis());
        return "the copier";
    }

    private String stopCopier(PlannedFault planned) throws InterruptedException {
        return lagFaults.inject(planned, "the copier", () -> onCopierKilled.accept(copier.kill()), copier::start);
    }

    private void replaceCopier(int pauseMillis) throws InterruptedException {
        onCopierKilled.accept(copier.kill());
        TimeUnit.MILLISECONDS.sleep(pauseMillis);
        copier.start();
    }

    /** Kills the source's replication connections, including those of its replicas, or all client connections of the target. */
    private String killConnections(PlannedFault planned) {
        boolean targetsSource = planned.selector() % 2 == 0;
        CopySide side = targetsSource ? source.side() : target;
        for (LocalServer node : side.deployment().dataNodes()) {
            node.command("CLIENT", "KILL", "TYPE", targetsSource ? "replica" : "normal", "SKIPME", "yes");
        }
        return "connections to every node of the " + side.name();
    }

    private String killPrimary(CopySide side, PlannedFault planned) throws InterruptedException {
        LocalServer primary = side.primary(planned.selector());
        primary.kill();
        if (side.kind() != Kind.STANDALONE) {
            waiter.await(
                    () -> side.isReplaced(primary),
                    RECOVERY_TIMEOUT,
                    "another node is promoted to replace " + side.label(primary));
        }
        Thread.sleep(planned.duration());
        primary.restart();
        return side.label(primary);
    }

    /**
     * Cuts one replica off for a while, then kills the primary, so that this replica must take over. Another replica, which may be
     * feeding the copy, has the writes that the new primary lacks.
     */
    private String failOverToStaleReplica(PlannedFault planned) throws InterruptedException {
        CopySide side = source.side();
        LocalServer primary = side.primary(planned.selector());
        List<LocalServer> replicas = side.deployment().replicas(primary);
        // Prefer a replica from which the copier does not replicate. Priority 0 keeps the other replicas from being
        // promoted.
        LocalServer successor = replicas.stream()
                .filter(replica ->
                        CopySide.replicationField(replica, "connected_slaves").equals("0"))
                .findFirst()
                .orElse(replicas.getFirst());
        List<LocalServer> others =
                replicas.stream().filter(replica -> !replica.equals(successor)).toList();
        others.forEach(replica -> replica.command("CONFIG", "SET", "replica-priority", "0"));
        if (!others.isEmpty()) {
            TimeUnit.MILLISECONDS.sleep(11_000); // the Sentinels read the priority every 10 s
        }
        try {
            side.deployment().link(primary, successor).cut();
            Thread.sleep(planned.duration());
            primary.kill();
            waiter.await(
                    () -> side.isReplaced(primary),
                    RECOVERY_TIMEOUT,
                    "a replica is promoted to replace " + side.label(primary));
        } finally {
            side.deployment().link(primary, successor).heal();
            others.forEach(replica -> replica.command("CONFIG", "SET", "replica-priority", "100"));
        }
        primary.restart();
        return side.label(primary) + ", replaced by " + successor.name() + ", which lagged by "
                + Formats.duration(planned.duration());
    }

    /** Restarts a primary without its latest writes. It is back before a failover, unless the machine is busy. */
    private String restartWithTruncatedAof(CopySide side, int selector) {
        LocalServer primary = side.primary(selector);
        long bytes = (selector + 1) * LOST_BYTES_STEP;
        primary.restartWithout(bytes);
        return side.label(primary) + ", which lost " + bytes / 1_000 + " kB of its AOF";
    }

    /**
     * Restarts a source primary without its latest writes. A copier exits when it detects a large loss, so its successor is configured to
     * accept the loss.
     */
    private String rewindSource(PlannedFault planned) {
        // A small shard may lose more than half of its keys.
        copier.setSourceLossPolicy(Copier.SourceLossPolicy.ACCEPTED);
        return restartWithTruncatedAof(source.side(), planned.selector());
    }

    /** Restarts a source primary without data, and checks that the copier exits instead of emptying the target. */
    private String emptySourcePrimary(PlannedFault planned) throws InterruptedException {
        LocalServer primary = source.side().primary(planned.selector());
        emptySourceFault.inject(primary, planned, () -> replaceCopier(planned.selector()));
        return source.side().label(primary) + ", which had no data for " + Formats.duration(planned.duration());
    }

    /** Replaces the source with a new deployment that has different data, while the copier is down. */
    private String exchangeSource(PlannedFault planned) throws InterruptedException {
        onCopierKilled.accept(copier.kill());
        source.exchange(planned);
        copiers.all().forEach(Copier::allowReplacingTarget);
        copier.start();
        if (planned.alsoKillsCopier()) {
            waiter.tryAwait(() -> copier.state().phase() != SyncProgress.Phase.CONNECTING, RECOVERY_TIMEOUT);
            replaceCopier(planned.selector());
        }
        return "the source, now " + source.side().kind().id();
    }

    private String freezeNode(CopySide side, PlannedFault planned) throws InterruptedException {
        List<LocalServer> nodes = side.deployment().dataNodes();
        LocalServer node = nodes.get(planned.selector() % nodes.size());
        node.pause();
        try {
            Thread.sleep(planned.duration());
        } finally {
            node.resume();
        }
        return "paused " + side.label(node) + " for " + Formats.duration(planned.duration());
    }

    /** Up to {@code count} successive slots of the primary, from a start that the selector determines. */
    static List<Integer> slotRange(LocalServer primary, int selector, int count) {
        int[] ports = SlotOwners.ownerPorts(primary);
        List<Integer> owned = IntStream.range(0, ports.length)
                .filter(slot -> ports[slot] == primary.port())
                .boxed()
                .toList();
        int first = selector * 13 % Math.max(1, owned.size() - count);
        return owned.subList(first, Math.min(owned.size(), first + count));
    }

    /**
     * The slots of keys that the workload keeps writing, so that the copier must read keys while they move. The pattern excludes the static
     * {@code filler:} keys.
     */
    private static List<Integer> busySlots(LocalServer primary) {
        return CopySide.keys(primary, "[^f]*").stream()
                .map(SlotHash::getSlot)
                .distinct()
                .sorted()
                .limit(BUSY_SLOTS_PER_MOVE)
                .toList();
    }

    /** Slots that go from one primary to another. */
    record Move(LocalServer from, LocalServer to, List<Integer> slots) {
        String describe(CopySide side) {
            return slots.size() + " slots of " + side.label(from) + " to " + to.name();
        }
    }

    /**
     * Chooses two different primaries and the slots to move: busy slots if the side refuses PSYNC (has restrictions), otherwise a range.
     */
    private static Move chooseMove(CopySide side, int selector) {
        List<LocalServer> primaries = side.deployment().primaries();
        LocalServer from = primaries.get(selector % primaries.size());
        LocalServer to = primaries.get((selector + 1 + selector % (primaries.size() - 1)) % primaries.size());
        return new Move(
                from, to, side.restrictions() == null ? slotRange(from, selector, SLOTS_PER_MOVE) : busySlots(from));
    }

    private String moveSlots(CopySide side, int selector) throws InterruptedException {
        Move move = copiers.all().size() > 1 ? MemberFaults.chooseMove(side, selector) : chooseMove(side, selector);
        for (int attempt = 1; ; attempt++) {
            try {
                side.deployment()
                        .moveSlots(move.from(), move.to(), move.slots())
                        .run();
                return move.describe(side);
            } catch (LocalRedisException e) {
                if (attempt == MAX_MOVE_ATTEMPTS) {
                    throw e;
                }
                TimeUnit.MILLISECONDS.sleep(MOVE_RETRY_DELAY_MILLIS);
            }
        }
    }

    /** Holds an atomic migration for the fault's duration, and ends it. It includes busy slots, so that it has writes to stream. */
    private static String migrateSlots(CopySide side, PlannedFault planned, Consumer<AtomicMigration> end)
            throws InterruptedException {
        Move range = chooseMove(side, planned.selector());
        int[] ownerPorts = SlotOwners.ownerPorts(range.from());
        List<Integer> slots = Stream.concat(range.slots().stream(), busySlots(range.from()).stream())
                .filter(slot -> ownerPorts[slot] == range.from().port())
                .distinct()
                .toList();
        AtomicMigration migration = side.deployment()
                .moveSlots(range.from(), range.to(), slots)
                .atomically()
                .startHeld();
        Thread.sleep(planned.duration());
        end.accept(migration);
        return new Move(range.from(), range.to(), slots).describe(side);
    }
}
