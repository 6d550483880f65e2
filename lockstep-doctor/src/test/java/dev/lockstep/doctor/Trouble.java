package dev.lockstep.doctor;

import static dev.lockstep.doctor.Patient.set;
import static dev.lockstep.topology.Deployment.Mode.CLUSTER;
import static dev.lockstep.topology.Deployment.Mode.SENTINEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment.Mode;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** A way to break a deployment, and the code of the finding that names it. */
enum Trouble {
    WRONG_MASTERAUTH("passwords-differ", at -> set(at.replica(), "masterauth", "other")),
    USER_ON_PRIMARY_ONLY("users-differ", at -> {
        // Only an aclfile can hold quotes.
        boolean quotes =
                String.valueOf(at.primary().command("CONFIG", "GET", "aclfile")).contains(".acl");
        at.primary()
                .command(
                        "ACL",
                        "SETUSER",
                        quotes ? "o'shop" : "o;$hop!",
                        "on",
                        ">a",
                        quotes ? "~cart:\"*" : "~cart:`*",
                        "+get");
    }),
    USER_WITH_FEWER_RIGHTS("users-differ", at -> {
        at.primary().command("ACL", "SETUSER", "jobs", "on", ">b", "~job:*", "+get", "+set");
        at.replicas().forEach(replica -> replica.command("ACL", "SETUSER", "jobs", "on", ">b", "~*", "+get"));
    }),
    TOO_FEW_REPLICAS("writes-refused", at -> set(at.primary(), "min-replicas-to-write", "5")),
    MEMORY_FULL("writes-refused", at -> set(at.primary(), "maxmemory", "600kb")),
    SMALL_REPLICA("memory-differs", at -> set(at.replica(), "maxmemory", "500mb")),
    NOTHING_ON_DISK("empty-restart", at -> set(at.primary(), "appendonly", "no")),
    WRITABLE_REPLICA("replica-writable", at -> set(at.replica(), "replica-read-only", "no")),
    EVICTING_REPLICA("replica-drops-keys", at -> {
        set(at.replica(), "maxmemory", "500mb");
        List.of(at.primary(), at.replica()).forEach(each -> set(each, "replica-ignore-maxmemory", "no"));
    }),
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
                            "#!lua name=shop\nredis.register_function('f', function() return 'é' end)")),
    SLOT_WITHOUT_OWNER("uncovered-slots", CLUSTER, at -> {
        at.primary().command("CLUSTER", "DELSLOTS", "8");
        at.servers().dataNodes().stream()
                .filter(node -> node != at.primary())
                .forEach(node -> catchThrowable(() -> node.command("CLUSTER", "DELSLOTS", "8"))); // it may know already
    }),
    NO_ROOM_ON_DISK("save-failed", at -> {
        at.snapshot().delete(); // Redis 6.2 has written one for its replicas
        assertThat(at.snapshot().mkdir()).isTrue(); // no snapshot can be renamed to this
        Patient.beginSave(at.primary());
    }),
    DEAD_REPLICA(
            "replica-down", List.of(SENTINEL, CLUSTER), at -> at.otherReplica().kill()),
    DEAD_SENTINEL("sentinel-down", SENTINEL, at -> at.lastSentinel().kill()),
    ENDLESS_SCRIPT("no-primary", at -> Patient.runEndlessScript(at.primary())),
    FROZEN_PRIMARY("no-primary", at -> at.primary().pause());

    /**
     * The shard that is broken.
     *
     * @param otherReplica not the first of {@code replicas}; in a cluster one of another shard
     * @param folder of the primary's data
     */
    record Site(
            LocalDeployment servers,
            LocalServer primary,
            List<LocalServer> replicas,
            LocalServer otherReplica,
            Path folder) {

        static Site of(LocalDeployment servers, LocalServer primary) {
            List<LocalServer> replicas = servers.replicas(primary);
            LocalServer last = servers.replicas().stream()
                    .filter(each -> each != replicas.get(0))
                    .findFirst()
                    .orElseThrow();
            return new Site(servers, primary, replicas, last, Patient.folderOf(primary));
        }

        LocalServer replica() {
            return replicas.get(0);
        }

        LocalServer lastSentinel() {
            return servers.sentinels().get(2);
        }

        File snapshot() {
            return folder.resolve("dump.rdb").toFile();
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

    /** Whether a server does not answer, and so cannot report what else is wrong with it. */
    boolean isOutage() {
        return compareTo(DEAD_REPLICA) >= 0;
    }

    /** Does what the finding leaves to the operator, after a check that it says what and where. */
    void repair(Site at, Finding finding) {
        switch (this) {
            case NO_ROOM_ON_DISK -> {
                assertThat(finding.cure())
                        .contains("Check the server's log", at.folder().toString());
                assertThat(at.snapshot().delete()).isTrue();
            }
            case DEAD_REPLICA -> restart(at.otherReplica(), "replica", finding);
            case DEAD_SENTINEL -> restart(at.lastSentinel(), "sentinel", finding);
            case FROZEN_PRIMARY -> {
                assertThat(finding.seen()).contains(":" + at.primary().port());
                at.primary().resume();
            }
            default -> {}
        }
    }

    private static void restart(LocalServer server, String role, Finding finding) {
        assertThat(finding.where()).endsWith(":" + server.port());
        assertThat(finding.cure()).contains("Start the " + role);
        server.restart();
    }

    void strike(Site site) {
        cause.accept(site);
    }
}
