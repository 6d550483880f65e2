package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.CLUSTER_INFO;
import static dev.lockstep.doctor.Query.CLUSTER_NODES;
import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.SlotMigration;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Health check rules on whether a Redis Cluster serves all slots, and its nodes agree on their owners. */
final class ClusterRules {

    static final String SLOT_MIGRATION = "slot-migration";

    static final String NODE_FAILED = "node-failed";

    private static final int MIN_PRIMARIES = 3;
    private static final long MIN_NODE_TIMEOUT_MILLIS = 500;
    private static final long MAX_NODE_TIMEOUT_MILLIS = 60_000;

    static final List<Rule> ALL = List.of(
            Rule.ofState("uncovered-slots", Set.of(), ClusterRules::uncoveredSlots),
            Rule.ofState("cluster-down", Set.of(CLUSTER_INFO), ClusterRules::clusterDown),
            Rule.ofState("open-slots", Set.of(CLUSTER_NODES), ClusterRules::openSlots),
            Rule.ofState("disputed-slots", Set.of(CLUSTER_NODES), ClusterRules::disputedSlots),
            Rule.ofState(SLOT_MIGRATION, Set.of(), ClusterRules::slotMigration),
            Rule.ofState(NODE_FAILED, Set.of(CLUSTER_NODES), ClusterRules::nodeFailed),
            Rule.ofConfig("cluster-databases", Set.of(SETTINGS), ClusterRules::clusterDatabases),
            Rule.ofConfig("few-primaries", Set.of(), ClusterRules::fewPrimaries),
            Rule.ofConfig("node-timeout", Set.of(SETTINGS), ClusterRules::nodeTimeout));

    private ClusterRules() {}

    /** Whether the deployment is a cluster whose shards are known. */
    private static boolean hasKnownShards(ObservedFacts facts) {
        return facts.isCluster()
                && facts.discoveryError().isEmpty()
                && !facts.topology().shards().isEmpty();
    }

    /**
     * Suggests {@code redis-cli --cluster fix}, but only if all nodes are reachable: it would hang on a frozen node, and reassign the slots
     * of a dead one.
     */
    private static FixText slotFix(ObservedFacts facts) {
        // The other nodes cannot vote on a failover of a primary that they have forgotten.
        if (!facts.topology().shards().stream()
                .allMatch(shard -> shard.slots().isEmpty()
                        || (shard.primary() != null && shard.primary().reachable()))) {
            return FixText.of(Message.of("doctor.slots.after-outage"));
        }
        Optional<Server> entry = facts.servers().findFirst();
        if (entry.isEmpty() || !facts.nodes().allMatch(Node::reachable)) {
            return FixText.of(Message.of("doctor.slots.start-nodes"));
        }
        String address = RedisCli.quoted(entry.get().address().toString());
        return FixText.of(Message.of("doctor.slots.fix"))
                .addOptIn(Message.of("doctor.slots.fix.caveat"), facts.cli().cluster("fix " + address));
    }

    private static void uncoveredSlots(ObservedFacts facts, Reporter reporter) {
        List<SlotRange> missing = facts.topology().uncovered();
        if (hasKnownShards(facts) && !missing.isEmpty()) {
            reporter.error(
                    Location.CLUSTER,
                    Message.of("doctor.uncovered-slots", SlotRange.abbreviate(missing)),
                    Message.of("doctor.uncovered-slots.risk"),
                    slotFix(facts));
        }
    }

    private static void clusterDown(ObservedFacts facts, Reporter reporter) {
        facts.servers()
                .filter(Server::clusterDown)
                .forEach(node -> reporter.error(
                        node.where(),
                        Message.of("doctor.cluster-down", node.where()),
                        Message.of("doctor.cluster-down.risk"),
                        Message.of("doctor.cluster-down.fix")));
    }

    private static void openSlots(ObservedFacts facts, Reporter reporter) {
        reportSlots(
                facts.slotAnomalies().migrating(),
                (node, slots) -> Message.of("doctor.open-slots", node, slots),
                Message.of("doctor.open-slots.risk"),
                facts,
                reporter);
    }

