package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyPlan.Strike;
import dev.lockstep.drill.internal.faults.SlotOwners;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.SyncProgress;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The faults that only a drill of members has. Several threads may strike at once, each another member. */
final class MemberFaults {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final int AROUND = 30;

    private final Copiers copiers;
    private final Waiter waiter;
    private final Consumer<CopierState> killed;
    private final AtomicInteger thawed = new AtomicInteger();
    private final List<String> wrong = new CopyOnWriteArrayList<>();

    MemberFaults(Copiers copiers, Waiter waiter, Consumer<CopierState> killed) {
        this.copiers = copiers;
        this.waiter = waiter;
        this.killed = killed;
    }

    private String name(Strike strike) {
        return "member " + strike.pick() + "/" + copiers.all().size();
    }

    String kill(Strike strike) throws InterruptedException {
        Copier copier = copiers.get(strike.pick());
        killed.accept(copier.kill());
        TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis());
        copier.start();
        return name(strike);
    }

    String replace(Strike strike) throws InterruptedException {
        copiers.loseSpool(strike.pick());
        return kill(strike) + " and its spool";
    }

    String freeze(Strike strike) throws InterruptedException {
        Runnable thaw = copiers.get(strike.pick()).freeze();
        try {
            TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis());
        } finally {
            thaw.run();
        }
        return name(strike) + " for " + Words.duration(strike.lasting());
    }

    /** The frozen member wakes with writes in its buffers that its successor has applied by then. */
    String supersede(Strike strike) throws InterruptedException {
        Copier copier = copiers.get(strike.pick());
        long from = waiter.clock().getAsLong();
        Runnable thaw = copier.freeze();
        CompletableFuture<Copier.Ending> former;
        try {
            copiers.loseSpool(strike.pick()); // the frozen process has locked its own
            former = copier.supersede();
            waiter.await(
                    () -> copier.state().phase() != SyncProgress.Phase.CONNECTING,
                    BOUND,
                    "a successor of " + name(strike) + " begins");
            TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis());
        } finally {
            thaw.run();
        }
        long frozen = waiter.clock().getAsLong() - from;
        thawed.incrementAndGet();
        if (!waiter.holdsWithin(former::isDone, BOUND)) {
            wrong.add(name(strike) + " still runs " + Words.duration(BOUND) + " after it was thawed");
        } else if (former.join().begun() && !former.join().why().contains("no longer copies")) {
            wrong.add(name(strike) + " ended with: " + former.join().why());
        }
        return name(strike) + " for " + Words.seconds(frozen);
    }

    CopyResult.Judged finding() {
        return CopyJudge.finding("thawed members that did not give way to their successor", thawed.get(), wrong);
    }

    /**
     * Slots that change members, because they go to a neighbouring shard, and the members get the shards in turn. The writer keeps
     * writing to some of them.
     */
    static CopyStriker.Move move(CopySide source, int pick) {
        List<Integer> busy = CopyWorkload.listsOfCluster().stream()
                .map(SlotHash::getSlot)
                .distinct()
                .toList();
        int middle = busy.get(pick % busy.size());
        LocalServer from = source.deployment().primary(middle);
        int[] ports = SlotOwners.ports(from);
        Set<Integer> others = IntStream.range(0, busy.size())
                .filter(i -> (i + pick) % 3 == 0)
                .mapToObj(busy::get)
                .collect(Collectors.toSet());
        List<Integer> slots = IntStream.range(0, ports.length)
                .filter(slot ->
                        ports[slot] == from.port() && (Math.abs(slot - middle) <= AROUND || others.contains(slot)))
                .boxed()
                .toList();
        int next = middle;
        do {
            next = (next + ports.length / source.shards()) % ports.length;
        } while (ports[next] == from.port());
        return new CopyStriker.Move(from, source.deployment().primary(next), slots);
    }
}
