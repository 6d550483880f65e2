package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.Standing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Pauses writes at all primaries of a source during a cut-over, so that the target can catch up completely. In mode STOPPED it pauses
 * nothing, and only checks that the primaries stay the same.
 *
 * <p>Call {@code connect} and then {@code begin}. A background thread renews and verifies the pause until {@code close} ends it, or
 * {@code hold} extends it a last time. All methods must be called by one thread. It shares the connections with the background thread under
 * this object's monitor.
 */
final class SourcePause implements AutoCloseable {
    /* CLIENT PAUSE WRITE blocks writing clients, so every acknowledged write is at or below the offset read afterwards. The pause is short
     * and continually renewed, so it ends soon after this process dies. It is valid only without a gap: the same primary, with the same
     * replication ID, must confirm each renewal before the previous one expires. A new primary accepts writes, so any change of primary
     * breaks the pause.
     *
     * All primaries are paused in parallel, and renewals start before any other query. So neither their number nor a slow network uses up
     * the first primary's pause. */

    private static final long PAUSE_MILLIS = 10_000;
    private static final long RENEW_MILLIS = 2_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(3);
    private static final RespCommand UNPAUSE = RespCommand.of("CLIENT", "UNPAUSE");

    /** The replication position of a shard's primary. If the server hides it, the run ID and offset 0 are used instead. */
    record PrimaryPosition(String shard, NodeAddress node, String replicationId, long offset) {

        /** @param info the node's reply to INFO */
        static PrimaryPosition of(String shard, NodeAddress node, Reply info) throws RetryLaterException {
            Standing replicationStatus = Standing.of(info.string());
            if (replicationStatus.reportedRole() != Role.PRIMARY) {
                throw new RetryLaterException(node + " is no longer a primary");
            }
            ReplicationInfo replication = replicationStatus.info();
            return replication == null // such a source is copied key by key, which needs no offset
                    ? new PrimaryPosition(
                            shard, node, String.valueOf(info.info().field("run_id")), 0)
                    : new PrimaryPosition(
                            shard,
                            node,
                            replication.position().replicationId(),
                            replication.position().offset());
        }
    }

    private static final class PausedPrimary {
        final Shard shard;
        final ServerConnection connection;
        /** Knows whether another client has paused the primary too. Null if CLIENT PAUSE is not used. */
        final @Nullable ForeignPauseDetector foreignPauses;

        /** For a harmless write that must block, since a proxy may accept CLIENT PAUSE without pausing. Null if that is not used. */
        @Nullable
        ServerConnection writeProbe;

        CompletableFuture<Reply> probeReply = new CompletableFuture<>();
        /** When the last confirmed CLIENT PAUSE was sent; 0 before the first. */
        long lastRenewalNanos;
        /** The count of CLIENT UNPAUSE when the pause began; -1 before that. */
        long unpauseCount = -1;

        PausedPrimary(Shard shard, ServerConnection connection, @Nullable ForeignPauseDetector foreignPauses) {
            this.foreignPauses = foreignPauses;
            this.shard = shard;
            this.connection = connection;
        }

        void sendProbeWrite() {
            if (writeProbe != null) {
                probeReply = writeProbe.send(
                        CommandProbe.harmlessWrite(shard.slots().getFirst().first()));
            }
        }

        boolean hasAcceptedWrite() {
            return probeReply.state() == Future.State.SUCCESS && probeReply.resultNow() instanceof Reply.Count;
        }

        void close() {
            connection.close();
            if (writeProbe != null) {
                writeProbe.close();
            }
        }
    }

    private record Sent(PausedPrimary paused, RespCommand command, CompletableFuture<Reply> reply) {

        Reply await() throws RetryLaterException, InterruptedException {
            return paused.connection.awaitOrError(reply, command);
        }
    }

    private enum PauseState {
        NOT_SENT,
        /** {@link SourcePause#close} ends the pause. */
        SENT,
        /** The pause outlasts this object, and runs out by itself. */
        HELD
    }

    private final ServerAccess source;
    private final boolean usesClientPause;

