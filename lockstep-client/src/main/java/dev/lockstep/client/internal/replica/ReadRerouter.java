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

/** Takes reads back from the lane of an unavailable primary, as soon as a replica may answer them. Thread-safe. */
final class ReadRerouter {

    private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Scheduler scheduler;
    private final PrimaryLane primary;
    private final Replicas replicas;
    private final AtomicBoolean scheduled = new AtomicBoolean();

    ReadRerouter(Scheduler scheduler, PrimaryLane primary, Replicas replicas) {
        this.scheduler = scheduler;
        this.primary = primary;
        this.replicas = replicas;
    }

    /** Reroutes the reads that are in flight on a silent link. Runs on its event loop. */
    void rerouteSent(NodeLink link) {
        long now = scheduler.now();
        for (Attempt attempt : link.abandon(each -> each.call != null && mayAbandon(each.call, link, now))) {
            Call call = Objects.requireNonNull(attempt.call);
            call.abandonedOn = link.address;
            replicas.reroute(call);
        }
    }

    private boolean mayAbandon(Call call, NodeLink link, long now) {
        // A KEYS may itself be what stalls the primary, and would then stall a replica too.
        return !link.address.equals(call.abandonedOn)
                && call.command.getType() != CommandType.KEYS
                && isCandidate(call)
                && isAnswerableNow(call, now);
    }

    /** Watches the held reads until none is left. */
    void watchHeld() {
        if (scheduled.compareAndSet(false, true)) {
            scheduler.later(INTERVAL_NANOS, this::rerouteHeld);
        }
    }

    private void rerouteHeld() {
        scheduled.set(false);
        long now = scheduler.now();
        primary.removeHeld(call -> {
                    if (!isCandidate(call)) {
                        return false;
                    }
                    watchHeld();
                    return isAnswerableNow(call, now);
                })
                .forEach(replicas::reroute);
    }

    private boolean isCandidate(Call call) {
        return !call.isDone() && !call.asking && replicas.accepts(call);
    }

    /** Backs off by a quarter of the call's age, since each try costs the replicas a request. */
    private boolean isAnswerableNow(Call call, long now) {
        long ageNanos = now - call.invokedAt;
        if (ageNanos < call.nextRerouteAgeNanos) {
            return false;
        }
        call.nextRerouteAgeNanos = ageNanos + ageNanos / 4;
        return replicas.hasFreshReplica(call);
    }
}
