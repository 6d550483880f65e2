package dev.lockstep.topology;

import dev.lockstep.topology.internal.decide.FailoverEstimates;
import java.time.Duration;

/**
 * How long a deployment takes to replace a dead primary, estimated from its configuration.
 *
 * @param setting the name of the server setting that decides when a primary counts as dead
 * @param detectionTimeout the value of that setting; the longest, if the servers differ
 * @param expectedDuration the time from the failure to the promotion, if the first election succeeds
 */
public record FailoverTiming(String setting, Duration detectionTimeout, Duration expectedDuration) {

    /** Sentinel's default, which is slower than that of Redis Cluster. */
    public static final FailoverTiming SENTINEL_DEFAULT = FailoverEstimates.ofSentinel(Duration.ofSeconds(30));
}
