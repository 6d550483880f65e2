package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.internal.NoPrimary;
import dev.lockstep.topology.Message;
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

/**
 * Carries over the findings that a health check could not evaluate again, for example because their server is unreachable. Otherwise their
 * alarms would be resolved without evidence.
 */
final class FindingRetention {

    /** These report that a server is unreachable, so they can be evaluated without it. */
    private static final Set<String> SERVER_DOWN_CODES = Set.of(ReplicaRules.DOWN, "sentinel-down");

    private final Topology topology;
    private final long knownShardCount;
    private final Set<String> unreachable = new HashSet<>();
    private final Set<String> reachable = new HashSet<>();
    private final Map<String, Shard> shardByAddress = new HashMap<>();

    /**
     * Captures which servers are reachable at one health check.
     *
     * @param knownShardCount how many shards the deployment had when a server last replied
     * @param knownReplicas the addresses of previously seen replicas; any that the topology lacks counts as unreachable
     */
    FindingRetention(
            Topology topology, List<SentinelView> sentinels, long knownShardCount, List<String> knownReplicas) {
        this.topology = topology;
        this.knownShardCount = knownShardCount;
        sentinels.forEach(view ->
                (view.reachable() ? reachable : unreachable).add(view.address().toString()));
        for (Shard shard : topology.shards()) {
            shard.nodes().forEach(node -> shardByAddress.put(node.address().toString(), shard));
            shard.nodes()
                    .forEach(node -> (node.reachable() ? reachable : unreachable)
                            .add(node.address().toString()));
        }
        knownReplicas.stream().filter(replica -> !reachable.contains(replica)).forEach(unreachable::add);
    }

    /** The new findings about the configuration, plus the previous ones that could not be rechecked. */
    List<Finding> mergeConfigFindings(List<Issue> previous, List<Finding> found, List<NotChecked> notChecked) {
        return merge(
                found,
                previous.stream().filter(old -> unreachable.contains(old.server()) || wasSkipped(old, notChecked)));
    }

    /**
     * The new findings about the current state, plus the previous ones that could not be rechecked.
     *
     * <p>If this monitor restarts during an outage, it no longer knows which unreachable server was the primary, and describes the same
     * outage differently. The old finding is then kept, and the new finding is dropped, to avoid a second alarm.
     */
    List<Finding> mergeStateFindings(List<Issue> previous, List<Finding> found, List<NotChecked> notChecked) {
        List<Issue> kept = previous.stream()
                .filter(old -> old.level() != Severity.NOTE) // an operation in progress ends with its server
                .filter(old -> cannotBeRechecked(old)
                        || (!old.code().equals(NoPrimary.CODE)
                                && !SERVER_DOWN_CODES.contains(old.code())
                                && wasSkipped(old, notChecked)))
                .toList();
        List<Issue> outages =
                kept.stream().filter(old -> old.code().equals(NoPrimary.CODE)).toList();
        return merge(
                found.stream()
                        .filter(finding -> !repeatsOutage(finding, outages))
                        .toList(),
                kept.stream().map(old -> withCurrentAdvice(old, found)));
    }

    /** The advice to wait for a failover is only valid when it is given, so a retained outage gets the advice of the latest check. */
    private Issue withCurrentAdvice(Issue old, List<Finding> found) {
        if (!old.finding().failoverExpected()) {
            return old;
        }
        Shard shard = shardByAddress.get(old.server());
        Message fix = found.stream()
                .filter(finding -> finding.code().equals(NoPrimary.CODE))
                .filter(finding -> shard != null && shard.name().equals(finding.shard()))
                .map(finding -> finding.text().fix())
                .findFirst()
                .orElse(NoPrimary.FIX);
        Finding.Text text = old.text();
        Finding.Text updated = new Finding.Text(text.where(), text.problem(), text.risk(), fix);
        return Issue.of(Finding.of(old.code(), old.level(), old.shard(), old.server(), updated), old.since());
    }

    private boolean cannotBeRechecked(Issue old) {
        if (topology.version() == 0) { // no primary has answered since the start
            // Keep a server's finding while that server is unreachable. Keep findings without a server too, except a
            // deployment-wide "no primary".
            return old.server() == null
                    ? !old.code().equals(NoPrimary.CODE) || old.shard() != null
                    : !reachable.contains(old.server());
        }
        if (!unreachable.contains(old.server()) || SERVER_DOWN_CODES.contains(old.code())) {
            return false;
        }
        // An error describes an impact on applications, so it ends once another primary serves them.
        Shard shard = shardByAddress.get(old.server());
        return old.level() != Severity.ERROR
                || shard == null
                || shard.primary() == null
                || !shard.primary().reachable();
    }

    /**
     * Whether a new finding only restates a retained outage: it reports the dead primary as a down replica, or reports the missing primary
     * for the whole shard or deployment. A finding with the same code and location is an update, not a repeat.
     */
    private boolean repeatsOutage(Finding finding, List<Issue> outages) {
        if (outages.stream().anyMatch(old -> isAbout(old, finding.code(), finding.where()))) {
            return false;
        }
        return switch (finding.code()) {
            case ReplicaRules.DOWN ->
                outages.stream().anyMatch(old -> finding.where().equals(old.server()));
            case NoPrimary.CODE ->
                finding.shard() == null
                        ? topology.version() == 0 && outages.size() >= Math.max(1, knownShardCount)
                        : outages.stream()
                                .map(old -> shardByAddress.get(old.server()))
                                .anyMatch(shard -> shard != null && shard.name().equals(finding.shard()));
            default -> false;
        };
    }

    private static boolean isAbout(Issue issue, String code, String where) {
        return issue.code().equals(code) && issue.where().equals(where);
    }

    private static boolean wasSkipped(Issue old, List<NotChecked> notChecked) {
        return notChecked.stream().anyMatch(rule -> isAbout(old, rule.code(), rule.where()));
    }

    /** Appends the kept findings that were not found again, each with the current name of its server's shard. */
    private List<Finding> merge(List<Finding> found, Stream<Issue> kept) {
        Stream<Finding> retained = kept.filter(
                        old -> found.stream().noneMatch(finding -> isAbout(old, finding.code(), finding.where())))
                .map(old -> old.finding(
                        shardByAddress.containsKey(old.server())
                                ? shardByAddress.get(old.server()).name()
                                : old.shard()));
        return Stream.concat(found.stream(), retained).toList();
    }
}
