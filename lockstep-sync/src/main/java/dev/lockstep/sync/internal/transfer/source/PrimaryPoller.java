package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.sync.internal.transfer.spool.PollsFile;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import io.netty.channel.EventLoop;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Polls a shard's primary five times a second for its clock and replication offset, which date the writes of its stream. For a copy it also
 * polls a cluster's slots, and saves the results in a file. It runs on an event loop, so it continues while the stream's reader is blocked.
 * Thread-safe.
 */
public final class PrimaryPoller implements AutoCloseable {

    private static final long INTERVAL_MILLIS = 200;

    // The limits for pollSoon(). The second matters because the reply to CLUSTER NODES grows with the cluster.
    private static final long MIN_EXTRA_INTERVAL_MILLIS = 25;
    private static final int MAX_EXTRA_BYTES_PER_MILLI = 100;

    private static final int TICKS_BETWEEN_CONNECTS = 5;
    private static final String CLIENT_NAME = "lockstep-lag";

    private final ServerAccess source;
    private final ServerLinkOpener opener;
    private final String shard;
    private final LongSupplier wallClockMillis;
    private final LongSupplier nanoClock;
    private final PrimaryPolls polls;
    private final PrimaryTimeline timeline;

    /** Null unless the polls are those of a copy. */
    private final @Nullable PollsFile file;

    private final AtomicBoolean isExtraPollDue = new AtomicBoolean();
    private volatile long extraIntervalMillis = MIN_EXTRA_INTERVAL_MILLIS;
    private final EventLoop loop;
    private volatile boolean closed;

    // Confined to the event loop.
    private @Nullable ServerLink link;
    private boolean connecting;
    private boolean refusesTime;
    private long lastPollNanos;
    private boolean hasUnsavedReply;
    private String serverVersion = "";

    /** The ticks since the last reply or attempt to connect. */
    private int idleTicks = TICKS_BETWEEN_CONNECTS;

    PrimaryPoller(
            ServerAccess source,
            ServerLinkOpener opener,
            String shard,
            PrimaryPolls polls,
            @Nullable PollsFile file,
            LongSupplier nanoClock,
            LongSupplier wallClockMillis) {
        this.source = source;
        this.opener = opener;
        this.shard = shard;
        this.wallClockMillis = wallClockMillis;
        this.nanoClock = nanoClock;
        this.polls = polls;
        this.timeline = polls.timeline();
        this.file = file;
        this.loop = source.nextLoop();
        loop.execute(this::tick);
    }

    public PrimaryTimeline timeline() {
        return timeline;
    }

    public PrimaryPolls polls() {
        return polls;
    }

    /** Requests a poll before the next regular one. */
    public void pollSoon() {
        if (!closed && isExtraPollDue.compareAndSet(false, true)) {
            loop.execute(this::pollWhenDue);
        }
    }

    /** How long {@link #pollSoon} may wait. */
    public long extraIntervalMillis() {
        return extraIntervalMillis;
    }

    private void pollWhenDue() {
        long waitNanos = lastPollNanos + TimeUnit.MILLISECONDS.toNanos(extraIntervalMillis) - nanoClock.getAsLong();
        if (link != null && waitNanos > 0) {
            loop.schedule(this::pollWhenDue, waitNanos, TimeUnit.NANOSECONDS);
            return;
        }
        isExtraPollDue.set(false);
        boolean hasOverduePoll = timeline.replyDelayMillis() != 0;
        if (link != null && !link.isLost() && !hasOverduePoll) {
            poll(link);
        }
    }

    private void tick() {
        if (closed) {
            disconnect();
            return;
        }
        loop.schedule(this::tick, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        idleTicks++;
        Node primary = source.primaryOf(shard);
        if (primary != null && primary.version() != null) {
            serverVersion = primary.version();
        }
        if (file != null && hasUnsavedReply) {
            hasUnsavedReply = false;
            file.write(polls.encode(serverVersion, nanoClock.getAsLong(), wallClockMillis.getAsLong()));
        }
        if (link != null && !isUsable(link, primary)) {
            disconnect();
        }
        if (link != null) {
            poll(link);
        } else if (primary != null && !connecting && idleTicks >= TICKS_BETWEEN_CONNECTS) {
            connect(primary.address());
        }
    }

    /** False if the link is lost, leads to a former primary, or has been silent for longer than the timeout. */
    private boolean isUsable(ServerLink open, @Nullable Node primary) {
        long silentMillis = (idleTicks - 1) * INTERVAL_MILLIS;
        return !open.isLost()
                && primary != null
                && primary.address().equals(open.node())
                && silentMillis <= source.deployment().timeout().toMillis();
    }

    /** Ignores a failure, because the topology reports an unreachable primary. */
    private void connect(NodeAddress primary) {
        connecting = true;
        opener.open(loop, primary, CLIENT_NAME, _ -> {})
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
        long sentNanos = nanoClock.getAsLong();
        lastPollNanos = sentNanos;
        timeline.onPollSent();
        long[] serverMillis = {wallClockMillis.getAsLong()}; // the local clock stands in if TIME is refused
        if (!refusesTime) {
            open.sendCommand(RespCommand.TIME, reply -> {
                if (reply instanceof Reply.Failure failure) {
                    refusesTime = !failure.isTransient();
                } else {
                    serverMillis[0] = ExpiryQuery.parseTimeMillis(reply);
                }
            });
        }
        boolean pollsSlots = file != null && source.isSharded();
        if (!pollsSlots) {
            open.sendCommand(
                    RespCommand.INFO_REPLICATION, info -> onReplies(open, info, null, sentNanos, serverMillis[0]));
        } else {
            Reply[] info = {Reply.Nil.NIL};
            open.sendCommand(RespCommand.INFO_REPLICATION, reply -> info[0] = reply);
            open.sendCommand(
                    RespCommand.CLUSTER_NODES, nodes -> onReplies(open, info[0], nodes, sentNanos, serverMillis[0]));
        }
    }

    private void onReplies(ServerLink open, Reply info, @Nullable Reply nodes, long sentNanos, long serverMillis) {
        if (open != link) {
            return;
        }
        idleTicks = 0;
        Position position = info.primaryPosition();
        if (position == null || (nodes != null && !recordSlots(position, sentNanos, nodes))) {
            disconnect();
        } else {
            timeline.onReply(position, serverMillis);
            hasUnsavedReply = true;
        }
    }

    /** Returns false if the reply to CLUSTER NODES is unusable. */
    private boolean recordSlots(Position position, long sentNanos, Reply nodes) {
        String text = nodes.string();
        if (text == null) {
            return false;
        }
        extraIntervalMillis =
                Math.clamp(text.length() / MAX_EXTRA_BYTES_PER_MILLI, MIN_EXTRA_INTERVAL_MILLIS, INTERVAL_MILLIS);
        try {
            boolean hasWritesDuringMove = polls.slots().record(position, sentNanos, text);
            if (hasWritesDuringMove) {
                pollSoon(); // if the source is lost, only polls tell in which order two shards wrote to a moving slot
            }
            return true;
        } catch (IllegalArgumentException e) {
            return false; // the copy's own query of the slots reports it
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
