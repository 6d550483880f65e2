package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.internal.decide.DeploymentSelector;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.MemberList;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.PeerRoster;
import dev.lockstep.topology.internal.decide.SentinelContacts;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.SentinelProbe;
import dev.lockstep.topology.internal.probe.SentinelReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Discovers and polls all sentinels of one master name, starting from the seeds, and aggregates their reports. Each sentinel has a probe: a
 * polling connection that keeps its last report. Confined to the topology watcher's thread.
 *
 * <p>Sentinels may know one node by a host name or an IP address, so reported addresses are mapped to one canonical address before they are
 * compared.
 */
final class SentinelGroup {

    private static final Logger LOG = LoggerFactory.getLogger(SentinelGroup.class);

    private final List<NodeAddress> seeds;
    private final ProbeContext context;
    private final Map<NodeAddress, SentinelProbe> probes = new LinkedHashMap<>();
    /** The sentinels to poll: those listed now or within the last few seconds. */
    private final Membership membership = new Membership();

    private final DeploymentSelector selector;

    /** Where the last report came from another group. These sentinels are polled, but their reports do not count. */
    private final Set<NodeAddress> ignored = new HashSet<>();

    SentinelGroup(ProbeContext context, SuccessorGate gate) {
        this.context = context;
        this.seeds = context.deployment().seeds();
        this.selector = Shards.newSelector(
                context,
                (successor, ranBeside) -> gate.admits(
                        successor.stream()
                                .map(MemberList::primary)
                                .filter(Objects::nonNull)
                                .distinct()
                                .toList(),
                        ranBeside));
        seeds.forEach(this::add);
    }

    private void add(NodeAddress address) {
        probes.computeIfAbsent(address, a -> new SentinelProbe(a, context, this::pollNow));
    }

    /** Decides which sentinels belong to this group. Returns whether it is another group than before. */
    boolean select(Collection<NodeProbe> dataNodes, long nowNanos) {
        List<MemberList> lists = new ArrayList<>();
        for (SentinelProbe probe : probes.values()) {
            SentinelReport report = probe.lastReport();
            if (report == null || probe.isReachable()) {
                ignored.remove(probe.address());
            }
            if (report != null && probe.isReachable()) {
                lists.add(report.members(probe.address()));
            }
        }
        Set<String> runIds = dataNodes.stream()
                .filter(NodeProbe::isReachable)
                .map(NodeProbe::runId)
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
        boolean allAnswer = lists.size() == probes.size() && dataNodes.stream().allMatch(NodeProbe::isReachable);
        boolean switched = selector.update(
                new DeploymentSelector.Observations(lists, runIds, allAnswer, allAttempted()), nowNanos);
        ignored.addAll(selector.ignored());
        if (switched) {
            probes.keySet().forEach(membership::forget);
        }
        return switched;
    }

    DeploymentSelector selector() {
        return selector;
    }

    /** Updates the set of sentinels, and sends the polls that are due. Returns the time at which to call again. */
    long poll(long nowNanos, long intervalNanos) {
        discover(nowNanos);
        long dueNanos = Long.MAX_VALUE;
        for (SentinelProbe probe : probes.values()) {
            dueNanos = Math.min(dueNanos, probe.poll(nowNanos, intervalNanos, /* failoverSuspected= */ false));
        }
        return dueNanos;
    }

    private void discover(long nowNanos) {
        Map<String, NodeAddress> addressById = new LinkedHashMap<>();
        for (SentinelProbe probe : reachableProbes()) {
            if (probe.id() != null) {
                // Poll each sentinel at one address only; seeds are preferred.
                addressById.putIfAbsent(probe.id(), probe.address());
            }
        }
        Set<NodeAddress> listed = new HashSet<>(seeds);
        listed.addAll(addressById.values());
        for (SentinelReport report : currentReports()) {
            report.otherSentinels().forEach((id, address) -> listed.add(addressById.computeIfAbsent(id, _ -> address)));
        }
        // While no sentinel is reachable, the list is unreliable, so none is dropped.
        Set<NodeAddress> members = membership.update(listed, !reachableProbes().isEmpty(), nowNanos);
        for (NodeAddress address : listed) {
            if (!probes.containsKey(address)) {
                LOG.debug("Discovered sentinel {}", address);
                add(address);
            }
        }
        probes.values().removeIf(probe -> {
            boolean keep = members.contains(probe.address()) && !isAlias(probe, addressById);
            if (!keep) {
                LOG.debug("Removed sentinel {}", probe.address());
                probe.close();
            }
            return !keep;
        });
    }

    private boolean isAlias(SentinelProbe probe, Map<String, NodeAddress> addressById) {
        NodeAddress canonical = probe.id() == null ? null : addressById.get(probe.id());
        return canonical != null
                && !canonical.equals(probe.address())
                && !seeds.contains(probe.address())
                && !ignored.contains(probe.address());
    }

    private List<SentinelProbe> reachableProbes() {
        return probes().stream().filter(SentinelProbe::isReachable).toList();
    }

