package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.connect.Problem;
import dev.lockstep.topology.internal.decide.AnnouncedAddress;
import dev.lockstep.topology.internal.decide.Evidence;
import dev.lockstep.topology.internal.decide.ForeignServers;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.NodeState;
import dev.lockstep.topology.internal.decide.PrimaryBelief;
import dev.lockstep.topology.internal.decide.PrimaryDecision;
import dev.lockstep.topology.internal.decide.ReplicationAddresses;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state of one shard under observation: the probes of its members, and the accepted primary.
 *
 * <p>The caller supplies the members and the primaries that witnesses name. This class decides how often the members are polled, and
 * which primary to accept. Belongs to the watcher's thread and never waits.
 */
final class ShardWatch {

    /** Keeps its released name: the CLI, and perhaps users, set the level of the outage warnings by it. */
    private static final Logger LOG = LoggerFactory.getLogger("dev.lockstep.topology.ShardWatch");

    /** Some decisions wait for time to pass, and calls may begin to wait. */
    private static final long LONGEST_WAIT_IN_OUTAGE = Duration.ofMillis(100).toNanos();
    /** A new JVM needs seconds until it has polled every server; that is no outage yet. */
    private static final long PATIENCE_AT_START = Duration.ofSeconds(5).toNanos();

    /** A server that never had a replica has hardly any rival, and its restart should not wait long. */
    private static final int LANDINGS_IF_ALONE = 4;

    /** The better primary may be gone, if its report was late. */
    private static final int LANDINGS_IF_SEEKING = 15;

    private final String name;
    private final ProbeContext context;
    private final Supplier<Diagnosis> diagnosis;
    private final Map<NodeAddress, NodeProbe> members = new LinkedHashMap<>();
    private final long startedAt;
    private final ForeignServers foreign = new ForeignServers();
    private final Outage outage = new Outage();
    private PrimaryBelief belief = PrimaryBelief.NONE;
    /** The run ID of the accepted primary, and whether any has listed a replica. */
    private @Nullable String process;

    private boolean hadReplicas;
    /** Whether a connection has found a better primary at the address, which the probe has yet to find. */
    private boolean seeking;
    /** Of the last primary that was asked. */
    private Map<Promise, String> unkept = Map.of();

    /** @param diagnosis of the whole deployment */
    ShardWatch(String name, ProbeContext context, Supplier<Diagnosis> diagnosis) {
        this.name = name;
        this.context = context;
        this.diagnosis = diagnosis;
        this.startedAt = context.clock().getAsLong();
    }

    void members(Collection<NodeProbe> probes) {
        members.clear();
        probes.forEach(probe -> members.put(probe.address(), probe));
    }

    Collection<NodeProbe> members() {
        return members.values();
    }

    /** Runs the members' probes. Returns when to call again, in nanoseconds of the clock. */
    long observe(long now) {
        boolean urgent = urgent();
        long due = urgent ? now + LONGEST_WAIT_IN_OUTAGE : Long.MAX_VALUE;
        for (NodeProbe probe : members.values()) {
            due = Math.min(due, probe.duty(now, urgent ? inOutage(probe, now) : context.atRest(), urgent));
        }
        return due;
    }

    /** The nanoseconds between two polls of a node while this shard is {@link #urgent}. */
    long inOutage(NodeProbe probe, long now) {
        long away = now - (belief.primary() == null ? startedAt : belief.verifiedAt());
        return context.pace().inOutage(context.deployment(), away, probe.connections());
    }

    /** Whether a primary is accepted, and answers. */
    boolean hasPrimary() {
        NodeProbe probe = members.get(belief.usable());
        return probe != null && probe.state().answersAsPrimary();
    }

    /** Takes what a new connection to the address has found. Returns whether that is the primary's successor. */
    boolean isSucceeded(NodeAddress address, ReplicationInfo seen, long now) {
        context.histories().learn(seen);
        String history = seen.position().history();
        boolean succeeded = address.equals(belief.primary())
                && seen.role() == Role.PRIMARY
                && context.histories().descends(history, belief.history());
        if (succeeded) {
            prefer(seen, now);
        }
        return succeeded;
    }

    /** See {@link Topology#unkeptPromises()}. */
    Map<Promise, String> unkept() {
        NodeProbe primary = hasPrimary() ? members.get(belief.usable()) : null;
        Map<Promise, String> ofPrimary = primary == null ? null : primary.unkept();
        if (primary != null && ofPrimary != null) {
            unkept = new EnumMap<>(Promise.class);
            if (hasOnlyHiddenReplicas(primary)) {
                unkept.put(
                        Promise.REPLICA_READS, "no replica answers this process at the address that the primary lists");
            }
            unkept.putAll(ofPrimary);
        }
        return unkept;
    }

