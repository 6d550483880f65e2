package dev.lockstep.doctor;

import dev.lockstep.topology.Equipment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SlotTable;
import dev.lockstep.topology.internal.Keyspace;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One data node, and what it reported about itself.
 *
 * @param node as the topology has it
 * @param cli for lines that people type
 * @param info its {@code INFO}
 * @param earlier its {@code INFO} of about a second before; empty after only one look
 * @param settings its {@code CONFIG GET *}
 * @param libraries the code of its functions, by the name of the library; only in a cluster
 * @param written how many bytes a second it writes to its replication stream
 * @param clockAhead by how many milliseconds its clock is ahead of the one here
 * @param unknown commands that it does not know under their usual names
 * @param slots the slots' owners according to this node; null without a cluster
 * @param shutOut whether it takes its Redis Cluster to be down, and so refuses calls
 */
record Server(
        Node node,
        RedisCli cli,
        Answers answers,
        Fields info,
        Fields earlier,
        Fields settings,
        Equipment equipment,
        Rights rights,
        Map<String, String> libraries,
        long written,
        long clockAhead,
        Set<String> unknown,
        @Nullable SlotTable slots,
        boolean shutOut) {

    /** Enough for a first full copy of not much data, and for sentinels to make a former primary a replica. */
    private static final long NEW_SECONDS = 20;

    /** A server that answers nothing. */
    static Server silent(Node node, RedisCli cli, Answers nothing) {
        Equipment none = new Equipment(List.of(), "");
        return new Server(
                node,
                cli,
                nothing,
                Fields.NONE,
                Fields.NONE,
                Fields.NONE,
                none,
                Rights.UNKNOWN,
                Map.of(),
                0,
                0,
                Set.of(),
                null,
                false);
    }

    /** The same with what it has written since an earlier answer. */
    Server since(@Nullable Server before, long nanos) {
        String offset = "master_repl_offset";
        long bytes = before == null || !isPrimary() || !before.isPrimary()
                ? 0
                : info.number(offset, 0) - before.info.number(offset, 0);
        long aSecond = (long) (Math.max(0, bytes) * 1e9 / Math.max(1, nanos));
        return new Server(
                node,
                cli,
                answers,
                info,
                before == null ? Fields.NONE : before.info,
                settings,
                equipment,
                rights,
                libraries,
                aSecond,
                clockAhead,
                unknown,
                slots,
                shutOut);
    }

    Place where() {
        return answers.where();
    }

    NodeAddress address() {
        return node.address();
    }

    /** Whether it has just been started, and may need some more seconds to take its role. */
    boolean isNew() {
        return info.number("uptime_in_seconds", NEW_SECONDS) < NEW_SECONDS;
    }

    boolean isPrimary() {
        return info.is("role", "master") || info.is("role", "active-replica"); // KeyDB's takes writes
    }

    /** Whether it answers, but shows no history, or counts replicas and lists none. */
    boolean hidesReplication() {
        return node.reachable()
                && (node.info() == null
                        || (info.number("connected_slaves", 0) > 0
                                && !info.values().containsKey("slave0")));
    }

    /** The replicas that are attached to it and have all but the last writes. */
    List<ReplicationInfo.AttachedReplica> attached() {
        ReplicationInfo replication = node.info();
        return replication == null
                ? List.of()
                : replication.replicas().stream()
                        .filter(ReplicationInfo.AttachedReplica::online)
                        .toList();
    }

    /** How many replicas count for {@code min-replicas-to-write}. */
    long goodReplicas() {
        return info.number("min_slaves_good_slaves", attached().size());
    }

    /** How many keys it has in all databases; -1 if that is not known. */
    long keys() {
        return keysIn(info);
    }

    static long keysIn(Fields info) {
        if (!info.is("loading", "0")) {
            return -1;
        }
        return Keyspace.keysIn(Keyspace.of(info.values()));
    }

    /** A line for a shell that has this server carry out a command. */
    String line(String command) {
        return cli.at(address(), command);
    }

    /** A line for a shell that changes a setting of this server, and the step that keeps the change over a restart. */
    Cure set(String name, String value) {
        String command = "CONFIG SET " + name + " " + RedisCli.quoted(value);
        // With -e a refusal ends the line, which would else wait in vain.
        return name.equals(TargetSettings.APPENDS)
                ? Cure.of(line("-e " + command) + " && " + Keeping.untilAppended(this))
                        .persist(Keeping.step(this, true))
                : keeping(line(command));
    }

    /** A line that changes this server, and the step that keeps the change over a restart. */
    Cure keeping(String change) {
        return Cure.of(change).persist(Keeping.step(this, false));
    }

    boolean writesUsersToItsFile() {
        return settings.text("aclfile").isEmpty() && !info.is("config_file", "");
    }

    /**
     * As {@link #keeping}, for a change of its users.
     *
     * @param withQuotes those of the new users that have a quote in their name or rules
     */
    Cure keepingUsers(String change, List<String> withQuotes) {
        if (!withQuotes.isEmpty() && writesUsersToItsFile()) {
            return Cure.of("Give " + where() + " an aclfile and ask again, or take the quotes out of these users: "
                    + Cure.words(String.join(", ", withQuotes))
                    + ". With them it would not start after any CONFIG REWRITE, which sentinels send too");
        }
        return settings.text("aclfile").isEmpty() ? keeping(change) : Cure.of(change + " && " + line("ACL SAVE"));
    }

    /** A size as settings take it, rounded up. */
    static String megabytes(long bytes) {
        return (bytes / (1 << 20) + 1) + "mb";
    }

    /** A size for people. */
    static String bytes(long number) {
        return String.format(Locale.ROOT, "%,d bytes", number);
    }
}
