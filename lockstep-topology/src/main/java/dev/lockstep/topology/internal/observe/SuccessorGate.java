package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.CutOverMarks;
import dev.lockstep.topology.internal.probe.DataInspection;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.SentinelProbe;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a client follows its addresses to servers that it does not know. It does, unless they hold the data of another
 * deployment. Confined to the watcher's thread; never blocks.
 */
final class SuccessorGate {
    /* Redis keeps no ID through a restart, so time tells a successor from a stranger. Servers succeed the known ones if they had no data
     * while those still answered: they have started since, with or without data, or were empty then. Being empty now would not do, because
     * the first client that follows fills them. Servers with older data need a cut-over mark that names the known deployment. */

    /** Servers report times in whole seconds. */
    private static final long CLOCK_TOLERANCE_NANOS = Duration.ofSeconds(2).toNanos();

    /** In a rolling update, a single server's replacement gets writes for as long as Kubernetes gives the old pod to end. */
    private static final long ROLLING_UPDATE_NANOS = Duration.ofSeconds(30).toNanos();

    private static final long RETRY_NANOS = Duration.ofMillis(200).toNanos();
    private static final long REINSPECT_NANOS = Duration.ofSeconds(2).toNanos();
    private static final long VALID_NANOS = Duration.ofSeconds(10).toNanos();

    /** The inspections of one address. */
    private static final class Candidate {
        boolean inFlight;
        boolean attempted;
        long endedAtNanos;

        /** Null if the last one has failed. */
        @Nullable
        DataInspection result;
    }

    private final ProbeContext context;
    private final Map<NodeAddress, Candidate> candidates = new HashMap<>();

    /** These grow by one entry per restart or failover. */
    private final Set<String> ownRunIds = new HashSet<>();

    private final Set<String> ownReplicationIds = new HashSet<>();
    private final Set<NodeAddress> ownAddresses = new HashSet<>();

    /** The processes that have shown older data. A later sample may miss it. */
    private final Set<String> strangerRunIds = new HashSet<>();

    private Collection<ShardTracker> shards = List.of();
    private String refusal = "";
    private long refusedAtNanos;

    SuccessorGate(ProbeContext context) {
        this.context = context;
        ownAddresses.addAll(context.deployment().seeds());
    }

    /** Records the servers of the deployment that is followed now. */
    void remember(Collection<ShardTracker> trackers, List<SentinelProbe> sentinels) {
        shards = trackers;
        for (ShardTracker shard : trackers) {
            String replicationId = shard.acceptedReplicationId();
            if (shard.hasReachablePrimary() && !replicationId.isEmpty()) {
                ownReplicationIds.add(replicationId);
                sentinels.forEach(sentinel -> ownAddresses.add(sentinel.address()));
                for (NodeProbe member : shard.members()) {
                    String runId = member.runId();
                    if (runId != null && replicationId.equals(member.state().replicationId())) {
                        ownRunIds.add(runId);
                        ownAddresses.add(member.address());
                    }
                }
            }
        }
    }

    /** Whether this primary may take the place of the accepted one. False until that is known. */
    boolean admits(NodeProbe primary, Collection<NodeProbe> members) {
        String replicationId = primary.state().replicationId();
        Long startedAtNanos = primary.startedAtNanos();
        return replicationId == null
                || startedAtNanos == null
                || isAfterLastAnswer(startedAtNanos)
                || isOwnHistory(replicationId)
                || members.stream()
                        .anyMatch(member -> ownRunIds.contains(member.runId())
                                && replicationId.equals(member.state().replicationId()))
                || admits(List.of(primary.address()), primary.runId(), /* ranBeside= */ false);
    }

    /**
     * Whether the Sentinel group or cluster with these primaries may take the place of the known one. False until that is known.
     *
     * @param ranBeside whether both have answered at the same time
     */
    boolean admits(List<NodeAddress> primaries, boolean ranBeside) {
        return admits(primaries, null, ranBeside);
    }

