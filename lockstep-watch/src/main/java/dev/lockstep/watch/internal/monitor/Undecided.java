package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.internal.NoPrimary;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.watch.internal.model.Issue;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Keeps the findings that an examination could not check again. To resolve one of them would claim what nobody has seen. */
final class Undecided {

    /** These say that a server is silent, so its silence decides them. */
    private static final Set<String> OF_SILENCE = Set.of(ReplicaRules.DOWN, "sentinel-down");

    private final Topology topology;
    private final long knownShards;
    private final Set<String> silent = new HashSet<>();
    private final Set<String> answering = new HashSet<>();
    private final Map<String, Shard> shards = new HashMap<>();

    /**
     * @param knownShards how many shards the deployment had when a server last answered
     * @param knownReplicas those that the topology has forgotten count as silent
     */
    Undecided(Topology topology, List<SentinelView> sentinels, long knownShards, List<String> knownReplicas) {
        this.topology = topology;
        this.knownShards = knownShards;
        sentinels.forEach(view ->
                (view.reachable() ? answering : silent).add(view.address().toString()));
        for (Shard shard : topology.shards()) {
            shard.nodes().forEach(node -> shards.put(node.address().toString(), shard));
            shard.nodes()
                    .forEach(node -> (node.reachable() ? answering : silent)
                            .add(node.address().toString()));
        }
        knownReplicas.stream().filter(replica -> !answering.contains(replica)).forEach(silent::add);
    }

    /** What was found about the set-up, and what could not be checked again. */
    List<Finding> ofSetUp(List<Issue> before, List<Finding> found, List<NotChecked> notChecked) {
        return with(found, before.stream().filter(old -> silent.contains(old.server()) || isAmong(old, notChecked)));
    }

    /**
     * The same for the present. After a restart, watch does not know which silent server was the primary. So this keeps the old finding
     * about an outage, and drops the new one, which would raise a second alarm.
     */
    List<Finding> ofPresent(List<Issue> before, List<Finding> found, List<NotChecked> notChecked) {
        List<Issue> kept = before.stream()
                .filter(old -> isUndecided(old)
                        || (!old.code().equals(NoPrimary.CODE)
                                && !OF_SILENCE.contains(old.code())
                                && isAmong(old, notChecked)))
                .toList();
        List<Issue> outages =
                kept.stream().filter(old -> old.code().equals(NoPrimary.CODE)).toList();
        return with(
                found.stream()
                        .filter(finding -> !repeatsOutage(finding, outages))
                        .toList(),
                kept.stream());
    }

    private boolean isUndecided(Issue old) {
        if (topology.version() == 0) { // no primary has answered since the start
            return old.server() == null
                    ? !old.code().equals(NoPrimary.CODE) || old.shard() != null
                    : !answering.contains(old.server());
        }
        if (!silent.contains(old.server()) || OF_SILENCE.contains(old.code())) {
            return false;
        }
        // An error is about what applications meet, so it ends once another primary serves them.
        Shard shard = shards.get(old.server());
        return old.level() != Severity.ERROR
                || shard == null
                || shard.primary() == null
                || !shard.primary().reachable();
    }

    private boolean repeatsOutage(Finding finding, List<Issue> outages) {
        if (outages.stream().anyMatch(old -> isAbout(old, finding.code(), finding.where()))) {
            return false;
        }
        return switch (finding.code()) {
            case ReplicaRules.DOWN ->
                outages.stream().anyMatch(old -> finding.where().equals(old.server()));
            case NoPrimary.CODE ->
                finding.shard() == null
                        ? topology.version() == 0 && outages.size() >= Math.max(1, knownShards)
                        : outages.stream()
                                .map(old -> shards.get(old.server()))
                                .anyMatch(shard -> shard != null && shard.name().equals(finding.shard()));
            default -> false;
        };
    }

    private static boolean isAbout(Issue issue, String code, String where) {
        return issue.code().equals(code) && issue.where().equals(where);
    }

    private static boolean isAmong(Issue old, List<NotChecked> notChecked) {
        return notChecked.stream().anyMatch(rule -> isAbout(old, rule.code(), rule.where()));
    }

    private List<Finding> with(List<Finding> found, Stream<Issue> kept) {
        Stream<Finding> more = kept.filter(
                        old -> found.stream().noneMatch(finding -> isAbout(old, finding.code(), finding.where())))
                .map(old -> old.finding(
                        shards.containsKey(old.server())
                                ? shards.get(old.server()).name()
                                : old.shard()));
        return Stream.concat(found.stream(), more).toList();
    }
}
