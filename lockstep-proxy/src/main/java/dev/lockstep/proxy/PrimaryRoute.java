package dev.lockstep.proxy;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.Hosts;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Follows the topology, and decides whether and where connections may go. */
final class PrimaryRoute {
    private static final Logger LOG = LoggerFactory.getLogger(PrimaryRoute.class);
    private static final long MIN_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long REFUSED_RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long CONNECT_FAILURE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final PrimaryVerifier.Context context;
    private final TopologyWatcher watcher;
    private final Runnable onChange;
    private final CompletableFuture<NodeAddress> firstPrimary = new CompletableFuture<>();

    private FailoverPause failoverPause = new FailoverPause();
    private @Nullable String runId;
    private @Nullable String replicationId;
    private @Nullable NodeAddress previousAddress;
    private @Nullable PrimaryVerifier verifier;
    private long verifierStartedAtNanos;
    private @Nullable Throwable verifierFailure;
    private @Nullable NodeAddress available;
    private boolean paused;
    private long primaryChanges;
    private volatile String problem = "";
    private @Nullable ConnectFailure connectFailure;
    private volatile @Nullable String connectProblem;

    /** When the connects to the primary began to fail, and when one last did. */
    private record ConnectFailure(long firstNanos, long lastNanos) {}

    /** @param onChange asks for a call of {@link #update} */
    PrimaryRoute(PrimaryVerifier.Context context, Runnable onChange) {
        this.context = context;
        this.watcher = context.watcher();
        this.onChange = onChange;
    }

    /** Reads the latest topology. Returns whether the established connections must be closed. */
    boolean update(long nowNanos) {
        Node primary = watcher.current().shards().getFirst().primary();
        if (primary == null) {
            close();
            String refusal = watcher.problem();
            setUnavailable("No server is confirmed as the primary"
                    + (refusal.isEmpty() ? successorProblems() : ". " + refusal));
            return true;
        }
        NodeAddress address = primary.address();
        boolean replaced = primary.runId() != null && !primary.runId().equals(runId);
        if (replaced) {
            close();
            warnIfDataMayBeOlder(primary);
            primaryChanges += runId == null ? 0 : 1;
            runId = primary.runId();
            previousAddress = address;
            failoverPause = new FailoverPause();
        }
        ReplicationInfo info = primary.info();
        replicationId = info == null ? replicationId : info.position().replicationId();
        boolean unfit = verifier != null && verifier.isUnfit();
        renewVerifier(primary, nowNanos);
        boolean isolated = watcher.deployment().holdWhenIsolated() && address.equals(watcher.isolatedPrimary());
        paused = failoverPause.update(
                        watcher.sentinels(), named -> watcher.known(named).equals(address), nowNanos)
                || isolated;
        if (paused) {
            setUnavailable(
                    isolated
                            ? "The primary " + address + " may be cut off by a network partition"
                            : "The sentinels are failing over " + address);
        } else if (!primary.reachable() && (verifier == null || !verifier.isBusy())) {
            setUnavailable(
                    "The primary " + address + " failed its health check: " + primary.problem() + successorProblems());
        } else if (verifier != null && verifier.isVerified()) {
            setAvailable(address, verifier);
            if (connectFailure != null && nowNanos - connectFailure.lastNanos > CONNECT_FAILURE_NANOS) {
                onConnectSucceeded(); // no client waits any more, so nothing would show the end of the fault
            }
        } else if (verifierFailure == null) {
            available = null;
        } else {
            setUnavailable("The primary " + address + " cannot be used: " + Causes.rootMessage(verifierFailure));
            if (verifierFailure instanceof ProxyException) {
                firstPrimary.completeExceptionally(verifierFailure);
            }
        }
        return replaced || unfit;
    }

    /** What keeps the proxy from finding the next primary. In a lasting outage that is the cause, and not the dead primary. */
    private String successorProblems() {
        StringBuilder problems = new StringBuilder();
        for (Node replica : watcher.current().shards().getFirst().replicas()) {
            if (replica.promotable() && replica.wasProbed() && !replica.reachable()) {
                problems.append(". Replica " + replica.address() + " failed its health check: " + replica.problem());
            }
        }
        String sentinels = RiskMonitor.sentinelProblem(watcher.sentinels());
        return sentinels == null ? problems.toString() : problems + ". " + sentinels;
    }

