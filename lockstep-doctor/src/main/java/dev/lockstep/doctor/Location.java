package dev.lockstep.doctor;

import org.jspecify.annotations.Nullable;

/**
 * The server, shard or group that a health check finding concerns.
 *
 * @param shard the shard's name; null if none, or several
 * @param server the server's address; null if none, or several
 * @param name the display name
 */
record Location(@Nullable String shard, @Nullable String server, String name) {

    static final Location DEPLOYMENT = new Location(null, null, "the deployment");
    static final Location CLUSTER = new Location(null, null, "the cluster");
    static final Location SENTINELS = new Location(null, null, "the sentinels");

    @Override
    public String toString() {
        return name;
    }
}
