package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.HiddenReplica;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Observation;
import dev.lockstep.doctor.Observatory;
import dev.lockstep.doctor.Promises;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.internal.NoPrimary;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.probe.NodeReport;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Texts;
import dev.lockstep.watch.internal.model.Verdict;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import dev.lockstep.watch.internal.model.WatchState.NodeState;
import dev.lockstep.watch.internal.model.WatchState.SentinelState;
import dev.lockstep.watch.internal.model.WatchState.ShardState;
import dev.lockstep.watch.internal.model.WatchState.SkippedCheck;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Monitors one Redis deployment: turns each topology update into node states, lag measurements and events, and records them in its
 * {@code History}. It also merges its own findings with those of the "doctor", the periodic health checks.
 *
 * <p>A "hidden" replica is visible only in its primary's INFO. Confined to the thread of {@code Watch}.
 */
public final class DeploymentMonitor {

    /** How often each server is polled, and the state is published. */
    public static final Duration INTERVAL = Duration.ofSeconds(1);

    private static final int RECENT_EVENTS = 20;
    private static final long PRIMARY_DOWN_AFTER_MILLIS = 2_000;

    /* These timeouts replace the client's shorter defaults, but not the user's settings. A server that times out is polled every 15 ms.
     * With short timeouts, a CPU spike in this process would make many servers time out, and polling them would prolong the spike. */
    private static final Duration SOCKET_TIMEOUT = Duration.ofMillis(750);
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

    public final String name;
    /** The connections to the deployment. Its {@code watcher()} polls the servers and maintains the topology. */
    public final Observation observation;

    public final History history;

    private final Deployment deployment;
    private final String uri;
    private final Clock clock;
    /** Each node's replication offset over time, which converts a lag in bytes into a lag in milliseconds. */
    private final Map<NodeAddress, OffsetLog> offsetLogs = new ConcurrentHashMap<>();

    private final Map<String, FailoverDetector> failoverDetectors = new HashMap<>();
    private final Set<String> recordedAsUnreachable = new HashSet<>();
    private final DataMonitor data;
    private final ReplicaRules replicaRules;
    private final FallbackSeeds fallbackSeeds;

    private Topology topology = new Topology(0, List.of());
    private List<ShardState> shards = List.of();

    /** The replication ID of a standalone primary. */
    private String lastReplicationId = "";

    /** The issues found here rather than by the doctor. The saver thread reads this field and the next. */
    private volatile List<Issue> ownIssues;

    private volatile List<ReplicaRules.KnownReplica> knownReplicas;

    public DeploymentMonitor(
            String name,
            Deployment deployment,
            HistoryStore.Stored stored,
            Observatory observatory,
            DataSampleBuffer samples,
            Duration maxLag,
            Clock clock) {
        this.name = name;
        this.uri = deployment.toString();
        this.deployment = deployment.toBuilder()
                .heartbeat(INTERVAL)
                .socketTimeout(deployment.hasSocketTimeout() ? deployment.socketTimeout() : SOCKET_TIMEOUT)
                .connectTimeout(deployment.hasConnectTimeout() ? deployment.connectTimeout() : CONNECT_TIMEOUT)
                .build();
        this.history = new History(stored.history());
        this.data = new DataMonitor(history, samples);
        this.replicaRules = new ReplicaRules(maxLag, stored.replicas(), stored.own());
        this.ownIssues = stored.own();
        this.knownReplicas = stored.replicas();
        this.clock = clock;
        this.observation = observatory.observe(this.deployment, this::onNodeReport, samples);
        this.fallbackSeeds = new FallbackSeeds(observation.watcher(), stored.seeds(), clock.millis());
    }

    /** Records the offset from one poll of a node. Runs on the topology watcher's thread. */
    private void onNodeReport(NodeReport report) {
        long nowMillis = clock.millis();
        ReplicationInfo info = report.info();
        offsetLogOf(report.address())
                .addSample(
                        info.role(),
                        info.position(),
                        report.changes(),
                        nowMillis - report.took().toMillis(),
                        nowMillis);
    }

