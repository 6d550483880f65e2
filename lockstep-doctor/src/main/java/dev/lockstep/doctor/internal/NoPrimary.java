package dev.lockstep.doctor.internal;

import dev.lockstep.topology.Node;
import org.jspecify.annotations.Nullable;

/** The texts of the "no-primary" finding. Shared with {@code lockstep watch}, which reports it before the full health check has run. */
public final class NoPrimary {

    public static final String CODE = "no-primary";
    public static final String IMPACT = "No application can write, and most cannot read";
    public static final String FIX = "Start it, or see why no replica takes over: the other findings may say it";

    private NoPrimary() {}

    /**
     * Describes the outage.
     *
     * @param shardSuffix names the shard, with a leading space; may be empty
     * @param primary the unreachable primary; null if none is known
     */
    public static String describe(String shardSuffix, @Nullable Node primary) {
        return "no primary answers" + shardSuffix
                + (primary == null ? "" : ": " + primary.address() + ", " + primary.problem());
    }
}
