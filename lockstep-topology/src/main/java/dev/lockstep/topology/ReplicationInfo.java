package dev.lockstep.topology;

import dev.lockstep.topology.internal.Failures;
import dev.lockstep.topology.internal.InfoText;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One data node's parsed reply to {@code INFO replication}: its role, replication ID and offset.
 *
 * <p>Lockstep relies on this command alone, since no other reports the ID and the offset together. Immutable.
 *
 * @param role the role that the node reports
 * @param position its replication ID and offset. On a primary {@code master_repl_offset}; on a replica {@code slave_repl_offset}, the
 *     applied offset, which stays valid while its link is down
 * @param parentReplicationId {@code master_replid2}: the previous replication ID, or null if none
 * @param forkOffset {@code second_repl_offset - 1}: the last offset shared with the previous replication ID; -1 without one
 * @param backlogActive whether a replication backlog exists; without one a primary's offset does not move
 * @param primary on a replica, the configured address of its primary; null on a primary
 * @param linkUp on a replica, whether {@code master_link_status} is up; true on a primary
 * @param linkDownSeconds on a replica, how long the link has been down; -1 if it is up, never was up, or on a primary
 * @param syncInProgress on a replica, whether a full sync is in progress
 * @param priority on a replica, {@code slave_priority} (0: never promoted); 0 on a primary
 * @param replicas on a primary, the attached replicas that announce a usable address
 */
public record ReplicationInfo(
        Role role,
        Position position,
        @Nullable String parentReplicationId,
        long forkOffset,
        boolean backlogActive,
        @Nullable NodeAddress primary,
        boolean linkUp,
        long linkDownSeconds,
        boolean syncInProgress,
        int priority,
        List<AttachedReplica> replicas) {

    private static final String COMMAND = "INFO replication";
    private static final String ZERO_REPLICATION_ID = "0000000000000000000000000000000000000000";

    /**
     * One replica as its primary sees it.
     *
     * @param address where it says that it is reached
     * @param online whether its state is {@code online} (else a full copy is under way)
     * @param offset the last offset it acknowledged
     * @param lagSeconds seconds since it last acknowledged
     */
    public record AttachedReplica(NodeAddress address, boolean online, long offset, long lagSeconds) {}

    public ReplicationInfo {
        replicas = List.copyOf(replicas);
    }

    /**
     * Reads the text of an {@code INFO replication} reply (or of a longer INFO that contains that section).
     *
     * @throws IllegalArgumentException if the text names no role or replication ID, or says something that is no number,
     *     with what was seen
     */
    public static ReplicationInfo parse(String text) {
        InfoText fields = new InfoText(COMMAND, text);
        String role = fields.required("role");
        boolean isPrimary = role.equals("master");
        if (!isPrimary && !role.equals("slave")) {
            throw new Failures.InvalidInput(Message.of("topology.reply.unknown-role", role), null);
        }
        long offset = isPrimary
                ? fields.number("master_repl_offset", -1)
                : fields.number("slave_repl_offset", fields.number("master_repl_offset", -1));
        // Interned, since every hit of a near cache compares it.
        String replicationId = fields.required("master_replid").intern();
        String parent = fields.field("master_replid2");
        boolean hasParent = parent != null && !parent.equals(ZERO_REPLICATION_ID);
        List<AttachedReplica> replicas = new ArrayList<>();
        int connected = isPrimary ? (int) fields.number("connected_slaves", 0) : 0;
        for (int i = 0; i < connected; i++) {
            String line = fields.field("slave" + i);
            AttachedReplica replica = line == null ? null : parseReplica(line);
            if (replica != null) {
                replicas.add(replica);
            }
        }
        String primaryHost = isPrimary ? null : fields.field("master_host");
        return new ReplicationInfo(
                isPrimary ? Role.PRIMARY : Role.REPLICA,
                new Position(replicationId, Math.max(0, offset)),
                hasParent ? parent : null,
                hasParent ? fields.number("second_repl_offset", 0) - 1 : -1,
                fields.number("repl_backlog_active", 0) == 1,
                primaryHost == null || primaryHost.isEmpty()
                        ? null
                        : new NodeAddress(primaryHost, (int) fields.number("master_port", 6379)),
                isPrimary || "up".equals(fields.field("master_link_status")),
                isPrimary ? -1 : fields.number("master_link_down_since_seconds", -1),
                fields.number("master_sync_in_progress", 0) == 1,
                isPrimary ? 0 : (int) fields.number("slave_priority", 100),
                replicas);
    }

    /** The offset up to which the node has the stream of this replication ID, if that is its own or its parent; else -1. */
    public long offsetIn(String replicationId) {
        if (replicationId.equals(position.replicationId())) {
            return position.offset();
        }
        return replicationId.equals(parentReplicationId) ? forkOffset : -1;
    }

    /** Null for an entry without a usable address: tools that receive the stream announce port 0. */
    private static @Nullable AttachedReplica parseReplica(String line) {
        String host = "";
        int port = 0;
        boolean online = false;
        long offset = 0;
        long lagSeconds = -1;
        for (String part : line.split(",", -1)) {
            int equals = part.indexOf('=');
            if (equals < 0) {
                continue;
            }
            String value = part.substring(equals + 1);
            switch (part.substring(0, equals)) {
                case "ip" -> host = value;
                case "port" -> port = (int) InfoText.number(COMMAND, "replica port", value);
                case "state" -> online = value.equals("online");
                case "offset" -> offset = InfoText.number(COMMAND, "replica offset", value);
                case "lag" -> lagSeconds = InfoText.number(COMMAND, "replica lag", value);
                default -> {
                    // "type" of newer servers and what later versions add
                }
            }
        }
        return host.isBlank() || port < 1 || port > 65535
                ? null
                : new AttachedReplica(new NodeAddress(host, port), online, offset, lagSeconds);
    }
}
