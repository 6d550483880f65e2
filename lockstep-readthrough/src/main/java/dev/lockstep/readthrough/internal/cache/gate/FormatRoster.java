package dev.lockstep.readthrough.internal.cache.gate;

import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.jdbc.WriterLocks;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.RunningFormat;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the gate's list of {@linkplain RunningFormat running formats}. While it has several, all slots stay closed, so nobody caches.
 *
 * <ol>
 *   <li>A process that does not find its format {@linkplain #join joins} the list before it reads or writes.
 *   <li>While there are several formats, each process renews its own once a second.
 *   <li>A format that has not been renewed for ten seconds is marked as leaving. Its writers can then no longer commit without joining.
 *   <li>It is removed once every lock has been seen free after that mark, which shows that its earlier writers have ended. Readers of
 *       another format would not check the right locks for them.
 * </ol>
 */
final class FormatRoster {

    private static final Logger log = LoggerFactory.getLogger(DatabaseGate.class);

    private static final long RENEWAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    static final long SILENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The formats that are leaving, and the locks that have not been free since this process saw them marked. */
    private record Departure(List<RunningFormat> formats, BitSet heldLocks) {
        static Departure of(List<RunningFormat> formats) {
            BitSet all = new BitSet();
            all.set(0, WriterLocks.COUNT);
            return new Departure(formats, all);
        }
    }

    private final int ownNumber;
    private final Supplier<String> uniqueIds;
    private final Warnings warnings = new Warnings();

    // Only the gate's poll thread changes these.
    private volatile Departure departure = Departure.of(List.of());
    private boolean loggedPause;

    FormatRoster(int ownNumber, Supplier<String> uniqueIds) {
        this.ownNumber = ownNumber;
        this.uniqueIds = uniqueIds;
    }

    boolean isListedIn(GateState gate) {
        return gate.formats().stream().anyMatch(format -> format.number() == ownNumber && !format.isLeaving());
    }

    GateState join(GateState gate) {
        GateState joined = gate.withFormat(new RunningFormat(ownNumber, uniqueIds.get(), /* isLeaving= */ false));
        return joined.hasSeveralFormats() ? joined.withAllSlotsClosed(uniqueIds.get()) : joined;
    }

    /**
     * Steps 2 to 4, for a state with several formats: renews the own one, marks silent ones as leaving, and removes those that are gone.
     */
    GateState renew(GateSnapshot snapshot, long nowNanos) {
        Departure lastCheck = departure;
        GateState gate = snapshot.state();
        for (RunningFormat format : gate.formats()) {
            boolean isOwn = format.number() == ownNumber;
            if (format.isLeaving()) {
                boolean isGone = lastCheck.formats.contains(format) && lastCheck.heldLocks.isEmpty();
                gate = isGone ? gate.withoutFormat(format) : gate;
            } else if (snapshot.ageNanos(format.revision(), nowNanos) >= (isOwn ? RENEWAL_NANOS : SILENCE_NANOS)) {
                gate = gate.withFormat(new RunningFormat(format.number(), uniqueIds.get(), /* isLeaving= */ !isOwn));
            }
        }
        return gate;
    }

    /**
     * Checks the locks while a format is leaving, and logs when caching pauses or resumes.
     *
     * @param findFreeLocks returns those of the given locks that no writer holds
     */
    void afterPoll(GateSnapshot snapshot, UnaryOperator<BitSet> findFreeLocks, long nowNanos) {
        logChange(snapshot.state());
        List<RunningFormat> leaving = snapshot.state().formats().stream()
                .filter(RunningFormat::isLeaving)
                .toList();
        if (leaving.isEmpty()) {
            return;
        }
        Departure before = leaving.equals(departure.formats) ? departure : Departure.of(leaving);
        BitSet held = (BitSet) before.heldLocks.clone();
        held.andNot(findFreeLocks.apply(held));
        departure = new Departure(leaving, held);
        if (!held.isEmpty() && snapshot.ageNanos(leaving.getFirst().revision(), nowNanos) >= SILENCE_NANOS) {
            warnings.warnOnce(
                    "Database caches are still bypassed, although the processes of the other cache format have ended: a"
                            + " transaction that has evicted a key is still open. Commit it or roll it back");
        }
    }

    private void logChange(GateState gate) {
        if (gate.hasSeveralFormats() && !loggedPause) {
            log.warn(
                    "Database caches are bypassed, because processes with the cache formats {} use this database and would"
                            + " miss each other's evictions. This process has format {}. Caching resumes about {} s after"
                            + " the last process of the other Lockstep version has ended",
                    gate.formats().stream().map(RunningFormat::number).toList(),
                    ownNumber,
                    TimeUnit.NANOSECONDS.toSeconds(SILENCE_NANOS));
        } else if (!gate.hasSeveralFormats() && loggedPause) {
            log.info("Database caches resume, because all processes have the cache format {}", ownNumber);
        }
        loggedPause = gate.hasSeveralFormats();
    }
}
