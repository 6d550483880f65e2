package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyContents.Held;
import dev.lockstep.drill.internal.copy.CopyPlan.Strike;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * A primary of the source that comes back without any data. The copier must remove nothing from the target and end with an error, also
 * after a restart, until the loss is accepted. The writer pauses meanwhile, so that the target's contents are known.
 */
final class EmptySource {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final Duration MOMENT = Duration.ofSeconds(1);

    /** Kills the copier and starts another one. */
    @FunctionalInterface
    interface Killing {
        void run() throws InterruptedException;
    }

    private final CopySource source;
    private final CopySide target;
    private final Copier copier;
    private final Waiter waiter;
    private final LongSupplier wallClock;
    private final List<CopyResult.Judged> findings = new ArrayList<>();

    /** @param wallClock milliseconds since 1970 */
    EmptySource(CopySource source, CopySide target, Copier copier, Waiter waiter, LongSupplier wallClock) {
        this.source = source;
        this.target = target;
        this.copier = copier;
        this.waiter = waiter;
        this.wallClock = wallClock;
    }

    /** What the target lost, for each time that this fault was injected. */
    List<CopyResult.Judged> findings() {
        return List.copyOf(findings);
    }

    /**
     * Empties the primary and checks the target. Then refills the source, accepts the loss, and resumes the writes.
     *
     * @throws IllegalStateException if the target did not hold everything before
     */
    void strike(LocalServer primary, Strike strike, Killing killing) throws InterruptedException {
        CopyWriter writer = source.writer();
        writer.pause();
        try {
            Map<String, Held> before = CopyContents.of(source.side());
            waiter.await(() -> lost(before).isEmpty(), BOUND, "the target holds what the source does");
            copier.loss(Copier.Loss.EXPECTED);
            int refusals = copier.refusals();
            primary.restartEmpty();
            if (strike.killsToo()) {
                killing.run();
            }
            waiter.holdsWithin(
                    () -> isNoticed(primary, refusals) || !lost(before).isEmpty(), BOUND);
            boolean noticed = waiter.holdsWithin(() -> isNoticed(primary, refusals), MOMENT);
            TimeUnit.MILLISECONDS.sleep(strike.lasting().toMillis());
            findings.add(CopyJudge.kept(before.size(), lost(before), noticed));
            source.fill(); // otherwise later faults would find little data
        } finally {
            copier.loss(Copier.Loss.ACCEPTED);
            writer.resume();
        }
    }

    private Map<String, String> lost(Map<String, Held> before) {
        Map<String, Held> now = CopyContents.of(target);
        return CopyJudge.lost(before, now, wallClock.getAsLong());
    }

    /** Whether two copiers in a row have refused, or a replica with the data has taken over, as may happen on a busy machine. */
    private boolean isNoticed(LocalServer primary, int refusalsBefore) {
        return copier.refusals() >= refusalsBefore + 2
                || (source.side().isReplaced(primary) && copier.state().inStep());
    }
}
