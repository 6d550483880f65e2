package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SnapshotFile;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.SpoolFullException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.InfoText;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One replication connection to one source node. It writes what it receives to the spool. It ignores all events after its end.
 *
 * <p>The steps are: PING, INFO, REPLCONF, a check that the node still follows its shard's primary, PSYNC, the snapshot (unless the stream
 * resumes), and the stream. A periodic tick sends REPLCONF ACK, and detects a dead or detached node.
 */
final class PsyncConnection implements ServerLink.Listener, PsyncDecoder.PsyncHandler {

    /* The server treats this connection as a replica, although Lockstep can neither serve reads nor be promoted. acknowledge() and
     * INVALID_PORT hide it where they can. min-replicas-to-write still counts it; only reading from a replica avoids that. */

    private static final Logger LOG = LoggerFactory.getLogger(PsyncConnection.class);

    /**
     * How many ticks a node may seem detached (no longer part of its shard) before the connection ends. In a failover, a promoted replica
     * looks detached until the other nodes learn of it.
     */
    private static final int MAX_DETACHED_TICKS = 15;

    /** After so many silent ticks a node counts as dead if it answers no other connection either. */
    private static final int MIN_SILENT_TICKS = 2;

    /** Longer than the default repl-diskless-sync-delay. */
    private static final int REPORT_UNANSWERED_SECONDS = 15;

    /**
     * Announced in a Sentinel group. Sentinel ignores an invalid port, but would list the default, port 0, as a replica that is down, until
     * SENTINEL RESET. Elsewhere no port is announced: clients skip or fail to reach port 0, but some fail to parse an invalid one in INFO.
     */
    private static final String INVALID_PORT = "65536";

    private static final int FIRST_ACKNOWLEDGEMENTS = 20;
    private static final int FIRST_ACKNOWLEDGEMENT_MILLIS = 50;

    private enum Stage {
        HANDSHAKE,
        /** From +FULLRESYNC on, also while the node prepares the snapshot. */
        SNAPSHOT,
        STREAM
    }

    private final NodeAddress node;
    private final EventLoop loop;
    private final Spool spool;
    private final SourceSettings settings;
    private final SourceListener listener;
    /** Its {@code stop} is final. Its other callbacks also end this connection, but then try again on a node of its choice. */
    private final PsyncSource owner;

    private final PsyncDecoder decoder = new PsyncDecoder(this);
    private @Nullable ServerLink link;
    /** The generation that this connection continues or has begun; null until PSYNC has one. */
    private @Nullable Generation generation;

    private Stage stage = Stage.HANDSHAKE;
    private boolean hasReceivedSinceTick;
    private int silentTicks;
    /** The silent ticks in a row in which other connections saw that the node had data to send. */
    private int ticksMissingData;

    private int ticksDetached;
    private boolean lastBgsaveFailed;
    /** Whether the node sends its shard's stream, by its INFO just before PSYNC. */
    private ReplicaFitness fitness = ReplicaFitness.FIT;
    /** Why this replica's keys may differ from its primary's; null if nothing suggests that. */
    private @Nullable String keyMismatchReason;
    /** Whether this replica's key count could not be compared with its primary's. */
    private boolean keysUncompared;
    /** The node's INFO replication just before PSYNC; null if unavailable. */
    private @Nullable ReplicationInfo serverInfo;

    PsyncConnection(
            NodeAddress node,
            EventLoop loop,
            Spool spool,
            SourceSettings settings,
            SourceListener listener,
            PsyncSource owner) {
        this.node = node;
        this.loop = loop;
        this.spool = spool;
        this.settings = settings;
        this.listener = listener;
        this.owner = owner;
    }

    private boolean isEnded() {
        return !owner.isCurrent(this);
    }

    void onOpened(ServerLink newLink) {
        link = newLink;
        if (isEnded()) {
            newLink.close();
            return;
        }
        tick();
        sendThen(RespCommand.of("PING"), () -> {
            if (settings.hideFromSentinel()) {
                sendThen(RespCommand.of("REPLCONF", "listening-port", INVALID_PORT), this::beginHandshake);
            } else {
                beginHandshake();
            }
        });
    }

