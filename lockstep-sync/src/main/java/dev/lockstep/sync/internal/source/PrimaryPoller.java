package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.server.ExpiryQuery;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerLink;
import dev.lockstep.sync.internal.server.ServerLinkOpener;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import io.netty.channel.EventLoop;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Polls a shard's primary for its clock and replication offset, and feeds a {@link PrimaryTimeline}. It runs on an event loop, so it
 * continues while the stream's reader is blocked. Thread-safe.
 */
public final class PrimaryPoller implements AutoCloseable {

    private static final long INTERVAL_MILLIS = 200;
    private static final int TICKS_BETWEEN_CONNECTS = 5;
    private static final String CLIENT_NAME = "lockstep-lag";
    private static final RespCommand TIME = RespCommand.of("TIME");
    private static final RespCommand INFO = RespCommand.of("INFO", "replication");

    private final ServerAccess source;
    private final ServerLinkOpener opener;
    private final String shard;
    private final LongSupplier wallClockMillis;
    private final PrimaryTimeline timeline;
    private final EventLoop loop;
    private volatile boolean closed;

    // Confined to the event loop.
    private @Nullable ServerLink link;
    private boolean connecting;
    private boolean refusesTime;

    /** The ticks since the last reply or attempt to connect. */
    private int idleTicks = TICKS_BETWEEN_CONNECTS;

    PrimaryPoller(
            ServerAccess source,
            ServerLinkOpener opener,
            String shard,
            LongSupplier nanoClock,
            LongSupplier wallClockMillis) {
        this.source = source;
        this.opener = opener;
        this.shard = shard;
        this.wallClockMillis = wallClockMillis;
        this.timeline = new PrimaryTimeline(nanoClock);
        this.loop = source.nextLoop();
        loop.execute(this::tick);
    }

    public PrimaryTimeline timeline() {
        return timeline;
    }

    private void tick() {
        if (closed) {
            disconnect();
            return;
        }
        loop.schedule(this::tick, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        idleTicks++;
        Shard current = source.shard(shard);
        Node primary = current == null ? null : current.primary();
        if (link != null && !isUsable(link, primary)) {
            disconnect();
        }
        if (link != null) {
            poll(link);
        } else if (primary != null && !connecting && idleTicks >= TICKS_BETWEEN_CONNECTS) {
            connect(primary.address());
        }
    }

    private boolean isUsable(ServerLink open, @Nullable Node primary) {
        return !open.isLost()
                && primary != null
                && primary.address().equals(open.node())
                && (idleTicks - 1) * INTERVAL_MILLIS
                        <= source.deployment().timeout().toMillis();
    }

    /** Ignores a failure, because the topology reports an unreachable primary. */
    private void connect(NodeAddress primary) {
        connecting = true;
        opener.open(loop, primary, CLIENT_NAME, reason -> {})
                .whenCompleteAsync(
                        (opened, failure) -> {
                            connecting = false;
                            idleTicks = 0;
                            link = opened;
                            if (closed) {
                                disconnect();
                            } else if (opened != null) {
                                poll(opened);
                            }
                        },
                        loop);
    }

    /** Does not wait for earlier replies, so that a slow link is sampled as often as a fast one. */
    private void poll(ServerLink open) {
        timeline.onPollSent();
        long[] serverMillis = {wallClockMillis.getAsLong()};
        if (!refusesTime) {
            open.sendCommand(TIME, reply -> {
                if (reply instanceof Reply.Failure failure) {
                    refusesTime = !failure.isTransient();
                } else {
                    serverMillis[0] = ExpiryQuery.parseTimeMillis(reply);
                }
            });
        }
        open.sendCommand(INFO, reply -> {
            if (open == link) {
                onInfo(reply.primaryPosition(), serverMillis[0]);
            }
        });
    }

    private void onInfo(@Nullable Position position, long serverMillis) {
        idleTicks = 0;
        if (position == null) {
            disconnect();
        } else {
            timeline.onReply(position, serverMillis);
        }
    }

    private void disconnect() {
        if (link != null) {
            link.close();
            link = null;
        }
        timeline.onDisconnected();
    }

    /** The connection closes at the next tick, or with the event loop. */
    @Override
    public void close() {
        closed = true;
    }
}
