package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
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
        Message description) {

    private static final Message AOF_TRUNCATION_TEXT = Message.of("doctor.known-bug.aof-truncation");

    private static final Message AOF_SKIPPED_COMMANDS_TEXT = Message.of("doctor.known-bug.aof-skipped");
    private static final Message STALLED_CONNECTIONS_TEXT = Message.of("doctor.known-bug.stall");
    private static final Message LISTPACK_TEXT = Message.of("doctor.known-bug.listpack");

    static final List<KnownBug> ALL = List.of(
            redis("6.2.4", enabled("repl-diskless-sync"), Message.of("doctor.known-bug.diskless-crash")),
            redis("6.2.6", KnownBug::replicates, Message.of("doctor.known-bug.pause-offset")),
            ofSentinels("redis", "6.2.7", Message.of("doctor.known-bug.election")),
            redis("7.0.1", KnownBug::replicates, Message.of("doctor.known-bug.rewrite")),
            redis("7.0.5", KnownBug::isClustered, Message.of("doctor.known-bug.self-replication")),
            redis("7.0.10", KnownBug::replicates, Message.of("doctor.known-bug.psync-loop")),
            redis("7.0.13", KnownBug::isClustered, Message.of("doctor.known-bug.slot-reverts")),
            redis("7.2.3", KnownBug::replicates, Message.of("doctor.known-bug.open-files")),
            redis("7.2.6", KnownBug::isClustered, Message.of("doctor.known-bug.cluster-crash")),
            redis("8.2.7", KnownBug::replicates, STALLED_CONNECTIONS_TEXT),
            redis("8.6.2", KnownBug::replicates, Message.of("doctor.known-bug.resync-crash")),
            redis("8.6.4", KnownBug::replicates, STALLED_CONNECTIONS_TEXT),
            rareInRedis("8.8.5", LISTPACK_TEXT),
            rareInRedis("8.10.4", LISTPACK_TEXT),
            rareInValkey("9.1.3", _ -> true, LISTPACK_TEXT),
            rareInValkey("8.0.11", enabled("appendonly"), AOF_TRUNCATION_TEXT),
            rareInValkey("8.0.11", enabled("appendonly"), AOF_SKIPPED_COMMANDS_TEXT),
            rareInValkey("8.1.2", KnownBug::replicates, Message.of("doctor.known-bug.pause-ignored")),
            rareInValkey("8.1.10", enabled("appendonly"), AOF_TRUNCATION_TEXT),
            rareInValkey("8.1.10", enabled("appendonly"), AOF_SKIPPED_COMMANDS_TEXT),
            rareInValkey("9.0.6", enabled("appendonly"), AOF_TRUNCATION_TEXT),
            rareInValkey("9.0.6", enabled("appendonly"), AOF_SKIPPED_COMMANDS_TEXT),
            rareInValkey("9.1.1", enabled("dual-channel-replication-enabled"), Message.of("doctor.known-bug.hash-ttl")),
            ofSentinels("valkey", "9.1.1", Message.of("doctor.known-bug.sentinel-crash")),
            ofSentinels("valkey", "9.0.1", Message.of("doctor.known-bug.failover-permission")),
            new KnownBug(
                    ServerVersion.parse("valkey 9.2.1"),
                    Severity.WARN,
                    enabled("dual-channel-replication-enabled"),
                    false,
                    Message.of("doctor.known-bug.false-sync")));

    private static KnownBug redis(String fixedIn, Predicate<Server> affects, Message description) {
        return new KnownBug(ServerVersion.parse("redis " + fixedIn), Severity.WARN, affects, false, description);
    }

    private static KnownBug rareInRedis(String fixedIn, Message description) {
        return new KnownBug(ServerVersion.parse("redis " + fixedIn), Severity.NOTE, _ -> true, false, description);
    }

    private static KnownBug rareInValkey(String fixedIn, Predicate<Server> affects, Message description) {
        return new KnownBug(ServerVersion.parse("valkey " + fixedIn), Severity.NOTE, affects, false, description);
    }

    private static KnownBug ofSentinels(String product, String fixedIn, Message description) {
        return new KnownBug(ServerVersion.parse(product + " " + fixedIn), Severity.WARN, _ -> false, true, description);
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
