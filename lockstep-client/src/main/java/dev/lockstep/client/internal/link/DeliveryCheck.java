package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.RedisCommand;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects that a blocking command has not reached the server. Confined to its connection's event loop.
 *
 * <p>TCP keepalive covers a command that waits in the server, but the kernel retransmits an undelivered one for 15 minutes. So a PING
 * precedes the command in the same write, and its reply has a deadline.
 */
public final class DeliveryCheck {

    /** A server that has just resumed answers its other connections first. */
    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ShardContext shard;
    private @Nullable Long sentAtNanos;
    private @Nullable Long overdueSinceNanos;
    private boolean pingDenied;

    public DeliveryCheck(ShardContext shard) {
        this.shard = shard;
    }

    /** The PING to write before the blocking command. Any reply to it must lead to {@link #onReply}. */
    public RedisCommand<byte[], byte[], ?> newPing(long nowNanos) {
        sentAtNanos = nowNanos;
        overdueSinceNanos = null;
        // Every user of the client may run CLIENT ID. A denied PING would count as an error with each command.
        return pingDenied ? InternalCommands.number(CommandType.CLIENT, "ID") : InternalCommands.text(CommandType.PING);
    }

    public void onReply(@Nullable String error) {
        pingDenied |= error != null && ErrorCode.of(error) == ErrorCode.NOPERM;
        sentAtNanos = null;
    }

    /** Whether the PING is overdue although the server answers on other connections. Call it periodically. */
    public boolean hasFailed(NodeAddress server) {
        if (sentAtNanos == null) {
            return false;
        }
        long nowNanos = shard.scheduler.nowNanos();
        if (nowNanos - sentAtNanos < shard.keepAliveTimeoutNanos() || !shard.isReachable(server)) {
            overdueSinceNanos = null;
        } else if (overdueSinceNanos == null) {
            overdueSinceNanos = nowNanos;
        }
        return overdueSinceNanos != null && nowNanos - overdueSinceNanos >= GRACE_NANOS;
    }
}
