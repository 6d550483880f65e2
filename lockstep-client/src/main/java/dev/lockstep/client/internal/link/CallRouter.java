package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.Redirect;

/** The callbacks through which a shard's connections return calls for completion or rerouting. */
public interface CallRouter {

    /** Records the reply's replication position in the session, and delivers the reply once the call's guarantees hold. */
    void completeCall(Attempt attempt, Call call);

    /** Follows a cluster redirect. The call is already marked as unsent. */
    void onRedirect(Call call, Redirect redirect);

    /** Whether the call's slot has left this shard or is leaving it, so that the call should not wait here. */
    boolean hasSlotMoved(Call call);

    /** Sends the call to the present owner of its slot, a moment later. The caller may hold a lock. */
    void forwardToSlotOwner(Call call);
}