    /** Reads INFO, on which the REPLCONF commands depend. A replica that must send a snapshot is first compared with its primary. */
    private void beginHandshake() {
        link().sendCommand(RespCommand.INFO, reply -> {
            InfoText info = reply.info();
            lastBgsaveFailed = "err".equals(info.field("rdb_last_bgsave_status"));
            ReplicationInfo replication = reply.replication();
            if (replication == null || replication.role() == Role.PRIMARY) {
                sendHandshake(ReplicaHandshake.of(info));
            } else if (canResume(replication, info)) {
                // While waiting for the primary's INFO, the needed offset could drop out of the replica's backlog.
                handshakeWithReplica(info, /* primary= */ new InfoText(""));
            } else {
                owner.fetchPrimaryInfo(primary -> handshakeWithReplica(info, primary));
            }
        });
    }

    /** Whether the node's backlog has the spool's next byte, so that no snapshot is needed. */
    private boolean canResume(ReplicationInfo replication, InfoText info) {
        Generation current = spool.current();
        if (current == null || !current.canContinue() || !current.isContinuedBy(replication)) {
            return false;
        }
        long lastOffsetAtNode = replication.offsetIn(current.replicationId());
        return current.endOffset() <= lastOffsetAtNode
                && current.endOffset() + 1 >= info.number("repl_backlog_first_byte_offset", 0);
    }

    private void handshakeWithReplica(InfoText info, InfoText primary) {
        keysUncompared = !ReplicaFitness.canCompareKeys(info, primary);
        keyMismatchReason = ReplicaFitness.keyMismatchReason(info, primary);
        sendHandshake(ReplicaHandshake.of(info));
    }

    private void sendHandshake(List<RespCommand> commands) {
        if (isEnded()) {
            return;
        }
        if (commands.isEmpty()) {
            psyncWhenFit();
        } else {
            sendThen(commands.getFirst(), () -> sendHandshake(commands.subList(1, commands.size())));
        }
    }

    private void psyncWhenFit() {
        link().sendCommand(RespCommand.INFO_REPLICATION, reply -> {
            if (isEnded()) {
                return;
            }
            hasReceivedSinceTick = true;
            serverInfo = reply.replication();
            fitness = serverInfo == null
                    ? ReplicaFitness.FIT
                    : ReplicaFitness.of(node, serverInfo, owner.nodes().primary());
            switch (fitness) {
                case FIT -> psync();
                // The node has probably been promoted, so wait until the topology knows that. Reading the old primary's
                // last writes instead, which the failover discards, would force a full copy.
                case BRANCHED ->
                    loop.schedule(this::psyncWhenFit, settings.initialBackoff().toNanos(), TimeUnit.NANOSECONDS);
                case FOREIGN -> leaveDetached();
            }
        });
    }

    private void leaveDetached() {
        owner.nodes().avoid(node);
        close(Message.of("sync.psync.detached", node));
    }

    /** Returns whether it has ended the connection, because the snapshot must come from another node. */
    private boolean leaveIfKeysMayDiffer() {
        Node primary = owner.nodes().primary();
        if (keyMismatchReason == null || (primary != null && primary.address().equals(node))) {
            return false;
        }
        // The primary is no alternative if the renamed PSYNC command is configured only for this replica.
        if (settings.psyncName().isConfiguredOnlyForReplica(node, primary)) {
            LOG.warn(
                    "The snapshot from replica {} may not match its primary, because {}. Run"
                            + " lockstep verify to check the copied data",
                    node,
                    keyMismatchReason);
            keyMismatchReason = null;
            return false;
        }
        LOG.warn("Not using replica {} for the snapshot, because {}. Trying another node", node, keyMismatchReason);
        owner.nodes().avoid(node);
        owner.tryAnotherNode();
        return true;
    }

    private void sendThen(RespCommand command, Runnable then) {
        link().sendCommand(command, reply -> {
            hasReceivedSinceTick = true;
            if (reply instanceof Reply.Failure failure) {
                onRefused(failure.text());
            } else if (!isEnded()) {
                then.run();
            }
        });
    }

