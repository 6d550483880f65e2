package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.AbandonmentPolicy.Activity;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.Causes;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the source server that a copy or backup reads (the followed server) is abandoned: the application writes to another primary.
 * An operator may then flush the abandoned server, and that flush must not reach the target. A background thread polls, and the
 * {@code check} methods poll again before anything destructive is applied. Thread-safe.
 *
 * <p>There are two cases. Either the copy has followed a promoted replica, while the application still uses the former primary that the URI
 * names ({@code pairs}). Or new connections to the URI's address reach another server, while the copy's open ones stay with the followed
 * server ({@code addressMoves}). Only standalone sources are watched, since Sentinel and Redis Cluster demote a second primary.
 */
public final class AbandonmentWatcher implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(AbandonmentWatcher.class);
    private static final long POLL_MILLIS = 500;
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    /** Compares the write activity of the followed server with that of one former primary. */
    private final class PrimaryPair {
        final NodeAddress followed;
        /** Declares the followed server abandoned if the former primary gets client writes, and remembers whether it was flushed since. */
        final AbandonmentPolicy policy = new AbandonmentPolicy();

        final WriteProbe followedProbe = new WriteProbe(connections, /* runId= */ null);
        final WriteProbe formerProbe;

        PrimaryPair(NodeAddress former, NodeAddress followed) {
            this.followed = followed;
            this.formerProbe = new WriteProbe(connections, primaryRunIds.get(former));
        }
    }

    private final ServerAccess source;
    private final String commandName;
    private final LongSupplier nanoClock;
    private final SourceNodes connections;
    private final SourceMoveDetector addressMoves;

    private final Thread thread =
            Thread.ofPlatform().daemon().name("lockstep-abandonment").unstarted(this::pollUntilClosed);

    /** By the address of the former primary. */
    private final Map<NodeAddress, PrimaryPair> pairs = new HashMap<>();

    /** The last run ID at each address that this process has followed as primary, until it is seen as a replica. It reveals a restart. */
    private final Map<NodeAddress, @Nullable String> primaryRunIds = new HashMap<>();

    private boolean addressHasMoved;
    private volatile @Nullable Message problem;

    /**
     * Whether a flush is being held back. Stays set after {@link #problem} clears: if the application's server dies next, the target has
     * the last copy of its data.
     */
    private volatile boolean isFlushBlocked;

    private AbandonmentWatcher(ServerAccess source, String commandName, LongSupplier nanoClock) {
        this.source = source;
        this.commandName = commandName;
        this.nanoClock = nanoClock;
        this.connections = new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT);
        this.addressMoves = new SourceMoveDetector(
                new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT), nanoClock.getAsLong());
    }

    /** @param commandName what the messages tell the operator to restart */
    public static AbandonmentWatcher start(ServerAccess source, String commandName, LongSupplier nanoClock) {
        AbandonmentWatcher watcher = new AbandonmentWatcher(source, commandName, nanoClock);
        if (watcher.isStandalone()) {
            watcher.thread.start();
        }
        return watcher;
    }

    private boolean isStandalone() {
        return source.deployment().mode() == Deployment.Mode.STANDALONE;
    }

    private void pollUntilClosed() {
        try {
            while (true) {
                pollAddressAndPrimaries();
                Thread.sleep(POLL_MILLIS);
            }
        } catch (InterruptedException e) {
            // closed
        }
    }

    private void pollAddressAndPrimaries() throws InterruptedException {
        try {
            Node followed = source.shards().getFirst().primary();
            if (followed != null && source.deployment().seeds().contains(followed.address())) {
                addressMoves.pollIfDue(followed, nanoClock.getAsLong());
            }
            poll();
        } catch (RuntimeException e) { // one odd reply must not freeze the verdict
            LOG.warn(
                    "Cannot check whether the application has moved to another primary: {}; retrying",
                    Causes.message(e));
        }
    }

    /** Checks both cases, and updates {@code problem}. */
    private synchronized void poll() throws InterruptedException {
        if (!isStandalone()) {
            return;
        }
        Shard shard = source.shards().getFirst();
        Node followed = shard.primary();
        if (followed == null) {
            return; // the verdict stands until the next primary is known
        }
        updatePrimaryRunIds(shard, followed);
        List<Node> formerPrimaries = formerPrimaries(shard, followed);
        // Drops the pairs of servers that have changed their roles.
        pairs.keySet().retainAll(formerPrimaries.stream().map(Node::address).toList());
        pairs.values().removeIf(pair -> !pair.followed.equals(followed.address()));
        addressHasMoved = addressMoves.isAbandoned(followed);
        Message newProblem =
                addressHasMoved ? Message.of("sync.source.address-moved", followed.address(), commandName) : null;
        for (Node former : formerPrimaries) {
            if (pollPair(former, followed).isAbandoned()) {
                newProblem = Message.of("sync.source.two-primaries", former.address(), followed.address(), commandName);
            }
        }
        problem = newProblem;
        // No other primary is left, so flushes may be applied again.
        if (formerPrimaries.isEmpty() && !addressMoves.leadsElsewhere()) {
            isFlushBlocked = false;
        }
        if (pairs.isEmpty()) {
            connections.close();
        }
    }

    /** Compares the writes at a former primary with those at the followed server, and returns the updated policy. */
    private AbandonmentPolicy pollPair(Node former, Node followed) throws InterruptedException {
        PrimaryPair pair =
                pairs.computeIfAbsent(former.address(), address -> new PrimaryPair(address, followed.address()));
        if (former.reachable() || pair.policy.isAbandoned()) {
            Activity atFollowed = pair.followedProbe.poll(followed);
            Activity atFormer = pair.formerProbe.poll(former);
            pair.policy.update(atFormer, atFollowed, nanoClock.getAsLong());
            if (atFormer != Activity.UNREACHABLE) {
                primaryRunIds.replace(former.address(), former.runId());
            }
        } else {
            pairs.remove(former.address()); // otherwise an old flush would look recent when polling resumes
        }
        return pair.policy;
    }

    private void updatePrimaryRunIds(Shard shard, Node followed) {
        primaryRunIds.put(followed.address(), followed.runId());
        for (Node node : shard.replicas()) {
            if (node.info() != null && node.info().role() != Role.PRIMARY) {
                primaryRunIds.remove(node.address());
            }
        }
    }

    /** The servers that the URI names and that may still act as primaries, other than the followed server under any address. */
    private List<Node> formerPrimaries(Shard shard, Node followed) {
        List<NodeAddress> seeds = source.deployment().seeds();
        return ShardNodes.formerPrimaries(shard, seeds)
                // If the URI lists both, the other may be just a detached replica. It counts only if it was followed.
                .filter(node -> !seeds.contains(followed.address()) || primaryRunIds.containsKey(node.address()))
                .filter(node -> node.runId() == null || !node.runId().equals(followed.runId()))
                .toList();
    }

    /** A message for the operator, with the cause and the remedy; null unless the followed server is abandoned. Never blocks. */
    public @Nullable Message problem() {
        return problem;
    }

    /** Call it before a snapshot is applied. Throws while the followed server is abandoned, or a flush is held back. */
    public synchronized void checkNotAbandoned() throws RetryLaterException, InterruptedException {
        poll();
        if (problem != null || isFlushBlocked) {
            throw pausedException();
        }
    }

    /** Call it before a flush is applied. Once it has thrown, it holds the flush back until the other primary is demoted. */
    public synchronized void checkBeforeFlush() throws RetryLaterException, InterruptedException {
        poll();
        if (problem != null || isFlushBlocked) {
            throw blockFlush();
        }
    }

    /**
     * The check for a key-by-key copy, which sees a flush only as missing keys. Call it between reading values and writing them.
     *
     * @param hasMissingKeys whether some keys were missing at the source, and would be deleted in the target
     * @throws RetryLaterException while the followed server is abandoned, if it may have been flushed since
     */
    public void checkNotFlushed(boolean hasMissingKeys) throws RetryLaterException, InterruptedException {
        boolean needsPoll = problem != null || isFlushBlocked || (hasMissingKeys && isStandalone());
        if (!needsPoll) {
            return;
        }
        synchronized (this) {
            poll();
            // Block until the other primary is gone if a flush was seen. After an address move the followed server
            // cannot be queried, so missing keys count as a flush.
            if (isFlushBlocked
                    || (hasMissingKeys && addressHasMoved)
                    || pairs.values().stream().anyMatch(pair -> pair.policy.isFlushed())) {
                throw blockFlush();
            }
            // If the server's counters cannot show a flush, pause only while it is abandoned.
            if (hasMissingKeys
                    && pairs.values().stream()
                            .anyMatch(pair -> pair.policy.isAbandoned() && !pair.followedProbe.canDetectFlushes())) {
                throw pausedException();
            }
        }
    }

    private RetryLaterException blockFlush() {
        isFlushBlocked = true;
        return pausedException();
    }

    private RetryLaterException pausedException() {
        return new RetryLaterException(
                Message.of("sync.source.flush-blocked", problem != null ? problem : Message.of("sync.source.flushed")));
    }

    /** Its connections end with the {@link ServerAccess}. */
    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
