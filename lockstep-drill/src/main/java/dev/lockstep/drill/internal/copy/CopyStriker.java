package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.copy.CopyPlan.Strike;
import dev.lockstep.drill.internal.faults.SlotOwners;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.SyncProgress;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** Injects and heals the faults of a copy drill. A fault is over when both deployments have recovered, or the member that it struck. */
final class CopyStriker {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final int SLOTS = 240;
    private static final int BUSY_SLOTS = 20;
    private static final int MOVE_TRIES = 50;
    private static final long LOST_BYTES = 1_000;
    private static final long PAUSE_MILLIS = 200;

    private final CopySource source;
    private final CopySide target;
    private final Copiers copiers;

    /** The only one, unless the drill has members. */
    private final Copier copier;

    private final MemberFaults members;
    private final EmptySource emptySource;
    private final KeywiseFaults keywise;
    private final Waiter waiter;
    private final Consumer<CopierState> killed;

    /** @param killed receives the last state of each copier that was killed */
    CopyStriker(
            CopySource source,
            CopySide target,
            Copiers copiers,
            EmptySource emptySource,
            Waiter waiter,
            Consumer<CopierState> killed) {
        this.killed = killed;
        this.source = source;
        this.target = target;
        this.copiers = copiers;
        this.copier = copiers.get(0);
        this.members = new MemberFaults(copiers, waiter, killed);
        this.waiter = waiter;
        this.emptySource = emptySource;
        this.keywise = new KeywiseFaults(source, target, waiter);
    }

    CopySide source() {
        return source.side();
    }

    CopySide target() {
        return target;
    }

    MemberFaults members() {
        return members;
    }

    KeywiseFaults keywise() {
        return keywise;
    }

    /**
     * Injects the fault, heals it, and waits until both sides have recovered.
     *
     * @throws IllegalStateException if a deployment does not recover
     */
    CopyResult.Struck strike(Strike strike) throws InterruptedException {
        if (strike.has(Trait.STRIKES_MEMBER)) {
            return strikeMember(strike);
        }
        long from = waiter.clock().getAsLong();
        SyncProgress.Phase phase = copiers.state().phase();
        Thread killing = new Thread(
                () -> {
                    try {
                        TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis() / 2 + strike.pick() % 700);
                        replaceCopier(strike.pick());
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                },
                "drill-killer");
        boolean killsMeanwhile = strike.killsToo() && !strike.has(Trait.STOPS_WRITES);
        if (killsMeanwhile) {
            killing.start();
        }
        source.expect(strike);
        String victim = CopyFaultTable.of(strike.fault()).action().strike(this, strike);
        if (killsMeanwhile) {
            killing.join();
        }
        long healed = waiter.clock().getAsLong();
        waiter.await(
                () -> source.side().isWhole(),
                BOUND,
                "the source is whole after " + strike.fault().id());
        waiter.await(
                target::isWhole,
                BOUND,
                "the target is whole after " + strike.fault().id());
        return new CopyResult.Struck(
                strike.fault(),
                victim + (strike.killsToo() ? ", and the copier" : ""),
                phase,
                from,
                healed,
                waiter.clock().getAsLong());
    }

    private CopyResult.Struck strikeMember(Strike strike) throws InterruptedException {
        Copier member = copiers.get(strike.pick());
        long from = waiter.clock().getAsLong();
        SyncProgress.Phase phase = member.state().phase();
        String victim = CopyFaultTable.of(strike.fault()).action().strike(this, strike);
        long healed = waiter.clock().getAsLong();
        waiter.await(() -> member.state().phase() != SyncProgress.Phase.CONNECTING, BOUND, victim + " copies again");
        return new CopyResult.Struck(
                strike.fault(), victim, phase, from, healed, waiter.clock().getAsLong());
    }

    String restartCopier(Strike strike) throws InterruptedException {
        replaceCopier((int) strike.lasting().toMillis());
        return "the copier";
    }

    private void replaceCopier(int pauseMillis) throws InterruptedException {
        killed.accept(copier.kill());
        TimeUnit.MILLISECONDS.sleep(pauseMillis);
        copier.start();
    }

    /** Kills the source's replication connections, including those of its replicas, or all client connections of the target. */
    String cut(Strike strike) {
        boolean ofSource = strike.pick() % 2 == 0;
        CopySide side = ofSource ? source.side() : target;
        for (LocalServer node : side.deployment().dataNodes()) {
            node.command("CLIENT", "KILL", "TYPE", ofSource ? "replica" : "normal", "SKIPME", "yes");
        }
        return "connections to every node of the " + (ofSource ? "source" : "target");
    }