    private boolean hasOnlyHiddenReplicas(NodeProbe primary) {
        ReplicationInfo leads = primary.info();
        return leads != null
                && members.values().stream()
                        .allMatch(other ->
                                other == primary || (other.tried() && !other.heard()) || foreign.has(other.address()))
                && members.values().stream()
                        .anyMatch(other -> (other.unheard() || foreign.has(other.address()))
                                && ReplicationAddresses.lists(leads, other.address()));
    }

    /** Whether the primary is missing, silent, demoted or suspected. */
    boolean urgent() {
        NodeAddress primary = belief.usable();
        NodeProbe probe = primary == null ? null : members.get(primary);
        return probe == null || probe.suspected() || !probe.state().answersAsPrimary();
    }

    /** Decides on the primary; see {@link Evidence}. Returns whether the nodes to poll, or their interval, have changed. */
    boolean decide(
            List<NamedPrimary> words, int witnesses, boolean strangers, boolean calm, boolean settled, long now) {
        Map<NodeAddress, NodeState> states = new HashMap<>();
        members.forEach((address, probe) -> states.put(address, probe.state()));
        PrimaryBelief before = belief;
        Evidence evidence = new Evidence(
                states,
                words,
                witnesses,
                strangers,
                calm,
                settled,
                context.histories(),
                context.isSeed(belief.primary()),
                isOtherProcess(),
                mayLeadElsewhere());
        PrimaryDecision decision = PrimaryDecision.of(before, evidence, now);
        belief = decision.belief();
        NodeProbe primary = hasPrimary() ? members.get(belief.usable()) : null;
        if (primary != null) {
            ReplicationInfo info = primary.info();
            process = primary.runId();
            seeking = false;
            if (info != null && context.deployment().mode() == Deployment.Mode.STANDALONE) {
                foreign.judge(primary.state(), announced(), context.histories());
            }
            hadReplicas |= hasReplicas(primary);
        }
        tell(before, decision);
        tellOutage(before, now);
        return !belief.equals(before) && (decision.why() != null || belief.demoted() != before.demoted());
    }

    /** The members whose addresses the user has not given. */
    private List<NodeState> announced() {
        return members.values().stream()
                .filter(probe -> !context.deployment().seeds().contains(probe.address()))
                .map(NodeProbe::state)
                .toList();
    }

    /** See {@link Evidence#mayLeadElsewhere}. A server that replicas follow is hardly a stray. */
    private boolean mayLeadElsewhere() {
        NodeProbe probe = members.get(belief.primary());
        int landings =
                seeking ? LANDINGS_IF_SEEKING : hadReplicas ? NodeProbe.LANDINGS_OF_ONE_SERVER : LANDINGS_IF_ALONE;
        return probe != null && isOtherProcess() && !probe.hasLanded(landings) && !hasReplicas(probe);
    }

    private boolean isOtherProcess() {
        NodeProbe probe = members.get(belief.primary());
        return probe != null
                && context.isSeed(probe.address())
                && (seeking || process == null || !process.equals(probe.runId()));
    }

    private static boolean hasReplicas(NodeProbe primary) {
        ReplicationInfo info = primary.info();
        return info != null && !info.replicas().isEmpty();
    }

    /** Makes the probe seek the primary of this history, which a connection has found at the same address. */
    void prefer(ReplicationInfo better, long now) {
        LOG.info(
                "Shard {}: {} leads to another primary now, of history {}",
                name,
                belief.primary(),
                better.position().history());
        belief = belief.succeededBy(better.position().history(), now);
        seeking = true;
        members.values().forEach(NodeProbe::countLandingsAnew);
    }

    private void tell(PrimaryBelief before, PrimaryDecision decision) {
        PrimaryBelief after = decision.belief();
        if (decision.why() != null && before.primary() == null) {
            LOG.info("Shard {}: the primary is {}", name, after.primary());
        } else if (decision.goesBack()) {
            LOG.warn(
                    "Shard {}: calls go to {} again, although {}. The writes since that failover are missing there",
                    name,
                    after.primary(),
                    decision.why());
        } else if (decision.why() != null) {
            LOG.info(
                    "Shard {}: {} is the primary now, and no longer {}: {}",
                    name,
                    after.primary(),
                    before.primary(),
                    decision.why());
        } else if (after.demoted() && !before.demoted()) {
            LOG.info("Shard {}: {} {}; no primary is known", name, after.primary(), whyDemoted());
        } else if (!after.history().equals(before.history())) {
            LOG.debug("Shard {}: primary {} has a new history {}", name, after.primary(), after.history());
        }
    }

