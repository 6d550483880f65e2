package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerLink;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.SnapshotFile;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.spool.SpoolFullException;
import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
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

/** One replication connection to one node. It ignores all events after its end. */
final class PsyncConnection implements ServerLink.Listener, PsyncDecoder.Intake {

    /* The server takes sync for a replica. It counts acknowledging replicas for WAIT, and FAILOVER promotes one that
     * has acknowledged everything. Neither may apply to sync, whose data cannot be read or promoted. (A primary that
     * got FAILOVER while sync acknowledged its offset became a replica of port 0, and refused writes until the
     * failover was aborted by hand.) So sync always acknowledges offset 0 to a primary. The cost: on an orderly
     * shutdown a primary waits shutdown-timeout, 10 s, for its replicas, unless that is turned off. A replica gets
     * the true offset: it has neither WAIT nor FAILOVER, its shutdown waits a second at most, and it drops the
     * connection when it is promoted. If the user may not call INFO, the node is assumed to be a primary.
     * min-replicas-to-write counts every replica that acknowledges, at any offset.
     * Only reading from a replica avoids that.
     *
     * REPLCONF GETACK in the stream is not answered: it comes from a client's WAIT.
     *
     * The server's INFO lists sync with the port that it announces. Without one it shows 0, which clients that look for replicas
     * there skip or fail to reach. Sentinel lists port 0 as a replica that is down and never promoted, and keeps it until SENTINEL
     * RESET. It ignores a port that cannot exist. So sync announces such a port in a Sentinel group, whose clients ask the
     * sentinels. Elsewhere it announces none, because some clients fail to parse such a port in INFO. */

    private static final Logger LOG = LoggerFactory.getLogger(PsyncConnection.class);

    /** In a failover, the promoted replica seems to have left its shard until the others learn of it. */
    private static final int MOST_TICKS_DETACHED = 15;

    /** After so many silent ticks a node counts as dead if it answers no other connection either. */
    private static final int FEW_SILENT_TICKS = 2;

    private static final String NO_PORT = "65536";
    private static final int FIRST_ACKNOWLEDGEMENTS = 20;
    private static final int FIRST_ACKNOWLEDGEMENT_MILLIS = 50;

    private final NodeAddress node;
    private final EventLoop loop;
    private final Spool spool;
    private final SourceSettings settings;
    private final SourceListener listener;
    private final PsyncSource owner;
    private final PsyncDecoder decoder = new PsyncDecoder(this);
    private @Nullable ServerLink link;
    private @Nullable Generation generation;
    private boolean copying;
    private boolean streaming;
    private boolean hasReceived;
    private int silentTicks;
    private int ticksDetached;
    private boolean saveFailed;
    private ReplicaFitness fitness = ReplicaFitness.FIT;
    private @Nullable String doubtAboutKeys;
    private boolean keysUncompared;
    private @Nullable ReplicationInfo server;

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

    private boolean isOver() {
        return !owner.isCurrent(this);
    }

    void opened(ServerLink newLink) {
        link = newLink;
        if (isOver()) {
            newLink.close();
            return;
        }
        tick();
        ask(CommandWords.of("PING"), () -> {
            if (settings.hideFromSentinel()) {
                ask(CommandWords.of("REPLCONF", "listening-port", NO_PORT), this::beginHandshake);
            } else {
                beginHandshake();
            }
        });
    }

    /** See {@link ReplicaHandshake} for why it depends on the server. */
    private void beginHandshake() {
        link().ask(CommandWords.of("INFO"), reply -> {
            InfoText info = reply.info();
            saveFailed = "err".equals(info.field("rdb_last_bgsave_status"));
            ReplicationInfo seen = reply.replication();
            if (seen == null || seen.role() == Role.PRIMARY) {
                sendHandshake(ReplicaHandshake.of(info));
            } else if (offersToContinue(seen, info)) {
                // Waiting for the primary could cost the place in the replica's backlog.
                greetReplica(info, new InfoText(""));
            } else {
                owner.askPrimary(primary -> greetReplica(info, primary));
            }
        });
    }

    /** Whether the node's backlog has the spool's next byte, so that no snapshot is needed. */
    private boolean offersToContinue(ReplicationInfo seen, InfoText info) {
        Generation current = spool.current();
        if (current == null || !current.canContinue() || !current.isContinuedBy(seen)) {
            return false;
        }
        long last = seen.offsetIn(current.history());
        return current.end() <= last && current.end() + 1 >= info.number("repl_backlog_first_byte_offset", 0);
    }

    private void greetReplica(InfoText info, InfoText primary) {
        keysUncompared = !ReplicaFitness.canCompareKeys(info, primary);
        doubtAboutKeys = ReplicaFitness.doubtAboutKeys(info, primary);
        sendHandshake(ReplicaHandshake.of(info));
    }

