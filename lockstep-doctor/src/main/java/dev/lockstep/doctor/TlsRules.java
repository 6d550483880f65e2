package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Health check rules on expiring certificates and unencrypted replication. Each rule reads the collected server replies, and reports
 * findings as (location, observation, impact, fix). Commands in a fix are only printed.
 */
final class TlsRules {

    static final List<Rule> ALL = List.of(
            Rule.ofConfig("certificate-ends", Set.of(), TlsRules::certificateExpiry),
            Rule.ofConfig("replication-in-clear", Set.of(SETTINGS), TlsRules::replicationInClear));

    private TlsRules() {}

    private static void certificateExpiry(ObservedFacts facts, Reporter reporter) {
        facts.certificates().forEach((address, validity) -> {
            Location where = where(facts, address);
            String fix = "Renew it, and have the server read it, which interrupts no client: CONFIG SET"
                    + " tls-cert-file FILE";
            if (validity.isExpired()) {
                reporter.error(
                        where,
                        "the certificate of " + where + " has ended",
                        "Applications, replicas and sentinels that verify it cannot connect",
                        fix);
            } else if (validity.expiresSoon()) {
                long days = validity.remaining().toDays();
                reporter.warn(
                        where,
                        "the certificate of " + where + " ends in "
                                + (days > 0
                                        ? days + " days"
                                        : validity.remaining().toHours() + " hours"),
                        "From then on, applications, replicas and sentinels that verify it cannot connect",
                        fix);
            }
        });
    }

    private static Location where(ObservedFacts facts, NodeAddress address) {
        return facts.queryStatuses()
                .map(QueryStatus::where)
                .filter(place -> address.toString().equals(place.server()))
                .findFirst()
                .orElseGet(() -> new Location(null, address.toString(), address.toString()));
    }

    /** Skips loopback addresses, whose traffic crosses no network. */
    private static void replicationInClear(ObservedFacts facts, Reporter reporter) {
        boolean cluster = facts.isCluster();
        String setting = cluster ? "tls-cluster" : "tls-replication";
        if (facts.deployment().tls() == null) {
            return;
        }
        for (ShardServers shard : facts.shards()) {
            List<Server> unencrypted = shard.all()
                    .filter(server -> !server.address().isLoopback()
                            && (cluster || !server.isPrimary())
                            && server.settings().is(setting, "no"))
                    .toList();
            if (!unencrypted.isEmpty() && shard.all().count() > 1) {
                reporter.warn(
                        shard.where(),
                        "the servers of " + shard.where() + " replicate in clear text: " + setting + " is no on "
                                + unencrypted.stream()
                                        .map(server -> server.address().toString())
                                        .collect(Collectors.joining(", ")),
                        "Applications use TLS, but the primary sends their writes to the replicas in clear text",
                        FixText.ofOptIn(
                                cluster
                                        ? "This cuts the node off until all nodes have it"
                                        : "This cuts the replica off until it follows the TLS port of its primary",
                                unencrypted.get(0).configSetFix(setting, "yes")));
            }
        }
    }
}
