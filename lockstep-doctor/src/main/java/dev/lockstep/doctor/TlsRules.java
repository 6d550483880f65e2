package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Health check rules on expiring certificates and unencrypted replication. */
final class TlsRules {

    static final List<Rule> ALL = List.of(
            Rule.ofConfig("certificate-ends", Set.of(), TlsRules::certificateExpiry),
            Rule.ofConfig("replication-in-clear", Set.of(SETTINGS), TlsRules::replicationInClear));

    private TlsRules() {}

    private static void certificateExpiry(ObservedFacts facts, Reporter reporter) {
        facts.certificates().forEach((address, validity) -> {
            Location where = where(facts, address);
            Message fix = Message.of("doctor.certificate.fix");
            if (validity.isExpired()) {
                reporter.error(
                        where,
                        Message.of("doctor.certificate.expired", where.label()),
                        Message.of("doctor.certificate.expired.risk"),
                        fix);
            } else if (validity.expiresSoon()) {
                Duration remaining = validity.remaining();
                Message time = remaining.toDays() > 0
                        ? Message.of("doctor.unit.days", remaining.toDays())
                        : Message.of("doctor.unit.hours", remaining.toHours());
                reporter.warn(
                        where,
                        Message.of("doctor.certificate.expires", where.label(), time),
                        Message.of("doctor.certificate.expires.risk"),
                        fix);
            }
        });
    }

    private static Location where(ObservedFacts facts, NodeAddress address) {
        return facts.queryStatuses()
                .map(QueryStatus::where)
                .filter(place -> address.toString().equals(place.server()))
                .findFirst()
                .orElseGet(() -> Location.ofServer(null, address));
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
                        Message.of(
                                "doctor.replication-in-clear",
                                shard.where().label(),
                                setting,
                                unencrypted.stream()
                                        .map(server -> server.address().toString())
                                        .collect(Collectors.joining(", "))),
                        Message.of("doctor.replication-in-clear.risk"),
                        FixText.of(Message.of("doctor.replication-in-clear.fix", setting))
                                .addOptIn(
                                        cluster
                                                ? Message.of("doctor.replication-in-clear.cluster")
                                                : Message.of("doctor.replication-in-clear.replica"),
                                        unencrypted.getFirst().configSetFix(setting, "yes")));
            }
        }
    }
}
