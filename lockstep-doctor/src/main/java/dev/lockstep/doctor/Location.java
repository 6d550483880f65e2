package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import org.jspecify.annotations.Nullable;

/**
 * The server, shard or group that a health check finding concerns.
 *
 * @param shard the shard's name; null if none, or several
 * @param server the server's address; null if none, or several
 * @param label the display name. Its English is a finding's {@code where}, which programs compare
 */
record Location(@Nullable String shard, @Nullable String server, Message label) {

    static final Location DEPLOYMENT = new Location(null, null, Message.of("doctor.where.deployment"));
    static final Location CLUSTER = new Location(null, null, Message.of("doctor.where.cluster"));
    static final Location SENTINELS = new Location(null, null, Message.of("doctor.where.sentinels"));

    static Location ofServer(@Nullable String shard, NodeAddress address) {
        return new Location(shard, address.toString(), Message.verbatim(address.toString()));
    }

    static Location ofSentinel(NodeAddress address) {
        return new Location(null, address.toString(), Message.of("doctor.where.sentinel", address));
    }

    String name() {
        return label.toString();
    }

    @Override
    public String toString() {
        return name();
    }
}
