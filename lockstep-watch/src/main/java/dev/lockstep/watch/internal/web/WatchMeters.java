package dev.lockstep.watch.internal.web;

import static java.util.Map.entry;

import dev.lockstep.doctor.BackupReport;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState;
import dev.lockstep.watch.internal.model.WatchState.BackupView;
import dev.lockstep.watch.internal.model.WatchState.CopyView;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import dev.lockstep.watch.internal.model.WatchState.MemberView;
import dev.lockstep.watch.internal.model.WatchState.NodeState;
import dev.lockstep.watch.internal.model.WatchState.ShardState;
import dev.lockstep.watch.internal.monitor.CopyRules;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Exports a {@link WatchState} as Micrometer meters.
 * Metrics that the client or {@code sync} also export have the same names. docs/reference/watch.md lists them.
 */
public final class WatchMeters {

    private static final Map<String, String> HELP = Map.ofEntries(
            entry("health", "Severity of the worst finding: 0 for none, 1 for warning, 2 for error"),
            entry("finding", "1 for each active finding (a detected problem)"),
            entry("finding.accepted", "1 for each finding silenced with --accept"),
            entry("not.checked", "Number of health checks that could not be run"),
            entry("data.losses", "Number of data loss events detected"),
            entry("keys", "Number of keys on the shard's primary"),
            entry("memory.used.bytes", "Memory used by the shard's primary"),
            entry("memory.limit.bytes", "The maxmemory setting of the shard's primary"),
            entry("writes.per.second", "Key changes per second on the shard's primary"),
            entry("failovers", "Number of primary changes, including planned switchovers"),
            entry("full.copies", "Number of full resyncs started by replicas"),
            entry("last.outage.seconds", "Duration of the last write outage"),
            entry("primary.up", "1 if the shard has a reachable primary"),
            entry("server.up", "1 if the data node is reachable"),
            entry("server.primary", "1 if the data node is reachable and is a primary"),
            entry("sentinel.up", "1 if the sentinel is reachable"),
            entry("replica.lag.bytes", "Replication lag of the replica in bytes"),
            entry("replica.lag.seconds", "Replication lag of the replica in seconds (lower bound)"),
            entry("sync.up", "1 if the sync job is reachable"),
            entry("sync.member.up", "1 if exactly one sync process with this --member index is reachable"),
            entry("sync.lag.bytes", "Bytes of the source's replication stream not yet applied to the target"),
            entry("sync.lag.seconds", "Age of the oldest write not yet applied to the target"),
            entry("verify.equal", "1 if the sync job's last verification showed every key equal"),
            entry("verify.different", "Number of keys that differed in the sync job's last verification"),
            entry("backup.age.seconds", "Age of the backup's latest restore point"),
            entry("backup.upload.age.seconds", "Age of the latest uploaded restore point"),
            entry("backup.size.bytes", "Total size of the backup files"),
            entry("alarms.waiting", "Number of alarms queued for the receiver"),
            entry("alarms.failed", "Number of alarms whose delivery failed"));

    private final MeterRegistry registry;

    private WatchMeters(MeterRegistry registry) {
        this.registry = registry;
    }

    public static void bind(WatchState state, long failedAlarms, MeterRegistry registry) {
        WatchMeters meters = new WatchMeters(registry);
        state.deployments().forEach(meters::addDeployment);
        state.copies().forEach(meters::addCopy);
        state.backups().forEach(backup -> meters.addBackup(backup, state.at()));
        state.receivers()
                .forEach(each -> meters.gauge("alarms.waiting", Tags.of("receiver", each.name()), each.waiting()));
        meters.counter("alarms.failed", Tags.empty(), failedAlarms);
    }

    private void addDeployment(DeploymentState deployment) {
        Tags tags = Tags.of("name", deployment.name());
        addFindings(tags, deployment.findings(), deployment.accepted(), deployment.examined());
        gauge("not.checked", tags, deployment.notChecked().size());
        counter("data.losses", tags, deployment.totals().dataLosses());
        counter("failovers", tags, deployment.totals().failovers());
        counter("full.copies", tags, deployment.totals().fullCopies());
        seconds("last.outage.seconds", tags, deployment.totals().lastOutageMillis());
        for (ShardState shard : deployment.shards()) {
            Tags shardTags = tags.and("shard", shard.name());
            flag(
                    "primary.up",
                    shardTags,
                    shard.nodes().stream().anyMatch(node -> node.state().equals(NodeState.PRIMARY)));
            addShardData(shardTags.and("label", shard.label()), shard.data());
            for (NodeState node : shard.nodes()) {
                Tags nodeTags = shardTags.and("server", node.address());
                // A hidden replica is known only from its primary's INFO, so its reachability is unknown.
                if (!node.state().equals(NodeState.HIDDEN)) {
                    flag("server.up", nodeTags, !node.state().equals(NodeState.NO_ANSWER));
                }
                flag("server.primary", nodeTags, node.state().equals(NodeState.PRIMARY));
                gauge("replica.lag.bytes", nodeTags, node.lagBytes());
                seconds("replica.lag.seconds", nodeTags, node.lagMillis());
            }
        }
        deployment
                .sentinels()
                .forEach(sentinel -> flag("sentinel.up", tags.and("server", sentinel.address()), sentinel.reachable()));
    }