    private void warnIfDataMayBeOlder(Node primary) {
        ReplicationInfo info = primary.info();
        if (primary.address().equals(previousAddress)) {
            LOG.warn("The primary {} has restarted, and has only the data that it had saved to disk", previousAddress);
        } else if (replicationId != null && info != null && !replicationId.equals(info.parentReplicationId())) {
            LOG.warn(
                    "The new primary {} has a different replication history than the previous primary, so recent"
                            + " writes may be missing",
                    primary.address());
        }
    }

    private void renewVerifier(Node primary, long nowNanos) {
        if (verifier != null) {
            if (!verifier.hasEnded()) {
                return;
            }
            verifierFailure = verifier.failure();
            long retryNanos = verifierFailure instanceof ProxyException
                    ? REFUSED_RETRY_NANOS
                    : Math.max(MIN_RETRY_NANOS, watcher.dialPause());
            if (!primary.reachable() || nowNanos - verifierStartedAtNanos < retryNanos) {
                return;
            }
            verifier.close();
            watcher.suspect(primary.address(), "the proxy's control connection was closed");
        }
        if (runId != null) {
            verifierStartedAtNanos = nowNanos;
            verifier = new PrimaryVerifier(context, primary.address(), runId, onChange);
        }
    }

    private void setAvailable(NodeAddress address, PrimaryVerifier verified) {
        if (!address.equals(available)) {
            LOG.info(
                    "Routing connections to {}{}",
                    address,
                    Hosts.isIpLiteral(address.host()) ? "" : ", at " + verified.reachedAddress());
            onConnectSucceeded();
            available = address;
            problem = "";
            firstPrimary.complete(address);
        }
    }

    private void setUnavailable(String reason) {
        if (!reason.equals(problem) && firstPrimary.isDone() && !firstPrimary.isCompletedExceptionally()) {
            LOG.warn("{}. New connections are held until a primary is available", reason);
        }
        available = null;
        problem = reason;
    }

    /** The primary counts as unavailable once connects have failed for a while. Relays go on trying. */
    void onConnectFailed(Throwable cause, long nowNanos) {
        connectFailure = new ConnectFailure(connectFailure == null ? nowNanos : connectFailure.firstNanos, nowNanos);
        if (available != null
                && connectProblem == null
                && nowNanos - connectFailure.firstNanos > CONNECT_FAILURE_NANOS) {
            connectProblem = LoginCheck.takesNoConnections(available, Causes.rootMessage(cause));
            LOG.warn("{}. New connections are held in the meantime", connectProblem);
        }
    }

    void onConnectSucceeded() {
        connectFailure = null;
        connectProblem = null;
    }

    /** Where new connections go; null if they must wait. */
    @Nullable
    PrimaryVerifier target() {
        return available != null && verifier != null && verifier.isVerified() ? verifier : null;
    }

    /** As {@link PrimaryVerifier#confirm}, for an established connection. */
    void confirm(Consumer<Boolean> result) {
        if (verifier == null) {
            result.accept(false);
        } else {
            verifier.confirm(result);
        }
    }

    @Nullable
    NodeAddress available() {
        return connectProblem == null ? available : null;
    }

    /** Whether established connections hold their requests back. */
    boolean isPaused() {
        return paused;
    }

    long primaryChanges() {
        return primaryChanges;
    }

    /** Fails if the settings forbid the use of the first primary. Thread-safe. */
    Future<NodeAddress> firstPrimary() {
        return firstPrimary;
    }

    /** Why new connections wait. Thread-safe. */
    String problem() {
        String connectError = connectProblem;
        return connectError != null && problem.isEmpty() ? connectError : problem;
    }

    void close() {
        PrimaryVerifier closing = verifier;
        verifier = null;
        verifierFailure = null;
        if (closing != null) {
            closing.close();
        }
    }
}
