package dev.lockstep.doctor;

import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;
import java.util.function.Predicate;

/**
 * A bug in Redis or Valkey that loses data or impairs replication or failover, according to the release notes of its fix.
 *
 * @param fixedIn the first fixed patch release of one major.minor version; other versions have their own entries
 * @param severity only a note if the bug needs a rare coincidence
 * @param affects selects the affected data nodes among those with such a release; none for a Sentinel bug
 * @param description the effect, in one sentence
 */
record KnownBug(
        ServerVersion fixedIn,
        Severity severity,
        Predicate<Server> affects,
        boolean affectsSentinels,
        String description) {

    private static final String AOF_TRUNCATION_TEXT =
            "If it dies while it writes a transaction to its file, writes after the restart may be lost in the next one";

    private static final String AOF_SKIPPED_COMMANDS_TEXT =
            "If its default user is restricted, it silently leaves out commands of its append-only file when it starts";
    private static final String STALLED_CONNECTIONS_TEXT = "Connections may stall";

    static final List<KnownBug> ALL = List.of(
            redis(
                    "6.2.4",
                    enabled("repl-diskless-sync"),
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
            redis("8.2.7", KnownBug::replicates, STALLED_CONNECTIONS_TEXT),
            redis("8.6.2", KnownBug::replicates, "A replica may crash during a full copy"),
            redis("8.6.4", KnownBug::replicates, STALLED_CONNECTIONS_TEXT),
            rareInValkey("8.0.11", enabled("appendonly"), AOF_TRUNCATION_TEXT),
            rareInValkey("8.0.11", enabled("appendonly"), AOF_SKIPPED_COMMANDS_TEXT),
            rareInValkey(
                    "8.1.2",
                    KnownBug::replicates,
                    "While clients are paused, as in a planned failover, some commands may be executed all the same"),
            rareInValkey("8.1.10", enabled("appendonly"), AOF_TRUNCATION_TEXT),
            rareInValkey("8.1.10", enabled("appendonly"), AOF_SKIPPED_COMMANDS_TEXT),
            rareInValkey("9.0.6", enabled("appendonly"), AOF_TRUNCATION_TEXT),
            rareInValkey("9.0.6", enabled("appendonly"), AOF_SKIPPED_COMMANDS_TEXT),
            rareInValkey(
                    "9.1.1",
                    enabled("dual-channel-replication-enabled"),
                    "Full copies fail if hashes have fields that expire"),
            ofSentinels("valkey", "9.1.1", "A sentinel may crash in a coordinated failover"),
            ofSentinels("valkey", "9.0.1", "If its user lacks +failover on the data nodes, no failover succeeds"),
            new KnownBug(
                    ServerVersion.parse("valkey 9.2.1"),
                    Severity.WARN,
                    enabled("dual-channel-replication-enabled"),
                    false,
                    "A replica may take itself to be in step though its full copy was broken off"));

    private static KnownBug redis(String fixedIn, Predicate<Server> affects, String description) {
        return new KnownBug(ServerVersion.parse("redis " + fixedIn), Severity.WARN, affects, false, description);
    }

    private static KnownBug rareInValkey(String fixedIn, Predicate<Server> affects, String description) {
        return new KnownBug(ServerVersion.parse("valkey " + fixedIn), Severity.NOTE, affects, false, description);
    }

    private static KnownBug ofSentinels(String product, String fixedIn, String description) {
        return new KnownBug(
                ServerVersion.parse(product + " " + fixedIn), Severity.WARN, server -> false, true, description);
    }

    private static Predicate<Server> enabled(String name) {
        return server -> server.settings().is(name, "yes");
    }

    private static boolean replicates(Server server) {
        return !server.isPrimary() || server.info().number("connected_slaves", 0) > 0;
    }

    private static boolean isClustered(Server server) {
        return server.info().is("cluster_enabled", "1");
    }

    boolean isPresentIn(ServerVersion release) {
        return release.isSameMinorRelease(fixedIn) && release.patch() < fixedIn.patch();
    }
}
