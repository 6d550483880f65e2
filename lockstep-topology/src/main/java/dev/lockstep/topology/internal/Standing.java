package dev.lockstep.topology.internal;

import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import org.jspecify.annotations.Nullable;

/**
 * An endpoint's replication status, parsed leniently from {@code INFO replication}. Proxies and managed services may
 * report only a role, or nothing.
 *
 * @param reportedRole the role that the endpoint reports; null if it reports none
 * @param info the full reply; null if it lacks a replication ID or an offset
 */
public record Standing(
        @Nullable Role reportedRole, @Nullable ReplicationInfo info) {

    /** The status of an endpoint that reports no role. */
    public static final Standing UNTOLD = new Standing(null, null);

    /** @param replication the reply to {@code INFO replication}; null if the endpoint does not know that command */
    public static Standing of(@Nullable String replication) {
        InfoText fields = new InfoText(replication == null ? "" : replication);
        String role = fields.field("role");
        if (replication == null || role == null) {
            return UNTOLD;
        }
        boolean standardRole = role.equals("master") || role.equals("slave");
        if (standardRole
                && isReplicationId(fields.field("master_replid"))
                && isOffset(fields.field("master_repl_offset"))) {
            ReplicationInfo info = ReplicationInfo.parse(replication);
            return new Standing(info.role(), info);
        }
        // KeyDB's "active-replica" takes writes.
        return new Standing(role.equals("slave") || role.equals("replica") ? Role.REPLICA : Role.PRIMARY, null);
    }

    private static boolean isReplicationId(@Nullable String id) {
        return id != null && id.chars().anyMatch(digit -> digit != '0');
    }

    private static boolean isOffset(@Nullable String text) {
        return text != null && !text.isEmpty() && text.chars().allMatch(c -> c == '-' || Character.isDigit(c));
    }

    /** An endpoint that names no role counts as the primary, until it refuses a write. */
    public Role role() {
        return reportedRole == null ? Role.PRIMARY : reportedRole;
    }

    /** The replication ID; null if the endpoint reports none. */
    public @Nullable String replicationId() {
        return info == null ? null : info.position().replicationId();
    }
}