    String kill(CopySide side, Strike strike) throws InterruptedException {
        LocalServer primary = side.primary(strike.pick());
        primary.kill();
        if (side.kind() != Kind.STANDALONE) {
            waiter.await(
                    () -> side.isReplaced(primary), BOUND, "another node takes the place of " + side.label(primary));
        }
        TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis());
        primary.restart();
        return side.label(primary);
    }

    /**
     * Cuts one replica off for a while, then kills the primary, so that this replica must take over. Another replica, which may be
     * feeding the copy, has the writes that the new primary lacks.
     */
    String lose(Strike strike) throws InterruptedException {
        CopySide side = source.side();
        LocalServer primary = side.primary(strike.pick());
        List<LocalServer> replicas = side.deployment().replicas(primary);
        LocalServer next = replicas.stream()
                .filter(replica ->
                        CopySide.replication(replica, "connected_slaves").equals("0"))
                .findFirst()
                .orElse(replicas.get(0));
        List<LocalServer> others =
                replicas.stream().filter(replica -> !replica.equals(next)).toList();
        others.forEach(replica -> replica.command("CONFIG", "SET", "replica-priority", "0"));
        if (!others.isEmpty()) {
            TimeUnit.MILLISECONDS.sleep(11_000); // the Sentinels read the priority every 10 s
        }
        try {
            side.deployment().link(primary, next).cut();
            TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis());
            primary.kill();
            waiter.await(() -> side.isReplaced(primary), BOUND, "a replica takes the place of " + side.label(primary));
        } finally {
            side.deployment().link(primary, next).heal();
            others.forEach(replica -> replica.command("CONFIG", "SET", "replica-priority", "100"));
        }
        primary.restart();
        return side.label(primary) + ", in favour of " + next.name() + " which lacked "
                + Words.duration(strike.lasting());
    }

    /** Restarts a primary without its latest writes. It is back before a failover, unless the machine is busy. */
    String rewind(CopySide side, int pick) {
        LocalServer primary = side.primary(pick);
        long bytes = (pick + 1) * LOST_BYTES;
        primary.restartWithout(bytes);
        return side.label(primary) + ", which lost " + bytes / 1_000 + " kB of its AOF";
    }

    String rewindSource(Strike strike) {
        copier.loss(Copier.Loss.ACCEPTED); // a small shard may lose more than half of its keys
        return rewind(source.side(), strike.pick());
    }

    String empty(Strike strike) throws InterruptedException {
        LocalServer primary = source.side().primary(strike.pick());
        emptySource.strike(primary, strike, () -> replaceCopier(strike.pick()));
        return source.side().label(primary) + ", which had no data for " + Words.duration(strike.lasting());
    }

    String exchange(Strike strike) throws InterruptedException {
        killed.accept(copier.kill());
        source.exchange(strike);
        copier.start();
        if (strike.killsToo()) {
            waiter.holdsWithin(() -> copier.state().phase() != SyncProgress.Phase.CONNECTING, BOUND);
            replaceCopier(strike.pick());
        }
        return "the source, now " + source.side().kind().id();
    }

    String freeze(CopySide side, Strike strike) throws InterruptedException {
        List<LocalServer> nodes = side.deployment().dataNodes();
        LocalServer node = nodes.get(strike.pick() % nodes.size());
        node.pause();
        try {
            TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis());
        } finally {
            node.resume();
        }
        return side.label(node) + " for " + Words.duration(strike.lasting());
    }

    private static List<Integer> range(LocalServer primary, int pick) {
        int[] ports = SlotOwners.ports(primary);
        List<Integer> owned = IntStream.range(0, ports.length)
                .filter(slot -> ports[slot] == primary.port())
                .boxed()
                .toList();
        int first = pick * 13 % Math.max(1, owned.size() - SLOTS);
        return owned.subList(first, Math.min(owned.size(), first + SLOTS));
    }

    /** Slots of keys other than the fillers, so that the copier must read keys while they move. */
    private static List<Integer> busySlots(LocalServer primary) {
        return CopySide.keys(primary, "[^f]*").stream()
                .map(SlotHash::getSlot)
                .distinct()
                .sorted()
                .limit(BUSY_SLOTS)
                .toList();
    }

    /** Slots that go from one primary to another. */
    record Move(LocalServer from, LocalServer to, List<Integer> slots) {}

    private static Move anyMove(CopySide side, int pick) {
        List<LocalServer> primaries = side.deployment().primaries();
        LocalServer from = primaries.get(pick % primaries.size());
        LocalServer to = primaries.get((pick + 1 + pick % (primaries.size() - 1)) % primaries.size());
        return new Move(from, to, side.refusal() == null ? range(from, pick) : busySlots(from));
    }

    String move(CopySide side, int pick) throws InterruptedException {
        Move move = copiers.all().size() > 1 ? MemberFaults.move(side, pick) : anyMove(side, pick);
        for (int tries = 1; ; tries++) {
            try {
                side.deployment()
                        .moveSlots(move.from(), move.to(), move.slots())
                        .run();
                return move.slots().size() + " slots of " + side.label(move.from()) + " to "
                        + move.to().name();
            } catch (LocalRedisException e) {
                if (tries == MOVE_TRIES) {
                    throw e;
                }
                TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            }
        }
    }
}
