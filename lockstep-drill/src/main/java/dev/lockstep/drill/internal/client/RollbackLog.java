package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Attributes rollback reports to actors. An actor may use several sessions in turn, and a report to one that it no longer uses does not
 * count. Sessions are compared by identity. Thread-safe.
 */
final class RollbackLog {
    private record Notice(@Nullable Object session, int shard, long atNanos) {}

    private record Ownership(Object session, int actor, long fromNanos, long untilNanos) {}

    private final List<Notice> notices = new ArrayList<>();
    private final List<Ownership> ownerships = new ArrayList<>();

    /** Records a report to a session. Null stands for the client's shared default session. */
    synchronized void onRollback(@Nullable Object session, int shard, long atNanos) {
        notices.add(new Notice(session, shard, atNanos));
    }

    synchronized void onSessionStarted(Object session, int actor, long fromNanos) {
        ownerships.add(new Ownership(session, actor, fromNanos, Long.MAX_VALUE));
    }

    @SuppressWarnings("ReferenceEquality")
    synchronized void onSessionEnded(Object session, long untilNanos) {
        ownerships.replaceAll(ownership -> ownership.session == session
                ? new Ownership(session, ownership.actor, ownership.fromNanos, untilNanos)
                : ownership);
    }

    @SuppressWarnings("ReferenceEquality")
    synchronized List<ReportedRollback> rollbacks() {
        List<ReportedRollback> rollbacks = new ArrayList<>();
        for (Notice notice : notices) {
            if (notice.session == null) {
                rollbacks.add(new ReportedRollback(notice.atNanos, Actor.SHARED, notice.shard));
            }
            for (Ownership ownership : ownerships) {
                if (ownership.session == notice.session
                        && ownership.fromNanos <= notice.atNanos
                        && notice.atNanos <= ownership.untilNanos) {
                    rollbacks.add(new ReportedRollback(notice.atNanos, ownership.actor, notice.shard));
                }
            }
        }
        return rollbacks;
    }
}
