package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.SentinelAnswer;
import dev.lockstep.topology.internal.probe.SentinelProbe;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** All sentinels of one primary name: the seeds, and those that they list. Belongs to the watcher's thread. */
final class SentinelGroup {

    private static final Logger LOG = LoggerFactory.getLogger(SentinelGroup.class);

    private final List<NodeAddress> seeds;
    private final ProbeContext context;
    private final Map<NodeAddress, SentinelProbe> probes = new LinkedHashMap<>();
    private final Membership membership = new Membership();
    /** The ids of all sentinels that have named a verified primary, and of the sentinels that they listed. */
    private final Set<String> met = new HashSet<>();

    SentinelGroup(ProbeContext context) {
        this.context = context;
        this.seeds = context.deployment().seeds();
        seeds.forEach(this::add);
    }

    private void add(NodeAddress address) {
        probes.computeIfAbsent(address, a -> new SentinelProbe(a, context, this::pollNow));
    }

    /** Polls what is due and follows the lists. Returns when to call again. */
    long duty(long now, long interval) {
        discover(now);
        long due = Long.MAX_VALUE;
        for (SentinelProbe probe : probes.values()) {
            due = Math.min(due, probe.duty(now, interval, false));
        }
        return due;
    }

    private void discover(long now) {
        Map<String, NodeAddress> addressOf = new LinkedHashMap<>();
        for (SentinelProbe probe : probes.values()) {
            if (probe.id() != null && probe.reachable()) {
                // a sentinel that is probed under some address is not probed under another one too; seeds come first
                addressOf.putIfAbsent(probe.id(), probe.address());
            }
        }
        Set<NodeAddress> listed = new HashSet<>(seeds);
        listed.addAll(addressOf.values());
        for (SentinelAnswer answer : answers()) {
            answer.others().forEach((id, address) -> listed.add(addressOf.computeIfAbsent(id, i -> address)));
        }
        Set<NodeAddress> members = membership.update(listed, !answering().isEmpty(), now);
        for (NodeAddress address : listed) {
            if (!probes.containsKey(address)) {
                LOG.debug("Discovered sentinel {}", address);
                add(address);
            }
        }
        probes.values().removeIf(probe -> {
            boolean known = members.contains(probe.address()) && !isAlias(probe, addressOf);
            if (!known) {
                LOG.debug("Forgot sentinel {}", probe.address());
                probe.close();
            }
            return !known;
        });
    }

    private boolean isAlias(SentinelProbe probe, Map<String, NodeAddress> addressOf) {
        NodeAddress main = probe.id() == null ? null : addressOf.get(probe.id());
        return main != null && !main.equals(probe.address()) && !seeds.contains(probe.address());
    }

    private List<SentinelProbe> answering() {
        return probes.values().stream().filter(SentinelProbe::reachable).toList();
    }

