package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.HiddenReplica;
import dev.lockstep.doctor.Observation;
import dev.lockstep.doctor.Observatory;
import dev.lockstep.doctor.Promises;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.internal.NoPrimary;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.NodeReport;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Verdict;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import dev.lockstep.watch.internal.model.WatchState.NodeState;
import dev.lockstep.watch.internal.model.WatchState.SentinelState;
import dev.lockstep.watch.internal.model.WatchState.ShardState;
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

/** One deployment under watch: turns its topologies into history and into its present state. Belongs to the thread of {@code Watch}. */
public final class FollowedDeployment {

    /** How often each server is polled, and the state is published. */
    public static final Duration INTERVAL = Duration.ofSeconds(1);

    private static final int RECENT_EVENTS = 20;
    private static final long SILENT_MILLIS = 2_000;

    /* A late server is asked every 15 ms. With a client's short timeouts, a busy moment of this process would make many servers look
     * late, and the questions to them would keep it busy. So these replace the defaults, but not what the user has set. */
    private static final Duration SOCKET_TIMEOUT = Duration.ofMillis(750);
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

    public final String name;
    public final Observation observation;
    public final History history;

    private final Deployment deployment;
    private final String uri;
    private final Clock clock;
    private final Map<NodeAddress, NodeLog> logs = new ConcurrentHashMap<>();
    private final Map<String, PrimaryChanges> changes = new HashMap<>();
    private final Set<String> recordedAsSilent = new HashSet<>();
    private final FollowedData data;
    private final ReplicaRules replicas;
    private final FallbackSeeds fallbackSeeds;

    private Topology topology = new Topology(0, List.of());
    private List<ShardState> shards = List.of();

    /** The history of the primary, if there are no sentinels and no cluster. */
    private String lastHistory = "";

    /** What only watch finds. The thread that saves reads these two. */
    private volatile List<Issue> own;

    private volatile List<ReplicaRules.Known> knownReplicas;

    public FollowedDeployment(
            String name,
            Deployment deployment,
            HistoryStore.Stored stored,
            Observatory observatory,
            Censuses censuses,
            Duration mostLag,
            Clock clock) {
        this.name = name;
        this.uri = deployment.toString();
        this.deployment = deployment.toBuilder()
                .heartbeat(INTERVAL)
                .socketTimeout(deployment.hasSocketTimeout() ? deployment.socketTimeout() : SOCKET_TIMEOUT)
                .connectTimeout(deployment.hasConnectTimeout() ? deployment.connectTimeout() : CONNECT_TIMEOUT)
                .build();
        this.history = new History(stored.history());
        this.data = new FollowedData(history, censuses);
        this.replicas = new ReplicaRules(mostLag, stored.replicas(), stored.own());
        this.own = stored.own();
        this.knownReplicas = stored.replicas();
        this.clock = clock;
        this.observation = observatory.observe(this.deployment, this::reported, censuses);
        this.fallbackSeeds = new FallbackSeeds(observation.watcher(), stored.seeds(), clock.millis());
    }

    /** Runs on the thread of the topology. */
    private void reported(NodeReport report) {
        long now = clock.millis();
        ReplicationInfo info = report.info();
        log(report.address())
                .answered(
                        info.role(),
                        info.position(),
                        report.changes(),
                        now - report.took().toMillis(),
                        now);
    }

    private NodeLog log(NodeAddress address) {
        return logs.computeIfAbsent(address, first -> new NodeLog());
    }

    /** Takes a topology, unless a later one came first. */
    public void look(Topology seen, long now) {
        if (seen.version() < topology.version()) {
            return;
        }
        topology = seen;
        fallbackSeeds.update(seen, isReached(), now);
        history.meet(seen.shards(), now);
        // Half of the timeout, so that a slow answer before the silence does not make a frozen node look like a dead
        // one.
        long lateAfter = INTERVAL.toMillis() + deployment.socketTimeout().toMillis() / 2;
        List<ShardState> states = new ArrayList<>();
        Set<String> members = new HashSet<>();
        Set<String> names = new HashSet<>();
        for (Shard shard : seen.shards()) {
            names.add(shard.name());
            changes.computeIfAbsent(shard.name(), first -> new PrimaryChanges(history, this::log, lateAfter))
                    .look(shard, now);
            List<NodeState> nodes = shard.nodes()
                    .filter(Node::isAsked)
                    .map(node -> {
                        NodeState state = look(shard, node, now);
                        replicas.lag(shard.name(), state, lagAtMost(shard, state));
                        return state;
                    })
                    .toList();
            shard.nodes().forEach(node -> members.add(node.address().toString()));
            states.add(new ShardState(
                    shard.name(),
                    shard.label(),
                    shard.slots().stream().map(SlotRange::brief).toList(),
                    data.look(shard, now),
                    nodes));
        }
        shards = List.copyOf(states);
        shards.stream()
                .flatMap(shard -> shard.nodes().stream())
                .map(NodeState::lagMillis)
                .filter(Objects::nonNull)
                .max(Long::compare)
                .ifPresent(worst -> history.lag(worst, now));
        history.keep(members, now);
        changes.keySet().retainAll(names);
        recordedAsSilent.retainAll(members);
        logs.keySet().removeIf(address -> !members.contains(address.toString()));
        data.keep(seen, now);
        missReplicas(now);
        if (seen.version() > 0) {
            replicas.keep(members);
        }
    }

