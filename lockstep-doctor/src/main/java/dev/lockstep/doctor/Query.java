package dev.lockstep.doctor;

import java.util.Locale;

/** The read-only commands that the health checks send, each with the ACL permission that it needs. */
enum Query {
    INFO("+info"),
    SETTINGS("+config|get"),
    CLOCK("+time"),
    COMMANDS("+command|info"),
    USERS("+acl|list"),
    /** Sent only to cluster nodes that have functions. */
    FUNCTIONS("+function|list"),
    CLUSTER_NODES("+cluster|nodes"),
    CLUSTER_INFO("+cluster|info"),
    SENTINEL_CKQUORUM("+sentinel|ckquorum"),
    SENTINEL_MASTER("+sentinel|master");

    final String permission;

    Query(String permission) {
        this.permission = permission;
    }

    /** Such as CONFIG GET. */
    String command() {
        return permission.substring(1).replace('|', ' ').toUpperCase(Locale.ROOT);
    }
}
