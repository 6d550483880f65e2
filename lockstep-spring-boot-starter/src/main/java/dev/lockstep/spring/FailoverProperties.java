package dev.lockstep.spring;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * How calls wait for a failover. Separate from {@link LockstepProperties}, whose components are released.
 *
 * @param waitForFailover Whether to raise lockstep.timeout to what a failover of this deployment needs.
 * @param maxWaitingThreads How many threads may wait for one unavailable shard. The calls of further threads fail at once. Default: no
 *     limit.
 * @param holdWhenIsolated Whether calls wait while sentinels that this process cannot reach may have replaced its primary.
 */
@ConfigurationProperties("lockstep")
record FailoverProperties(
        @DefaultValue("false") boolean waitForFailover,
        @Nullable Integer maxWaitingThreads,
        @DefaultValue("false") boolean holdWhenIsolated) {

    FailoverProperties {
        if (maxWaitingThreads != null && maxWaitingThreads < 1) {
            throw new IllegalArgumentException("lockstep.max-waiting-threads is " + maxWaitingThreads
                    + "; expected at least 1. Remove the property for no limit");
        }
    }
}
