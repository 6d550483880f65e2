package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.source.AbandonmentPolicy.Activity;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that a copy or a backup follows a promoted replica, while the application writes to the former primary that the URI names.
 * It also detects that the URI's address has moved away from the followed server. Sentinels and a cluster demote a second primary, so
 * this concerns only a single server's URI. Thread-safe.
 */
public final class AbandonmentWatcher implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(AbandonmentWatcher.class);
    private static final long POLL_MILLIS = 500;
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    /** The state for one pair of primaries. */
    private final class PrimaryPair {
        final NodeAddress followed;
        final AbandonmentPolicy policy = new AbandonmentPolicy();
        final WriteProbe followedProbe = new WriteProbe(connections, null);
        final WriteProbe uriProbe;

        PrimaryPair(NodeAddress uriServer, NodeAddress followed) {
            this.followed = followed;
            this.uriProbe = new WriteProbe(connections, primaryRunIds.get(uriServer));
        }
    }

    private final ServerAccess source;
    private final String commandName;
    private final LongSupplier nanoClock;
    private final SourceNodes connections;
    private final AddressMoveDetector addressMoves;
    private final Thread thread = new Thread(this::pollUntilClosed, "lockstep-abandonment");

    /** By the address of the former primary. */
    private final Map<NodeAddress, PrimaryPair> pairs = new HashMap<>();

    /** The last process of each address that has been the followed primary, unless it was a replica since. */
    private final Map<NodeAddress, @Nullable String> primaryRunIds = new HashMap<>();

    private boolean addressHasMoved;
    private volatile @Nullable String problem;

    /** Outlasts the problem: if the application's server dies next, the target has the last copy of its data. */
    private volatile boolean isFlushBlocked;

    private AbandonmentWatcher(ServerAccess source, String commandName, LongSupplier nanoClock) {
        this.source = source;
        this.commandName = commandName;
        this.nanoClock = nanoClock;
        this.connections = new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT);
        this.addressMoves = new AddressMoveDetector(
                new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT), nanoClock.getAsLong());
    }

    /**
     * @param commandName what the messages tell the operator to restart
     * @param nanoClock monotonic nanoseconds
     */
    public static AbandonmentWatcher start(ServerAccess source, String commandName, LongSupplier nanoClock) {
        AbandonmentWatcher watcher = new AbandonmentWatcher(source, commandName, nanoClock);
        if (watcher.isStandalone()) {
            watcher.thread.setDaemon(true);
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
                pollBoth();
                Thread.sleep(POLL_MILLIS);
            }
        } catch (InterruptedException e) {
            // closed
        }
    }

    private void pollBoth() throws InterruptedException {
        try {
            Node followed = source.shards().get(0).primary();
            if (followed != null && source.deployment().seeds().contains(followed.address())) {
                addressMoves.pollIfDue(followed, nanoClock.getAsLong());
            }
            poll();
        } catch (RuntimeException e) { // one odd reply must not freeze the verdict
            LOG.warn("It could not be checked whether the source is abandoned: {}", e.toString());
        }
    }

    private synchronized void poll() throws InterruptedException {
        Shard shard = isStandalone() ? source.shards().get(0) : null;
        Node followed = shard == null ? null : shard.primary();
        if (shard == null || followed == null) {
            return; // the verdict stands until the next primary is known
        }
        List<Node> formerPrimaries = formerPrimaries(shard, followed);
        pairs.keySet().retainAll(formerPrimaries.stream().map(Node::address).toList());
        pairs.values().removeIf(pair -> !pair.followed.equals(followed.address()));
        addressHasMoved = addressMoves.isAbandoned(followed);
        String newProblem = addressHasMoved
                ? followed.address() + " now leads to another primary, whose writes this copy lacks. Restart "
                        + commandName + ", so that it follows the address"
                : null;
        for (Node former : formerPrimaries) {
            PrimaryPair pair =
                    pairs.computeIfAbsent(former.address(), address -> new PrimaryPair(address, followed.address()));
            if (former.reachable() || pair.policy.isAbandoned()) {
                Activity atFollowed = pair.followedProbe.poll(followed);
                Activity atFormer = pair.uriProbe.poll(former);
                pair.policy.update(atFormer, atFollowed, nanoClock.getAsLong());
                if (atFormer != Activity.UNREACHABLE) {
                    primaryRunIds.replace(former.address(), former.runId());
                }
            } else {
                pairs.remove(former.address()); // or a flush in the meantime would count as a later one
            }
            if (pair.policy.isAbandoned()) {
                newProblem = former.address() + " is still a primary, and has writes that this copy of "
                        + followed.address() + " lacks. If your application uses it, restart " + commandName
                        + ". If not, make it a replica";
            }
        }
        problem = newProblem;
        if (formerPrimaries.isEmpty() && !addressMoves.leadsElsewhere()) {
            isFlushBlocked = false;
        }
        if (pairs.isEmpty()) {
            connections.close();
        }
    }

    private List<Node> formerPrimaries(Shard shard, Node followed) {
        primaryRunIds.put(followed.address(), followed.runId());
        for (Node node : shard.replicas()) {
            if (node.info() != null && node.info().role() != Role.PRIMARY) {
                primaryRunIds.remove(node.address());
            }
        }
        List<NodeAddress> seeds = source.deployment().seeds();
        return ShardNodes.formerPrimaries(shard, seeds)
                // A URI may list a replica beside its primary, and somebody may have detached that replica.
                .filter(node -> !seeds.contains(followed.address()) || primaryRunIds.containsKey(node.address()))
                .filter(node -> node.runId() == null || !node.runId().equals(followed.runId()))
                .toList();
    }

    /** What was seen and what to do; null unless the followed server is abandoned. Never blocks. */
    public @Nullable String problem() {
        return problem;
    }

    /**
     * Call it before a snapshot is applied. It polls first.
     *
     * @throws RetryLaterException while the followed server is abandoned
     */
    public synchronized void checkNotAbandoned() throws RetryLaterException, InterruptedException {
        poll();
        if (problem != null || isFlushBlocked) {
            throw pausedException();
        }
    }

    /** The same before a flush, which then waits until the other primary is demoted. */
    public synchronized void checkBeforeFlush() throws RetryLaterException, InterruptedException {
        poll();
        if (problem != null || isFlushBlocked) {
            throw blockFlush();
        }
    }

    /**
     * For a copy that sees no commands. Call it between reading values and writing them.
     *
     * @param deletes whether some of the keys were missing
     * @throws RetryLaterException while the followed server is abandoned, if it may have been flushed since
     */
    public void checkNotFlushed(boolean deletes) throws RetryLaterException, InterruptedException {
        if (problem == null && !isFlushBlocked && !(deletes && isStandalone())) {
            return;
        }
        synchronized (this) {
            poll();
            // After a move, no new connection can ask the followed server about flushes.
            if (isFlushBlocked
                    || (deletes && addressHasMoved)
                    || pairs.values().stream().anyMatch(pair -> pair.policy.isFlushed())) {
                throw blockFlush();
            }
            if (deletes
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
                "the copy is paused, so that a flush does not empty the target: "
                        + (problem != null
                                ? problem
                                : "the source was flushed while another primary got the application's writes. To apply the flush, make that one a replica, or restart sync with the source's own address"));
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
