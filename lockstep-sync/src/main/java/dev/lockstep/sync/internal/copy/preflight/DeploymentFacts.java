package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Facts about both sides of a copy, found out before it begins. Immutable.
 *
 * @param sources the primaries of the source
 * @param targets the primaries of the target, first that of slot 0
 * @param isTargetSharded whether the target is a Redis Cluster
 * @param storedCopy the target's record of a copy
 * @param leaseHolder the process that copies to the target now; null if there is none
 * @param writeBytesPerSecond how many bytes the source writes, or {@link #NOT_MEASURED}
 */
record DeploymentFacts(
        List<ServerFacts> sources,
        List<ServerFacts> targets,
        boolean isTargetSharded,
        StoredCopy storedCopy,
        @Nullable String leaseHolder,
        long writeBytesPerSecond) {

    static final long NOT_MEASURED = -1;

    /**
     * The state of an earlier copy in the target.
     *
     * @param exists whether the target has a record of such a copy
     * @param selection the recorded text of that copy's key selection; null if there is none
     * @param metadataKeyCount how many keys with Lockstep's own state a copy has left in slot 0
     */
    record StoredCopy(boolean exists, @Nullable String selection, long metadataKeyCount) {
        static final StoredCopy NONE = new StoredCopy(false, null, 0);
    }

    /** Only what the servers report about themselves, which suffices for {@link PreflightChecks#fatal}. */
    static DeploymentFacts ofServers(List<ServerFacts> sources, List<ServerFacts> targets, boolean isTargetSharded) {
        return new DeploymentFacts(sources, targets, isTargetSharded, StoredCopy.NONE, null, NOT_MEASURED);
    }

    long sumAtSource(String field) {
        return sources.stream().mapToLong(server -> server.number(field)).sum();
    }

    long sumAtTarget(String field) {
        return targets.stream().mapToLong(server -> server.number(field)).sum();
    }
}
