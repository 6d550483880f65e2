package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.Electorate;
import dev.lockstep.topology.internal.Equipment;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.decide.SlotTable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A deployment as a test describes it, and what the rules make of it. */
final class Given {

    static final String ONLINE = "ip=10.0.0.2,port=6379,state=online,offset=900,lag=0";

    private final Deployment deployment;
    private final RedisCli cli;
    private final List<Server> replicas = new ArrayList<>();
    private final List<Sentinel> sentinels = new ArrayList<>();
    private final Map<NodeAddress, String> nonVoting = new HashMap<>();
    private boolean withRunIds;
    private final Map<String, SlotTable> maps = new HashMap<>();
    private List<SlotRange> slots = List.of(SlotRange.ALL);
    private final Set<NodeAddress> open = new HashSet<>();
    private String problem = "";
    private @Nullable Server primary;

    private Given(String uri) {
        this.deployment = Deployment.parse(uri, Map.of());
        this.cli = RedisCli.of(deployment);
    }

    static Given group() {
        return new Given("redis-sentinel://10.0.0.9:26379#mymaster");
    }

    static Given groupWithTls() {
        return new Given("rediss-sentinel://10.0.0.9:26379#mymaster");
    }

    static Given cluster() {
        return new Given("redis-cluster://10.0.0.1:6379");
    }

    /** What servers say that are well, with some things changed: names and values by turns. */
    private static Fields fields(Map<String, String> usual, String... changed) {
        Map<String, String> fields = new HashMap<>(usual);
        for (int i = 0; i < changed.length; i += 2) {
            fields.put(changed[i], changed[i + 1]);
        }
        return new Fields(fields);
    }

    static Fields info(String... changed) {
        return fields(
                Map.of(
                        "redis_version",
                        "7.2.4",
                        "master_repl_offset",
                        "1000",
                        "used_memory",
                        "1000",
                        "loading",
                        "0",
                        "process_id",
                        "77"),
                changed);
    }

    static Fields settings(String... changed) {
        return fields(
                Map.of(
                        "save", "3600 1",
                        "appendonly", "yes",
                        "requirepass", "x",
                        "masterauth", "x",
                        "maxmemory", "0",
                        "maxmemory-policy", "noeviction",
                        "replica-priority", "100",
                        "min-replicas-to-write", "1",
                        "repl-timeout", "60",
                        "repl-ping-replica-period", "10"),
                changed);
    }

    private Server server(int last, Fields info, Fields settings, long written, long ahead, boolean shutOut) {
        NodeAddress address = new NodeAddress("10.0.0." + last, 6379);
        StringBuilder text = new StringBuilder("master_replid:" + "a".repeat(40) + "\n");
        info.values().forEach((name, value) -> text.append(name + ":" + value + "\n"));
        Node node = new Node(address, "r", ReplicationInfo.parse(text.toString()), true, null, "redis 7.2.4", true);
        Equipment equipment = new Equipment(List.of("user default on nopass ~* &* +@all"), text.toString());
        return new Server(
                node,
                cli,
                answers(node),
                info,
                Fields.NONE,
                settings,
                equipment,
                AccessLevel.ADMIN,
                Map.of(),
                written,
                ahead,
                Set.of(),
                null,
                shutOut,
                List.of());
    }

    private static QueryStatus answers(Node node) {
        return new QueryStatus(Location.ofServer("mymaster", node.address()), Map.of());
    }

    /** A server that does not answer. */
    private Server silent(int last, String why) {
        Node node = new Node(
                new NodeAddress("10.0.0." + last, 6379),
                null,
                null,
                false,
                why,
                null,
                true,
                ProblemCause.CONNECTION_REFUSED,
                Message.verbatim(why));
        QueryStatus nothing = QueryStatus.allFailed(answers(node).where(), Message.verbatim(why));
        return Server.withoutReplies(node, cli, nothing);
    }

    Given primary(Fields info, Fields settings) {
        return primary(info, settings, 0);
    }

    Given primary(Fields info, Fields settings, long written) {
        Map<String, String> fields = new HashMap<>(Map.of("role", "master", "connected_slaves", "1", "slave0", ONLINE));
        fields.putAll(info.values());
        primary = server(1, new Fields(fields), settings, written, 0, false);
        return this;
    }

    Given silentPrimary() {
        primary = silent(1, "nothing listens there");
        return this;
    }

    Given replica(Fields info, Fields settings) {
        return replica(info, settings, 0);
    }

