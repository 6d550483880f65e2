package dev.lockstep.doctor.internal;

import dev.lockstep.topology.Node;
import org.jspecify.annotations.Nullable;

/** The words of the finding that a shard has no primary. {@code watch} reports it before the doctor has examined the shard. */
public final class NoPrimary {

    public static final String CODE = "no-primary";
    public static final String MATTERS = "No application can write, and most cannot read";
    public static final String CURE = "Start it, or see why no replica takes over: the other findings may say it";

    private NoPrimary() {}

    /**
     * What was seen.
     *
     * @param whose names the shard, after a space; may be empty
     * @param primary the one that does not answer; null if none is known
     */
    public static String seen(String whose, @Nullable Node primary) {
        return "no primary answers" + whose
                + (primary == null ? "" : ": " + primary.address() + ", " + primary.problem());
    }
}