    private OffsetLog offsetLogOf(NodeAddress address) {
        return offsetLogs.computeIfAbsent(address, _ -> new OffsetLog());
    }

    /** Processes a topology, unless a newer one has been processed already. */
    public void update(Topology latest, long nowMillis) {
        if (latest.version() < topology.version()) {
            return;
        }
        topology = latest;
        fallbackSeeds.update(latest, isAnyServerReachable(), nowMillis);
        history.matchShards(latest.shards(), nowMillis);
        // A failure noticed at least this long after the last reply counts as a freeze rather than a crash. Only half
        // of the timeout is added, to allow for a slow last reply.
        long freezeDetectionMillis =
                INTERVAL.toMillis() + deployment.socketTimeout().toMillis() / 2;
        List<ShardState> states = new ArrayList<>();
        Set<String> members = new HashSet<>();
        Set<String> names = new HashSet<>();
        for (Shard shard : latest.shards()) {
            names.add(shard.name());
            failoverDetectors
                    .computeIfAbsent(
                            shard.name(), _ -> new FailoverDetector(history, this::offsetLogOf, freezeDetectionMillis))
                    .update(shard, nowMillis);
            List<NodeState> nodes = shard.nodes()
                    .filter(Node::wasProbed)
                    .map(node -> {
                        NodeState state = updateNode(shard, node, nowMillis);
                        replicaRules.updateLag(shard.name(), state, lagUpperBoundMillis(shard, state));
                        return state;
                    })
                    .toList();
            shard.nodes().forEach(node -> members.add(node.address().toString()));
            states.add(new ShardState(
                    shard.name(),
                    shard.label(),
                    shard.slots().stream().map(SlotRange::brief).toList(),
                    data.updateShard(shard, nowMillis),
                    nodes,
                    shard.labelMessage()));
        }
        shards = List.copyOf(states);
        shards.stream()
                .flatMap(shard -> shard.nodes().stream())
                .map(NodeState::lagMillis)
                .filter(Objects::nonNull)
                .max(Long::compare)
                .ifPresent(worst -> history.recordLag(worst, nowMillis));
        history.prune(members, nowMillis);
        failoverDetectors.keySet().retainAll(names);
        recordedAsUnreachable.retainAll(members);
        offsetLogs.keySet().removeIf(address -> !members.contains(address.toString()));
        data.finishUpdate(latest, nowMillis);
        detectMissingReplicas(nowMillis);
        // Version 0 means that no primary has been found yet, so the member list is incomplete.
        if (latest.version() > 0) {
            replicaRules.retainMembers(members);
        }
    }

    /** Tracks the replicas of a standalone primary, which forgets a disconnected replica, unlike sentinels and clusters. */
    private void detectMissingReplicas(long nowMillis) {
        if (observation.watcher().deployment().mode() != Deployment.Mode.STANDALONE
                || topology.shards().isEmpty()) {
            return;
        }
        Shard shard = topology.shards().getFirst();
        Node primary = shard.primary();
        ReplicationInfo info = primary == null || !primary.reachable() ? null : primary.info();
        if (primary == null || info == null || !data.isLoaded(shard)) {
            replicaRules.onPrimaryUnavailable(nowMillis);
            return;
        }
        // After a failover among hidden replicas, it is unknown which was promoted, so none can be reported as
        // missing.
        if (lastReplicationId.equals(info.parentReplicationId())
                && shard.replicas().stream().noneMatch(Node::reachable)) {
            replicaRules.forgetAll();
        }
        lastReplicationId = info.position().replicationId();
        Set<NodeAddress> members = shard.nodes().map(Node::address).collect(Collectors.toSet());
        // Proceed only if the topology has every replica that the primary lists. known() returns a node's canonical
        // address.
        boolean listsAll = info.replicas().stream()
                .allMatch(each -> members.contains(observation.watcher().known(each.address())));
        if (listsAll) {
            replicaRules.updateMembers(
                    shard,
                    address -> members.contains(observation.watcher().known(NodeAddress.parse(address))),
                    nowMillis);
        }
    }

