package dev.lockstep.cli.operate;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.HiddenReplica;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.Snapshot;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code status}. A key never changes its meaning within one {@code schemaVersion}, and null means unknown.
 *
 * @param uri the deployment, passwords masked
 * @param kind standalone, sentinel or cluster
 * @param topologyVersion grows with each change of structure; meaningful within one run
 * @param coveredSlots how many of the 16384 slots some shard owns
 * @param uncoveredSlots the others, as ranges such as 0-5460, or 7 alone
 * @param health ok, warn or error: the worst of the findings
 * @param findings what is wrong, errors first
 * @param notes operations in progress, which do not affect {@code health}
 * @param notChecked what {@code health} says nothing about
 * @param unkeptPromises the client's promises that do not hold there, each with the reason
 * @param backup null, and no key of the JSON, unless the user has named one
 */
record DeploymentStatus(
        int schemaVersion,
        Instant observedAt,
        String uri,
        String kind,
        long topologyVersion,
        int coveredSlots,
        List<String> uncoveredSlots,
        List<ShardStatus> shards,
        List<SentinelStatus> sentinels,
        String health,
        List<FindingStatus> findings,
        List<FindingStatus> notes,
        List<NotChecked> notChecked,
        Map<Promise, Message> unkeptPromises,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable BackupReport backup) {

    static final int SLOTS = SlotRange.ALL.size();

    /**
     * One shard.
     *
     * @param slots the slots that it owns, as ordered ranges such as 0-5460, or 7 alone
     * @param slotCount the number of those slots
     * @param epoch the epoch in which its primary claims the slots; for a Sentinel group, the sentinels' epoch
     */
    record ShardStatus(
            String name,
            List<String> slots,
            int slotCount,
            long epoch,
            @Nullable NodeStatus primary,
            List<NodeStatus> replicas) {}

    /**
     * One data node as it was last observed.
     *
     * @param history its replication ID
     * @param link a replica's link to its primary: up, down or syncing (a full copy is running)
     * @param lagBytes how much of its primary's stream a replica lacks; null if their replication IDs differ
     * @param lagSeconds the time since a replica's last acknowledgement to its primary
     * @param hidden whether it is known only by an unreachable address, with no sign that it is down
     * @param polled false while its first poll is pending
     */
    record NodeStatus(
            String address,
            @Nullable String role,
            boolean reachable,
            @Nullable String problem,
            @Nullable String version,
            @Nullable String runId,
            @Nullable String history,
            @Nullable Long offsetBytes,
            @Nullable String link,
            @Nullable Long linkDownSeconds,
            @Nullable Long lagBytes,
            @Nullable Long lagSeconds,
            boolean hidden,
            @JsonIgnore boolean polled) {}

    record SentinelStatus(
            String address,
            boolean reachable,
            @Nullable String problem,
            @Nullable String primary,
            @Nullable Long configEpoch,
            String flags,
            int replicas,
            int otherSentinels,
            @JsonIgnore boolean polled) {}

    /**
     * One thing that is wrong.
     *
     * @param severity warn or error
     * @param kind a stable code, such as no-primary; docs/reference/doctor.md lists them
     * @param shard the affected shard; null for none or several
     * @param server the affected server; null for none or several
     * @param text a description that makes sense without the other fields
     * @param awaitsFailover whether it is only a consequence of an outage that a failover is about to end
     * @param advice the first line of the fix
     * @param failoverExpected whether that advice is to wait
     */
    record FindingStatus(
            String severity,
            String kind,
            @Nullable String shard,
            @Nullable String server,
            String text,
            boolean awaitsFailover,
            @JsonIgnore String advice,
            @JsonIgnore boolean failoverExpected) {

        boolean isError() {
            return severity.equals(lowerCase(Severity.ERROR));
        }
    }

    /**
     * Builds the status from one observation of the servers.
     *
     * @param deployment the deployment as discovered, which may differ from the URI: a redis:// address may lead to a cluster
     */
    static DeploymentStatus of(String uri, Deployment deployment, Snapshot snapshot, @Nullable BackupReport backup) {
        List<Finding> findings = findings(snapshot, backup);
        Topology topology = snapshot.topology();
        List<SlotRange> uncovered = topology.uncovered();
        return new DeploymentStatus(
                1,
                snapshot.at().truncatedTo(ChronoUnit.MILLIS),
                uri,
                deployment.mode().name().toLowerCase(Locale.ROOT),
                topology.version(),
                SLOTS - count(uncovered),
                formatRanges(uncovered),
                topology.shards().stream()
                        .map(shard -> shard(deployment, shard))
                        .toList(),
                snapshot.sentinels().stream().map(DeploymentStatus::sentinel).toList(),
                findings.isEmpty() ? "ok" : lowerCase(findings.getFirst().severity()),
                findings.stream().map(DeploymentStatus::finding).toList(),
                snapshot.notes().stream().map(DeploymentStatus::finding).toList(),
                snapshot.notChecked(),
                topology.unkeptPromiseMessages(),
                backup);
    }

    /** Worst first. A backup's findings are only warnings, so appending them keeps that order. */
    static List<Finding> findings(Snapshot snapshot, @Nullable BackupReport backup) {
        return backup == null
                ? snapshot.findings()
                : Stream.concat(snapshot.findings().stream(), backup.findings().stream())
                        .toList();
    }

    private static FindingStatus finding(Finding finding) {
        return new FindingStatus(
                lowerCase(finding.severity()),
                finding.code(),
                finding.shard(),
                finding.server(),
                finding.seen(),
                finding.awaitsFailover(),
                finding.fixSummary(),
                finding.failoverExpected());
    }

    private static String lowerCase(Severity severity) {
        return severity.name().toLowerCase(Locale.ROOT);
    }

    boolean isCluster() {
        return kind.equals("cluster");
    }

    boolean anyServerAnswered() {
        return sentinels.stream().anyMatch(SentinelStatus::reachable)
                || shards.stream()
                        .anyMatch(shard ->
                                (shard.primary() != null && shard.primary().reachable())
                                        || shard.replicas().stream().anyMatch(NodeStatus::reachable));
    }

    private static int count(List<SlotRange> slots) {
        return slots.stream().mapToInt(SlotRange::size).sum();
    }

    private static List<String> formatRanges(List<SlotRange> slots) {
        return slots.stream().map(SlotRange::brief).toList();
    }

    private static ShardStatus shard(Deployment deployment, Shard shard) {
        Node primary = shard.primary();
        return new ShardStatus(
                shard.name(),
                formatRanges(shard.slots()),
                count(shard.slots()),
                shard.epoch(),
                primary == null ? null : node(primary, null, false),
                shard.replicas().stream()
                        .map(replica -> replica(deployment, shard, replica))
                        .toList());
    }

    private static NodeStatus replica(Deployment deployment, Shard shard, Node node) {
        // The last reply of an unreachable primary says nothing about the present lag.
        Node primary = shard.primary() != null && shard.primary().reachable() ? shard.primary() : null;
        // A hidden replica is known only by an address that this process cannot reach. Only its lag is available, from
        // its entry in the primary's INFO (listed()).
        return HiddenReplica.of(deployment, shard, node)
                .map(hidden -> new NodeStatus(
                        node.address().toString(),
                        null,
                        false,
                        hidden.explanation().toString(),
                        null,
                        null,
                        null,
                        null,
                        null,
                        null,
                        hidden.lagBytes(),
                        hidden.listed() == null ? null : hidden.listed().lagSeconds(),
                        true,
                        true))
                .orElseGet(() -> node(
                        node,
                        primary,
                        deployment.mode() != Deployment.Mode.STANDALONE && isUnreachableButInSync(shard, node)));
    }

    /** Whether this process cannot reach a replica that its primary reports as in sync. Such a replica is not shown as down. */
    private static boolean isUnreachableButInSync(Shard shard, Node node) {
        return !node.reachable() && node.wasProbed() && node.info() == null && shard.hasInStep(node);
    }

    /** @param primary the node against which lag is measured; null if there is none, or for the primary itself */
    private static NodeStatus node(Node node, @Nullable Node primary, boolean hidden) {
        ReplicationInfo info = node.info();
        ReplicationInfo asReplica = info != null && info.role() == Role.REPLICA ? info : null;
        return new NodeStatus(
                node.address().toString(),
                info == null ? null : info.role().name().toLowerCase(Locale.ROOT),
                node.reachable(),
                node.problem(),
                node.version(),
                node.runId(),
                info == null ? null : info.position().replicationId(),
                info == null ? null : info.position().offset(),
                asReplica == null ? null : link(asReplica),
                asReplica == null || asReplica.linkDownSeconds() < 0 ? null : asReplica.linkDownSeconds(),
                info == null || primary == null ? null : lagBytes(info.position(), primary.position()),
                primary == null ? null : lagSeconds(node.address(), primary.info()),
                hidden,
                node.wasProbed());
    }

    private static String link(ReplicationInfo info) {
        if (info.linkUp()) {
            return "up";
        }
        return info.syncInProgress() ? "syncing" : "down";
    }

    /** The two servers were asked at different moments, so a replica may seem to be ahead. That counts as no lag. */
    private static @Nullable Long lagBytes(Position replica, @Nullable Position primary) {
        return primary == null || !replica.replicationId().equals(primary.replicationId())
                ? null
                : Math.max(0, primary.offset() - replica.offset());
    }

    private static @Nullable Long lagSeconds(NodeAddress replica, @Nullable ReplicationInfo primary) {
        return primary == null
                ? null
                : primary.replicas().stream()
                        .filter(attached -> attached.address().equals(replica) && attached.lagSeconds() >= 0)
                        .map(ReplicationInfo.AttachedReplica::lagSeconds)
                        .findFirst()
                        .orElse(null);
    }

    private static SentinelStatus sentinel(SentinelView view) {
        return new SentinelStatus(
                view.address().toString(),
                view.reachable(),
                view.problem(),
                view.primary() == null ? null : view.primary().toString(),
                view.configEpoch() < 0 ? null : view.configEpoch(),
                view.flags(),
                view.replicas(),
                view.otherSentinels(),
                view.wasProbed());
    }
}
