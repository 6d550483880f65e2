package dev.lockstep.doctor.internal;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.Objects;

/** The texts of the "no-primary" finding. Shared with {@code lockstep watch}, which reports it before the full health check has run. */
public final class NoPrimary {

    public static final String CODE = "no-primary";
    public static final Message RISK = Message.of("doctor.no-primary.risk");
    /** For an outage whose course is not known. */
    public static final Message FIX = Message.of("doctor.no-primary.fix");

    private NoPrimary() {}

    /** Describes the outage of a shard, which is named only in a cluster. */
    public static Message describe(Shard shard, boolean cluster) {
        Node primary = shard.primary();
        if (primary == null) {
            return inShard(shard, cluster, Message.of("doctor.no-primary.none"));
        }
        Message cause = Objects.requireNonNullElse(primary.problemMessage(), Message.EMPTY);
        return inShard(
                shard,
                cluster,
                primary.cause().isOutOfReach()
                        ? Message.of("doctor.no-primary.unreachable", primary.address(), cause)
                        : Message.of("doctor.no-primary.unavailable", primary.address(), cause));
    }

    /** In a cluster, puts the shard's slots or name before a problem. */
    public static Message inShard(Shard shard, boolean cluster, Message problem) {
        if (!cluster) {
            return problem;
        }
        return shard.slots().isEmpty()
                ? Message.of("doctor.no-primary.in-shard", shard.name(), problem)
                : Message.of("doctor.no-primary.in-slots", SlotRange.abbreviate(shard.slots()), problem);
    }
}
