package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.faults.SlotOwners;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.SyncProgress;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The faults of a copy drill with several members. A planned fault's {@code selector()} is the index of its member. Each fault returns a
 * description of its target. Several threads may inject faults at once, each into a different member.
 */
final class MemberFaults {

    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int SLOT_RADIUS = 30;

    private final Copiers copiers;
    private final Waiter waiter;
    private final Consumer<CopierState> onCopierKilled;
    private final AtomicInteger supersededCount = new AtomicInteger();
    private final List<String> violations = new CopyOnWriteArrayList<>();

    MemberFaults(Copiers copiers, Waiter waiter, Consumer<CopierState> onCopierKilled) {
        this.copiers = copiers;
        this.waiter = waiter;
        this.onCopierKilled = onCopierKilled;
    }

    private String processName(PlannedFault planned) {
        return "sync process " + planned.selector() + " of " + copiers.all().size();
    }

    /** As in the JSON result. */
    private String memberName(PlannedFault planned) {
        return "member " + planned.selector() + "/" + copiers.all().size();
    }

    String kill(PlannedFault planned) throws InterruptedException {
        Copier copier = copiers.get(planned.selector());
        onCopierKilled.accept(copier.kill());
        Thread.sleep(planned.duration());
        copier.start();
        return memberName(planned);
    }

    /** Kills the member and restarts it with an empty spool, as if it had moved to another machine. */
    String replace(PlannedFault planned) throws InterruptedException {
        copiers.discardSpool(planned.selector());
        return kill(planned) + " and its spool";
    }

    String freeze(PlannedFault planned) throws InterruptedException {
        Runnable thaw = copiers.get(planned.selector()).freeze();
        try {
            Thread.sleep(planned.duration());
        } finally {
            thaw.run();
        }
        return memberName(planned) + " for " + Formats.duration(planned.duration());
    }

    /**
     * Freezes a member until a successor has taken over, then resumes it and checks that it exits. The resumed process still holds buffered
     * writes that the successor has already applied.
     */
    String supersede(PlannedFault planned) throws InterruptedException {
        Copier copier = copiers.get(planned.selector());
        long startNanos = waiter.nowNanos();
        Runnable thaw = copier.freeze();
        CompletableFuture<CopierExit> supersededExit;
        try {
            copiers.discardSpool(planned.selector()); // the frozen process still locks the old spool
            supersededExit = copier.supersede();
            waiter.await(
                    () -> copier.state().phase() != SyncProgress.Phase.CONNECTING,
                    TIMEOUT,
                    "the replacement for " + processName(planned) + " has started");
            Thread.sleep(planned.duration());
        } finally {
            thaw.run();
        }
        long frozenNanos = waiter.nowNanos() - startNanos;
        supersededCount.incrementAndGet();
        // The resumed process must exit, and report that it was replaced, unless it had not yet begun to copy.
        if (!waiter.tryAwait(supersededExit::isDone, TIMEOUT)) {
            violations.add(processName(planned) + " was replaced while paused, but did not exit within "
                    + Formats.duration(TIMEOUT) + " of resuming");
        } else if (supersededExit.join().hadStartedCopying()
                && !supersededExit.join().lastOutput().contains("no longer copies")) {
            violations.add(processName(planned) + " exited without reporting that it was replaced; last output: "
                    + supersededExit.join().lastOutput());
        }
        return memberName(planned) + " for " + Formats.seconds(frozenNanos);
    }

    CopyResult.Judged finding() {
        return CopyChecks.finding(
                "thawed members that did not give way to their successor", supersededCount.get(), violations);
    }

    /**
     * Chooses a slot move between two neighbouring shards of the source. Shards are assigned to members round-robin, so the slots also move
     * to another member.
     *
     * <p>A <em>busy</em> slot is a slot that the workload writes to. The move covers the slots around one busy slot, and about a third of
     * that shard's other busy slots.
     *
     * @param selector a random number
     */
    static CopyFaultInjector.Move chooseMove(CopySide source, int selector) {
        List<Integer> busySlots = CopyWorkload.clusterListKeys().stream()
                .map(SlotHash::getSlot)
                .distinct()
                .toList();
        int centreSlot = busySlots.get(selector % busySlots.size());
        LocalServer from = source.deployment().primary(centreSlot);
        int[] ownerPorts = SlotOwners.ownerPorts(from);
        Set<Integer> otherBusySlots = IntStream.range(0, busySlots.size())
                .filter(i -> (i + selector) % 3 == 0)
                .mapToObj(busySlots::get)
                .collect(Collectors.toSet());
        List<Integer> slots = IntStream.range(0, ownerPorts.length)
                .filter(slot -> ownerPorts[slot] == from.port()
                        && (Math.abs(slot - centreSlot) <= SLOT_RADIUS || otherBusySlots.contains(slot)))
                .boxed()
                .toList();
        // Step forward by one shard's share of the slots until another primary owns the slot.
        int neighbourSlot = centreSlot;
        do {
            neighbourSlot = (neighbourSlot + ownerPorts.length / source.shards()) % ownerPorts.length;
        } while (ownerPorts[neighbourSlot] == from.port());
        return new CopyFaultInjector.Move(from, source.deployment().primary(neighbourSlot), slots);
    }
}
