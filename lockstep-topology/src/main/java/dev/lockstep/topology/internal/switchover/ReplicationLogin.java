package dev.lockstep.topology.internal.switchover;

import org.jspecify.annotations.Nullable;

/**
 * The login of a node at its primary: its {@code masteruser} and {@code masterauth}.
 *
 * @param user null: none is named
 * @param password null: it does not log in at all, whatever the user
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