    private boolean admits(List<NodeAddress> primaries, @Nullable String expectedRunId, boolean ranBeside) {
        if (!context.purpose().routesCalls()) {
            return true;
        }
        long nowNanos = context.nanoClock().getAsLong();
        candidates.values().removeIf(each -> !each.inFlight && nowNanos - each.endedAtNanos > VALID_NANOS);
        Map<NodeAddress, DataInspection> results = new HashMap<>();
        boolean complete = true;
        for (NodeAddress address : primaries) {
            Candidate candidate = candidates.computeIfAbsent(address, _ -> new Candidate());
            DataInspection result = candidate.result;
            boolean usable = result != null && (expectedRunId == null || expectedRunId.equals(result.runId()));
            if (result != null && usable) {
                results.put(address, result);
            }
            complete &= candidate.attempted;
            if (!candidate.attempted || nowNanos - candidate.endedAtNanos >= (usable ? REINSPECT_NANOS : RETRY_NANOS)) {
                inspect(address, candidate);
            }
        }
        if (!complete || results.isEmpty()) {
            return false;
        }
        List<NodeAddress> strangers = results.entrySet().stream()
                .filter(entry -> hasForeignData(entry.getValue(), ranBeside))
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
        if (strangers.isEmpty() || results.values().stream().anyMatch(this::hasMarkOfOwnDeployment)) {
            candidates.clear();
            return true;
        }
        refuse("The address now leads to another deployment: " + strangers
                + " had unrelated data while the previous one"
                + " still answered, and no cut-over from that one is recorded there. If this is a mistake, correct the URI"
                + " or its DNS records. To use the other deployment, restart this process");
        return false;
    }

    private void inspect(NodeAddress address, Candidate candidate) {
        if (candidate.inFlight) {
            return;
        }
        candidate.inFlight = true;
        var _ = DataInspection.of(address, context)
                .whenComplete((result, _) -> context.executor().execute(() -> onInspected(candidate, result)));
    }

    private void onInspected(Candidate candidate, @Nullable DataInspection result) {
        candidate.inFlight = false;
        candidate.attempted = true;
        candidate.endedAtNanos = context.nanoClock().getAsLong();
        candidate.result = result;
        String runId = result == null ? null : result.runId();
        if (result != null
                && runId != null
                && !isAfterLastAnswer(candidate.endedAtNanos - result.dataAge().toNanos())) {
            strangerRunIds.add(runId);
        }
    }

    private boolean hasForeignData(DataInspection server, boolean ranBeside) {
        return server.keyCount() > 0
                && !ownRunIds.contains(server.runId())
                && (ranBeside || strangerRunIds.contains(server.runId()));
    }

    /** The shards of a cluster may have ended one after another, so the first counts. */
    private boolean isAfterLastAnswer(long atNanos) {
        long toleranceNanos = context.deployment().mode() == Deployment.Mode.STANDALONE
                ? ROLLING_UPDATE_NANOS
                : CLOCK_TOLERANCE_NANOS;
        return shards.stream()
                .anyMatch(shard ->
                        shard.acceptedAddress() != null && atNanos - shard.answeredAtNanos() >= -toleranceNanos);
    }

    private boolean isOwnHistory(String replicationId) {
        return ownReplicationIds.stream().anyMatch(own -> context.histories().areRelated(own, replicationId));
    }

    private boolean hasMarkOfOwnDeployment(DataInspection server) {
        return server.cutOverMarks().stream().anyMatch(mark -> {
            List<String> replicationIds = CutOverMarks.replicationIdsOf(mark);
            return replicationIds.isEmpty()
                    ? namesOwnAddress(mark)
                    : replicationIds.stream().anyMatch(this::isOwnHistory);
        });
    }

    private boolean namesOwnAddress(String mark) {
        List<String> words = List.of(mark.split("[ /@,?#]", -1));
        return ownAddresses.stream().map(NodeAddress::toString).anyMatch(words::contains);
    }

    /** Records why calls wait although a primary answers, and logs each new reason. */
    void refuse(String reason) {
        if (!reason.equals(refusal())) {
            Shards.warnings(context).accept(reason);
        }
        refusal = reason;
        refusedAtNanos = context.nanoClock().getAsLong();
    }

    /** Empty unless a server has just been refused. */
    String refusal() {
        return context.nanoClock().getAsLong() - refusedAtNanos < VALID_NANOS ? refusal : "";
    }
}
