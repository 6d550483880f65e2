package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a lane remembers from one link to the next: the last primary, and the marks without a position. Guarded by the lane's lock. */
final class LastPrimary {

    private @Nullable String runId;
    private @Nullable NodeAddress address;
    private @Nullable ReplicationInfo info;
    private @Nullable Position end;
    private final List<PrimaryTraffic> ended = new ArrayList<>();
    private final List<Mark> executed = new ArrayList<>();
    private final List<Mark> awaited = new ArrayList<>();

    /** Whether this process was the last primary. */
    boolean was(String process) {
        return process.equals(runId);
    }

    /** Remembers the mark of a command that the last primary executed on another connection while the lane had no link. */
    Mark executed(Mark mark) {
        executed.add(mark);
        return mark;
    }

    /** Remembers a mark that stands for the data with which the next primary begins. */
    Mark awaitNext(Mark mark) {
        awaited.add(mark);
        return mark;
    }

    void linkEnded(PrimaryTraffic traffic) {
        ended.add(traffic);
    }

    /** The last primary, if a link to it ended before it had reported the position of its last commands; null otherwise. */
    @Nullable
    NodeAddress withUnknownEnd() {
        return ended.stream().anyMatch(PrimaryTraffic::hasOpenMarks) ? address : null;
    }

    /** Takes the last primary's report from a new connection. The report covers all that it executed on the lost links. */
    void askedAgain(LinkOpener.Greeted asked) {
        ReplicationInfo before = info;
        if (asked.identity().runId().equals(runId) && before != null) {
            ReplicationInfo now = asked.greeting();
            end = now.role() == Role.PRIMARY ? now.position() : PrimaryTraffic.end(before.position(), now);
        }
    }

    /** Remembers the primary's latest report, and returns the one before. */
    @Nullable
    ReplicationInfo reported(ReplicationInfo latest) {
        ReplicationInfo previous = info;
        info = latest;
        return previous;
    }

    /** Makes the new link's process the last primary, and hands out what was open. */
    Change changeTo(NodeLink next) {
        boolean sameProcess = was(next.identity.runId());
        Change change = new Change(
                List.copyOf(ended),
                List.copyOf(executed),
                List.copyOf(awaited),
                sameProcess ? null : address,
                sameProcess ? info : null,
                end);
        end = null;
        ended.clear();
        executed.clear();
        awaited.clear();
        runId = next.identity.runId();
        address = next.address;
        info = next.greeting;
        return change;
    }

    /**
     * The change from the lost links to a new one.
     *
     * @param from the former primary; null if the process is the same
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
         * @param greeting the new primary's first report
         * @param afterwards covers everything that the new primary has executed until now
         */
        void settleMarks(ReplicationInfo greeting, Mark afterwards) {
            // The same process still holds all that it executed.
            Position covers = previous == null ? end : greeting.position();
            ended.forEach(old -> old.settleAll(covers));
            // A command on another connection may have run after the greeting, but not after the next INFO.
            for (Mark mark : executed) {
                if (previous == null) {
                    mark.settle(null);
                } else {
                    afterwards.whenSettled(() -> mark.settleLike(afterwards));
                }
            }
            awaited.forEach(mark -> afterwards.whenSettled(() -> mark.settleLike(afterwards)));
        }
    }
}
