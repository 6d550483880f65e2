package dev.lockstep.doctor;

import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;
import java.util.function.Predicate;

/**
 * A fault of released servers that loses data, or keeps replicas or sentinels from their work, according to the notes of the release that
 * fixed it.
 *
 * @param fixedIn the first release of its line without the bug; other lines have rows of their own
 * @param severity a note if the bug also needs a rare accident
 * @param shows selects the affected data nodes among those with such a release; none if {@code sentinels}
 * @param sentinels whether the bug affects sentinels
 * @param what happens, in one sentence
 */
record KnownBug(ServerVersion fixedIn, Severity severity, Predicate<Server> shows, boolean sentinels, String what) {

    private static final String TRUNCATED =
            "If it dies while it writes a transaction to its file, writes after the restart may be lost in the next one";

    private static final String SKIPPED =
            "If its default user is restricted, it silently leaves out commands of its append-only file when it starts";
    private static final String STALLS = "Connections may stall";

    static final List<KnownBug> ALL = List.of(
            redis(
                    "6.2.4",
                    set("repl-diskless-sync"),
                    "A primary may crash after a full copy of a replica was broken off"),
            redis("6.2.6", KnownBug::replicates, "CLIENT PAUSE makes the replication offset of a replica wrong"),
            ofSentinels("redis", "6.2.7", "In some containers sentinels cannot elect who carries out a failover"),
            redis(
                    "7.0.1",
                    KnownBug::replicates,
                    "CONFIG REWRITE, which sentinels send in every failover, drops the lines include and rename-command from"
                            + " the file of a server"),
            redis(
                    "7.0.5",
                    KnownBug::isClustered,
                    "After a failover by hand a replica may try to follow itself, and crash"),
            redis(
                    "7.0.10",
                    KnownBug::replicates,
                    "After large writes replicas may connect again and again (psync loops)"),
            redis(
                    "7.0.13",
                    KnownBug::isClustered,
                    "A slot that was moved may go back to its former node in a later failover, or when a node joins"),
            redis("7.2.3", KnownBug::replicates, "Replicas keep deleted files open, until their disk is full"),
            redis("7.2.6", KnownBug::isClustered, "Nodes of a cluster may crash"),
            redis("8.2.7", KnownBug::replicates, STALLS),
            redis("8.6.2", KnownBug::replicates, "A replica may crash during a full copy"),
            redis("8.6.4", KnownBug::replicates, STALLS),
            rare("8.0.11", set("appendonly"), TRUNCATED),
            rare("8.0.11", set("appendonly"), SKIPPED),
            rare(
                    "8.1.2",
                    KnownBug::replicates,
                    "While clients are paused, as in a planned failover, some commands may be executed all the same"),
            rare("8.1.10", set("appendonly"), TRUNCATED),
            rare("8.1.10", set("appendonly"), SKIPPED),
            rare("9.0.6", set("appendonly"), TRUNCATED),
            rare("9.0.6", set("appendonly"), SKIPPED),
            rare(
                    "9.1.1",
                    set("dual-channel-replication-enabled"),
                    "Full copies fail if hashes have fields that expire"),
            ofSentinels("valkey", "9.1.1", "A sentinel may crash in a coordinated failover"),
            ofSentinels("valkey", "9.0.1", "If its user lacks +failover on the data nodes, no failover succeeds"),
            new KnownBug(
                    ServerVersion.parse("valkey 9.2.1"),
                    Severity.WARN,
                    set("dual-channel-replication-enabled"),
                    false,
                    "A replica may take itself to be in step though its full copy was broken off"));

    private static KnownBug redis(String fixedIn, Predicate<Server> shows, String what) {
        return new KnownBug(ServerVersion.parse("redis " + fixedIn), Severity.WARN, shows, false, what);
    }

    private static KnownBug rare(String fixedIn, Predicate<Server> shows, String what) {
        return new KnownBug(ServerVersion.parse("valkey " + fixedIn), Severity.NOTE, shows, false, what);
    }

    private static KnownBug ofSentinels(String product, String fixedIn, String what) {
        return new KnownBug(ServerVersion.parse(product + " " + fixedIn), Severity.WARN, server -> false, true, what);
    }

    private static Predicate<Server> set(String name) {
        return server -> server.settings().is(name, "yes");
    }

    private static boolean replicates(Server server) {
        return !server.isPrimary() || server.info().number("connected_slaves", 0) > 0;
    }

    private static boolean isClustered(Server server) {
        return server.info().is("cluster_enabled", "1");
    }

    boolean isIn(ServerVersion release) {
        return release.isSameLine(fixedIn) && release.patch() < fixedIn.patch();
    }
}