    private void sendHandshake(List<CommandWords> commands) {
        if (isOver()) {
            return;
        }
        if (commands.isEmpty()) {
            psyncWhenFit();
        } else {
            ask(commands.get(0), () -> sendHandshake(commands.subList(1, commands.size())));
        }
    }

    private void psyncWhenFit() {
        link().ask(CommandWords.of("INFO", "replication"), reply -> {
            if (isOver()) {
                return;
            }
            hasReceived = true;
            server = reply.replication();
            fitness = server == null
                    ? ReplicaFitness.FIT
                    : ReplicaFitness.of(node, server, owner.nodes().primary());
            switch (fitness) {
                case FIT -> psync();
                // In a failover the old primary's last writes are lost. Reading them meanwhile would cost a full copy.
                case BRANCHED ->
                    loop.schedule(this::psyncWhenFit, settings.firstDelay().toNanos(), TimeUnit.NANOSECONDS);
                case FOREIGN -> leaveDetached();
            }
        });
    }

    private void leaveDetached() {
        owner.nodes().avoid(node);
        lost(node + " no longer follows the primary of its shard");
    }

    /** Returns whether it has ended the connection, because the snapshot must come from another node. */
    private boolean leaveIfKeysMayDiffer() {
        Node primary = owner.nodes().primary();
        if (doubtAboutKeys == null || (primary != null && primary.address().equals(node))) {
            return false;
        }
        if (settings.psync().isUnknownAtPrimary(node, primary)) {
            LOG.warn(
                    "The snapshot of {} may differ from its primary's keys, because {}. Check with lockstep verify",
                    node,
                    doubtAboutKeys);
            doubtAboutKeys = null;
            return false;
        }
        LOG.warn("The snapshot comes from another node than {}, because {}", node, doubtAboutKeys);
        owner.nodes().avoid(node);
        owner.tryAnotherNode();
        return true;
    }

    private void ask(CommandWords command, Runnable then) {
        link().ask(command, reply -> {
            hasReceived = true;
            if (reply instanceof Reply.Failure failure) {
                refused(failure.text());
            } else if (!isOver()) {
                then.run();
            }
        });
    }

    private ServerLink link() {
        return Objects.requireNonNull(link, "Not connected");
    }

    private void psync() {
        Generation current = spool.current();
        CommandWords command = settings.psync().at(node).command("?", "-1");
        if (current != null && current.canContinue()) {
            generation = current;
            if (server == null || current.isContinuedBy(server)) {
                command = settings.psync().at(node).command(current.history(), Long.toString(current.end() + 1));
            }
        } else if (leaveIfKeysMayDiffer()) {
            return;
        }
        // Without the command, whose name is a secret if the server has renamed it.
        LOG.debug("Waiting for {} to answer PSYNC", node);
        link().stream(command, this::received);
    }

    private void received(ByteBuf bytes) {
        if (isOver()) {
            return;
        }
        hasReceived = true;
        try {
            decoder.feed(bytes);
        } catch (IOException e) {
            boolean full = e instanceof SpoolFullException;
            String why = full ? String.valueOf(e.getMessage()) : "the spool cannot be written: " + e;
            if (copying) {
                owner.stop("The full copy from " + node + " was given up: " + why);
            } else {
                owner.pause("Nothing is received from " + node + ": " + why, full);
            }
        }
    }

    @Override
    public void copyBegins(String history, long offset) throws IOException {
        // A primary without a backlog begins a new history for its first replica.
        if (server != null
                && server.role() == Role.REPLICA
                && !history.equals(server.position().history())) {
            lost("its history changed while it was asked");
            return;
        }
        if (leaveIfKeysMayDiffer()) {
            return;
        }
        if (keysUncompared) {
            LOG.warn(
                    "The snapshot comes from the replica {}, whose number of keys could not be compared with its"
                            + " primary's. Check with lockstep verify",
                    node);
        }
        Generation before = generation;
        String why = before == null
                ? "the spool had nothing to continue"
                : node + " could not continue " + before + " and offered " + history.substring(0, 8) + "@" + offset;
        copying = true;
        Generation begun = spool.beginCopy(history, offset);
        generation = begun;
        LOG.debug("Full resynchronization from {}, waiting for its snapshot: {}", node, why);
        owner.setState(new SourceState.Copying());
        listener.copyBegan(begun, before, node, why);
    }

    private Generation generation() {
        Generation current = generation;
        if (current == null) {
            throw new OperatorNeededException(node + " answered +CONTINUE where nothing was to be continued");
        }
        return current;
    }

    private SnapshotFile snapshot() {
        return Objects.requireNonNull(generation().snapshot(), "The snapshot was let go of while it arrived");
    }

    @Override
    public void snapshotBegins(long length) throws IOException {
        LOG.debug("Receiving the snapshot of {}", node);
        if (length >= 0) {
            snapshot().expect(length);
        }
    }

    @Override
    public void snapshot(ByteBuf bytes) throws IOException {
        snapshot().append(bytes);
    }

