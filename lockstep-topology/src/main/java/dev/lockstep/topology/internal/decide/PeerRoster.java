package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which sentinels and replicas could still take part in a failover, for the {@link IsolationDetector}. Sentinels list a dead peer
 * for ever, so replaced pods would otherwise add up to what looks like the larger side of a partition. Confined to one thread; does no I/O.
 */
public final class PeerRoster {
    /* Silence alone proves nothing: sentinels that are cut off one after another still add up to a majority beyond the partition. So:
     *
     * - A silent sentinel is left out only if a new one has taken its place. The count never falls below the size of the group.
     *
     * - A silent replica is left out only if no counted sentinel would promote it. Sentinel skips a replica that had lost the primary more
     * than ten times down-after-milliseconds before that sentinel did. */

    private static final int MAX_LINK_DOWN_FACTOR = 10;

    /** So many sentinels are no minority of a usual group, which has three or five. */
    private static final int USUAL_GROUP_SIZE = 3;

    /**
     * The report of a sentinel that answers.
     *
     * @param primary the primary that it names
     */
    public record Report(String id, NodeAddress primary, long polledAtNanos, SentinelContacts contacts) {}

    /** When each counted sentinel was last heard from, by this process or by a sentinel that answers. */
    private final Map<String, Long> heardAtNanos = new HashMap<>();

    /** Kept even if no report lists them, since a sentinel that returns may. Grows by one entry per replaced pod. */
    private final Set<String> replacedIds = new HashSet<>();

    private final Map<NodeAddress, Long> replicaSeenAtNanos = new HashMap<>();

    /** The most sentinels that were in contact at once, since all counted ones last were. */
    private int groupSize = USUAL_GROUP_SIZE;

    private boolean sawWholeGroup;

    /**
     * Records the reports. Returns the time of the oldest confirmation of this primary; null if fewer than half of the counted sentinels
     * confirm it. Half is enough, because the others then lack the majority for a failover.
     */
    public @Nullable Long update(List<Report> reports, NodeAddress primary) {
        if (reports.isEmpty()) {
            return null;
        }
        Map<String, Long> listed = new HashMap<>();
        Set<String> inContact = new HashSet<>();
        Map<String, Long> confirmedAtNanos = new HashMap<>();
        for (Report report : reports) {
            report.contacts().peers().forEach((id, peer) -> {
                long helloAtNanos = report.polledAtNanos() - peer.sinceHello().toNanos();
                listed.merge(id, helloAtNanos, Math::max);
                if (peer.isInContact()) {
                    inContact.add(id);
                    // This process may reach only one sentinel, as through a load balancer.
                    if (report.primary().equals(primary)) {
                        confirmedAtNanos.merge(id, helloAtNanos, Math::max);
                    }
                }
            });
        }
        for (Report report : reports) {
            listed.merge(report.id(), report.polledAtNanos(), Math::max);
            inContact.add(report.id());
            confirmedAtNanos.remove(report.id());
            if (report.primary().equals(primary)) {
                confirmedAtNanos.put(report.id(), report.polledAtNanos());
            }
        }
        updateSentinels(listed, inContact, reports);
        updateReplicas(reports);
        return 2 * confirmedAtNanos.size() < heardAtNanos.size() ? null : Collections.min(confirmedAtNanos.values());
    }

    private void updateSentinels(Map<String, Long> listed, Set<String> inContact, List<Report> reports) {
        replacedIds.removeAll(inContact);
        heardAtNanos.clear();
        heardAtNanos.putAll(listed);
        heardAtNanos.keySet().removeAll(replacedIds);
        if (inContact.size() == heardAtNanos.size()) {
            sawWholeGroup = true;
            groupSize = inContact.size();
        }
        groupSize = Math.max(groupSize, inContact.size());
        boolean isMajority = sawWholeGroup ? 2 * inContact.size() > groupSize : inContact.size() >= USUAL_GROUP_SIZE;
        if (!isMajority && 2 * inContact.size() < heardAtNanos.size()) {
            return;
        }
        // A new sentinel takes the place of the one that fell silent last.
        List<String> replaced = heardAtNanos.entrySet().stream()
                .sorted(Map.Entry.comparingByValue(Comparator.reverseOrder()))
                .map(Map.Entry::getKey)
                .filter(id -> !inContact.contains(id) && (sawWholeGroup || isUnknownToAny(id, reports)))
                .limit(Math.max(0, heardAtNanos.size() - groupSize))
                .toList();
        replacedIds.addAll(replaced);
        replaced.forEach(heardAtNanos::remove);
    }

    /** Sentinels learn of each other by hello messages, so such a peer has been silent since before that sentinel joined. */
    private static boolean isUnknownToAny(String id, List<Report> reports) {
        return reports.stream().anyMatch(report -> !report.contacts().peers().containsKey(id));
    }

    private void updateReplicas(List<Report> reports) {
        Set<NodeAddress> listed = new HashSet<>();
        for (Report report : reports) {
            report.contacts().replicaDownTimes().forEach((replica, downTime) -> {
                listed.add(replica);
                onReplicaSeen(replica, report.polledAtNanos() - downTime.toNanos());
            });
        }
        replicaSeenAtNanos.keySet().retainAll(listed);
    }

    /** Records a sign of life of a replica. */
    public void onReplicaSeen(NodeAddress replica, long atNanos) {
        replicaSeenAtNanos.merge(replica, atNanos, Math::max);
    }

    /** Whether any counted sentinel might still promote this silent replica. */
    public boolean mayBePromoted(NodeAddress replica, Duration downAfter) {
        Long seenAtNanos = replicaSeenAtNanos.get(replica);
        long maxLinkDownNanos = MAX_LINK_DOWN_FACTOR * downAfter.toNanos();
        return seenAtNanos == null
                || heardAtNanos.values().stream().anyMatch(heard -> heard - seenAtNanos <= maxLinkDownNanos);
    }
}
