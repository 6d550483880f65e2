package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.Landing;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** What a lane remembers from one link to the next: the last primary, and the marks without a position. Thread-safe. */
final class LastPrimary {

    private @Nullable String process;
    private @Nullable NodeAddress address;
    private @Nullable ReplicationInfo info;
    private @Nullable Position end;
    private int names;
    private final List<PrimaryTraffic> ended = new ArrayList<>();
    private final List<Mark> executed = new ArrayList<>();
    private final List<Mark> awaited = new ArrayList<>();

    /** Whether this process was the last primary. */
    synchronized boolean was(String other) {
        return other.equals(process);
    }

    /**
     * The name of the primary that a new link has found. Without a run ID and a history, each link may have found another one. A
     * process that was demoted and promoted again gets a new name, since it may have other data now.
     */
    synchronized String processOf(Landing landing) {
        if (process != null && landing.isNamed(process)) {
            return wasDemoted(landing.standing().info()) ? landing.newName(++names) : process;
        }
        String runId = landing.runId();
        if (runId != null) {
            return runId;
        }
        boolean same = info != null
                && info.position().history().equals(landing.standing().history());
        return same && process != null ? process : "nameless-" + ++names;
    }

    /** Remembers the mark of a command that the last primary executed on another connection while the lane had no link. */
    synchronized Mark executed(Mark mark) {
        executed.add(mark);
        return mark;
    }

    /** Remembers a mark that stands for the data with which the next primary begins. */
    synchronized Mark awaitNext(Mark mark) {
        awaited.add(mark);
        return mark;
    }

    synchronized void linkEnded(PrimaryTraffic traffic) {
        ended.add(traffic);
    }

    /** The last primary, if a link to it ended before it had reported the position of its last commands; null otherwise. */
    synchronized @Nullable NodeAddress withUnknownEnd() {
        return ended.stream().anyMatch(PrimaryTraffic::hasOpenMarks) ? address : null;
    }

    /**
     * Takes the last primary's report from a new connection. The report covers all that it executed on the lost links.
     *
     * @param late whether the lane has gone on without the report
     */
    synchronized void askedAgain(Landing asked, BooleanSupplier late) {
        ReplicationInfo before = info;
        ReplicationInfo now = asked.standing().info();
        if (!late.getAsBoolean() && process != null && asked.isNamed(process) && before != null && now != null) {
            end = wasDemoted(now) ? PrimaryTraffic.end(before.position(), now) : now.position();
        }
    }

    /** Takes a later report of the last primary's process; see {@link PrimaryTraffic#wasDemoted}. */
    synchronized boolean wasDemoted(@Nullable ReplicationInfo later) {
        return info != null && later != null && PrimaryTraffic.wasDemoted(info.position(), later);
    }

    /** Remembers the primary's latest report, and returns the one before. */
    synchronized @Nullable ReplicationInfo reported(ReplicationInfo latest) {
        ReplicationInfo previous = info;
        info = latest;
        return previous;
    }

    /** Makes the new link's process the last primary, and hands out what was open. */
    synchronized Change changeTo(NodeLink next) {
        boolean sameProcess = was(next.identity.process());
        boolean knownToDiffer = !sameProcess && (next.identity.runId() != null || next.greeting != null);
        Change change = new Change(
                List.copyOf(ended),
                List.copyOf(executed),
                List.copyOf(awaited),
                knownToDiffer ? address : null,
                sameProcess ? info : null,
                end);
        end = null;
        ended.clear();
        executed.clear();
        awaited.clear();
        process = next.identity.process();
        address = next.address;
        info = next.greeting;
        return change;
    }

    /**
     * The change from the lost links to a new one.
     *
     * @param from the former primary; null unless the process is known to be another one
     * @param previous the last report of the same process; null if the process is another one
     * @param end covers all that the former primary executed on the lost links; null if that is unknown
     */
    record Change(
            List<PrimaryTraffic> ended,
            List<Mark> executed,
            List<Mark> awaited,
            @Nullable NodeAddress from,
            @Nullable ReplicationInfo previous,
            @Nullable Position end) {

        /**
         * Returns whether reads got a position that may be too low; see {@link PrimaryTraffic#settleAll}.
         *
         * @param greeting the new primary's first report; null if it shows no history
         * @param afterwards covers everything that the new primary has executed until now
         */
        boolean settleMarks(@Nullable ReplicationInfo greeting, Mark afterwards) {
            // The same process still holds all that it executed.
            Position covers = previous == null || greeting == null ? end : greeting.position();
            boolean tooLow = false;
            for (PrimaryTraffic old : ended) {
                tooLow |= old.settleAll(covers);
            }
            // A command on another connection may have run after the greeting, but not after the next INFO.
            for (Mark mark : executed) {
                if (previous == null && greeting != null) {
                    mark.settle(null);
                } else {
                    afterwards.whenSettled(() -> mark.settleLike(afterwards));
                }
            }
            awaited.forEach(mark -> afterwards.whenSettled(() -> mark.settleLike(afterwards)));
            return tooLow;
        }
    }
}
