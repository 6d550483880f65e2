package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Lists the health check rules that could not be evaluated, because a server rejected their queries, or a proxy or managed service hides
 * what they need. For these, the absence of a finding proves nothing.
 */
final class UncheckedRules {

    private static final Set<String> RULES_NEEDING_REPLICA_LIST = Set.of(
            "replica-down",
            "replica-behind",
            "wrong-role",
            "foreign-replica",
            "loss-now",
            "no-replica",
            "backlog-small",
            "replica-buffer-small");

    /** The rules that query the replicas themselves, and so cannot check an unreachable replica. */
    private static final Set<String> RULES_QUERYING_REPLICAS = Set.of(
            "replica-lacks-keys",
            "passwords-differ",
            "users-differ",
            "modules-differ",
            "memory-differs",
            "settings-differ",
            "releases-differ",
            "replica-writable",
            "replica-drops-keys",
            "clocks-apart",
            "one-host");

    /** The rules that apply only to Sentinel groups or clusters. */
    private static final Set<String> NON_STANDALONE_RULES = Set.of(
            "few-primaries",
            "node-timeout",
            "functions-differ",
            "nobody-may-take-over",
            "renamed-commands",
            "sentinel-tilt");

    /** Managed services return only some of the fields that Redis does. */
    private static final Map<String, String> REQUIRED_INFO_FIELD_BY_RULE = Map.of(
            "writes-refused", "maxmemory",
            "memory-full", "maxmemory",
            "save-failed", "rdb_last_bgsave_status",
            "clients-full", "connected_clients");

    private static final Map<String, String> REQUIRED_SETTING_BY_RULE = Map.of(
            "nothing-to-evict", "maxmemory-policy",
            "clients-full", "maxclients",
            "open-to-all", "protected-mode",
            "backlog-small", "repl-backlog-size",
            "replica-buffer-small", "client-output-buffer-limit",
            "replication-timeout-short", "repl-timeout");

    /** Excludes port 0, which is announced by tools that only consume the replication stream. */
    private static final Pattern REPLICA_LINE = Pattern.compile("ip=([^,\\s]+),port=([1-9]\\d{0,4}),");

    private UncheckedRules() {}

    /** Returns at most one entry per rule and server. */
    static List<NotChecked> of(List<Rule> rules, ObservedFacts facts) {
        boolean managed = ManagedService.isDetected(facts);
        List<NotChecked> all = new ArrayList<>();
        for (Rule rule : rules) {
            if (managed && !facts.isCluster() && NON_STANDALONE_RULES.contains(rule.code())) {
                continue;
            }
            Map<String, Message> reasonByLocation = new LinkedHashMap<>();
            // First, the servers at which a required query failed. Servers that are down are skipped, except for the
            // replicas that this rule must query.
            Stream<QueryStatus> replicaStatuses = facts.shards().stream()
                    .filter(_ -> RULES_QUERYING_REPLICAS.contains(rule.code()))
                    .flatMap(shard -> shard.replicas().stream())
                    .map(Server::queryStatus);
            Stream.concat(facts.queryStatusesOfRunning(), replicaStatuses)
                    .forEach(status -> status.errors().entrySet().stream()
                            .filter(error -> rule.requiredQueries().contains(error.getKey()))
                            .findFirst()
                            .ifPresent(
                                    error -> reasonByLocation.put(status.where().name(), error.getValue())));
            // Then the trials that gave no result.
            facts.trials().failed().stream()
                    .filter(trial -> trial.code().equals(rule.code()))
                    .forEach(trial -> reasonByLocation.putIfAbsent(trial.where(), trial.whyMessage()));
            facts.shards().forEach(shard -> addReplicaGaps(rule.code(), facts, shard, reasonByLocation));
            if (managed) {
                facts.shardPrimaries().stream()
                        .filter(Server::isReachable)
                        .forEach(primary -> addManagedServiceGaps(rule.code(), facts, primary, reasonByLocation));
            }
            reasonByLocation.forEach((where, reason) -> all.add(new NotChecked(rule.code(), where, reason)));
        }
        return List.copyOf(all);
    }

    /** Adds the reasons why this rule cannot check the shard's replicas. */
    private static void addReplicaGaps(
            String code, ObservedFacts facts, ShardServers shard, Map<String, Message> reasonByLocation) {
        Server primary = shard.primary();
        if (primary != null
                && primary.hidesReplication()
                && (RULES_NEEDING_REPLICA_LIST.contains(code) || RULES_QUERYING_REPLICAS.contains(code))) {
            reasonByLocation.put(primary.where().name(), Message.of("doctor.unchecked.no-replication-info"));
        }
        if (primary != null
                && code.equals("passwords-differ")
                && facts.trials().loadBalancedAddresses().contains(primary.address())) {
            reasonByLocation.put(primary.where().name(), Message.of("doctor.unchecked.load-balanced"));
        }
        if (code.equals("replica-down")) {
            shard.replicas().stream()
                    .filter(replica -> !replica.isPrimary())
                    .forEach(replica -> addChainedReplicas(facts, replica, reasonByLocation));
        }
        if (RULES_QUERYING_REPLICAS.contains(code)) {
            shard.replicas()
                    .forEach(replica -> facts.asHiddenReplica(shard, replica)
                            .ifPresent(hidden ->
                                    reasonByLocation.put(replica.where().name(), hidden.explanation())));
        }
    }

    /** The topology contains only a primary's direct replicas, so the failure of a replica's replica would go unnoticed. */
    private static void addChainedReplicas(ObservedFacts facts, Server replica, Map<String, Message> reasonByLocation) {
        LongStream.range(0, replica.info().number("connected_slaves", 0))
                .mapToObj(i -> REPLICA_LINE.matcher(replica.info().text("slave" + i)))
                .filter(line -> line.lookingAt() && Integer.parseInt(line.group(2)) <= 0xFFFF)
                .map(line -> new NodeAddress(line.group(1), Integer.parseInt(line.group(2))))
                .map(facts.deployment().addressTranslation())
                .filter(address -> facts.servers().map(Server::address).noneMatch(address::equals))
                .forEach(address -> reasonByLocation.put(
                        address.toString(), Message.of("doctor.unchecked.chained", replica.where())));
    }

    private static void addManagedServiceGaps(
            String code, ObservedFacts facts, Server primary, Map<String, Message> reasonByLocation) {
        String where = primary.where().name();
        String field = REQUIRED_INFO_FIELD_BY_RULE.get(code);
        String setting = REQUIRED_SETTING_BY_RULE.get(code);
        if (code.equals("no-primary")
                && primary.info().text("role").isEmpty()
                && facts.trials().proxyFailure() == null) {
            reasonByLocation.putIfAbsent(where, Message.of("doctor.unchecked.behind-proxy"));
        } else if (ManagedService.PROVIDER_RULES.contains(code)) {
            reasonByLocation.putIfAbsent(where, Message.of("doctor.unchecked.managed"));
        } else if (field != null && !primary.info().has(field)) {
            reasonByLocation.putIfAbsent(where, Message.of("doctor.unchecked.no-field", field));
        } else if (setting != null && !primary.settings().has(setting)) {
            reasonByLocation.putIfAbsent(where, Message.of("doctor.unchecked.no-setting", setting));
        }
    }
}
