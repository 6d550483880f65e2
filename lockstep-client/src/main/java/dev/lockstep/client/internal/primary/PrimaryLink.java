package dev.lockstep.client.internal.primary;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import java.util.concurrent.TimeUnit;

/** A link to a shard's primary, together with the handler of its replies. Thread-safe. */
record PrimaryLink(NodeLink link, PrimaryLinkHandler handler, ShardContext shard) {

    /** After a coordinated failover, a sentinel needs up to a second to end the paused writes; see {@link PausedWriteCheck}. */
    private static final long LIVE_PRIMARY_GRACE_NANOS = TimeUnit.SECONDS.toNanos(2);

    String serverId() {
        return link.identity.serverId();
    }

    /** Returns false if the link is lost. Fails a call that must not run on this server. */
    boolean send(Call call) {
        if (serverId().equals(call.retries().unansweredBy()) && !call.traits.isRepeatableOnSameServer()) {
            // Other clients may have seen and replaced what the first attempt wrote.
            shard.scheduler.schedule(0, () -> call.abort("before its connection was lost", ""));
            return true;
        }
        String scanServerId = call.pinnedServerId();
        if (scanServerId != null && !scanServerId.equals(serverId())) {
            String reason = call.name()
                    + " was not sent: its cursor belongs to a former primary and is not valid on the current primary, "
                    + link.address + ". Restart the scan";
            shard.scheduler.schedule(0, () -> call.fail(new NotSentException(reason)));
            return true;
        }
        return link.send(call);
    }

    PositionMark acquireMark() {
        return handler.acquireMark(link);
    }

    /** Asks a former primary for its final position, and closes the link once it has answered or the grace period is over. */
    void retire() {
        handler.requestFinalPosition(link);
        long graceNanos = shard.isReachable(link) ? LIVE_PRIMARY_GRACE_NANOS : PrimaryOpener.FORMER_PRIMARY_GRACE_NANOS;
        link.closeGracefully(graceNanos, shard.isReachable(link.address));
    }
}