    /** Sentinels and a cluster remember a replica that is away. A primary alone does not. */
    private void missReplicas(long now) {
        if (observation.watcher().deployment().mode() != Deployment.Mode.STANDALONE
                || topology.shards().isEmpty()) {
            return;
        }
        Shard shard = topology.shards().get(0);
        Node primary = shard.primary();
        ReplicationInfo info = primary == null || !primary.reachable() ? null : primary.info();
        if (primary == null || info == null || !data.isLoaded(shard)) {
            replicas.awaitPrimary(now);
            return;
        }
        if (lastHistory.equals(info.parentHistory())
                && shard.replicas().stream().noneMatch(Node::reachable)) {
            replicas.forgetAll();
        }
        lastHistory = info.position().history();
        Set<NodeAddress> members = shard.nodes().map(Node::address).collect(Collectors.toSet());
        boolean listsAll = info.replicas().stream()
                .allMatch(each -> members.contains(observation.watcher().known(each.address())));
        if (listsAll) {
            replicas.members(
                    shard, address -> members.contains(observation.watcher().known(NodeAddress.parse(address))), now);
        }
    }

    /** How far a replica is behind at most; null if that is unknown, as it is for a while after the start of this process. */
    private @Nullable Long lagAtMost(Shard shard, NodeState state) {
        Node primary = shard.primary();
        if (primary == null || state.lagBytes() == null) {
            return null;
        }
        NodeLog answers = log(primary.address());
        Long reached = answers.lastWithin(answers.offset() - state.lagBytes());
        return reached == null ? null : (Long) (answers.lastAnswer() - reached);
    }

    /** Finds what only time shows, and returns it together with what the doctor has found. */
    public List<Issue> issues(Examiner examiner, long now) {
        List<Finding> found = new ArrayList<>(replicas.findings());
        history.data.losses().forEach(loss -> found.add(loss.finding(name)));
        examiner.overdue().ifPresent(found::add);
        found.addAll(silentPrimaries(now));
        own = found.isEmpty() ? List.of() : Issue.following(Issue.together(examiner.issues(), own), found, now);
        knownReplicas = replicas.known();
        return own.isEmpty() ? examiner.issues() : Issue.together(examiner.issues(), own);
    }

    /** An examination of many servers takes seconds, and the page must not be green meanwhile. Its finding then replaces this one. */
    private List<Finding> silentPrimaries(long now) {
        List<Finding> found = new ArrayList<>();
        for (Shard shard : topology.shards()) {
            Node primary = shard.primary();
            if (primary != null
                    && !primary.reachable()
                    && !shard.slots().isEmpty()
                    && history.since(primary.address().toString(), now) <= now - SILENT_MILLIS) {
                String address = primary.address().toString();
                found.add(new Finding(
                        NoPrimary.CODE,
                        Severity.ERROR,
                        address,
                        shard.name(),
                        address,
                        NoPrimary.seen("", primary),
                        NoPrimary.MATTERS,
                        NoPrimary.CURE));
            }
        }
        return found;
    }

    /** Differs from the value before if the history's file must not wait. */
    public Object news() {
        return List.of(
                history.eventChanges(),
                history.data.news(),
                fallbackSeeds.saved(),
                knownReplicas.stream()
                        .filter(ReplicaRules.Known::settled)
                        .map(ReplicaRules.Known::address)
                        .toList());
    }

    public HistoryStore.Stored stored(Examiner examiner) {
        return examiner.stored(history.saved(clock.millis()))
                .with(own, knownReplicas)
                .with(fallbackSeeds.saved());
    }

    /** The replicas that a primary without sentinels has had, also those that are gone. Any thread may ask. */
    List<String> knownReplicas() {
        return knownReplicas.stream().map(ReplicaRules.Known::address).toList();
    }

    /** Changes when a primary begins or ends to refuse writes. */
    List<String> healthOfPrimaries() {
        return data.health(topology);
    }

