package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.CLUSTER_INFO;
import static dev.lockstep.doctor.Query.CLUSTER_NODES;
import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.SlotMigration;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Health check rules on whether a Redis Cluster serves all slots, and its nodes agree on their owners.
 *
 * <p>Each rule reads the collected server replies, and reports findings as (location, observation, impact, fix). Commands in a fix are only
 * printed; risky ("opt-in") commands are printed commented out, after a caveat.
 */
final class ClusterRules {

    static final String SLOT_MIGRATION = "slot-migration";

    private static final int MIN_PRIMARIES = 3;
    private static final long MIN_NODE_TIMEOUT_MILLIS = 500;
    private static final long MAX_NODE_TIMEOUT_MILLIS = 60_000;

    /** Each rule has a code, the queries that a server must have answered to be checked, and the check itself. */
    static final List<Rule> ALL = List.of(
            Rule.ofState("uncovered-slots", Set.of(), ClusterRules::uncoveredSlots),
            Rule.ofState("cluster-down", Set.of(CLUSTER_INFO), ClusterRules::clusterDown),
            Rule.ofState("open-slots", Set.of(CLUSTER_NODES), ClusterRules::openSlots),
            Rule.ofState("disputed-slots", Set.of(CLUSTER_NODES), ClusterRules::disputedSlots),
            Rule.ofState(SLOT_MIGRATION, Set.of(), ClusterRules::slotMigration),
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
    private static String slotFix(ObservedFacts facts) {
        boolean allReachable = facts.topology().shards().stream()
                .flatMap(shard -> shard.nodes())
                .allMatch(Node::reachable);
        return facts.servers()
                .filter(server -> allReachable)
                .findFirst()
                .map(server -> FixText.ofOptIn(
                        "If no resharding is under way: this moves keys, and asks before it gives a slot without an owner to a node",
                        facts.cli()
                                .cluster("fix "
                                        + RedisCli.quoted(server.address().toString()))))
                .orElse(
                        "Start the nodes that do not answer, or have the others forget them (CLUSTER FORGET). Then ask again");
    }

    private static void uncoveredSlots(ObservedFacts facts, Reporter reporter) {
        List<SlotRange> missing = facts.topology().uncovered();
        if (hasKnownShards(facts) && !missing.isEmpty()) {
            reporter.error(
                    Location.CLUSTER,
                    "no shard owns slots " + SlotRange.text(missing),
                    "Calls to their keys fail; with cluster-require-full-coverage yes, the default, all calls do",
                    slotFix(facts));
        }
    }

    private static void clusterDown(ObservedFacts facts, Reporter reporter) {
        facts.servers()
                .filter(Server::clusterDown)
                .forEach(node -> reporter.error(
                        node.where(),
                        node.where() + " takes its cluster to be down",
                        "Calls to it fail (CLUSTERDOWN)",
                        "If no other finding says why: see whether it reaches the other nodes at their cluster ports, mostly"
                                + " 10000 above the others"));
    }

    private static void openSlots(ObservedFacts facts, Reporter reporter) {
        reportSlots(
                facts.slotAnomalies().migrating(),
                " has not finished moving slots ",
                "Their keys lie on two nodes, and commands with several of them fail",
                facts,
                reporter);
    }

    private static void disputedSlots(ObservedFacts facts, Reporter reporter) {
        reportSlots(
                facts.slotAnomalies().disputed(),
                " names another owner than most nodes do for slots ",
                "The nodes redirect applications to each other, and some write to a node that loses the slot",
                facts,
                reporter);
    }

    private static void slotMigration(ObservedFacts facts, Reporter reporter) {
        facts.servers().forEach(node -> {
            for (SlotMigration migration : node.migrations()) {
                String slots = SlotRange.text(SlotRange.of(migration.slots()));
                reporter.note(
                        node.where(),
                        migration.isImport()
                                ? node.where() + " is importing slots " + slots
                                : node.where() + " is exporting slots " + slots,
                        "A failover of this shard aborts the atomic slot migration",
                        "Wait for its end before a switchover or a restart");
            }
        });
    }

    /** Not a {@link KnownBug}, since no release is known to fix it. */
    private static void clusterDatabases(ObservedFacts facts, Reporter reporter) {
        if (facts.isCluster()
                && facts.servers().anyMatch(node -> node.settings().number("cluster-databases", 1) > 1)) {
            reporter.note(
                    Location.CLUSTER,
                    "the cluster has several databases",
                    "An atomic slot migration of Valkey 9.1 can put concurrent writes into the wrong database",
                    "Move slots key by key, not with CLUSTER MIGRATESLOTS");
        }
    }

    private static void reportSlots(
            Map<String, BitSet> slotsByNode, String observed, String impact, ObservedFacts facts, Reporter reporter) {
        facts.servers().forEach(node -> {
            BitSet slots = slotsByNode.get(node.address().toString());
            if (slots != null) {
                reporter.error(
                        node.where(),
                        node.where() + observed + SlotRange.text(SlotRange.of(slots)),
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
                    "the cluster has too few primaries: " + owners + " own slots",
                    "A failover needs the votes of a majority of them: when one dies, none is left to agree",
                    "Have three or more: add-node of redis-cli --cluster, then rebalance");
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
                        node.where() + " takes a node for dead too "
                                + (millis < MIN_NODE_TIMEOUT_MILLIS ? "soon" : "late") + ": cluster-node-timeout is "
                                + millis + " ms",
                        millis < MIN_NODE_TIMEOUT_MILLIS
                                ? "A slow command looks like a dead node and causes a needless failover,"
                                        + " which may lose writes"
                                : "When a primary dies, no node serves its slots for that long",
                        node.configSetFix("cluster-node-timeout", "5000"));
            }
        });
    }
}
