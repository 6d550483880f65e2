package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.AbandonmentPolicy.Activity;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.internal.InfoText;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the source's address has moved: new connections reach another primary, which gets writes, while the copy's open connections
 * stay with the former, now abandoned, one. One thread polls, and any may read the result.
 */
public final class SourceMoveDetector {

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** An address that has switched to another server and back this often is assumed to be a load balancer, and is ignored. */
    private static final int MAX_SWITCH_BACKS = 2;

    private final SourceNodes connections;
    private AbandonmentPolicy policy = new AbandonmentPolicy();
    private WriteProbe probe;
    private long lastPollNanos;
    /** The run ID of the followed server, which the copy's open connections reach. */
    private @Nullable String followedRunId;

    private int switchBackCount;
    /** The run ID of the different server that new connections reach; null if there is none. */
    private volatile @Nullable String otherRunId;

    private volatile @Nullable String abandonedRunId;

    /** @param connections not shared, since each poll needs a new connection */
    SourceMoveDetector(SourceNodes connections, long nowNanos) {
        this.connections = connections;
        this.probe = new WriteProbe(connections, /* runId= */ null);
        this.lastPollNanos = nowNanos;
    }

    void pollIfDue(Node followed, long nowNanos) throws InterruptedException {
        String runId = followed.runId();
        if (runId == null || !followed.reachable() || nowNanos - lastPollNanos < INTERVAL_NANOS) {
            return;
        }
        lastPollNanos = nowNanos;
        if (!runId.equals(followedRunId)) {
            switchBackCount = 0;
            reset(runId);
        }
        Activity activity = Activity.UNREACHABLE;
        try (connections) {
            String reachedOtherRunId = otherServer(connections.connectionTo(followed), runId)
                    .map(info -> info.field("run_id"))
                    .orElse(null);
            if (reachedOtherRunId == null || switchBackCount >= MAX_SWITCH_BACKS) { // not moved, or a load balancer
                if (otherRunId != null) {
                    switchBackCount++;
                }
                reset(runId);
            } else if (!reachedOtherRunId.equals(otherRunId)) { // moved to a server that is new to us
                reset(runId);
                otherRunId = reachedOtherRunId;
            } else { // still at that other server, so look for writes there
                activity = probe.poll(followed);
            }
        } catch (RetryLaterException | OperatorNeededException e) {
            // Counts as unreachable. If that lasts, the policy clears the abandoned state.
        }
        // New connections cannot observe the followed server.
        policy.update(activity, /* followed= */ Activity.UNREACHABLE, nowNanos);
        abandonedRunId = policy.isAbandoned() ? runId : null;
    }

    /** The INFO of the server that a new connection has reached; empty if that is the process with this run ID. */
    public static Optional<InfoText> otherServer(ServerConnection fresh, String runId)
            throws RetryLaterException, InterruptedException {
        return Optional.of(fresh.call("INFO").info()).filter(info -> !runId.equals(info.field("run_id")));
    }

    private void reset(String runId) {
        followedRunId = runId;
        otherRunId = null;
        policy = new AbandonmentPolicy();
        probe = new WriteProbe(connections, /* runId= */ null);
    }

    boolean isAbandoned(Node followed) {
        return followed.runId() != null && followed.runId().equals(abandonedRunId);
    }

    /** Whether the last connection that succeeded reached another server. */
    boolean leadsElsewhere() {
        return otherRunId != null;
    }
}
