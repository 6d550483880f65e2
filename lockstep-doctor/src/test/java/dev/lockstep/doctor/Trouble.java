package dev.lockstep.doctor;

import static dev.lockstep.doctor.Patient.set;
import static dev.lockstep.topology.Deployment.Mode.CLUSTER;
import static dev.lockstep.topology.Deployment.Mode.SENTINEL;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment.Mode;
import java.util.List;
import java.util.function.Consumer;

/** A way to break a deployment that pasted lines must cure, and the code of the finding that names it. */
enum Trouble {
    WRONG_MASTERAUTH("passwords-differ", at -> set(at.replica(), "masterauth", "other")),
    USER_ON_PRIMARY_ONLY(
            "users-differ", at -> at.primary().command("ACL", "SETUSER", "o'shop", "on", ">a", "~cart:\"*", "+get")),
    USER_WITH_FEWER_RIGHTS("users-differ", at -> {
        at.primary().command("ACL", "SETUSER", "jobs", "on", ">b", "~job:*", "+get", "+set");
        at.replicas().forEach(replica -> replica.command("ACL", "SETUSER", "jobs", "on", ">b", "~*", "+get"));
    }),
    TOO_FEW_REPLICAS("writes-refused", at -> set(at.primary(), "min-replicas-to-write", "5")),
    MEMORY_FULL("writes-refused", at -> set(at.primary(), "maxmemory", "600kb")),
    SMALL_REPLICA("memory-differs", at -> set(at.replica(), "maxmemory", "500mb")),
    NOTHING_ON_DISK("empty-restart", at -> set(at.primary(), "appendonly", "no")),
    WRITABLE_REPLICA("replica-writable", at -> set(at.replica(), "replica-read-only", "no")),
    RARE_PINGS("replication-timeout-short", at -> set(at.primary(), "repl-ping-replica-period", "70")),
    OTHER_EVENTS("settings-differ", at -> set(at.primary(), "notify-keyspace-events", "Ex")),
    NO_CANDIDATE(
            "nobody-may-take-over", SENTINEL, at -> at.replicas().forEach(each -> set(each, "replica-priority", "0"))),
    SLOW_SENTINEL(
            "down-after",
            SENTINEL,
            at -> at.sentinel().command("SENTINEL", "SET", "mymaster", "down-after-milliseconds", "100000")),
    OTHER_QUORUM(
            "sentinel-settings-differ",
            SENTINEL,
            at -> at.sentinel().command("SENTINEL", "SET", "mymaster", "quorum", "3")),
    NO_VOTE(
            "sentinel-cannot-vote",
            SENTINEL,
            at -> at.sentinel().command("ACL", "SETUSER", "default", "-sentinel|is-master-down-by-addr")),
    NO_FAILOVER(
            "nobody-may-take-over",
            CLUSTER,
            at -> at.replicas().forEach(each -> set(each, "cluster-replica-no-failover", "yes"))),
    SLOW_NODE("node-timeout", CLUSTER, at -> set(at.replica(), "cluster-node-timeout", "100000")),
    OPEN_SLOT(
            "open-slots",
            CLUSTER,
            at -> at.primary()
                    .command(
                            "CLUSTER",
                            "SETSLOT",
                            "7",
                            "MIGRATING",
                            String.valueOf(at.servers().primary(16383).command("CLUSTER", "MYID")))),
    FUNCTION_ON_ONE_SHARD(
            "functions-differ",
            CLUSTER,
            at -> at.servers()
                    .primary(16383)
                    .command(
                            "FUNCTION",
                            "LOAD",
                            "#!lua name=shop\nredis.register_function('f', function() return 'é' end)"));

    /** The shard that is broken. */
    record Site(LocalDeployment servers, LocalServer primary, List<LocalServer> replicas) {

        LocalServer replica() {
            return replicas.get(0);
        }

        LocalServer sentinel() {
            return servers.sentinels().get(0);
        }
    }

    final String code;
    private final List<Mode> modes;
    private final Consumer<Site> cause;

    Trouble(String code, Consumer<Site> cause) {
        this(code, List.of(Mode.values()), cause);
    }

    Trouble(String code, Mode only, Consumer<Site> cause) {
        this(code, List.of(only), cause);
    }

    Trouble(String code, List<Mode> modes, Consumer<Site> cause) {
        this.code = code;
        this.modes = modes;
        this.cause = cause;
    }

    boolean fits(Mode mode, LocalDeployment servers) {
        return modes.contains(mode)
                && !(Patient.isBefore7(servers) && (this == NO_VOTE || this == FUNCTION_ON_ONE_SHARD));
    }

    void strike(Site site) {
        cause.accept(site);
    }
}