    /** How far a replica is behind at most; null if that is unknown, as it is for a while after the start of this process. */
    private @Nullable Long lagUpperBoundMillis(Shard shard, NodeState state) {
        Node primary = shard.primary();
        if (primary == null || state.lagBytes() == null) {
            return null;
        }
        OffsetLog primaryLog = offsetLogOf(primary.address());
        Long reachedAtMillis = primaryLog.lastMillisAtOrBelow(primaryLog.offset() - state.lagBytes());
        return reachedAtMillis == null ? null : (Long) (primaryLog.lastReplyAtMillis() - reachedAtMillis);
    }

    /** Returns the doctor's issues, plus those that need observation over time, such as lag and data loss. */
    public List<Issue> issues(DoctorScheduler doctor, long nowMillis) {
        List<Issue> diagnosed = doctor.issues();
        List<Finding> early = unreachablePrimaryFindings(nowMillis);
        Set<String> failingOver = shardsAwaitingFailover(diagnosed, early);
        List<Finding> findings = new ArrayList<>();
        for (Finding finding : replicaRules.findings()) {
            findings.add(failingOver.contains(finding.shard()) ? finding.awaitingFailover() : finding);
        }
        history.data.losses().forEach(loss -> findings.add(loss.finding(name)));
        doctor.overdueFinding().ifPresent(findings::add);
        findings.addAll(early);
        ownIssues = findings.isEmpty()
                ? List.of()
                : Issue.fromFindings(Issue.union(diagnosed, ownIssues), findings, nowMillis);
        knownReplicas = replicaRules.knownReplicas();
        return ownIssues.isEmpty() ? diagnosed : Issue.union(diagnosed, ownIssues);
    }

    /** The shards without a primary for which the doctor expects a failover, or has no diagnosis yet. */
    static Set<String> shardsAwaitingFailover(List<Issue> diagnosed, List<Finding> early) {
        Set<String> names = new HashSet<>();
        // A finding about the whole deployment is a diagnosis for every shard.
        if (diagnosed.stream().noneMatch(issue -> issue.code().equals(NoPrimary.CODE) && issue.shard() == null)) {
            early.stream().map(Finding::shard).filter(Objects::nonNull).forEach(names::add);
        }
        for (Issue issue : diagnosed) {
            String shard = issue.shard();
            if (shard != null && issue.code().equals(NoPrimary.CODE)) {
                if (issue.finding().failoverExpected()) {
                    names.add(shard);
                } else {
                    names.remove(shard);
                }
            }
        }
        return names;
    }

    /** Whether a shard has lost its primary, and the advice about it is missing or will soon be out of date. */
    boolean awaitsFailover(List<Issue> diagnosed, long nowMillis) {
        return !shardsAwaitingFailover(diagnosed, unreachablePrimaryFindings(nowMillis))
                .isEmpty();
    }

    /**
     * Reports unreachable primaries without waiting for the doctor, whose checks may take seconds. The doctor's finding later replaces this
     * one.
     */
    private List<Finding> unreachablePrimaryFindings(long nowMillis) {
        List<Finding> findings = new ArrayList<>();
        for (Shard shard : topology.shards()) {
            Node primary = shard.primary();
            if (primary != null
                    && !primary.reachable()
                    && !shard.slots().isEmpty()
                    && history.stateSinceMillis(primary.address().toString(), nowMillis)
                            <= nowMillis - PRIMARY_DOWN_AFTER_MILLIS) {
                String address = primary.address().toString();
                boolean cluster = observation.watcher().deployment().mode() == Deployment.Mode.CLUSTER;
                Finding.Text text = new Finding.Text(
                        Message.verbatim(address), NoPrimary.describe(shard, cluster), NoPrimary.RISK, NoPrimary.FIX);
                findings.add(Finding.of(NoPrimary.CODE, Severity.ERROR, shard.name(), address, text));
            }
        }
        return findings;
    }

