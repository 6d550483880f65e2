package dev.lockstep.topology.internal.switchover;

import org.jspecify.annotations.Nullable;

/**
 * The login of a node at its primary: its {@code masteruser} and {@code masterauth}.
 *
 * @param user null: none is named
 * @param password null: it does not log in at all, whatever the user
 */
record FollowerLogin(@Nullable String user, @Nullable String password) {

    static final FollowerLogin NONE = new FollowerLogin(null, null);

    /** From the settings, where an empty text stands for nothing. */
    static FollowerLogin of(String masterUser, String masterAuth) {
        return new FollowerLogin(masterUser.isEmpty() ? null : masterUser, masterAuth.isEmpty() ? null : masterAuth);
    }

    /** The ACL user that the node becomes with this login. */
    String identity() {
        return user == null || password == null ? "default" : user;
    }

    /** Without the password. */
    @Override
    public String toString() {
        return identity() + (password == null ? "" : ":***");
    }
}
