package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.SETTINGS;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Whether TLS will go on working, and is everywhere where it is expected. */
final class TlsRules {

    static final List<Rule> ALL = List.of(
            Rule.of("certificate-ends", Set.of(), TlsRules::certificateEnds),
            Rule.of("replication-in-clear", Set.of(SETTINGS), TlsRules::replicationInClear));

    private TlsRules() {}

    private static void certificateEnds(ObservedFacts facts, Notes notes) {
        facts.certificates().forEach((address, life) -> {
            Place where = where(facts, address);
            String cure = "Renew it, and have the server read it, which interrupts no client: CONFIG SET"
                    + " tls-cert-file FILE";
            if (life.hasEnded()) {
                notes.error(
                        where,
                        "the certificate of " + where + " has ended",
                        "Applications, replicas and sentinels that verify it cannot connect",
                        cure);
            } else if (life.endsSoon()) {
                long days = life.left().toDays();
                notes.warn(
                        where,
                        "the certificate of " + where + " ends in "
                                + (days > 0 ? days + " days" : life.left().toHours() + " hours"),
                        "From then on, applications, replicas and sentinels that verify it cannot connect",
                        cure);
            }
        });
    }

    private static Place where(ObservedFacts facts, NodeAddress address) {
        return facts.answers()
                .map(Answers::where)
                .filter(place -> address.toString().equals(place.server()))
                .findFirst()
                .orElseGet(() -> new Place(null, address.toString(), address.toString()));
    }

    /** Skips loopback addresses, whose traffic crosses no network. */
    private static void replicationInClear(ObservedFacts facts, Notes notes) {
        boolean cluster = facts.isCluster();
        String setting = cluster ? "tls-cluster" : "tls-replication";
        if (facts.deployment().tls() == null) {
            return;
        }
        for (ShardServers shard : facts.shards()) {
            List<Server> clear = shard.all()
                    .filter(server -> !server.address().isLoopback()
                            && (cluster || !server.isPrimary())
                            && server.settings().is(setting, "no"))
                    .toList();
            if (!clear.isEmpty() && shard.all().count() > 1) {
                notes.warn(
                        shard.where(),
                        "the servers of " + shard.where() + " replicate in clear text: " + setting + " is no on "
                                + clear.stream()
                                        .map(server -> server.address().toString())
                                        .collect(Collectors.joining(", ")),
                        "Applications use TLS, but the primary sends their writes to the replicas in clear text",
                        Cure.ofChoice(
                                cluster
                                        ? "This cuts the node off until all nodes have it"
                                        : "This cuts the replica off until it follows the TLS port of its primary",
                                clear.get(0).set(setting, "yes")));
            }
        }
    }
}
