package dev.lockstep.topology.internal.switchover;

import org.jspecify.annotations.Nullable;

/**
 * The credentials with which a replica authenticates at its primary.
 *
 * @param user its {@code masteruser}; null if unset
 * @param password its {@code masterauth}; null if unset, in which case the replica sends no AUTH at all
 */
record ReplicationLogin(@Nullable String user, @Nullable String password) {

    static final ReplicationLogin NONE = new ReplicationLogin(null, null);

    /** Creates a login from CONFIG GET values, which are empty if unset. */
    static ReplicationLogin of(String masterUser, String masterAuth) {
        return new ReplicationLogin(masterUser.isEmpty() ? null : masterUser, masterAuth.isEmpty() ? null : masterAuth);
    }

    /** The ACL user that the node becomes with this login. */
    String aclUser() {
        return user == null || password == null ? "default" : user;
    }

    /** Without the password. */
    @Override
    public String toString() {
        return aclUser() + (password == null ? "" : ":***");
    }
}
