package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.MAP;
import static dev.lockstep.doctor.Question.SETTINGS;
import static dev.lockstep.doctor.Question.STATE;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.SlotRange;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Whether a Redis Cluster serves all slots, and its nodes agree on their owners. */
final class ClusterRules {

    private static final int MAJORITY_NEEDS = 3;
    private static final long SHORT_MILLIS = 500;
    private static final long LONG_MILLIS = 60_000;

    static final List<Rule> ALL = List.of(
            Rule.now("uncovered-slots", Set.of(), ClusterRules::uncovered),
            Rule.now("cluster-down", Set.of(STATE), ClusterRules::down),
            Rule.now("open-slots", Set.of(MAP), ClusterRules::open),
            Rule.now("disputed-slots", Set.of(MAP), ClusterRules::disputed),
            Rule.of("few-primaries", Set.of(), ClusterRules::fewPrimaries),
            Rule.of("node-timeout", Set.of(SETTINGS), ClusterRules::nodeTimeout));

    private ClusterRules() {}

    /** Whether the deployment is a cluster whose shards are known. */
    private static boolean hasKnownShards(ObservedFacts facts) {
        return facts.isCluster() && facts.problem().isEmpty();
    }

    /** The command that settles the slots' owners. It waits for a node that hangs, and would give away the slots of a dead one. */
    private static String fix(ObservedFacts facts) {
        boolean allAnswer = facts.topology().shards().stream()
                .flatMap(shard -> shard.nodes())
                .allMatch(Node::reachable);
        return facts.servers()
                .filter(server -> allAnswer)
                .findFirst()
                .map(server -> Cure.ofChoice(
                        "If no resharding is under way: this moves keys, and asks before it gives a slot without an owner to a node",
                        facts.cli()
                                .cluster("fix "
                                        + RedisCli.quoted(server.address().toString()))))
                .orElse(
                        "Start the nodes that do not answer, or have the others forget them (CLUSTER FORGET). Then ask again");
    }

    private static void uncovered(ObservedFacts facts, Notes notes) {
        List<SlotRange> missing = facts.topology().uncovered();
        if (hasKnownShards(facts) && !missing.isEmpty()) {
            notes.error(
                    Place.CLUSTER,
                    "no shard owns slots " + SlotRange.text(missing),
                    "Calls to their keys fail; with cluster-require-full-coverage yes, the default, all calls do",
                    fix(facts));
        }
    }

    private static void down(ObservedFacts facts, Notes notes) {
        facts.servers()
                .filter(Server::shutOut)
                .forEach(node -> notes.error(
                        node.where(),
                        node.where() + " takes its cluster to be down",
                        "Calls to it fail (CLUSTERDOWN)",
                        "If no other finding says why: see whether it reaches the other nodes at their cluster ports, mostly"
                                + " 10000 above the others"));
    }

    private static void open(ObservedFacts facts, Notes notes) {
        slots(
                facts.slots().open(),
                " has not finished moving slots ",
                "Their keys lie on two nodes, and commands with several of them fail",
                facts,
                notes);
    }

    private static void disputed(ObservedFacts facts, Notes notes) {
        slots(
                facts.slots().disputed(),
                " names another owner than most nodes do for slots ",
                "The nodes redirect applications to each other, and some write to a node that loses the slot",
                facts,
                notes);
    }

    private static void slots(
            Map<String, BitSet> doubts, String seen, String matters, ObservedFacts facts, Notes notes) {
        facts.servers().forEach(node -> {
            BitSet slots = doubts.get(node.address().toString());
            if (slots != null) {
                notes.error(
                        node.where(), node.where() + seen + SlotRange.text(SlotRange.of(slots)), matters, fix(facts));
            }
        });
    }

    private static void fewPrimaries(ObservedFacts facts, Notes notes) {
        long owners = facts.topology().shards().stream()
                .filter(shard -> !shard.slots().isEmpty())
                .count();
        if (hasKnownShards(facts) && owners < MAJORITY_NEEDS) {
            notes.warn(
                    Place.CLUSTER,
                    "the cluster has too few primaries: " + owners + " own slots",
                    "A failover needs the votes of a majority of them: when one dies, none is left to agree",
                    "Have three or more: add-node of redis-cli --cluster, then rebalance");
        }
    }

    private static void nodeTimeout(ObservedFacts facts, Notes notes) {
        if (!facts.isCluster()) {
            return;
        }
        facts.servers().forEach(node -> {
            long millis = node.settings().number("cluster-node-timeout", SHORT_MILLIS);
            if (millis < SHORT_MILLIS || millis > LONG_MILLIS) {
                notes.warn(
                        node.where(),
                        node.where() + " takes a node for dead too " + (millis < SHORT_MILLIS ? "soon" : "late")
                                + ": cluster-node-timeout is " + millis + " ms",
                        millis < SHORT_MILLIS
                                ? "A slow command looks like a dead node and causes a needless failover,"
                                        + " which may lose writes"
                                : "When a primary dies, no node serves its slots for that long",
                        node.set("cluster-node-timeout", "5000"));
            }
        });
    }
}
