package dev.lockstep.client.internal.call;

import dev.lockstep.topology.internal.ErrorReplies;
import org.jspecify.annotations.Nullable;

/**
 * What became of a call's earlier attempts.
 *
 * @param unansweredBy the ID of the last server that got this write and never answered; null if there is none
 * @param redirects how often a cluster node has answered with MOVED, ASK, TRYAGAIN or CLUSTERDOWN
 * @param proxyDisconnects how often a proxy has closed the connection while the call was in flight
 * @param tooSlowForProxy whether a proxy's backend has left this read unanswered while it answered other calls
 */
public record CallRetries(@Nullable String unansweredBy, int redirects, int proxyDisconnects, boolean tooSlowForProxy) {

    static final CallRetries NONE = new CallRetries(null, 0, 0, false);

    /** Whether an earlier attempt may have run. */
    public boolean maybeApplied() {
        return unansweredBy != null;
    }

    public CallRetries afterUnansweredWrite(String serverId) {
        return new CallRetries(serverId, redirects, proxyDisconnects, tooSlowForProxy);
    }

    public CallRetries afterRedirect() {
        return new CallRetries(unansweredBy, redirects + 1, proxyDisconnects, tooSlowForProxy);
    }

    public CallRetries afterProxyDisconnect() {
        return new CallRetries(unansweredBy, redirects, proxyDisconnects + 1, tooSlowForProxy);
    }

    public CallRetries afterSlowRead() {
        return new CallRetries(unansweredBy, redirects, proxyDisconnects, true);
    }

    /**
     * Whether the call may be sent again after this error of a proxy. A write is retried only if the proxy has not forwarded it. That is
     * uncertain for a multi-key command, which a proxy splits, and for a script, which may itself return such an error after writing.
     */
    public static boolean isAllowedAfterProxyError(Call call, String proxyError) {
        boolean notForwarded = ErrorReplies.isNotForwarded(proxyError);
        return call.traits.isRead()
                ? notForwarded || !call.retries().tooSlowForProxy
                : notForwarded && call.keys().size() == 1 && !call.isScript();
    }
}