    private final LongSupplier nanoClock;
    private final Consumer<String> progress;
    private final List<PausedPrimary> primaries = new ArrayList<>();
    private final List<PrimaryPosition> positionsAtStart = new ArrayList<>();
    private final Thread renewer =
            Thread.ofPlatform().daemon().name("lockstep-pause").unstarted(this::runRenewalLoop);
    private long startNanos;
    private volatile long longestPauseMillis = PAUSE_MILLIS;
    private PauseState state = PauseState.NOT_SENT;
    private volatile @Nullable String brokenReason;

    /** @param progress receives a line for the user if a pause has to run out by itself */
    SourcePause(ServerAccess source, boolean usesClientPause, LongSupplier nanoClock, Consumer<String> progress) {
        this.progress = progress;
        this.usesClientPause = usesClientPause;
        this.source = source;
        this.nanoClock = nanoClock;
    }

    boolean usesClientPause() {
        return usesClientPause;
    }

    /** Connects to the current primaries. Keeps the existing connections if they still work and the primaries are unchanged. */
    void connect() throws InterruptedException {
        if (!primaries.isEmpty() && hasSameOwners() && areAllReachable()) {
            return;
        }
        primaries.forEach(PausedPrimary::close);
        primaries.clear();
        try {
            for (Shard shard : source.shardsWithSlots()) {
                primaries.add(connect(shard));
            }
        } catch (RetryLaterException e) {
            throw pauseFailed(e);
        }
    }

    private PausedPrimary connect(Shard shard) throws RetryLaterException, InterruptedException {
        ServerConnection connection = source.probe(ShardNodes.primary(shard).address(), TIMEOUT);
        try {
            int slot = shard.slots().getFirst().first();
            PausedPrimary paused = new PausedPrimary(
                    shard, connection, usesClientPause ? ForeignPauseDetector.create(source, connection, slot) : null);
            paused.writeProbe = usesClientPause ? source.probe(connection.node(), TIMEOUT) : null;
            return paused;
        } catch (RetryLaterException | InterruptedException | RuntimeException e) {
            connection.close();
            throw e;
        }
    }

    /**
     * Pauses the primaries to which it has {@link #connect connected}.
     *
     * @throws OperatorNeededException if one of them still accepts writes; {@link #close} unpauses the others
     */
    List<PrimaryPosition> begin() throws InterruptedException {
        try {
            if (usesClientPause) {
                requireNoImportByNewShard();
                state = PauseState.SENT;
            }
            synchronized (this) {
                startNanos = nanoClock.getAsLong();
                pauseAll(PAUSE_MILLIS);
                primaries.forEach(PausedPrimary::sendProbeWrite);
                renewer.start();
                positionsAtStart.addAll(verifyAndReadPositions());
            }
        } catch (RetryLaterException e) {
            throw pauseFailed(e);
        }
        return List.copyOf(positionsAtStart);
    }