    private List<SentinelReport> currentReports() {
        return reachableProbes().stream()
                .map(SentinelProbe::lastReport)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Starts polling an unlisted sentinel. It is dropped again if it stays unreachable while others reply. */
    void introduce(NodeAddress sentinel, long nowNanos) {
        membership.update(Set.of(sentinel), /* authoritative= */ false, nowNanos);
        add(sentinel);
        selector.addFallbackSeed(sentinel);
    }

    void pollNow() {
        probes.values().forEach(SentinelProbe::pollNow);
    }

    List<NamedPrimary> namedPrimaries() {
        Map<String, NamedPrimary> namedPrimaries = new LinkedHashMap<>();
        for (SentinelProbe probe : reachableProbes()) {
            SentinelReport report = probe.lastReport();
            if (report != null && probe.id() != null) {
                NamedPrimary named = report.namedPrimary();
                namedPrimaries.put(
                        probe.id(), new NamedPrimary(context.aliases().canonical(named.primary()), named.epoch()));
            }
        }
        return new ArrayList<>(namedPrimaries.values());
    }

    /**
     * Whether no reachable sentinel flags the primary, for example as {@code disconnected}, {@code s_down} or {@code failover_in_progress}.
     */
    boolean isPrimaryUnflagged() {
        return currentReports().stream().allMatch(report -> report.flags().equals("master"));
    }

    /** How many sentinels there are: those that answer and those that they list. */
    int sentinelCount() {
        Set<String> ids = new HashSet<>();
        for (SentinelProbe probe : reachableProbes()) {
            SentinelReport report = probe.lastReport();
            if (report != null && probe.id() != null) {
                ids.add(probe.id());
                ids.addAll(report.otherSentinels().keySet());
            }
        }
        return ids.size();
    }

    /** Whether no sentinel would promote this replica: every known sentinel is reachable, and lists it with priority 0. */
    boolean wouldNeverPromote(NodeAddress replica) {
        List<SentinelProbe> reachable = reachableProbes();
        return !reachable.isEmpty()
                && reachable.size() >= sentinelCount()
                && reachable.stream().allMatch(probe -> {
                    SentinelReport report = probe.lastReport();
                    return report != null
                            && report.priorityZeroReplicas().stream()
                                    .map(context.aliases()::canonical)
                                    .anyMatch(replica::equals);
                });
    }

    /** The reports of the sentinels that answer, with canonical addresses. */
    List<PeerRoster.Report> peerReports() {
        List<PeerRoster.Report> reports = new ArrayList<>();
        for (SentinelProbe probe : reachableProbes()) {
            SentinelReport report = probe.lastReport();
            String id = probe.id();
            if (report != null && id != null) {
                Map<NodeAddress, Duration> downTimes = new HashMap<>();
                report.contacts()
                        .replicaDownTimes()
                        .forEach((replica, downTime) -> downTimes.merge(
                                context.aliases().canonical(replica),
                                downTime,
                                BinaryOperator.minBy(Comparator.<Duration>naturalOrder())));
                reports.add(new PeerRoster.Report(
                        id,
                        context.aliases().canonical(report.namedPrimary().primary()),
                        probe.reportPolledAtNanos(),
                        new SentinelContacts(report.contacts().peers(), downTimes)));
            }
        }
        return reports;
    }

    /** The nodes that are or may become the primary, by the last answer of each sentinel, reachable or not. */
    Set<NodeAddress> candidates() {
        Set<NodeAddress> nodes = new HashSet<>();
        for (SentinelProbe probe : probes()) {
            SentinelReport report = probe.lastReport();
            if (report != null) {
                nodes.add(context.aliases().canonical(report.namedPrimary().primary()));
                report.replicas().stream()
                        .filter(replica -> !report.priorityZeroReplicas().contains(replica))
                        .forEach(replica -> nodes.add(context.aliases().canonical(replica)));
            }
        }
        return nodes;
    }

    /** Every primary and replica that a reachable sentinel reports. */
    Set<NodeAddress> dataNodes() {
        Set<NodeAddress> nodes = new HashSet<>();
        for (SentinelReport report : currentReports()) {
            nodes.add(context.aliases().canonical(report.namedPrimary().primary()));
            report.replicas().forEach(replica -> nodes.add(context.aliases().canonical(replica)));
        }
        return nodes;
    }

    /**
     * The failover estimate for the longest {@code down-after-milliseconds} that any sentinel last reported; null before the first report.
     */
    @Nullable
    FailoverTiming failoverTiming() {
        return probes().stream()
                .map(SentinelProbe::lastReport)
                .filter(Objects::nonNull)
                .map(SentinelReport::downAfter)
                .filter(Objects::nonNull)
                .max(Comparator.naturalOrder())
                .map(FailoverEstimates::ofSentinel)
                .orElse(null);
    }

    /** Whether every sentinel has answered or failed. */
    boolean allAttempted() {
        return probes.values().stream().allMatch(SentinelProbe::wasAttempted);
    }

    List<SentinelProbe> probes() {
        return probes.values().stream()
                .filter(probe -> !ignored.contains(probe.address()))
                .toList();
    }

    List<SentinelView> views() {
        Set<NodeAddress> blank = new HashSet<>(selector.ignored());
        selector.strays().forEach(blank::remove);
        return probes.values().stream()
                .filter(probe -> !ignored.contains(probe.address()) || blank.contains(probe.address()))
                .map(SentinelProbe::view)
                .sorted(Comparator.comparing(SentinelView::address))
                .toList();
    }
}