    @Override
    public void snapshotEnds() {
        Generation current = generation();
        current.snapshotComplete();
        stream(current, current.end());
        listener.snapshotArrived(current);
    }

    @Override
    public void continued(String history) throws IOException {
        Generation current = generation();
        if (server != null
                && !history.isEmpty()
                && !history.equals(server.position().history())) {
            lost("its history changed while it was asked"); // so it may lack what the target holds
            return;
        }
        if (!history.isEmpty()) {
            current.continuedAs(history);
        }
        stream(current, server == null ? current.end() : server.position().offset());
        listener.continued(current, node);
    }

    /** @param written how much of the stream the server had written before this connection was made */
    private void stream(Generation current, long written) {
        current.arrivals()
                .connected(current.end(), written, settings.wallClock().getAsLong());
        copying = false;
        streaming = true;
        owner.nodes().avoidNone();
        link().pace();
        LOG.debug("Receiving the replication stream of {} from offset {}", node, current.end());
        owner.setState(new SourceState.Streaming(current));
        acknowledgeRepeatedly(FIRST_ACKNOWLEDGEMENTS);
    }

    /**
     * After a snapshot of unknown length the server holds back the stream until the first ACK. It ignores an ACK that arrives
     * before it has noticed the end of its child process.
     */
    private void acknowledgeRepeatedly(int times) {
        if (isOver() || times == 0) {
            return;
        }
        acknowledge(generation());
        loop.schedule(() -> acknowledgeRepeatedly(times - 1), FIRST_ACKNOWLEDGEMENT_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void acknowledge(Generation current) {
        boolean isReplica = server != null && server.role() == Role.REPLICA;
        String offset = isReplica ? Long.toString(current.end()) : "0";
        ByteBuf request = link().buffer(64);
        CommandWords.of("REPLCONF", "ACK", offset).writeTo(request);
        link().send(request, 0, reply -> {});
    }

    @Override
    public void stream(ByteBuf bytes) throws IOException {
        Generation current = generation();
        current.append(bytes);
        current.arrivals().arrived(current.end(), settings.wallClock().getAsLong());
    }

    private void tick() {
        if (isOver()) {
            return;
        }
        String silence = silenceIfDead();
        if (silence != null) {
            lost(node + " has sent nothing for " + silence);
            return;
        }
        // A detached node goes on sending pings, but none of the shard's writes.
        ticksDetached = fitness == ReplicaFitness.BRANCHED || owner.nodes().hasLeft(node) ? ticksDetached + 1 : 0;
        if (ticksDetached >= MOST_TICKS_DETACHED) {
            leaveDetached();
            return;
        }
        if (streaming) {
            owner.resetBackoff();
            acknowledge(generation());
        }
        loop.schedule(this::tick, settings.acknowledge().toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Counts a tick. Returns the length of the node's silence as text if the node counts as dead, else null. */
    private @Nullable String silenceIfDead() {
        silentTicks = hasReceived ? 0 : silentTicks + 1;
        hasReceived = false;
        long millis = settings.acknowledge().multipliedBy(silentTicks).toMillis();
        if (millis >= settings.silence().toMillis()) {
            return settings.silence().toMillis() + " ms";
        }
        // A frozen server closes no connection. A healthy one may be silent for repl-ping-replica-period, 10 s.
        return silentTicks >= FEW_SILENT_TICKS && !owner.nodes().answers(node)
                ? millis + " ms, and answers nobody else"
                : null;
    }

    @Override
    public void refused(String error) {
        if (isOver()) {
            return;
        }
        String why = PsyncRefusal.explain(node, error, settings.psync().at(node).hiddenIn(error));
        if (PsyncRefusal.isFinal(error)) {
            owner.stop(why);
        } else {
            owner.refused(why);
        }
    }

    @Override
    public void answeredAsToSync() {
        owner.stop(PsyncRefusal.answeredAsToSync(node));
    }

    /** The attempt to connect has failed. The failure's message names the node. */
    void notOpened(Throwable failure) {
        if (isOver()) {
            return;
        }
        String why = RetryLaterException.causes(failure);
        if (failure instanceof ErrorReplyException reply && PsyncRefusal.isFinal(reply.error())) {
            owner.stop(PsyncRefusal.explain(node, reply.error(), why));
        } else {
            owner.refused(why);
        }
    }

    @Override
    public void lost(String why) {
        if (isOver()) {
            return;
        }
        String text = copying ? PsyncRefusal.brokenSnapshot(node, why, saveFailed) : node + ": " + why;
        if (streaming || copying) {
            owner.lost(text);
        } else {
            owner.refused(text);
        }
    }

    /** Ends the connection. An incomplete snapshot is discarded, since no server can continue it. */
    void end(String why) {
        decoder.stop();
        if (link != null) {
            link.close();
        }
        if (copying && generation != null && !generation.canContinue()) {
            spool.abandon(generation, why);
        }
    }
}
