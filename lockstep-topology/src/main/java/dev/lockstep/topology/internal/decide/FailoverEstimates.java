package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.FailoverTiming;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Estimates a {@link FailoverTiming} from the servers' settings. */
public final class FailoverEstimates {

    public static final String DOWN_AFTER = "down-after-milliseconds";
    public static final String NODE_TIMEOUT = "cluster-node-timeout";

    private static final long ELECTION_SECONDS = 2;

    private FailoverEstimates() {}

    public static FailoverTiming ofSentinel(Duration downAfter) {
        return new FailoverTiming(DOWN_AFTER, downAfter, downAfter.plusSeconds(ELECTION_SECONDS));
    }

    /** The timeout runs from the first unanswered ping, which a node may send half a timeout after the failure. */
    public static FailoverTiming ofCluster(Duration nodeTimeout) {
        return new FailoverTiming(
                NODE_TIMEOUT,
                nodeTimeout,
                nodeTimeout.plus(nodeTimeout.dividedBy(2)).plusSeconds(ELECTION_SECONDS));
    }

    /** Null unless the text is a plausible number of milliseconds. */
    public static @Nullable Duration parseMillis(@Nullable String text) {
        return text != null && text.matches("[0-9]{1,10}") ? Duration.ofMillis(Long.parseLong(text)) : null;
    }
}
