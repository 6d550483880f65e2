package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Standing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Pauses writes at all primaries of a source. A thread of its own renews the pause until it is closed or {@link #hold held}. Only one
 * other thread may call it.
 */
final class SourcePause implements AutoCloseable {
    /* CLIENT PAUSE WRITE blocks writing clients, so every acknowledged write is at or below the offset that is read afterwards. The
     * pause is short and is renewed continually, so it ends soon after this process does. It counts only if it has no gap: the same
     * primary, in the same history, must confirm each renewal before the previous one runs out. The successor of a replaced primary
     * accepts writes, so any change of primary breaks the pause.
     *
     * All primaries are asked at once, and the renewals begin before any other question. So neither their number nor a slow network
     * uses up the first primary's pause. */

    private static final long PAUSE_MILLIS = 10_000;
    private static final long RENEW_MILLIS = 2_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(3);
    private static final CommandWords UNPAUSE = CommandWords.of("CLIENT", "UNPAUSE");

    /** The position of the named shard's primary while its writes are paused. The history is its {@link ShardNodes#lineage}. */
    record PausedAt(String shard, NodeAddress node, String history, long offset) {

        static final CommandWords INFO = CommandWords.of("INFO");

        /** @param info the node's reply to {@link #INFO} */
        static PausedAt of(String shard, NodeAddress node, Reply info) throws RetryLaterException {
            Standing standing = Standing.of(info.string());
            if (standing.told() != Role.PRIMARY) {
                throw new RetryLaterException(node + " is no longer a primary");
            }
            ReplicationInfo shown = standing.info();
            return shown == null // such a source is copied key by key, which needs no offset
                    ? new PausedAt(shard, node, String.valueOf(info.info().field("run_id")), 0)
                    : new PausedAt(
                            shard,
                            node,
                            shown.position().history(),
                            shown.position().offset());
        }
    }

    private static final class Paused {
        final Shard shard;
        final ServerConnection probe;
        /** Null if the user stops the writes. */
        final @Nullable OtherPauses others;

        /** Tries a write in the pause, since a proxy may answer CLIENT PAUSE without pausing. Null like {@link #others}. */
        @Nullable
        ServerConnection writer;

        CompletableFuture<Reply> write = new CompletableFuture<>();
        long renewedAt;
        /** The count of CLIENT UNPAUSE when the pause began; -1 before that. */
        long unpauses = -1;

        Paused(Shard shard, ServerConnection probe, @Nullable OtherPauses others) {
            this.others = others;
            this.shard = shard;
            this.probe = probe;
        }

        void tryWrite() {
            if (writer != null) {
                write = writer.send(
                        OtherPauses.harmlessWrite(shard.slots().get(0).first()));
            }
        }

        boolean hasWritten() {
            return write.isDone() && !write.isCompletedExceptionally() && write.join() instanceof Reply.Count;
        }

        void close() {
            probe.close();
            if (writer != null) {
                writer.close();
            }
        }
    }

    private final ServerAccess source;
    private final boolean pauses;

    private final LongSupplier clock;
    private final Consumer<String> steps;
    private final List<Paused> nodes = new ArrayList<>();
    private final List<PausedAt> positionsAtStart = new ArrayList<>();
    private final Thread thread = new Thread(this::renew, "lockstep-pause");
    private long begunAt;
    private volatile long longestMillis = PAUSE_MILLIS;
    private boolean pausing;
    private boolean held;
    private volatile @Nullable String whyBroken;

    /**
     * @param pauses false if the user has stopped the writes; it then only watches that the primaries stay the same
     * @param clock monotonic nanoseconds
     * @param steps receives a line for the user if a pause has to run out by itself
     */
    SourcePause(ServerAccess source, boolean pauses, LongSupplier clock, Consumer<String> steps) {
        this.steps = steps;
        this.pauses = pauses;
        this.source = source;
        this.clock = clock;
        thread.setDaemon(true);
    }

    boolean pauses() {
        return pauses;
    }

    /** Connects to the present primaries, unless it is connected to them. */
    void connect() throws InterruptedException {
        if (!nodes.isEmpty() && hasSameOwners() && allAnswer()) {
            return;
        }
        nodes.forEach(Paused::close);
        nodes.clear();
        try {
            for (Shard shard : source.shardsWithSlots()) {
                nodes.add(connect(shard));
            }
        } catch (RetryLaterException e) {
            throw notPaused(e);
        }
    }

    private Paused connect(Shard shard) throws RetryLaterException, InterruptedException {
        ServerConnection probe = source.probe(ShardNodes.primary(shard).address(), TIMEOUT);
        try {
            int slot = shard.slots().get(0).first();
            Paused paused = new Paused(shard, probe, pauses ? OtherPauses.at(source, probe, slot) : null);
            paused.writer = pauses ? source.probe(probe.node(), TIMEOUT) : null;
            return paused;
        } catch (RetryLaterException | InterruptedException | RuntimeException e) {
            probe.close();
            throw e;
        }
    }

    /**
     * Pauses the primaries to which it has {@link #connect connected}.
     *
     * @throws OperatorNeededException if one of them still accepts writes; {@link #close} unpauses the others
     */
    List<PausedAt> begin() throws InterruptedException {
        pausing = pauses;
        try {
            synchronized (this) {
                begunAt = clock.getAsLong();
                pauseAll(PAUSE_MILLIS);
                nodes.forEach(Paused::tryWrite);
                thread.start();
                positionsAtStart.addAll(askPositions());
            }
        } catch (RetryLaterException e) {
            throw notPaused(e);
        }
        return List.copyOf(positionsAtStart);
    }

    private static OperatorNeededException notPaused(RetryLaterException why) {
        return new OperatorNeededException(
                "The writes of the source could not be paused: " + why.getMessage()
                        + ". It takes them again; try again",
                why);
    }

    private boolean allAnswer() throws InterruptedException {
        try {
            for (Paused paused : nodes) {
                paused.probe.askOrError("PING");
            }
            return true;
        } catch (RetryLaterException e) {
            return false;
        }
    }

    private boolean hasSameOwners() {
        List<Shard> owners = source.shardsWithSlots();
        return owners.size() == nodes.size() && nodes.stream().allMatch(paused -> isOwner(paused, owners));
    }

    private static boolean isOwner(Paused paused, List<Shard> owners) {
        return owners.stream()
                .anyMatch(shard -> shard.slots().equals(paused.shard.slots())
                        && shard.primary() != null
                        && shard.primary().address().equals(paused.probe.node()));
    }

    /** Pauses the primaries, or renews the pause. A server never shortens a pause that is running. */
    private void pauseAll(long millis) throws RetryLaterException, InterruptedException {
        if (!pauses) {
            return;
        }
        longestMillis = Math.max(longestMillis, millis);
        long now = clock.getAsLong();
        CommandWords command = CommandWords.of("CLIENT", "PAUSE", Long.toString(millis), "WRITE");
        List<CompletableFuture<Reply>> replies = sendAll(command);
        for (int i = 0; i < nodes.size(); i++) {
            replies.get(i).thenAccept(Objects.requireNonNull(nodes.get(i).others)::countOwn);
        }
        for (int i = 0; i < nodes.size(); i++) {
            Paused paused = nodes.get(i);
            Reply reply = paused.probe.awaitOrError(replies.get(i), command);
            if (!(reply instanceof Reply.Status)) {
                String why = reply instanceof Reply.Failure failure ? failure.text() : String.valueOf(reply);
                throw new OperatorNeededException(
                        paused.probe.node() + " of the source answered CLIENT PAUSE with: " + why
                                + ". Grant its user +client|pause and +client|unpause; a server before 6.2 cannot pause writes only."
                                + " If the source cannot pause, stop the application's writes, and add --writes-stopped");
            }
            if (paused.renewedAt != 0 && clock.getAsLong() - paused.renewedAt >= PAUSE_MILLIS * 1_000_000) {
                throw new RetryLaterException(paused.probe.node() + " did not get the renewal of its pause in time");
            }
            paused.renewedAt = now;
        }
    }

    private List<PausedAt> askPositions() throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> replies = sendAll(PausedAt.INFO);
        if (pauses) {
            requirePaused();
        }
        List<PausedAt> positions = new ArrayList<>();
        for (int i = 0; i < nodes.size(); i++) {
            Paused paused = nodes.get(i);
            positions.add(PausedAt.of(
                    paused.shard.name(),
                    paused.probe.node(),
                    paused.probe.awaitOrError(replies.get(i), PausedAt.INFO)));
        }
        return positions;
    }

    private void requirePaused() throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> replies = sendAll(OtherPauses.COUNTERS);
        for (int i = 0; i < nodes.size(); i++) {
            Paused paused = nodes.get(i);
            long unpauses = OtherPauses.unpauses(paused.probe.awaitOrError(replies.get(i), OtherPauses.COUNTERS));
            if (paused.unpauses >= 0 && unpauses > paused.unpauses) {
                throw new RetryLaterException("another client has ended the pause of " + paused.probe.node());
            }
            if (paused.hasWritten()) {
                throw new RetryLaterException(
                        paused.probe.node() + " takes writes although it has confirmed the pause");
            }
            paused.unpauses = unpauses;
        }
    }

    private List<CompletableFuture<Reply>> sendAll(CommandWords command) {
        return nodes.stream().map(paused -> paused.probe.send(command)).toList();
    }

    private void renew() {
        try {
            while (true) {
                Thread.sleep(RENEW_MILLIS);
                renewAndCheck(PAUSE_MILLIS);
            }
        } catch (RetryLaterException | RuntimeException e) {
            whyBroken = String.valueOf(e.getMessage());
        } catch (InterruptedException e) {
            // the pause is closed or held
        }
    }

    private synchronized List<PausedAt> renewAndCheck(long millis) throws RetryLaterException, InterruptedException {
        pauseAll(millis);
        List<PausedAt> positions = askPositions();
        for (int i = 0; i < nodes.size(); i++) {
            if (!positions.get(i).history().equals(positionsAtStart.get(i).history())) {
                throw new RetryLaterException(positions.get(i).node() + " has begun another history");
            }
        }
        List<Shard> owners = source.shardsWithSlots();
        if (owners.size() != nodes.size()) {
            throw new RetryLaterException("the source has other shards now");
        }
        for (Paused paused : nodes) {
            if (!isOwner(paused, owners)) {
                throw new RetryLaterException(paused.probe.node() + " is not the primary of its slots any more");
            }
        }
        return positions;
    }

    /** @throws OperatorNeededException if the source may have accepted a write since the pause began */
    void check() {
        String why = whyBroken;
        if (why != null) {
            throw calledOff(why);
        }
    }

    private static OperatorNeededException calledOff(String why) {
        return new OperatorNeededException("The source may have taken writes again: " + why
                + ". The cut-over is called off, and the copy is unchanged; start it again");
    }

    /**
     * As {@link #check}, but asks every primary now.
     *
     * @return their positions, which advance even in a pause, by the pings to their replicas
     */
    List<PausedAt> checkNow() throws InterruptedException {
        return renewOrCallOff(PAUSE_MILLIS);
    }

    private List<PausedAt> renewOrCallOff(long millis) throws InterruptedException {
        check();
        try {
            return renewAndCheck(millis);
        } catch (RetryLaterException e) {
            whyBroken = e.getMessage();
            throw calledOff(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Checks once more, stops the renewals, and lets the pause run out after this time, or after the last renewal if that is later.
     *
     * @return how long the pause will last
     */
    Duration hold(Duration time) throws InterruptedException {
        long millis = Math.max(PAUSE_MILLIS, time.toMillis()); // a server does not shorten a pause
        stopRenewing();
        renewOrCallOff(millis);
        held = true;
        return Duration.ofMillis(pauses ? millis : 0);
    }

    Duration elapsed() {
        return Duration.ofNanos(clock.getAsLong() - begunAt);
    }

    private void stopRenewing() throws InterruptedException {
        thread.interrupt();
        thread.join();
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
        if (pausing && !held) {
            interrupted |= unpause();
        }
        nodes.forEach(Paused::close);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns whether the thread was interrupted meanwhile. */
    private boolean unpause() {
        boolean interrupted = false;
        List<NodeAddress> stillPaused = new ArrayList<>();
        List<CompletableFuture<Reply>> counters = sendAll(OtherPauses.COUNTERS);
        for (int i = 0; i < nodes.size(); i++) {
            try {
                if (!unpause(nodes.get(i), counters.get(i))) {
                    stillPaused.add(nodes.get(i).probe.node());
                }
            } catch (InterruptedException e) {
                stillPaused.add(nodes.get(i).probe.node());
                interrupted = true;
            }
        }
        if (!stillPaused.isEmpty()) {
            steps.accept(
                    "The pause of " + stillPaused + " is left to run out, because sync cannot rule out that another"
                            + " client has paused there too, or gets no answer. Its own pause ends within "
                            + longestMillis / 1_000 + " s.");
        }
        return interrupted;
    }

    /** Returns false if the pause goes on. */
    private boolean unpause(Paused paused, CompletableFuture<Reply> counters) throws InterruptedException {
        try {
            return unpause(paused, paused.probe, counters);
        } catch (RetryLaterException lost) {
            try (ServerConnection again = source.probe(paused.probe.node(), TIMEOUT)) {
                return unpause(paused, again, again.send(OtherPauses.COUNTERS));
            } catch (RetryLaterException e) {
                return false;
            }
        }
    }

    private static boolean unpause(Paused paused, ServerConnection node, CompletableFuture<Reply> counters)
            throws RetryLaterException, InterruptedException {
        return Objects.requireNonNull(paused.others).areNone(node.awaitOrError(counters, OtherPauses.COUNTERS))
                && node.askOrError(UNPAUSE) instanceof Reply.Status;
    }
}
