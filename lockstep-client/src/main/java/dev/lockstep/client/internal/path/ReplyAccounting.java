package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.lettuce.Recording;
import dev.lockstep.client.internal.route.ShardRoute;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records what a command or transaction on an exclusive link has executed. It raises the session's read floor, and journals writes so that
 * their loss in a failover is detected.
 *
 * <p>The mark of a reply is null if the server is no longer the primary.
 */
final class ReplyAccounting {

    private ReplyAccounting() {}

    /** @param queued the calls of the transaction if {@code call} is its EXEC; null otherwise */
    static void record(
            ShardRoute shard, Call call, @Nullable List<Call> queued, Recording reply, @Nullable PositionMark mark) {
        if (mark == null) {
            call.floor(shard.history).reportRollback();
        } else if (queued == null) {
            call.floor(shard.history).raise(call.buckets, mark);
        } else {
            queued.forEach(each -> call.floor(shard.history).raise(each.buckets, mark));
        }
        String error = call.normalizeError(reply.replyError());
        if (queued != null && error == null && !reply.isDiscarded()) {
            recordTransaction(shard, queued, reply.elements(), mark);
        } else if (call.mayHaveWritten(error)) {
            shard.recordWrite(call, reply::isBare, mark);
        }
    }

    /** Does not journal commands that wrote nothing, since the keys of lost writes may be deleted. */
    private static void recordTransaction(
            ShardRoute shard, List<Call> calls, List<Recording.Element> results, @Nullable PositionMark mark) {
        for (int i = 0; i < calls.size(); i++) {
            Call call = calls.get(i);
            Recording.Element result =
                    results.size() == calls.size() ? results.get(i) : new Recording.Element(null, false);
            if (call.mayHaveWritten(call.normalizeError(result.error()))
                    && !call.wasSkippedAsKeyExists(result::nilOrZero)) {
                shard.lostWrites.recordWrite(call, mark);
            }
        }
        calls.forEach(call -> call.policy.floors().recordWrite(call.buckets, mark, shard.history));
    }
}