    private static void disputedSlots(ObservedFacts facts, Reporter reporter) {
        reportSlots(
                facts.slotAnomalies().disputed(),
                (node, slots) -> Message.of("doctor.disputed-slots", node, slots),
                Message.of("doctor.disputed-slots.risk"),
                facts,
                reporter);
    }

    private static void slotMigration(ObservedFacts facts, Reporter reporter) {
        facts.servers().forEach(node -> {
            for (SlotMigration migration : node.migrations()) {
                String slots = SlotRange.abbreviate(SlotRange.of(migration.slots()));
                reporter.note(
                        node.where(),
                        migration.isImport()
                                ? Message.of("doctor.slot-migration.import", node.where(), slots)
                                : Message.of("doctor.slot-migration.export", node.where(), slots),
                        Message.of("doctor.slot-migration.risk"),
                        Message.of("doctor.slot-migration.fix"));
            }
        });
    }

    /** No shard lists such a node, unless this process has seen it as a primary. Only a note, since old entries are common. */
    private static void nodeFailed(ObservedFacts facts, Reporter reporter) {
        Set<NodeAddress> known = facts.nodes().map(Node::address).collect(Collectors.toSet());
        facts.servers()
                .flatMap(server -> Stream.ofNullable(server.slots()))
                .flatMap(table -> table.failedWithoutSlots().stream())
                .map(facts.deployment().addressTranslation())
                .distinct()
                .filter(address -> !known.contains(address))
                .forEach(address -> reporter.note(
                        Location.ofServer(null, address),
                        Message.of("doctor.node-failed", address),
                        Message.of("doctor.node-failed.risk"),
                        Message.of("doctor.node-failed.fix")));
    }

    /** Not a {@link KnownBug}, since no release is known to fix it. */
    private static void clusterDatabases(ObservedFacts facts, Reporter reporter) {
        if (facts.isCluster()
                && facts.servers().anyMatch(node -> node.settings().number("cluster-databases", 1) > 1)) {
            reporter.note(
                    Location.CLUSTER,
                    Message.of("doctor.cluster-databases"),
                    Message.of("doctor.cluster-databases.risk"),
                    Message.of("doctor.cluster-databases.fix"));
        }
    }

    private static void reportSlots(
            Map<String, BitSet> slotsByNode,
            BiFunction<Location, String, Message> problem,
            Message impact,
            ObservedFacts facts,
            Reporter reporter) {
        facts.servers().forEach(node -> {
            BitSet slots = slotsByNode.get(node.address().toString());
            if (slots != null) {
                reporter.error(
                        node.where(),
                        problem.apply(node.where(), SlotRange.abbreviate(SlotRange.of(slots))),
                        impact,
                        slotFix(facts));
            }
        });
    }

    private static void fewPrimaries(ObservedFacts facts, Reporter reporter) {
        long owners = facts.topology().shards().stream()
                .filter(shard -> !shard.slots().isEmpty())
                .count();
        if (hasKnownShards(facts) && owners < MIN_PRIMARIES) {
            reporter.warn(
                    Location.CLUSTER,
                    Message.of("doctor.few-primaries", owners),
                    Message.of("doctor.few-primaries.risk"),
                    Message.of("doctor.few-primaries.fix"));
        }
    }

    private static void nodeTimeout(ObservedFacts facts, Reporter reporter) {
        if (!facts.isCluster()) {
            return;
        }
        facts.servers().forEach(node -> {
            long millis = node.settings().number("cluster-node-timeout", MIN_NODE_TIMEOUT_MILLIS);
            if (millis < MIN_NODE_TIMEOUT_MILLIS || millis > MAX_NODE_TIMEOUT_MILLIS) {
                reporter.warn(
                        node.where(),
                        millis < MIN_NODE_TIMEOUT_MILLIS
                                ? Message.of("doctor.node-timeout.low", node.where(), millis)
                                : Message.of("doctor.node-timeout.high", node.where(), millis),
                        millis < MIN_NODE_TIMEOUT_MILLIS
                                ? Message.of("doctor.node-timeout.low.risk")
                                : Message.of("doctor.node-timeout.high.risk"),
                        node.summarizedConfigSetFix("cluster-node-timeout", "5000"));
            }
        });
    }
}
