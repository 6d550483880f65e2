package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.Equipment;
import dev.lockstep.topology.internal.Keyspace;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ShellText;
import dev.lockstep.topology.internal.SlotMigration;
import dev.lockstep.topology.internal.decide.SlotTable;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One data node's replies to the health check's queries, with methods that build the shell commands of suggested fixes.
 *
 * @param node its state in the topology
 * @param cli builds redis-cli commands
 * @param info its {@code INFO}
 * @param earlierInfo its {@code INFO} of about a second before; empty if there is only one sample
 * @param settings its {@code CONFIG GET *}
 * @param libraries the code of its functions, by library name; only in a cluster
 * @param writeBytesPerSecond the growth of its replication stream
 * @param clockSkewMillis how far its clock is ahead of the local one
 * @param unknownCommands the commands that sentinels need, but that it has renamed or lacks
 * @param slots the slots' owners according to this node; null without a cluster
 * @param clusterDown whether it reports {@code cluster_state:fail}
 * @param migrations its running atomic slot migrations; empty if it does not tell
 */
record Server(
        Node node,
        RedisCli cli,
        QueryStatus queryStatus,
        Fields info,
        Fields earlierInfo,
        Fields settings,
        Equipment usersAndModules,
        AccessLevel accessLevel,
        Map<String, String> libraries,
        long writeBytesPerSecond,
        long clockSkewMillis,
        Set<String> unknownCommands,
        @Nullable SlotTable slots,
        boolean clusterDown,
        List<SlotMigration> migrations) {

    /** Long enough for the first full sync of a small dataset, and for the sentinels to demote a former primary. */
    private static final long STARTUP_GRACE_SECONDS = 20;

    static Server withoutReplies(Node node, RedisCli cli, QueryStatus status) {
        Equipment none = new Equipment(List.of(), "");
        return new Server(
                node,
                cli,
                status,
                Fields.NONE,
                Fields.NONE,
                Fields.NONE,
                none,
                AccessLevel.UNKNOWN,
                Map.of(),
                0,
                0,
                Set.of(),
                null,
                false,
                List.of());
    }

    /** A copy with the write rate measured against an earlier sample. */
    Server comparedWith(@Nullable Server before, long elapsedNanos) {
        String offset = "master_repl_offset";
        long bytes = before == null || !isPrimary() || !before.isPrimary()
                ? 0
                : info.number(offset, 0) - before.info.number(offset, 0);
        long bytesPerSecond = (long) (Math.max(0, bytes) * 1e9 / Math.max(1, elapsedNanos));
        return new Server(
                node,
                cli,
                queryStatus,
                info,
                before == null ? Fields.NONE : before.info,
                settings,
                usersAndModules,
                accessLevel,
                libraries,
                bytesPerSecond,
                clockSkewMillis,
                unknownCommands,
                slots,
                clusterDown,
                migrations);
    }

    Location where() {
        return queryStatus.where();
    }

    NodeAddress address() {
        return node.address();
    }

    boolean isReachable() {
        return node.reachable();
    }

    /** {@code Long.MAX_VALUE} for no limit. */
    long maxMemoryBytes() {
        long bytes = settings.number("maxmemory", info.number("maxmemory", 0));
        return bytes == 0 ? Long.MAX_VALUE : bytes;
    }

    /** Whether it has just been started, and may need some more seconds to take its role. */
    boolean hasJustStarted() {
        return info.number("uptime_in_seconds", STARTUP_GRACE_SECONDS) < STARTUP_GRACE_SECONDS;
    }

    /** Whether it is a replica that has not been connected to a primary since it started. */
    boolean hasNeverSynced() {
        return info.is("master_link_down_since_seconds", "-1");
    }

    boolean isPrimary() {
        return info.is("role", "master") || info.is("role", "active-replica"); // KeyDB's takes writes
    }

    /** Whether it is reachable, but reports no replication ID, or counts replicas without listing them. */
    boolean hidesReplication() {
        return node.reachable()
                && (node.info() == null || (info.number("connected_slaves", 0) > 0 && !info.has("slave0")));
    }

    List<ReplicationInfo.AttachedReplica> onlineReplicas() {
        ReplicationInfo replication = node.info();
        return replication == null
                ? List.of()
                : replication.replicas().stream()
                        .filter(ReplicationInfo.AttachedReplica::online)
                        .toList();
    }

    /** How many replicas count for {@code min-replicas-to-write}. */
    long goodReplicas() {
        return info.number("min_slaves_good_slaves", onlineReplicas().size());
    }

    /** How many keys it has in all databases; -1 if that is not known. */
    long keys() {
        return keysIn(info);
    }

    static long keysIn(Fields info) {
        if (!info.is("loading", "0")) {
            return -1;
        }
        return Keyspace.totalKeys(Keyspace.of(info.values()));
    }

    /** The redis-cli command line that runs a command on this server. */
    String cliCommand(String command) {
        return cli.at(address(), command);
    }

    /** A fix with the CONFIG SET command, and the instructions that make the change survive a restart. */
    FixText configSetFix(String name, String value) {
        String command = "CONFIG SET " + name + " " + RedisCli.quoted(value);
        // Enabling the AOF may be persisted only once the file is complete, or a restart would come up empty. So the
        // command waits for the file, and so does the persist step (true). With -e, redis-cli fails on an error reply,
        // which skips the wait.
        return name.equals(RecommendedSettings.APPENDONLY)
                ? FixText.ofCommands(cliCommand("-e " + command) + " && " + PersistSteps.waitForAofCommand(this))
                        .persist(PersistSteps.forServer(this, PersistSteps.setting(name, value), true))
                : withPersistStep(cliCommand(command), PersistSteps.setting(name, value));
    }

    /** As {@link #configSetFix}, after a summary. */
    FixText summarizedConfigSetFix(String name, String value) {
        return FixText.of(Message.of("doctor.fix.set", name, value)).add(configSetFix(name, value));
    }

    /**
     * A fix with this command line, and the instructions that make the change survive a restart.
     *
     * @param persisted what the server's configuration must contain for that
     */
    FixText withPersistStep(String change, Message persisted) {
        return FixText.ofCommands(change).persist(PersistSteps.forServer(this, persisted, false));
    }

    boolean storesUsersInConfigFile() {
        return settings.text("aclfile").isEmpty() && !info.is("config_file", "");
    }

    /**
     * As {@link #withPersistStep}, for a change of ACL users.
     *
     * @param withQuotes the new users that have a quote in their name or rules. A server cannot parse a configuration file with such a user
     */
    FixText withUserPersistStep(String change, List<String> withQuotes) {
        if (!withQuotes.isEmpty() && storesUsersInConfigFile()) {
            return FixText.of(
                    Message.of("doctor.users.quotes", where(), ShellText.oneLine(String.join(", ", withQuotes))));
        }
        return settings.text("aclfile").isEmpty()
                ? withPersistStep(change, PersistSteps.USERS)
                : FixText.ofCommands(change + " && " + cliCommand("ACL SAVE"));
    }

    /** A size in configuration syntax, such as {@code 64mb}, rounded up. */
    static String megabytes(long bytes) {
        return (bytes / (1 << 20) + 1) + "mb";
    }

    /** A size for people. */
    static Message formatBytes(long number) {
        return Message.of("doctor.unit.bytes", number);
    }

    static Message formatKeys(long number) {
        return Message.of("doctor.unit.keys", number);
    }
}