    private String whyDemoted() {
        NodeProbe probe = members.get(belief.primary());
        return probe != null && probe.state().saysPrimary()
                ? "leads to a primary that a failover has replaced"
                : "says that it is a replica now";
    }

    private void tellOutage(PrimaryBelief before, long now) {
        if (before.primary() == null && belief.primary() == null && now - startedAt < PATIENCE_AT_START) {
            return;
        }
        NodeProbe probe = belief.primary() == null ? null : members.get(belief.primary());
        boolean answers = !belief.demoted() && probe != null && probe.state().answersAsPrimary();
        long lastSeen = before.primary() == null ? startedAt : before.verifiedAt();
        Outage.Line line = outage.look(answers, lastSeen, () -> trouble(probe), now);
        if (line != null && line.warning()) {
            LOG.warn("Shard {} {}", name, line.text());
        } else if (line != null) {
            LOG.info("Shard {} {}", name, line.text());
        }
    }

    /** Why there is no primary that answers, in words that follow the shard's name. */
    private String trouble(@Nullable NodeProbe primary) {
        if (belief.primary() == null) {
            return "has no primary yet, and calls to it wait: "
                    + diagnosis.get().exception().getMessage();
        }
        String others = "; no other has taken over";
        if (belief.demoted()) {
            return "has no primary: " + belief.primary() + " " + whyDemoted() + others + ", and calls to it wait";
        }
        Problem problem = primary == null ? null : primary.problem();
        String why = problem == null ? "it is not asked any more" : problem.text();
        return "has a primary that does not answer, " + belief.primary() + ": " + why + others;
    }

    /** Polls a member at once, and all members if it is the primary. */
    void suspect(NodeAddress address, String why, long now) {
        LOG.debug("{}: {} is suspected: {}", name, address, why);
        NodeProbe probe = members.get(address);
        if (probe != null) {
            probe.suspect(now);
        }
        if (address.equals(belief.primary())) {
            members.values().forEach(other -> other.suspect(now));
        }
    }

    /** Follows the primary to a new address. The map leads from old addresses to new ones. */
    void moved(Map<NodeAddress, NodeAddress> moved) {
        NodeAddress before = belief.primary();
        NodeAddress after = before == null ? null : moved.get(before);
        if (after != null && !after.equals(before)) {
            LOG.info("Shard {}: {} is reached as {} now", name, before, after);
            belief = belief.at(after);
        }
    }

    /** Whether every probe had the time to connect once. */
    boolean waited(long now) {
        return now - startedAt >= context.connectTimeout();
    }

    /** Whether every probe had the time to connect also from a JVM that has just started. */
    boolean waitedLong(long now) {
        return now - startedAt >= PATIENCE_AT_START;
    }

    /** The primary that was verified last, demoted or not; null before the first. */
    @Nullable
    NodeAddress believed() {
        return belief.primary();
    }

    boolean verified() {
        return belief.usable() != null;
    }

    Shard shard(List<SlotRange> slots) {
        NodeAddress primary = belief.usable();
        NodeProbe probe = primary == null ? null : members.get(primary);
        // One process may be listed under two addresses, a name and an IP: it is one copy of the data
        Set<String> processes = new HashSet<>();
        Node first = probe == null ? null : probe.node();
        if (first != null && first.runId() != null) {
            processes.add(first.runId()); // also if it is silent: demoted, it must not confirm its own last writes
        }
        ReplicationInfo leads = first == null || !first.reachable() ? null : first.info();
        List<Node> replicas = members.values().stream()
                .filter(other -> other != probe)
                .map(other -> foreign.has(other.address())
                        ? ForeignServers.hiddenAt(other.address())
                        : explained(other, distinct(other, processes), leads))
                .filter(Objects::nonNull)
                .sorted(Comparator.comparing(Node::address))
                .toList();
        return new Shard(name, slots, belief.epoch(), probe == null ? null : explained(probe, first, null), replicas);
    }

    private @Nullable Node explained(NodeProbe probe, @Nullable Node node, @Nullable ReplicationInfo leads) {
        return node == null || !probe.unheard() ? node : AnnouncedAddress.explained(node, leads, context.deployment());
    }

    /** The node, or null if it is reachable under another address too, which is among {@code processes}. */
    private static @Nullable Node distinct(NodeProbe probe, Set<String> processes) {
        Node node = probe.node();
        boolean known = node.reachable() && node.runId() != null && !processes.add(node.runId());
        return known ? null : node;
    }
}