    /** A value that changes when the history should be saved at once. */
    public Object changeToken() {
        return List.of(
                history.eventRevision(),
                history.data.revision(),
                fallbackSeeds.saved(),
                knownReplicas.stream()
                        .filter(ReplicaRules.KnownReplica::wasEstablished)
                        .map(ReplicaRules.KnownReplica::address)
                        .toList());
    }

    public HistoryStore.Stored stored(DoctorScheduler doctor) {
        return doctor.stored(history.saved(clock.millis())).with(ownIssues, knownReplicas, fallbackSeeds.saved());
    }

    /** The replicas that a standalone primary has had, including missing ones. Thread-safe. */
    List<String> knownReplicas() {
        return knownReplicas.stream().map(ReplicaRules.KnownReplica::address).toList();
    }

    /** One value per shard that changes when its primary starts or stops rejecting writes. */
    List<String> writeHealthFingerprints() {
        return data.writeHealthFingerprints(topology);
    }

    /** Records the node's state and any resulting event, and returns the state with the replication lag, if that is known. */
    private NodeState updateNode(Shard shard, Node node, long nowMillis) {
        String address = node.address().toString();
        Optional<HiddenReplica> hidden = HiddenReplica.of(observation.watcher().deployment(), shard, node);
        String state = hidden.isPresent() ? NodeState.HIDDEN : stateOf(shard, node);
        History.Span before = history.recordState(shard.name(), address, state, nowMillis);
        boolean stateUnchanged = before.state().equals(state);
        // Record one NO_ANSWER event once a node has been unreachable long enough, unless it already was before this
        // monitor restarted. Record an ANSWERS event when a replica is reachable again.
        if (state.equals(NodeState.NO_ANSWER)) {
            if (stateUnchanged
                    && nowMillis - before.from() >= FailoverDetector.MIN_OUTAGE_MILLIS
                    && recordedAsUnreachable.add(address)
                    && !history.wasPreviouslyIn(address, state)) {
                history.add(Event.of(before.from(), Event.NO_ANSWER, shard.name(), address));
            }
        } else if (recordedAsUnreachable.remove(address) && !node.equals(shard.primary())) {
            history.add(Event.of(nowMillis, Event.ANSWERS, shard.name(), address)
                    .withOutageMillis(nowMillis - before.from()));
        }
        if (!stateUnchanged && state.equals(NodeState.FULL_COPY)) {
            history.add(Event.of(nowMillis, Event.FULL_COPY, shard.name(), address));
        }
        Instant since = Instant.ofEpochMilli(stateUnchanged ? before.from() : nowMillis);
        Node primary = shard.primary();
        if (hidden.isPresent()) {
            HiddenReplica replica = hidden.get();
            return new NodeState(
                    address, state, since, replica.lagBytes(), lagMillis(replica, primary), replica.explanation());
        }
        if (primary == null
                || node.equals(primary)
                || !primary.reachable()
                || !node.reachable()
                || node.info() == null) {
            return new NodeState(address, state, since, null, null, node.problemMessage());
        }
        OffsetLog replicaLog = offsetLogOf(node.address());
        OffsetLog primaryLog = offsetLogOf(primary.address());
        if (!replicaLog.replicationId().equals(primaryLog.replicationId())) {
            return new NodeState(address, state, since, null, null, null);
        }
        long lagBytes = Math.max(0, primaryLog.offset() - replicaLog.offset());
        return new NodeState(
                address,
                state,
                since,
                lagBytes,
                primaryLog.lagMillisOf(replicaLog.offset(), replicaLog.lastReplyAtMillis()),
                null);
    }

    /**
     * A lower bound on a hidden replica's lag. One second is added to the age of its acknowledgement, which the primary reports in whole
     * seconds.
     */
    private @Nullable Long lagMillis(HiddenReplica replica, @Nullable Node primary) {
        ReplicationInfo.AttachedReplica listed = replica.listed();
        if (listed == null || primary == null) {
            return null;
        }
        OffsetLog primaryLog = offsetLogOf(primary.address());
        return primaryLog.lagMillisOf(
                listed.offset(), primaryLog.lastReplyAtMillis() - (listed.lagSeconds() + 1) * 1_000);
    }