    private List<SentinelAnswer> answers() {
        return answering().stream()
                .map(SentinelProbe::answer)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Asks a sentinel that nobody has listed. It is dropped again if it stays silent while others answer. */
    void introduce(NodeAddress sentinel, long now) {
        membership.update(Set.of(sentinel), false, now);
        add(sentinel);
    }

    void pollNow() {
        probes.values().forEach(SentinelProbe::pollNow);
    }

    /** The primary that each answering sentinel names. */
    List<NamedPrimary> words() {
        Map<String, NamedPrimary> words = new LinkedHashMap<>();
        for (SentinelProbe probe : answering()) {
            SentinelAnswer answer = probe.answer();
            if (answer != null && probe.id() != null) {
                NamedPrimary named = answer.named();
                words.put(probe.id(), new NamedPrimary(context.names().known(named.primary()), named.epoch()));
            }
        }
        return new ArrayList<>(words.values());
    }

    /** Whether none that answers flags its primary, as with {@code disconnected}, {@code s_down} or {@code failover_in_progress}. */
    boolean areCalm() {
        return answers().stream().allMatch(answer -> answer.flags().equals("master"));
    }

    /** How many sentinels there are: those that answer and those that they list. */
    int known() {
        Set<String> ids = new HashSet<>();
        for (SentinelProbe probe : answering()) {
            SentinelAnswer answer = probe.answer();
            if (answer != null && probe.id() != null) {
                ids.add(probe.id());
                ids.addAll(answer.others().keySet());
            }
        }
        return ids.size();
    }

    /** Remembers the sentinels that name this verified primary, and the sentinels that they list. */
    void meet(NodeAddress primary) {
        for (SentinelAnswer answer : answers()) {
            if (context.names().known(answer.named().primary()).equals(primary)) {
                met.addAll(answer.ids());
            }
        }
    }

    /**
     * Whether the answering sentinels are a new group, which shares no sentinel with the group that named the primaries so far. A
     * sentinel that was cut off from its group is not new: it has kept its id, and lists the others.
     */
    boolean areStrangers() {
        Set<String> ids = new HashSet<>();
        answers().forEach(answer -> ids.addAll(answer.ids()));
        return !ids.isEmpty() && ids.stream().noneMatch(met::contains);
    }

    /** Whether no sentinel would promote this replica: all that are known answer, and list it with priority 0. */
    boolean bars(NodeAddress replica) {
        List<SentinelProbe> heard = answering();
        return !heard.isEmpty()
                && heard.size() >= known()
                && heard.stream().allMatch(probe -> {
                    SentinelAnswer answer = probe.answer();
                    return answer != null
                            && answer.barred().stream()
                                    .map(context.names()::known)
                                    .anyMatch(replica::equals);
                });
    }

    /** When so many sentinels last named this primary that the others are no majority; null if too few answer so now. */
    @Nullable
    Long confirmedAt(NodeAddress primary) {
        Map<String, Long> askedAt = new LinkedHashMap<>();
        for (SentinelProbe probe : answering()) {
            SentinelAnswer answer = probe.answer();
            if (answer != null
                    && probe.id() != null
                    && context.names().known(answer.named().primary()).equals(primary)) {
                askedAt.put(probe.id(), probe.answerAskedAt());
            }
        }
        return askedAt.isEmpty() || 2 * askedAt.size() < known() ? null : Collections.min(askedAt.values());
    }

    /** The nodes that are or may become the primary, by the last answer of each sentinel, reachable or not. */
    Set<NodeAddress> candidates() {
        Set<NodeAddress> nodes = new HashSet<>();
        for (SentinelProbe probe : probes.values()) {
            SentinelAnswer answer = probe.answer();
            if (answer != null) {
                nodes.add(context.names().known(answer.named().primary()));
                answer.replicas().stream()
                        .filter(replica -> !answer.barred().contains(replica))
                        .forEach(replica -> nodes.add(context.names().known(replica)));
            }
        }
        return nodes;
    }

    /** Every data node that a sentinel that answers lists or names. */
    Set<NodeAddress> dataNodes() {
        Set<NodeAddress> nodes = new HashSet<>();
        for (SentinelAnswer answer : answers()) {
            nodes.add(context.names().known(answer.named().primary()));
            answer.replicas().forEach(replica -> nodes.add(context.names().known(replica)));
        }
        return nodes;
    }

    /** By the last answer of each sentinel, reachable or not; null before the first. */
    @Nullable
    FailoverTiming failoverTiming() {
        return probes.values().stream()
                .map(SentinelProbe::answer)
                .filter(Objects::nonNull)
                .map(SentinelAnswer::downAfter)
                .filter(Objects::nonNull)
                .max(Comparator.naturalOrder())
                .map(FailoverEstimates::ofSentinel)
                .orElse(null);
    }

    /** Whether every sentinel has answered or failed. */
    boolean allTried() {
        return probes.values().stream().allMatch(SentinelProbe::tried);
    }

    Collection<SentinelProbe> probes() {
        return probes.values();
    }

    List<SentinelView> views() {
        return probes.values().stream()
                .map(SentinelProbe::view)
                .sorted(Comparator.comparing(SentinelView::address))
                .toList();
    }
}