    private NodeState look(Shard shard, Node node, long now) {
        String address = node.address().toString();
        Optional<HiddenReplica> hidden = HiddenReplica.of(observation.watcher().deployment(), shard, node);
        String state = hidden.isPresent() ? NodeState.HIDDEN : stateOf(shard, node);
        History.Span before = history.state(shard.name(), address, state, now);
        boolean same = before.state().equals(state);
        if (state.equals(NodeState.NO_ANSWER)) {
            if (same
                    && now - before.from() >= PrimaryChanges.BLIP
                    && recordedAsSilent.add(address)
                    && !history.wasBefore(address, state)) {
                history.add(Event.of(before.from(), Event.NO_ANSWER, shard.name(), address));
            }
        } else if (recordedAsSilent.remove(address) && !node.equals(shard.primary())) {
            history.add(Event.of(now, Event.ANSWERS, shard.name(), address).lasting(now - before.from()));
        }
        if (!same && state.equals(NodeState.FULL_COPY)) {
            history.add(Event.of(now, Event.FULL_COPY, shard.name(), address));
        }
        Instant since = Instant.ofEpochMilli(same ? before.from() : now);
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
            return new NodeState(address, state, since, null, null, node.problem());
        }
        NodeLog following = log(node.address());
        NodeLog leading = log(primary.address());
        if (!following.history().equals(leading.history())) {
            return new NodeState(address, state, since, null, null, null);
        }
        long bytes = Math.max(0, leading.offset() - following.offset());
        return new NodeState(
                address, state, since, bytes, leading.lagOf(following.offset(), following.lastAnswer()), null);
    }

    /** The primary gives the age of the acknowledgement in whole seconds, so it may be one more. */
    private @Nullable Long lagMillis(HiddenReplica replica, @Nullable Node primary) {
        ReplicationInfo.AttachedReplica listed = replica.listed();
        if (listed == null || primary == null) {
            return null;
        }
        NodeLog leading = log(primary.address());
        return leading.lagOf(listed.offset(), leading.lastAnswer() - (listed.lagSeconds() + 1) * 1_000);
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
        return info.linkUp() ? NodeState.REPLICA : info.syncInProgress() ? NodeState.FULL_COPY : NodeState.LINK_DOWN;
    }

    /** Asks each new primary again whose first write is awaited. Returns whether there is one. */
    public boolean awaitWrites(long now) {
        boolean waits = false;
        for (PrimaryChanges shard : changes.values()) {
            NodeAddress primary = shard.awaitWrite(now);
            if (primary != null) {
                observation.watcher().suspect(primary, "its first write ends an outage");
                waits = true;
            }
        }
        return waits;
    }

    /** The new events whose figures are final, or all new ones if watch ends. */
    public List<Event> takeEvents(boolean ending) {
        return history.takeUntold(
                event -> ending || changes.values().stream().noneMatch(shard -> shard.measures(event)));
    }

    public String label(String shard) {
        return shards.stream()
                .filter(each -> each.name().equals(shard))
                .map(ShardState::label)
                .findFirst()
                .orElse(shard);
    }

    public int servers() {
        return shards.stream().mapToInt(shard -> shard.nodes().size()).sum();
    }

    private boolean isReached() {
        return observation.watcher().sentinels().stream().anyMatch(SentinelView::reachable)
                || topology.shards().stream().flatMap(Shard::nodes).anyMatch(Node::reachable);
    }

    public DeploymentState state(Verdict verdict, Examiner examiner) {
        List<SentinelState> sentinels = observation.watcher().sentinels().stream()
                .map(view -> new SentinelState(view.address().toString(), view.reachable(), view.problem()))
                .toList();
        return new DeploymentState(
                name,
                uri,
                observation.watcher().deployment().mode().name().toLowerCase(Locale.ROOT),
                verdict.health(),
                version(),
                isReached(),
                examiner.isExamined(),
                verdict.findings(),
                verdict.accepted(),
                Stream.concat(data.notChecked().stream(), examiner.notChecked().stream())
                        .toList(),
                topology.unkeptPromises(),
                limits(),
                shards,
                sentinels,
                history.events(RECENT_EVENTS, 0),
                history.totals());
    }

    /** For people: what the client does not promise there, and which failovers this process cannot see. */
    private List<String> limits() {
        List<String> limits = new ArrayList<>(Promises.describe(topology.unkeptPromises()));
        if (topology.unkeptPromises().containsKey(Promise.LOSSES_REPORTED)) {
            boolean processes = topology.shards().stream().flatMap(Shard::nodes).anyMatch(node -> node.runId() != null);
            limits.add(
                    processes
                            ? "Watch sees a failover there only if the run_id changes, and cannot tell it from a restart."
                                    + " It does not see what a failover loses."
                            : "Watch cannot see a failover there, since the endpoint shows neither a history nor a run_id."
                                    + " It sees only whether the endpoint answers.");
        }
        return limits;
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