    private static String stateOf(Shard shard, Node node) {
        ReplicationInfo info = node.info();
        if (!node.reachable()) {
            return NodeState.NO_ANSWER;
        }
        if (info == null) {
            return node.equals(shard.primary()) ? NodeState.PRIMARY : NodeState.REPLICA;
        }
        if (info.role() == Role.PRIMARY) {
            return NodeState.PRIMARY;
        }
        if (info.linkUp()) {
            return NodeState.REPLICA;
        }
        return info.syncInProgress() ? NodeState.FULL_COPY : NodeState.LINK_DOWN;
    }

    /** Polls each newly promoted primary whose first write, the end of the outage, has not been seen. Returns whether there is one. */
    public boolean pollForFirstWrites(long nowMillis) {
        boolean waiting = false;
        for (FailoverDetector detector : failoverDetectors.values()) {
            NodeAddress primary = detector.checkFirstWrite(nowMillis);
            if (primary != null) {
                // suspect() triggers an immediate poll; the text is for the log.
                observation.watcher().suspect(primary, "waiting for its first write after the failover");
                waiting = true;
            }
        }
        return waiting;
    }

    /** Takes the new events whose measurements are final, or all new events at shutdown. */
    public List<Event> takeEvents(boolean shuttingDown) {
        return history.takeUnreported(event ->
                shuttingDown || failoverDetectors.values().stream().noneMatch(detector -> detector.isMeasuring(event)));
    }

    public Message label(String shard) {
        return topology.shards().stream()
                .filter(each -> each.name().equals(shard))
                .map(Shard::labelMessage)
                .findFirst()
                .orElse(Message.verbatim(shard));
    }

    private SkippedCheck skipped(NotChecked check) {
        Message where = topology.shards().stream()
                .filter(shard -> shard.label().equals(check.where()))
                .map(Shard::labelMessage)
                .findFirst()
                .orElse(Texts.location(check.where()));
        return SkippedCheck.of(check.code(), where, check.whyMessage());
    }

    public int serverCount() {
        return shards.stream().mapToInt(shard -> shard.nodes().size()).sum();
    }

    private boolean isAnyServerReachable() {
        return observation.watcher().sentinels().stream().anyMatch(SentinelView::reachable)
                || topology.shards().stream().flatMap(Shard::nodes).anyMatch(Node::reachable);
    }

    public DeploymentState state(Verdict verdict, DoctorScheduler doctor) {
        List<SentinelState> sentinels = observation.watcher().sentinels().stream()
                .map(view -> new SentinelState(
                        view.address().toString(), view.reachable(), view.problem(), view.problemMessage()))
                .toList();
        List<Message> limitations = limitations();
        return new DeploymentState(
                name,
                uri,
                observation.watcher().deployment().mode().name().toLowerCase(Locale.ROOT),
                verdict.health(),
                version(),
                isAnyServerReachable(),
                doctor.isExamined(),
                verdict.findings(),
                verdict.accepted(),
                Stream.concat(
                                data.notChecked().stream(),
                                doctor.notChecked().stream().map(this::skipped))
                        .toList(),
                topology.unkeptPromises(),
                limitations.stream().map(Message::toString).toList(),
                shards,
                sentinels,
                history.events(RECENT_EVENTS, 0),
                history.totals(),
                topology.unkeptPromiseMessages(),
                limitations);
    }

    /** Sentences for the user: which client guarantees do not hold here, and which failovers cannot be detected. */
    private List<Message> limitations() {
        List<Message> limitations = new ArrayList<>(Promises.describe(topology.unkeptPromiseMessages()));
        if (topology.unkeptPromises().containsKey(Promise.LOSSES_REPORTED)) {
            boolean hasRunIds = topology.shards().stream().flatMap(Shard::nodes).anyMatch(node -> node.runId() != null);
            limitations.add(hasRunIds ? Message.of("watch.limit.run-id") : Message.of("watch.limit.no-run-id"));
        }
        return limitations;
    }

    private @Nullable String version() {
        return topology.shards().stream()
                .flatMap(Shard::nodes)
                .map(Node::version)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }
}
