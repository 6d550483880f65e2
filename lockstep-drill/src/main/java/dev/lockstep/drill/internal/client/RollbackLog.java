package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records which actor's session got a rollback report, and when. An actor that hands its session over has several sessions in turn,
 * and a report to an ended one does not count. Sessions are compared by identity. Thread-safe.
 */
final class RollbackLog {
    private record Notice(@Nullable Object session, int shard, long at) {}

    private record Ownership(Object session, int actor, long from, long until) {}

    private final List<Notice> notices = new ArrayList<>();
    private final List<Ownership> ownerships = new ArrayList<>();

    /** Records a report to a session. Null stands for the session of the shared views. */
    synchronized void reported(@Nullable Object session, int shard, long at) {
        notices.add(new Notice(session, shard, at));
    }

    synchronized void began(Object session, int actor, long from) {
        ownerships.add(new Ownership(session, actor, from, Long.MAX_VALUE));
    }

    synchronized void ended(Object session, long until) {
        ownerships.replaceAll(ownership -> ownership.session == session
                ? new Ownership(session, ownership.actor, ownership.from, until)
                : ownership);
    }

    synchronized List<ReportedRollback> all() {
        List<ReportedRollback> all = new ArrayList<>();
        for (Notice notice : notices) {
            if (notice.session == null) {
                all.add(new ReportedRollback(notice.at, Actor.SHARED, notice.shard));
            }
            for (Ownership ownership : ownerships) {
                if (ownership.session == notice.session
                        && ownership.from <= notice.at
                        && notice.at <= ownership.until) {
                    all.add(new ReportedRollback(notice.at, ownership.actor, notice.shard));
                }
            }
        }
        return all;
    }
}
