package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.WriteDetector;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects client writes to a source by sampling the INFO counters of all primaries on a background thread. A cut-over that does not pause
 * writes uses it to check that the writers have stopped. Thread-safe.
 */
final class SourceWriteMonitor implements AutoCloseable {
    /* The counters are cumulative, so the sample after a failed one covers both. A primary that is new, or has a new replication ID, is
     * assumed to have had a write. */

    private static final long SAMPLE_INTERVAL_MILLIS = 100;
    private static final RespCommand CLIENT_LIST = RespCommand.of("CLIENT", "LIST");

    /**
     * The write activity observed so far.
     *
     * @param quiet how long there has been no write, and how long is required
     * @param positions the primaries' replication positions at the last sample
     * @param writtenPrimary the primary that had the last write; null if there was none
     * @param error why the last sample failed; null if it succeeded
     */
    record Activity(
            QuietPeriodTracker.State quiet,
            List<PrimaryPosition> positions,
            @Nullable NodeAddress writtenPrimary,
            @Nullable String error) {

        boolean hasWritesSince(Activity before) {
            return quiet.writeSamples() != before.quiet.writeSamples();
        }

        boolean isQuietSince(Activity before) {
            return error == null && !hasWritesSince(before);
        }

        /** How long the source has been quiet, with a warning if the last sample failed. */
        String describe() {
            return error == null
                    ? quiet.describe()
                    : quiet.describe() + " The last check for writes failed: " + error
                            + ". If a client has written to the source since the previous check, the target is missing"
                            + " that write. Compare source and target before you switch.";
        }
    }

    private final ServerAccess source;
    private final LongSupplier nanoClock;
    private final Duration minQuietPeriod;
    private final Thread thread =
            Thread.ofPlatform().daemon().name("lockstep-write-watch").unstarted(this::runSampleLoop);
    private volatile Activity activity;

    /** Guards the fields below. It is fair, so that a caller waits for at most one sample. */
    private final ReentrantLock lock = new ReentrantLock(true);

    private final Map<NodeAddress, ServerConnection> connections = new HashMap<>();
    /** Each detector compares a node's counters with those of the previous sample. */
    private final Map<NodeAddress, WriteDetector> detectorsByNode = new HashMap<>();

    private final Map<NodeAddress, String> replicationIds = new HashMap<>();
    private final Set<String> writeCommands = new TreeSet<>();
    /** Derives from the gaps between writes, and from periodic jobs, how long the source must be without writes. */
    private QuietPeriodTracker quietTracker;

    SourceWriteMonitor(ServerAccess source, LongSupplier nanoClock, Duration minQuietPeriod) {
        this.minQuietPeriod = minQuietPeriod;
        this.source = source;
        this.nanoClock = nanoClock;
        this.quietTracker = new QuietPeriodTracker(nanoClock.getAsLong(), minQuietPeriod);
        this.activity = new Activity(quietTracker.state(), List.of(), null, null);
    }

    /** Takes the baseline sample, and starts the thread. */
    void start() throws RetryLaterException, InterruptedException {
        sample();
        // Start afresh: with nothing to compare it to, the first sample has counted as a write at every primary.
        quietTracker = new QuietPeriodTracker(nanoClock.getAsLong(), minQuietPeriod);
        activity = new Activity(quietTracker.state(), activity.positions(), null, null);
        thread.start();
    }

    Activity activity() {
        return activity;
    }

    /** Takes a sample. A failure is not thrown, but becomes the error of the activity. */
    Activity sampleNow() throws InterruptedException {
        lock.lockInterruptibly();
        try {
            sample();
            return activity;
        } catch (RetryLaterException | RuntimeException e) {
            disconnect();
            activity = new Activity(
                    quietTracker.state(),
                    activity.positions(),
                    activity.writtenPrimary(),
                    String.valueOf(e.getMessage()));
            return activity;
        } finally {
            lock.unlock();
        }
    }

    private void runSampleLoop() {
        try {
            while (true) {
                Thread.sleep(SAMPLE_INTERVAL_MILLIS);
                sampleNow();
            }
        } catch (InterruptedException e) {
            // the monitor was closed
        }
    }

