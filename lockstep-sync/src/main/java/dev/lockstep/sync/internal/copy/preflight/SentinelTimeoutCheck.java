package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.Sentinels;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks that the sentinels of a source would not fail over a primary whose writes are paused. */
final class SentinelTimeoutCheck {
    /* A sentinel sends PUBLISH and PING to the primary on one connection. A pause of writes blocks the PUBLISH, and with it the PINGs
     * behind it. So the primary looks dead until the sentinel reconnects, which it does once the connection is 15 s old and has been
     * silent for half of down-after-milliseconds. If that setting is too small, the sentinels fail over first.
     *
     * A sentinel that is down is ignored, since it cannot vote. One that refuses the question fails the check. */

    private static final Logger LOG = LoggerFactory.getLogger(SentinelTimeoutCheck.class);
    private static final long MIN_DOWN_AFTER_MILLIS = 15_000;

    private SentinelTimeoutCheck() {}

    /**
     * Asks all sentinels of a source, if it has some.
     *
     * @throws OperatorNeededException if one would fail over, or that cannot be found out
     */
    static void check(ServerAccess source) throws InterruptedException {
        if (source.deployment().mode() != Deployment.Mode.SENTINEL) {
            return;
        }
        String name = String.valueOf(source.deployment().primaryName());
        boolean anyAnswered = false;
        try (Sentinels sentinels = new Sentinels()) {
            sentinels.connect(source, SentinelTimeoutCheck::onQueryFailed);
            for (Sentinels.Sentinel sentinel : sentinels.all()) {
                String downAfterMillis =
                        sentinel.master().field("down-after-milliseconds").string();
                anyAnswered |= downAfterMillis != null;
                if (downAfterMillis != null && Long.parseLong(downAfterMillis) < MIN_DOWN_AFTER_MILLIS) {
                    throw new OperatorNeededException(
                            "Sentinel " + sentinel.connection().node()
                                    + " would start a failover while the cut-over pauses writes, because"
                                    + " down-after-milliseconds is " + downAfterMillis
                                    + "; expected at least " + MIN_DOWN_AFTER_MILLIS
                                    + ". For the duration of the cut-over, raise it on each sentinel: SENTINEL SET "
                                    + name
                                    + " down-after-milliseconds 30000. Or stop the writers yourself, and use lockstep"
                                    + " cut-over --no-pause");
                }
            }
        }
        if (!anyAnswered) {
            throw new OperatorNeededException("No sentinel of the source responded to SENTINEL MASTER " + name
                    + ", so sync cannot check whether pausing writes would trigger a failover. Check the"
                    + " sentinels in the source URI, and try again");
        }
    }

    private static void onQueryFailed(NodeAddress sentinel, RetryLaterException cause) {
        if (cause.code().isAccessDenied()) {
            throw new OperatorNeededException("Cannot read down-after-milliseconds from sentinel " + sentinel
                    + " to check whether pausing writes would trigger a failover: " + cause.getMessage()
                    + ". Add the sentinels' user and password to the source URI, and grant that user"
                    + " +sentinel|master and +sentinel|sentinels");
        }
        LOG.warn("Cannot read down-after-milliseconds from sentinel {}: {}", sentinel, cause.getMessage());
    }
}
