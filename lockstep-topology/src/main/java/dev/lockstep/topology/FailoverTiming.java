package dev.lockstep.topology;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How long a deployment takes to replace a dead primary, estimated from its configuration.
 *
 * @param setting the name of the server setting that decides when a primary counts as dead
 * @param detectionTimeout the value of that setting; the longest, if the servers differ
 * @param expectedDuration the time from the failure to the promotion, if the first election succeeds
 */
public record FailoverTiming(String setting, Duration detectionTimeout, Duration expectedDuration) {

    static final String DOWN_AFTER = "down-after-milliseconds";
    static final String NODE_TIMEOUT = "cluster-node-timeout";

    private static final Duration ELECTION_TIME = Duration.ofSeconds(2);

    /** Sentinel's default, which is slower than that of Redis Cluster. */
    public static final FailoverTiming SENTINEL_DEFAULT = ofSentinel(Duration.ofSeconds(30));

    static FailoverTiming ofSentinel(Duration downAfter) {
        return new FailoverTiming(DOWN_AFTER, downAfter, downAfter.plus(ELECTION_TIME));
    }

    /** The timeout runs from the first unanswered ping, which a node may send half a timeout after the failure. */
    static FailoverTiming ofCluster(Duration nodeTimeout) {
        return new FailoverTiming(
                NODE_TIMEOUT,
                nodeTimeout,
                nodeTimeout.plus(nodeTimeout.dividedBy(2)).plus(ELECTION_TIME));
    }

    /** Null unless the text is a plausible number of milliseconds. */
    static @Nullable Duration parseMillis(@Nullable String text) {
        return text != null && text.matches("[0-9]{1,10}") ? Duration.ofMillis(Long.parseLong(text)) : null;
    }
}
