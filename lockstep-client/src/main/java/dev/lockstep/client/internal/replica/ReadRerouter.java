package dev.lockstep.client.internal.replica;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Scheduler;
import io.lettuce.core.protocol.CommandType;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** Moves reads that are in flight to, or held for, an unavailable primary to a replica, as soon as one is fresh enough. Thread-safe. */
final class ReadRerouter {

    private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Scheduler scheduler;
    private final PrimaryLane primary;
    private final ReplicaRouter replicas;
    private final AtomicBoolean scheduled = new AtomicBoolean();

    ReadRerouter(Scheduler scheduler, PrimaryLane primary, ReplicaRouter replicas) {
        this.scheduler = scheduler;
        this.primary = primary;
        this.replicas = replicas;
    }

    /** Reroutes the reads in flight on an unresponsive connection. Runs on its event loop. */
    void rerouteSent(NodeLink link) {
        long nowNanos = scheduler.nowNanos();
        for (Attempt attempt : link.abandon(each -> each.call != null && mayAbandon(each.call, link, nowNanos))) {
            Call call = Objects.requireNonNull(attempt.call);
            call.replicaRead().onAbandoned(link.address);
            replicas.reroute(call);
        }
    }

    private boolean mayAbandon(Call call, NodeLink link, long nowNanos) {
        return isCandidate(call)
                && call.replicaRead().mayAbandon(link.address)
                && call.command.getType() != CommandType.KEYS // it would stall a replica too
                && isAnswerableNow(call, nowNanos);
    }

    /** Checks the held reads periodically until none is left. */
    void scheduleHeldCheck() {
        if (scheduled.compareAndSet(false, true)) {
            scheduler.schedule(INTERVAL_NANOS, this::rerouteHeld);
        }
    }

    private void rerouteHeld() {
        scheduled.set(false);
        long nowNanos = scheduler.nowNanos();
        primary.removeHeld(call -> {
                    if (!isCandidate(call)) {
                        return false;
                    }
                    scheduleHeldCheck();
                    return isAnswerableNow(call, nowNanos);
                })
                .forEach(replicas::reroute);
    }

    private boolean isCandidate(Call call) {
        // A read that follows an ASK redirect must go to the importing primary.
        return !call.isDone() && !call.needsAsking() && replicas.accepts(call);
    }

    private boolean isAnswerableNow(Call call, long nowNanos) {
        return call.replicaRead().tryStartReroute(nowNanos - call.invokedAtNanos) && replicas.hasFreshReplica(call);
    }
}