    /**
     * A shard without slots is not paused. Valkey completes an atomic slot migration to it even while the exporting shard is paused, and
     * the new owner would then accept writes.
     */
    private void requireNoImportByNewShard() throws RetryLaterException, InterruptedException {
        try (SourceNodes nodes = new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT)) {
            for (Shard shard : source.shards()) {
                Node primary = shard.primary();
                if (shard.slots().isEmpty()
                        && primary != null
                        && primary.reachable()
                        && nodes.isImportingAtomically(shard.name())) {
                    throw new RetryLaterException(primary.address() + " is a new shard that is still importing slots");
                }
            }
        }
    }

    private static OperatorNeededException pauseFailed(RetryLaterException cause) {
        return new OperatorNeededException(
                "Cannot pause writes on the source: " + cause.getMessage()
                        + ". The cut-over was aborted, and the source accepts writes. Try again",
                cause);
    }

    private boolean areAllReachable() throws InterruptedException {
        try {
            for (PausedPrimary paused : primaries) {
                paused.connection.callOrError("PING");
            }
            return true;
        } catch (RetryLaterException e) {
            return false;
        }
    }

    /** Whether the connected primaries are still exactly the owners of the source's slots. */
    private boolean hasSameOwners() {
        List<Shard> owners = source.shardsWithSlots();
        return owners.size() == primaries.size() && primaries.stream().allMatch(paused -> isOwner(paused, owners));
    }

    private static boolean isOwner(PausedPrimary paused, List<Shard> owners) {
        return owners.stream()
                .anyMatch(shard -> shard.slots().equals(paused.shard.slots())
                        && shard.primary() != null
                        && shard.primary().address().equals(paused.connection.node()));
    }

    /** Pauses the primaries, or renews the pause. A server never shortens a pause that is running. */
    private void pauseAll(long millis) throws RetryLaterException, InterruptedException {
        if (!usesClientPause) {
            return;
        }
        longestPauseMillis = Math.max(longestPauseMillis, millis);
        long nowNanos = nanoClock.getAsLong();
        List<Sent> pauses = sendAll(RespCommand.of("CLIENT", "PAUSE", Long.toString(millis), "WRITE"));
        for (Sent sent : pauses) {
            sent.reply.thenAccept(Objects.requireNonNull(sent.paused.foreignPauses)::onOwnPauseReply);
        }
        for (Sent sent : pauses) {
            PausedPrimary paused = sent.paused;
            Reply reply = sent.await();
            if (!(reply instanceof Reply.Status)) {
                String reason = reply instanceof Reply.Failure failure ? failure.text() : String.valueOf(reply);
                throw new OperatorNeededException(
                        "Source node " + paused.connection.node() + " rejected CLIENT PAUSE: " + reason
                                + ". Pausing writes requires Redis 6.2 or later and the ACL permissions +client|pause"
                                + " and +client|unpause. Alternatively, stop the application's writes, and"
                                + " add --writes-stopped");
            }
            if (paused.lastRenewalNanos != 0
                    && nanoClock.getAsLong() - paused.lastRenewalNanos >= PAUSE_MILLIS * 1_000_000) {
                throw new RetryLaterException(
                        "the write pause on " + paused.connection.node() + " was not renewed in time");
            }
            paused.lastRenewalNanos = nowNanos;
        }
    }

    private List<PrimaryPosition> verifyAndReadPositions() throws RetryLaterException, InterruptedException {
        List<Sent> infos = sendAll(RespCommand.INFO);
        if (usesClientPause) {
            requirePaused();
        }
        List<PrimaryPosition> positions = new ArrayList<>();
        for (Sent sent : infos) {
            positions.add(PrimaryPosition.of(sent.paused.shard.name(), sent.paused.connection.node(), sent.await()));
        }
        return positions;
    }

    private void requirePaused() throws RetryLaterException, InterruptedException {
        for (Sent sent : sendAll(RespCommand.INFO_COMMANDSTATS)) {
            PausedPrimary paused = sent.paused;
            long unpauseCount = ForeignPauseDetector.unpauseCount(sent.await());
            if (paused.unpauseCount >= 0 && unpauseCount > paused.unpauseCount) {
                throw new RetryLaterException("another client ended the write pause on " + paused.connection.node());
            }
            if (paused.hasAcceptedWrite()) {
                throw new RetryLaterException(
                        paused.connection.node() + " accepts writes although it confirmed CLIENT PAUSE");
            }
            paused.unpauseCount = unpauseCount;
        }
    }

    private List<Sent> sendAll(RespCommand command) {
        return primaries.stream()
                .map(paused -> new Sent(paused, command, paused.connection.send(command)))
                .toList();
    }

    private void runRenewalLoop() {
        try {
            while (true) {
                Thread.sleep(RENEW_MILLIS);
                renewOnce(PAUSE_MILLIS);
            }
        } catch (RetryLaterException | RuntimeException e) {
            brokenReason = String.valueOf(e.getMessage());
        } catch (InterruptedException e) {
            // the pause is closed or held
        }
    }

    /** Renews the pause, and throws unless it has held at the same primaries as at its start. */
    private synchronized List<PrimaryPosition> renewOnce(long millis) throws RetryLaterException, InterruptedException {
        pauseAll(millis);
        List<PrimaryPosition> positions = verifyAndReadPositions();
        for (int i = 0; i < primaries.size(); i++) {
            if (!positions.get(i).replicationId().equals(positionsAtStart.get(i).replicationId())) {
                throw new RetryLaterException(
                        "the replication ID of " + positions.get(i).node() + " has changed");
            }
        }
        List<Shard> owners = source.shardsWithSlots();
        if (owners.size() != primaries.size()) {
            throw new RetryLaterException("the source's shards have changed");
        }
        for (PausedPrimary paused : primaries) {
            if (!isOwner(paused, owners)) {
                throw new RetryLaterException(paused.connection.node() + " is no longer the primary of its slots");
            }
        }
        return positions;
    }

    /** @throws OperatorNeededException if the source may have accepted a write since the pause began */
    void throwIfBroken() {
        String reason = brokenReason;
        if (reason != null) {
            throw pauseBroken(reason);
        }
    }

    private static OperatorNeededException pauseBroken(String reason) {
        return new OperatorNeededException("Cannot confirm that writes on the source stayed paused: " + reason
                + ". The cut-over was aborted; try again");
    }

    /**
     * Renews the pause now, and throws if the source may have accepted a write since the pause began.
     *
     * @return the primaries' positions. These advance even during a pause, because primaries ping their replicas
     */
    List<PrimaryPosition> renewAndVerify() throws InterruptedException {
        return renewOrAbort(PAUSE_MILLIS);
    }

    private List<PrimaryPosition> renewOrAbort(long millis) throws InterruptedException {
        throwIfBroken();
        try {
            return renewOnce(millis);
        } catch (RetryLaterException e) {
            brokenReason = e.getMessage();
            throw pauseBroken(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Stops the renewals, and extends and verifies the pause a last time, so that the application can switch. The pause then expires by
     * itself after {@code duration}, but no sooner than after {@code PAUSE_MILLIS}. With a duration of zero, {@link #close} ends it.
     *
     * @return how much longer the pause lasts; zero if {@link #close} ends it, or there is none
     */
    Duration hold(Duration duration) throws InterruptedException {
        long millis = Math.max(PAUSE_MILLIS, duration.toMillis()); // a server does not shorten a pause
        stopRenewing();
        renewOrAbort(millis);
        if (state == PauseState.SENT && !duration.isZero()) {
            state = PauseState.HELD;
        }
        return Duration.ofMillis(state == PauseState.HELD ? millis : 0);
    }

    Duration elapsed() {
        return Duration.ofNanos(nanoClock.getAsLong() - startNanos);
    }

    private void stopRenewing() throws InterruptedException {
        renewer.interrupt();
        renewer.join();
    }

    /** Ends the pause, unless it is {@link #hold held}, or another client may rely on it. */
    @Override
    public void close() {
        boolean interrupted = Thread.interrupted(); // an interrupt would prevent the unpause
        try {
            stopRenewing();
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (state == PauseState.SENT) {
            interrupted |= unpauseAll();
        }
        primaries.forEach(PausedPrimary::close);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Unpauses each primary that no other client has paused, and reports the others. Returns whether the thread was interrupted. */
    private boolean unpauseAll() {
        boolean interrupted = false;
        List<String> stillPaused = new ArrayList<>();
        for (Sent counters : sendAll(RespCommand.INFO_COMMANDSTATS)) {
            String node = counters.paused.connection.node().toString();
            try {
                if (!unpauseWithRetry(counters.paused, counters.reply)) {
                    stillPaused.add(node);
                }
            } catch (InterruptedException e) {
                stillPaused.add(node);
                interrupted = true;
            }
        }
        if (!stillPaused.isEmpty()) {
            progress.accept("Not sending CLIENT UNPAUSE to " + String.join(", ", stillPaused)
                    + ". The server is unresponsive, or another client may have paused it too. Sync's write pause"
                    + " expires automatically within " + longestPauseMillis / 1_000 + " s.");
        }
        return interrupted;
    }

    /** Tries a new connection if the old one is lost. Returns false if the pause goes on. */
    private boolean unpauseWithRetry(PausedPrimary paused, CompletableFuture<Reply> counters)
            throws InterruptedException {
        try {
            return unpause(paused, paused.connection, counters);
        } catch (RetryLaterException lost) {
            try (ServerConnection newConnection = source.probe(paused.connection.node(), TIMEOUT)) {
                return unpause(paused, newConnection, newConnection.send(RespCommand.INFO_COMMANDSTATS));
            } catch (RetryLaterException e) {
                return false;
            }
        }
    }

    private static boolean unpause(PausedPrimary paused, ServerConnection node, CompletableFuture<Reply> counters)
            throws RetryLaterException, InterruptedException {
        return Objects.requireNonNull(paused.foreignPauses)
                        .isOnlyPauser(node.awaitOrError(counters, RespCommand.INFO_COMMANDSTATS))
                && node.callOrError(UNPAUSE) instanceof Reply.Status;
    }
}
