package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.AbandonmentPolicy.Activity;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.internal.InfoText;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the source's address has moved: new connections reach another primary, which gets writes, while the copy's open connections
 * stay with the former, now abandoned, one. One thread polls, and any may read the result.
 */
public final class AddressMoveDetector {

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** An address that has led elsewhere and back so often belongs to a load balancer. */
    private static final int MAX_RETURNS = 2;

    private final SourceNodes connections;
    private AbandonmentPolicy policy = new AbandonmentPolicy();
    private WriteProbe probe;
    private long lastPollNanos;
    private @Nullable String followedRunId;
    private int returns;
    private volatile @Nullable String otherRunId;
    private volatile @Nullable String abandonedRunId;

    /** @param connections not shared, since each poll needs a new connection */
    AddressMoveDetector(SourceNodes connections, long nowNanos) {
        this.connections = connections;
        this.probe = new WriteProbe(connections, null);
        this.lastPollNanos = nowNanos;
    }

    void pollIfDue(Node followed, long nowNanos) throws InterruptedException {
        String runId = followed.runId();
        if (runId == null || !followed.reachable() || nowNanos - lastPollNanos < INTERVAL_NANOS) {
            return;
        }
        lastPollNanos = nowNanos;
        if (!runId.equals(followedRunId)) {
            returns = 0;
            reset(runId);
        }
        Activity activity = Activity.UNREACHABLE;
        try (connections) {
            String reachedRunId = otherServer(connections.connectionTo(followed), runId)
                    .map(info -> info.field("run_id"))
                    .orElse(null);
            if (reachedRunId == null || returns >= MAX_RETURNS) {
                returns += otherRunId == null ? 0 : 1;
                reset(runId);
            } else if (!reachedRunId.equals(otherRunId)) {
                reset(runId);
                otherRunId = reachedRunId;
            } else {
                activity = probe.poll(followed);
            }
        } catch (RetryLaterException | OperatorNeededException e) {
            // The policy ends the verdict if this lasts.
        }
        policy.update(activity, Activity.UNREACHABLE, nowNanos);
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
        probe = new WriteProbe(connections, null);
    }

    boolean isAbandoned(Node followed) {
        return followed.runId() != null && followed.runId().equals(abandonedRunId);
    }

    /** Whether the last connection that succeeded reached another server. */
    boolean leadsElsewhere() {
        return otherRunId != null;
    }
}
