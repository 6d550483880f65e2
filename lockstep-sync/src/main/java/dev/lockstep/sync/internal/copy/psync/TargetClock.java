package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Gives a time that no clock of the target's primaries has passed, so a key that expires later still exists. Confined to one thread. */
final class TargetClock {

    private static final long REFRESH_MILLIS = 5_000;

    /** Covers the rounding of both clocks. */
    private static final long MARGIN_MILLIS = 2;

    private final Clocks clocks;
    private final List<ServerConnection> nodes = new ArrayList<>();

    /** How far each node's clock is ahead of the local monotonic clock, at most. Guarded by this, since the event loops update it. */
    private final Map<ServerConnection, Long> skewByNode = new HashMap<>();

    private volatile long maxSkewMillis;
    private long refreshedMillis;

    /** A node that refuses TIME is assumed to have this machine's time. */
    TargetClock(TargetNodes primaries, Clocks clocks) throws RetryLaterException, InterruptedException {
        this.clocks = clocks;
        this.refreshedMillis = localMillis();
        Map<ServerConnection, CompletableFuture<Reply>> replies = new HashMap<>();
        primaries.all().forEach(primary -> replies.put(primary.connection(), measure(primary.connection())));
        for (Map.Entry<ServerConnection, CompletableFuture<Reply>> each : replies.entrySet()) {
            if (each.getKey().awaitOrError(each.getValue(), RespCommand.TIME) instanceof Reply.Failure) {
                update(each.getKey(), localMillis(), clocks.nowMillis());
            } else {
                nodes.add(each.getKey());
            }
        }
    }

    long nowMillis() {
        return localMillis() + maxSkewMillis + MARGIN_MILLIS;
    }

    /** Measures again if that is due, without waiting for the replies. */
    void refresh() {
        if (localMillis() - refreshedMillis >= REFRESH_MILLIS) {
            refreshedMillis = localMillis();
            nodes.forEach(this::measure);
        }
    }

    private CompletableFuture<Reply> measure(ServerConnection node) {
        long sentMillis = localMillis();
        return node.send(RespCommand.TIME).whenComplete((reply, failure) -> {
            if (reply instanceof Reply.Many) {
                update(node, sentMillis, ExpiryQuery.parseTimeMillis(reply));
            }
        });
    }

    /**
     * The node read its clock between the request and the reply, which bounds its skew on both sides. A slow reply gives a loose upper
     * bound, so the lower of the old and the new one stays, unless this reply shows that the old one is too low.
     */
    private synchronized void update(ServerConnection node, long sentMillis, long serverMillis) {
        long minSkewMillis = serverMillis - localMillis();
        long upperBoundMillis = serverMillis - sentMillis;
        long old = skewByNode.getOrDefault(node, upperBoundMillis);
        skewByNode.put(node, old < minSkewMillis ? upperBoundMillis : Math.min(old, upperBoundMillis));
        maxSkewMillis = Collections.max(skewByNode.values());
    }

    private long localMillis() {
        return TimeUnit.NANOSECONDS.toMillis(clocks.nowNanos());
    }
}
