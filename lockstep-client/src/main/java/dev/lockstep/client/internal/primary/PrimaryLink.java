package dev.lockstep.client.internal.primary;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;

/** A link (connection) to a shard's primary, together with the handler of its replies. Thread-safe. */
record PrimaryLink(NodeLink link, PrimaryLinkHandler handler, ShardContext shard) {

    String serverId() {
        return link.identity.serverId();
    }

    /** Returns false if the link is lost. Fails a scan whose cursor comes from another server. */
    boolean send(Call call) {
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
        link.closeGracefully(PrimaryOpener.FORMER_PRIMARY_GRACE_NANOS, shard.isReachable(link.address));
    }
}