    private void sample() throws RetryLaterException, InterruptedException {
        List<Shard> shards = source.shardsWithSlots();
        List<ServerConnection> primaries = new ArrayList<>();
        for (Shard shard : shards) {
            primaries.add(connectionTo(ShardNodes.primary(shard).address()));
        }
        long requestNanos = nanoClock.getAsLong();
        List<CompletableFuture<List<Reply>>> pendingReplies = primaries.stream()
                .map(primary -> primary.sendAll(WriteDetector.SAMPLE_COMMANDS))
                .toList();
        List<PrimaryPosition> positions = new ArrayList<>();
        Set<String> calledCommands = new TreeSet<>();
        NodeAddress writtenPrimary = null;
        try {
            for (int i = 0; i < shards.size(); i++) {
                ServerConnection primary = primaries.get(i);
                List<Reply> replies = primary.awaitAll(pendingReplies.get(i));
                PrimaryPosition position = PrimaryPosition.of(shards.get(i).name(), primary.node(), replies.getFirst());
                positions.add(position);
                WriteDetector.Verdict verdict = detectWrites(primary, position.replicationId(), replies);
                if (verdict.written()) {
                    writtenPrimary = primary.node();
                    calledCommands.addAll(verdict.commands());
                }
            }
        } finally {
            // Record the write even if another primary has failed, since the next sample will not show it again.
            if (writtenPrimary != null) {
                writeCommands.addAll(calledCommands);
                // Idle consumers keep calling commands such as LPOP, so those do not count as periodic jobs.
                calledCommands.removeIf(WriteDetector::isConsumingCommand);
                quietTracker.onWriteSample(nanoClock.getAsLong(), calledCommands);
                activity = new Activity(quietTracker.state(), activity.positions(), writtenPrimary, activity.error());
            }
        }
        quietTracker.onQuietSample(requestNanos); // confirms nothing if this sample has shown a write
        activity = new Activity(quietTracker.state(), positions, activity.writtenPrimary(), null);
    }

    private WriteDetector.Verdict detectWrites(ServerConnection primary, String replicationId, List<Reply> replies)
            throws RetryLaterException, InterruptedException {
        WriteDetector previous = detectorsByNode.get(primary.node());
        if (previous != null && replicationId.equals(replicationIds.get(primary.node()))) {
            return previous.next(replies, primary);
        }
        detectorsByNode.put(primary.node(), WriteDetector.from(replies, primary));
        replicationIds.put(primary.node(), replicationId);
        // No earlier sample is comparable, so assume a write by unknown commands.
        return new WriteDetector.Verdict(/* written= */ true, Set.of());
    }

    private ServerConnection connectionTo(NodeAddress node) throws RetryLaterException, InterruptedException {
        ServerConnection connection = connections.get(node);
        if (connection == null || connection.isLost()) {
            connection = source.probe(node);
            connections.put(node, connection);
        }
        return connection;
    }

    /** Returns the write commands seen since the last call, and the CLIENT LIST of each primary that allows it. */
    WriterReport takeWriterReport() throws InterruptedException {
        lock.lockInterruptibly();
        try {
            List<ServerConnection> primaries = List.copyOf(connections.values());
            List<CompletableFuture<Reply>> pendingReplies =
                    primaries.stream().map(primary -> primary.send(CLIENT_LIST)).toList();
            List<String> clients = new ArrayList<>();
            for (int i = 0; i < pendingReplies.size(); i++) {
                try {
                    Reply list = primaries.get(i).awaitOrError(pendingReplies.get(i), CLIENT_LIST);
                    clients.addAll(list.info().text().lines().toList());
                } catch (RetryLaterException e) {
                    // The commands still identify the writers, and the next sample reports a lasting failure.
                }
            }
            WriterReport writers = new WriterReport(List.copyOf(writeCommands), clients);
            writeCommands.clear();
            return writers;
        } finally {
            lock.unlock();
        }
    }

    private void disconnect() {
        connections.values().forEach(ServerConnection::close);
        connections.clear();
    }

    @Override
    public void close() {
        thread.interrupt();
        lock.lock();
        try {
            disconnect();
        } finally {
            lock.unlock();
        }
    }
}
