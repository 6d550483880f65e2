package dev.lockstep.readthrough.internal.cache.gate;

import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.NearLease;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntPredicate;
import java.util.function.Supplier;

/**
 * The near-cache leases that this process needs. The methods do no I/O: they return the state to write to the gate.
 *
 * <p>A process that creates a cache writes the lease that it needs, even if that is 0. Any process that needs a longer one raises it again.
 * On close a process removes its own leases. So a lease stays while any process needs it or, if its process was killed, until the cache is
 * next created. A writer that evicts in a loop may also <em>suspend</em> a lease: set it to 0 for a while, so that it need not wait.
 */
final class NearLeaseRequests {

    private final Supplier<String> uniqueIds;
    private final Map<Integer, Integer> requiredMillisByLeaseId = new ConcurrentHashMap<>();
    /** The revisions that this process has written. Each change of a lease gets a unique revision, which thus identifies its author. */
    private final Set<String> ownRevisions = ConcurrentHashMap.newKeySet();

    private final Set<Integer> leaseIdsToSuspend = ConcurrentHashMap.newKeySet();

    NearLeaseRequests(Supplier<String> uniqueIds) {
        this.uniqueIds = uniqueIds;
    }

    /** Registers the lease of a newly created cache, and sets it in the state. */
    GateState request(GateState gate, int leaseId, int millis) {
        int requiredMillis = requiredMillisByLeaseId.merge(leaseId, millis, Math::max);
        return gate.leaseMillis(leaseId) == requiredMillis ? gate : withNewRevision(gate, leaseId, requiredMillis);
    }

    /** Notes a suspension for the next {@link #suspend}. Returns false if one is noted already. */
    boolean requestSuspension(int leaseId) {
        return leaseIdsToSuspend.add(leaseId);
    }

    /** Applies the requested suspensions. A request ends only when the state shows it, since writing the result may fail. */
    GateState suspend(GateState gate) {
        GateState next = gate;
        for (int leaseId : Set.copyOf(leaseIdsToSuspend)) {
            if (gate.leaseMillis(leaseId) == 0) {
                leaseIdsToSuspend.remove(leaseId);
            } else {
                next = next.withLease(NearLease.suspension(leaseId, uniqueIds.get()));
            }
        }
        return next;
    }

    /** Raises each lease that is shorter than this process needs, unless it is suspended. */
    GateState restore(GateState gate, IntPredicate isSuspended) {
        GateState next = gate;
        for (Map.Entry<Integer, Integer> required : requiredMillisByLeaseId.entrySet()) {
            if (next.leaseMillis(required.getKey()) < required.getValue() && !isSuspended.test(required.getKey())) {
                next = withNewRevision(next, required.getKey(), required.getValue());
            }
        }
        return next;
    }

    /** Sets the leases that this process wrote to 0. */
    GateState releaseAll(GateState gate) {
        requiredMillisByLeaseId.clear();
        GateState next = gate;
        for (NearLease lease : gate.leases()) {
            if (lease.millis() > 0 && ownRevisions.contains(lease.revision())) {
                next = withNewRevision(next, lease.leaseId(), 0);
            }
        }
        return next;
    }

    boolean hasWrittenAny() {
        return !ownRevisions.isEmpty();
    }

    private GateState withNewRevision(GateState gate, int leaseId, int millis) {
        // Forget replaced revisions, since each suspension ends with a new one.
        ownRevisions.retainAll(gate.leases().stream().map(NearLease::revision).toList());
        String revision = uniqueIds.get();
        ownRevisions.add(revision);
        return gate.withLease(new NearLease(leaseId, revision, millis));
    }
}
