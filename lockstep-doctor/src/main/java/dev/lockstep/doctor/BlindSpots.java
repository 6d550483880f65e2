package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** The rules whose silence proves nothing, since a server refuses their questions or an endpoint hides what they look at. */
final class BlindSpots {

    /** These read the primary's list of replicas. */
    private static final Set<String> OF_REPLICATION = Set.of(
            "replica-down",
            "replica-behind",
            "wrong-role",
            "foreign-replica",
            "loss-now",
            "no-replica",
            "backlog-small",
            "replica-buffer-small");

    /** These ask the replicas themselves, so they also miss one that is down. */
    private static final Set<String> OF_REPLICAS = Set.of(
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

    /** These find nothing without sentinels or a cluster, whatever a server would answer. */
    private static final Set<String> NOT_OF_ONE_ADDRESS = Set.of(
            "few-primaries",
            "node-timeout",
            "functions-differ",
            "nobody-may-take-over",
            "renamed-commands",
            "sentinel-tilt");

    /** Services answer with a part of what Redis does. */
    private static final Map<String, String> FIELDS = Map.of(
            "writes-refused", "maxmemory",
            "memory-full", "maxmemory",
            "save-failed", "rdb_last_bgsave_status",
            "clients-full", "connected_clients");

    private static final Map<String, String> SETTINGS = Map.of(
            "nothing-to-evict", "maxmemory-policy",
            "clients-full", "maxclients",
            "open-to-all", "protected-mode",
            "backlog-small", "repl-backlog-size",
            "replica-buffer-small", "client-output-buffer-limit",
            "replication-timeout-short", "repl-timeout");

    /** A tool that follows the stream announces the port 0, and is no server. */
    private static final Pattern ATTACHED = Pattern.compile("ip=([^,\\s]+),port=([1-9]\\d{0,4}),");

    private BlindSpots() {}

    /** One reason for each rule and place. */
    static List<NotChecked> of(List<Rule> rules, ObservedFacts facts) {
        boolean service = Service.isBehind(facts);
        List<NotChecked> all = new ArrayList<>();
        for (Rule rule : rules) {
            if (service && !facts.isCluster() && NOT_OF_ONE_ADDRESS.contains(rule.code())) {
                continue;
            }
            Map<String, String> reasons = new LinkedHashMap<>();
            Stream<Answers> ofReplicas = facts.shards().stream()
                    .filter(shard -> OF_REPLICAS.contains(rule.code()))
                    .flatMap(shard -> shard.replicas().stream())
                    .map(Server::answers);
            Stream.concat(facts.answersOfRunning(), ofReplicas)
                    .forEach(answers -> answers.refused().entrySet().stream()
                            .filter(refusal -> rule.needs().contains(refusal.getKey()))
                            .findFirst()
                            .ifPresent(refusal -> reasons.put(answers.where().name(), refusal.getValue())));
            facts.tried().failed().stream()
                    .filter(trial -> trial.code().equals(rule.code()))
                    .forEach(trial -> reasons.putIfAbsent(trial.where(), trial.why()));
            facts.shards().forEach(shard -> ofReplicas(rule.code(), facts, shard, reasons));
            if (service) {
                facts.shards().stream()
                        .flatMap(shard -> Stream.ofNullable(shard.primary()))
                        .filter(primary -> primary.node().reachable())
                        .forEach(primary -> ofService(rule.code(), facts, primary, reasons));
            }
            reasons.forEach((where, why) -> all.add(new NotChecked(rule.code(), where, why)));
        }
        return List.copyOf(all);
    }

    private static void ofReplicas(String code, ObservedFacts facts, ShardServers shard, Map<String, String> reasons) {
        Server primary = shard.primary();
        if (primary != null
                && primary.hidesReplication()
                && (OF_REPLICATION.contains(code) || OF_REPLICAS.contains(code))) {
            reasons.put(primary.where().name(), "it does not show how it replicates");
        }
        if (primary != null
                && code.equals("passwords-differ")
                && facts.tried().spread().contains(primary.address())) {
            reasons.put(primary.where().name(), "a login at this address may reach any of several servers");
        }
        if (code.equals("replica-down")) {
            shard.replicas().stream()
                    .filter(replica -> !replica.isPrimary())
                    .forEach(replica -> ofChain(facts, replica, reasons));
        }
        if (OF_REPLICAS.contains(code)) {
            shard.replicas()
                    .forEach(replica -> facts.hidden(shard, replica)
                            .ifPresent(hidden -> reasons.put(replica.where().name(), hidden.explanation())));
        }
    }

    /** Only the replicas of a primary are members, so nobody misses one of these. */
    private static void ofChain(ObservedFacts facts, Server replica, Map<String, String> reasons) {
        LongStream.range(0, replica.info().number("connected_slaves", 0))
                .mapToObj(i -> ATTACHED.matcher(replica.info().text("slave" + i)))
                .filter(line -> line.lookingAt() && Integer.parseInt(line.group(2)) <= 0xFFFF)
                .map(line -> new NodeAddress(line.group(1), Integer.parseInt(line.group(2))))
                .map(facts.deployment().addressTranslation())
                .filter(address -> facts.servers().map(Server::address).noneMatch(address::equals))
                .forEach(address -> reasons.put(
                        address.toString(),
                        "it replicates from " + replica.where() + ", and the replicas of a replica are not examined"));
    }

    private static void ofService(String code, ObservedFacts facts, Server primary, Map<String, String> reasons) {
        String where = primary.where().name();
        String field = FIELDS.get(code);
        String setting = SETTINGS.get(code);
        if (code.equals("no-primary")
                && primary.info().text("role").isEmpty()
                && facts.tried().unserved() == null) {
            reasons.putIfAbsent(
                    where,
                    "a proxy shows a missing server only if it reports an error for one of the keys that were tried");
        } else if (Service.OF_THE_PROVIDER.contains(code)) {
            reasons.putIfAbsent(where, "a service or a proxy does not show how its servers are run");
        } else if (field != null && !primary.info().values().containsKey(field)) {
            reasons.putIfAbsent(where, "its INFO lacks the fields");
        } else if (setting != null && !primary.settings().values().containsKey(setting)) {
            reasons.putIfAbsent(where, "its CONFIG GET lacks the settings");
        }
    }
}