    Given replica(Fields info, Fields settings, long clockAhead) {
        Map<String, String> fields = new HashMap<>(Map.of("role", "slave", "master_link_status", "up"));
        fields.putAll(info.values());
        replicas.add(server(2 + replicas.size(), new Fields(fields), settings, 0, clockAhead, false));
        return this;
    }

    Given silentReplica(String why) {
        replicas.add(silent(2 + replicas.size(), why));
        return this;
    }

    /** A replica that reports this table of slots. */
    Given node(String... map) {
        replica(info(), settings());
        maps.put(replicas.get(replicas.size() - 1).where().name(), SlotTable.parse(String.join("\n", map)));
        return this;
    }

    /** A replica that takes its cluster to be down. */
    Given shutOut() {
        replicas.add(
                server(2 + replicas.size(), info("role", "slave", "master_link_status", "up"), settings(), 0, 0, true));
        return this;
    }

    /** Its primary serves clients without a login. */
    Given open() {
        open.add(new NodeAddress("10.0.0.1", 6379));
        return this;
    }

    Given owns(SlotRange... ranges) {
        slots = List.of(ranges);
        return this;
    }

    Given neverHadAPrimary(String why) {
        problem = why;
        return this;
    }

    /** A sentinel that answers and sees two others, and what it reports about its group. */
    Given sentinel(String noQuorum, String... group) {
        return sentinel(noQuorum, "10.0.0.1", "master", null, 2, group);
    }

    Given sentinel(String noQuorum, String named, String flags, @Nullable String problem, int others, String... group) {
        NodeAddress address = new NodeAddress("10.0.0.9", 26379 + sentinels.size());
        NodeAddress primaryNamed = new NodeAddress(named, 6379);
        Map<String, String> usual = Map.of(
                "name", "mymaster", "ip", named, "port", "6379", "quorum", "2", "down-after-milliseconds", "5000");
        SentinelView view = new SentinelView(
                address,
                problem == null,
                problem,
                primaryNamed,
                1,
                flags,
                replicas.size(),
                others,
                true,
                problem == null ? null : Message.verbatim(problem));
        Location where = Location.ofSentinel(address);
        QueryStatus answers = problem == null
                ? new QueryStatus(where, Map.of())
                : QueryStatus.allFailed(where, Message.verbatim(problem));
        Fields info = withRunIds ? new Fields(Map.of("run_id", "run-" + address.port())) : Fields.NONE;
        sentinels.add(new Sentinel(view, primaryNamed, cli, answers, info, fields(usual, group), noQuorum));
        return this;
    }

    /** The sentinels that are added from now on report a run ID. */
    Given withRunIds() {
        withRunIds = true;
        return this;
    }

    /** The first sentinels reject vote requests. */
    Given nonVoting(int count) {
        sentinels.subList(0, count).forEach(sentinel -> nonVoting.put(sentinel.address(), "default"));
        return this;
    }

    ObservedFacts facts() {
        Shard shard = new Shard(
                "mymaster",
                slots,
                1,
                primary == null ? null : primary.node(),
                replicas.stream().map(Server::node).toList());
        return new ObservedFacts(
                deployment,
                0,
                new Topology(1, List.of(shard)),
                Message.verbatim(problem),
                List.of(new ShardServers(shard, primary, replicas)),
                sentinels,
                Electorate.of(sentinels.stream().map(Sentinel::view).toList()),
                List.of(),
                SlotAnomalies.of(maps),
                new TrialResults(Map.of(), open, nonVoting, List.of(), Set.of(), Set.of(), null),
                Map.of(),
                false);
    }

    /** What is found, notes left out. */
    List<Finding> found() {
        return Rule.evaluate(Rule.all(), facts()).stream()
                .peek(Patient::assertHasSummary)
                .filter(finding -> finding.severity() != Severity.NOTE)
                .toList();
    }

    /** Of the first finding with this code. */
    String cure(String code) {
        return Rule.evaluate(Rule.all(), facts()).stream()
                .filter(finding -> finding.code().equals(code))
                .findFirst()
                .orElseThrow()
                .cure();
    }

    /** As severities and codes. */
    List<String> findings() {
        return found().stream()
                .map(finding -> finding.severity() + " " + finding.code())
                .toList();
    }

    /** What {@code status} says of it. */
    List<String> seen() {
        return Rule.evaluate(Rule.stateRules(), facts()).stream()
                .map(Finding::seen)
                .toList();
    }
}