    private void addCopy(CopyView copy) {
        Tags tags = Tags.of("name", copy.name());
        addFindings(tags, copy.findings(), copy.accepted(), copy.examined());
        flag("sync.up", tags, copy.reached());
        Set<String> listed = new HashSet<>();
        for (MemberView each : copy.members()) {
            String member = each.member();
            if (member != null && !each.status().equals(MemberView.FOREIGN) && listed.add(member)) {
                flag(
                        "sync.member.up",
                        tags.and("member", member.substring(0, member.indexOf('/'))),
                        each.status().equals(MemberView.REACHABLE));
            }
        }
        CopyState state = copy.state();
        if (state != null && copy.reached()) {
            gauge("sync.lag.bytes", tags, state.lagBytes());
            seconds("sync.lag.seconds", tags, state.lagMillis());
            CopyState.Comparison last = state.comparison();
            if (last != null && !CopyRules.isFailedComparison(last)) {
                gauge("verify.different", tags, last.different());
                gauge("verify.equal", tags, last.verdict().equals("equal") ? 1 : 0);
            }
        }
    }

    private void addBackup(BackupView backup, Instant now) {
        Tags tags = Tags.of("name", backup.name());
        addFindings(tags, backup.findings(), backup.accepted(), backup.examined());
        gauge("backup.size.bytes", tags, backup.bytes());
        BackupReport.Upload upload = backup.upload();
        if (upload != null) {
            // If nothing restorable has been uploaded yet, measure the age from when the upload was configured.
            Instant restorableUntil = Objects.requireNonNullElse(upload.reaches(), upload.since());
            age("backup.upload.age.seconds", tags, restorableUntil, now);
        }
        if (backup.latest() != null) {
            age("backup.age.seconds", tags, backup.latest(), now);
        }
    }

    private void age(String name, Tags tags, Instant time, Instant now) {
        seconds(name, tags, Math.max(0, Duration.between(time, now).toMillis()));
    }

    private void addShardData(Tags tags, WatchState.@Nullable Data data) {
        if (data != null) {
            gauge("keys", tags, data.keys());
            gauge("memory.used.bytes", tags, data.usedBytes());
            gauge("memory.limit.bytes", tags, Objects.equals(data.maxBytes(), 0L) ? null : data.maxBytes());
            gauge("writes.per.second", tags, data.writesPerSecond());
        }
    }

    private void addFindings(Tags tags, List<Issue> issues, List<WatchState.Accepted> accepted, boolean examined) {
        int worst = Issue.worstRank(issues);
        // Do not report "healthy" before the first check has run.
        gauge("health", tags, examined || worst > 0 ? (Integer) worst : null);
        issues.forEach(issue -> flag("finding", issueTags(tags, issue), true));
        accepted.forEach(each -> flag("finding.accepted", issueTags(tags, each.finding()), true));
    }

    private static Tags issueTags(Tags tags, Issue issue) {
        return tags.and("code", issue.code(), "severity", issue.severity(), "where", issue.where());
    }

    private void counter(String name, Tags tags, long count) {
        Counter.builder("lockstep." + name)
                .description(HELP.get(name))
                .tags(tags)
                .register(registry)
                .increment((double) count);
    }

    private void flag(String name, Tags tags, boolean value) {
        gauge(name, tags, value ? 1 : 0);
    }

    private void seconds(String name, Tags tags, @Nullable Long millis) {
        gauge(name, tags, millis == null ? null : (Double) (millis / 1e3));
    }

    /** An unknown value has no meter. */
    private void gauge(String name, Tags tags, @Nullable Number value) {
        if (value != null) {
            Gauge.builder("lockstep." + name, () -> value)
                    .description(HELP.get(name))
                    .tags(tags)
                    .register(registry);
        }
    }
}
