package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.Waiter;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The source Redis deployment of a copy drill, with the writer that generates its load. A fault can replace both with new instances. Each
 * writer has its own ledger.
 */
final class CopySource implements DrillRunner.Resource {

    private record SideAndWriter(CopySide side, CopyWriter writer) {
        void close() {
            writer.close();
            side.close();
        }
    }

    private final CopyPlan plan;
    private final CopyDrillSettings settings;
    private final Waiter waiter;
    private final List<CopyLedger> ledgers = new CopyOnWriteArrayList<>();
    private final @Nullable KnownValueMonitor valueMonitor;
    private volatile SideAndWriter current;
    private boolean hadLossyFault;

    /** Starts the servers of the first source. */
    CopySource(CopyPlan plan, CopyDrillSettings settings, Waiter waiter) {
        this.plan = plan;
        this.settings = settings;
        this.waiter = waiter;
        // A source whose PSYNC is renamed has no replicas, so no failover can bring back older values.
        this.valueMonitor = plan.restrictions() == null
                ? null
                : new KnownValueMonitor(!plan.restrictions().commandsRenamed());
        this.current = startSource(plan.source());
    }

    private SideAndWriter startSource(Kind kind) {
        CopySide side = CopySide.start(
                "source",
                kind,
                // If several members share the copy, a cluster has two shards for each.
                settings.members() > 1 ? 2 * settings.members() : CopySide.DEFAULT_SHARDS,
                plan.has(Trait.CUTS_LINKS) || plan.has(Trait.SLOWS_LINKS),
                plan.distances().source(),
                settings.serverBin(),
                plan.has(Trait.ATOMIC_MIGRATION),
                plan.restrictions());
        try {
            CopyWorkload workload = new CopyWorkload(
                    plan.slotLayout(kind), settings.keys(), settings.seed(), ledgers.size(), valueMonitor);
            CopyWriter writer = new CopyWriter(side.uri(), workload, settings.rate(), waiter);
            ledgers.add(writer.ledger());
            return new SideAndWriter(side, writer);
        } catch (RuntimeException e) {
            side.close();
            throw e;
        }
    }

    /** The servers that are the source now. */
    CopySide side() {
        return current.side();
    }

    /** The monitor that checks that the target shows only values that the source had; null if the source allows PSYNC. */
    @Nullable
    KnownValueMonitor valueMonitor() {
        return valueMonitor;
    }

    CopyWriter writer() {
        return current.writer();
    }

    /** Replaces the source by one with other data, and starts its writer. No copier runs meanwhile. */
    void exchange(PlannedFault planned) throws InterruptedException {
        SideAndWriter former = current;
        former.writer().stop();
        current = startSource(plan.sourceAfter(planned));
        former.close(); // close last: a new source that reused one of the old ports would look like the same source
        hadLossyFault = false;
        fill();
        writer().start();
    }

    /** Writes the initial keys. The writer does nothing else meanwhile. */
    void fill() {
        writer().fill(settings.keys());
    }

    /** Records whether the fault may make the source lose acknowledged writes. */
    void beforeFault(PlannedFault planned) {
        hadLossyFault |= planned.has(Trait.LOSES_WRITES)
                || (planned.has(Trait.MAY_FAIL_OVER) && side().kind() != Kind.STANDALONE);
    }

    /** Whether the source may have lost writes that it had acknowledged. */
    boolean mayHaveLostWrites() {
        return hadLossyFault || (side().kind() != Kind.STANDALONE && writer().mayHaveLostWrites());
    }

    /** How many writes all sources of the drill have acknowledged. */
    long acknowledgedCount() {
        return sum(CopyLedger::countAcknowledged);
    }

    /** Adds up one count over the ledgers of all writers. */
    long sum(ToLongFunction<CopyLedger> count) {
        return ledgers.stream().mapToLong(count).sum();
    }

    @Override
    public void close() {
        if (valueMonitor != null) {
            valueMonitor.close();
        }
        current.close();
    }
}
