package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.copy.CopyPlan.Strike;
import dev.lockstep.drill.internal.faults.Waiter;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** The source of a copy drill, with its writer. A fault can exchange it for another source. */
final class CopySource implements AutoCloseable {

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
    private final @Nullable KnownValues knownValues;
    private volatile SideAndWriter now;
    private boolean rewritten;

    /** Starts the servers of the first source. */
    CopySource(CopyPlan plan, CopyDrillSettings settings, Waiter waiter) {
        this.plan = plan;
        this.settings = settings;
        this.waiter = waiter;
        this.knownValues =
                plan.refusal() == null ? null : new KnownValues(!plan.refusal().renamed());
        this.now = begin(plan.source());
    }

    private SideAndWriter begin(Kind kind) {
        CopySide side = CopySide.start(
                "source",
                kind,
                settings.members() > 1 ? 2 * settings.members() : CopySide.SHARDS,
                plan.has(Trait.CUTS_LINKS),
                plan.distances().source(),
                settings.serverBin(),
                plan.refusal());
        try {
            CopyWorkload workload =
                    new CopyWorkload(plan.slots(kind), settings.keys(), settings.seed(), ledgers.size(), knownValues);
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
        return now.side();
    }

    /** Null if the source allows PSYNC. */
    @Nullable
    KnownValues knownValues() {
        return knownValues;
    }

    CopyWriter writer() {
        return now.writer();
    }

    /** Replaces the source by one with other data, and starts its writer. No copier runs meanwhile. */
    void exchange(Strike strike) throws InterruptedException {
        SideAndWriter former = now;
        former.writer().stop();
        now = begin(plan.sourceAfter(strike));
        former.close(); // only now: a new source that reused one of its ports would look like the same source
        rewritten = false;
        fill();
        writer().start();
    }

    /** Writes the initial keys. The writer does nothing else meanwhile. */
    void fill() {
        writer().fill(settings.keys());
    }

    /** Call this before each fault. */
    void expect(Strike strike) {
        rewritten |=
                strike.has(Trait.LOSES_WRITES) || (strike.has(Trait.MAY_FAIL_OVER) && side().kind() != Kind.STANDALONE);
    }

    /** Whether the source may have lost writes that it had acknowledged. */
    boolean mayBeRewritten() {
        return rewritten || (side().kind() != Kind.STANDALONE && writer().mayHaveLost());
    }

    /** How many writes all sources of the drill have acknowledged. */
    long acknowledged() {
        return sum(CopyLedger::countAcknowledged);
    }

    /** Adds up one count over the ledgers of all writers. */
    long sum(ToLongFunction<CopyLedger> count) {
        return ledgers.stream().mapToLong(count).sum();
    }

    @Override
    public void close() {
        if (knownValues != null) {
            knownValues.close();
        }
        now.close();
    }
}