    private ServerLink link() {
        return Objects.requireNonNull(link, "Not connected");
    }

    /** Asks to continue the spool's stream if that is possible, and otherwise for a snapshot. */
    private void psync() {
        Generation current = spool.current();
        Generation resumed = null;
        if (current != null && current.canContinue()) {
            generation = current;
            // Resume only if the node has every write that the target has already applied.
            resumed = serverInfo == null || current.isContinuedBy(serverInfo) ? current : null;
        } else if (leaveIfKeysMayDiffer()) {
            return;
        }
        PsyncName psync = settings.psyncName().forNode(node);
        RespCommand command;
        if (resumed == null) {
            command = psync.command("?", "-1"); // requests a snapshot
            owner.setState(new SourceState.Copying()); // a diskless source replies only when it starts the snapshot
        } else {
            command = psync.command(resumed.replicationId(), Long.toString(resumed.endOffset() + 1));
        }
        // The command is not logged, since its name is a secret if the server has renamed it.
        LOG.debug("Waiting for {} to reply to PSYNC", node);
        link().stream(command, this::onBytes);
        loop.schedule(this::reportIfUnanswered, REPORT_UNANSWERED_SECONDS, TimeUnit.SECONDS);
    }

    private void reportIfUnanswered() {
        if (!isEnded() && stage == Stage.HANDSHAKE) {
            listener.onPaused(PsyncRefusal.unanswered(node));
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private void onBytes(ByteBuf bytes) {
        if (isEnded()) {
            return;
        }
        hasReceivedSinceTick = true;
        try {
            decoder.feed(bytes);
        } catch (IOException e) {
            boolean full = e instanceof SpoolFullException;
            Message reason = full ? Message.from(e) : describeWriteFailure(e);
            if (generation != null && generation != spool.current()) { // its reader has discarded it
                close(Message.of("sync.link.full-copy-needed"));
            } else if (stage == Stage.SNAPSHOT) { // no retry, since each snapshot costs the server a fork
                owner.stop(describeAbortedCopy(e, reason.toString()));
            } else {
                owner.pause(Message.of("sync.psync.paused", node, reason), full);
            }
        }
    }

    private Message describeWriteFailure(IOException e) {
        Message cause = FileText.describeFailure(e);
        long usedMegabytes = spool.usedBytes() >> 20;
        long freeMegabytes = Disk.freeBytes(spool.folder()) >> 20;
        return Message.of("sync.psync.spool-unwritable", cause, spool.folder(), usedMegabytes, freeMegabytes);
    }

    @Override
    public void onFullResync(String replicationId, long offset) throws IOException {
        // The node was checked under the ID in its INFO. A primary may change it, though: it creates a new ID for its
        // first replica if it has no backlog.
        if (isReplica() && hasIdChanged(replicationId)) {
            close(Message.of("sync.psync.id-changed"));
            return;
        }
        if (leaveIfKeysMayDiffer()) {
            return;
        }
        if (keysUncompared) {
            LOG.warn(
                    "The snapshot comes from the replica {}, whose key count could not be compared with"
                            + " its primary's. Check the copy with lockstep verify",
                    node);
        }
        Generation before = generation;
        String reason = before == null
                ? "the spool directory has no replication stream to resume"
                : node + " rejected a partial resync from offset " + before.endOffset()
                        + " and started a full resync with replication ID " + replicationId.substring(0, 8)
                        + " at offset " + offset;
        stage = Stage.SNAPSHOT;
        Generation newGeneration = spool.beginCopy(replicationId, offset);
        generation = newGeneration;
        LOG.debug("Full resynchronization from {}, waiting for its snapshot: {}", node, reason);
        owner.setState(new SourceState.Copying());
        listener.onFullCopyStarted(newGeneration, before, node, reason);
    }

    private boolean isReplica() {
        return serverInfo != null && serverInfo.role() == Role.REPLICA;
    }

    private boolean hasIdChanged(String replicationId) {
        return serverInfo != null && !replicationId.equals(serverInfo.position().replicationId());
    }

    private Generation generation() {
        if (generation == null) {
            throw new OperatorNeededException(
                    "the server replied to PSYNC with +CONTINUE, but no partial resync was requested");
        }
        return generation;
    }

    private SnapshotFile snapshot() {
        return Objects.requireNonNull(generation().snapshot(), "The snapshot was discarded during the transfer");
    }

    @Override
    public void onSnapshotStart(long length) throws IOException {
        LOG.debug("Receiving the snapshot of {}", node);
        link().paceSnapshotReads();
        if (length >= 0) {
            snapshot().setExpectedLength(length);
        }
    }

    @Override
    public void onSnapshotData(ByteBuf bytes) throws IOException {
        snapshot().append(bytes);
    }

    @Override
    public void onSnapshotEnd() {
        Generation current = generation();
        current.markSnapshotComplete();
        startStreaming(current, current.endOffset());
        listener.onSnapshotReceived(current);
    }

    @Override
    public void onContinue(String replicationId) throws IOException {
        Generation current = generation();
        if (!replicationId.isEmpty()) {
            if (hasIdChanged(replicationId)) {
                close(Message.of("sync.psync.id-changed")); // so it may lack what the target holds
                return;
            }
            current.switchReplicationId(replicationId);
        }
        startStreaming(
                current,
                serverInfo == null ? current.endOffset() : serverInfo.position().offset());
        listener.onStreamResumed(current, node);
    }

    /** @param serverOffset how much of the stream the server had written before this connection was made */
    private void startStreaming(Generation current, long serverOffset) {
        // Arrival times are recorded to interpret the relative TTLs that Redis before 7.0 replicates.
        long nowMillis = settings.wallClockMillis().getAsLong();
        current.arrivals().onConnected(current.endOffset(), serverOffset, nowMillis);
        stage = Stage.STREAM;
        owner.nodes().clearAvoided();
        link().paceStreamReads();
        LOG.debug("Receiving the replication stream of {} from offset {}", node, current.endOffset());
        owner.setState(new SourceState.Streaming(current));
        acknowledgeRepeatedly(FIRST_ACKNOWLEDGEMENTS);
    }

    /**
     * After a snapshot of unknown length the server holds back the stream until the first ACK, but ignores an ACK that arrives before it
     * has noticed the end of its child process. So the first ones are repeated quickly.
     */
    private void acknowledgeRepeatedly(int times) {
        if (isEnded() || times == 0) {
            return;
        }
        acknowledge(generation());
        loop.schedule(() -> acknowledgeRepeatedly(times - 1), FIRST_ACKNOWLEDGEMENT_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * A primary always gets offset 0, as does a node that refuses INFO. With the true offset, WAIT would count this connection, and
     * FAILOVER could choose it, which would make the primary refuse writes until it is aborted by hand. For the same reason REPLCONF GETACK
     * is not answered. The cost is that an orderly shutdown of the primary waits for shutdown-timeout (10 s), unless that is turned off.
     *
     * <p>A replica gets the true offset. It has neither WAIT nor FAILOVER, its shutdown waits a second at most, and it drops the connection
     * when it is promoted.
     */
    private void acknowledge(Generation current) {
        String offset = isReplica() ? Long.toString(current.endOffset()) : "0";
        ByteBuf request = link().buffer(64);
        RespCommand.of("REPLCONF", "ACK", offset).writeTo(request);
        link().send(request, /* replies= */ 0, _ -> {});
    }

    @Override
    public void onStreamData(ByteBuf bytes) throws IOException {
        generation().append(bytes, settings.wallClockMillis().getAsLong());
    }

    private void tick() {
        if (isEnded()) {
            return;
        }
        silentTicks = hasReceivedSinceTick ? 0 : silentTicks + 1;
        hasReceivedSinceTick = false;
        boolean missesData = silentTicks > 0
                && stage == Stage.STREAM
                && owner.nodes().isAhead(node, generation().endOffset());
        ticksMissingData = missesData ? ticksMissingData + 1 : 0;
        Message silence = silenceIfDead();
        if (silence != null) {
            close(Message.of("sync.psync.silent", node, silence));
            return;
        }
        // A detached node goes on sending pings, but none of the shard's writes.
        ticksDetached = fitness == ReplicaFitness.BRANCHED || owner.nodes().hasLeft(node) ? ticksDetached + 1 : 0;
        if (ticksDetached >= MAX_DETACHED_TICKS) {
            leaveDetached();
            return;
        }
        if (stage == Stage.STREAM) {
            owner.resetBackoff();
            acknowledge(generation());
        }
        loop.schedule(this::tick, settings.ackInterval().toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Describes the node's silence if it counts as dead by one of three rules; otherwise null. */
    private @Nullable Message silenceIfDead() {
        long millis = settings.ackInterval().multipliedBy(silentTicks).toMillis();
        if (millis >= settings.idleTimeout().toMillis()) {
            return Message.of("sync.psync.silent-time", settings.idleTimeout().toMillis());
        }
        // The node has writes that do not arrive, so this connection is broken. TCP would not notice for minutes:
        // keepalive is suspended while the kernel retransmits the ACKs, and only epoll can limit that.
        if (ticksMissingData >= MIN_SILENT_TICKS
                && settings.ackInterval().multipliedBy(ticksMissingData).compareTo(owner.keepAliveTimeout()) >= 0) {
            return Message.of("sync.psync.silent-with-writes", millis);
        }
        // The node answers nobody, as when it is frozen; silence alone is normal for repl-ping-replica-period, 10 s. A
        // snapshot cannot be resumed, so a short outage is waited out during one.
        boolean waitsForSnapshot =
                stage == Stage.SNAPSHOT && millis < owner.keepAliveTimeout().toMillis();
        return silentTicks >= MIN_SILENT_TICKS
                        && !waitsForSnapshot
                        && !owner.nodes().isReachable(node)
                ? Message.of("sync.psync.silent-unreachable", millis)
                : null;
    }

    @Override
    public void onRefused(String error) {
        if (isEnded()) {
            return;
        }
        Message reason = PsyncRefusal.explain(
                node, error, Message.verbatim(settings.psyncName().forNode(node).redact(error)));
        if (PsyncRefusal.isPermanent(error)) {
            owner.stop(reason.toString());
        } else {
            owner.onRefused(reason);
        }
    }

    @Override
    public void onLegacySyncReply() {
        owner.stop(PsyncRefusal.legacySyncReply(node));
    }

    /** The attempt to connect has failed. The failure's message names the node. */
    void onOpenFailed(Throwable failure) {
        if (isEnded()) {
            return;
        }
        Message reason = RetryLaterException.causesMessage(failure);
        if (failure instanceof ErrorReplyException reply && PsyncRefusal.isPermanent(reply.error())) {
            owner.stop(PsyncRefusal.explain(node, reply.error(), reason).toString());
        } else {
            owner.onRefused(reason);
        }
    }

    @Override
    public void onClosed(Message reason) {
        close(reason);
    }

    /** Ends this connection, and tells its owner why. */
    void close(Message reason) {
        if (isEnded()) {
            return;
        }
        Message withNode = reason.toString().contains(node.toString())
                ? reason
                : Message.join(Message.Separator.COLON, Message.verbatim(node.toString()), reason);
        Message text = stage == Stage.SNAPSHOT ? PsyncRefusal.brokenSnapshot(node, reason, lastBgsaveFailed) : withNode;
        if (stage != Stage.HANDSHAKE) {
            owner.onConnectionLost(text);
        } else {
            owner.onRefused(text);
        }
    }

    /** Ends the connection. An incomplete snapshot is discarded, since no server can continue it. */
    void end(String reason) {
        decoder.stop();
        if (link != null) {
            link.close();
        }
        if (stage == Stage.SNAPSHOT && generation != null && !generation.canContinue()) {
            spool.abandon(generation, reason);
        }
    }

    /** A full spool needs its own advice here, since waiting does not resume an aborted copy. */
    private String describeAbortedCopy(IOException failure, String reason) {
        String aborted = "the full copy from " + node + " was aborted";
        return failure instanceof SpoolFullException full
                ? aborted + ", because " + full.problem() + ". Allow a larger spool with --spool-size"
                : aborted + ". " + Character.toUpperCase(reason.charAt(0)) + reason.substring(1);
    }
}
